//! Marathon's own records.

use marathon_core::change::{End, Kind, Outcome, Transition};
use marathon_core::document::{Collection, DocumentKey};
use marathon_core::instance::{Condition, Instance};
use marathon_core::{Marathon, Settings, Snapshot, Start};
use model::cause::EndCause;
use model::{PathId, Timestamp};
use serde_json::{Value, json};
use wire::changes::{Failure, FailureKind};

use super::*;

/// The head of a change that has failed for the reason `why`, without user and cause.
const HEAD: &[u8] = b"\0\x01c\x01\x01\x03::1\x03/v2\x01\x0e\x04\x03why";
const CANARY: &str = r#"{"upgrade":{"type":"canary","steps":[{"share":0.5,"wait_seconds":1}],"timeout_seconds":2},"rebalance":true,"drain_seconds":3}"#;

fn id(id: &str) -> PathId {
    PathId::parse(id).unwrap()
}

fn at(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis)
}

fn version(app: &Value, version: i64) -> Vec<u8> {
    first((app.to_string(), version, 2_i64, 1_i64))
}

fn instance(name: &str) -> impl Serialize {
    let attributes = vec![("rack", (2_u32, "a"))];
    let (state, addresses) = (Some("TASK_RUNNING"), vec![(0_u32, [10_u8, 0, 0, 2])]);
    let task = format!("g_a.instance-{name}._app.3");
    let run =
        (task, "S0", "h", attributes, "*", state, 6_i64, Some(7_i64), vec![80_u16], addresses);
    ("/g/a", 5_i64, false, "Running", 7_i64, 3_u64, Some(run), Some(true))
}

/// With a deployment in one record, and two parts that a leader had written before it was interrupted.
pub(super) fn first_release() -> Records {
    let stale = first(vec![("/other", NONE, NONE, Vec::<()>::new())]);
    records(
        "/marathon",
        [
            ("root", vec![0, 128, 208, 149, 255, 188, 49]),
            ("framework", b"\x00\x06M-0000".to_vec()),
            ("apps/nginx/current", first(5_i64)),
            ("apps/nginx/versions/5", include_bytes!("golden/version.v1").to_vec()),
            ("instances/nginx.instance-1", include_bytes!("golden/instance.v1").to_vec()),
            ("deployments/d", include_bytes!("golden/deployment.v1").to_vec()),
            ("deployments/d/0", stale.clone()),
            ("deployments/d/1", stale),
        ],
    )
}

pub(super) fn later() -> Records {
    let tasks = ["web", "log"].map(|it| (it, "Running", Some("TASK_RUNNING"), 7_i64)).to_vec();
    let failure =
        ("t", "TASK_FAILED", "Container exited with status 3", "h", Some("S0"), 5_i64, 6_i64);
    let actions = vec![(1_u64, "RestartApplication")];
    let own = records(
        "/marathon",
        [
            ("root", first(5_i64)),
            ("apps/g_a/current", first(5_i64)),
            ("apps/g_a/failure", first((failure, "timed_out"))),
            ("apps/g_a/versions/3", version(&json!({"id": "/g/a", "cmd": "old"}), 3)),
            ("apps/g_a/versions/5", version(&json!({"id": "/g/a", "cmd": "new"}), 5)),
            ("instances/g_a.instance-1", first(instance("1"))),
            ("instances/g_a.instance-2", bytes((1_u32, instance("2"), tasks))),
            ("instances/g_a.instance-3", bytes((2_u32, instance("3"), Some(4_u32), Some("host")))),
            ("deployments/e", bytes((1_u32, 5_i64, 1_u64, 1_u32))),
            ("deployments/e/0", first(vec![("/g/a", Some(3_i64), Some(5_i64), actions)])),
        ],
    );
    let step = json!({"atMs": 4, "version": at(5).to_string(), "from": 1, "to": 2,
        "reason": {"metric": "cpuPercent", "load": 90.0, "target": 70}});
    let domains = br#"{"V1":[{"name":"shop.example.com"}]}"#;
    let second = records(
        "/marathon-extensions",
        [
            ("groups/g", b"\x01\x01\x02/d\x0a\x01".to_vec()),
            ("groups/g_h", b"\0\x01\x02/d\x0a".to_vec()),
            ("changes/5", HEAD.to_vec()),
            (
                "changes/5/0",
                b"\x01\x01\x04/g/a\x01\x06\x01\x0a\x01\x02/g\0\x01\x01\x02/d\x0a\x01\0\x01"
                    .to_vec(),
            ),
            ("changes/5/p0", first((1_u32, jobs::definition(4, &json!({"cron": "0 0 * mon *"}))))),
            ("changes/5/p1", first((2_u32, (4_u32, "/g/key"), NONE, Some(&b"sealed"[..])))),
            ("changes/5/p2", first((4_u32, "/g/data"))),
            ("changes/5/p3", first(5_u32)),
            ("strategies/g_a", first(CANARY)),
            ("scaling/g_a", first(json!({"steps": [step], "hindrance": {"needs": 3}}).to_string())),
            ("stages/e/g_a", first((CANARY, 1_u64))),
            ("pauses/e", vec![0]),
            ("unapplied/1", vec![0]),
            ("vacating/S1", first(9_i64)),
            ("exits/g_a.instance-3", first((2_u32, false, 2_u64))),
            ("documents/9", b"\0\x02\x01n\x01v\x08\x09".to_vec()),
            ("documents/10", first((6_u32, "/g/a", &domains[..], 1_u64, 10_u64))),
            ("secrets/7", first((4_u32, "/db", &b"sealed"[..], 1_u64, 7_u64))),
        ],
    );
    own.into_iter().chain(second).collect()
}

