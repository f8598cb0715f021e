//! Ended deployments and tasks, read from a real history file.

use std::time::Duration;

use store::{DeploymentRecord, History, Outcome, Record, Settings, TaskRecord};
use tokio_util::sync::CancellationToken;

use super::*;

/// The current time according to the history's clock in these tests. Records that are much older than this count as
/// expired.
pub(super) const NOW_MS: i64 = 1_795_356_000_000;

/// Creates a history that contains `records`; cancelling the returned token stops its writer.
pub(super) async fn history(
    folder: &std::path::Path,
    records: Vec<Record>,
) -> (History, CancellationToken) {
    let settings = Settings::new(folder.join("history.sqlite"), Arc::new(|| NOW_MS));
    let (history, writer) = store::open(settings);
    let stop = CancellationToken::new();
    tokio::spawn(writer.run(stop.clone().cancelled_owned()));
    let count = records.len();
    for record in records {
        history.record(record);
    }
    history.opened().await;
    let all = async || {
        let page = store::PageQuery { limit: Some(1_000), cursor: None };
        let requests = history.audit(&store::AuditFilter::default(), &page).await;
        let deployments = history.deployments(&store::DeploymentFilter::default(), &page).await;
        let tasks = history.tasks(&store::TaskFilter::default(), &page).await;
        let state = Some("TASK_UNREACHABLE".to_owned());
        let lost = history.tasks(&store::TaskFilter { state, ..Default::default() }, &page).await;
        lost.map_or(0, |page| page.rows.len())
            + deployments.map_or(0, |page| page.rows.len())
            + tasks.map_or(0, |page| page.rows.len())
            + requests.map_or(0, |page| page.rows.len())
    };
    while all().await < count {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    (history, stop)
}

pub(super) fn router_for(console: AppsConsole) -> Router {
    apps_router(Arc::new(console), ChangeFeed::new().1, config())
}

pub(super) fn deployment(id: &str, version_ms: i64, action: &str, outcome: Outcome) -> Record {
    let steps = serde_json::json!([{"actions": [{"action": action, "app": "/web"}]}]);
    Record::Deployment(Box::new(DeploymentRecord {
        version_ms,
        deployment_id: id.to_owned(),
        apps: "[\"/web\"]".to_owned(),
        steps: steps.to_string(),
        outcome,
        reason: (outcome == Outcome::Failed).then(|| "no room".to_owned()),
        ended_ms: Some(version_ms + 48_000),
        recorded_ms: NOW_MS,
        ..DeploymentRecord::default()
    }))
}

#[tokio::test]
async fn an_ended_deployment_of_a_pod_reads_like_that_of_an_app() {
    let Record::Deployment(mut record) =
        deployment("d", NOW_MS - 1, "StartPod", Outcome::Succeeded)
    else {
        panic!("not a deployment")
    };
    record.steps = record.steps.replace("\"app\"", "\"pod\"");
    let folder = tempfile::tempdir().unwrap();
    let (history, _stop) = history(folder.path(), vec![Record::Deployment(record)]).await;
    let router = router_for(AppsConsole::new(Core::new().observer().with_history(history)));
    let list: DeploymentList = json(&get(router, "/ui/api/v1/deployments?id=d", &[]).await.body);
    assert_eq!(list.ended[0].steps, [[("StartApplication".to_owned(), "/web".to_owned())]]);
    assert_eq!(list.ended[0].changes[0].kind, console_data::ChangeKind::Created);
}

#[tokio::test]
async fn ended_deployments_are_shown_from_the_history() {
    let core = Core::new();
    core.create(&command("/web"), 1);
    core.run_on("S0");
    core.scale("/web", 3);
    core.run_on("S0");
    assert_eq!(core.snapshot().unwrap().deployments.len(), 0);
    let folder = tempfile::tempdir().unwrap();
    let records = vec![deployment("first-1", 1, "StartApplication", Outcome::Failed)];
    let (history, stop) = history(folder.path(), records).await;
    let console = AppsConsole::new(core.observer().with_history(history));
    let router = router_for(console);
    let list = get(router.clone(), "/ui/changes?kind=changes", &[]).await;
    assert_has(
        &list,
        &[
            "href=\"/ui/deployments/first-1\"",
            "Stopped",
            "created",
            "48 s",
            "Succeeded",
            "instances 1 → 3",
        ],
    );
    let for_scripts = get(router.clone(), "/ui/api/v1/deployments?ended=true", &[]).await;
    assert_eq!(json::<DeploymentList>(&for_scripts.body).ended[0].id, "first-1");
    let bookmark =
        get(router.clone(), "/ui/deployments?before=2-x", &[("accept", "text/html")]).await;
    assert_has(&bookmark, &["data-testid=\"timeline\"", "data-testid=\"newest\""]);
    let with_history = get(router.clone(), "/ui/deployments", &[]).await;
    assert_has(&with_history, &["data-testid=\"change\"", "data-testid=\"kind-requests\""]);
    let page = get(router.clone(), "/ui/deployments/first-1", &[]).await;
    assert_has(&page, &["Deployment first", "no room", "data-testid=\"ended-deployment\""]);
    let unknown = get(router, "/ui/deployments/nowhere", &[]).await;
    assert_has(&unknown, &["There is no record of this deployment", "All Deployments"]);
    stop.cancel();
}

#[tokio::test]
async fn a_killed_task_and_its_sandbox_are_found_in_the_history() {
    let core = Core::new();
    core.create(&command("/web"), 1);
    let folder = tempfile::tempdir().unwrap();
    let task = "web.instance-5b4e0c8a-0000-11f0-a000-000000000000._app.1";
    let record = TaskRecord {
        framework_id: "F-0000".to_owned(),
        task_id: task.to_owned(),
        agent_id: "S7".to_owned(),
        host: Some("host-S7".to_owned()),
        executor_id: task.to_owned(),
        state: "TASK_KILLED".to_owned(),
        message: Some("Killed by request".to_owned()),
        ended_ms: NOW_MS - 1_000_000,
        recorded_ms: NOW_MS,
        ..TaskRecord::default()
    };
    let (history, stop) = history(folder.path(), vec![Record::Task(Box::new(record))]).await;
    let console = AppsConsole::new(core.observer().with_history(history));
    let place = console.log_location(task.to_owned()).await.unwrap();
    assert_eq!(place.agent, "S7");
    let router = router_for(console);
    let page = get(router, &format!("/ui/apps/web/-/tasks/{task}"), &[]).await;
    assert_has(&page, &["TASK_KILLED", "host-S7", "Killed by request"]);
    stop.cancel();
}

#[tokio::test]
async fn rolling_back_a_first_deployment_warns_that_it_deletes_the_app() {
    let core = Core::new();
    core.create(NGINX, 1);
    let list: DeploymentList = json(&get(core.router(), "/ui/api/v1/deployments", &[]).await.body);
    let address = format!("/ui/deployments?modal=rollback&app={}", list.rows[0].id);
    let dialog = get(core.router(), &address, &[]).await;
    assert_has(&dialog, &["/nginx did not exist before this deployment: rolling back deletes it"]);
}
