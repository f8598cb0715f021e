//! The one history: its sources, its filters and its pages.

use axum::Extension;
use console_data::{ChangeList, HistoryQuery, Timeline, TimelineEntry};
use marathon_core::snapshot::Departure;
use serde_json::json;
use store::{AuditRecord, Outcome, Record, TaskRecord};
use web::auth::{self, Caller, Identity};

use super::ended::{NOW_MS, deployment, history, router_for};
use super::timeline::{assert_shows, shop, upgrade, web};
use super::*;

fn failure(app: &str, number: i64, ended_ms: i64) -> Record {
    Record::Task(Box::new(TaskRecord {
        sequence: number,
        framework_id: "F-0000".to_owned(),
        task_id: format!("{app}.instance-5b4e0c8a-0000-11f0-a000-000000000000._app.{number}"),
        state: "TASK_FAILED".to_owned(),
        message: Some(format!("Crash number {number}.")),
        ended_ms,
        recorded_ms: NOW_MS,
        ..TaskRecord::default()
    }))
}

fn request(id: i64, request: &str, subject: &str) -> AuditRecord {
    AuditRecord {
        id,
        recorded_ms: NOW_MS - id,
        user: Some("ann".to_owned()),
        request: request.to_owned(),
        subjects: subject.split_terminator(' ').map(str::to_owned).collect(),
        outcome: "done".to_owned(),
        ..AuditRecord::default()
    }
}

async fn page(router: &Router, query: &str) -> Timeline {
    let answer =
        get(router.clone(), &format!("/ui/api/v1/changes?show=history&{query}"), &[]).await;
    json::<ChangeList>(&answer.body).history
}

/// The entries of all pages.
async fn entries(router: &Router, query: &str) -> Vec<TimelineEntry> {
    let (mut all, mut before) = (Vec::new(), String::new());
    loop {
        let Timeline { entries, next, problem, .. } =
            page(router, &format!("{query}&before={before}")).await;
        assert_eq!(problem, None);
        all.extend(entries);
        let Some(next) = next else { return all };
        before = next.to_string();
    }
}

#[tokio::test]
async fn pages_have_every_entry_once_even_where_many_share_a_millisecond() {
    let (core, folder) = (Core::new(), tempfile::tempdir().unwrap());
    core.create(&command("/web"), 0);
    let failures = (1..=120).map(|number| failure("web", number, NOW_MS - 1_000 * (number / 7)));
    let scalings = (1..=110).map(|number| {
        deployment(
            &format!("d-{number}"),
            NOW_MS - 300 * number,
            "ScaleApplication",
            Outcome::Succeeded,
        )
    });
    let (history, _stop) = history(folder.path(), failures.chain(scalings).collect()).await;
    let router = router_for(AppsConsole::new(core.observer().with_history(history)));
    for (query, count) in [
        ("kind=changes", 111),
        ("kind=instances", 120),
        ("scope=/web", 141),
        ("q=/WEB", 231),
        ("q=number+120.", 1),
        ("scope=/we", 0),
    ] {
        let all = entries(&router, query).await;
        assert_eq!(all.len(), count, "{query}");
        assert!(
            all.is_sorted_by(|one, next| one.at_ms() >= next.at_ms() && one != next),
            "{query}"
        );
    }
    let first = page(&router, "kind=changes").await;
    assert_eq!((first.entries.len(), first.is_abridged), (50, false));
    let shown = get(router, "/ui/apps/web/-/history", &[]).await;
    assert_has(&shown, &["Only the 30 newest failures", "href=\"/ui/apps/web/-/history?before=1"]);
}

#[tokio::test]
async fn requests_without_a_change_are_listed_for_operators_and_deployers_see_only_their_apps() {
    let (core, folder) = (shop(), tempfile::tempdir().unwrap());
    let requests = [
        AuditRecord {
            action: Some("PROMOTE_DEPLOYMENT".to_owned()),
            ..request(1, "POST /x", "d-1 /shop/web")
        },
        AuditRecord { outcome: "refused".to_owned(), ..request(2, "PUT /v2/apps//shop/web", "") },
        request(3, "DELETE /v2/apps/shop/web2/tasks", "/shop/web2"),
        AuditRecord {
            changes: vec!["v".to_owned()],
            ..request(4, "PUT /v2/apps/shop/web", "/shop/web")
        },
        AuditRecord {
            user: None,
            outcome: "refused".to_owned(),
            ..request(5, "PUT /v2/apps/shop/web", "")
        },
        request(6, "POST /ui/sign-in", "ann"),
    ];
    let mut records = Vec::from(requests.map(|it| Record::Audit(Box::new(it))));
    records.extend([failure("shop_web", 1, NOW_MS), failure("other", 2, NOW_MS)]);
    records.push(deployment("foreign", 1, "StartApplication", Outcome::Succeeded));
    let (history, _stop) = history(folder.path(), records).await;
    let router = router_for(AppsConsole::new(core.observer().with_history(history)));
    for (query, count) in [("scope=/shop/web", 2), ("scope=/shop", 3), ("", 3), ("q=promote", 1)] {
        assert_eq!(
            entries(&router, &format!("kind=requests&{query}")).await.len(),
            count,
            "{query}"
        );
    }
    let shown = get(router.clone(), "/ui/apps/shop/web/-/history", &[]).await;
    assert_has(&shown, &["Promotion", "by ann", "Not allowed", "kind-requests", "Crash number 1."]);

    let role = auth::Role::Deployer { groups: vec!["/shop".to_owned()] };
    let identity = Identity::User { name: "dana".to_owned(), role };
    let deployer = router.layer(Extension(Caller { identity, acls: None }));
    let own = serde_json::to_string(&entries(&deployer, "").await).unwrap();
    assert!(own.contains("Crash number 1."), "{own}");
    assert!(["other", "\"ann\"", "foreign"].iter().all(|secret| !own.contains(secret)), "{own}");
    let refused = page(&deployer, "kind=requests").await;
    assert!(refused.entries.is_empty() && refused.problem.is_some());
}

