//! Finds out whether the other end of a local TCP connection runs as this process's Unix user. Only Unix domain sockets report their peer's user.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::process::Command;
use std::{fs, io};

/// Linux can skip a socket while its table changes.
const ATTEMPTS: usize = 3;

/// The other process's end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Socket {
    local: SocketAddr,
    remote: SocketAddr,
}

impl Socket {
    /// Java connects to an IPv4 address from an IPv6 socket, with mapped addresses.
    fn new(local: SocketAddr, remote: SocketAddr) -> Self {
        let canonical = |it: SocketAddr| SocketAddr::new(it.ip().to_canonical(), it.port());
        Self {
            local: canonical(local),
            remote: canonical(remote),
        }
    }
}

/// Whether this user has the other end of a connection open. A server has it open only once it has accepted the connection.
pub fn is_own_user(local: SocketAddr, peer: SocketAddr) -> io::Result<bool> {
    let socket = Socket::new(peer, local);
    let user = rustix::process::geteuid().as_raw();
    match cfg!(target_os = "linux") {
        true => Ok(owner_in_proc(socket)? == Some(user)),
        false => is_listed_by_lsof(socket, user),
    }
}

fn owner_in_proc(socket: Socket) -> io::Result<Option<u32>> {
    for _ in 0..ATTEMPTS {
        let mut table = fs::read_to_string("/proc/net/tcp")?;
        // A kernel without IPv6 lacks this one.
        table += &fs::read_to_string("/proc/net/tcp6").unwrap_or_default();
        let mut open = table.lines().filter_map(open_socket);
        if let Some((_, owner)) = open.find(|(listed, _)| *listed == socket) {
            return Ok(Some(owner));
        }
    }
    Ok(None)
}

/// A line of `/proc/net/tcp`, as the socket and its owner.
fn open_socket(line: &str) -> Option<(Socket, u32)> {
    let fields = Vec::from_iter(line.split_whitespace());
    let [_, local, remote, _, _, _, _, owner, _, inode, ..] = fields[..] else {
        return None;
    };
    // A client can send a request and close its socket at once. The socket then has no inode, and is listed as root's.
    if inode == "0" {
        return None;
    }
    let socket = Socket::new(address(local)?, address(remote)?);
    Some((socket, owner.parse().ok()?))
}

/// The host is in hexadecimal words of 32 bits, each in this machine's byte order.
fn address(field: &str) -> Option<SocketAddr> {
    let (host, port) = field.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..host.len()).step_by(8) {
        let word = u32::from_str_radix(host.get(start..start + 8)?, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }
    let host: IpAddr = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(bytes) => Ipv4Addr::from(bytes).into(),
        Err(_) => Ipv6Addr::from(<[u8; 16]>::try_from(bytes).ok()?).into(),
    };
    Some(SocketAddr::new(host, u16::from_str_radix(port, 16).ok()?))
}

fn is_listed_by_lsof(socket: Socket, user: u32) -> io::Result<bool> {
    let output = Command::new("lsof")
        .args(["-nP", "-Fn", "-a", "-u", &user.to_string()])
        .arg(format!("-iTCP:{}", socket.local.port()))
        .output()?;
    let listed = |line: &str| {
        let (local, remote) = line.strip_prefix('n')?.split_once("->")?;
        Some(Socket::new(local.parse().ok()?, remote.parse().ok()?))
    };
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text.lines().any(|line| listed(line) == Some(socket)))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_client_of_this_user_counts_until_it_closes_its_socket() {
        for (listen, connect) in [
            ("127.0.0.1", "127.0.0.1"),
            ("127.0.0.1", "::ffff:127.0.0.1"),
            ("::1", "::1"),
        ] {
            let connected = TcpListener::bind((listen, 0)).and_then(|listener| {
                let client = TcpStream::connect((connect, listener.local_addr()?.port()))?;
                Ok((client, listener.accept()?.0))
            });
            let (client, accepted) = match connected {
                Ok(ends) => ends,
                // The machine has no IPv6.
                Err(_) if connect.contains(':') => continue,
                Err(error) => panic!("{error}"),
            };
            let (server, peer) = (
                accepted.local_addr().unwrap(),
                accepted.peer_addr().unwrap(),
            );
            assert!(is_own_user(server, peer).unwrap(), "{connect}");
            assert!(is_own_user(peer, server).unwrap(), "{connect}");
            let socket = Socket::new(client.local_addr().unwrap(), client.peer_addr().unwrap());
            let user = rustix::process::geteuid().as_raw();
            // Linux need not have lsof.
            if let Ok(is_listed) = is_listed_by_lsof(socket, user) {
                assert!(is_listed, "{connect}");
                assert!(!is_listed_by_lsof(socket, user + 1).unwrap(), "{connect}");
            }
            drop(client);
            // A child process that another test is starting may have a copy of the socket.
            assert_eq!(io::copy(&mut &accepted, &mut io::sink()).unwrap(), 0);
            assert!(!is_own_user(server, peer).unwrap(), "{connect}");
        }
    }
}
