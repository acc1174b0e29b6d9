//! The data directory, durability and log maintenance.

use std::time::Duration;

use fencepost_storage::Fsync;

use crate::settings::Settings;
use crate::settings::key::{Definition, Key, field, millis, setting};
use crate::settings::value::{BOOLEAN, LONG_FROM_0, LONG_FROM_1, Type, integers};

pub(super) const ALL: &[Definition] = &[
    field!("clock.offset.ms", integers!(Long, -3155760000000..=3155760000000, "a number of milliseconds, up to 100 years in either direction"), clock_offset_ms, "added to the system clock, for testing timeouts and clock jumps"),
    Key {
        name: "fsync",
        expected: "group or never",
        description: "group: respond after fsync, using group commit; never: respond after the write, as Kafka does by default",
        set: set_fsync,
        get: |settings| match settings.fsync {
            Fsync::Group => "group".to_owned(),
            Fsync::Never => "never".to_owned(),
        },
    }.of_type(Type::String),
    millis!("log.cleaner.backoff.ms", LONG_FROM_0, cleaner_backoff, "interval between checks for logs to compact"),
    field!("log.cleaner.dedupe.buffer.size", LONG_FROM_1, dedupe_buffer_bytes, "maximum memory for the keys of one compaction pass, in bytes"),
    field!("log.cleaner.enable", BOOLEAN, cleaner_enabled, "whether compaction runs; without it the internal topics also grow indefinitely"),
    Key {
        name: "log.cleaner.io.max.bytes.per.second",
        expected: "a positive number",
        description: "limit on the average rate of compaction's reads and writes",
        set: |settings, text| {
            settings.cleaner_io_limit = text.parse().ok().filter(|it| *it > 0.0)?;
            Some(())
        },
        get: |settings| format!("{:?}", settings.cleaner_io_limit).replace('e', "E"),
    }.of_type(Type::Double),
    Key {
        name: "log.dir",
        expected: "one directory",
        description: "the data directory, unless log.dirs is set",
        set: set_data_dir,
        get: data_dir,
    }.of_type(Type::List),
    Key {
        name: "log.dirs",
        expected: "one directory",
        description: "the data directory",
        set: set_data_dir,
        get: data_dir,
    }.of_type(Type::List),
    Key {
        name: "log.retention.check.interval.ms",
        expected: LONG_FROM_1.expected,
        description: "interval between checks for segments past retention",
        set: |settings, text| {
            settings.retention_check = Duration::from_millis(text.parse().ok().filter(|it| *it > 0)?);
            Some(())
        },
        get: |settings| settings.retention_check.as_millis().to_string(),
    }.of_type(Type::Long),
];

fn set_fsync(settings: &mut Settings, text: &str) -> Option<()> {
    settings.fsync = match text {
        "group" => Fsync::Group,
        "never" => Fsync::Never,
        _ => return None,
    };
    Some(())
}

fn set_data_dir(settings: &mut Settings, text: &str) -> Option<()> {
    let is_one = !text.is_empty() && !text.contains(',');
    is_one.then(|| settings.data_dir = Some(text.into()))
}

fn data_dir(settings: &Settings) -> String {
    match &settings.data_dir {
        Some(path) => path.display().to_string(),
        None => String::new(),
    }
}
