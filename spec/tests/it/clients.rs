//! The named clients: each has exactly its library's defects, under every broker's rules.

use super::search::{broken, search, world};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::{Fault, System};
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::named;
use itertools::iproduct;

fn violations(scenario: &str, rules: RuleSet) -> Vec<String> {
    broken(&search(&world(scenario, rules)))
}

const REPAIRED: &str =
    "rule: repair.abort_waits_for_registration=on;rule: repair.late_failure_bumps=on";

/// An abort without a flush adds steps, but any violation that they add must come from one of the client's known defects.
#[test]
fn a_repaired_client_violates_nothing_that_a_flushing_one_keeps() {
    let scripts = ["2 transactions, send p0", "send p0, send p1, 2 in flight"];
    let faults = [
        Fault::GiveUp,
        Fault::ResendBatch,
        Fault::ResendRequest,
        Fault::Timer,
        Fault::FailedAppend,
        Fault::FailedVerification,
        Fault::Eviction,
        Fault::FailOver,
    ];
    for (script, fault) in iproduct!(scripts, faults) {
        let rest = format!(
            "{script};faults: {};retriable: sent;{REPAIRED}",
            fault.name()
        );
        let of_flushing = violations(&format!("P: {rest}"), RuleSet::Tv1);
        for client in ["java", "librdkafka"] {
            let scenario = format!("P: client {client}, {rest}");
            let mut added = violations(&scenario, RuleSet::Tv1);
            added.retain(|property| !of_flushing.contains(property));
            assert_eq!(added, [""; 0], "{scenario}");
        }
    }
}

#[test]
fn librdkafka_has_its_defects_on_a_tv2_broker_too() {
    let script = "P: client librdkafka, 2 transactions, send p0";
    assert_eq!(violations(script, RuleSet::Tv2), ["S7"]);
    let discards = format!("{script};faults: given-up-produce");
    assert!(violations(&discards, RuleSet::Tv2).contains(&"S1".to_owned()));
    // The Java producer's abort bumps the epoch under TV2.
    let java = "P: client java, 2 transactions, send p0;faults: given-up-produce;rule: client.end_waits_for_registration=on";
    assert_eq!(violations(java, RuleSet::Tv2), [""; 0]);
}

#[test]
fn the_java_client_has_the_sender_race() {
    let scenario = "P: client java, 2 transactions, send p0";
    assert_eq!(
        violations(scenario, RuleSet::Tv2),
        ["S1", "S2", "S4", "S7", "S18"]
    );
    assert_eq!(violations(scenario, RuleSet::Tv1), [""; 0]);
    // An application can abort before it commits its offset.
    for script in [
        "send p0, commit offset",
        "2 inputs, fetch offset, send p0, commit offset, rewind after abort",
    ] {
        let scenario = format!("P: client java, 2 transactions, {script}");
        assert!(
            violations(&scenario, RuleSet::Tv2).contains(&"S2".to_owned()),
            "{script}"
        );
        let repaired = format!("{scenario};rule: client.end_waits_for_registration=on");
        assert_eq!(violations(&repaired, RuleSet::Tv2), [""; 0], "{script}");
    }
}

#[test]
fn our_rules_change_no_client() {
    for entry in fencepost_spec::scenario::CATALOGUE.iter() {
        for (set, _) in &entry.runs {
            let kafka = entry.protocol_rules(*set);
            let ours = entry.on_fencepost().protocol_rules(*set);
            assert_eq!(ours.clients, kafka.clients, "{}", entry.name);
            assert_eq!(ours.client, kafka.client, "{}", entry.name);
            assert!(!ours.repair.late_failure_bumps && !ours.repair.abort_waits_for_registration);
        }
    }
}

#[test]
fn our_broker_repairs_the_reused_sequence_and_the_late_write() {
    for (name, remaining) in [
        ("librdkafka-lost-response", &[][..]),
        ("librdkafka-late-write", &[]),
        ("librdkafka-early-abort", &["S7"]),
        ("java-abort", &["S7"]),
    ] {
        let entry = named(name).unwrap().on_fencepost();
        let found = broken(&search(&System::of(&entry, RuleSet::Tv1)));
        assert_eq!(found, remaining, "{name}");
    }
}

#[test]
fn our_broker_lets_a_pipelining_librdkafka_abort_after_two_late_writes() {
    let scenario = "P: client librdkafka, 2 transactions, send p0, send p0, 2 in flight;faults: given-up-produce 2;\
                    rule: repair.abort_waits_for_registration=on";
    let entry = named(scenario).unwrap().on_fencepost();
    assert_eq!(broken(&search(&System::of(&entry, RuleSet::Tv1))), [""; 0]);
}

#[test]
fn producers_with_different_clients_are_not_symmetric() {
    let symmetries = |second| {
        let scenario = format!("P: client librdkafka, send p0;Q: client {second}, send p0");
        world(&scenario, RuleSet::Tv1).symmetries().len()
    };
    assert_eq!((symmetries("librdkafka"), symmetries("java")), (1, 0));
}

#[test]
fn a_client_that_the_model_lacks_is_rejected() {
    for (scenario, cause) in [
        ("P: client sarama, send p0", "no client `sarama`"),
        ("P: client librdkafka, no id, send p0", "transactional ID"),
        ("P: client librdkafka, two-phase, send p0", "two-phase"),
    ] {
        let error = named(scenario).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}
