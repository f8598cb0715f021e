//! Change records, timelines, previews of rollbacks, and the stages of upgrades.

use console_data::{ChangeList, InstanceCounts, TimelineEntry, Topic};
use marathon_core::command::{BalancerReport, Caller, Control};
use marathon_core::strategy::Strategy;
use store::{Record, TaskRecord};

use super::super::changes::differences;
use super::ended::{NOW_MS, history, router_for};
use super::*;

/// Creates the app `/shop/web` with two instances, then the app `/other` with one instance.
pub(super) fn shop() -> Arc<Core> {
    let core = Core::new();
    core.create(&command("/shop/web"), 2);
    core.create(&command("/other"), 1);
    core.run_on("S0");
    core
}

pub(super) fn web() -> AppId {
    AppId::parse("/shop/web").unwrap()
}

/// Starts an upgrade of `/shop/web`, and returns its version.
pub(super) fn upgrade(core: &Core) -> String {
    let update = json(r#"{"cmd": "sleep 2", "env": {"DB_PASSWORD": "sesame"}}"#);
    let spec = core.snapshot().unwrap().apps[&web()].definition.spec.merged(update).unwrap();
    core.apply(Command::ChangeApps(ChangeApps {
        request: RequestId(3),
        changes: vec![AppChange::Put { spec: Box::new(spec), based_on: None }],
        force: false,
        caller: Some(Caller {
            ip: "192.0.2.7".to_owned(),
            uri: "/v2/apps/shop/web".to_owned(),
            user: None,
        }),
    }));
    core.snapshot().unwrap().root_version.to_rfc3339_millis()
}

fn canary(wait_seconds: Option<u32>) -> Arc<Core> {
    canary_of(0.5, wait_seconds)
}

pub(super) fn canary_of(share: f64, wait_seconds: Option<u32>) -> Arc<Core> {
    let core = shop();
    let posted = serde_json::json!({"upgrade": {"type": "canary", "steps": [{"share": share, "wait_seconds": wait_seconds}]}});
    let strategy = Strategy::parse(serde_json::from_value(posted).unwrap()).unwrap();
    core.apply(Command::SetStrategy { request: RequestId(4), app: web(), strategy });
    upgrade(&core);
    core
}

pub(super) async fn assert_shows(core: &Arc<Core>, path: &str, parts: &[&str]) {
    let page = get(router_for(core.console()), path, &[]).await;
    assert_has(&page, parts);
    assert!(!page.body.contains("sesame"), "{path} shows a secret");
}

async fn changes(core: &Arc<Core>, query: &str) -> ChangeList {
    json(&get(core.router(), &format!("/ui/api/v1/changes?{query}"), &[]).await.body)
}

#[tokio::test]
async fn changes_are_listed_by_scope_and_compared_without_secrets() {
    let core = shop();
    let version = upgrade(&core);
    for (scope, count) in [("", 3), ("/shop", 2), ("/other", 1), ("/sho", 0)] {
        assert_eq!(changes(&core, &format!("scope={scope}")).await.rows.len(), count, "{scope}");
    }
    assert_shows(
        &core,
        "/ui/changes?scope=/shop",
        &["192.0.2.7", "cmd sleep 1 → sleep 2", "In progress"],
    )
    .await;
    // Whoever may read the values gets them only as the data behind the button that shows them.
    let path = format!("/ui/changes/{version}");
    let page = get(router_for(core.console()), &path, &[]).await;
    assert_has(&page, &["data-testid=\"diff\"", "•••", "btn-show-values"]);
    assert!(!page.body.split("</main>").next().unwrap().contains("sesame"));
    let viewer = web::auth::policy::samples::user(web::auth::Role::Viewer);
    let page = get(router_for(core.console()).layer(axum::Extension(viewer)), &path, &[]).await;
    assert_has(&page, &["data-testid=\"diff\"", "•••"]);
    assert!(!page.body.contains("sesame") && !page.body.contains("btn-show-values"));
}

#[tokio::test]
async fn an_invalid_query_is_refused_and_an_unknown_change_is_not_found() {
    for (path, status) in [
        ("/ui/api/v1/changes?scope=a%20b", 400),
        ("/ui/api/v1/changes?version=yesterday", 400),
        ("/ui/changes/2001-01-01T00:00:00.000Z", 404),
    ] {
        assert_eq!(
            get(router_for(shop().console()), path, &[]).await.status.as_u16(),
            status,
            "{path}"
        );
    }
}

#[tokio::test]
async fn the_changed_app_is_the_first_scope_of_a_rollback_and_everything_the_last() {
    let core = shop();
    let created = changes(&core, "scope=/shop").await.rows.remove(0).version;
    for version in [created, upgrade(&core)] {
        let page = get(core.router(), &format!("/ui/changes/{version}"), &[]).await;
        assert_has(&page, &["<span>Before<", "<span>After<", "btn sm primary"]);
        let scopes =
            page.body.split("data-key=\"").skip(1).filter_map(|rest| rest.split('"').next());
        assert_eq!(scopes.collect::<Vec<_>>(), ["/shop/web", "/shop", "/"]);
    }
}

#[tokio::test]
async fn a_preview_covers_its_scope_and_names_removals_first() {
    let core = shop();
    let first = changes(&core, "scope=/shop").await.rows.remove(0).version;
    upgrade(&core);
    let group = changes(&core, &format!("version={first}&after=/shop")).await.preview.unwrap();
    assert_eq!(group.total, InstanceCounts { kept: 2, ..InstanceCounts::default() });
    assert_eq!(group.locked_by.len(), 1);
    let all = changes(&core, &format!("version={first}&after=/")).await.preview.unwrap();
    assert_eq!((all.apps[0].0.app.as_str(), all.total.stopped), ("/other", 1));
    let dialog = format!("/ui/changes/{first}?modal=restore-after&app=%2F&version={first}");
    assert_shows(&core, &dialog, &["action=\"/ui/do/restore-after\"", "1 instance stops."]).await;
    let dialog = format!("/ui/deployments?modal=rollback&app={}", group.locked_by[0]);
    assert_shows(&core, &dialog, &["No instance restarts. 2 instances keep running."]).await;
}

#[tokio::test]
async fn a_preview_names_the_jobs_and_secrets_of_a_project_without_their_values() {
    use marathon_core::command::{ChangeGroup, GroupChange};
    let core = Core::new();
    for value in ["hunter1", "hunter2"] {
        let task = serde_json::json!({"cmd": "work", "env": {"PASSWORD": value}});
        let job = serde_json::from_value(serde_json::json!({"id": "/shop/report", "task": task}));
        let key = marathon_core::secret::SecretPath::parse("/shop/key").unwrap();
        let project = marathon_core::project::Project {
            jobs: Some(vec![jobs_core::Definition::of_client(job.unwrap()).unwrap().into()]),
            secrets: [(key, Some(value.into()))].into(),
            ..Default::default()
        };
        let (id, change) = (AppId::parse("/shop").unwrap(), GroupChange::Up(Box::new(project)));
        let change = ChangeGroup { request: RequestId(1), id, change, force: false, caller: None };
        core.apply(Command::ChangeGroup(change));
    }
    let last = changes(&core, "scope=/shop").await.rows.remove(0).version;
    let preview = changes(&core, &format!("version={last}&before=/shop")).await.preview.unwrap();
    let named = Vec::from_iter(preview.apps.iter().map(|it| (&*it.0.app, it.0.fields.len())));
    assert_eq!(named, [("/shop/report", 1), ("/shop/key", 1)]);
    assert!(!format!("{preview:?}").contains("hunter"));
    let row = changes(&core, &format!("version={last}")).await.rows.remove(0);
    assert_eq!(Vec::from_iter(row.apps.iter().map(|it| &*it.app)), ["/shop/report"]);
    assert!(!format!("{row:?}").contains("hunter"));
}

#[tokio::test]
async fn a_canary_shows_its_share_and_what_it_waits_for() {
    for (wait, text) in [(Some(600), "The stage ends in "), (None, "Waiting for promotion.")] {
        let core = canary(wait);
        assert_shows(&core, "/ui/deployments", &["Canary at 50%, stage 1 of 2.", "are starting"])
            .await;
        core.run_on("S1");
        assert_shows(&core, "/ui/deployments", &[text, "action=\"/ui/do/promote\""]).await;
    }
}

#[tokio::test]
async fn pausing_a_deployment_notifies_open_pages() {
    let core = canary(None);
    let before = core.snapshot().unwrap();
    let deployment = before.locks[&web()].clone();
    core.apply(Command::ControlDeployment {
        request: RequestId(5),
        deployment,
        control: Control::Pause,
    });
    assert!(differences(&before, &core.snapshot().unwrap()).contains(&Topic::Deployment));
    assert_shows(&core, "/ui/deployments", &["Paused.", "action=\"/ui/do/resume\""]).await;
}

#[tokio::test]
async fn a_deployment_says_that_it_waits_for_the_load_balancers() {
    let core = shop();
    let report = BalancerReport::Alive { drained: Vec::new(), address: None };
    core.apply(Command::Balancer { request: RequestId(6), name: "lb".to_owned(), report });
    core.scale("/shop/web", 1);
    assert_shows(&core, "/ui/deployments", &["Draining 1 instance:"]).await;
}

#[tokio::test]
async fn an_automatic_rollback_shows_its_reason() {
    let core = canary(None);
    let task = core.run_on("S1").remove(0);
    core.fail("S1", &task, "out of luck");
    let rows = changes(&core, "").await.rows;
    assert_eq!(rows[0].reason, rows[1].reason);
    let reason = "failed on host-S1: out of luck";
    assert_shows(&core, "/ui/changes", &["Automatic rollback", "Failed", reason]).await;
    let chinese = get(core.router(), "/ui/changes", &[("accept-language", "zh-CN")]).await;
    assert_has(
        &chinese,
        &["自动回滚的原因：/shop/web 的一个新实例在 host-S1 上未能持续运行（运行失败）"],
    );
}

#[tokio::test]
async fn a_timeline_has_the_changes_and_failures_of_its_app_only() {
    let ended = [
        ("shop_web", "TASK_FAILED"),
        ("shop_web", "TASK_KILLED"),
        ("shop_web", "TASK_GONE"),
        ("shop_web.instance-b", "TASK_FAILED"),
        ("other", "TASK_FAILED"),
    ];
    let records = (1_i64..).zip(ended).map(|(sequence, (app, state))| {
        Record::Task(Box::new(TaskRecord {
            sequence,
            framework_id: "F-0000".to_owned(),
            task_id: format!("{app}.instance-5b4e0c8a-0000-11f0-a000-000000000000._app.{sequence}"),
            state: state.to_owned(),
            ended_ms: NOW_MS + 60_000 * sequence,
            recorded_ms: NOW_MS,
            ..TaskRecord::default()
        }))
    });
    let folder = tempfile::tempdir().unwrap();
    let (history, stop) = history(folder.path(), records.collect()).await;
    let router = router_for(AppsConsole::new(shop().observer().with_history(history)));
    let detail: AppDetail =
        json(&get(router.clone(), "/ui/api/v1/app?id=/shop/web&show=timeline", &[]).await.body);
    let entries = detail.timeline.entries.iter().map(|entry| match entry {
        TimelineEntry::Change(_) => "change",
        TimelineEntry::Failure(failure) => failure.state.as_str(),
        other => panic!("{other:?}"),
    });
    assert_eq!(entries.collect::<Vec<_>>(), ["TASK_GONE", "TASK_FAILED", "change"]);
    let page = get(router, "/ui/apps/shop/web/-/timeline", &[]).await;
    assert_has(&page, &["Instance lost", "Instance failed", "._app.1/files/stderr"]);
    stop.cancel();
}
