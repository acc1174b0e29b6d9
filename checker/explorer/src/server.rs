//! A blocking HTTP server for one local user: a thread and a connection for each request.
//!
//! An asynchronous one would make the first build of the model checker wait for its runtime. `tiny_http` limits neither the size of a
//! request's head nor how long a client may stall, and cannot tell a streamed search that its client has gone.

use http::header::{self, HeaderName, HeaderValue};
use http::{Method, StatusCode};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

/// The limits on a request's line and headers.
const MAX_HEAD_BYTES: usize = 128 << 10;
const MAX_HEADERS: usize = 100;
/// How long a client may stall a read or a write.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a failed `accept`, which may have run out of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(crate) const HTML: &str = "text/html; charset=utf-8";
pub(crate) const CSS: &str = "text/css; charset=utf-8";
pub(crate) const SCRIPT: &str = "text/javascript; charset=utf-8";
pub(crate) const TEXT: &str = "text/plain; charset=utf-8";
pub(crate) const JSON: &str = "application/json";

/// No page reads a request's body.
pub(crate) type Request = http::Request<()>;
pub(crate) type Response = http::Response<Body>;

pub(crate) enum Body {
    Complete(Vec<u8>),
    /// Written as it is produced. It ends with the connection.
    Streamed(Box<Writer>),
}

type Writer = dyn FnOnce(&Client) -> io::Result<()>;

impl<T: Into<Vec<u8>>> From<T> for Body {
    fn from(bytes: T) -> Self {
        Self::Complete(bytes.into())
    }
}

/// The recipient of a streamed body.
pub(crate) struct Client(TcpStream);

impl Client {
    pub(crate) fn send(&self, text: &str) -> io::Result<()> {
        (&self.0).write_all(text.as_bytes())
    }

    /// Fails if the client has closed the connection.
    pub(crate) fn check_connected(&self) -> io::Result<()> {
        self.0.set_nonblocking(true)?;
        let read = (&self.0).read(&mut [0; 1024]);
        self.0.set_nonblocking(false)?;
        match read {
            Ok(0) => Err(ErrorKind::ConnectionAborted.into()),
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }
}

/// A successful response with this content type.
pub(crate) fn content(kind: &'static str, body: impl Into<Body>) -> Response {
    let mut response = Response::new(body.into());
    let kind = HeaderValue::from_static(kind);
    response.headers_mut().insert(header::CONTENT_TYPE, kind);
    response
}

/// A response without a body.
pub(crate) fn empty(status: StatusCode) -> Response {
    let mut response = Response::new(Body::Complete(Vec::new()));
    *response.status_mut() = status;
    response
}

/// Adds a header. A value that no header can carry turns the response into an internal error.
pub(crate) fn with_header(mut response: Response, name: HeaderName, value: &str) -> Response {
    let Ok(value) = HeaderValue::from_str(value) else {
        return empty(StatusCode::INTERNAL_SERVER_ERROR);
    };
    response.headers_mut().insert(name, value);
    response
}

/// Responds to every request. Never returns.
pub(crate) fn serve(listener: &TcpListener, respond: &(dyn Fn(&Request) -> Response + Sync)) {
    thread::scope(|scope| {
        for connection in listener.incoming() {
            // A failed connection concerns only its own client.
            let started = connection.and_then(|connection| {
                thread::Builder::new().spawn_scoped(scope, || drop(exchange(connection, respond)))
            });
            if started.is_err() {
                thread::sleep(ACCEPT_PAUSE);
            }
        }
    });
}

fn exchange(connection: TcpStream, respond: &dyn Fn(&Request) -> Response) -> io::Result<()> {
    connection.set_read_timeout(Some(TIMEOUT))?;
    connection.set_write_timeout(Some(TIMEOUT))?;
    connection.set_nodelay(true)?;
    let client = Client(connection);
    match read_request(&client.0)? {
        Ok(request) => write_response(&client, respond(&request), request.method())?,
        Err(status) => write_response(&client, empty(status), &Method::GET)?,
    }
    // Closing with unread input would reset the connection, and the client could lose the response.
    client.0.shutdown(Shutdown::Write)?;
    let mut unread = client.0.take(MAX_HEAD_BYTES as u64);
    io::copy(&mut unread, &mut io::sink())?;
    Ok(())
}

/// The request, or the status with which to reject it.
fn read_request(mut connection: impl Read) -> io::Result<Result<Request, StatusCode>> {
    let (mut head, mut chunk) = (Vec::new(), [0; 8192]);
    while head.len() < MAX_HEAD_BYTES {
        match connection.read(&mut chunk)? {
            0 => return Err(ErrorKind::UnexpectedEof.into()),
            count => head.extend_from_slice(&chunk[..count]),
        }
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut parsed = httparse::Request::new(&mut headers);
        match parsed.parse(&head) {
            Ok(httparse::Status::Partial) => continue,
            Ok(httparse::Status::Complete(_)) => {}
            Err(httparse::Error::TooManyHeaders) => break,
            Err(_) => return Ok(Err(StatusCode::BAD_REQUEST)),
        }
        let mut request = http::Request::builder()
            .method(parsed.method.unwrap_or_default())
            .uri(parsed.path.unwrap_or_default());
        for header in parsed.headers.iter() {
            request = request.header(header.name, header.value);
        }
        return Ok(request.body(()).map_err(|_| StatusCode::BAD_REQUEST));
    }
    Ok(Err(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE))
}

fn write_response(client: &Client, response: Response, method: &Method) -> io::Result<()> {
    let (parts, body) = response.into_parts();
    let mut head = format!("HTTP/1.1 {}\r\nconnection: close\r\n", parts.status).into_bytes();
    for (name, value) in &parts.headers {
        head.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
    }
    if let Body::Complete(bytes) = &body {
        write!(head, "content-length: {}\r\n", bytes.len())?;
    }
    head.extend(b"\r\n");
    (&client.0).write_all(&head)?;
    match body {
        _ if method == Method::HEAD => Ok(()),
        Body::Complete(bytes) => (&client.0).write_all(&bytes),
        Body::Streamed(write) => write(client),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_may_arrive_in_any_two_parts() {
        let bytes = b"GET /ask?rules=tv2 HTTP/1.1\r\nHost: localhost\r\n\r\n";
        for cut in 0..bytes.len() {
            let (first, second) = bytes.split_at(cut);
            assert!(read_request(first).is_err(), "{cut}");
            let request = read_request(first.chain(second)).expect("a complete head");
            let request = request.expect("a valid head");
            assert_eq!(request.uri().query(), Some("rules=tv2"));
            assert_eq!(request.headers()[header::HOST], "localhost");
        }
    }

    #[test]
    fn an_endless_head_is_rejected() {
        let read = read_request(b"GET /".chain(io::repeat(b'a'))).expect("a status");
        assert_eq!(
            read.err(),
            Some(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE)
        );
    }

    #[test]
    fn a_header_value_cannot_start_another_header() {
        let response = with_header(content(HTML, ""), header::LOCATION, "/\r\nset-cookie: a");
        assert_eq!(response.status(), StatusCode::INTERNAL_SERVER_ERROR);
        assert!(response.headers().is_empty());
    }
}
