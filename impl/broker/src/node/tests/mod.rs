mod cost;
mod fetches;
mod generate;
mod jobs;
mod leadership;
mod storage;
mod support;
