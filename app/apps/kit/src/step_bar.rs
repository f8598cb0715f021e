//! Shows a deployment as a progress bar with one segment per step.

use console_data::{ActionRow, DeploymentRow};
use kit::boot::Boot;
use leptos::prelude::*;

use crate::i18n::phrases;

/// The display state of one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepState {
    /// The step is complete.
    Done,
    /// The step is in progress. Holds the percentage complete.
    Current(u32),
    /// The step is blocked. Holds the percentage complete.
    Stuck(u32),
    /// The step has not started.
    Ahead,
}

/// The progress bar segments for a deployment, one per step.
pub fn step_states(deployment: &DeploymentRow) -> Vec<StepState> {
    let current = deployment.current_step as usize;
    let state = |(index, actions): (usize, &Vec<ActionRow>)| match (index + 1).cmp(&current) {
        std::cmp::Ordering::Less => StepState::Done,
        std::cmp::Ordering::Greater => StepState::Ahead,
        std::cmp::Ordering::Equal if deployment.stuck.is_empty() => {
            StepState::Current(percent(actions))
        }
        std::cmp::Ordering::Equal => StepState::Stuck(percent(actions)),
    };
    deployment.steps.iter().enumerate().map(state).collect()
}

/// The steps that the bar shows. Creating an app takes no time and starts nothing, so it would only make an app that
/// has never run look half done.
fn segments(deployment: &DeploymentRow) -> Vec<StepState> {
    let only_creates = |step: &[ActionRow]| step.iter().all(|it| it.action == "StartApplication");
    let steps = step_states(deployment).into_iter().zip(&deployment.steps);
    let shown = steps.filter(|(state, step)| *state != StepState::Done || !only_creates(step));
    shown.map(|(state, _)| state).collect()
}

/// A step's progress in percent, based on how many instances have reached their target.
fn percent(actions: &[ActionRow]) -> u32 {
    let (mut done, mut total) = (0, 0);
    for action in actions {
        let (from, to) = action.instances;
        // When instances are replaced, progress counts only the new instances and ignores any old ones still running.
        let is_replacement = from == to || action.action == "RestartApplication";
        let from = if is_replacement { 0 } else { from };
        let distance = from.abs_diff(to);
        let remaining = action.ready.abs_diff(to).min(distance);
        total += distance;
        done += distance - remaining;
    }
    (100 * done).checked_div(total).unwrap_or(0)
}

/// The progress bar.
#[component]
pub fn StepBar(deployment: Memo<DeploymentRow>) -> impl IntoView {
    let lang = Boot::here().lang;
    let label = move || {
        deployment.with(|row| {
            let percent = step_states(row).into_iter().find_map(|state| match state {
                StepState::Current(percent) | StepState::Stuck(percent) => Some(percent),
                StepState::Done | StepState::Ahead => None,
            });
            let steps = u32::try_from(row.steps.len()).unwrap_or(u32::MAX);
            phrases::progress_label(lang, row.current_step, steps, percent.unwrap_or(0))
        })
    };
    let bar = move || {
        let segments = deployment.with(segments).into_iter().map(|state| {
            let (class, percent) = match state {
                StepState::Done => ("done", 100),
                StepState::Current(percent) => ("cur", percent),
                StepState::Stuck(percent) => ("stuck", percent),
                StepState::Ahead => ("", 0),
            };
            view! { <i class=class style=format!("--v:{}%", percent.max(2))></i> }
        });
        segments.collect_view()
    };
    view! { <div class="legs" role="img" aria-label=label>{bar}</div> }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn action(from: u32, to: u32, ready: u32) -> ActionRow {
        ActionRow { instances: (from, to), ready, ..ActionRow::default() }
    }

    #[test]
    fn steps_are_shown_as_done_current_stuck_or_ahead() {
        let mut deployment = DeploymentRow {
            steps: vec![vec![action(0, 0, 1)], vec![action(0, 2, 1)], vec![action(1, 0, 1)]],
            current_step: 2,
            ..DeploymentRow::default()
        };
        assert_eq!(
            step_states(&deployment),
            [StepState::Done, StepState::Current(50), StepState::Ahead]
        );
        deployment.stuck = vec!["/a".to_owned()];
        assert_eq!(step_states(&deployment)[1], StepState::Stuck(50));
    }

    #[test]
    fn an_app_that_has_never_started_has_an_empty_bar() {
        let create = ActionRow { action: "StartApplication".to_owned(), ..ActionRow::default() };
        let deployment = DeploymentRow {
            steps: vec![vec![create], vec![action(0, 2, 0)]],
            current_step: 2,
            ..DeploymentRow::default()
        };
        assert_eq!(segments(&deployment), [StepState::Current(0)]);
    }

    #[test]
    fn a_restart_counts_new_instances_and_not_the_old_ones() {
        assert_eq!(percent(&[action(3, 3, 0)]), 0);
        assert_eq!(percent(&[action(3, 3, 1)]), 33);
        assert_eq!(percent(&[action(3, 3, 3)]), 100);
    }

    #[test]
    fn scaling_progress_counts_only_added_or_removed_instances() {
        assert_eq!(percent(&[action(4, 2, 3)]), 50);
        assert_eq!(percent(&[action(2, 4, 2)]), 0);
        assert_eq!(percent(&[]), 0);
    }
}
