//! What `--traces` writes for a trace: its file, and its page beside it.

use super::html;
use crate::exit::Failure;
use crate::traces::{Trace, replay, write};
use std::path::Path;

impl Trace {
    /// Saves it and its page if a directory is given, and returns the trace file's path.
    pub fn save(&self, directory: Option<&Path>) -> Result<Option<String>, Failure> {
        let Some(directory) = directory else {
            return Ok(None);
        };
        let path = directory.join(self.file_stem() + ".trace");
        write(&path, &self.to_string())?;
        self.save_page(&path)?;
        Ok(Some(path.display().to_string()))
    }

    /// Writes its page beside the trace file at `path`.
    pub fn save_page(&self, path: &Path) -> Result<(), Failure> {
        let page = html::page(self, &replay(self)?);
        write(&path.with_extension("html"), &page)
    }
}
