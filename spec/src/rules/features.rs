//! The top-level rules: feature levels and broker settings.

use super::Rule;

pub(super) const FEATURES: &[Rule] = &[
    Rule {
        key: "transaction_version",
        description: "The finalized `transaction.version` at the start.",
        source: "KIP-890",
        field: |it| Box::new(&mut it.rules.transaction_version),
    },
    Rule {
        key: "upgrade",
        description: "The finalized version may be raised to TV2 inside the run.",
        source: "KIP-890",
        field: |it| Box::new(&mut it.rules.upgrade),
    },
    Rule {
        key: "verification",
        description: "`transaction.partition.verification.enable`.",
        source: "KIP-890",
        field: |it| Box::new(&mut it.rules.verification),
    },
    Rule {
        key: "strict_marker_epoch",
        description: "The marker of a TV2 transaction must carry a higher epoch.",
        source: "KIP-1228",
        field: |it| Box::new(&mut it.rules.strict_marker_epoch),
    },
    Rule {
        key: "two_phase",
        description: "`transaction.two.phase.commit.enable`, with keepPreparedTxn. On in scenarios with a two-phase producer or an arbitrary client.",
        source: "KIP-939",
        field: |it| Box::new(&mut it.rules.two_phase),
    },
];
