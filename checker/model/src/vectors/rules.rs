//! The brokers whose behaviour the vectors describe.

use fencepost_spec::rules::{ProtocolRules, Setting};
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::scenarios::fencepost::{DIFFERENCES, FENCED_MARKER, Scope};

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Broker {
    /// Apache Kafka 4.4.0, with KIP-939.
    Kafka,
    /// Our state machines, without the node around them.
    Fencepost,
}

/// A broker with its rules in the model.
pub(super) struct Rules {
    pub broker: Broker,
    pub protocol: ProtocolRules,
}

impl Broker {
    pub(super) fn rules(self, version: TransactionVersion) -> Rules {
        let mut protocol = ProtocolRules::with_kip_939(version);
        for difference in DIFFERENCES {
            let is_in_state_machines = match difference.scope {
                Scope::StateMachines(_) | Scope::DefaultFix => true,
                Scope::Producer(_) | Scope::OneStep(_) | Scope::Node(..) => false,
                Scope::Adapted(_) => difference.rule == FENCED_MARKER.rule,
            };
            if self == Self::Fencepost && is_in_state_machines {
                protocol.set(&Setting::read(difference.rule).expect("a rule of the model"));
            }
        }
        Rules {
            broker: self,
            protocol,
        }
    }
}
