//! Changes to apps and deployments. Each is one request to Marathon's public API, and can be shown as a `curl` command.

use console_data::{Side, escape, is_pod_text};
use kit::api::FailedChange;
use wire::strategy::Strategy;

use crate::api::secrets::SecretValue;
use app_definition::Update;

/// What happens to a volume. It is complete, so that the start page needs no code to put it together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VolumeStep {
    /// Method, path and body.
    pub request: (&'static str, String, Option<String>),
    /// What to say once it has been accepted.
    pub done: String,
}

/// A change to an app or a deployment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Creates an app or a pod from the JSON that the user entered.
    Create {
        /// The definition as JSON.
        definition: String,
    },
    /// Changes the number of instances.
    Scale {
        /// Id of the app.
        app: String,
        /// Whether it is a pod.
        is_pod: bool,
        /// The new instance count.
        instances: u32,
    },
    /// Replaces all instances.
    Restart {
        /// Id of the app.
        app: String,
        /// Whether it is a pod.
        is_pod: bool,
    },
    /// Destroys the app and stops all its instances.
    Destroy {
        /// Id of the app.
        app: String,
        /// Whether it is a pod.
        is_pod: bool,
    },
    /// Creates an empty group.
    CreateGroup {
        /// Id of the group.
        group: String,
    },
    /// Multiplies the instance count of every app in a group and its subgroups by a factor.
    ScaleGroup {
        /// Id of the group.
        group: String,
        /// The factor, 0 or more.
        factor: serde_json::Number,
    },
    /// Removes the apps and jobs of a group, as `ekiden down` does.
    DestroyGroup {
        /// Id of the group.
        group: String,
        /// The query of the request, with its `?`, or empty.
        query: String,
    },
    /// Resets the app's launch back-off, so that the next instance starts without delay.
    ResetDelay {
        /// Id of the app.
        app: String,
    },
    /// Replaces the app's strategy for upgrades, rebalancing and draining.
    SetStrategy {
        /// Id of the app.
        app: String,
        /// The strategy as JSON.
        strategy: String,
    },
    /// Changes the definition.
    Apply {
        /// Id of the app.
        app: String,
        /// Whether it is a pod.
        is_pod: bool,
        /// The changes.
        update: Update,
    },
    /// Starts a deployment that undoes another one.
    Rollback {
        /// Id of the deployment to undo.
        deployment: String,
    },
    /// Restores an app, a group or all apps to their state just before or after the change identified by `version`.
    Restore { scope: String, version: String, side: Side, leaves_data: bool },
    /// Sets a secret, and optionally restarts the apps that use it.
    SetSecret { path: String, value: SecretValue, restarts: bool },
    /// Deletes a secret.
    DeleteSecret { path: String },
    /// Does something with a persistent volume.
    Volume { id: String, step: VolumeStep },
    /// Pauses, resumes or promotes a deployment.
    Control { deployment: String, control: Control },
    /// Kills tasks. Their instances are replaced, or the app is scaled down.
    Kill {
        /// Id of the app.
        app: String,
        /// Ids of the tasks.
        tasks: Vec<String>,
        /// Whether to scale the app down by the number of killed tasks instead of replacing them.
        scales: bool,
    },
}

impl Change {
    /// Builds the change that sets the strategy of `app`.
    pub fn set_strategy(app: String, strategy: &Strategy) -> Self {
        Self::SetStrategy { app, strategy: serde_json::json!(strategy).to_string() }
    }

