//! Previews an update of an application without applying it.

use std::iter;

use console_data::{Review, RunningTask, is_pod_text};
use marathon_core::left_behind::LeftBehind;
use marathon_core::roles::Defaults;
use marathon_core::run_spec::{InvalidDefinition, RunSpec, name_networks, read};
use marathon_core::{Settings, Snapshot};
use model::{AppId, TaskState};
use serde_json::Value;
use wire::marathon::{ErrorBody, Pod, PostedApp};

use super::rows::definition;

/// What Marathon goes by when it completes a definition.
#[derive(Clone, Copy)]
pub(super) struct Rules<'a> {
    settings: &'a Settings,
    is_confined: bool,
}

impl<'a> Rules<'a> {
    /// For a caller who is a deployer, or is none.
    pub(super) fn of(settings: &'a Settings, is_deployer: bool) -> Self {
        Self { settings, is_confined: is_deployer && !settings.trusts_deployers }
    }

    /// The services of a compose file name their networks, so the caller makes no difference.
    pub(super) fn of_project(settings: &'a Settings) -> Self {
        Self::of(settings, false)
    }
}

/// Returns the definitions before and after `update`, or the status and body of Marathon's error.
///
/// This is a dry run of the request that changes `id`, or without one creates something: it stops just before changing
/// state.
pub(super) fn review(
    snapshot: &Snapshot,
    rules: Rules<'_>,
    id: &str,
    update: &[u8],
    is_whole: bool,
) -> Result<Review, (u16, ErrorBody)> {
    let agents = |spec: &RunSpec| spec.is_on_every_agent().then(|| snapshot.instances_for(spec));
    if id.is_empty() {
        let spec = whole(snapshot, rules, update, is_pod_text(update), |id| id)
            .map_err(|it| (it.status(), it.body()))?;
        if let Some(taken) = snapshot.apps.get(spec.id()) {
            return Err((
                409,
                ErrorBody { message: taken.definition.spec.other_kind(), ..ErrorBody::default() },
            ));
        }
        return Ok(Review { after: definition(&spec), agents: agents(&spec), ..Review::default() });
    }
    let (before, after) = updated(snapshot, rules, id, update, is_whole)?;
    let tasks = snapshot.instances_of(before.id()).filter_map(|instance| {
        let task = instance.run.as_ref()?;
        let is_running = instance.task_state() == Some(TaskState::Running);
        is_running
            .then(|| RunningTask { task: task.lead().to_string(), host: task.host.to_string() })
    });
    Ok(Review {
        before: Some(definition(before)),
        after: definition(&after),
        agents: agents(&after),
        running: tasks.collect(),
        strategy: snapshot.strategy_of(before.id()).json().clone(),
        left_behind: snapshot
            .data_finder()
            .left_behind(&[(Some(before), Some(&after))])
            .iter()
            .map(LeftBehind::json)
            .collect(),
    })
}

/// The definition of the app `id`, and what `update` would make of it.
pub(super) fn updated<'a>(
    snapshot: &'a Snapshot,
    rules: Rules<'_>,
    id: &str,
    update: &[u8],
    is_whole: bool,
) -> Result<(&'a RunSpec, RunSpec), (u16, ErrorBody)> {
    let app = AppId::parse(id).ok().and_then(|id| snapshot.apps.get(&id));
    let Some(app) = app else {
        let message = format!("App '{id}' does not exist");
        return Err((404, ErrorBody { message, ..ErrorBody::default() }));
    };
    let before = &app.definition.spec;
    let after = merged(snapshot, before, rules, update, is_whole);
    Ok((before, after.map_err(|refusal| (refusal.status(), refusal.body()))?))
}

