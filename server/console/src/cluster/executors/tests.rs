//! The pages of executors and frameworks, rendered from a real master core.

use axum::Router;
use axum::http::StatusCode;
use console_data::{AgentDetail, executor_path};
use proto::link::{self, agent_frame};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::watch;
use web::auth::{Caller, Identity, Role};

use super::*;
use crate::cluster::tests::{console, description, frame, master};
use crate::cluster::{ClusterConsole, HistoryView};
use crate::tests::{assert_has, config, get};
use crate::{ChangeFeed, ForCaller as _, cluster_router};

const ODD: &str = "my <b>执行器 100%25+?#";
const SHOP: &str = "shop_web.instance-1._app.1";

fn resources(text: &str) -> Value {
    json!(model::v1::resources_to_v1(&Resources::parse(text).unwrap(), None))
}

fn task(id: &str, executor: &str, state: &str) -> link::HeldTask {
    let task = json!({"name": id, "task_id": {"value": id}, "executor_id": {"value": executor},
        "framework_id": {"value": "m-0000"}, "agent_id": {"value": "m-S1"}, "state": state,
        "resources": resources("cpus:0.25;mem:10")});
    link::HeldTask { task: serde_json::from_value(task).unwrap(), ..link::HeldTask::default() }
}

fn held(id: &str) -> link::HeldExecutor {
    let info = json!({"executor_id": {"value": id}, "framework_id": {"value": "m-0000"}, "name": "Worker",
        "command": {"value": "run"}, "resources": resources("cpus:0.5;mem:64")});
    link::HeldExecutor { info: serde_json::from_value(info).unwrap(), launch_id: id.to_owned() }
}

/// The test cluster with three custom executors on its second agent. The history has the task of a fourth.
fn cluster() -> ClusterConsole {
    let (mut master, of_shop) = (master(), format!("marathon-{SHOP}"));
    let frameworks = master.snapshot().frameworks.values().map(|it| (*it.info).clone()).collect();
    let reregister = link::Reregister {
        agent_id: proto::mesos::v1::AgentId { value: "m-S1".to_owned() },
        agent: description("node1", 5052),
        tasks: vec![
            task("first", ODD, "TASK_RUNNING"),
            task("second", ODD, "TASK_RUNNING"),
            task("waiting", ODD, "TASK_STAGING"),
            task("done", ODD, "TASK_FINISHED"),
            task(SHOP, &of_shop, "TASK_RUNNING"),
        ],
        frameworks,
        executors: vec![held(ODD), held("idle"), held(&of_shop)],
        ..Default::default()
    };
    frame(&mut master, 8, agent_frame::Body::Reregister(reregister));
    let earlier = TaskRow {
        id: "old".to_owned(),
        executor_id: "gone".to_owned(),
        framework_id: "m-0000".to_owned(),
        agent_id: "m-S1".to_owned(),
        state: "TASK_FAILED".to_owned(),
        ..TaskRow::default()
    };
    let (earlier, status) = (Arc::new(vec![earlier]), store::Status::default());
    let view = HistoryView { earlier: watch::channel(earlier).1, status: watch::channel(status).1 };
    console(Some(&master)).0.with_history_view(view)
}

fn site() -> Router {
    cluster_router(Arc::new(cluster()), ChangeFeed::new().1, config())
}

async fn data<T: DeserializeOwned>(path: &str) -> T {
    let body = get(site(), &format!("/ui/api/v1{path}"), &[]).await.body;
    serde_json::from_str(&body).expect(&body)
}

fn path(executor: &str) -> String {
    executor_path("m-S1", "m-0000", executor)
}

fn ids(page: &Page<TaskRow>) -> Vec<&str> {
    page.rows.iter().map(|row| row.id.as_str()).collect()
}

#[tokio::test]
async fn an_executor_has_its_tasks_in_pages_and_their_resources() {
    let page: ExecutorDetail = data(&format!("{}?size=1&page=2", path(ODD))).await;
    let lists = [&page.active, &page.queued, &page.completed].map(ids);
    assert_eq!(lists, [["second"], ["waiting"], ["done"]]);
    let row = page.executor;
    assert_eq!((row.id.as_str(), row.tasks, row.own.cpus, row.allocated.cpus), (ODD, 3, 0.5, 1.25));
}

