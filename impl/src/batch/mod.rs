//! Record batches, format v2 (magic 2): a checked view over raw bytes, and a writer.
//!
//! A batch is kept as the bytes that its producer sent. Only compaction and recompression re-encode one ([`Rewrite`]), and
//! they copy keys, values and headers verbatim. Every length and count is checked before it is used, and no input makes
//! these functions panic.

mod codecs;
mod control;
mod cursor;
mod delete_horizon;
mod error;
mod header;
mod open;
mod record;
mod record_batch;
mod retain;
mod rewrite;
mod scan;
mod visit;
mod writer;

#[cfg(test)]
pub(crate) mod mirrored;
#[cfg(test)]
mod tests;

pub use codecs::{Codecs, Encoder, StreamError};
pub use control::{ControlRecord, EndTxnMarker};
pub use error::BatchError;
pub use header::{BatchProducer, Compression, HEADER_LEN, Header};
pub(crate) use open::DecodeOnly;
pub use open::{Decompress, OpenedRecords, no_codecs};
pub use record::{Record, RecordHeader, RecordHeaders, Records};
pub use record_batch::RecordBatch;
pub use rewrite::Rewrite;
pub use scan::{Scan, ScanEnd, scan};
pub use visit::RecordSummary;
pub use writer::{NewBatch, NewHeader, NewRecord};
