//! The objects of a scenario that a condition can name.

use super::Scenario;
use crate::condition::{Condition, Txn};
use crate::protocol::types::*;
use crate::view::{Kind, Object};

impl Scenario {
    /// Its objects of one kind; `None` if such objects have no names, because they come and go.
    pub fn named(&self, kind: Kind) -> Option<Vec<Object>> {
        let numbered =
            |count: usize, object: fn(u8) -> Object| (0..count as u8).map(object).collect();
        let partitions = usize::from(self.partitions) + usize::from(self.offsets);
        Some(match kind {
            Kind::State => vec![Object::State],
            Kind::Producer => numbered(self.workloads.len(), |at| ProducerIndex(at).into()),
            Kind::Transaction => {
                let all = self.numbered_transactions();
                all.map(|(producer, number)| Object::Transaction(producer, number))
                    .collect()
            }
            Kind::Id => numbered(self.ids, |at| TransactionalId(at).into()),
            Kind::Coordinator => numbered(self.brokers.into(), |at| BrokerId(at).into()),
            Kind::Partition => numbered(partitions, |at| PartitionIndex(at).into()),
            Kind::Group => Vec::from_iter(self.offsets.then_some(Object::Group)),
            Kind::Consumer => numbered(self.consumers.len(), Object::Consumer),
            Kind::Manager => vec![Object::Manager],
            Kind::Batch
            | Kind::Cached
            | Kind::Entry
            | Kind::Record
            | Kind::ProducerState
            | Kind::Aborted
            | Kind::PendingOffset
            | Kind::Message => return None,
        })
    }

    /// Whether an object is among those that it has by name.
    pub fn has(&self, object: Object) -> bool {
        self.named(object.kind())
            .is_some_and(|all| all.contains(&object))
    }

    /// The transactions that `it` ranges over.
    pub(crate) fn transactions(&self) -> Vec<Txn> {
        let all = self.numbered_transactions();
        all.map(|(producer, number)| Txn::Of(producer, number))
            .collect()
    }

    fn numbered_transactions(&self) -> impl Iterator<Item = (ProducerIndex, u8)> {
        let workloads = (0..).map(ProducerIndex).zip(&self.workloads);
        let transactional = workloads.filter(|(_, it)| it.transactional_id.is_some());
        transactional.flat_map(|(producer, it)| (0..it.transactions).map(move |n| (producer, n)))
    }

    /// The first object that a condition names and it lacks, as in "producer Q", with the part that names it.
    pub fn missing_object<'a>(&self, condition: &'a Condition) -> Option<(String, &'a Condition)> {
        condition.descendants().into_iter().find_map(|part| {
            let objects = match part {
                Condition::Is(fact) => fact.objects().collect(),
                Condition::Test(test) => test.objects(),
                _ => return None,
            };
            if self.transactions().is_empty()
                && matches!(part, Condition::Is(_))
                && part.instances(&[]).is_some()
            {
                return Some(("transaction".to_owned(), part));
            }
            let name = match objects.into_iter().find(|object| !self.has(*object))? {
                Object::Id(id) => format!("transactional ID {}", id.0),
                object @ Object::Producer(_) => format!("producer {object}"),
                object @ Object::Transaction(..) => format!("transaction {object}"),
                object @ Object::Partition(_) => format!("partition {object}"),
                object @ Object::Consumer(_) => format!("consumer {object}"),
                object => object.to_string(),
            };
            Some((name, part))
        })
    }
}