/// Parses a whole definition as Marathon does, under the id that `rename` makes of its own.
pub(super) fn whole(
    snapshot: &Snapshot,
    rules: Rules<'_>,
    body: &[u8],
    is_pod: bool,
    rename: impl FnOnce(Option<String>) -> Option<String>,
) -> Result<RunSpec, InvalidDefinition> {
    if is_pod {
        let mut pod: Pod = read(body)?;
        pod.id = rename(pod.id);
        defaults(snapshot, rules).fill_in_pod(&mut pod);
        return RunSpec::parse_pod(pod);
    }
    let mut app: PostedApp = read(body)?;
    app.id = rename(app.id);
    defaults(snapshot, rules).fill_in(&mut app);
    RunSpec::parse(app)
}

fn defaults<'a>(
    snapshot: &'a Snapshot,
    Rules { settings, is_confined }: Rules<'a>,
) -> Defaults<'a> {
    Defaults {
        tree: &snapshot.tree,
        network: settings.default_network_name.as_deref(),
        is_confined,
    }
}

/// The only partial update of a pod. It is written as for an app, so that one body can scale both kinds.
fn scaled(before: &RunSpec, update: &[u8]) -> Result<RunSpec, InvalidDefinition> {
    let update: serde_json::Map<String, Value> = read(update)?;
    let instances = update.get("instances").and_then(Value::as_i64).filter(|_| update.len() == 1);
    let instances = instances.ok_or_else(|| {
        InvalidDefinition::rule(
            "/",
            "a part of a pod can only be {\"instances\": N}; send the whole pod with whole=true",
        )
    })?;
    let mut pod = marathon_core::run_spec::render::pod_definition(before).unwrap_or_default();
    pod.scaling.get_or_insert_default().instances = Some(instances);
    RunSpec::parse_pod(pod)
}

