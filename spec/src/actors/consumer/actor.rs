//! The timers and steps of a consumer. Its partition's leader takes part in each step of a fetch.

use super::Consumer;
use crate::actors::{Actor, Address, Input, Out, Step};
use crate::protocol::action::Action::{self, Consume};
use crate::protocol::fault::Budgets;
use crate::protocol::fetch::ConsumerStep::{self, *};
use crate::protocol::fetch::{Fetch, FetchStage};
use crate::protocol::types::{Offset, ProducerIndex};
use crate::rules::groups::ConsumerRules;

/// What a step of a consumer reads.
pub(crate) struct ConsumerContext<'a> {
    pub rules: &'a ConsumerRules,
    /// The consumer's position among those of the scenario.
    pub index: u8,
    /// The group member whose application polls it, if any.
    pub member: Option<ProducerIndex>,
}

impl Actor for Consumer {
    type Context<'a> = ConsumerContext<'a>;
    type Host<'a> = ();

    /// The environment offers the seeks, because they depend on the partition's offsets.
    fn timers(&self, ctx: &ConsumerContext<'_>, _: &Budgets, mut arm: impl FnMut(Action)) {
        if !self.is_assigned {
            return;
        }
        let mut arm = |step| arm(Consume(ctx.index, step));
        let fetch = self.current_fetch();
        match fetch.stage {
            FetchStage::Unbounded => arm(ReadBound),
            FetchStage::Bounded(_) => arm(ReadData),
            FetchStage::HasData(end) => {
                arm(Respond(None));
                // A response has at least one batch, whatever the size limit (KIP-74).
                for earlier_end in fetch.offset.0 + 1..end.0 {
                    arm(Respond(Some(Offset(earlier_end))));
                }
            }
        }
    }

    fn step(&mut self, ctx: &ConsumerContext<'_>, (): (), input: &Input, out: &mut Out) -> Step {
        match *input {
            // A fetch.
            Input::Action(Consume(_, step @ (ReadBound | ReadData | Respond(_)))) => {
                self.ask_leader(ctx, step, out)
            }
            Input::FetchProgress(fetch) => {
                self.fetch = Some(fetch);
                Step::Handled
            }
            Input::FetchResponse(ref response) => {
                let Some(delivered) = self.on_fetch_response(ctx, response) else {
                    return Step::NotEnabled;
                };
                match ctx.member.zip(delivered.first()) {
                    Some((member, record)) => {
                        out.signal(Address::Producer(member), Input::Polled(record.offset))
                    }
                    None => Step::Handled,
                }
            }

            // The application's calls.
            Input::Action(Consume(_, Seek(offset))) => self.seek(ctx, offset),
            Input::Assigned(committed) => self.move_to(ctx, committed),

            _ => Step::NotEnabled,
        }
    }
}

impl Consumer {
    /// The fetch in progress, or else the next one.
    pub(super) fn current_fetch(&self) -> Fetch {
        self.fetch.unwrap_or(Fetch {
            offset: self.position,
            isolation: self.isolation,
            is_delayed: false,
            stage: FetchStage::Unbounded,
        })
    }

    fn ask_leader(&self, ctx: &ConsumerContext<'_>, step: ConsumerStep, out: &mut Out) -> Step {
        if !self.is_assigned {
            return Step::NotEnabled;
        }
        let request = Input::Fetch {
            consumer: ctx.index,
            fetch: self.current_fetch(),
            step,
        };
        out.signal(Address::Partition(self.partition), request)
    }
}
