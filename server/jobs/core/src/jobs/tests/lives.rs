//! A run, from its launch to its end.

use wire::jobs::State::{Failed, Retrying, Running, Stopped, Succeeded, TimedOut, Waiting};

use super::*;

fn running(job: Value) -> (World, TaskId) {
    let mut world = World::with(job);
    world.run("/a").unwrap();
    let task = world.start();
    (world, task)
}

#[test]
fn retries_wait_longer_and_longer_until_none_is_left() {
    let (mut world, task) =
        running(json!({"retries": 3, "retryDelaySeconds": 4, "maxRetryDelaySeconds": 10}));
    world.report(&task, TaskState::Failed);
    for pause in [4, 8, 10] {
        world.fail_over(pause - 1);
        assert_eq!(world.states("/a"), [Retrying]);
        world.wait(1);
        world.finish(TaskState::Failed);
    }
    assert_eq!(
        (world.states("/a"), world.job("/a").failure().unwrap().attempts.len()),
        (vec![Failed], 4)
    );
    world.run("/a").unwrap();
    world.finish(TaskState::Finished);
    assert_eq!(world.job("/a").failure(), None);
}

#[test]
fn the_deadline_is_not_fooled_by_the_clock_and_its_kill_is_repeated() {
    let (mut world, task) = running(json!({"deadlineSeconds": 30, "retries": 5}));
    world.set_clock(3_600);
    world.wait(29);
    assert_eq!(world.kills(&task), 0);
    world.wait(11);
    assert_eq!(world.kills(&task), 2);
    world.fail_over(0);
    assert_eq!(world.kills(&task), 1);
    world.report(&task, TaskState::Killed);
    assert_eq!(world.states("/a"), [TimedOut]);
}

#[test]
fn a_task_that_has_run_and_is_gone_counts_as_an_attempt() {
    let (mut world, task) = running(json!({}));
    world.fail_over(0);
    world.report(&task, TaskState::Gone);
    assert_eq!(world.states("/a"), [Failed]);
}

#[test]
fn an_unreachable_agent_is_waited_for_and_its_task_killed_if_it_comes_too_late() {
    let (mut world, task) = running(json!({"retries": 1}));
    for state in [TaskState::Unreachable, TaskState::Running, TaskState::Unreachable] {
        world.report(&task, state);
        world.wait(299);
        assert_eq!(world.states("/a"), [Running]);
    }
    world.wait(11);
    let second = world.start();
    world.report(&task, TaskState::Running);
    assert_eq!(world.kills(&task), 1);

    world.report(&second, TaskState::Unreachable);
    world.ask(Request::Stop { job: id("/a"), run: None }).unwrap();
    world.wait(1);
    assert_eq!(world.states("/a"), [Stopped]);
}

#[test]
fn a_job_runs_once_all_those_before_it_have_succeeded() {
    let mut world = World::with(json!({}));
    world.put(json!({"id": "/soft", "softError": true})).unwrap();
    world.put(json!({"id": "/last", "after": ["a", "/soft"]})).unwrap();
    for (job, state, expected) in [
        ("/soft", TaskState::Failed, &[][..]),
        ("/a", TaskState::Failed, &[]),
        ("/a", TaskState::Finished, &[Waiting]),
    ] {
        world.run(job).unwrap();
        world.finish(state);
        world.fail_over(0);
        assert_eq!(world.states("/last"), expected);
    }
    world.finish(TaskState::Finished);
    world.ask(Request::MarkSucceeded { job: id("/a"), user: None }).unwrap();
    assert_eq!(world.states("/last"), [Succeeded], "/soft has to run again first");
}

#[test]
fn the_job_with_priority_gets_the_last_cpu_and_its_task_knows_its_run() {
    let (mut world, labels) = (World::with(json!({})), json!({"chronos.name": "Z"}));
    world.put(json!({"id": "/z", "highPriority": true, "labels": labels})).unwrap();
    world.run("/a").unwrap();
    world
        .ask(Request::Run { job: id("/z"), user: None, arguments: Some("--all".to_owned()) })
        .unwrap();
    let command = world.offer(1).remove(0).command.unwrap();
    assert_eq!(command.value(), "work --all");
    let all = command.environment.unwrap().variables;
    let value = |name| all.iter().find(|it| it.name == name).map_or("", |it| it.value());
    let names =
        ["EKIDEN_JOB_ID", "EKIDEN_RUN_NUMBER", "EKIDEN_RUN_DUE", "CHRONOS_JOB_NAME", "PORT0"];
    assert_eq!(names.map(value), ["/z", "1", "2027-01-01T00:00:20.000Z", "Z", ""]);
}

#[test]
fn a_teardown_fails_the_attempts_and_forgets_the_framework() {
    let (mut world, _) = running(json!({"retries": 1}));
    world.act(Jobs::removed);
    assert_eq!(
        (world.states("/a"), &world.records["/jobs/framework"].value),
        (vec![Retrying], &None)
    );
}

#[test]
fn the_agents_reason_replaces_that_of_a_reconciliation() {
    let mut world = World::with(json!({}));
    world.run("/a").unwrap();
    let (task, state) = (world.start(), TaskState::Failed);
    let answer = Update {
        task: task.clone(),
        agent: None,
        state,
        message: "Reconciliation".to_owned(),
        cause: None,
        addresses: Vec::new(),
        is_from_agent: false,
    };
    world.act(|core, cx| core.updated(cx, &answer));
    world.report(&task, state);

    let job = render::whole(&world.job("/a"));
    assert_eq!((job.runs[0].reason.as_deref(), job.failures), (Some("why"), 1));
}

#[test]
fn the_named_cause_of_an_attempt_outranks_its_message_and_outlasts_a_failover() {
    use model::cause::EndCause;
    let said = "Container exited with status 137";
    for (cause, status, reason) in [
        (EndCause::Exited(3), Some(3), said),
        (EndCause::MachineLost, None, "Its machine was lost or rebooted"),
    ] {
        let (mut world, task) = running(json!({}));
        let update = Update {
            task,
            agent: None,
            state: TaskState::Failed,
            message: said.to_owned(),
            cause: Some(cause),
            addresses: Vec::new(),
            is_from_agent: true,
        };
        world.act(|core, cx| core.updated(cx, &update));
        world.fail_over(1);
        let run = render::whole(&world.job("/a")).runs.remove(0);
        assert_eq!((run.exit_status, run.reason.as_deref()), (status, Some(reason)));
    }
}