fn merged(
    snapshot: &Snapshot,
    before: &RunSpec,
    rules: Rules<'_>,
    update: &[u8],
    is_whole: bool,
) -> Result<RunSpec, InvalidDefinition> {
    let after = if is_whole {
        whole(snapshot, rules, update, before.is_pod(), |_| Some(before.id().to_string()))?
    } else if before.is_pod() {
        scaled(before, update)?
    } else {
        let mut update: PostedApp = read(update)?;
        rules
            .settings
            .default_network_name
            .iter()
            .for_each(|name| name_networks(&mut update, name));
        if let Some(instances) = before.number_set_by(&update) {
            let scaled = before.scaled_by_hand(instances);
            return scaled.map_err(|it| InvalidDefinition::rule("/instances", it.to_string()));
        }
        before.merged(update)?
    };
    let after = after.keeping_number_of(before);
    let after = snapshot.volumes.converted(&after).unwrap_or(after);
    if !before.keeps_volumes_in(&after, |name| snapshot.volumes.largest_volume(before.id(), name)) {
        return Err(before.changed_volumes());
    }
    // Show 0 for new service ports, because a free port is picked only when the change is applied.
    let unknown = iter::repeat(0);
    let numbered = after.clone().with_service_ports(
        Some(before),
        unknown,
        rules.settings.service_ports.clone(),
    );
    Ok(numbered.unwrap_or(after))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use axum::body::Body;
    use axum::http::{Request, StatusCode};
    use console_data::{AppDetail, Effect};
    use http_body_util::BodyExt as _;
    use marathon_core::Command;
    use marathon_core::command::{AppChange, ChangeApps};
    use model::RequestId;
    use serde_json::{Value, json};
    use tower::ServiceExt as _;

    use super::super::tests::{Core, waiting_and_running};
    use super::*;
    use crate::tests::{assert_has, get};
    use observe::Marathon as _;

    async fn post_review(core: &Arc<Core>, query: &str, update: &Value) -> (StatusCode, Value) {
        let request = Request::post(format!("/ui/api/v1/app/review?{query}"))
            .header("host", "127.0.0.1:8080")
            .header("content-type", "application/json")
            .body(Body::from(update.to_string()))
            .unwrap();
        let (parts, body) = core.router().oneshot(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        (parts.status, serde_json::from_slice(&body).unwrap())
    }

    async fn detail(core: &Arc<Core>, app: &str) -> AppDetail {
        let answer = get(core.router(), &format!("/ui/api/v1/app?id={app}"), &[]).await;
        serde_json::from_str(&answer.body).unwrap()
    }

    fn put(core: &Core, app: &str, update: &Value) {
        let snapshot = core.snapshot().unwrap();
        let before = &snapshot.apps[&AppId::parse(app).unwrap()].definition.spec;
        let spec = before.merged(serde_json::from_value(update.clone()).unwrap()).unwrap();
        core.apply(Command::ChangeApps(ChangeApps {
            request: RequestId(2),
            changes: vec![AppChange::Put { spec: Box::new(spec), based_on: None }],
            force: true,
            caller: None,
        }));
    }

    #[tokio::test]
    async fn the_review_predicts_the_restarts_that_the_core_performs() {
        for (update, action) in [
            (json!({"mem": 64}), "RestartApplication"),
            (json!({"labels": {"team": "web"}}), "RestartApplication"),
            (json!({"upgradeStrategy": {"minimumHealthCapacity": 0.5}}), "RestartApplication"),
            (json!({"instances": 3}), "ScaleApplication"),
            (json!({"mem": 64, "instances": 0}), "ScaleApplication"),
        ] {
            let core = waiting_and_running();
            let (status, review) = post_review(&core, "id=%2Ftomcat", &update).await;
            assert_eq!(status, StatusCode::OK, "{review}");
            let review: Review = serde_json::from_value(review).unwrap();
            put(&core, "/tomcat", &update);
            let applied = detail(&core, "/tomcat").await;
            assert_eq!(review.after, applied.versions[0].definition, "{update}");
            let step = &applied.deployment.expect("a deployment").steps[0][0];
            assert_eq!(step.action, action, "{update}");
            let hosts: Vec<&str> = review.running.iter().map(|task| task.host.as_str()).collect();
            assert_eq!(hosts, ["host-S0"]);
            let effect = Effect::between(review.before.as_ref(), &review.after, 1);
            assert_eq!(effect.restarted > 0, action == "RestartApplication", "{update}");
        }
    }

    #[tokio::test]
    async fn a_no_op_update_is_reviewed_as_unchanged() {
        let core = waiting_and_running();
        let (_, review) = post_review(&core, "id=%2Ftomcat", &json!({})).await;
        assert_eq!(review["before"], review["after"]);
        let whole = &review["before"];
        assert_eq!(post_review(&core, "id=%2Ftomcat&whole=true", whole).await.1["after"], *whole);
    }

    #[tokio::test]
    async fn definitions_are_sent_and_compared_without_scripts() {
        let core = waiting_and_running();
        let page = get(core.router(), "/ui/apps?modal=new-app&template=nginx", &[]).await;
        assert_has(&page, &["action=\"/ui/do/create\"", "name=\"definition\"", "docker.io/nginx"]);
        put(&core, "/tomcat", &json!({"mem": 64}));
        let first = &detail(&core, "/tomcat").await.versions[1].version;
        let address = format!("/ui/apps/tomcat/-/configuration?modal=apply&version={first}");
        let page = get(core.router(), &address, &[]).await;
        assert_has(&page, &["memory 64 → ", "data-testid=\"diff\"", "curl -X PUT"]);
    }

    #[tokio::test]
    async fn a_rejected_update_returns_marathons_error() {
        let core = waiting_and_running();
        let (status, error) = post_review(&core, "id=%2Ftomcat", &json!({"cpus": -1})).await;
        assert_eq!((status.as_u16(), &error["details"][0]["path"]), (422, &json!("/cpus")));
        let (status, error) = post_review(&core, "id=%2Fnobody", &json!({})).await;
        assert_eq!(
            (status.as_u16(), &error["message"]),
            (404, &json!("App '/nobody' does not exist"))
        );
    }
}
