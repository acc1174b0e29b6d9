//! The transaction versions under which a scenario runs.

/// The rule set of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RuleSet {
    /// `transaction.version` 0 and 1.
    Tv1,
    /// `transaction.version` 2.
    Tv2,
    /// From TV1 to TV2 inside the run.
    Upgrade,
}

impl RuleSet {
    /// Every rule set.
    pub const ALL: [Self; 3] = [Self::Tv1, Self::Tv2, Self::Upgrade];

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Tv1 => "tv1",
            Self::Tv2 => "tv2",
            Self::Upgrade => "upgrade",
        }
    }

    /// The rule set of this name, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        let is_it = |set: &Self| set.name().eq_ignore_ascii_case(name);
        Self::ALL.into_iter().find(is_it)
    }
}
