//! Public reports of the bugs that the mutants inject.

use super::Mutant;

/// A bug's id, as in [`Mutant::bug`], and its public reports.
type Reports = (&'static str, &'static [&'static str]);

const REPORTS: &[Reports] = &[
    ("B01", &["KAFKA-17754", "Redpanda #1384"]),
    ("B02", &["KAFKA-12671", "KAFKA-14402", "KAFKA-14561"]),
    ("B03", &["KAFKA-14884", "AutoMQ #1121"]),
    ("B04", &["KAFKA-18575", "KAFKA-18654"]),
    ("B05", &["KAFKA-19446"]),
    ("B06", &["KAFKA-19999"]),
    ("B07", &["KAFKA-5231"]),
    ("B08", &["KAFKA-6119", "Redpanda #23131", "nisshi #712"]),
    ("B09", &["KAFKA-5268"]),
    ("B10", &["KAFKA-10080"]),
    ("B12", &["KAFKA-9777"]),
    ("B13", &["KAFKA-5351", "KAFKA-7519", "KAFKA-5416"]),
    ("B14", &["Redpanda #6018"]),
    ("B16", &["nisshi #712"]),
    ("B17", &["Redpanda #3616"]),
    (
        "B19",
        &["KAFKA-19367", "KAFKA-20090", "KAFKA-18660", "KAFKA-5283"],
    ),
    ("B19b", &["KAFKA-20310"]),
    ("B20", &["KAFKA-9666"]),
    ("B21", &["KAFKA-20357"]),
    ("B22", &["KAFKA-18019"]),
    ("B23", &["KAFKA-17507"]),
    ("B24", &["KAFKA-15449", "KAFKA-15784", "nisshi #716"]),
    ("B25", &["KAFKA-9346"]),
    ("B26", &["KIP-447", "spring-kafka #800"]),
    ("B28", &["Redpanda #5543"]),
    ("B29", &["KAFKA-17877"]),
    ("B31", &["Redpanda #21340"]),
    ("B32", &["KAFKA-9144"]),
    ("B33", &["Redpanda #3232"]),
    ("B35", &["KAFKA-6683", "Redpanda #30003"]),
    ("B36", &["KAFKA-9807", "Redpanda #10671", "nisshi #689"]),
    ("B37", &["KAFKA-5376", "AutoMQ #754"]),
    (
        "B39",
        &["KAFKA-14055", "KAFKA-13727", "KAFKA-8351", "KAFKA-5196"],
    ),
    (
        "B40",
        &["KAFKA-14904", "KAFKA-14920", "KAFKA-7190", "KAFKA-7298"],
    ),
    ("B41", &["KAFKA-14034", "KAFKA-12152", "librdkafka #4953"]),
    ("B42", &["librdkafka 1.9.0"]),
    ("B44", &["KAFKA-9279", "KAFKA-14339"]),
    ("B45", &["KAFKA-5449", "KAFKA-5251"]),
    ("B46", &["librdkafka 1.6.0", "franz-go #131"]),
    ("B47", &["KAFKA-5364", "KAFKA-5340", "KAFKA-14916"]),
    ("B49", &["KIP-664", "starlight #79"]),
    ("B50", &["KAFKA-18227"]),
    ("B51", &["KAFKA-9600"]),
    ("B55", &["nisshi #716"]),
    ("B57", &["KAFKA-9307", "KAFKA-9235", "KAFKA-15468"]),
    ("B60", &["KAFKA-5415", "KAFKA-8803"]),
    ("B61", &["KAFKA-6131"]),
    ("B62", &["KAFKA-5202", "Redpanda #6403"]),
    ("B66", &["KAFKA-7692", "sarama #2178", "librdkafka #3720"]),
    ("B68", &["KAFKA-19163", "KAFKA-19164"]),
    ("B70", &["Redpanda #10669"]),
    ("B72", &["Redpanda #5356"]),
    ("B85", &["KoP #1412"]),
    ("B86", &["franz-go #1222"]),
    ("B91", &["Redpanda #6284"]),
    ("B92", &["KafkaJS #1256"]),
    ("B93", &["kafka-go #1332"]),
    ("B94", &["brod #659"]),
    ("B95", &["librdkafka #3369"]),
    ("B96", &["aiokafka #781", "platformatic/kafka #391"]),
];

impl Mutant {
    /// The public reports of the bug that it reproduces, Kafka's own first.
    pub fn reports(&self) -> &'static [&'static str] {
        let of_it = REPORTS.iter().find(|(bug, _)| *bug == self.bug);
        of_it.map_or(&[], |(_, reports)| reports)
    }
}

#[cfg(test)]
mod tests {
    use super::super::MUTANTS;
    use super::*;

    #[test]
    fn every_injected_bug_has_a_public_report() {
        for mutant in MUTANTS.iter().filter(|mutant| mutant.bug != "-") {
            assert!(!mutant.reports().is_empty(), "{}", mutant.bug);
        }
        let seeded = |(bug, _): &Reports| MUTANTS.iter().any(|mutant| mutant.bug == *bug);
        assert!(REPORTS.iter().all(seeded));
    }
}
