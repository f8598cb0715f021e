//! Turns the causes of ended tasks and failed changes into those of concerns.

use console_data::with_short_digests;
use model::TaskState;
use model::cause::EndCause;
use model::content::IMAGE_HOST;
use wire::attention::{Cause, Fix};
use wire::changes::{Failure, FailureKind};

/// `None` if the task did not fail by itself, but was lost with its machine. `limit` is its memory limit in MiB.
pub fn cause(end: &EndCause, limit: Option<f64>) -> Option<Cause> {
    Some(match end {
        EndCause::Exited(0) => Cause::EndedWithZero,
        EndCause::Exited(status) => Cause::ExitStatus { status: *status },
        EndCause::Signaled(signal) => Cause::Signal { signal: signal.clone() },
        EndCause::OutOfMemory => Cause::OutOfMemory { limit },
        EndCause::ImageNotFound(it) => Cause::ImageNotFound { image: with_short_digests(it) },
        EndCause::PullFailed(it) => Cause::PullFailed { image: with_short_digests(it) },
        EndCause::FetchFailed(it) => Cause::FetchFailed { uri: with_short_digests(it) },
        EndCause::LaunchFailed => Cause::LaunchFailed,
        EndCause::Unhealthy(finding) => failing_check(finding),
        EndCause::TimedOut => Cause::TimedOut,
        EndCause::MachineLost => return None,
        EndCause::Other => Cause::Failed,
    })
}

/// The same cause, or what the task's `message` makes of it.
pub(super) fn refined(cause: Cause, message: &str) -> Cause {
    match cause {
        Cause::PullFailed { image } if model::cause::is_rate_limit(message) => {
            Cause::PullLimited { image }
        }
        other => other,
    }
}

/// A pin outlives its image where a registry deletes those without a tag.
pub(super) fn cure_for_image(cause: &Cause) -> Option<Fix> {
    let command = match cause {
        Cause::PullLimited { .. } => "sudo docker login  # on each agent, or use a mirror",
        Cause::ImageNotFound { image } if image.contains('@') && !image.starts_with(IMAGE_HOST) => {
            "ekiden deploy --pull"
        }
        _ => return None,
    };
    Some(Fix::Run { command: command.to_owned() })
}

/// The state to show for a task of the history, and its cause. `named` is missing in the records of earlier versions.
pub fn recorded(
    named: Option<&str>,
    state: &str,
    message: Option<&str>,
) -> (String, Option<Cause>) {
    let end = EndCause::recorded(named, state, message.unwrap_or_default());
    let shown = end.as_ref().zip(TaskState::from_name(state)).map(|(end, it)| end.shown_state(it));
    (shown.map_or(state, |it| it.name()).to_owned(), end.and_then(|it| cause(&it, None)))
}

/// Why the task has ended that has made a change fail, if that is recorded.
pub fn of_task_in(failure: &Failure) -> Option<Cause> {
    cause(&EndCause::parse(failure.task_cause.as_ref()?)?, None)
}

/// Why a change was rolled back; `None` if its instances were not ready in time.
pub(super) fn of_change(failure: Option<&Failure>) -> Option<Cause> {
    match failure.map(|it| it.kind) {
        Some(FailureKind::NotReady) => None,
        Some(FailureKind::Unhealthy) => failure.and_then(of_task_in).or(Some(failing_check(""))),
        _ => failure.and_then(of_task_in).or(Some(Cause::Failed)),
    }
}

fn failing_check(finding: &str) -> Cause {
    Cause::CheckFailing { check: None, finding: finding.to_owned(), instances: 0 }
}

/// Whether a task with this cause has run. If not, its sandbox only repeats the message.
pub fn has_run(cause: &Cause) -> bool {
    match cause {
        Cause::RolledBack { because } => because.as_deref().is_some_and(has_run),
        Cause::CheckFailing { instances, .. } => *instances == 0,
        cause => matches!(
            cause,
            Cause::OutOfMemory { .. }
                | Cause::ExitStatus { .. }
                | Cause::Signal { .. }
                | Cause::EndedWithZero
                | Cause::TimedOut
                | Cause::Failed
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_limit_and_a_pin_that_its_registry_has_dropped_get_their_cures() {
        let cure = |end: fn(String) -> EndCause, name: &str, message| {
            let image = format!("{name}@sha256:{}", "1".repeat(64));
            match cure_for_image(&refined(cause(&end(image), None).unwrap(), message)) {
                Some(Fix::Run { command }) => command,
                _ => String::new(),
            }
        };
        for message in [
            "toomanyrequests: You have reached your pull rate limit",
            "unexpected status: 429 Too Many Requests",
        ] {
            assert!(cure(EndCause::PullFailed, "nginx", message).contains("docker login"));
        }
        assert_eq!(cure(EndCause::ImageNotFound, "nginx:1", ""), "ekiden deploy --pull");
        assert_eq!(
            cure(EndCause::ImageNotFound, "ekiden.invalid/a", "")
                + &cure(EndCause::PullFailed, "nginx", "EOF"),
            ""
        );
    }
}
