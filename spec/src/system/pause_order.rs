//! The order in which threads have paused, across brokers. No actor knows it, but a trace numbers the threads by it.

use crate::actors::coordinator::Thread;
use crate::protocol::types::BrokerId;

/// The broker of each paused thread, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct PauseOrder(Vec<BrokerId>);

impl PauseOrder {
    /// Each thread's broker, and its position among the threads of that broker.
    pub(crate) fn threads(&self) -> impl Iterator<Item = (BrokerId, u8)> {
        self.0.iter().enumerate().map(|(position, broker)| {
            let older = self.0[..position].iter().filter(|it| *it == broker);
            (*broker, older.count() as u8)
        })
    }

    /// Follows a step that has turned a broker's threads from `before` into `after`. It either pauses one, or ends some.
    pub(super) fn follow(
        &mut self,
        broker: BrokerId,
        before: &[Thread],
        after: &[Thread],
        resumed: Option<u8>,
    ) {
        if after.len() > before.len() {
            self.0.push(broker);
        } else if after.len() < before.len() {
            let (mut own, mut remaining) = ((0..).zip(before), after.iter().peekable());
            self.0.retain(|it| {
                *it != broker
                    || own.next().is_some_and(|(position, thread)| {
                        // An equal thread may follow the resumed one.
                        resumed != Some(position) && remaining.next_if_eq(&thread).is_some()
                    })
            });
        }
    }
}

impl FromIterator<BrokerId> for PauseOrder {
    fn from_iter<I: IntoIterator<Item = BrokerId>>(brokers: I) -> Self {
        Self(Vec::from_iter(brokers))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::actors::coordinator::Work;
    use crate::protocol::types::{CoordinatorEpoch, ProducerId, TransactionalId};

    #[test]
    fn ending_a_thread_keeps_the_order_of_the_others() {
        let thread = |epoch| Thread {
            epoch: CoordinatorEpoch(epoch),
            work: Work::Fence(TransactionalId(0), ProducerId(1)),
        };
        let after = |before: [u8; 2], after: &[u8], resumed| {
            let mut order = PauseOrder::from_iter([0, 1, 0].map(BrokerId));
            let after = Vec::from_iter(after.iter().copied().map(thread));
            order.follow(BrokerId(0), &before.map(thread), &after, resumed);
            Vec::from_iter(order.threads().map(|(broker, own)| (broker.0, own)))
        };
        assert_eq!(after([1, 2], &[2], None), [(1, 0), (0, 0)]);
        assert_eq!(after([1, 2], &[1], None), [(0, 0), (1, 0)]);
        assert_eq!(after([1, 1], &[1], Some(0)), [(1, 0), (0, 0)]);
        assert_eq!(after([1, 2], &[], None), [(1, 0)]);
        assert_eq!(
            after([1, 2], &[1, 2, 3], None),
            [(0, 0), (1, 0), (0, 1), (0, 2)]
        );
    }
}
