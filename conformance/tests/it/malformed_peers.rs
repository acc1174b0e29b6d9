//! The suite on peers that do not speak the protocol.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use fencepost_conformance::suite::{Format, Options, SuiteError, run};
use fencepost_harness::relay;

/// A listener that handles every connection with `serve` until the test ends.
fn peer(serve: fn(&mut TcpStream)) -> SocketAddr {
    relay::listen(move |mut stream| serve(&mut stream)).expect("a port")
}

fn hasty() -> Options {
    Options {
        timeout: Duration::from_millis(200),
        case_limit: Duration::from_millis(300),
        ..Options::default()
    }
}

/// The correlation id and API key of the next request.
fn request(stream: &mut TcpStream) -> Option<([u8; 4], i16)> {
    let frame = relay::read_frame(stream).ok()?;
    let key = i16::from_be_bytes(*frame.first_chunk()?);
    Some((*frame.get(4..)?.first_chunk()?, key))
}

fn respond(stream: &mut TcpStream, correlation: [u8; 4], body: &[u8]) {
    // The suite may have disconnected.
    let _ = relay::write_frame(stream, &[&correlation, body].concat());
}

/// An ApiVersions v3 response that advertises versions 0 to 99 of every API.
fn offer(stream: &mut TcpStream, correlation: [u8; 4]) {
    let mut body = vec![0, 0, 101];
    for key in 0..100_u8 {
        body.extend([0, key, 0, 0, 0, 99, 0]);
    }
    body.extend([0, 0, 0, 0, 0]);
    respond(stream, correlation, &body);
}

#[test]
fn a_peer_without_a_valid_api_versions_response_is_not_a_broker() {
    let silent: fn(&mut TcpStream) = |_| std::thread::sleep(Duration::from_secs(2));
    let closing: fn(&mut TcpStream) = |_| {};
    let garbage: fn(&mut TcpStream) = |stream| {
        let _ = stream.write_all(&[0x7f; 4096]);
    };
    let endless: fn(&mut TcpStream) = |stream| {
        if let Some((correlation, _)) = request(stream) {
            respond(stream, correlation, &[0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f]);
        }
    };
    for serve in [silent, closing, garbage, endless] {
        let found = run(peer(serve), &hasty(), |_| {});
        assert!(matches!(found, Err(SuiteError::NoBroker(_))), "{found:?}");
    }
}

#[test]
fn malformed_or_missing_responses_after_api_versions_never_pass() {
    let nonsense: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            match key {
                18 => offer(stream, correlation),
                _ => respond(stream, correlation, &[0xff; 64]),
            }
        }
    };
    let wrong_correlation: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            match key {
                18 => offer(stream, correlation),
                _ => respond(stream, [9; 4], &[0; 64]),
            }
        }
    };
    let mute: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            if key == 18 {
                offer(stream, correlation);
            }
        }
    };
    let dripping: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            if key == 18 {
                offer(stream, correlation);
                continue;
            }
            let _ = stream.write_all(&[0, 0, 1, 0]);
            while stream.write_all(&[0]).is_ok() {
                std::thread::sleep(Duration::from_millis(100));
            }
        }
    };
    for serve in [nonsense, wrong_correlation, mute, dripping] {
        let options = Options {
            globs: vec!["init/01".to_owned()],
            ..hasty()
        };
        let begun = Instant::now();
        let report = run(peer(serve), &options, |_| {}).expect("a report");
        assert_eq!(report.passed, 0, "{}", report.render(Format::Text));
        // Whether the case failed or timed out, the run must not pass.
        assert!(!report.ok, "{}", report.render(Format::Text));
        assert_eq!(report.cases.len(), 1);
        assert!(begun.elapsed() < Duration::from_secs(5));
    }
}
