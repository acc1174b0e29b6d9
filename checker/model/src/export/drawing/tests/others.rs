//! Compares a drawing with the state of a model that lacks the protocol's actors.

use super::actors::told;
use super::element::Shown;
use fencepost_spec::types::ProducerIndex;
use fencepost_spec_models::{connections, consumer_group, offsets};

fn assert_input(shown: &Shown<'_>, index: usize, committed: Option<u8>, processed: Vec<bool>) {
    let row = shown.log(&format!("p{index}"));
    assert_eq!(
        row.texts("stable"),
        Vec::from_iter(committed.map(|it| format!("committed offset {it}")))
    );
    let drawn = row
        .texts("slot")
        .into_iter()
        .map(|text| text.ends_with("✓ processed"));
    assert_eq!(Vec::from_iter(drawn), processed);
}

pub(super) fn compare_offsets(shown: &Shown<'_>, model: &offsets::Group, state: &offsets::State) {
    for (index, topic) in (0..model.scenario.topics).zip(state.topics) {
        let inputs = 0..u8::from(topic.exists) * model.scenario.inputs;
        let processed = inputs.map(|it| state.ghost_processed.contains(&(index, topic.id, it)));
        let committed = state.offsets.committed[usize::from(index)];
        assert_input(
            shown,
            index.into(),
            committed.map(|it| it.offset),
            processed.collect(),
        );
    }
    let cells = shown.log("group").texts("cell");
    assert_eq!(cells.len(), state.log.len());
    for (text, record) in cells.iter().zip(&state.log) {
        let label = record
            .transaction
            .map_or(String::new(), |it| format!("T{} ", it + 1));
        let (_, content) = text.split_once(' ').expect("an offset");
        let content = content.strip_prefix(&label).expect("its label");
        match record.kind {
            offsets::Kind::Offset(topic, it) => {
                assert_eq!(content, format!("offset {} topic {topic}", it.offset))
            }
            offsets::Kind::Tombstone(topic) => {
                assert_eq!(content, format!("tombstone topic {topic}"))
            }
            offsets::Kind::Marker(result) => {
                assert!(content.ends_with(&result.to_string()), "{text}")
            }
        }
    }
    let pending = shown
        .clauses("group")
        .into_iter()
        .filter(|it| it.starts_with("pending"));
    assert_eq!(pending.count(), state.offsets.staged.len());
    assert_eq!(shown.all("write").len(), state.member.processed.len());
}

pub(super) fn compare_consumer_group(
    shown: &Shown<'_>,
    model: &consumer_group::ConsumerGroup,
    state: &consumer_group::State,
) {
    for (index, inputs) in model.scenario.inputs.into_iter().enumerate() {
        let processed = (0..inputs).map(|it| it < state.ghost_processed[index]);
        assert_input(
            shown,
            index,
            Some(state.committed[index]),
            processed.collect(),
        );
    }
    let group = shown.clauses("group");
    assert_eq!(group[0], format!("group epoch {}", state.coordinator.epoch));
    for (name, client) in (0..model.scenario.members)
        .map(ProducerIndex)
        .zip(&state.clients)
    {
        let clauses = shown.clauses(&name.to_string()).join("; ");
        assert_eq!(
            clauses.starts_with(&format!("member epoch {};", client.epoch)),
            client.epoch > 0
        );
        assert_eq!(
            [clauses.contains("p0"), clauses.contains("p1")],
            client.owned
        );
        let output = shown
            .object(&format!("{name}0"))
            .map(|row| row.texts("write").remove(0));
        let open = client.transaction.map(|it| {
            format!(
                "output for record {} of p{} … open",
                it.offset - 1,
                it.partition
            )
        });
        assert_eq!(output, open);
        let drawn = group.iter().find_map(|it| {
            it.strip_prefix(&format!("{name} at epoch "))?
                .split(' ')
                .next()?
                .parse()
                .ok()
        });
        assert_eq!(
            drawn,
            state.coordinator.members[usize::from(name.0)].map(|it| it.epoch)
        );
    }
}

pub(super) fn compare_connections(shown: &Shown<'_>, state: &connections::State) {
    assert_eq!(shown.clauses("P")[0], format!("epoch {}", state.epoch()));
    assert_eq!(
        shown.clauses("group")[0],
        format!("committed offset {}", state.log.committed_offset)
    );
    let (mut committed, mut pending) = (0, 0);
    for (number, row) in (0..).zip(shown.all("transaction")) {
        assert_eq!(row.texts("told"), [told(state.outcome(number))]);
        for batch in 0..connections::MAX_BATCHES {
            for (records, fate) in [(&mut committed, "✓ delivered"), (&mut pending, "… open")] {
                if row
                    .texts("write")
                    .contains(&format!("batch {batch} {fate}"))
                {
                    *records |= connections::record(number, batch);
                }
            }
        }
    }
    assert_eq!(
        (committed, pending),
        (
            state.log.committed_records,
            state.log.pending_records & !committed
        )
    );
    assert_eq!(shown.all("log").len(), state.connections.len());
    for connection in &state.connections {
        let cells = shown
            .log(&format!("connection {}", connection.id))
            .texts("cell");
        assert_eq!(cells.len(), connection.in_flight.len());
        for (text, it) in cells.iter().zip(&connection.in_flight) {
            assert!(
                text.starts_with(&format!(
                    "T{} {} epoch {}",
                    it.transaction + 1,
                    it.api.name(),
                    it.epoch
                )),
                "{text}"
            );
        }
    }
}
