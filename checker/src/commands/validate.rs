//! `fencepost validate`: checks the responses in a recording against the model.

use crate::args::Validate;
use fencepost_conformance::recording::{
    Abandoned, Limitation, Rejection, Summary, Validator, Warning,
};
use fencepost_incident::evidence::printable;
use fencepost_incident::recording::Recording;
use fencepost_junit::{Case, Conclusion, Outcome, Verdict};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::several;
use fencepost_model::reports::{self, Destination};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;
use serde::Serialize;
use std::time::Instant;

/// How many partitions are printed for each kind of limitation.
const PARTITIONS_SHOWN: usize = 5;

const PARTIAL: &str = "no violation found, but part of the recording could not be checked";

/// Consecutive transactions share an epoch, so the broker conforms and the recording looks like that of two transactions.
const TV1_BLIND_SPOT: &str = "Under transaction version 1, a recording cannot show whether an EndTxn is a late copy of an earlier one, which can split a transaction (KAFKA-17754).";

#[derive(Serialize)]
struct Report {
    recording: String,
    transaction_version: u8,
    #[serde(flatten)]
    summary: Summary,
    begun: u64,
    refusals: u64,
    refused: Option<Rejection>,
    /// The transactional IDs that could not be checked to the end, each with the event and the reason.
    given_up_ids: Vec<Abandoned>,
    /// Client mistakes, which do not affect the verdict.
    warnings: Vec<Warning>,
    /// What the recording can neither confirm nor refute.
    limitations: Vec<Limitation>,
    /// What no recording at this transaction version can show.
    #[serde(skip_serializing_if = "Option::is_none")]
    blind_spot: Option<&'static str>,
    /// Requests whose response the recording lacks.
    without_response: usize,
    /// Responses of the IDs in `given_up_ids` that were not checked.
    skipped_after_giving_up: u64,
    /// Acknowledged commits and aborts whose producer started before the recording.
    unchecked_transactions: usize,
    /// The last line, if it was truncated and skipped.
    cut_off: Option<u64>,
    /// A missing or repeated request.
    discontinuity: Option<String>,
    seconds: f64,
    events_per_minute: f64,
}

impl Report {
    fn is_partial(&self) -> bool {
        self.summary.given_up > 0
            || (self.unchecked_transactions > 0 && self.summary.judged > 0)
            || self.limitations.iter().any(|it| it.inconclusive)
    }
}

/// Runs the command.
pub(super) fn run(args: &Validate, json: bool) -> Result<Exit, Failure> {
    let version = match args.transaction_version {
        2 => TransactionVersion::Tv2,
        _ => TransactionVersion::Tv1,
    };
    let mut recording = Recording::open(&args.recording)?;
    let mut validator =
        Validator::with_rules(ProtocolRules::kafka(version)).with_expiry(args.allow_expiry);
    let begun = Instant::now();
    let mut first_rejection = None;
    while let Some(event) = recording.next_event()? {
        if let Err(rejection) = validator.event(&event) {
            first_rejection = Some(rejection);
            break;
        }
    }
    let seconds = begun.elapsed().as_secs_f64();
    let summary = validator.summary();
    let mut limitations = validator.limitations();
    // The Fetch responses from a violation on were not read.
    limitations.retain(|it| first_rejection.is_none() || it.kind != "unfetched-records");
    let report = Report {
        recording: args.recording.display().to_string(),
        transaction_version: args.transaction_version,
        summary,
        begun: validator.begun(),
        refusals: validator.refusals(),
        refused: first_rejection,
        given_up_ids: validator.given_up().to_vec(),
        warnings: validator.warnings().to_vec(),
        limitations,
        blind_spot: (version == TransactionVersion::Tv1).then_some(TV1_BLIND_SPOT),
        without_response: validator.without_response(),
        skipped_after_giving_up: validator.skipped_after_giving_up(),
        unchecked_transactions: validator.unchecked_transactions(),
        cut_off: recording.cut_off(),
        discontinuity: recording.discontinuity(),
        seconds,
        events_per_minute: summary.events as f64 / seconds.max(1e-9) * 60.0,
    };
    let is_corrupt = validator.is_damaged() || report.discontinuity.is_some();
    let unusable = why_unusable(&report, is_corrupt);
    let (verdict, reason) = match (&unusable, &report.refused) {
        (Some(reason), _) => (Verdict::Inconclusive, reason.clone()),
        (None, Some(violation)) => (Verdict::Violated, violation.to_string()),
        (None, None) if report.is_partial() => (Verdict::Inconclusive, PARTIAL.to_owned()),
        (None, None) => (Verdict::Held, String::new()),
    };
    let case = Case::new(&report.recording, verdict, &reason);
    let outcome = Outcome::new("fencepost validate", vec![case]);
    let exit = reports::publish(&outcome, Destination::stdout(json), &report, || {
        Ok(match unusable {
            Some(_) => String::new(),
            None => text(&report, outcome.conclusion(), args.allow_expiry),
        })
    })?;
    match unusable {
        Some(reason) => Err(Failure::Usage(format!(
            "{}: inconclusive: {reason}",
            report.recording
        ))),
        None => Ok(exit),
    }
}

