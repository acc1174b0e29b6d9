//! `--orders`: fault-injection commands on stdin, one per line, each with one response line on stdout.

use std::io::{self, BufRead};

use fencepost_broker::testing::{Control, Orders};

use crate::output::say;

/// Executes commands until stdin closes.
pub fn obey(control: Control) {
    let mut orders = Orders::new(control);
    for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
        let response = orders.execute(&String::from_utf8_lossy(&line));
        if say(&format!("{response}\n")).is_err() {
            return;
        }
    }
}
