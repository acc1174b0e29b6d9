//! UpdateFeatures (KIP-584, KIP-1022), for `transaction.version`.

use fencepost::coordinator::Input;
use fencepost::types::TransactionVersion;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::update_features_response::UpdatableFeatureResult;
use kafka_protocol::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};

use super::api_versions::{GROUP_LEVEL, GROUP_VERSION, TRANSACTION_VERSION};
use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Resource;
use crate::state::config::NodeConfig;
use crate::state::controller::Controller;
use crate::state::store::Store;

/// The upgrade type that does not allow a downgrade.
const UPGRADE: i8 = 1;
const UNSAFE_DOWNGRADE: i8 = 3;
/// The first version without results per feature.
const TOP_LEVEL_ERROR_VERSION: i16 = 2;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    config: &mut NodeConfig,
    controller: &mut Controller,
    store: &mut Store,
) -> Handled {
    let request: UpdateFeaturesRequest = cx.decode()?;
    if let Err(error) = cx.access.require(Resource::Cluster) {
        return cx.respond(
            &UpdateFeaturesResponse::default()
                .with_error_code(error.code())
                .with_error_message(None),
        );
    }
    let updates = request.feature_updates;
    // One invalid update rejects them all.
    let levels: Result<Vec<_>, _> = updates
        .iter()
        .filter_map(|it| validate(it, config.transaction_version).transpose())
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
    if cx.version() >= TOP_LEVEL_ERROR_VERSION || levels.is_err() {
        return cx.respond(&response.with_error_code(code).with_error_message(message));
    }
    let results = updates.into_iter().map(|it| {
        UpdatableFeatureResult::default()
            .with_feature(it.feature)
            .with_error_message(None)
    });
    cx.respond(&response.with_results(results.collect()))
}

/// Returns the new transaction version, if the update sets it.
fn validate(
    update: &FeatureUpdateKey,
    current: TransactionVersion,
) -> Result<Option<TransactionVersion>, ApiError> {
    let invalid = |message| ApiError::new(ResponseError::InvalidUpdateVersion, message);
    if !(UPGRADE..=UNSAFE_DOWNGRADE).contains(&update.upgrade_type) {
        return Err(invalid(format!(
            "Unknown upgrade type {}.",
            update.upgrade_type
        )));
    }
    if (update.feature.as_str(), update.max_version_level) == (GROUP_VERSION, GROUP_LEVEL) {
        return Ok(None);
    }
    if update.feature.as_str() != TRANSACTION_VERSION {
        return Err(invalid(format!(
            "Only {TRANSACTION_VERSION} can be updated."
        )));
    }
    let level = TransactionVersion::from_level(update.max_version_level)
        .ok_or_else(|| invalid(format!("{TRANSACTION_VERSION} has the levels 0 to 2.")))?;
    if level < current && !update.allow_downgrade && update.upgrade_type == UPGRADE {
        return Err(invalid(format!(
            "{TRANSACTION_VERSION} is at {}, and the request does not allow a downgrade.",
            current.level()
        )));
    }
    Ok(Some(level))
}
