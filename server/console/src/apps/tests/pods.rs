//! A pod in the console: an app with several containers.

use axum::Extension;
use axum::body::Body;
use axum::http::{Method, Request, Uri};
use http_body_util::BodyExt as _;
use serde_json::{Value, json};
use tower::ServiceExt as _;
use web::auth::policy::samples::user;

use super::attention::only;
use super::placement::{Consoles, app};
use super::*;
use crate::ConsoleConfig;

fn site() -> Value {
    json!({"id": "/shop/site", "environment": {"TOKEN": "hunter1"}, "volumes": [{"name": "pages"}], "containers": [
        {"name": "web", "image": {"kind": "DOCKER", "id": "nginx"}, "resources": {"cpus": 0.2, "mem": 32},
         "endpoints": [{"name": "http", "hostPort": 0}], "volumeMounts": [{"name": "pages", "mountPath": "/srv"}]},
        {"name": "clock", "exec": {"command": {"shell": "tick <b>"}}, "resources": {"cpus": 0.1, "mem": 48},
         "environment": {"DB_PASSWORD": "hunter2"}, "healthCheck": {"exec": {"command": {"shell": "true"}}, "gracePeriodSeconds": 0}},
    ]})
}

/// A core that runs the pod, and the tasks of its first instance.
fn running(instances: u32) -> (Arc<Core>, [TaskId; 2]) {
    let core = Core::new();
    core.create(site().to_string().as_bytes(), instances);
    let tasks = core.run_on("S0");
    (core, [tasks[0].clone(), tasks[1].clone()])
}

async fn detail(core: &Arc<Core>, query: &str) -> AppDetail {
    json(&get(core.router(), &format!("/ui/api/v1/app?id=/shop/site&{query}"), &[]).await.body)
}

pub(super) async fn post(router: Router, path: &str, body: String) -> (u16, String) {
    let request = Request::post(path).header("host", "m:8080").header("origin", "http://m:8080");
    let response = router.oneshot(request.body(Body::from(body)).unwrap()).await.unwrap();
    let status = response.status().as_u16();
    (
        status,
        String::from_utf8(response.into_body().collect().await.unwrap().to_bytes().into()).unwrap(),
    )
}

#[tokio::test]
async fn a_pod_is_listed_and_found_by_any_of_its_containers() {
    let (core, _) = running(1);
    core.create(&command("/shop/app"), 1);
    for needle in ["nginx", "clock", "tick"] {
        let page = get(core.router(), &format!("/ui/apps?q={needle}"), &[]).await;
        assert_has(&page, &["data-testid=\"pod\"", "web: nginx · clock: tick &lt;b&gt;"]);
        assert!(!page.body.contains("data-key=\"/shop/app\""), "{needle}");
    }
    assert_has(&get(core.router(), "/ui/apps", &[]).await, &["2 applications"]);
}

#[tokio::test]
async fn each_container_has_its_own_row_state_health_and_log() {
    let (core, [web, clock]) = running(3);
    core.apply(Command::StatusUpdate(StatusUpdate {
        healthy: Some(false),
        ..update("S0", &clock, TaskState::Running)
    }));
    let found = detail(&core, &format!("show=instances&q={clock}")).await;
    let rows: Vec<_> = found
        .instances
        .iter()
        .map(|it| (&*it.task, it.follows, it.ports.len(), it.healthy))
        .collect();
    assert_eq!(rows, [(web.as_str(), false, 1, None), (clock.as_str(), true, 0, Some(false))]);
    assert_eq!(only(&core).await["task"]["id"], clock.as_str());

    let page = detail(&core, "show=instances&size=2").await;
    assert_eq!(
        (page.instances.len(), page.instance_numbers.last, page.instance_numbers.matching),
        (4, 2, 3)
    );
    let page = get(core.router(), "/ui/apps/shop/site/-/instances", &[]).await;
    let count = |hook: &str| page.body.matches(&format!("data-testid=\"{hook}\"")).count();
    assert_eq!((count("select"), count("open-terminal")), (3, 6));
    assert_eq!(detail(&core, "show=logs").await.log_tasks.len(), 6);

    core.apply(Command::StatusUpdate(update("S0", &web, TaskState::Finished)));
    for (task, state, checks) in [(&web, "TASK_FINISHED", 0), (&clock, "TASK_RUNNING", 1)] {
        let shown = detail(&core, &format!("show=task&task={task}")).await.task.unwrap();
        assert_eq!(
            (&*shown.row.state, shown.ended_ms.is_some(), shown.checks.len()),
            (state, task == &web, checks)
        );
        assert_eq!(shown.containers, [web.as_str(), clock.as_str()]);
    }
}

#[tokio::test]
async fn a_failure_names_the_container_and_its_own_limit() {
    let (core, [_, clock]) = running(1);
    core.fail("S0", &clock, "Memory limit exceeded");
    let concern = only(&core).await;
    assert_eq!(
        (&concern["cause"]["limit"], &concern["fixes"]),
        (&json!(48.0), &json!([{"action": "edit"}]))
    );
    assert_has(
        &get(core.router(), "/ui/apps/shop/site", &[]).await,
        &["Container clock. Attempt 1"],
    );
}

