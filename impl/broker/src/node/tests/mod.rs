mod cost;
mod fetches;
mod generate;
mod jobs;
mod leadership;
mod protocol_fixes;
mod storage;
mod support;
