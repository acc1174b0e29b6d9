//! The identity of a client connection.

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

/// The principal of a client that has not authenticated.
pub(crate) const ANONYMOUS: &str = "User:ANONYMOUS";

/// The advertised address of a listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Endpoint {
    /// In upper case.
    pub(crate) name: String,
    pub(crate) host: String,
    pub(crate) port: u16,
}

/// A request's sender and listener. Each request carries its session, because it may outlive its connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Session {
    /// `User:NAME`.
    pub(crate) principal: String,
    /// The principal is not final, because the client has yet to authenticate.
    pub(crate) awaits_sasl: bool,
    /// An IPv4-mapped address is given as IPv4. `None` without a socket.
    pub(crate) address: Option<IpAddr>,
    /// `None` stands for the node's own advertised address.
    pub(crate) listener: Option<Endpoint>,
    /// Whether responses go unencrypted to a socket of this process, which can take records straight from a file.
    pub(crate) can_send_files: bool,
}

impl Session {
    /// The session of requests that are passed to a node directly.
    pub(crate) fn anonymous() -> Arc<Self> {
        static SESSION: LazyLock<Arc<Session>> = LazyLock::new(|| {
            Arc::new(Session {
                principal: ANONYMOUS.to_owned(),
                awaits_sasl: false,
                address: None,
                listener: None,
                can_send_files: false,
            })
        });
        Arc::clone(&SESSION)
    }
}
