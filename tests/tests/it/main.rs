//! End-to-end tests of the command line, the manual, real clients and clusters, and the source code conventions.
//!
//! They share one binary, so that some compute while others wait. Select a module by its name, such as `--test it cluster::`.

mod agreement;
mod applications;
mod backup;
mod bad_input;
mod bench;
mod browser;
mod certificates;
mod ci_job;
mod clients;
mod cluster;
mod command_config;
mod conform;
mod copy_topic;
mod crashes;
mod defects;
mod differences;
mod docs;
mod evidence;
mod explorer;
mod fixed;
mod harm;
#[cfg(target_os = "linux")]
mod hosts;
mod invariants;
mod java_launcher;
mod json;
mod kafka_classes;
mod kafka_tools;
mod known_defects;
mod model_binary;
mod modes;
mod one_model;
mod outcome;
mod output;
mod overflow;
mod pairs;
mod prove;
mod queries;
mod recordings;
mod release;
mod released_programs;
mod saved_traces;
mod serve;
mod shards;
mod simulate;
#[cfg(target_os = "linux")]
mod start_memory;
mod stateright;
mod support;
mod syscalls;
mod terminal;
mod tidy;
mod trial;
mod txn;
