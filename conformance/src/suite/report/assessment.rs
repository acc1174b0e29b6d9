//! Both verdicts of a run: the guarantees, then the differences from Kafka by cause.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::text::LEGEND;
use crate::suite::guarantees::{GuaranteeResult, Status};
use crate::suite::result::{Assessment, CaseResult, Verdict};

impl Assessment {
    /// The report for a terminal, optionally with a line for every case.
    #[must_use]
    pub fn text(&self, lists_cases: bool) -> String {
        let mut text = self.findings();
        for case in self.report.cases.iter().filter(|_| lists_cases) {
            let _ = write!(text, "\n{}", case.line());
            for name in self.broken_by(case) {
                let _ = write!(text, "; VIOLATES {name}");
            }
        }
        let [held, broken, not_reached] = [Status::Held, Status::Broken, Status::NotReached]
            .map(|status| self.with(status).count());
        let totals = self.report.totals();
        let others = format!("{broken} broken, {not_reached} not reached");
        let counts = match self.gap() {
            Some(gap) => format!("{held} inconclusive, {others}; {gap}"),
            None => format!("{held} held, {others}"),
        };
        format!(
            "{}\n\nguarantees: {counts}{totals}{}",
            text.trim_end(),
            self.outcome().text()
        )
    }

    /// Why a guarantee that has held may be broken all the same.
    #[must_use]
    pub fn gap(&self) -> Option<String> {
        if !self.unread.is_empty() {
            let cases = listed(&self.unread);
            return Some(format!("the outcome is unknown in {cases}"));
        }
        self.is_partial()
            .then(|| "the run was cut short".to_owned())
    }

    /// A known-failures file that accepts every case that failed or was inconclusive.
    #[must_use]
    pub fn known_failures(&self) -> String {
        let cases = self.report.cases.iter();
        let failed = cases.filter(|case| {
            matches!(case.verdict, Verdict::Fail | Verdict::Known) || !case.is_settled()
        });
        String::from_iter(failed.map(|case| {
            let broken = self.broken_by(case);
            let warning = String::from_iter(broken.map(|name| format!("VIOLATES {name}; ")));
            format!(
                "{}  # {warning}{}\n",
                case.id,
                cause(case).replace('\n', " ")
            )
        }))
    }

    /// The names of the guarantees that a case has violated.
    pub(super) fn broken_by(&self, case: &CaseResult) -> impl Iterator<Item = &str> {
        self.with(Status::Broken)
            .filter(|row| row.cases.contains(&&*case.id))
            .map(|row| row.name)
    }

    pub(super) fn findings(&self) -> String {
        let mut text = "Guarantees\n".to_owned();
        for guarantee in &self.guarantees {
            let cases = counted(guarantee.cases.len());
            let verdict = match guarantee.verdict {
                Status::NotReached => "not reached".to_owned(),
                Status::Held if self.gap().is_some() => {
                    format!("inconclusive, with no violation in {cases}")
                }
                Status::Held => format!("held in {cases}"),
                Status::Broken => format!("BROKEN: {}", guarantee.reason),
            };
            let _ = writeln!(text, "  {:<24}{verdict}", guarantee.name);
        }
        for guarantee in self.with(Status::Broken) {
            let _ = write!(
                text,
                "\nShortest history that violates {}\n{}",
                guarantee.name,
                self.history(guarantee)
            );
        }
        let mut examples = String::new();
        for (heading, verdict) in [
            ("Differences from Kafka 4.4.0, by cause", Verdict::Fail),
            ("Known differences", Verdict::Known),
            (
                "Passed, but listed as known failures",
                Verdict::UnexpectedPass,
            ),
            ("Inconclusive", Verdict::Inconclusive),
            ("Skipped", Verdict::Skip),
        ] {
            let mut causes = BTreeMap::<_, Vec<_>>::new();
            for case in self
                .report
                .cases
                .iter()
                .filter(|case| case.verdict == verdict)
            {
                causes.entry(cause(case)).or_default().push(case);
            }
            let mut causes = Vec::from_iter(causes);
            causes.sort_by_key(|(_, cases)| std::cmp::Reverse(cases.len()));
            text.extend(causes.first().map(|_| format!("\n{heading}\n")));
            for (cause, cases) in causes {
                let ids = Vec::from_iter(cases.iter().map(|case| case.id.as_str()));
                let _ = writeln!(text, "  {cause} ({})", listed(&ids));
                let told = cases
                    .iter()
                    .filter(|case| case.is_told() && !self.guarantees_only);
                examples.extend(
                    told.min_by_key(|case| case.steps)
                        .map(|case| format!("\n{}", case.story())),
                );
            }
        }
        let cases = self.report.cases.iter();
        let unread = cases.filter_map(|case| Some((&case.id, self.unread_reason(case)?)));
        text.extend(self.unread.first().map(|_| "\nUnknown outcome\n"));
        text.extend(unread.map(|(id, reason)| format!("  {id}: {reason}\n")));
        text += &examples;
        if text.contains("(P,") || text.contains("(X,") {
            let _ = write!(text, "\n{LEGEND}");
        }
        text
    }

