//! Requests with one defect each. They must get Kafka's error for it, and the monitor lets them cause no journal entry.

mod batches;
mod requests;

use std::time::Duration;

use fencepost_broker::protocol::client::{Encoder, decode};
use fencepost_broker::test_support::{ErrorCodes, first_error};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::CreateTopicsRequest;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::protocol::Request;

use super::caller::{Caller, text, topic_name};
use crate::client::Context;
use crate::coverage::Category;
use crate::monitor::{INVALID_CLIENT, WRONG_RESPONSE};

/// A compacted topic with one partition and strict limits.
const TOPIC: &str = "strict";
const MAX_MESSAGE_BYTES: usize = 600;
/// More than all clock steps of a run together.
const MAX_TIME_DIFFERENCE_MS: i64 = 86_400_000;

pub(crate) async fn run(context: Context) {
    let mut caller = Caller::new(context);
    let configs = [
        ("cleanup.policy", "compact".to_owned()),
        ("max.message.bytes", MAX_MESSAGE_BYTES.to_string()),
        (
            "message.timestamp.before.max.ms",
            MAX_TIME_DIFFERENCE_MS.to_string(),
        ),
        (
            "message.timestamp.after.max.ms",
            MAX_TIME_DIFFERENCE_MS.to_string(),
        ),
    ];
    let topic = new_topic(TOPIC).with_configs(configs.map(|it| config(it.0, Some(&it.1))).into());
    let request = CreateTopicsRequest::default().with_topics(vec![topic]);
    caller.call(7, &request, |_| 0).await;
    // Produce is rejected while segment writes lag behind the journal.
    caller.context.sleep(Duration::from_secs(2)).await;
    batches::run(&mut caller).await;
    requests::run(&mut caller).await;
    let monitor = &mut caller.context.shared.borrow_mut().monitor;
    monitor.reach(Category::Behaviour, "invalid requests");
}

fn new_topic(name: &str) -> CreatableTopic {
    CreatableTopic::default()
        .with_name(topic_name(name))
        .with_num_partitions(1)
        .with_replication_factor(-1)
}

fn config(name: &str, value: Option<&str>) -> CreatableTopicConfig {
    CreatableTopicConfig::default()
        .with_name(text(name))
        .with_value(value.map(text))
}

/// Sends a request until it has a response, which must have one of these errors at some level.
async fn expect<R>(caller: &mut Caller, version: i16, request: R, errors: &[ResponseError])
where
    R: Request<Response: ErrorCodes> + std::fmt::Debug,
{
    loop {
        let connection = caller.connection().await;
        let sent = connection.send(Encoder(INVALID_CLIENT).encode(version, &request));
        let Ok(response) = connection
            .response(&sent, |it| decode::<R>(version, it))
            .await
        else {
            caller.disconnect().await;
            continue;
        };
        let code = first_error(&response).map_or(0, |error| error.code());
        if errors.iter().any(|it| it.code() == code) {
            return;
        }
        if !caller.must_retry(code).await {
            let evidence = format!(
                "{errors:?} expected for version {version} of {request:?}, not {response:?}"
            );
            return caller.violate(WRONG_RESPONSE, evidence);
        }
    }
}
