//! Table-driven tests of the instance state machine: the effect of each Mesos task state on each instance condition.

use std::sync::Arc;

use model::{AgentId, TaskId, TaskState};
use serde_json::json;

use super::world::{World, app, id, update, world};
use crate::command::StatusUpdate;
use crate::effect::{Call, Effect};
use crate::instance::{Condition, Goal};
use crate::{Command, records};

/// The table's columns: a heading for each Mesos task state. TASK_LOST has one column per kind of reason.
const REPORTS: [(&str, TaskState, Option<&str>); 16] = [
    ("STAG", TaskState::Staging, None),
    ("STAR", TaskState::Starting, None),
    ("RUNN", TaskState::Running, None),
    ("KILL", TaskState::Killing, None),
    ("UNRE", TaskState::Unreachable, None),
    ("FINI", TaskState::Finished, None),
    ("KILD", TaskState::Killed, None),
    ("FAIL", TaskState::Failed, None),
    ("ERRO", TaskState::Error, None),
    ("LOST", TaskState::Lost, Some("REASON_CONTAINER_PREEMPTED")),
    ("LOSA", TaskState::Lost, Some("REASON_AGENT_REMOVED")),
    ("LOSU", TaskState::Lost, Some("REASON_TASK_UNKNOWN")),
    ("DROP", TaskState::Dropped, None),
    ("GONE", TaskState::Gone, None),
    ("GOPE", TaskState::GoneByOperator, None),
    ("UNKN", TaskState::Unknown, None),
];

/// Every condition that an instance with a task can have, and its name in the tables.
const CONDITIONS: [(Condition, &str); 14] = [
    (Condition::Provisioned, "Prov"),
    (Condition::Staging, "Stag"),
    (Condition::Starting, "Star"),
    (Condition::Running, "Runn"),
    (Condition::Killing, "Kill"),
    (Condition::Unreachable, "Unre"),
    (Condition::UnreachableInactive, "Inac"),
    (Condition::Finished, "Fini"),
    (Condition::Killed, "Kild"),
    (Condition::Failed, "Fail"),
    (Condition::Error, "Erro"),
    (Condition::Gone, "Gone"),
    (Condition::Dropped, "Drop"),
    (Condition::Unknown, "Unkn"),
];

/// Expected transitions for instances whose goal is to keep running. Each row is the current condition, and each column
/// is the reported task state. A dot means no change. An inactive instance is removed (`gone`) when its task ends,
/// because the instance has already been replaced.
const WANTED: &str = "
known STAG STAR RUNN KILL UNRE FINI KILD FAIL ERRO LOST LOSA LOSU DROP GONE GOPE UNKN
Prov  Stag Star Runn Kill Unre Fini Kild Fail Erro Gone Unre Unkn Drop Gone Gone Unkn
Stag  .    Star Runn Kill Unre Fini Kild Fail Erro Gone Unre Unkn Drop Gone Gone Unkn
Star  .    .    Runn Kill Unre Fini Kild Fail Erro Gone Unre Unkn Drop Gone Gone Unkn
Runn  .    .    .    Kill Unre Fini Kild Fail Erro Gone Unre Unkn Drop Gone Gone Unkn
Kill  .    .    .    .    Unre Fini Kild Fail Erro Gone Unre Unkn Drop Gone Gone Unkn
Unre  Stag Star Runn Kill .    Fini Kild Fail Erro Gone .    Unkn Drop Gone Gone Unkn
Inac  Stag Star Runn Kill .    gone gone gone gone gone .    gone gone gone gone gone
Fini  .    .    .    .    .    .    .    .    .    .    .    .    .    .    .    .
Kild  .    .    .    .    .    .    .    .    .    .    .    .    .    .    .    .
Fail  .    .    .    .    .    .    .    .    .    .    .    .    .    .    .    .
Erro  .    .    .    .    .    .    .    .    .    .    .    .    .    .    .    .
Gone  Stag Star Runn Kill .    .    .    .    .    .    .    .    .    .    .    .
Drop  Stag Star Runn Kill .    .    .    .    .    .    .    .    .    .    .    .
Unkn  Stag Star Runn Kill .    .    .    .    .    .    .    .    .    .    .    .
";

/// Expected transitions for decommissioned instances: live instances are killed, and the rest are removed.
const UNWANTED: &str = "
known STAG STAR RUNN KILL UNRE FINI KILD FAIL ERRO LOST LOSA LOSU DROP GONE GOPE UNKN
Prov  Stag Star Runn Kill gone gone gone gone gone gone gone gone gone gone gone gone
Stag  .    Star Runn Kill gone gone gone gone gone gone gone gone gone gone gone gone
Star  .    .    Runn Kill gone gone gone gone gone gone gone gone gone gone gone gone
Runn  .    .    .    Kill gone gone gone gone gone gone gone gone gone gone gone gone
Kill  .    .    .    .    gone gone gone gone gone gone gone gone gone gone gone gone
";

