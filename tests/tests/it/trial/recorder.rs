//! Records what clients send through a proxy, which delays some responses and drops others with their connection.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::Duration;

use fencepost_conformance::recording::{
    Event, Interceptor, Proxy, RecordedRequest, RecordedResponse,
};

/// Long enough for an application to abort while a request is in flight.
const MAX_DELAY_MS: u64 = 20;

/// A dropped response leaves its request unanswered in the recording.
#[derive(Default)]
struct Recorder(Mutex<Vec<Event>>);

impl Interceptor for Recorder {
    fn request(&self, _api_key: i16, recorded: Option<(u64, &RecordedRequest)>) -> bool {
        let event = recorded.map(|(exchange, request)| Event::Asked {
            exchange,
            request: request.clone(),
        });
        self.0.lock().unwrap().extend(event);
        true
    }

    fn response(&self, exchange: u64, response: &RecordedResponse) -> bool {
        let percent_lost = if matches!(response, RecordedResponse::Produce { .. }) {
            10
        } else {
            3
        };
        if fastrand::u8(0..100) < percent_lost {
            return false;
        }
        sleep(Duration::from_millis(fastrand::u64(0..=MAX_DELAY_MS)));
        let answer = response.clone();
        self.0
            .lock()
            .unwrap()
            .push(Event::Answered { exchange, answer });
        true
    }
}

/// Calls `run` with the proxy's address, and returns its result with the recording.
pub(super) fn record<T>(broker: SocketAddr, run: impl FnOnce(&str) -> T) -> (T, Vec<Event>) {
    let recorder = Arc::new(Recorder::default());
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let proxy = Proxy::intercepted(listener, broker, recorder.clone()).unwrap();
    let result = run(&proxy.address().to_string());
    let events = std::mem::take(&mut *recorder.0.lock().unwrap());
    (result, events)
}
