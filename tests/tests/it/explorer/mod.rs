//! `fencepost explore` over HTTP, without a browser.

mod hostile;
mod models;
mod pages;
#[cfg(target_os = "linux")]
mod processes;
mod queries;
pub(crate) mod server;
