//! What clients ask for, and what is refused.

use super::*;

#[test]
fn a_wrong_definition_is_refused_with_its_path() {
    let persistent = json!({"containerPath": "d", "mode": "RW", "persistent": {"size": 1}});
    for (json, expected) in [
        (json!({"id": "/a.b"}), "/id: must be lower-case"),
        (json!({"schedule": "@daily"}), "/schedule: unknown field"),
        (json!({"schedules": [{"cron": "@daily"}, {"cron": "x"}]}), "/schedules(1)/cron: must be"),
        (json!({"retries": -2}), "/retries: must be 0 or more"),
        (json!({"deadlineSeconds": 0}), "/deadlineSeconds: must be at least 1"),
        (json!({"after": ["A"]}), "/after(0): must be"),
        (json!({"description": "x".repeat(1_000_000)}), "/: must have at most 1000000 bytes"),
        (json!({"task": {}}), "/task: must have `cmd`"),
        (json!({"task": {"cmd": "x", "mem": "1"}}), "/task/mem: must be a number"),
        (
            json!({"task": {"cmd": "x", "instances": 2}}),
            "/task/instances: is not for the task of a job",
        ),
        (
            json!({"task": {"container": {"docker": {"img": "x"}}}}),
            "/task/container/docker/img: is unknown; did you mean `image`?",
        ),
        (
            json!({"task": {"cmd": "x", "constraints": [["hostname", "UNIQUE"]]}}),
            "/task/constraints(0): must be LIKE",
        ),
        (
            json!({"task": {"cmd": "x", "container": {"type": "MESOS", "volumes": [persistent]}}}),
            "/task/container/volumes: a job has no",
        ),
    ] {
        let text = definition(json).unwrap_err().explained();
        assert!(text.starts_with(expected), "{text}");
    }
}

#[test]
fn a_refused_request_changes_nothing() {
    let mut world = World::with(json!({}));
    world.put(json!({"id": "/b", "after": ["a"]})).unwrap();
    world.run("/b").unwrap();
    let before = world.records.clone();
    assert_eq!(world.put(json!({"after": ["b"]})), Err(Refusal::Cycle(id("/a"), id("/b"))));
    assert_eq!(world.put(json!({"after": ["c"]})), Err(Refusal::ParentUnknown(id("/a"), id("/c"))));
    for schedule in [json!({"cron": "0 0 30 2 *"}), json!({"at": "2026-01-01T00:00:00Z"})] {
        assert!(matches!(
            world.put(json!({"schedules": [schedule]})),
            Err(Refusal::NeverDue { .. })
        ));
    }
    assert_eq!(world.run("/b"), Err(Refusal::Active(id("/b"), 1)));
    assert_eq!(
        world.ask(Request::Remove { job: id("/b"), stops_runs: false }),
        Err(Refusal::Active(id("/b"), 1))
    );
    assert_eq!(
        world.ask(Request::Remove { job: id("/a"), stops_runs: true }),
        Err(Refusal::Needed(id("/a"), id("/b")))
    );
    assert_eq!(world.records, before);
}

#[test]
fn a_removed_job_leaves_no_record_and_no_task() {
    let mut world = World::with(json!({"schedules": [{"every": "1s"}]}));
    world.wait(1);
    let task = world.start();
    world.ask(Request::Remove { job: id("/a"), stops_runs: true }).unwrap();
    world.wait(2);
    assert_eq!(
        (world.kills(&task), world.records.values().flat_map(|it| &it.value).count()),
        (1, 1)
    );
    world.fail_over(0);
    world.report(&task, TaskState::Running);
    assert_eq!(world.kills(&task), 1);
}

#[test]
fn a_file_whose_only_time_has_passed_can_be_deployed_again() {
    let job = |retries| json!({"schedules": [{"at": "2027-01-01T00:00:19Z"}], "retries": retries});
    let mut world = World::with(job(0));
    world.wait(100);
    world.put(job(1)).unwrap();
    world.wait(5);
    assert_eq!(world.states("/a"), [State::Waiting]);
}
