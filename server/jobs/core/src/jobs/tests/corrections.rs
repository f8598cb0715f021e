//! Runs that came too early, too often, or never.

use super::*;
use crate::dialect::read;

#[test]
fn a_success_of_an_earlier_round_starts_no_job() {
    for slow in ["b", "c"] {
        let mut world = World::with(json!({}));
        for (job, after) in [
            ("/b", json!(["a"])),
            ("/c", json!(["b"])),
            ("/fast", json!(["a"])),
            ("/last", json!([slow, "fast"])),
        ] {
            world.put(json!({"id": job, "after": after})).unwrap();
        }
        world.succeed(slow);
        world.run("/a").unwrap();
        world.fail_over(1);
        world.succeed("/fast");
        assert_eq!(world.states("/last"), []);
        world.succeed(slow);
        assert_eq!(world.states("/last"), [State::Waiting]);
    }
}

#[test]
fn a_late_job_of_chronos_runs_once_however_often_its_file_is_sent() {
    let mut world = World::with(json!({}));
    for (is_disabled, runs) in [(true, 0), (false, 1), (false, 1), (true, 1), (false, 1)] {
        let posted = json!({"name": "b", "command": "x", "schedule": "R1/2014-03-08T20:00:00.000Z/PT12H", "epsilon": "PT12H", "disabled": is_disabled});
        let old = world.core.job(&id("/b"));
        world.put(json!(read(&posted, old.as_deref(), world.now.wall).unwrap())).unwrap();
        world.wait(2);
        assert_eq!(world.states("/b"), vec![State::Waiting; runs]);
    }
}

#[test]
fn a_time_that_has_passed_counts_for_its_starting_deadline() {
    let mut world = World::with(
        json!({"schedules": [{"at": "2026-12-31T23:57Z", "startingDeadlineSeconds": 600}]}),
    );
    world.wait(1);
    assert_eq!(world.states("/a"), [State::Waiting]);
}

#[test]
fn a_rescheduled_job_is_marked_until_it_is_stored_again() {
    let mut world = World::with(json!({"schedules": [{"cron": "0 3 */1 * 3"}]}));
    let definition = Definition::clone(&world.job("/a").definition);
    let marked = Record::of(&Definition { is_rescheduled: true, ..definition }).put();
    world.records.insert(marked.path.clone(), marked);
    world.fail_over(1);
    let job = world.job("/a");
    assert!(job.definition.is_rescheduled());

    world.put(json!(job.definition.json)).unwrap();
    world.fail_over(1);
    assert!(!world.job("/a").definition.is_rescheduled());
}

#[test]
fn a_job_has_no_own_copies() {
    let parse = |path: &str| {
        let volumes = json!([{"containerPath": "/data", "hostPath": path, "mode": "RW"}]);
        let task = json!({"container": {"docker": {"image": "x"}, "volumes": volumes}});
        Definition::of_client(serde_json::from_value(json!({"id": "/a", "task": task})).unwrap())
    };
    assert!(parse("copy:x").is_none() && parse("./copy:x").is_some());
}