    /// Method, path and body of the request. With `force`, Marathon cancels a conflicting deployment.
    pub fn request(&self, force: bool) -> (&'static str, String, Option<String>) {
        let (method, path, body) = match self {
            Self::Create { definition } => {
                let path = if is_pod_text(definition.as_bytes()) {
                    "/v2/pods"
                } else {
                    "/v2/apps?imageVolumes=true"
                };
                ("POST", path.to_owned(), Some(definition.clone()))
            }
            Self::Scale { app, is_pod: true, instances } => (
                "PATCH",
                format!("/v2/pods{app}"),
                Some(format!("{{\"scaling\": {{\"instances\": {instances}}}}}")),
            ),
            Self::Restart { app, is_pod: true } => {
                ("POST", format!("/v2/pods{app}::restart"), None)
            }
            Self::Destroy { app, is_pod: true } => ("DELETE", format!("/v2/pods{app}"), None),
            Self::Apply { app, is_pod: true, update } => {
                ("PUT", format!("/v2/pods{app}"), Some(update.body.clone()))
            }
            Self::Scale { app, instances, .. } => {
                ("PUT", format!("/v2/apps{app}"), Some(format!("{{\"instances\": {instances}}}")))
            }
            Self::Restart { app, .. } => ("POST", format!("/v2/apps{app}/restart"), None),
            Self::Destroy { app, .. } => ("DELETE", format!("/v2/apps{app}"), None),
            Self::CreateGroup { group } => {
                let body = serde_json::json!({ "id": group }).to_string();
                ("POST", "/v2/groups".to_owned(), Some(body))
            }
            Self::ScaleGroup { group, factor } => {
                ("PUT", format!("/v2/groups{group}"), Some(format!("{{\"scaleBy\": {factor}}}")))
            }
            Self::DestroyGroup { group, query } => {
                ("DELETE", format!("{}{group}{query}", wire::projects::PATH), None)
            }
            Self::ResetDelay { app } => ("DELETE", format!("/v2/queue{app}/delay"), None),
            Self::SetStrategy { app, strategy } => {
                ("PUT", format!("/ekiden/v1/strategies{app}"), Some(strategy.clone()))
            }
            Self::Apply { app, update, .. } => {
                let query = if update.is_whole { "?partialUpdate=false" } else { "" };
                ("PUT", format!("/v2/apps{app}{query}"), Some(update.body.clone()))
            }
            Self::Rollback { deployment } => {
                ("DELETE", format!("/v2/deployments/{deployment}"), None)
            }
            Self::Restore { scope, version, side, leaves_data } => {
                let data = if *leaves_data { "&data=empty" } else { "" };
                let query = format!("scope={}&to={}{data}", escape(scope), side.name());
                ("POST", format!("/ekiden/v1/changes/{}/rollback?{query}", escape(version)), None)
            }
            Self::Control { deployment, control } => {
                ("POST", format!("/ekiden/v1/deployments/{deployment}/{}", control.name()), None)
            }
            Self::SetSecret { path, value, restarts } => {
                let query = if *restarts { "?restart=true" } else { "" };
                ("PUT", format!("{}{path}{query}", wire::secrets::PATH), Some(value.0.clone()))
            }
            Self::DeleteSecret { path } => {
                ("DELETE", format!("{}{path}", wire::secrets::PATH), None)
            }
            Self::Volume { step, .. } => step.request.clone(),
            Self::Kill { tasks, scales, .. } => {
                let query = if *scales { "?scale=true" } else { "" };
                let body = serde_json::json!({ "ids": tasks }).to_string();
                ("POST", format!("/v2/tasks/delete{query}"), Some(body))
            }
        };
        let forced = force && !matches!(self, Self::Rollback { .. } | Self::ResetDelay { .. });
        let separator = if path.contains('?') { '&' } else { '?' };
        (method, if forced { format!("{path}{separator}force=true") } else { path }, body)
    }
}

/// A command that controls a running deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    Pause,
    Resume,
    Promote,
}

impl Control {
    /// The command's name as used in URLs.
    pub fn name(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Promote => "promote",
        }
    }
}

/// The change as a `curl` command. `base` is the console's address in the browser, such as `http://host:8080`.
pub fn curl(base: &str, change: &Change) -> String {
    curl_of(base, change.request(false))
}

/// The same for any method, path and body.
pub fn curl_of(base: &str, (method, path, body): (&str, String, Option<String>)) -> String {
    // Without quotes, a shell would treat `?` as a wildcard.
    let quote = if path.contains('?') { "'" } else { "" };
    let mut command = format!("curl -X {method} {quote}{base}{path}{quote}");
    if let Some(body) = body {
        let quoted = body.trim().replace('\'', "'\\''");
        command.push_str(&format!(" -H 'Content-Type: application/json' -d '{quoted}'"));
    }
    command
}

/// The result of a successful change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Id of the deployment that carries out the change, if there is one.
    pub deployment: Option<String>,
    /// Id of the app in the response.
    pub app: Option<String>,
}

impl Outcome {
    /// Parses the response to any change, including app creation.
    pub fn from_body(body: &str) -> Self {
        let Ok(json) = serde_json::from_str::<serde_json::Value>(body) else {
            return Self::default();
        };
        let text = |value: &serde_json::Value| value.as_str().map(str::to_owned);
        Self {
            deployment: text(&json["deploymentId"]).or_else(|| text(&json["deployments"][0]["id"])),
            app: text(&json["id"]),
        }
    }
}

/// Sends a change to Marathon.
///
/// # Errors
///
/// When Marathon rejects the change or cannot be reached.
pub async fn send(change: Change, force: bool) -> Result<Outcome, FailedChange> {
    let (method, path, body) = change.request(force);
    #[cfg(feature = "hydrate")]
    {
        let response = kit::api::fetch::send(method, &path, body.as_deref()).await;
        let (status, text) =
            response.map_err(|message| FailedChange { message, ..FailedChange::default() })?;
        if (200..300).contains(&status) {
            Ok(Outcome::from_body(&text))
        } else {
            Err(FailedChange::from_body(status, &text))
        }
    }
    #[cfg(not(feature = "hydrate"))]
    {
        // Never called on the server: only a click in the browser leads here.
        let _ = (method, path, body);
        Err(FailedChange::default())
    }
}