#[tokio::test]
async fn the_definition_shows_the_containers_and_hides_their_passwords() {
    let core = Core::new();
    core.create(site().to_string().as_bytes(), 1);
    let path = "/ui/apps/shop/site/-/configuration";
    assert_has(
        &get(core.router(), path, &[]).await,
        &["TOKEN=•••", "DB_PASSWORD=•••", "/srv ← pages: Shared folder RW", "btn-reveal"],
    );
    let overview = get(core.router(), "/ui/apps/shop/site", &[("accept-language", "zh-CN")]).await;
    assert_has(&overview, &["容器", "tick &lt;b&gt;", "0.1 个 CPU · 48 MiB 内存"]);
    let editor = get(core.router(), &format!("{path}?modal=edit"), &[]).await;
    assert_has(&editor, &["data-testid=\"json-editor\"", "A pod is edited as JSON"]);

    let viewer = core.router().layer(Extension(user(web::auth::Role::Viewer)));
    for path in [path, "/ui/apps/shop/site/-/debug", "/ui/api/v1/app?id=/shop/site"] {
        let page = get(viewer.clone(), path, &[]).await;
        assert!(page.body.contains("•••") && !page.body.contains("hunter"), "{path}");
    }
}

#[tokio::test]
async fn a_pod_is_reviewed_as_a_whole_with_errors_at_its_own_paths() {
    let (core, _) = running(1);
    let review = async |query: &str, body: &Value| {
        let (status, body) =
            post(core.router(), &format!("/ui/api/v1/app/review?{query}"), body.to_string()).await;
        (status, json::<Value>(&body))
    };
    let (whole, mut pod) = ("id=/shop/site&whole=true", site());
    let (_, same) = review(whole, &pod).await;
    assert_eq!(
        (&same["before"], &same["after"]["containers"][1]["name"]),
        (&same["after"], &json!("clock"))
    );
    assert_eq!(review("", &pod).await.0, 409);
    assert_eq!(review("id=/shop/site", &json!({"mem": 1})).await.0, 422);

    pod["id"] = json!("/other");
    let (_, new) = review("", &pod).await;
    assert_eq!((&new["before"], &new["after"]["role"]), (&Value::Null, &json!("*")));
    pod["containers"][1]["resources"]["cpus"] = json!(-1);
    let (status, error) = review(whole, &pod).await;
    assert_eq!(
        (status, &error["details"][0]["path"]),
        (422, &json!("/containers(1)/resources/cpus"))
    );
}

#[tokio::test]
async fn a_forecast_counts_all_containers_and_the_executor() {
    let mut pod = site();
    pod["containers"][0]["endpoints"] = json!([]);
    pod["executorResources"] = json!({"cpus": 0.1, "mem": 200});
    pod["scaling"] = json!({"instances": 4});
    let fit = Consoles::of(1, &[app("/a", 1, 10)]).await.fit("", &pod).await;
    assert_eq!((fit.needed, fit.placed, fit.apps[0].outlook.each.mem), (4, 3, 280.0));

    pod["instances"] = json!(0);
    let scaled = Consoles::of(1, &[app("/a", 1, 10), pod])
        .await
        .fit("id=/shop/site", &json!({"instances": 4}))
        .await;
    assert_eq!((scaled.needed, scaled.placed), (4, 3));
}

#[tokio::test]
async fn the_dialogs_of_a_pod_use_its_own_routes() {
    let (core, _) = running(1);
    core.create(&command("/shop/app"), 1);
    let seen = Arc::new(Mutex::new(Vec::new()));
    let record = Arc::clone(&seen);
    let api = Router::new().fallback(async move |method: Method, uri: Uri, body: String| {
        record.lock().unwrap().push(format!("{method} {uri} {body}"))
    });
    let config = ConsoleConfig { marathon: Some(api), ..config() };
    let token = config.form_token.clone();
    let router = apps_router(Arc::new(core.console()), ChangeFeed::new().1, config);
    let list = "?group=/shop&app=/shop/site&";
    for (page, action, fields) in [
        ("/shop/site?", "scale", "typed=2"),
        (list, "restart", ""),
        ("/shop/site?", "destroy", "typed=site"),
        (&format!("{list}app=/shop/app&"), "suspend-apps", "subject=/shop/app"),
    ] {
        let dialog = get(router.clone(), &format!("/ui/apps{page}modal={action}"), &[]).await;
        assert_has(&dialog, &["name=\"pod\" value=\"/shop/site\""]);
        let form = format!("token={token}&subject=/shop/site&pod=/shop/site&{fields}");
        assert_eq!(post(router.clone(), &format!("/ui/do/{action}"), form).await.0, 303);
    }
    assert_eq!(
        *seen.lock().unwrap(),
        [
            r#"PATCH /v2/pods/shop/site {"scaling": {"instances": 2}}"#,
            "POST /v2/pods/shop/site::restart ",
            "DELETE /v2/pods/shop/site ",
            r#"PUT /v2/apps/shop/app {"instances": 0}"#,
            r#"PATCH /v2/pods/shop/site {"scaling": {"instances": 0}}"#,
        ]
    );
}

#[tokio::test]
async fn the_configuration_of_an_app_has_the_settings_that_no_form_has() {
    let core = Core::new();
    let container = json!({"type": "MESOS", "docker": {"image": "a"}, "linuxInfo": {"seccomp": {"unconfined": true}}});
    core.create(
        json!({"id": "/shop/a", "role": "shop", "gpus": 2, "tty": true, "container": container})
            .to_string()
            .as_bytes(),
        0,
    );
    core.create(&command("/plain"), 0);
    for (app, is_shown) in [("shop/a", true), ("plain", false)] {
        let page = get(core.router(), &format!("/ui/apps/{app}/-/configuration"), &[]).await;
        for label in ["Role", "GPUs", "Containerizer", "linuxInfo", "tty"] {
            assert_eq!(page.body.contains(&format!("<dt>{label}<")), is_shown, "{app}: {label}");
        }
    }
}
