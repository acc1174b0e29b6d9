//! How often each replication fault may still occur.

use super::action::Event;

/// The budgets of the replication faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Faults {
    pub(super) absences: u8,
    pub(super) compactions: u8,
    pub(super) elections: u8,
    pub(super) unclean_elections: u8,
}

impl Faults {
    /// The name and budget of each fault that can still occur.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u8)> {
        let all = [
            (Event::LeaveIsr, self.absences),
            (Event::Clean, self.compactions),
            (Event::Elect, self.elections),
            (Event::ElectUnclean, self.unclean_elections),
        ];
        let left = all.into_iter().filter(|(_, budget)| *budget > 0);
        left.filter_map(|(event, budget)| Some((event.fault()?, budget)))
    }

    /// Replaces the unclean elections by clean ones, as Raft does.
    #[doc(hidden)]
    pub fn make_elections_clean(&mut self) {
        self.elections += std::mem::take(&mut self.unclean_elections);
    }

    /// The budgets after an event; `None` if its budget is used up.
    pub(super) fn after(mut self, event: Event) -> Option<Self> {
        let budget = match event {
            Event::LeaveIsr => &mut self.absences,
            Event::Clean => &mut self.compactions,
            Event::Elect => &mut self.elections,
            Event::ElectUnclean => &mut self.unclean_elections,
            Event::Fetch | Event::JoinIsr => return Some(self),
        };
        *budget = budget.checked_sub(1)?;
        Some(self)
    }
}
