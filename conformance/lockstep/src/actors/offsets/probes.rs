//! Stale responses and early expiry at the group coordinator.

use super::membership::SESSION_MS;
use super::{Offsets, now};
use crate::actors::{Difference, expect_ignored};
use fencepost::group::Event;

impl Offsets {
    pub(in crate::actors) fn probe(&self, before: &Self) -> Result<(), Difference> {
        for (request, _) in before.core.parked() {
            if self.core.parked().all(|(awaiting, _)| awaiting != request) {
                let event = Event::CoordinatorAnswered {
                    request,
                    answer: Ok(()),
                };
                expect_ignored("a stale verification response", &self.core, |core| {
                    core.handle(event, now())
                })?;
            }
        }
        let early = now().plus_millis(i64::from(SESSION_MS) - 1);
        expect_ignored(
            "a session timeout before its deadline",
            &self.core,
            |core| core.handle(Event::ExpireMembers, early),
        )?;
        // Sessions have ended by then, so only the offsets are compared.
        let mut core = self.core.clone();
        core.handle(Event::Tick, self.offset_deadline().plus_millis(-1));
        if core.offsets() == self.core.offsets() {
            return Ok(());
        }
        Err(Difference::effect(
            "offset expiry before its deadline",
            core.offsets(),
        ))
    }
}
