mod accumulation;
mod authorization;
mod cost;
mod fetches;
#[path = "../../../tests/largest_requests/generate.rs"]
mod generate;
mod jobs;
#[path = "../../../tests/largest_requests/known.rs"]
mod known;
mod leadership;
mod metadata_log;
mod protocol_fixes;
mod secured;
mod storage;
mod support;
