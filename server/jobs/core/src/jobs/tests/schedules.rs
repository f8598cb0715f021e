//! Which runs are made, whatever happens to the leader and the clock.

use wire::jobs::State::{Missed, Queued, Running, Skipped, Stopping, Succeeded, Waiting};

use super::*;

fn each_minute(overlap: &str) -> Value {
    json!({"schedules": [{"cron": "* * * * *", "startingDeadlineSeconds": 150}], "overlap": overlap})
}

#[test]
fn a_due_run_starts_once_wherever_the_failover_comes() {
    let mut world = World::with(each_minute("allow"));
    world.wait(39);
    world.fail_over(0);
    assert_eq!(world.states("/a"), []);
    world.wait(1);
    world.fail_over(0);
    let lost = world.launch();
    world.fail_over(1);
    assert!(world.offer(9).is_empty(), "the task may be running");
    assert!(world.calls.contains(&Call::Reconcile(vec![(lost.clone(), Some("S".into()))])));
    world.report(&lost, TaskState::Gone);
    let task = world.start();
    world.fail_over(1);
    world.report(&task, TaskState::Finished);
    world.fail_over(1);
    let job = world.job("/a");
    assert_eq!(
        (world.states("/a"), &*job.runs[&1].id, job.runs[&1].attempts[0].number),
        (vec![Succeeded], "20270101000100", 1)
    );
    assert_ne!(task, lost);
}

#[test]
fn runs_missed_in_an_outage_follow_the_starting_deadline() {
    for (overlap, expected) in [
        ("allow", [Missed, Waiting, Waiting, Waiting]),
        ("queue", [Missed, Waiting, Queued, Queued]),
        ("skip", [Missed, Skipped, Skipped, Waiting]),
    ] {
        let mut world = World::with(each_minute(overlap));
        world.fail_over(600);
        assert_eq!(
            (world.states("/a"), &*world.times()),
            (expected.into(), "0001 0008 0009 0010"),
            "{overlap}"
        );
    }
}

#[test]
fn a_year_of_seconds_is_made_up_for_with_a_hundred_runs() {
    let mut world = World::with(
        json!({"schedules": [{"every": "1s", "startingDeadlineSeconds": u32::MAX}], "overlap": "allow"}),
    );
    world.fail_over(365 * 86_400);
    let job = world.job("/a");
    assert_eq!((job.active().count(), job.runs[&101].due_at), (100, world.now.wall));
}

#[test]
fn a_run_without_room_says_why_and_is_missed_at_last() {
    let mut world = World::with(
        json!({"schedules": [{"at": "2027-01-01T00:01:00Z", "startingDeadlineSeconds": 30}], "task": {"cmd": "x", "cpus": 2}}),
    );
    world.wait(40);
    world.offer(1);
    assert_eq!(
        render::summary(&world.job("/a")).runs[0].reason.as_deref(),
        Some("No agent has enough free CPUs")
    );
    world.wait(30);
    assert_eq!((world.states("/a"), world.job("/a").next_due), (vec![Missed], None));
}

#[test]
fn each_rule_for_overlap_is_followed() {
    for (overlap, expected) in [
        ("allow", [Running, Waiting]),
        ("skip", [Running, Skipped]),
        ("queue", [Running, Queued]),
        ("replace", [Stopping, Queued]),
    ] {
        let mut world = World::with(each_minute(overlap));
        world.wait(40);
        let task = world.start();
        world.wait(60);
        assert_eq!(
            (world.states("/a"), world.kills(&task)),
            (expected.into(), usize::from(overlap == "replace"))
        );
        world.report(&task, TaskState::Killed);
        assert_eq!(world.offer(9).len(), usize::from(overlap != "skip"), "{overlap}");
    }
}

#[test]
fn a_run_is_not_skipped_for_one_that_ended_during_the_failover() {
    for (state, expected) in
        [(TaskState::Finished, [Succeeded, Waiting]), (TaskState::Running, [Running, Skipped])]
    {
        let mut world = World::with(each_minute("skip"));
        world.wait(40);
        let task = world.start();
        world.fail_over(61);
        world.report(&task, state);
        world.wait(15);
        assert_eq!(world.states("/a"), expected);
    }
}

#[test]
fn a_clock_that_jumps_doubles_no_run_and_silences_no_job() {
    let mut world = World::with(each_minute("allow"));
    world.wait(100);
    world.set_clock(-110);
    world.wait(170);
    assert_eq!(world.times(), "0001 0002 0003");
    for years in [10, -10] {
        world.set_clock(years * 365 * 86_400);
        world.wait(5);
    }
    assert_eq!(world.job("/a").next_due.unwrap().to_string(), "2027-01-01T00:04:00.000Z");
}

#[test]
fn a_pause_is_not_made_up_for_and_equal_times_share_a_run() {
    let job = |is_paused| json!({"schedules": [{"cron": "* * * * *"}, {"every": "1m"}, {"every": "1s", "enabled": false}], "paused": is_paused});
    let mut world = World::with(job(true));
    world.wait(120);
    world.put(job(false)).unwrap();
    world.wait(40);
    assert_eq!(world.times(), "0003");
}

#[test]
fn a_long_run_outlasts_all_that_were_skipped_for_it() {
    let mut world = World::with(json!({"schedules": [{"every": "1s"}]}));
    for _ in 0..60 {
        world.wait(1);
        world.finish(TaskState::Finished);
    }
    world.wait(1);
    let task = world.start();
    world.wait(100);
    world.report(&task, TaskState::Failed);
    world.fail_over(0);
    let job = world.job("/a");
    assert_eq!(
        (job.runs.len(), job.failure().unwrap().number, job.ledger.successes.count),
        (50, 61, 60)
    );
    assert_eq!(world.states("/a").iter().filter(|it| **it == Skipped).count(), 10);
}
