//! Logs what happens to each app, one line per event. The log is meant for operators.
//!
//! The lines are derived from Marathon's events. Marathon publishes an event only after it has stored the change that
//! the event describes.

use std::collections::{BTreeMap, BTreeSet};

use marathon_core::deployment::ActionKind;
use marathon_core::instance::Condition;
use model::{TaskId, identity};
use tracing::{info, warn};
use wire::marathon::{DeploymentPlan, Event, InstanceChanged, StatusUpdate};

/// Maximum number of apps to name in one line; any further apps are only counted.
const MAX_NAMED: usize = 5;

/// Logs an event, unless it is of a kind that is not logged.
pub(super) fn log(event: &Event) {
    let Some(Line { app, deployment, is_trouble, text }) = line(event) else { return };
    if is_trouble {
        warn!(app.id = app, deployment.id = deployment, "{text}");
    } else {
        info!(app.id = app, deployment.id = deployment, "{text}");
    }
}

/// A log line, with the ids that operators search for.
#[derive(Debug, Default)]
struct Line<'a> {
    app: Option<&'a str>,
    deployment: Option<&'a str>,
    is_trouble: bool,
    text: String,
}

fn line(event: &Event) -> Option<Line<'_>> {
    match event {
        Event::DeploymentInfo(started)
            if started.plan.steps.first() == Some(&started.current_step) =>
        {
            let id = &started.plan.id;
            let text = format!("deployment {id} has started: {}", changes_of(&started.plan));
            Some(Line { deployment: Some(id), text, ..Line::default() })
        }
        Event::DeploymentSuccess(done) if !done.plan.steps.is_empty() => {
            let id = &done.id;
            let actions = done.plan.steps.iter().flat_map(|step| &step.actions);
            let apps = actions.map(wire::marathon::Action::id).collect();
            let text = format!("deployment {id} is complete: {}", named(&apps));
            Some(Line { deployment: Some(id), text, ..Line::default() })
        }
        Event::DeploymentFailed(failed) => {
            let (id, reason) = (&failed.id, &failed.reason);
            let text = format!("deployment {id} has failed: {reason}");
            Some(Line { deployment: Some(id), text, ..Line::default() })
        }
        Event::InstanceChanged(changed) => of_instance(changed),
        Event::StatusUpdate(update) => of_task(update),
        Event::UnhealthyInstanceKill(kill) => {
            let (task, host, reason) = (&kill.task_id, &kill.host, &kill.reason);
            let text = format!(
                "task {task} on {host} is being killed because its health check failed: {reason}"
            );
            Some(Line { app: Some(&kill.app_id), is_trouble: true, text, ..Line::default() })
        }
        _ => None,
    }
}

fn of_instance(changed: &InstanceChanged) -> Option<Line<'_>> {
    let is = |condition: Condition| changed.condition == condition.name();
    let (id, host) = (&changed.instance_id, changed.host.as_deref().unwrap_or("no agent"));
    let text = if is(Condition::Provisioned) {
        format!("instance {id} is launched on {host}")
    } else if is(Condition::Unreachable) {
        format!("instance {id} on {host} is unreachable")
    } else if is(Condition::UnreachableInactive) {
        format!("instance {id} on {host} has been unreachable for too long and is being replaced")
    } else if is(Condition::Killed) {
        format!("instance {id} on {host} was killed")
    } else if is(Condition::Finished) {
        format!("instance {id} on {host} has finished")
    } else {
        return None;
    };
    let is_trouble = is(Condition::Unreachable) || is(Condition::UnreachableInactive);
    Some(Line { app: Some(&changed.run_spec_id), is_trouble, text, ..Line::default() })
}

/// Builds the log line for a task that has failed or is running. For a failed task, the line gives the reason. For a
/// running task, it says which earlier run of the same instance the task replaces, if any. Only status updates contain
/// these details.
fn of_task(update: &StatusUpdate) -> Option<Line<'_>> {
    let (task, state, host) = (&update.task_id, &update.task_status, &update.host);
    let is_trouble = is_failure(state);
    let text = if is_trouble {
        let reason = if update.message.is_empty() { "no reason given" } else { &update.message };
        format!("task {task} on {host} failed ({state}): {reason}")
    } else if state == "TASK_RUNNING" {
        match TaskId::named(task).and_then(|task| identity::instance_of(&task)) {
            Some((_, run @ 2..)) => {
                format!("task {task} is running on {host} and replaces run {}", run - 1)
            }
            _ => format!("task {task} is running on {host}"),
        }
    } else {
        return None;
    };
    Some(Line { app: Some(&update.app_id), is_trouble, text, ..Line::default() })
}

fn is_failure(state: &str) -> bool {
    matches!(
        state,
        "TASK_FAILED"
            | "TASK_ERROR"
            | "TASK_LOST"
            | "TASK_DROPPED"
            | "TASK_GONE"
            | "TASK_GONE_BY_OPERATOR"
    )
}