/// Why the recording shows nothing about the broker, if that is so.
fn why_unusable(report: &Report, is_corrupt: bool) -> Option<String> {
    match &report.refused {
        // Requests that the recording lacks may explain a response.
        Some(rejection) if is_corrupt => {
            let cause = report.discontinuity.as_ref().map(|it| format!(": {it}"));
            let cause = cause.unwrap_or_default();
            Some(format!(
                "{rejection}; the recording has lost, repeated or reordered a line{cause}"
            ))
        }
        None if report.summary.judged == 0 && !report.is_partial() => Some(nothing_checked(report)),
        Some(_) | None => None,
    }
}

fn nothing_checked(report: &Report) -> String {
    let it = &report.summary;
    let reason = match (it.events, it.unseen) {
        (0, _) => "it has no events".to_owned(),
        (_, 0) if report.begun > 0 => {
            return "it ends after InitProducerId; record for longer".to_owned();
        }
        (events, 0) => format!("none of its {events} events belongs to a transaction"),
        (_, unseen) => format!("it lacks the InitProducerId for all {unseen} responses"),
    };
    format!("{reason}; start recording before the transactional producer starts")
}

fn text(report: &Report, conclusion: Conclusion, allow_expiry: bool) -> String {
    let summary = &report.summary;
    let mut lines = vec![match &report.refused {
        Some(violation) => format!("The broker violates the model at {violation}"),
        None if conclusion == Conclusion::Inconclusive => format!("Inconclusive: {PARTIAL}."),
        None => "The broker's responses conform to the model. Client behaviour was not checked."
            .to_owned(),
    }];
    if report.refused.is_some() {
        let version = report.transaction_version;
        lines.push(format!(
            "This assumes --transaction-version {version}, that partitions verify transactions (KIP-890), and that no client bypassed the proxy."
        ));
        if !allow_expiry {
            lines.push("If transactional IDs or offsets expired, or a topic is compacted, pass --allow-expiry.".to_owned());
        }
    }
    for it in &report.warnings {
        lines.push(format!("WARNING: event {}: {}.", it.event, it.what));
    }
    if report.refusals > 0 {
        let rejected = several(report.refusals as usize, "rejected request");
        lines.push(format!(
            "{rejected}: `fencepost explain {}` shows the errors and likely causes.",
            report.recording
        ));
    }
    for it in &report.given_up_ids {
        lines.push(format!(
            "{} was not checked from event {} on: {}.",
            it.id, it.event, it.why
        ));
    }
    if report.unchecked_transactions > 0 {
        let transactions = several(report.unchecked_transactions, "transaction");
        lines.push(format!("The recording lacks the InitProducerId for {transactions}; start recording before the producers start."));
    }
    if report.skipped_after_giving_up > 0 {
        let responses = several(report.skipped_after_giving_up as usize, "later response");
        lines.push(format!("That skipped {responses}."));
    }
    let mut limitations: Vec<_> = report.limitations.iter().collect();
    limitations.sort_by_key(|it| (!it.inconclusive, it.kind));
    for same in limitations.chunk_by(|a, b| a.kind == b.kind) {
        let shown = same.iter().take(PARTITIONS_SHOWN);
        lines.extend(shown.map(|it| format!("{}: {}.", it.partition, it.why)));
        if let more @ 1.. = same.len().saturating_sub(PARTITIONS_SHOWN) {
            lines.push(format!(
                "Likewise {}; --json lists all.",
                several(more, "more partition")
            ));
        }
    }
    if report.refused.is_none() {
        lines.extend(report.blind_spot.map(str::to_owned));
    }
    if report.refused.is_none() && report.without_response > 0 {
        let requests = several(report.without_response, "request");
        lines.push(format!("{requests} without a response in the recording."));
    }
    if summary.consumer_groups > 0 {
        let requests = several(summary.consumer_groups as usize, "KIP-848 group request");
        lines.push(format!(
            "{requests} not checked: the model has classic groups only."
        ));
    }
    if let Some(cause) = &report.discontinuity {
        lines.push(format!("The recording is not continuous: {cause}."));
    }
    if let Some(line) = report.cut_off {
        lines.push(format!(
            "Line {line}, the last one, is truncated and was skipped."
        ));
    }
    lines.push(format!(
        "{} events, {} checked, {} skipped for lack of their InitProducerId, {}, {}; {:.1} s",
        summary.events,
        summary.judged,
        summary.unseen,
        several(summary.ids, "transactional ID"),
        several(summary.partitions, "partition"),
        report.seconds
    ));
    lines.iter().map(|line| printable(line) + "\n").collect()
}