pub(super) fn loaded(records: Records) -> Snapshot {
    let (settings, now, wall) = (Settings::default(), Default::default(), at(1 << 41));
    let start = Start { settings, seed: 1, now, wall, generation: 0 };
    Marathon::recover(start, listed(&migrated(records))).unwrap().snapshot()
}

#[test]
fn the_records_of_the_first_release_load() {
    let state = loaded(first_release());
    assert_eq!(
        (state.root_version, &state.framework),
        (at(850_000_000_000), &Some("M-0000".into()))
    );
    assert_eq!(state.apps[&id("/nginx")].definition.spec.service_ports(), [33_180]);
    let instance = state.instances_of(&id("/nginx")).next().unwrap();
    assert_eq!((instance.condition, instance.incarnation), (Condition::Provisioned, 2));
    assert_eq!(instance.run.as_ref().unwrap().ports, [31_030]);
    let deployment = state.deployment_of(&id("/nginx")).unwrap();
    let action = &deployment.plan.steps[0].actions[0];
    assert_eq!((deployment.current_step, action.kind.name()), (2, "StartApplication"));
    assert_eq!(state.locks.len(), 1);
}

#[test]
fn all_three_versions_of_an_instance_load() {
    let state = loaded(later());
    let all = Vec::from_iter(state.instances_of(&id("/g/a")));
    let own = |it: &Instance| {
        let run = it.run.clone().unwrap();
        assert_eq!(
            (it.healthy, run.started_at, &run.ports[..]),
            (Some(true), Some(at(7)), &[80][..])
        );
        assert_shows(&run, &["10.0.0.2", r#"("rack", Text("a"))"#, "state: Some(Running)"]);
        (run.tasks.len(), run.standing.number, run.standing.guest_of)
    };
    assert_eq!(
        Vec::from_iter(all.iter().map(|it| own(it))),
        [(1, None, None), (2, None, None), (1, Some(4), Some("host".into()))]
    );
    assert_shows(&all[2].exits, &["failures: 2"]);
}

#[test]
fn the_second_tree_loads_from_the_first() {
    let (state, app) = (loaded(later()), id("/g/a"));
    let enforces = ["/g", "/g/h"].map(|it| state.tree.group(&id(it)).unwrap().enforces_role);
    assert_eq!(enforces, [true, false]);
    assert_eq!(state.tree.group(&id("/g/h")).unwrap().dependencies, [id("/d")].into());

    let change = &state.changes[&at(5)];
    assert_eq!(change.kind, Kind::Update);
    assert_eq!(change.apps[&app], Transition { before: Some(at(3)), after: Some(at(5)) });
    assert!(change.groups[&id("/g")].after.as_ref().unwrap().enforces_role);
    assert_shows(&change.project, &["0 0 * 1 *", "/g/key", "data", "keeps_data: true"]);

    assert_eq!(json!(state.strategy_of(&app).json()), CANARY.parse::<Value>().unwrap());
    let deployment = state.deployment_of(&app).unwrap();
    assert!(deployment.is_paused);
    assert_shows(&deployment.staged, &["index: 1"]);

    let value = |collection, name: &str| {
        &state.documents[&DocumentKey { collection, name: name.to_owned() }].value
    };
    assert_eq!([value(Collection::Acme, "n"), value(Collection::Secrets, "/db")], ["v", "sealed"]);
    assert_eq!(state.added_domains(&app)[0].name.to_string(), "shop.example.com");

    let course: wire::scaling::Course =
        stored::from_record(&migrated(later())["/marathon/scaling/g_a"]).unwrap();
    assert_shows(&course, &["at_ms: 4", "load: 90.0", "Some(Needs(3))"]);
}

#[test]
fn the_user_and_the_cause_that_followed_a_head_become_its_fields() {
    let (named, reason) = (Failure::new(FailureKind::NotReady, "/b"), "the job /a did not succeed");
    let cause = bytes(json!(named).to_string());
    let worded = [&HEAD[..HEAD.len() - 4], &bytes(reason)].concat();
    for (head, user, reason, cause) in [
        (HEAD.to_vec(), None, "why", None),
        ([HEAD, b"\x04dana"].concat(), Some("dana"), "why", None),
        ([HEAD, b"\x04dana", &cause].concat(), Some("dana"), "why", Some(named.clone())),
        ([HEAD, b"\x01\xff", &cause].concat(), None, "why", Some(named)),
        (worded, None, reason, Some(Failure::new(FailureKind::Job, "/a"))),
    ] {
        let mut records = later();
        records.insert("/marathon-extensions/changes/5".to_owned(), head.into());
        let change = loaded(records).changes[&at(5)].clone();
        let outcome = Outcome::Failed(reason.to_owned(), cause.map(Box::new));
        assert_eq!(change.end, Some(End { at: at(7), outcome }));
        assert_eq!(change.caller.as_ref().unwrap().user.as_deref(), user);
    }
}

#[test]
fn a_failure_without_a_cause_gets_that_of_its_message() {
    let cause = |it| loaded(it).apps[&id("/g/a")].last_failure.as_ref().unwrap().cause.clone();
    assert_eq!(cause(later()), Some(EndCause::TimedOut));
    let mut records = later();
    let failure = records.get_mut("/marathon/apps/g_a/failure").unwrap();
    failure.truncate(failure.len() - bytes("timed_out").len());
    assert_eq!(cause(records), Some(EndCause::Exited(3)));
}

#[test]
fn every_version_of_a_database_from_the_dialog_is_declared_and_no_other_app() {
    let redis = |id: &str, volume: &str| {
        json!({"id": id, "service": {"dockerDefaults": true},
            "env": {"REDISCLI_AUTH": {"secret": "pw"}}, "secrets": {"pw": {"source": format!("{id}-password")}},
            "container": {"docker": {"image": "redis"},
                "volumes": [{"containerPath": "/data", "hostPath": format!("volume:{volume}"), "mode": "RW"}]}})
    };
    let mut earlier = records(
        "/marathon/apps",
        [
            ("shop_cache/current", first(2_i64)),
            ("shop_own/current", first(1_i64)),
            ("shop_cache/versions/1", version(&redis("/shop/cache", "cache-data"), 1)),
            ("shop_cache/versions/2", version(&redis("/shop/cache", "cache-data"), 2)),
            ("shop_own/versions/1", version(&redis("/shop/own", "shared"), 1)),
        ],
    );
    let declared = |records| {
        let state = loaded(records);
        let all = state.versions.values().flat_map(|it| it.values());
        json!(Vec::from_iter(all.map(|it| it.spec.database())))
    };
    assert_eq!(declared(earlier.clone()), json!(["redis", "redis", null]));
    earlier.insert(MARATHON.mark.to_owned(), "24".into());
    assert_eq!(declared(earlier), json!([null, null, null]));
}

#[test]
fn a_stored_relative_path_that_looks_like_content_still_loads() {
    for path in ["files:x", "copy:x"] {
        let volumes = json!([{"containerPath": "/data", "hostPath": path, "mode": "RW"}]);
        let app = json!({"id": "/a", "container": {"docker": {"image": "x"}, "volumes": volumes},
            "upgradeStrategy": {"minimumHealthCapacity": 1, "maximumOverCapacity": 1}});
        let earlier = [("current", first(1_i64)), ("versions/1", version(&app, 1))];
        let state = loaded(records("/marathon/apps/a", earlier));
        let spec = &state.version_of(&id("/a"), at(1)).unwrap().spec;
        assert_shows(spec, &[&format!(r#"Host("./{path}")"#)]);
        assert_eq!(definition(&spec.to_record()), spec.to_record());
    }
}
