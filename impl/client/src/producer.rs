//! The producer of a batch or a request.

/// A producer ID and epoch, with their wire values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Producer {
    /// Producer ID, -1 for none.
    pub id: i64,
    /// Producer epoch, -1 for none.
    pub epoch: i16,
}

impl Producer {
    /// No producer: (-1, -1).
    pub const NONE: Self = Self { id: -1, epoch: -1 };

    /// The same producer ID at `epoch`.
    #[must_use]
    pub const fn at(self, epoch: i16) -> Self {
        Self { id: self.id, epoch }
    }
}

impl std::fmt::Display for Producer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "({}, {})", self.id, self.epoch)
    }
}
