//! When an instance of a service has ended for good.

use model::cause::EndCause;
use run_spec::service::Restart;
use serde::{Deserialize, Serialize};

/// What the exits of an instance's program have come to. It is stored, so its fields must never change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exits {
    /// How many were failures, if `restart` limits those.
    pub failures: u32,
    /// Whether no start follows the last one.
    pub is_final: bool,
}

impl Exits {
    /// With one more end of a task. Only an exit of the program counts, and neither a kill, a loss nor a failed launch.
    #[must_use]
    pub fn after(self, restart: Restart, cause: Option<&EndCause>) -> Self {
        let has_succeeded = cause == Some(&EndCause::Exited(0));
        let has_exited = cause.is_some_and(EndCause::is_exit);
        match restart {
            _ if !has_exited => self,
            Restart::No => Self { is_final: true, ..self },
            Restart::OnFailure(_) if has_succeeded => Self { is_final: true, ..self },
            Restart::OnFailure(Some(times)) => {
                let failures = self.failures.saturating_add(1);
                Self { failures, is_final: failures > times.get() }
            }
            Restart::OnFailure(None) | Restart::Always => self,
        }
    }
}
