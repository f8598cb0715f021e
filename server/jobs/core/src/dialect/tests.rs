use model::Timestamp;

use super::*;
use crate::Snapshot;
use crate::jobs::tests::World;

/// A job with much that neither of the two can express.
fn ours() -> Value {
    json!({
        "id": "/a", "schedules": [{"cron": "0 3 * * *"}, {"every": "90m", "timezone": "Asia/Tokyo"}],
        "retries": 3, "overlap": "queue", "dependencies": ["db"], "labels": {"team": "shop"}, "paused": true,
        "task": {
            "cmd": "old", "mem": 16, "configFiles": {"/etc/a": "x"}, "container": {"docker": {"image": "i"}},
            "env": {"A": "1", "B": {"secret": "b"}}, "secrets": {"b": {"source": "/b"}},
            "networks": [{"mode": "container", "name": "ekiden"}], "constraints": [["rack", "IS", "1"]],
        },
    })
}

#[test]
fn what_is_read_and_written_back_changes_only_what_the_client_has_changed() {
    let world = World::with(ours());
    let (job, now, mut expected) = (world.job("/a"), world.now.wall, ours());
    (expected["task"]["cmd"], expected["task"]["env"]) =
        (json!("new"), json!({"B": {"secret": "b"}}));

    let mut shown = metronome::job(&job, &["activeRuns", "history"], now);
    (shown["run"]["cmd"], shown["run"]["env"]) = (json!("new"), expected["task"]["env"].clone());
    assert_eq!(json!(metronome::read_job(&shown, Some(&job)).unwrap()), expected);
    let schedule =
        metronome::read_schedule(&metronome::schedules(&job, now)[0], Some(&job)).unwrap();
    assert_eq!(schedule.overlap, Some(json::Overlap::Queue));

    let mut shown = chronos::job(&Snapshot::default(), &job);
    (shown["command"], shown["environmentVariables"]) = (json!("new"), json!([]));
    assert_eq!(json!(chronos::read_job(&shown, Some(&job), now).unwrap()), expected);
}

#[test]
fn a_job_of_metronome_comes_back_as_it_was_sent() {
    let posted = json!({"id": "prod.report", "description": "d", "labels": {"a": "b"}, "run": {
        "cmd": "x", "cpus": 0.5, "mem": 32.0, "disk": 0.0, "user": "ann", "env": {"A": "1"}, "maxLaunchDelay": 60,
        "ucr": {"image": {"id": "i", "kind": "docker", "forcePull": true}}, "taskKillGracePeriodSeconds": 5,
        "artifacts": [{"uri": "http://127.0.0.1/a", "extract": false, "executable": true, "cache": false}],
        "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RO"}],
        "placement": {"constraints": [{"attribute": "rack", "operator": "EQ", "value": "r-2"}]},
        "restart": {"policy": "ON_FAILURE", "activeDeadlineSeconds": 120},
    }});
    let job = World::with(json!(metronome::read_job(&posted, None).unwrap())).job("/prod/report");
    assert_eq!(metronome::job(&job, &[], Timestamp::default()), posted);
    assert_eq!([1, 3, 99].map(|it| job.definition.retry_delay(it)), [1, 4, 60].map(Some));
}

#[test]
fn the_schedules_of_chronos_keep_their_meaning() {
    let now = World::with(json!({})).now.wall;
    for (schedule, zone, next, shown) in [
        (
            "R5/2030-01-01T00:00:00Z/PT1H",
            "",
            Some("2030-01-01T00:00:00"),
            "R5/2030-01-01T00:00:00Z/PT1H",
        ),
        (
            "R/2014-03-08T20:00:00.000Z/P1D",
            "GMT+8",
            Some("2027-01-01T00:00:20"),
            "R/2014-03-08T20:00:00+08:00/P1D",
        ),
        ("R//PT10S", "", Some("2027-01-01T00:00:20"), "R/2027-01-01T00:00:20Z/PT10S"),
        ("", "", Some("2027-01-01T00:00:20"), "R1/2027-01-01T00:00:20Z/PT24H"),
        ("R0//PT1M", "", None, "R0/2027-01-01T00:00:20Z/PT1M"),
    ] {
        let posted = json!({"name": "My_Job.B", "command": "x", "cpus": "0.5", "async": false, "schedule": schedule, "scheduleTimeZone": zone});
        let job =
            World::with(json!(chronos::read_job(&posted, None, now).unwrap())).job("/my-job/b");
        assert_eq!(job.next_due.map(|it| it.to_string()), next.map(|it| format!("{it}.000Z")));
        let reply = chronos::job(&Snapshot::default(), &job);
        assert_eq!([&reply["schedule"], &reply["name"]], [shown, "My_Job.B"]);
    }
}

