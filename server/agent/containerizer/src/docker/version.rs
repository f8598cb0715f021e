//! Negotiates an API version with the engine. Every later request includes that version.
//!
//! When the engine is replaced, either requests fail for a moment or the new engine rejects the negotiated version.
//! Both kinds of failure clear the negotiated version, so the next request negotiates again.

use std::fmt;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use serde::Deserialize;

use super::Docker;
use crate::{EngineInfo, Error};

/// A version of the API, such as 1.41.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ApiVersion(pub(super) u16, pub(super) u16);

/// The API version of Docker 17.06, the oldest supported engine.
const OLDEST: ApiVersion = ApiVersion(1, 30);
/// The newest Docker API version that this client supports.
///
/// Source: moby/moby: api/docs/CHANGELOG.md.
const NEWEST: ApiVersion = ApiVersion(1, 57);

impl fmt::Display for ApiVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

impl ApiVersion {
    fn parse(text: &str) -> Option<Self> {
        let (major, minor) = text.split_once('.')?;
        Some(Self(major.parse().ok()?, minor.parse().ok()?))
    }

    /// The newest API version that both the agent and the engine support. The engine accepts the versions from `oldest`
    /// to `newest`.
    fn agreed(oldest: Self, newest: Self) -> Result<Self, String> {
        let version = newest.min(NEWEST);
        if version < oldest || version < OLDEST {
            return Err(format!(
                "it supports API versions {oldest} to {newest}, but this agent supports {OLDEST} to {NEWEST}"
            ));
        }
        Ok(version)
    }
}

/// The engine's response to `GET /version`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Versions {
    #[serde(default)]
    version: String,
    api_version: String,
    #[serde(default, rename = "MinAPIVersion")]
    min_api_version: String,
}

impl Docker {
    /// The version for the next request; negotiates one if necessary.
    pub(super) async fn api(&self, operation: &str, limit: Duration) -> Result<ApiVersion, Error> {
        let known = *self.agreed();
        match known {
            Some(version) => Ok(version),
            None => Ok(self.negotiate(operation, limit).await?.1),
        }
    }

    /// Asks the engine for its version.
    pub(super) async fn identify(&self, limit: Duration) -> Result<EngineInfo, Error> {
        let (versions, _) = self.negotiate("report its version", limit).await?;
        Ok(EngineInfo { version: versions.version, api_version: versions.api_version })
    }

    async fn negotiate(
        &self,
        operation: &str,
        limit: Duration,
    ) -> Result<(Versions, ApiVersion), Error> {
        // This is the only unversioned request, because its purpose is to discover which API versions the engine
        // supports.
        let request = Request::builder().method(Method::GET).uri("/version").body(Bytes::new());
        let (status, body) = self.collect(operation, limit, request).await?;
        let malformed =
            |message: String| Error::Malformed { operation: operation.to_owned(), message };
        if status != StatusCode::OK {
            return Err(self.refused(operation, status, &body));
        }
        let versions: Versions =
            serde_json::from_slice(&body).map_err(|error| malformed(error.to_string()))?;
        let newest = ApiVersion::parse(&versions.api_version).ok_or_else(|| {
            malformed(format!("`{}` is not an API version", versions.api_version))
        })?;
        let oldest = ApiVersion::parse(&versions.min_api_version).unwrap_or(OLDEST);
        let version = ApiVersion::agreed(oldest, newest).map_err(|message| Error::Refused {
            operation: operation.to_owned(),
            status: StatusCode::BAD_REQUEST.as_u16(),
            message,
        })?;
        *self.agreed() = Some(version);
        Ok((versions, version))
    }

    /// Clears the negotiated version and the cached engine information, since the engine may have been replaced.
    pub(super) fn forget_engine(&self) {
        *self.agreed() = None;
        self.forget_facts();
    }

    /// Clears the cached engine details if the engine rejected the negotiated version, because that means the engine
    /// was replaced.
    ///
    /// Source: moby/moby: daemon/server/middleware/version.go.
    pub(super) fn handle_version_error(&self, status: u16, message: &str) {
        if status == StatusCode::BAD_REQUEST.as_u16() && message.contains("client version") {
            self.forget_engine();
        }
    }

    fn agreed(&self) -> MutexGuard<'_, Option<ApiVersion>> {
        self.api.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_version_that_both_sides_support_is_chosen() {
        let agreed =
            |oldest, newest| ApiVersion::agreed(ApiVersion(1, oldest), ApiVersion(1, newest));
        assert_eq!(agreed(12, 41), Ok(ApiVersion(1, 41)));
        assert_eq!(agreed(44, 60), Ok(NEWEST));
        for (oldest, newest) in [(58, 60), (12, 29)] {
            let message = agreed(oldest, newest).unwrap_err();
            assert!(message.contains(&format!("1.{oldest} to 1.{newest}")), "{message}");
        }
        // Versions compare as numbers, not as text: 1.9 is older than 1.41.
        assert!(ApiVersion::parse("1.9") < ApiVersion::parse("1.41"));
    }
}