#[tokio::test]
async fn wrong_filters_are_refused_with_their_value() {
    for path in
        ["/ui/api/v1/changes?show=history&kind=oops", "/ui/apps/shop/web/-/history?before=oops"]
    {
        let answer = get(shop().router(), path, &[]).await;
        assert_eq!(answer.status, StatusCode::BAD_REQUEST, "{path}");
        assert_has(&answer, &["oops"]);
    }
}

#[tokio::test]
async fn an_older_version_is_applied_from_the_history_also_after_its_record_has_expired() {
    let core = shop();
    let first = core.snapshot().unwrap().apps[&web()].definition.version;
    upgrade(&core);
    assert_shows(&core, "/ui/apps/other/-/configuration", &["There is no older version."]).await;
    let page = get(core.router(), "/ui/apps/shop/web/-/history", &[]).await;
    assert_eq!(page.body.matches("btn-apply-version").count(), 1);

    let mut snapshot = Snapshot::clone(&core.snapshot().unwrap());
    snapshot.changes.remove(&first);
    let all = core.console().history_of(&snapshot, &web(), &HistoryQuery::default()).await.unwrap();
    let [TimelineEntry::Change(_), TimelineEntry::Version { version, .. }] = &all.entries[..]
    else {
        panic!("{all:?}")
    };
    assert_eq!(*version, first.to_rfc3339_millis());
}

#[tokio::test]
async fn a_move_names_its_destination_unless_a_deployment_may_have_launched_that_instance() {
    let core = Core::new();
    core.create(&command("/shop/web"), 1);
    let task = core.run_on("S0").remove(0);
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Unreachable)));
    core.run_on("S1");
    let destination = async || {
        let mut snapshot = Snapshot::clone(&core.snapshot().unwrap());
        let at = snapshot.wall(core.now());
        let task =
            TaskId::named("shop_web.instance-5b4e0c8a-0000-11f0-a000-000000000000._app.1").unwrap();
        snapshot.departures.insert(web(), vec![Departure { task, host: "host-S0".into(), at }]);
        let all =
            core.console().history_of(&snapshot, &web(), &HistoryQuery::default()).await.unwrap();
        let TimelineEntry::Move(row) = &all.entries[0] else { panic!("{all:?}") };
        row.replaced_on.clone()
    };
    assert_eq!(destination().await.as_deref(), Some("host-S1"));
    core.scale("/shop/web", 2);
    core.run_on("S2");
    core.advance(1);
    assert_eq!(destination().await, None);
}

#[tokio::test]
async fn a_new_leader_s_history_says_that_the_agent_was_lost_and_when() {
    let (core, folder) = (Core::new(), tempfile::tempdir().unwrap());
    core.create(&command("/web"), 0);
    let records = [
        (1, "TASK_UNREACHABLE", None),
        (1, "TASK_FAILED", Some("machine_lost")),
        (2, "TASK_FINISHED", Some("machine_lost")),
        (3, "TASK_UNREACHABLE", None),
        (3, "TASK_FAILED", Some("out_of_memory")),
    ];
    let records = (1..).zip(records).map(|(sequence, (number, state, cause))| {
        let Record::Task(task) = failure("web", number, NOW_MS - 9 + sequence) else { panic!() };
        let (state, cause) = (state.to_owned(), cause.map(str::to_owned));
        let message = Some("Container exited with status 137".to_owned());
        Record::Task(Box::new(TaskRecord { sequence, state, cause, message, ..*task }))
    });
    let (history, stop) = history(folder.path(), records.collect()).await;
    let router = router_for(AppsConsole::new(core.observer().with_history(history)));
    let rows = entries(&router, "scope=/web&kind=instances").await.into_iter().map(|entry| {
        let TimelineEntry::Failure(row) = entry else { panic!("{entry:?}") };
        json!([row.task.rsplit('.').next(), row.state, json!(row.cause)["kind"]])
    });
    let expected = json!([
        ["3", "TASK_FAILED", "out_of_memory"],
        ["3", "TASK_UNREACHABLE", null],
        ["2", "TASK_LOST", null],
        ["1", "TASK_UNREACHABLE", null],
    ]);
    assert_eq!(json!(Vec::from_iter(rows)), expected);
    stop.cancel();
}
