//! `fencepost explore` over HTTP, without a browser.

mod hostile;
mod models;
mod pages;
#[cfg(target_os = "linux")]
mod processes;
pub(crate) mod queries;
pub(crate) mod server;