#[test]
fn what_cannot_be_done_is_refused_by_its_name() {
    let world = World::with(json!({}));
    for (member, value) in [
        ("name", json!("A")),
        ("name", json!("a/b")),
        ("executor", json!("/e")),
        ("schedule", json!("daily")),
        ("epsilon", json!("P1M")),
    ] {
        let mut posted = json!({"name": "a", "command": "x"});
        posted[member] = value;
        let text = chronos::read_job(&posted, Some(&world.job("/a")), world.now.wall)
            .unwrap_err()
            .explained();
        assert!(text.starts_with(&format!("/{member}: ")), "{text}");
    }
    let text =
        metronome::read_job(&json!({"id": "a", "run": {"cmd": "x", "cpus": 1, "mem": 8}}), None)
            .unwrap_err()
            .explained();
    assert_eq!(text, "/run/mem: must be at least 32, got 8");
}

/// The next runs of a job that is posted at 2027-01-01T00:00:20Z.
fn runs(posted: &Value) -> String {
    let now = World::with(json!({})).now.wall;
    let job = World::with(json!(read(posted, None, now).unwrap())).job("/a");
    let schedule = &job.definition.schedules[0];
    schedule.upcoming(schedule.beginning(now)).join(" ")
}

#[test]
fn metronome_needs_both_the_day_and_the_weekday() {
    for (line, first) in
        [("0 9 1-7 * 1", "2027-01-04"), ("0 9 13 * 5", "2027-08-13"), ("0 9 */2 * 2", "2027-01-05")]
    {
        let posted = json!({"id": "a", "run": {"cmd": "x", "cpus": 1, "mem": 32}, "schedules": [{"id": "s", "cron": line}]});
        assert!(runs(&posted).starts_with(first), "{line}");
        let world = World::with(json!(metronome::read_job(&posted, None).unwrap()));
        assert_eq!(metronome::schedules(&world.job("/a"), world.now.wall)[0]["cron"], line);
    }
}

#[test]
fn a_job_of_chronos_whose_start_has_passed_runs_now_and_keeps_its_count() {
    for (schedule, zone, expected) in [
        ("R1/2026-12-31T23:57:00Z/PT12H", "", "2027-01-01T00:00:20Z"),
        ("R2/2014-03-08T20:00:00Z/P1D", "", "2027-01-01T00:00:20Z 2027-01-01T20:00:00Z"),
        ("R0/2014-03-08T20:00:00Z/P1D", "", ""),
        ("R1//P", "", "2027-01-01T00:00:20Z"),
        ("R1/2030-01-01T09:00:00Z/PT0S", "JST", "2030-01-01T09:00:00+09:00"),
        ("R1/2030-01-01T09:00:00Z/P", "CST", "2030-01-01T09:00:00-06:00"),
        ("R1/2030-01-01T09:00:00Z/P", "IST", "2030-01-01T09:00:00+05:30"),
        ("R1/2030-01-01T09:00:00Z/P", "GMT+05:30", "2030-01-01T09:00:00+05:30"),
        ("R1/2030-01-01T09:00:00Z/P", "GMT+0800", "2030-01-01T09:00:00+08:00"),
    ] {
        let posted =
            json!({"name": "a", "command": "x", "schedule": schedule, "scheduleTimeZone": zone});
        assert_eq!(runs(&posted), expected, "{posted}");
    }
}

#[test]
fn what_chronos_takes_is_taken_and_what_it_ignores_is_named() {
    let external =
        json!({"name": "v", "provider": "rexray", "options": [{"key": "size", "value": 5}]});
    let mut posted = json!({
        "name": "a", "command": "sleep", "arguments": [5], "execute_now": true, "gpus": 0,
        "environmentVariables": [{"name": "N", "value": 1}], "constraints": [["rack", "GROUP_BY"]],
        "fetch": [{"uri": "http://127.0.0.1/a", "output_file": "b", "extract": "false"}],
        "container": {"image": "i", "forcePullImage": "true", "volumes": [{"containerPath": "/v", "external": external}]},
    });
    let task = |posted: &Value| {
        let job = World::with(json!(read(posted, None, Timestamp::default()).unwrap())).job("/a");
        json!(job.definition.json.task)
    };
    for (pointer, value) in [
        ("/cmd", json!("sleep 5")),
        ("/env/N", json!("1")),
        ("/fetch/0/destPath", json!("b")),
        ("/container/docker/forcePullImage", json!(true)),
        (
            "/container/volumes/0/external/options",
            json!({"dvdi/driver": "rexray", "dvdi/size": "5"}),
        ),
    ] {
        assert_eq!(task(&posted).pointer(pointer), Some(&value), "{pointer}");
    }
    let said = warnings(&posted).concat();
    assert!(["execute_now", "gpus", "GROUP_BY"].iter().all(|it| said.contains(it)), "{said}");
    posted["container"] = json!({});
    assert_eq!(task(&posted).get("container"), None);
}
