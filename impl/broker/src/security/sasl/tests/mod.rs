//! The state machines, without sockets or clocks.

mod authenticator;
mod jwt;
mod scram;
