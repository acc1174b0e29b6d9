use fencepost::batch::{Compression, NewBatch, NewRecord, RecordBatch, Rewrite};
use fencepost::types::Offset;
use fencepost_storage::Config;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};

use super::*;

const NOW: Timestamp = Timestamp::from_millis(0);
const CODECS: [(&str, Compression); 5] = [
    ("uncompressed", Compression::None),
    ("gzip", Compression::Gzip),
    ("snappy", Compression::Snappy),
    ("lz4", Compression::Lz4),
    ("zstd", Compression::Zstd),
];

/// Records without keys.
fn batch(codec: Compression, count: usize, value_bytes: usize) -> RecordBatch {
    let record = NewRecord::new(NOW, None, Some(vec![0; value_bytes].into()));
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![record; count],
    };
    Rewrite::of(&batch.write().unwrap())
        .codec(codec)
        .write(&KafkaCodecs::for_log())
        .unwrap()
}

fn produce_all(
    rules: RecordRules,
    config: &[(&str, &str)],
    batches: &[RecordBatch],
) -> Vec<Result<CheckedRecords, RejectedBatch>> {
    let (checks, id) = (Checks::default(), Uuid::from_u128(1));
    let config = config
        .iter()
        .map(|&(name, value)| (name.into(), value.into()))
        .collect();
    checks.set_rules(
        "t",
        id,
        rules,
        CompressionConfig::new(&config, &Config::new()),
    );
    let partitions = batches
        .iter()
        .map(|it| PartitionProduceData::default().with_records(Some(it.bytes().clone())));
    let topic = TopicProduceData::default()
        .with_topic_id(id)
        .with_partition_data(partitions.collect());
    let unchecked = Unchecked {
        frame: Bytes::new(),
        request: ProduceRequest::default().with_topic_data(vec![topic]),
        version: 13,
        session: Session::anonymous(),
        lookup: Lookup::default(),
    };
    let writes = checks.check(unchecked, NOW).writes.unwrap();
    writes.records.into_iter().flatten().collect()
}

fn produce(config: &[(&str, &str)], batch: RecordBatch) -> Result<RecordBatch, RejectedBatch> {
    let result = produce_all(RecordRules::default(), config, &[batch]).remove(0);
    result.map(|it| it.batch().clone())
}

#[test]
fn batches_are_converted_to_the_codec_of_the_topic() {
    for (_, source) in CODECS {
        for (name, target) in CODECS.into_iter().chain([("producer", source)]) {
            let stored = produce(&[("compression.type", name)], batch(source, 3, 100));
            assert_eq!(stored.unwrap(), batch(target, 3, 100));
        }
    }
}

#[test]
fn conversion_uses_the_level_of_the_topic() {
    let [fast, best] = ["-1000", "19"].map(|level| {
        let config = [
            ("compression.type", "zstd"),
            ("compression.zstd.level", level),
        ];
        produce(&config, batch(Compression::None, 100, 10))
            .unwrap()
            .bytes()
            .len()
    });
    assert!(best < fast, "{best} and {fast} bytes");
}

#[test]
fn max_message_bytes_also_applies_after_conversion() {
    let rejected = produce(
        &[("compression.type", "uncompressed")],
        batch(Compression::Zstd, 2, 1 << 20),
    );
    assert_eq!(rejected.unwrap_err().error, ResponseError::MessageTooLarge);
}

#[test]
fn the_decompressed_limit_applies_to_each_compressed_record() {
    // A record's body has six bytes besides its value.
    let config = [("max.decompressed.message.bytes", "56")];
    assert!(produce(&config, batch(Compression::Lz4, 9, 50)).is_ok());
    assert!(produce(&config, batch(Compression::None, 1, 51)).is_ok());
    let rejected = produce(&config, batch(Compression::Lz4, 1, 51)).unwrap_err();
    assert_eq!(rejected.error, ResponseError::InvalidRecord);
    assert!(
        rejected
            .message
            .unwrap()
            .contains("max.decompressed.message.bytes (56)")
    );
}

#[test]
fn record_errors_are_limited_per_request() {
    let rules = RecordRules {
        is_compacted: true,
        ..RecordRules::default()
    };
    let results = produce_all(rules, &[], &vec![batch(Compression::None, 6000, 0); 3]);
    let counts = results.into_iter().map(|it| it.unwrap_err().records.len());
    assert_eq!(counts.collect::<Vec<_>>(), [6000, 4000, 0]);
}
