//! Trace validation: a [`Proxy`] records client traffic, and the model either accepts it or names the first event that it cannot
//! produce.
//!
//! A broker's internal steps (append, replicate, write markers, time out, load) may occur between any two events, but every client
//! must use the proxy. Recordings made inside our broker also contain [`Event::Logged`] and [`Event::Appended`], so those steps
//! cannot occur unobserved.

mod attempts;
mod decisions;
mod decode;
mod event;
mod floors;
mod journal;
mod log;
mod offsets;
mod outcomes;
mod proxy;
mod request;
mod response;
mod rewrite;
mod topic_names;
mod track;
mod validator;

pub use event::{
    Addition, Event, Fetched, InternalEventKind, Logged, LoggedState, OffsetsOf, Pair, PartitionId,
    RecordedMarker, RecordedRequest, RecordedResponse, Sent, Stored, Verdict, Written,
};
pub use journal::{Events, watch};
pub use proxy::{Interceptor, Proxy};
pub use topic_names::TopicNames;
pub use validator::{Abandoned, Limitation, Rejection, Summary, Validator, Warning, is_rejection};
