//! What weakens a verdict, as far as a run without faults shows it.

use itertools::Itertools;

use crate::context::Context;
use crate::experiment::Comparison;
use crate::fault::Step;
use crate::outcome::Observation;
use crate::trace::Trace;

/// The `second` run takes longer, so it may show commits that come on a timer.
pub(crate) fn warnings(context: Context<'_>, run: &Observation, second: &Trace) -> Vec<String> {
    let (experiment, trace) = (context.experiment, &run.trace);
    let (inputs, outputs) = (&experiment.inputs, &experiment.outputs);
    let mut warnings = Vec::new();
    let mut name = |topics: Vec<&String>, text: &str| {
        let names = format!("{:?}", topics.iter().format(", "));
        warnings.extend((!topics.is_empty()).then(|| text.replace("{}", &names)));
    };
    let is_consumed = |it: &String| trace.has_fetched(it) || trace.assigned.contains(it);
    let empty = trace.empty_topics(experiment);
    let (consumed, looked_up) = empty.iter().partition(|it| is_consumed(it));

    name(
        trace.plain.keys().collect(),
        "the application writes to {} outside a transaction",
    );
    name(
        consumed,
        "the application consumes {}, which got no input; name it with --input",
    );
    name(
        looked_up,
        "the application looks up {}, which got no records; if it consumes that topic, name it with --input",
    );
    name(
        outputs
            .iter()
            .filter(|it| !trace.produced.contains_key(*it))
            .collect(),
        "the input causes no write to {}, so that output was not tested",
    );
    // Errors in a changelog or a repartition topic show in the output.
    name(
        trace
            .produced
            .keys()
            .filter(|it| !outputs.contains(it) && !is_consumed(it))
            .collect(),
        "the application also writes to {}; only --output topics are compared",
    );
    name(
        inputs
            .iter()
            .filter(|it| trace.read_uncommitted.contains(*it))
            .collect(),
        "the application fetches {} with read_uncommitted, so it processes aborted records",
    );
    let uncommitted = inputs.iter().filter(|it| !trace.has_committed(it));
    let (late, never) = uncommitted.partition(|it| second.has_committed(it));
    name(
        late,
        "the application commits offsets for {} late, so it counted as done when it had fetched everything and was quiet; \
         raise --stall-timeout to wait for its commits",
    );
    name(
        never,
        "the runs without faults saw no offset commit for {}, so the application counted as done when it had fetched everything \
         and was quiet; if it commits on a timer, raise --stall-timeout",
    );
    name(
        run.uniform_topics.iter().collect(),
        "the compared part is the same in every record of {}, so wrong values cannot show; check --compare and --compare-with",
    );

    let lag = run
        .progress
        .lag
        .iter()
        .map(|((_, (topic, partition)), count)| format!("{count} in {topic}-{partition}"));
    let lag = lag.format(", ").to_string();
    let has_files = run.has_files;
    let has_changelog = trace.produced.keys().any(|it| !outputs.contains(it));
    let is_unobserved = experiment.verify.is_some();
    let commits_plainly = trace.has_sent(Step::OffsetCommit) || second.has_sent(Step::OffsetCommit);
    let others = [
        (!lag.is_empty(), format!("the application leaves records uncommitted: {lag}")),
        (commits_plainly && !outputs.is_empty(), "the application commits offsets outside a transaction".to_owned()),
        (context.profile.needs_offsets, "the application does not start at the earliest offset, so offset 0 was committed for its group before each run".to_owned()),
        (!inputs.is_empty() && !context.input.repeats_a_key(), "no key repeats in the input, so lost state per key cannot show".to_owned()),
        (has_files && !has_changelog && !inputs.is_empty() && experiment.verify.is_none(), "the application writes files under {dir}, which only --verify can check".to_owned()),
        (has_files && !inputs.is_empty() && experiment.verify.is_none() && !experiment.loses_dir, "the application keeps files under {dir}, which all instances share and no fault deletes; if they are on a local disk, pass --lose-dir".to_owned()),
        (is_unobserved, "no request marks the application's external writes, so faults fall between them only by chance; try other values of --seed".to_owned()),
        (is_unobserved && commits_plainly, "an asynchronous or automatic offset commit that precedes its external write is found only if kill@OffsetCommit stops the application between the two; check that it writes first".to_owned()),
        (experiment.comparison == Comparison::Distinct, "duplicates were ignored (--compare distinct), so a pass shows at-least-once output".to_owned()),
    ];
    warnings.extend(others.into_iter().filter(|it| it.0).map(|it| it.1));
    warnings.extend(
        run.unsupported
            .iter()
            .map(|it| format!("the application sent {it}")),
    );
    warnings
}