    /// A broken guarantee's history, and the command that repeats it.
    fn history(&self, guarantee: &GuaranteeResult) -> String {
        let lines = guarantee.history.iter().map(|line| format!("  {line}\n"));
        String::from_iter(lines) + &self.origin(guarantee)
    }

    /// The cases that violate a guarantee, and the command that repeats the first. Empty unless it is broken.
    pub(super) fn origin(&self, guarantee: &GuaranteeResult) -> String {
        let mut cases = self.report.cases.iter();
        match cases.find(|case| guarantee.cases.first() == Some(&&*case.id)) {
            Some(case) if guarantee.verdict == Status::Broken => {
                let seen = listed(&guarantee.cases);
                format!("  reproduce: {}\n  seen in {seen}\n", case.reproduce)
            }
            Some(_) | None => String::new(),
        }
    }
}

fn counted(cases: usize) -> String {
    format!("{cases} case{}", if cases == 1 { "" } else { "s" })
}

fn listed(ids: &[&str]) -> String {
    let shown = &ids[..ids.len().min(4)];
    let more = if shown == ids { "" } else { " ..." };
    format!("{}: {}{more}", counted(ids.len()), shown.join(" "))
}

/// A case's first difference, without the values that vary between cases.
fn cause(case: &CaseResult) -> String {
    let Some(exchange) = case.difference().map(|index| &case.exchanges[index]) else {
        return case.reason.clone();
    };
    let api = exchange.request.split(' ').next().unwrap_or_default();
    let words = Vec::from_iter(exchange.answer.split(' '));
    let common = |allowed: &String| {
        words
            .iter()
            .zip(allowed.split(' '))
            .take_while(|(a, b)| *a == b)
            .count()
    };
    let agreed = exchange.allowed.iter().map(common).max().unwrap_or(0);
    if words[0].starts_with(char::is_lowercase) {
        return format!("{api}: {}", exchange.answer);
    }
    if agreed == 0 && words[0].starts_with(char::is_uppercase) {
        let mut expected = Vec::from_iter(
            exchange
                .allowed
                .iter()
                .filter_map(|text| text.split(' ').next()),
        );
        expected.dedup();
        return format!(
            "{api} returns {} instead of {}",
            words[0],
            expected.join(" or ")
        );
    }
    let field = words[..agreed].iter().rev().find_map(|label| match *label {
        "hw" => Some("high watermark"),
        "lso" => Some("last stable offset"),
        "aborted" => Some("list of aborted transactions"),
        "delivered" => Some("set of records"),
        "at" => Some("offset"),
        _ => None,
    });
    let field = field.unwrap_or(match api {
        "Fetch" => "sequence of batches and markers",
        "InitProducerId" | "EndTxn" => "producer ID or epoch",
        "OffsetFetch" => "offset",
        _ => "state",
    });
    format!("{api} returns a different {field}")
}
