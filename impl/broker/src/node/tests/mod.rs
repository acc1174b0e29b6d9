mod fetches;
mod jobs;
mod leadership;
mod storage;
mod support;
