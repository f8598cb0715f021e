//! App versions: the newest are in Marathon's state, and older ones are in this node's history database.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use marathon_core::run_spec::render::versioned_json;
use marathon_core::run_spec::{RunSpec, VersionedRunSpec};
use marathon_core::{Snapshot, snapshot};
use model::{AppId, Timestamp};
use serde::de::DeserializeOwned;
use store::{PageQuery, VersionFilter, VersionRecord};
use tracing::debug;
use wire::marathon::{App, Versions};

use super::Api;
use super::error::ApiError;
use super::member::{find, refuse_pod};
use crate::MarathonConfig;

/// Maximum number of versions that are read from the history.
const FROM_HISTORY: u32 = 50;

/// Maximum number of versions per app that clients see; `/v2/info` reports it as `zk_max_versions`.
pub(super) fn max_listed_versions(config: &MarathonConfig) -> usize {
    config.core.kept_versions.max(FROM_HISTORY as usize)
}

/// A current or earlier definition of an app.
pub(super) enum Version {
    Stored(Arc<VersionedRunSpec>),
    Past(VersionRecord),
}

impl Version {
    /// Returns the definition, so that the app can be restored to this version.
    pub(super) fn spec(&self) -> Result<RunSpec, ApiError> {
        match self {
            Self::Stored(stored) => Ok(stored.spec.clone()),
            Self::Past(record) => {
                Ok(RunSpec::restore(&migrations::definition(record.definition.as_bytes()))?)
            }
        }
    }

    /// The definition as an app or as a pod.
    pub(super) fn into_json<T: DeserializeOwned>(self) -> Result<T, ApiError> {
        let json = match self {
            Self::Stored(stored) => serde_json::from_value(versioned_json(&stored)),
            Self::Past(record) => serde_json::from_str(&record.definition),
        };
        json.map_err(|error| {
            let message = format!("cannot parse the history record of this version: {error}");
            ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, message)
        })
    }
}

impl Api {
    /// The definition of `app` in this version, or 404.
    pub(super) async fn version(
        &self,
        snapshot: &Snapshot,
        app: &AppId,
        version: Timestamp,
    ) -> Result<Version, ApiError> {
        if let Some(stored) = snapshot.own_versions(app).find(|it| it.version == version) {
            return Ok(Version::Stored(Arc::clone(stored)));
        }
        let filter = VersionFilter {
            app: Some(app.to_string()),
            since_ms: Some(version.as_millis()),
            until_ms: Some(version.as_millis() + 1),
        };
        let past = self.past_versions(snapshot, app, filter).await.into_iter().next();
        past.map(Version::Past).ok_or_else(|| {
            let is_pod = snapshot.apps.get(app).is_some_and(|it| it.definition.spec.is_pod());
            let kind = if is_pod { "Pod" } else { "App" };
            ApiError::missing(format!("{kind} '{app}' does not exist in version {version}"))
        })
    }

    /// Reads from the history the app's versions that Marathon's state no longer contains, newest first. If the history
    /// cannot be read, returns an empty list rather than an error, so that the caller can still serve the newest
    /// versions.
    async fn past_versions(
        &self,
        snapshot: &Snapshot,
        app: &AppId,
        filter: VersionFilter,
    ) -> Vec<VersionRecord> {
        let kept = self.backend.config().core.kept_versions;
        // If Marathon's state holds fewer than `kept` versions of the app, no version has been evicted from the state
        // yet. Any additional versions in the history must then belong to an earlier app that had the same id and was
        // deleted.
        let is_complete = snapshot.own_versions(app).count() < kept;
        let Some(history) =
            self.history.as_ref().filter(|_| !is_complete && snapshot.apps.contains_key(app))
        else {
            return Vec::new();
        };
        let created = snapshot.created_at(app).map(Timestamp::as_millis);
        let filter = VersionFilter { since_ms: filter.since_ms.max(created), ..filter };
        let page = PageQuery { limit: Some(FROM_HISTORY), cursor: None };
        match history.versions(&filter, &page).await {
            Ok(page) => page.rows,
            Err(error) => {
                debug!(app.id = %app, "cannot read older versions of `{app}` from the history: {error}");
                Vec::new()
            }
        }
    }
}

/// `GET /v2/apps/{id}/versions`.
pub(super) async fn list(api: &Api, id: &str) -> Result<Response, ApiError> {
    let snapshot = api.snapshot().await?;
    let versions = all(api, &snapshot, find(&snapshot, id)?).await;
    Ok(Json(Versions { versions }).into_response())
}

/// The versions of an app or a pod, newest first.
pub(super) async fn all(api: &Api, snapshot: &Snapshot, app: &snapshot::App) -> Vec<String> {
    let definition = &app.definition;
    let id = definition.spec.id();
    let mut versions: BTreeSet<Timestamp> =
        snapshot.own_versions(id).map(|stored| stored.version).collect();
    versions.insert(definition.version);
    let filter = VersionFilter { app: Some(id.to_string()), ..VersionFilter::default() };
    let past = api.past_versions(snapshot, id, filter).await;
    versions.extend(past.iter().map(|record| Timestamp::from_millis(record.version_ms)));
    let newest = versions.into_iter().rev().take(max_listed_versions(api.backend.config()));
    newest.map(Timestamp::to_rfc3339_millis).collect()
}

/// `GET /v2/apps/{id}/versions/{version}`.
pub(super) async fn show(api: &Api, id: &str, version: &str) -> Result<Response, ApiError> {
    let version = timestamp(version)?;
    let snapshot = api.snapshot().await?;
    let id = AppId::parse(id).map_err(|_| ApiError::missing_app(id))?;
    refuse_pod(&snapshot, &id)?;
    let app: App = api.version(&snapshot, &id, version).await?.into_json()?;
    Ok(Json(api.format_app(app.without_additions())).into_response())
}

/// Parses a version timestamp sent by a client.
pub(super) fn timestamp(text: &str) -> Result<Timestamp, ApiError> {
    Timestamp::parse(text).map_err(|_| {
        ApiError::unprocessable(format!(
            "Invalid timestamp provided '{text}'. Expecting ISO-8601 datetime string."
        ))
    })
}
