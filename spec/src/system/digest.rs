//! What the digest of a state covers. Checkpoints store digests, so the digest of a state that an earlier release could reach must
//! not change: hash a new field only where it differs from its initial value.

use super::{Actors, FaultEffects, State};
use fencepost_search::Fingerprint;
use std::hash::{Hash, Hasher};

impl Hash for Actors {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Self {
            producers,
            coordinators,
            log,
            partitions,
            group,
            consumers,
            manager,
            network,
            version,
            budgets,
            ghost_newest,
            ghost_violated,
        } = self;
        (producers, coordinators, log, partitions, group, consumers).hash(hasher);
        // `State` adds the budgets of the variations.
        let (budgets, _) = budgets.split();
        (
            manager,
            network,
            version,
            budgets,
            ghost_newest,
            ghost_violated,
        )
            .hash(hasher);
    }
}

impl Hash for State {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.world.hash(hasher);
        let FaultEffects {
            timed_out,
            paused,
            has_stale_cache,
            deposed_group,
            ghost_has_thrown,
            is_plain,
        } = &self.effects;
        if *is_plain && !ghost_has_thrown {
            return;
        }
        let (_, variations) = self.world.budgets.split();
        variations.hash(hasher);
        (
            timed_out,
            paused,
            has_stale_cache,
            deposed_group,
            ghost_has_thrown,
        )
            .hash(hasher);
    }
}

impl Actors {
    /// The digest of everything but the budgets: equal for states that differ only in which faults can still be
    /// injected.
    pub fn digest_without_budgets(&self) -> Fingerprint {
        let actors = (&self.producers, &self.coordinators, &self.log);
        let logs = (&self.partitions, &self.group, &self.consumers);
        let rest = (&self.manager, &self.network, &self.version);
        let ghosts = (&self.ghost_newest, &self.ghost_violated);
        Fingerprint::of(&(actors, logs, rest, ghosts))
    }
}

impl State {
    /// Equal for states that differ only in which faults can still be injected.
    #[doc(hidden)]
    pub fn digest_without_budgets(&self) -> Fingerprint {
        let FaultEffects {
            timed_out,
            paused,
            has_stale_cache,
            deposed_group,
            ghost_has_thrown,
            is_plain: _,
        } = &self.effects;
        let world = self.world.digest_without_budgets().bits();
        Fingerprint::of(&(
            world,
            (timed_out, has_stale_cache, ghost_has_thrown),
            paused,
            deposed_group,
        ))
    }
}
