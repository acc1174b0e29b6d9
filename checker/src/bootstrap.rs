//! Turns `--bootstrap` and `--command-config` into endpoints.

use std::fs::File;
use std::io::{self, Read};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::Path;
use std::time::Duration;

use fencepost_client::{ClientConfig, Connection, Endpoint, WireError};

use crate::args::ClientArgs;
use fencepost_model::exit::Failure;
use fencepost_model::{input, progress};

/// A broker that accepts no connection within this time counts as unreachable.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_CONFIG_MIB: u64 = 4;

/// The endpoints of `[PROTOCOL://]HOST:PORT[,...]`: at least one. As in Kafka's clients, a host name that does not resolve, such as
/// a stopped container's, is skipped unless none does.
pub(crate) fn endpoints(bootstrap: &str, client: &ClientArgs) -> Result<Vec<Endpoint>, Failure> {
    let config = match &client.command_config {
        Some(path) => load(path)?,
        None => ClientConfig::default(),
    };
    let (mut endpoints, mut unresolved) = (Vec::new(), Vec::new());
    for entry in bootstrap.split(',') {
        let entry = without_protocol(entry, config.protocol())?;
        let has_port = entry
            .rsplit_once(':')
            .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok());
        let addresses = match resolved(entry) {
            Err(failure) if has_port => {
                unresolved.push(failure);
                continue;
            }
            addresses => addresses?,
        };
        match entry.rsplit_once(':') {
            Some((host, _)) if config.is_secured() => {
                endpoints.push(Endpoint::new(host, addresses[0].port(), &config))
            }
            _ => endpoints.extend(addresses.into_iter().map(Endpoint::from)),
        }
    }
    if endpoints.is_empty() {
        return Err(unresolved.remove(0));
    }
    for failure in unresolved {
        progress::note(&format!("warning: {failure}"));
    }
    Ok(endpoints)
}

/// The first endpoint that accepts a connection. If none does, the first of all, whose failure the caller then reports.
///
/// A rejected certificate or password is a usage error.
pub(crate) fn first_reachable(bootstrap: &str, client: &ClientArgs) -> Result<Endpoint, Failure> {
    let mut endpoints = endpoints(bootstrap, client)?;
    if endpoints.len() > 1 || endpoints[0].config().is_secured() {
        for endpoint in &endpoints {
            // Under TLS 1.3, a rejected client certificate shows only with the first response.
            let mut connection = Connection::connect(endpoint, CONNECT_TIMEOUT);
            if endpoint.config().is_secured() {
                connection = connection.and_then(Connection::negotiate);
            }
            match connection {
                Ok(_) => return Ok(endpoint.clone()),
                Err(WireError::Io(error)) if error.kind() == io::ErrorKind::PermissionDenied => {
                    return Err(Failure::Usage(format!("{endpoint}: {error}")));
                }
                Err(_) => {}
            }
        }
    }
    Ok(endpoints.swap_remove(0))
}

/// The addresses of a plaintext `HOST:PORT`: at least one.
pub(crate) fn resolved(text: &str) -> Result<Vec<SocketAddr>, Failure> {
    let text = without_protocol(text, "PLAINTEXT")?;
    let resolved = text.to_socket_addrs().map_err(|error| {
        Failure::Usage(format!(
            "`{text}` is not HOST:PORT with a host that resolves: {error}"
        ))
    })?;
    let addresses: Vec<_> = resolved.collect();
    match addresses.is_empty() {
        true => Err(Failure::Usage(format!("`{text}` resolves to no address"))),
        false => Ok(addresses),
    }
}

fn without_protocol<'a>(text: &'a str, expected: &str) -> Result<&'a str, Failure> {
    match text.trim().split_once("://") {
        None => Ok(text.trim()),
        Some((protocol, address)) if protocol.eq_ignore_ascii_case(expected) => Ok(address),
        Some(_) => Err(Failure::Usage(format!(
            "`{text}`: expected a {} listener; security.protocol in --command-config selects the protocol of --bootstrap",
            expected.to_lowercase()
        ))),
    }
}

fn load(path: &Path) -> Result<ClientConfig, Failure> {
    let (mut bytes, limit, shown) = (Vec::new(), MAX_CONFIG_MIB << 20, path.display());
    File::open(path)
        .and_then(|file| file.take(limit + 1).read_to_end(&mut bytes))
        .map_err(|error| input::failure(path, error))?;
    if bytes.len() as u64 > limit {
        let error = format!("larger than {MAX_CONFIG_MIB} MiB");
        return Err(Failure::in_file(path, error));
    }
    let config = ClientConfig::parse(&bytes).map_err(|error| Failure::in_file(path, error))?;
    if !config.unused().is_empty() {
        let (unused, protocol) = (config.unused().join(", "), config.protocol());
        progress::note(&format!(
            "warning: {shown}: connecting with {protocol} and ignoring {}",
            unused.escape_debug()
        ));
    }
    Ok(config)
}
