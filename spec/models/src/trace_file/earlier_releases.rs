//! Traces of releases whose producer or broker differed from today's. A trace names its rule set, but not the release that wrote it.

use super::{Expect, TraceFile};
use fencepost_spec::rules::Setting;
use fencepost_spec::system::Fault;

impl TraceFile {
    /// This trace with the rules that its release implied, if only they make it replay as it expects.
    pub(super) fn with_rules_of_its_release(self) -> Self {
        if self.is_as_expected() {
            return self;
        }
        let of_producer = self.implied_rules();
        let with_broker = [of_producer.clone(), self.without_former_options()].concat();
        let mut candidates = vec![Vec::new(), of_producer, with_broker];
        for rule in self.former_behaviour() {
            let extended = candidates.iter().map(|rules| [rules, &[rule][..]].concat());
            candidates.extend(Vec::from_iter(extended));
        }
        let read = |rule| Setting::read(rule).expect("a rule of the model");
        let mut released = candidates.into_iter().map(|implied| Self {
            scenario: self
                .scenario
                .with_settings(&Vec::from_iter(implied.into_iter().map(read))),
            ..self.clone()
        });
        let found = released.find(Self::is_as_expected);
        found.unwrap_or(self)
    }

    /// What the model once allowed in this scenario, and now rules out.
    fn former_behaviour(&self) -> Vec<&'static str> {
        let scenario = self.system().scenario;
        let pipelines = scenario.workloads.iter().any(|it| it.max_in_flight > 1);
        let two_phase = scenario.workloads.iter().any(|it| it.two_phase);
        let has = |fault| scenario.budgets.has(fault);
        let has_operator = has(Fault::OperatorMarker) || has(Fault::ArbitraryClient);
        let (is_ours, is_fixed) = (self.scenario.is_on_fencepost(), self.scenario.is_fixed());
        let rules = [
            (pipelines, "allow.reordered_responses=on"),
            (two_phase, "assume.one_database_decision=on"),
            (scenario.has_takeover(), "allow.commit_after_recovery=on"),
            (
                scenario.offsets && scenario.ids > 1,
                "group.offsets_in_log_order=off",
            ),
            // The fence did not stop InitProducerId.
            (is_ours, "repair.connection_fence=off"),
            // `tv2-fixed` and `fencepost` have gained these repairs.
            (is_fixed, "repair.last_bump_can_be_retried=off"),
            (is_fixed && two_phase, "repair.two_phase_init_fence=off"),
            (is_fixed && pipelines, "repair.batches_stay_in_window=off"),
            (
                (is_fixed || is_ours) && pipelines,
                "repair.first_batch_goes_first=off",
            ),
            (
                is_ours && scenario.pace.apply_lag,
                "repair.append_applies_record=off",
            ),
            (
                is_ours && scenario.offsets,
                "repair.append_applies_marker=off",
            ),
            (
                is_ours && has(Fault::Compaction),
                "repair.cleaner_keeps_last_entry=off",
            ),
            (
                is_ours && has_operator,
                "repair.operator_marker_asks_coordinator=off",
            ),
            (
                is_ours && has_operator,
                "repair.operator_marker_keeps_epochs=off",
            ),
        ];
        let own = self.scenario.settings();
        let is_set = |rule: &str| own.iter().any(|it| rule.starts_with(it.rule.key));
        let applying = rules
            .into_iter()
            .filter(|(applies, rule)| *applies && !is_set(rule));
        applying.map(|(_, rule)| rule).collect()
    }

    /// `--rules fencepost` lacked these fixes while the broker had them only as an option.
    fn without_former_options(&self) -> Vec<&'static str> {
        if !self.scenario.is_on_fencepost() {
            return Vec::new();
        }
        let mut rules = vec![
            "repair.bump_needs_mapping=off",
            "log.refused_completion_clears_pending=on",
            "end_txn.cell=tv2:complete_abort:commit:retry:INVALID_TXN_STATE",
        ];
        let own = self.scenario.settings();
        rules.retain(|rule| !own.iter().any(|it| rule.starts_with(it.rule.key)));
        rules
    }

    fn implied_rules(&self) -> Vec<&'static str> {
        let world = self.system();
        let is_set = |key| self.scenario.settings().iter().any(|it| it.rule.key == key);
        let mut implied = Vec::new();
        let mut workloads = world.scenario.workloads.iter();
        let has_idempotent = workloads.any(|it| it.transactional_id.is_none());
        if has_idempotent && !world.rules.client.drain_before_bump {
            // The rule was on by default, and turning it off removed every wait.
            implied.push(match is_set("client.drain_before_bump") {
                true => "client.error_latch=off",
                false => "client.drain_before_bump=on",
            });
        }
        // `--rules fencepost` included the repairs of our own producer.
        let is_ours = self.scenario.is_on_fencepost();
        if is_ours && world.rules.allow.abort_in_flight && !is_set("repair.late_failure_bumps") {
            implied.push("repair.late_failure_bumps=on");
        }
        implied
    }

    fn is_as_expected(&self) -> bool {
        self.replay().is_ok_and(|run| match &self.expect {
            Expect::Holds => run.violated == 0,
            Expect::Violates(ids) => ids.iter().all(|id| run.violated & id.bit() != 0),
            Expect::Witness(_) | Expect::Lasso(..) => true,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios::Edit;

    const START: &str = "P start
        coordinator/0 init_producer_id from=P number=1
        P coordinator_answer number=1 request=init_producer_id error=NONE identity=1/0 epoch=0";

    /// The rule changes with which these steps replay.
    fn settings(scenario: &str, steps: &str) -> Vec<String> {
        let header =
            format!("story: -\nscenario: {scenario}\nrules: tv2\nmutant: none\nexpect: holds");
        let trace = TraceFile::read(&format!("{header}\n{START}\n{steps}")).unwrap();
        assert!(trace.is_as_expected(), "{steps}");
        trace
            .scenario
            .settings()
            .iter()
            .map(Setting::to_string)
            .collect()
    }

    #[test]
    fn a_released_trace_of_our_broker_replays_without_the_fixes_that_were_optional() {
        let text = include_str!("../../../../tests/traces/kafka/S5_expired_id_tv1.trace");
        let mut trace = TraceFile::read(text).unwrap();
        trace.scenario = trace.scenario.on_fencepost();
        assert!(!trace.is_as_expected());
        assert!(trace.with_rules_of_its_release().is_as_expected());
    }

    #[test]
    fn a_trace_with_a_substituted_error_code_replays() {
        let text = "story: -\nscenario: P: send p0, two-phase;Q: send p0, two-phase, takes over P;rules: fencepost-tv1\nrules: tv1\nmutant: none\nexpect: holds";
        let system = TraceFile::read(text).unwrap().system();
        let (mut state, mut lines) = (system.initial(), Vec::new());
        while let Some((action, next)) = system.enabled(&state).into_iter().next() {
            lines.push(action.line().to_string());
            state = next;
        }
        let steps = lines.join("\n");
        assert!(steps.contains("error=UNSUPPORTED_VERSION"), "{steps}");
        let earlier = format!(
            "{text}\n{}",
            steps.replace("UNSUPPORTED_VERSION", "INVALID_REQUEST")
        );
        let run = TraceFile::read(&earlier).unwrap().replay().unwrap();
        assert_eq!(run.last(), &state);
    }

    #[test]
    fn a_released_trace_replays_with_the_rules_of_its_release() {
        let produce = |epoch, sequence, payload| {
            format!(
                "p0 produce from=P identity=1/{epoch} sequence={sequence} payload={payload} plain=true version=tv2"
            )
        };
        let scenario =
            "P: no id, send p0, send p0, send p0, 2 in flight;faults: given-up-produce 1";
        let acknowledged = "P produce_answer partition=p0 identity=1/0 sequence=1 error=NONE";
        let expiry = format!(
            "{}\nP give_up at=0\n{}\n{acknowledged}",
            produce(0, 0, 1),
            produce(0, 1, 2)
        );
        // The acknowledgement resolves the sequence, so Kafka's producer keeps its epoch.
        assert_eq!(
            settings(scenario, &format!("{expiry}\n{}", produce(0, 2, 3))),
            [""; 0]
        );
        assert_eq!(
            settings(scenario, &format!("{expiry}\n{}", produce(1, 0, 3))),
            ["client.drain_before_bump=on"]
        );
        let scenario = format!("{scenario};rule: client.drain_before_bump=off");
        assert_eq!(
            settings(&scenario, &format!("P give_up at=0\n{}", produce(1, 0, 2))),
            ["client.drain_before_bump=off", "client.error_latch=off"]
        );
    }

    /// Earlier binaries saved these.
    #[test]
    fn a_saved_trace_replays_with_the_rules_that_have_changed_since() {
        for (text, rules) in [
            (
                include_str!("earlier/arbitrary_marker.trace"),
                "repair.operator_marker_keeps_epochs=off",
            ),
            (
                include_str!("earlier/operator_abort.trace"),
                "repair.operator_marker_asks_coordinator=off",
            ),
            (
                include_str!("earlier/overtaken_batch.trace"),
                "repair.first_batch_goes_first=off",
            ),
            (
                include_str!("earlier/reordered_responses.trace"),
                "allow.reordered_responses=on",
            ),
            (
                include_str!("earlier/retry_outside_window.trace"),
                "allow.reordered_responses=on repair.batches_stay_in_window=off",
            ),
        ] {
            let trace = TraceFile::read(text).expect(rules);
            assert!(trace.is_as_expected(), "{rules}");
            let settings = trace.scenario.settings().iter().map(Setting::to_string);
            assert_eq!(Vec::from_iter(settings).join(" "), rules);
        }
    }
}
