//! A partition leader. On the offsets partition it is also the group coordinator, as in Kafka.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Out;
use crate::actors::Step;
use crate::actors::consumer::{Reader, ReaderStage};
use crate::actors::group::Group;
use crate::actors::partition::Partition;
use crate::extended::{self, Action::Varied, DeposedGroup, Variation};
use crate::protocol::message::Message;
use crate::protocol::types::TransactionVersion;
use crate::system::{Action, Part, World};
use crate::trace::FactList;
use std::collections::BTreeMap;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct PartitionLeader {
    pub partition: Part<Partition>,
    pub group: Option<Part<Group>>,
    /// The group coordinator on the previous leader.
    pub deposed_group: Option<Box<DeposedGroup>>,
    /// The fetches in progress, by consumer.
    pub fetches: BTreeMap<u8, Reader>,
    pub version: TransactionVersion,
}

impl Behaviour for PartitionLeader {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let (world, budgets) = (
            &topology.model.world,
            &topology.model.world.scenario.budgets,
        );
        world.partition_actions(&self.partition, budgets, timers);
        if let Some(group) = &self.group {
            world.group_actions(group, budgets, timers);
        }
        timers.extend(
            self.fetches
                .iter()
                .map(|(consumer, fetch)| match fetch.stage {
                    ReaderStage::Idle | ReaderStage::Parked => Action::TakeBound(*consumer),
                    ReaderStage::Bounded { .. } => Action::TakeData(*consumer),
                    ReaderStage::HasData { .. } => Action::TakeAborted(*consumer),
                }),
        );
    }

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        let ctx = topology.model.world.context(self.version);
        let (rules, out) = (ctx.rules, &mut outbox.protocol);
        let partition = &mut *self.partition;
        match (timer, self.group.as_deref_mut()) {
            (Action::Replicate(_), _) => partition.replicate(out),
            (Action::ApplyRecord(_), _) => partition.apply(),
            (Action::FailOver(_), _) => partition.fail_over(out),
            (Action::Restart(_), group) => {
                if let Some(group) = group {
                    group.unload(out);
                }
                partition.restart(out)
            }
            (Action::Recover(_), group) => {
                let step = partition.recover(rules);
                if let Some(group) = group {
                    group.load(&rules.group, partition);
                }
                step
            }
            (Action::TakeSnapshot(_), _) => partition.take_snapshot(rules),
            (Action::Evict(_, id), _) => partition.evict(id),
            (Action::Compact(_), _) => partition.compact(&rules.storage),
            (Action::FollowerFetch(_), _) => partition.follower_fetch(),
            (Action::Promote(_), group) => {
                if let Some(group) = group {
                    group.retain_tombstone();
                }
                partition.promote_follower(out)
            }
            (Action::DeleteTopic(_), _) if !partition.deleted => {
                partition.delete(out);
                Step::Handled
            }
            (Action::OperatorMarker(_), _) => partition.operator_marker(&ctx),
            (Action::Materialise, Some(group)) => group.apply_marker(partition, &ctx, out),
            (Action::PrepareRebalance, Some(group)) => group.prepare_rebalance(),
            (Action::CompleteRebalance(member), Some(group)) => group.complete_rebalance(member),
            (Action::ExpireMember, Some(group)) => group.expire_member(),
            (Action::ReplaceStaticMember(member), Some(group)) => {
                group.replace_static_member(member)
            }
            (Action::ExpireOffsets, _) if partition.recovering => Step::NotEnabled,
            (Action::ExpireOffsets, Some(group)) => group.expire_offsets(&rules.group),
            (
                Action::TakeBound(consumer)
                | Action::TakeData(consumer)
                | Action::TakeAborted(consumer),
                _,
            ) => self.advance_fetch(&topology.model.world, consumer, outbox),
            (_, _) => Step::NotEnabled,
        }
    }

    fn on_fault(
        &mut self,
        topology: &Topology,
        fault: extended::Action,
        outbox: &mut Outbox,
    ) -> Step {
        let (Varied(_, Variation::MovesGroup), Some(group)) = (fault, &mut self.group) else {
            return Step::NotEnabled;
        };
        topology.model.move_group(
            (&mut self.partition, group),
            &mut self.deposed_group,
            &mut outbox.protocol,
        )
    }

    fn on_message(&mut self, topology: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        let (world, out) = (&topology.model.world, &mut outbox.protocol);
        match *message {
            Content::Delivery(Action::Deliver { message, .. }) => {
                if let (Message::OffsetFetch(request), Some(deposed)) =
                    (message, &mut self.deposed_group)
                {
                    deposed.note_fetch_from_successor(request.producer);
                }
                self.receive(world, &message, out)
            }
            Content::VariedDelivery(Action::Deliver { message, .. }, variation) => {
                self.receive_varied(topology, &message, variation, outbox)
            }
            // A forged marker reveals no coordinator.
            Content::ArbitraryRequest(Action::Stranger { message, .. }) => {
                self.handle(world, &message, out)
            }
            Content::Delivery(Action::FailVerification(response)) => {
                match world.verification_timeout(&response) {
                    Some((_, timeout)) => self.handle(world, &timeout, out),
                    None => Step::NotEnabled,
                }
            }
            Content::Delivery(Action::LoseMarkerAnswer(marker)) if self.group.is_none() => {
                let step = self.receive(world, &Message::WriteTxnMarkers(marker), out);
                self.partition.discard_marker_response(&marker, out);
                outbox.send(
                    Address::Coordinator(marker.broker),
                    Content::Disconnected(marker),
                );
                step
            }
            Content::Fetch {
                consumer,
                offset,
                isolation,
            } => {
                let fetch = Reader {
                    position: offset,
                    ..Reader::new(self.partition.index, isolation)
                };
                self.fetches.insert(consumer, fetch);
                self.advance_fetch(world, consumer, outbox)
            }
            Content::FinalizedVersion(version) => {
                self.version = version;
                Step::Handled
            }
            _ => Step::NotEnabled,
        }
    }

    fn describe(&self, facts: &mut FactList) {
        facts.partition(&self.partition);
        if let Some(group) = &self.group {
            facts.group(group);
        }
        let stale = self
            .deposed_group
            .as_ref()
            .map(|deposed| deposed.group.committed.0);
        facts.some("group", "deposed coordinator's committed offset", stale);
        for (consumer, fetch) in &self.fetches {
            facts.reader(usize::from(*consumer), fetch);
        }
    }
}

