//! The arguments that every command with `--bootstrap` shares.

use std::path::PathBuf;

use clap::Args;

#[derive(Clone, Debug, Args)]
pub(crate) struct ClientArgs {
    /// A client properties file with the TLS and SASL settings, under Java's or librdkafka's names.
    #[arg(long, value_name = "FILE", global = true)]
    pub command_config: Option<PathBuf>,
}