const NEVER_REPLACE: &str = "disabled";

/// A test world recovered from records in which the only instance of `/nginx` has the given condition and goal.
fn world_in(condition: Condition, goal: Goal) -> (World, TaskId) {
    let mut world = world(1);
    world.holds_tasks = true;
    world.create(app("/nginx", 1, json!({"unreachableStrategy": NEVER_REPLACE}))).unwrap();
    world.settle();
    let mut instance = (*world.instances("/nginx")[0]).clone();
    (instance.condition, instance.goal) = (condition, goal);
    let write = records::put_instance(&instance);
    world.records.insert(write.path, write.value.unwrap());
    world.restart();
    world.calls.clear();
    (world, instance.run.unwrap().lead().clone())
}

fn status(task: &TaskId, state: TaskState, reason: Option<&str>) -> StatusUpdate {
    let base = update(task, &AgentId::from("S0"), state);
    StatusUpdate { reason: reason.map(str::to_owned), uuid: Some(Arc::from([7; 8])), ..base }
}

/// Formats the condition of the task's instance as a table cell. The cell is `.` if the condition is still `known`, and
/// `gone` if the instance has been removed.
fn cell(world: &World, task: &TaskId, known: Condition) -> &'static str {
    let snapshot = world.core.snapshot();
    let Some(instance) = snapshot.instance_of_task(task) else { return "gone" };
    let name = |(condition, _): &&(Condition, &str)| *condition == instance.condition;
    if instance.condition == known { "." } else { CONDITIONS.iter().find(name).unwrap().1 }
}

fn table(goal: Goal, conditions: &[(Condition, &str)]) -> String {
    let mut lines = vec![format!("{:<6}{}", "known", REPORTS.map(|(name, _, _)| name).join(" "))];
    for (known, name) in conditions {
        let cells = REPORTS.map(|(_, state, reason)| {
            let (mut world, task) = world_in(*known, goal);
            world.send(Command::StatusUpdate(status(&task, state, reason)));
            let acknowledged =
                world.calls.iter().any(|call| matches!(call, Call::Acknowledge { .. }));
            assert!(acknowledged, "{name} {state:?}");
            cell(&world, &task, *known)
        });
        let cells: Vec<String> = cells.iter().map(|cell| format!("{cell:<4}")).collect();
        lines.push(format!("{name:<6}{}", cells.join(" ")).trim_end().to_owned());
    }
    format!("\n{}\n", lines.join("\n"))
}

#[test]
fn transitions_of_an_instance_that_should_run_match_the_table() {
    let table = table(Goal::Running, &CONDITIONS);
    assert!(table == WANTED, "{table}");
}

#[test]
fn transitions_of_a_decommissioned_instance_match_the_table() {
    let live = &CONDITIONS[..5];
    let table = table(Goal::Decommissioned, live);
    assert!(table == UNWANTED, "{table}");
}

#[test]
fn a_decommissioned_task_is_killed_in_every_live_state() {
    for (_, state, reason) in &REPORTS[..4] {
        let (mut world, task) = world_in(Condition::Provisioned, Goal::Decommissioned);
        world.send(Command::StatusUpdate(status(&task, *state, *reason)));
        // The core sent the first kill request when it subscribed. Advance the clock so that it retries that unanswered
        // request.
        world.now = world.now + std::time::Duration::from_secs(30);
        world.send(Command::Tick);
        let kills = world.calls.iter().filter(|call| matches!(call, Call::Kill { .. })).count();
        assert_eq!(kills, 1, "{state:?}");
    }
}