impl PartitionLeader {
    /// Notes the coordinator epoch that a message reveals, then handles the message.
    fn receive(&mut self, world: &World, message: &Message, out: &mut Out) -> Step {
        let known = &mut self.partition.known_coordinator;
        match *message {
            Message::VerifyAnswer {
                coordinator_epoch, ..
            } => *known = coordinator_epoch.max(*known),
            Message::WriteTxnMarkers(m) if !world.scenario.stale_routing => {
                *known = m.coordinator_epoch.max(*known)
            }
            _ => {}
        }
        self.handle(world, message, out)
    }

    fn receive_varied(
        &mut self,
        topology: &Topology,
        message: &Message,
        variation: Variation,
        outbox: &mut Outbox,
    ) -> Step {
        let (model, out) = (&topology.model, &mut outbox.protocol);
        match (message, variation, &mut self.deposed_group) {
            (Message::WriteTxnMarkers(marker), Variation::MarkerFails(error), _) => {
                let Some(response) = model.marker_rejection(marker, error) else {
                    return outbox.send(
                        Address::Coordinator(marker.broker),
                        Content::MarkerFailed(*marker),
                    );
                };
                out.send(response);
                Step::Handled
            }
            (Message::OffsetFetch(request), Variation::ReachesDeposedGroup, Some(deposed)) => {
                deposed.offset_fetch(
                    &self.partition,
                    &model.world.context(self.version),
                    request,
                    out,
                )
            }
            (_, _, _) => Step::NotEnabled,
        }
    }

    fn handle(&mut self, world: &World, message: &Message, out: &mut Out) -> Step {
        let state = (&mut *self.partition, self.group.as_deref_mut());
        world.partition_receives(&world.context(self.version), state, message, out)
    }

    /// Takes the next of a fetch's three steps, and responds after the last.
    fn advance_fetch(&mut self, world: &World, consumer: u8, outbox: &mut Outbox) -> Step {
        let (partition, rules) = (&*self.partition, &world.rules.fetch);
        let Some(fetch) = self.fetches.get_mut(&consumer) else {
            return Step::NotEnabled;
        };
        match fetch.stage {
            ReaderStage::Idle | ReaderStage::Parked => fetch.take_bound(partition, rules),
            ReaderStage::Bounded { .. } => fetch.take_data(partition, rules),
            ReaderStage::HasData { .. } => {
                let from = fetch.position;
                let Some(records) = fetch.take_aborted(partition, rules) else {
                    return Step::NotEnabled;
                };
                let response = Content::FetchResponse {
                    from,
                    to: fetch.position,
                    records: records.into_vec(),
                };
                self.fetches.remove(&consumer);
                outbox.send(Address::Consumer(consumer), response)
            }
        }
    }
}