/// Summarizes a deployment plan, such as `creates /a, /b and 3 more; restarts /c`.
fn changes_of(plan: &DeploymentPlan) -> String {
    const VERBS: [(ActionKind, &str); 4] = [
        (ActionKind::Start, "creates"),
        (ActionKind::Stop, "deletes"),
        (ActionKind::Restart, "restarts"),
        (ActionKind::Scale, "scales"),
    ];
    // Several steps can name the same app; for example, a new app is first created and then scaled.
    let mut verb_of: BTreeMap<&str, usize> = BTreeMap::new();
    for action in plan.steps.iter().flat_map(|step| &step.actions) {
        let name = action.action.replace("Pod", "Application");
        let verb = VERBS.iter().position(|(kind, _)| kind.name() == name);
        let verb = verb.unwrap_or(VERBS.len() - 1);
        let known = verb_of.entry(action.id()).or_insert(verb);
        *known = verb.min(*known);
    }
    let of_verb = |(index, (_, verb)): (usize, &(ActionKind, &str))| {
        let matching = verb_of.iter().filter(|(_, found)| **found == index);
        let apps: BTreeSet<&str> = matching.map(|(app, _)| *app).collect();
        (!apps.is_empty()).then(|| format!("{verb} {}", named(&apps)))
    };
    VERBS.iter().enumerate().filter_map(of_verb).collect::<Vec<_>>().join("; ")
}

/// Formats an abbreviated list of apps, such as `/a, /b and 3 more`.
fn named(apps: &BTreeSet<&str>) -> String {
    let named = apps.iter().take(MAX_NAMED).copied().collect::<Vec<_>>().join(", ");
    match apps.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use wire::marathon::{Action, DeploymentInfo, DeploymentStep, DeploymentSuccess};

    use super::*;

    fn step(kind: ActionKind, apps: std::ops::Range<usize>) -> DeploymentStep {
        let action = |number| Action {
            action: kind.name().to_owned(),
            app: format!("/{number}"),
            pod: String::new(),
        };
        DeploymentStep { actions: apps.map(action).collect() }
    }

    fn log_text(event: &Event) -> Option<String> {
        line(event).map(|line| line.text)
    }

    #[test]
    fn deployment_lines_name_the_actions_and_their_apps() {
        let log_start = |steps: Vec<DeploymentStep>, current: usize| {
            let current_step = steps[current].clone();
            let plan = DeploymentPlan {
                id: "d".to_owned(),
                steps: steps.into(),
                ..DeploymentPlan::default()
            };
            log_text(&Event::DeploymentInfo(DeploymentInfo {
                plan,
                current_step,
                ..Default::default()
            }))
        };
        let creation = vec![step(ActionKind::Start, 0..1), step(ActionKind::Scale, 0..1)];
        assert_eq!(log_start(creation.clone(), 0).unwrap(), "deployment d has started: creates /0");
        assert_eq!(log_start(creation, 1), None, "only the first step logs the start");
        let mixed = vec![step(ActionKind::Restart, 0..8), step(ActionKind::Stop, 8..9)];
        assert_eq!(
            log_start(mixed.clone(), 0).unwrap(),
            "deployment d has started: deletes /8; restarts /0, /1, /2, /3, /4 and 3 more"
        );
        let plan = DeploymentPlan { steps: mixed.into(), ..DeploymentPlan::default() };
        let done = DeploymentSuccess { id: "d".to_owned(), plan, ..Default::default() };
        assert_eq!(
            log_text(&Event::DeploymentSuccess(done)).unwrap(),
            "deployment d is complete: /0, /1, /2, /3, /4 and 4 more"
        );
    }

    #[test]
    fn launch_failure_and_replacement_of_an_instance_are_logged() {
        let changed = |condition: Condition| {
            log_text(&Event::InstanceChanged(InstanceChanged {
                instance_id: "a.instance-1".to_owned(),
                condition: condition.name().to_owned(),
                host: Some("h".to_owned()),
                ..InstanceChanged::default()
            }))
        };
        let update = |run: u32, state: &str, message: &str| {
            log_text(&Event::StatusUpdate(StatusUpdate {
                task_id: format!("a.instance-1._app.{run}"),
                task_status: state.to_owned(),
                message: message.to_owned(),
                host: "h".to_owned(),
                ..StatusUpdate::default()
            }))
        };
        let story = [
            changed(Condition::Scheduled),
            changed(Condition::Provisioned),
            update(1, "TASK_STARTING", ""),
            update(1, "TASK_RUNNING", ""),
            changed(Condition::Running),
            update(1, "TASK_FAILED", "exited with status 3"),
            changed(Condition::Failed),
            update(2, "TASK_RUNNING", ""),
        ];
        assert_eq!(
            story.into_iter().flatten().collect::<Vec<_>>(),
            [
                "instance a.instance-1 is launched on h",
                "task a.instance-1._app.1 is running on h",
                "task a.instance-1._app.1 on h failed (TASK_FAILED): exited with status 3",
                "task a.instance-1._app.2 is running on h and replaces run 1",
            ]
        );
    }
}
