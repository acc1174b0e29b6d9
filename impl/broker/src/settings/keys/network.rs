//! Listeners, connections and request limits.

use std::net::SocketAddr;
use std::time::Duration;

use itertools::Itertools;

use crate::settings::key::{Definition, Key, field, setting};
use crate::settings::value::{Domain, INT_FROM_0, INT_FROM_1, LONG_FROM_1, Type, integers};
use crate::settings::{Settings, listeners};

const NEVER: Duration = Duration::from_millis(u64::MAX);
const BUFFER_BYTES: Domain = integers!(
    Int,
    -1 | 1..,
    "a number of bytes, or -1 for the operating system's default"
);

pub(super) const ALL: &[Definition] = &[
    Key {
        name: "advertised.listeners",
        expected: "a comma-separated list of NAME://HOST:PORT",
        description: "the address that the clients of each listener are told to connect to; defaults to the listener's address",
        set: |settings, text| {
            settings.advertised = Some(settings.listeners.set_advertised(text).ok()?);
            Some(())
        },
        get: |settings| {
            let all = settings.listeners.advertised(settings.advertised.as_ref());
            all.map(|(name, (host, port))| listeners::format(name, host, *port)).join(",")
        },
    }.of_type(Type::List),
    Key {
        name: "connections.max.idle.ms",
        expected: "a number of at least 1, or -1 for no limit",
        description: "idle connections are closed after this time",
        set: |settings, text| {
            settings.max_idle = match text {
                "-1" => NEVER,
                _ => Duration::from_millis(text.parse().ok().filter(|it| *it > 0)?),
            };
            Some(())
        },
        get: |settings| match settings.max_idle {
            NEVER => "-1".to_owned(),
            idle => idle.as_millis().to_string(),
        },
    }.of_type(Type::Long),
    Key {
        name: "controller.listener.names",
        expected: "a comma-separated list of names",
        description: "Kafka's controller listeners, which are skipped in listener lists, as CONTROLLER always is",
        set: |settings, text| {
            settings.listeners.set_controllers(text);
            Some(())
        },
        get: |settings| settings.listeners.controllers(),
    }.of_type(Type::List),
    field!("fetch.max.bytes", integers!(Int, 1024..=2147483647), fetch_max_bytes, "maximum size of the records in a Fetch response; a larger first batch is still returned"),
    Key {
        name: "listener.security.protocol.map",
        expected: "a comma-separated list of NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
        description: "the security protocol of each named listener",
        set: |settings, text| settings.listeners.set_protocols(text),
        get: |settings| settings.listeners.protocols(),
    }.of_type(Type::String),
    Key {
        name: "listeners",
        expected: "a comma-separated list of NAME://HOST:PORT, or HOST:PORT to move the first listener",
        description: "the addresses to listen on; port 0 picks a free port; an empty host binds all interfaces and requires advertised.listeners",
        set: |settings, text| {
            settings.listen = settings.listeners.set_bound(text).ok()?;
            Some(())
        },
        get: |settings| settings.listeners.bound(settings.listen).map(|(name, address)| format!("{name}://{address}")).join(","),
    }.of_type(Type::List),
    field!("max.client.state.bytes", LONG_FROM_1, max_client_state_bytes, "maximum estimated memory for each of: groups and offsets, transactional IDs, producer state"),
    field!("max.connection.creation.rate", INT_FROM_1, sockets.creation_rate, "maximum number of connections accepted per second; further ones wait"),
    field!("max.connections", INT_FROM_1, max_connections, "maximum number of open connections"),
    field!("max.connections.per.ip", INT_FROM_0, sockets.max_per_ip, "maximum number of open connections from one IP address"),
    Key {
        name: "max.connections.per.ip.overrides",
        expected: "a comma-separated list of HOST:COUNT",
        description: "replaces max.connections.per.ip for the listed hosts",
        set: |settings, text| settings.sockets.set_overrides(text),
        get: |settings| settings.sockets.overrides(),
    }.of_type(Type::String),
    field!("max.incremental.fetch.session.cache.slots", INT_FROM_0, fetch_session_slots, "maximum number of incremental fetch sessions (KIP-227)"),
    Key {
        name: "metrics.listener",
        expected: "HOST:PORT, or PORT for the loopback interface",
        description: "the address that serves Prometheus metrics at /metrics; disabled if empty",
        set: |settings, text| {
            settings.metrics = match text.rsplit_once(':') {
                None if text.is_empty() => None,
                None | Some(("", _)) => {
                    let port = text.trim_start_matches(':').parse().ok()?;
                    Some(SocketAddr::from(([127, 0, 0, 1], port)))
                }
                Some(_) => Some(listeners::resolve(listeners::host_and_port(text).ok()?).ok()?),
            };
            Some(())
        },
        get: |settings| settings.metrics.map_or_else(String::new, |it| it.to_string()),
    }.of_type(Type::String),
    field!("num.network.threads", integers!(Int, 1..=1024), threads, "number of network I/O threads"),
    // Kafka's default is -1, for no limit. Here it selects our default, because a count alone does not bound memory.
    setting!(
        "queued.max.request.bytes",
        integers!(Long, -1 | 1024..=1099511627776, "a number from 1024 to 1099511627776, or -1 for the default"),
        "maximum memory for requests that have been read and await a response",
        |it, value| it.max_queued_bytes = value.parse().unwrap_or(Settings::default().max_queued_bytes),
        |it| it.max_queued_bytes.to_string()
    ),
    field!("queued.max.requests", INT_FROM_1, max_queued_requests, "maximum number of requests waiting for the request handler; further connections are not read"),
    field!("socket.listen.backlog.size", INT_FROM_1, sockets.backlog, "maximum number of connections waiting to be accepted"),
    field!("socket.receive.buffer.bytes", BUFFER_BYTES, sockets.receive_buffer_bytes, "SO_RCVBUF of client connections"),
    field!("socket.request.max.bytes", integers!(Int, 1024..=2147483647), max_request_bytes, "maximum size of a request"),
    field!("socket.send.buffer.bytes", BUFFER_BYTES, sockets.send_buffer_bytes, "SO_SNDBUF of client connections"),
];