#[tokio::test]
async fn the_page_of_an_executor_with_an_odd_id_is_complete_in_both_languages() {
    let url = format!("/ui{}", path(ODD));
    let page = get(site(), &format!("{url}?size=1"), &[]).await;
    let (sandbox, next) = (format!("{url}/browse\""), format!("{url}?page=2&amp;size=1\""));
    let parts = ["my &lt;b&gt;执行器 100%25+?#", "Worker", "table-queued-tasks", &sandbox, &next];
    assert_has(&page, &parts);
    assert!(!page.body.contains("my <b>"), "{}", page.body);
    let chinese = get(site(), &url, &[("accept-language", "zh-CN")]).await;
    assert_has(&chinese, &["排队中的任务", "自定义"]);

    let folder = console_data::escape(&format!("/frameworks/m-0000/executors/{ODD}/runs/latest"));
    for end in ["browse", "tasks/done/browse"] {
        let found = get(site(), &format!("{url}/{end}"), &[]).await;
        assert_eq!(found.headers["location"], format!("/ui/agents/m-S1/browse?path={folder}"));
    }
}

#[tokio::test]
async fn built_in_idle_and_ended_executors_have_pages_too() {
    let built_in = executor_path("m-S0", "m-0000", "nginx.1");
    for (path, expected) in [
        (built_in, (false, true, 1, 0)),
        (path("idle"), (true, true, 0, 0)),
        (path("gone"), (true, false, 0, 1)),
    ] {
        let ExecutorDetail { executor, active, completed, .. } = data(&path).await;
        let found = (executor.is_custom, executor.is_running, active.total, completed.total);
        assert_eq!(found, expected, "{path}");
        assert_has(&get(site(), &format!("/ui{path}"), &[]).await, &["executor-head"]);
    }
    for unknown in [
        path("nginx.1"),
        "/frameworks/m-0009".to_owned(),
        "/agents/zz/frameworks/m-0000".to_owned(),
    ] {
        let answer = get(site(), &format!("/ui/api/v1{unknown}"), &[]).await;
        assert_eq!(answer.status, StatusCode::NOT_FOUND, "{unknown}");
    }
}

#[tokio::test]
async fn agents_frameworks_and_tasks_lead_to_their_executors() {
    let link = |path: String| format!("href=\"/ui{path}\"");
    let (idle, gone) = (link(path("idle")), link(path("gone")));
    let old_sandbox = link(path("gone") + "/tasks/old/browse");
    for (page, parts) in [
        ("/ui/agents/m-S1", vec![idle.clone()]),
        ("/ui/agents/m-S1/frameworks/m-0000", vec![idle.clone(), gone.clone()]),
        ("/ui/frameworks/m-0000", vec![idle, gone]),
        ("/ui/frameworks", vec![link("/frameworks/m-0000".to_owned())]),
        ("/", vec![link(path(ODD)), old_sandbox]),
    ] {
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        assert_has(&get(site(), page, &[]).await, &parts);
    }
    let agent: AgentDetail = data("/agents/m-S1").await;
    assert_eq!((agent.executors.len(), agent.frameworks[0].used.cpus), (3, 2.5));
    let whole: FrameworkDetail = data("/frameworks/m-0000").await;
    assert_eq!((whole.executors.total, whole.active.total), (4, 5));
    assert_eq!(whole.executors.rows[3].id, "gone", "those that run come first");
    let part: FrameworkDetail = data("/agents/m-S0/frameworks/m-0000").await;
    assert_eq!((part.executors.total, part.active.total, part.completed.total), (0, 1, 0));
}

#[tokio::test]
async fn a_deployer_opens_only_the_executors_of_its_own_apps() {
    let (shared, of_shop) = (Arc::new(cluster()), format!("marathon-{SHOP}"));
    for (group, executor, is_allowed) in [
        ("/shop", of_shop.as_str(), true),
        ("/shop", ODD, false),
        ("/marathon-shop", of_shop.as_str(), false),
        ("/marathon-shop", "marathon-shop_web.instance-forgotten._app.1", false),
    ] {
        let role = Role::Deployer { groups: vec![group.to_owned()] };
        let identity = Identity::User { name: "dana".to_owned(), role };
        let caller = Caller { identity, acls: None };
        let console = Arc::clone(&shared).for_caller(&caller);
        let file = format!("/frameworks/m-0000/executors/{executor}/runs/latest/stdout");
        assert_eq!(console.files_of("m-S1", &file).is_ok(), is_allowed, "{group}: {executor}");
        let url = format!("/ui/api/v1{}", path(executor));
        let page = get(site().layer(axum::Extension(caller)), &url, &[]).await;
        assert_eq!(page.status == StatusCode::OK, is_allowed, "{group}: {executor}");
    }
}
