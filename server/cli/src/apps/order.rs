//! A request that starts a deployment, and is carried out once even if its master dies.

use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use http::{Method, StatusCode};
use model::PathId;
use serde_json::Value;
use wire::changes::Change;

use super::Api;
use crate::client::{Failure, RETRY_PAUSE, request};

const ATTEMPTS: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Order {
    method: Method,
    path: String,
    body: Vec<u8>,
}

impl Order {
    pub(super) fn new(method: Method, path: String) -> Self {
        Self { method, path, body: Vec::new() }
    }

    pub(super) fn with(self, body: &Value) -> Self {
        Self { body: body.to_string().into_bytes(), ..self }
    }

    /// Returns the id of the deployment.
    pub(super) async fn send(&self, api: &Api, scope: &PathId) -> Result<String> {
        let request = request(self.method.clone(), &self.path, self.body.clone())?;
        let known = api.changes(scope).await?.into_iter().next().map(|it| it.version);
        let mut attempt = 1;
        loop {
            let error = match Box::pin(api.client.respond(request.clone(), TIMEOUT)).await {
                Ok(response) => {
                    let id = response.headers().get("marathon-deployment-id");
                    return Ok(id.context("the answer names no deployment")?.to_str()?.to_owned());
                }
                Err(error) => error,
            };
            if Failure::has_status(&error, StatusCode::CONFLICT)
                && error.to_string().contains("locked")
            {
                bail!(
                    "another deployment is changing {scope}; wait for it, or replace it with --force"
                );
            }
            if !Failure::is_passing(&error) {
                return Err(error);
            }
            tokio::time::sleep(RETRY_PAUSE).await;
            let changes = api.changes(scope).await.with_context(|| {
                format!(
                    "the change may or may not have been made; see `ekiden app history {scope}`"
                )
            })?;
            match made(changes, known.as_deref(), request.uri().path()) {
                Some(deployment) => return Ok(deployment),
                None if attempt == ATTEMPTS => return Err(error),
                None => attempt += 1,
            }
        }
    }
}

/// The deployment of a request to `path` whose answer was lost, if that has left a record after the version `known`.
fn made(changes: Vec<Change>, known: Option<&str>, path: &str) -> Option<String> {
    let mut newer = changes.into_iter().filter(|it| Some(it.version.as_str()) > known);
    newer.rfind(|it| it.uri.as_deref() == Some(path)).map(|it| it.deployment_id)
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;

    use super::*;

    /// Parses `VERSION KIND OUTCOME [URI]`.
    pub(crate) fn change(text: &str) -> Change {
        let words: Vec<_> = text.split(' ').collect();
        let json = json!({"version": words[0], "deployment_id": words[0], "kind": words[1], "outcome": words[2],
            "uri": words.get(3), "apps": [], "groups": []});
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn a_request_whose_answer_was_lost_is_found_in_the_records() {
        let all =
            ["3 scale running /a", "2 restart running /r", "1 restart succeeded /r"].map(change);
        assert_eq!(made(all.to_vec(), Some("1"), "/r").as_deref(), Some("2"));
        assert_eq!(made(all.to_vec(), Some("2"), "/r"), None);
    }
}