/// Checks which terminal task states delay the next launch, and which are recorded as the app's last failure.
#[test]
fn terminal_states_cause_back_off_and_count_as_failures_as_in_marathon() {
    let mut delaying = Vec::new();
    let mut failures = Vec::new();
    for (name, state, reason) in REPORTS {
        let (mut world, task) = world_in(Condition::Running, Goal::Running);
        let effects = world.send(Command::StatusUpdate(status(&task, state, reason)));
        let snapshot = world.core.snapshot();
        let queued = snapshot.queue.get(&id("/nginx"));
        if queued.is_some_and(|entry| entry.delayed_until.is_some()) {
            delaying.push(name);
        }
        let failure = &snapshot.apps[&id("/nginx")].last_failure;
        if failure.as_ref().is_some_and(|failure| failure.state == state) {
            failures.push(name);
        }
        let is_stored = effects.iter().any(
            |effect| matches!(effect, Effect::Persist(write) if write.path.contains("/instances/")),
        );
        let waits = snapshot.instances_of(&id("/nginx")).any(|i| i.waits_for_launch());
        assert_eq!(
            is_stored, waits,
            "{name}: a terminal state is stored before it is acknowledged"
        );
    }
    assert_eq!(delaying, ["FINI", "FAIL", "ERRO", "LOST", "DROP", "GONE", "GOPE"]);
    assert_eq!(failures, ["FAIL", "ERRO", "LOST", "LOSU", "DROP", "GONE", "GOPE", "UNKN"]);
}

#[test]
fn a_launch_lost_in_transit_or_a_lost_agent_causes_no_back_off() {
    for (state, reason, known, delays) in [
        (TaskState::Dropped, "REASON_INVALID_OFFERS", Condition::Provisioned, false),
        (TaskState::Lost, "REASON_INVALID_OFFERS", Condition::Provisioned, false),
        (TaskState::Dropped, "REASON_SLAVE_DISCONNECTED", Condition::Provisioned, false),
        (TaskState::Dropped, "REASON_AGENT_REMOVED", Condition::Provisioned, false),
        (TaskState::Gone, "REASON_RECONCILIATION", Condition::Provisioned, false),
        (TaskState::Gone, "REASON_RECONCILIATION", Condition::Running, false),
        (TaskState::Dropped, "REASON_AGENT_REMOVED", Condition::Staging, false),
        (TaskState::Gone, "REASON_EXECUTOR_REREGISTRATION_TIMEOUT", Condition::Running, true),
        (TaskState::Error, "REASON_TASK_INVALID", Condition::Provisioned, true),
    ] {
        let (mut world, task) = world_in(known, Goal::Running);
        world.send(Command::StatusUpdate(status(&task, state, Some(reason))));
        let entry = world.core.snapshot().queue[&id("/nginx")].clone();
        assert_eq!(entry.delayed_until.is_some(), delays, "{state:?} {reason} {known:?}");
    }
}

#[test]
fn a_task_presumed_dead_is_reinstated_when_it_reappears() {
    let (mut world, task) = world_in(Condition::Unknown, Goal::Running);
    world.send(Command::StatusUpdate(status(&task, TaskState::Running, None)));
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
    world.set_state(&task, TaskState::Running);
    world.advance(std::time::Duration::from_secs(60));
    assert_eq!(world.live_tasks(), [task], "it is not launched a second time");
}

#[test]
fn a_task_of_an_earlier_run_is_killed() {
    let (mut world, task) = world_in(Condition::Failed, Goal::Running);
    world.tasks.remove(&task);
    world.holds_tasks = false;
    world.advance(std::time::Duration::from_secs(5));
    assert_eq!(world.instances("/nginx")[0].incarnation, 2);
    world.calls.clear();
    world.send(Command::StatusUpdate(status(&task, TaskState::Running, None)));
    let agent = Some(AgentId::from("S0"));
    assert!(world.calls.contains(&Call::Kill { task, agent }), "{:?}", world.calls);
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
}

#[test]
fn staging_progress_is_kept_in_memory_until_the_task_starts() {
    let (mut world, run) = world_in(Condition::Provisioned, Goal::Running);
    let staging_progress = |world: &World| {
        world.instances("/nginx")[0].run.as_ref().unwrap().tasks[0]
            .staging_progress()
            .map(str::to_owned)
    };
    let report = |world: &mut World, state, reason, text: &str| {
        let update = StatusUpdate { message: Some(text.to_owned()), ..status(&run, state, reason) };
        world.send(Command::StatusUpdate(update))
    };
    report(&mut world, TaskState::Staging, None, "1 of 3 layers");
    assert_eq!(staging_progress(&world).as_deref(), Some("1 of 3 layers"));
    let effects = report(&mut world, TaskState::Staging, None, "2 of 3 layers");
    assert_eq!(staging_progress(&world).as_deref(), Some("2 of 3 layers"));
    assert!(!effects.iter().any(|effect| matches!(effect, Effect::Persist(_))), "{effects:?}");
    report(&mut world, TaskState::Staging, Some("REASON_RECONCILIATION"), "Reconciliation");
    assert_eq!(staging_progress(&world).as_deref(), Some("2 of 3 layers"));
    report(&mut world, TaskState::Starting, None, "");
    assert_eq!(staging_progress(&world), None);
}
