//! UpdateFeatures (KIP-584, KIP-1022), for `transaction.version`.

use fencepost::coordinator::Input;
use fencepost::types::TransactionVersion;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::update_features_response::UpdatableFeatureResult;
use kafka_protocol::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};

use super::api_versions::FEATURE;
use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::state::config::NodeConfig;
use crate::state::controller::Controller;
use crate::state::store::Store;

/// The upgrade type that does not allow a downgrade.
const UPGRADE: i8 = 1;
/// The first version with a single error for the whole request.
const TOP_LEVEL_ERROR_VERSION: i16 = 2;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    config: &mut NodeConfig,
    controller: &mut Controller,
    store: &mut Store,
) -> Handled {
    let request: UpdateFeaturesRequest = cx.decode()?;
    let updates = request.feature_updates;
    // One invalid update rejects them all.
    let levels: Result<Vec<_>, _> = updates
        .iter()
        .map(|it| validate(it, config.transaction_version))
        .collect();
    if !request.validate_only
        && let Ok([.., level]) = levels.as_deref()
    {
        controller.finalize(*level, store);
        config.set_transaction_version(*level);
        cx.notify(Input::TransactionVersionChanged(*level));
    }
    let (code, message) = error_fields(&levels);
    let response = UpdateFeaturesResponse::default();
    if cx.version() >= TOP_LEVEL_ERROR_VERSION {
        return cx.respond(&response.with_error_code(code).with_error_message(message));
    }
    let results = updates.into_iter().map(|it| {
        UpdatableFeatureResult::default()
            .with_feature(it.feature)
            .with_error_code(code)
            .with_error_message(message.clone())
    });
    cx.respond(&response.with_results(results.collect()))
}

fn validate(
    update: &FeatureUpdateKey,
    current: TransactionVersion,
) -> Result<TransactionVersion, ApiError> {
    let invalid = |message| ApiError::new(ResponseError::InvalidUpdateVersion, message);
    if update.feature.as_str() != FEATURE {
        return Err(invalid(format!("Only {FEATURE} can be updated.")));
    }
    let level = TransactionVersion::from_level(update.max_version_level)
        .ok_or_else(|| invalid(format!("{FEATURE} has the levels 0 to 2.")))?;
    if level < current && !update.allow_downgrade && update.upgrade_type == UPGRADE {
        return Err(invalid(format!(
            "{FEATURE} is at {}, and the request does not allow a downgrade.",
            current.level()
        )));
    }
    Ok(level)
}
