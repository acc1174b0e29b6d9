//! End-to-end tests of the command line, its exit codes and JSON, the saved traces, and source code conventions.

mod ask;
mod bad_input;
mod bench;
mod browser;
mod certificates;
mod command_config;
mod explorer;
mod fixed;
mod json;
mod judged;
mod kafka_tools;
mod model_binary;
mod modes;
mod pairs;
mod prove;
mod recordings;
mod saved_traces;
mod serve;
mod simulated;
mod started;
mod stateright;
mod support;
mod tidy;
mod told;
mod txn;