#[cfg(test)]
mod tests {
    use kit::backend::ConsoleError;

    use super::*;

    fn scale() -> Change {
        Change::Scale { app: "/prod/nginx".to_owned(), is_pod: false, instances: 2 }
    }

    #[test]
    fn curl_commands_are_quoted_for_the_shell() {
        assert_eq!(
            curl("http://h:8080", &scale()),
            "curl -X PUT http://h:8080/v2/apps/prod/nginx -H 'Content-Type: application/json' -d '{\"instances\": 2}'"
        );
        let quoted = Change::Create { definition: "{\"cmd\": \"echo 'a'\"}\n".to_owned() };
        assert!(
            curl("", &quoted).ends_with("-d '{\"cmd\": \"echo '\\''a'\\''\"}'"),
            "{}",
            curl("", &quoted)
        );
        assert_eq!(
            curl("", &Change::Restart { app: "/a".to_owned(), is_pod: false }),
            "curl -X POST /v2/apps/a/restart"
        );
    }

    #[test]
    fn force_is_added_to_the_query_string_except_for_rollbacks() {
        assert_eq!(scale().request(true).1, "/v2/apps/prod/nginx?force=true");
        let update = Update { body: "{}".to_owned(), is_whole: true };
        let apply = Change::Apply { app: "/a".to_owned(), is_pod: false, update };
        assert_eq!(apply.request(true).1, "/v2/apps/a?partialUpdate=false&force=true");
        assert!(curl("", &apply).starts_with("curl -X PUT '/v2/apps/a?partialUpdate=false' "));
        let rollback = Change::Rollback { deployment: "d".to_owned() };
        assert_eq!(
            rollback.request(true).1,
            "/v2/deployments/d",
            "with force=true, the deployment would be cancelled without a rollback"
        );
    }

    #[test]
    fn a_kill_request_lists_the_task_ids_in_its_body() {
        let kill = |scales| {
            let (app, tasks) = ("/a".to_owned(), vec!["a.1".to_owned()]);
            Change::Kill { app, tasks, scales }
        };
        let body = Some(r#"{"ids":["a.1"]}"#.to_owned());
        assert_eq!(
            kill(false).request(false),
            ("POST", "/v2/tasks/delete".to_owned(), body.clone())
        );
        let path = "/v2/tasks/delete?scale=true&force=true".to_owned();
        assert_eq!(kill(true).request(true), ("POST", path, body));
        assert_eq!(
            curl("http://h:8080", &kill(true)),
            "curl -X POST 'http://h:8080/v2/tasks/delete?scale=true' -H 'Content-Type: application/json' -d '{\"ids\":[\"a.1\"]}'"
        );
    }

    #[test]
    fn the_deployment_id_is_parsed_from_both_response_formats() {
        let created = Outcome::from_body(r#"{"id": "/nginx", "deployments": [{"id": "d1"}]}"#);
        assert_eq!(
            (created.app.as_deref(), created.deployment.as_deref()),
            (Some("/nginx"), Some("d1"))
        );
        let scaled = Outcome::from_body(r#"{"deploymentId": "d2", "version": "x"}"#);
        assert_eq!(scaled.deployment.as_deref(), Some("d2"));
        assert_eq!(Outcome::from_body(""), Outcome::default());
    }

    #[test]
    fn a_forbidden_request_shows_its_message() {
        for body in ["only operators", r#"{"message": "only operators"}"#] {
            let error = ConsoleError::from(FailedChange::from_body(403, body));
            assert_eq!(error, ConsoleError::Forbidden { message: "only operators".to_owned() });
        }
    }

    #[test]
    fn refusals_include_violation_paths_and_blocking_deployments() {
        let refused = FailedChange::from_body(
            422,
            r#"{"message": "Object is not valid", "details": [{"path": "/cpus", "errors": ["error.min"]}]}"#,
        );
        assert_eq!(refused.violations[0].path, "/cpus");
        assert_eq!(refused.reason(), "error.min");
        let locked =
            FailedChange::from_body(409, r#"{"message": "locked", "deployments": [{"id": "d"}]}"#);
        assert_eq!((locked.reason().as_str(), locked.locked_by), ("locked", vec!["d".to_owned()]));
        assert_eq!(FailedChange::from_body(502, "<html>").message, "HTTP 502");
    }
}
