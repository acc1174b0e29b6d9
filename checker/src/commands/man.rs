//! `fencepost man`: the manual page, with every command and its options.

use crate::args::Arguments;
use clap::CommandFactory;
use clap_mangen::Man;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_verbatim;
use std::io;

/// Prints the page, as `man` reads it.
pub(super) fn run() -> Result<Exit, Failure> {
    print_verbatim(&page().map_err(Failure::internal)?)?;
    Ok(Exit::AsExpected)
}

fn page() -> io::Result<String> {
    let mut command = Arguments::command();
    command.build();
    let mut roff = Vec::new();
    let man = Man::new(command.clone());
    man.render_title(&mut roff)?;
    man.render_name_section(&mut roff)?;
    man.render_synopsis_section(&mut roff)?;
    man.render_description_section(&mut roff)?;
    man.render_options_section(&mut roff)?;
    for command in command.get_subcommands().filter(|it| !it.is_hide_set()) {
        let name = command.get_name().to_uppercase();
        roff.extend(format!(".SH \"{name}\"\n").into_bytes());
        let mut section = Vec::new();
        let man = Man::new(command.clone());
        man.render_synopsis_section(&mut section)?;
        man.render_description_section(&mut section)?;
        man.render_options_section(&mut section)?;
        if command.get_after_help().is_some() {
            man.render_extra_section(&mut section)?;
        }
        // Demote these sections to subsections of the command.
        let section = String::from_utf8_lossy(&section).replace(".SH ", ".SS ");
        roff.extend(section.into_bytes());
    }
    man.render_extra_section(&mut roff)?;
    Ok(String::from_utf8_lossy(&roff).into_owned())
}
