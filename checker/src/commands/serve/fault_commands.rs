//! `--orders`: fault-injection commands on stdin, one per line, each with one response line on stdout.

use std::io::{self, BufRead};

use fencepost_broker::testing::{Control, Orders};

use fencepost_model::output::print_verbatim;

/// Executes commands until stdin closes. A cluster member has no `control` and rejects them.
pub(super) fn execute(control: Option<Control>) {
    let mut orders = control.map(Orders::new);
    for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
        let response = match &mut orders {
            Some(orders) => orders.execute(&String::from_utf8_lossy(&line)),
            None => "refused: faults can be injected into a single node only".to_owned(),
        };
        if print_verbatim(&format!("{response}\n")).is_err() {
            return;
        }
    }
}
