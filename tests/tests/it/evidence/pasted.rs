//! The case for `explain` on a terminal session, whose command lines the shell had yet to interpret.

use fastrand::Rng;

use crate::evidence::tools::{Report, explain};

/// The tables of a transaction that is open on the described partition, and that its coordinator has on `listed`.
pub(crate) fn session(arguments: &str, listed: &str) -> (Report, String) {
    let text = format!(
        "$ kafka-transactions.sh --bootstrap-server kafka:9092 describe-producers {arguments}\n\
         ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\tCurrentTransactionStartOffset\t\n\
         3\t0\t-1\t0\t1767261600000\t15\t\n\
         CoordinatorId\tTransactionalId\tProducerId\tProducerEpoch\tTransactionState\tTransactionTimeoutMs\t\
         CurrentTransactionStartTimeMs\tTransactionDurationMs\tTopicPartitions\t\n\
         1\tshop\t3\t0\tOngoing\t60000\t1767261600000\t93\t{listed}\t\n"
    );
    (explain(&text), text)
}

/// An option as typed, and whether the text alone determines its value.
fn typed(rng: &mut Rng, flag: &str, value: &str) -> (String, bool) {
    let literals = ["_", "\"_\"", "'_'", "\u{201c}_\u{201d}", "''_"];
    let variables = [
        "$v", "\"$v\"", "${v}", "$(cat v)", "`cat v`", "%v%", "_$v", "{}", "<v>", "\"$1\"",
        "$env:v",
    ];
    let is_literal = rng.u8(..3) > 0;
    let forms = if is_literal {
        &literals[..]
    } else {
        &variables
    };
    let word = forms[rng.usize(..forms.len())].replace('_', value);
    let separator = [" ", "=", "  "][rng.usize(..3)];
    (format!("{flag}{separator}{word}"), is_literal)
}

/// It is hanging exactly if the command names its partition, and the coordinator has another.
pub(crate) fn a_pasted_command_is_read_as_the_shell_would(rng: &mut Rng) -> Result<bool, String> {
    let topic = ["orders", "eu.orders-2"][rng.usize(..2)];
    let partition = rng.u8(..20).to_string();
    let mut options = [
        typed(rng, "--topic", topic),
        typed(rng, "--partition", &partition),
    ];
    rng.shuffle(&mut options);
    let end = ["", "; done", " | tee out.txt", "|less", " 2>&1"][rng.usize(..5)];
    let is_healthy = rng.bool();
    let listed = format!("{topic}-{}", if is_healthy { &partition } else { "99" });
    let (report, text) = session(&format!("{} {}{end}", options[0].0, options[1].0), &listed);
    let hangs = !is_healthy && options.iter().all(|it| it.1);
    let is_right =
        report.json["open"][0]["hangs"] == hangs && report.mentions("abort --topic") == hangs;
    report.require(is_right, &format!("hangs: {hangs}"), &text)?;
    Ok(true)
}
