//! How often each fault of the shards may still occur.

/// The budgets of the shards' faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Faults {
    /// By shard.
    pub(super) elections: [u8; 2],
    pub(super) lost_messages: u8,
    /// Timeouts of requests that are only slow. A lost one times out without a budget.
    pub(super) early_timeouts: u8,
}

impl Faults {
    /// The name and budget of each fault that can still occur.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u8)> {
        let all = [
            ("election", self.elections.iter().sum()),
            ("lost-message", self.lost_messages),
            ("early-timeout", self.early_timeouts),
        ];
        all.into_iter().filter(|(_, budget)| *budget > 0)
    }
}

/// `None` if the budget is used up.
pub(super) fn spend(budget: &mut u8) -> Option<()> {
    *budget = budget.checked_sub(1)?;
    Some(())
}
