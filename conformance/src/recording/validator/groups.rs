//! Validates OffsetFetch responses.

use super::stateless::check_read_errors;
use super::{Open, Validator};
use crate::recording::event::{OffsetsOf, PartitionId};

/// UNSTABLE_OFFSET_COMMIT.
const UNSTABLE: i16 = 88;

impl Validator {
    /// Starts an OffsetFetch with `require_stable`.
    pub(super) fn asked_offsets(
        &mut self,
        groups: &[(String, Option<Vec<PartitionId>>)],
        open: &mut Open,
    ) {
        for (group, places) in groups {
            for id in self.groups.stagers(group, places.as_deref()) {
                let operation = (open.exchange, open.offsets.len());
                let track = self.ids.get_mut(&id);
                if track.is_some_and(|it| it.ask_offsets(operation, group)) {
                    open.offsets.push((id, group.clone(), operation));
                }
            }
        }
    }

    pub(super) fn offsets_given(
        &mut self,
        open: &Open,
        require_stable: bool,
        asked: &[(String, Option<Vec<PartitionId>>)],
        answers: &[OffsetsOf],
    ) -> Result<(), String> {
        for answer in answers {
            // In older versions the response is for the single requested group.
            let group = match asked {
                [(group, _)] => group,
                _ => &answer.group,
            };
            let errors = answer.offsets.iter().map(|(.., error)| *error);
            check_read_errors("OffsetFetch", errors.chain([answer.error]))?;
            // If a request names a group twice, either entry may be the one answered.
            let mut entries = asked.iter().filter(|(it, _)| it == group);
            let requested = entries
                .next()
                .filter(|_| answer.error == 0 && entries.next().is_none());
            let mut requested = requested
                .into_iter()
                .flat_map(|(_, it)| it.iter().flatten());
            if let Some((topic, index)) =
                requested.find(|it| answer.offsets.iter().all(|(at, ..)| at != *it))
            {
                return Err(format!("OffsetFetch of {group} omits {topic}-{index}"));
            }
            let of_group = open.offsets.iter().filter(|(_, of, _)| of == group);
            for (id, _, question) in of_group {
                let Some(track) = self.ids.get_mut(id) else {
                    continue;
                };
                if answer.error != 0 {
                    track.offsets_unanswered(*question);
                    continue;
                }
                let mut own = answer.offsets.clone();
                own.retain(|(place, _, _)| track.has_staged(*question, place));
                let alone = own
                    .iter()
                    .all(|(place, _, _)| self.groups.is_alone(group, place));
                let before: Vec<Option<i64>> = own
                    .iter()
                    .map(|(place, _, _)| self.groups.before(group, place))
                    .collect();
                let before = alone.then_some(before.as_slice());
                let taken = track.offsets_answered(&self.world, *question, group, &own, before);
                self.summary.judged += u64::from(!own.is_empty());
                self.misfit(id, taken, || {
                    let offsets = own.iter().map(|(place, offset, error)| match error {
                        0 => format!("{}-{}: {offset}", place.0, place.1),
                        error => format!("{}-{}: error {error}", place.0, place.1),
                    });
                    let offsets: Vec<String> = offsets.collect();
                    format!("OffsetFetch of {group} returned {}", offsets.join(", "))
                })?;
            }
            self.values_given(require_stable, group, answer)?;
        }
        Ok(())
    }

    fn values_given(
        &mut self,
        require_stable: bool,
        group: &str,
        answer: &OffsetsOf,
    ) -> Result<(), String> {
        if answer.error != 0 {
            return Ok(());
        }
        for (place, offset, error) in &answer.offsets {
            let told = |why: &str| {
                let (topic, index) = place;
                format!("OffsetFetch of {group} for {topic}-{index}: {why}")
            };
            match *error {
                0 => {
                    let given = self.groups.given(group, place, *offset);
                    given.map_err(|why| told(&why))?;
                }
                UNSTABLE if !require_stable => {
                    return Err(told("UNSTABLE_OFFSET_COMMIT without require_stable"));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
