//! `fencepost explore` over HTTP, without a browser.

mod ask;
mod hostile;
mod models;
mod pages;
#[cfg(target_os = "linux")]
mod processes;
pub(crate) mod server;
