//! Access control: accepts only browser requests addressed to this machine.

use super::pages::Problem;
use super::server::{Request, Response};
use http::{HeaderMap, HeaderValue, StatusCode, header, uri::Authority};
use std::net::IpAddr;

/// The default Content Security Policy: same-origin scripts and styles only.
const CONTENT: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
                       img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; \
                       frame-ancestors 'none'";

/// Rejects requests with a foreign `Host` header (DNS rebinding), and cross-site requests other than navigations. Responses get
/// security headers that prevent embedding by other sites.
pub(crate) fn guard(request: &Request, respond: impl FnOnce() -> Response) -> Response {
    let hosts = request.headers().get_all(header::HOST);
    let mut hosts = hosts.iter();
    let reject = |status, why| Problem::new(status, why).into_response();
    let mut response = match (hosts.next(), hosts.next()) {
        (Some(host), None) if !is_loopback(host) => reject(
            StatusCode::FORBIDDEN,
            "The Host header must be localhost or a loopback address.",
        ),
        (Some(_), None) if is_from_elsewhere(request.headers()) => reject(
            StatusCode::FORBIDDEN,
            "Cross-site requests are allowed only for navigation.",
        ),
        (Some(_), None) => respond(),
        (None, _) | (Some(_), Some(_)) => {
            reject(StatusCode::BAD_REQUEST, "A request needs one Host header.")
        }
    };
    let headers = response.headers_mut();
    headers
        .entry(header::CONTENT_SECURITY_POLICY)
        .or_insert(HeaderValue::from_static(CONTENT));
    for (name, value) in [
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-cache"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Whether this is a cross-site request other than a navigation. Such requests could trigger expensive searches.
fn is_from_elsewhere(headers: &HeaderMap) -> bool {
    let description = |name, value| headers.get(name).is_some_and(|given| given == value);
    description("sec-fetch-site", "cross-site") && !description("sec-fetch-mode", "navigate")
}

fn is_loopback(host: &HeaderValue) -> bool {
    let authority = host.to_str().ok().and_then(|text| text.parse().ok());
    let Some(authority): Option<Authority> = authority else {
        return false;
    };
    let host = authority.host();
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let loopback = |address: IpAddr| address.is_loopback();
    !authority.as_str().contains('@')
        && (host.eq_ignore_ascii_case("localhost") || bare.parse().is_ok_and(loopback))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_host_headers_are_accepted() {
        let loopback = |host| is_loopback(&HeaderValue::from_static(host));
        for host in [
            "localhost",
            "LocalHost:3000",
            "127.0.0.1:3000",
            "127.9.9.9",
            "[::1]:3000",
        ] {
            assert!(loopback(host), "{host}");
        }
        for host in [
            "example.com",
            "localhost.example.com:3000",
            "127.0.0.1.example.com",
            "192.168.0.1",
            "0.0.0.0:3000",
            "me@localhost",
            "",
            "a b",
        ] {
            assert!(!loopback(host), "{host}");
        }
    }
}
