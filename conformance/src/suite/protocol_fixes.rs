//! A broker with `transaction.protocol.fixes.enable=true` is compared with the repaired rules, because it differs from Kafka on purpose.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use fencepost_wire::{Connection, Endpoint};
use kafka_protocol::messages::DescribeConfigsRequest;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;

const SETTING: &str = "transaction.protocol.fixes.enable";
const BROKER_RESOURCE: i8 = 4;

/// Whether the broker describes the setting as true. Other brokers do not know it, and may reject or lack DescribeConfigs.
pub(super) fn are_enabled(bootstrap: &Endpoint, timeout: Duration) -> bool {
    // The timeout applies to each read, so a peer that sends its response slowly could hold this thread for much longer.
    let (endpoint, (sender, result)) = (bootstrap.clone(), mpsc::channel());
    thread::spawn(move || sender.send(describes_as_true(&endpoint, timeout)));
    result
        .recv_timeout(timeout.saturating_mul(3))
        .unwrap_or(false)
}

fn describes_as_true(bootstrap: &Endpoint, timeout: Duration) -> bool {
    let describe = || {
        let mut connection = Connection::connect(bootstrap, timeout).ok()?;
        // A broker describes only itself, and its advertised address may not be the bootstrap address.
        let brokers = connection.brokers().ok()?;
        let resources = brokers.iter().map(|broker| {
            DescribeConfigsResource::default()
                .with_resource_type(BROKER_RESOURCE)
                .with_resource_name(broker.id.to_string().into())
                .with_configuration_keys(Some(vec![SETTING.into()]))
        });
        let request = DescribeConfigsRequest::default().with_resources(resources.collect());
        connection.call_within(1..=4, &request).ok()
    };
    let results = describe().into_iter().flat_map(|response| response.results);
    let mut configs = results.flat_map(|result| result.configs);
    configs.any(|config| &*config.name == SETTING && config.value.as_deref() == Some("true"))
}
