//! What has gone wrong for the users of Chronos, Metronome and Nomad.

use super::*;
use crate::dialect::read;

impl World {
    /// Sends a job of Chronos that is named `b`.
    fn post(&mut self, mut job: Value) {
        (job["name"], job["command"]) = (json!("b"), json!("x"));
        let old = self.core.job(&id("/b"));
        self.put(json!(read(&job, old.as_deref(), self.now.wall).unwrap())).unwrap();
    }
}

#[test]
fn a_job_that_is_changed_between_the_successes_of_its_parents_still_runs() {
    let mut world = World::with(json!({}));
    world.put(json!({"id": "/c"})).unwrap();
    world.post(json!({"parents": ["a", "c"]}));
    world.succeed("/a");
    world.post(json!({"parents": ["a", "c"], "description": "changed"}));
    world.fail_over(1);
    world.succeed("/c");
    assert_eq!(world.states("/b"), [State::Waiting]);
}

#[test]
fn a_parent_that_has_been_taken_away_is_not_waited_for() {
    let mut world = World::with(json!({}));
    world.put(json!({"id": "/c"})).unwrap();
    world.post(json!({"parents": ["a", "c"]}));
    world.post(json!({"parents": ["a"]}));
    world.succeed("/c");
    assert_eq!(world.states("/b"), []);
    world.succeed("/a");
    assert_eq!(world.states("/b"), [State::Waiting]);
}

#[test]
fn a_retry_adds_no_repetition() {
    let mut world = World::with(json!({}));
    world.post(json!({"schedule": "R1/2027-01-01T00:01:00Z/PT60S", "retries": 1}));
    for _ in 0..2 {
        world.wait(61);
        world.finish(TaskState::Failed);
    }
    world.wait(300);
    assert_eq!(world.states("/b"), [State::Failed]);
}

#[test]
fn a_run_by_hand_keeps_scheduled_ones_from_overlapping_it() {
    let mut world = World::with(json!({"schedules": [{"cron": "* * * * *"}]}));
    world.run("/a").unwrap();
    world.start();
    world.wait(60);
    assert_eq!(world.states("/a"), [State::Running, State::Skipped]);
}
