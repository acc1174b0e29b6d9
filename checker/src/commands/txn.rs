//! `fencepost txn`: list, describe, audit and abort the transactions of a cluster.

mod abort;
mod audit;
mod describe;
mod hanging;

use std::time::{Duration, Instant};

use crate::args::{Txn, TxnCommand};
use crate::bootstrap::endpoints;
use crate::failure;
use fencepost_admin::check_sasl_within;
use fencepost_client::Cluster;
use fencepost_model::exit::{Exit, Failure};

/// Runs the subcommand.
pub(super) fn run(args: &Txn, json: bool) -> Result<Exit, Failure> {
    let cluster = || {
        let bootstrap = endpoints(&args.bootstrap, &args.client)?;
        let began = Instant::now();
        Cluster::connect(bootstrap.clone(), args.timeout).or_else(|error| {
            let remaining = match args.timeout.is_zero() {
                true => Duration::MAX,
                false => args.timeout.saturating_sub(began.elapsed()),
            };
            check_sasl_within(&bootstrap[0], remaining).map_err(failure::of)?;
            Err(failure::of(error))
        })
    };
    match &args.command {
        TxnCommand::List => describe::all(&mut cluster()?, json),
        TxnCommand::Describe { id } => describe::one(&mut cluster()?, id, json),
        TxnCommand::Hanging(args) => hanging::run(&mut cluster()?, args, json),
        TxnCommand::Audit(args) if args.files.is_empty() => {
            audit::live(&mut cluster()?, args, json)
        }
        TxnCommand::Audit(args) => audit::files(&args.files, json),
        TxnCommand::Abort { id } => abort::run(&mut cluster()?, id, json),
    }
}

/// A partition's name, with the groups whose offsets a transaction holds pending there.
fn with_groups(partition: &str, groups: &[String]) -> String {
    match groups {
        [] => partition.to_owned(),
        [group] => format!("{partition} (group {group})"),
        _ => format!("{partition} (groups {})", groups.join(", ")),
    }
}
