//! Both coordinators after the same inputs.

use super::inputs::Input;
use super::model::Model;
use super::production::{Production, Sent};
use super::records::is_valid;
use crate::equivalence::setting::Setting;
use fencepost::error_code::ErrorCode;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::message::{AppendTxnRecord, Message};

/// Why a step fails the check.
#[derive(Debug)]
pub(super) enum Mismatch {
    /// The two sides send different messages.
    Messages {
        model: Vec<Message>,
        production: Sent,
    },
    /// Only production changes its state.
    HiddenChange,
    /// Both sides append this record, which no start state covers.
    InvalidRecord(TransactionMetadata),
    /// An append error has another effect than the model's failure, with this code in the response.
    AppendError(ErrorCode),
    /// The response is wrong if the partition at this position of the request is unknown or unauthorized.
    PartitionError { position: usize, error: ErrorCode },
    /// The steps keep leading to new pairs, none of which is a start state.
    NoReturn,
}

#[derive(Clone, Debug)]
pub(super) struct Pair {
    pub model: Model,
    pub production: Production,
}

impl Pair {
    /// The start state of this record.
    pub(super) fn load(
        setting: &Setting,
        record: Option<TransactionMetadata>,
    ) -> Result<Self, Mismatch> {
        let (model, out) = Model::load(setting, record);
        let (production, sent) = Production::load(setting, record);
        compare(setting, &out.messages, sent)?;
        Ok(Self { model, production })
    }

    pub(super) fn step(&mut self, setting: &Setting, input: &Input) -> Result<(), Mismatch> {
        let sent = self
            .production
            .step(input, self.model.slot().metadata.as_ref());
        compare(setting, &self.model.step(setting, input).messages, sent)
    }

    /// Compares every field but the two allocators of producer IDs.
    pub(super) fn has_state_of(&self, other: &Self) -> bool {
        self.model.slot() == other.model.slot() && self.production.has_state_of(&other.production)
    }

    /// Whether loading the current record would give both sides the state that they have.
    pub(super) fn is_start_state(&self, setting: &Setting) -> bool {
        let record = self.model.slot().metadata;
        record.is_none_or(|record| is_valid(&record, setting.level))
            && Self::load(setting, record).is_ok_and(|start| self.has_state_of(&start))
    }
}

/// Compares what the two sides send in one step.
pub(super) fn compare(
    setting: &Setting,
    model: &[Message],
    production: Sent,
) -> Result<(), Mismatch> {
    if production.as_deref() != Ok(model) {
        let model = model.to_vec();
        return Err(Mismatch::Messages { model, production });
    }
    for message in model {
        if let Message::AppendTxnRecord(AppendTxnRecord {
            value: Some(record),
            ..
        }) = message
            && !is_valid(record, setting.level)
        {
            return Err(Mismatch::InvalidRecord(*record));
        }
    }
    Ok(())
}
