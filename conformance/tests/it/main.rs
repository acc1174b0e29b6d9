//! Our broker and validator over the wire. The tests share one binary, so that some compute while others wait for a broker.

mod differential;
mod journal_replay;
mod loopback;
mod malformed_peers;
mod validator;

#[path = "../shared/cluster.rs"]
mod cluster;
#[path = "../shared/neighbour.rs"]
mod neighbour;
#[path = "../shared/report.rs"]
mod report;
#[path = "../shared/tape.rs"]
mod tape;
#[path = "../shared/traffic.rs"]
mod traffic;
