//! A trace as a chart, or in another tool's format.

mod chart;
mod dot;
mod drawing;
pub mod html;
mod itf;
mod json;
mod layout;
mod mermaid;
mod palette;
mod responses;
mod spans;
mod svg;
mod timeline;
mod variables;

pub use chart::{Chart, Item, Step, Style};
pub use dot::dot;
pub use itf::itf;
pub use json::json;
pub use mermaid::mermaid;
pub use svg::svg;
