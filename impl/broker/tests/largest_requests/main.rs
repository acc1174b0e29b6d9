//! The largest requests of every API are served within bounded memory and CPU time.
//!
//! It is an integration test, so that the limits apply to the optimized broker. `FENCEPOST_COST_CASES` sets the number of large requests
//! for each API, and `FENCEPOST_COST_API` selects one API.

mod fixture;
mod generate;
mod known;
mod metadata;

use std::collections::BTreeMap;
use std::env;
use std::process::Command;
use std::thread;
use std::time::Instant;

use bytes::Bytes;
use fencepost_broker::node::Reply;
use fencepost_broker::{error_codes, protocol, test_support};
use itertools::Itertools;

use fencepost_codec::limits::{MAX_ELEMENTS, MAX_EXPANDED_BYTES, max_resources};
use fixture::{LITERAL, PREFIXED, grant, populated, position};
use generate::Template;
use protocol::apis::{APIS, Api, QUORUM_APIS};

/// The data segment limit of each of the two processes that serve the largest requests.
const MEMORY_KIB: usize = 768 << 10;
/// Its CPU time limit for each case per API. Linear handlers need a small fraction of it, and a quadratic one exceeds it.
const CPU_SECONDS: usize = if cfg!(debug_assertions) { 400 } else { 20 };

/// Templates whose small requests behave differently, those that append or amplify the most first.
fn distinct_templates(api: &'static Api) -> impl Iterator<Item = Template> {
    let mut found = BTreeMap::new();
    let mut node = populated(16, api.needs_cluster());
    let start = position(&mut node);
    for template in (0..5000).map(|seed| Template::new(api, seed)) {
        let request = template.frame(3).0;
        if request == template.frame(2).0 {
            continue;
        }
        let request_bytes = request.len();
        let reply = node.serve(request);
        let appends = position(&mut node).0 - start.0;
        if appends > 0 {
            node = populated(16, api.needs_cluster());
        }
        let response = match reply {
            Some(Reply::Frame(frame)) => frame,
            Some(Reply::Nothing) | None => Bytes::new(),
            Some(Reply::Close) => continue,
        };
        let amplification = (response.len() / request_bytes).checked_ilog2();
        let codes = error_codes(api.key as i16, template.version, &response);
        let codes = codes.into_iter().unique().collect_vec();
        found
            .entry((
                appends,
                amplification,
                codes == [0],
                template.array,
                codes,
                request_bytes > 1000,
            ))
            .or_insert(template);
    }
    found.into_values().rev()
}

/// A frame close to the size limits.
fn largest(template: Template) -> Bytes {
    let element_bytes = (template.frame(101).0.len() - template.frame(100).0.len()).max(1);
    let mut length = (MAX_ELEMENTS - 10).min(MAX_EXPANDED_BYTES / element_bytes);
    loop {
        match template.frame(length) {
            (frame, true) => return frame,
            _ => length = (length / 2).min(max_resources(template.api.key)),
        }
    }
}

fn serve_largest(template: Template) {
    let mut node = populated(1000, template.api.needs_cluster());
    let request = largest(template);
    eprint!("{template}: {} bytes, ", request.len());
    let topics = (0..10_000).map(|it| (format!("name-{it}-"), [LITERAL, PREFIXED][it % 2]));
    grant(&mut node, topics);
    let began = Instant::now();
    let result = match node.serve(request) {
        Some(Reply::Frame(frame)) => format!("a response of {}", frame.len()),
        other => format!("{other:?}"),
    };
    eprintln!("{} ms, {result}", began.elapsed().as_millis());
    // The node still responds.
    position(&mut node);
}

/// Runs one half of the test in a process with resource limits, and returns its log.
fn run_limited(half: usize, cases: usize) -> String {
    let limited = format!(
        "ulimit -d {MEMORY_KIB}; ulimit -t {}; exec \"$0\" \"$@\"",
        CPU_SECONDS * cases
    );
    let output = Command::new("sh")
        .args(["-c", &limited])
        .arg(env::current_exe().unwrap())
        .args(["--ignored", "--nocapture"])
        .env("FENCEPOST_COST_HALF", half.to_string())
        .output()
        .unwrap();
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    println!("{log}");
    assert!(output.status.success(), "{}", output.status);
    log
}

#[test]
#[ignore = "long"]
fn the_largest_requests_fit_in_bounded_memory() {
    let cases = env::var("FENCEPOST_COST_CASES").map_or(3, |it| it.parse().unwrap());
    let Ok(half) = env::var("FENCEPOST_COST_HALF").map(|it| it.parse().unwrap()) else {
        let halves = [0, 1].map(|half| thread::spawn(move || run_limited(half, cases)));
        let logs = halves.map(|it| it.join()).map(Result::unwrap);
        assert!(logs.concat().contains("bytes"));
        return;
    };
    match half {
        0 => metadata::change_acls_users_and_configs(),
        _ => metadata::create_topics_automatically(),
    }
    let only = env::var("FENCEPOST_COST_API").ok();
    let is_selected = |api: &&Api| {
        only.as_ref()
            .is_none_or(|name| *name == format!("{:?}", api.key))
    };
    let apis = APIS.iter().chain(QUORUM_APIS).skip(half).step_by(2);
    for api in apis.filter(is_selected) {
        distinct_templates(api).take(cases).for_each(serve_largest);
    }
}
