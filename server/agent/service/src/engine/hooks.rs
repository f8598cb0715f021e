//! Runs the commands that a task wants in its container after the start and before the stop.

use std::sync::PoisonError;
use std::time::Duration;

use agent_core::LaunchFailure;
use agent_core::container::ContainerName;
use model::hooks::Hook;
use tracing::warn;

use super::Containers;

impl Containers {
    /// A container that an earlier agent process has started gets none, so a hook never runs twice.
    pub(super) async fn after_start(&self, name: &ContainerName) -> Result<(), LaunchFailure> {
        let due = self.preparations().get(name).map(|it| (it.hooks.clone(), it.cancel.clone()));
        let Some((hooks, cancel)) = due else { return Ok(()) };
        let outcome = cancel.run_until_cancelled(self.run_hooks(name, &hooks)).await;
        self.preparations().remove(name);
        // A task that is being killed is stopped like any that runs.
        let Some(Err(why)) = outcome else { return Ok(()) };
        // If the program has ended, its own status and output say more.
        if matches!(self.engine(name).ended(name.as_str()).await, Ok(Some(_))) {
            return Ok(());
        }
        Err(LaunchFailure::Failed(format!("its `post_start` hook {why}")))
    }

    /// Whatever becomes of them, the container is stopped next. A repeated stop does not wait for them.
    pub(super) async fn before_stop(&self, name: &ContainerName, limit: Duration) {
        let hooks = self.snapshots.borrow().pre_stop_of(name);
        if hooks.is_empty()
            || !self.stopping.lock().unwrap_or_else(PoisonError::into_inner).insert(name.clone())
        {
            return;
        }
        let why = match tokio::time::timeout(limit, self.run_hooks(name, &hooks)).await {
            Ok(Ok(())) => return,
            Ok(Err(why)) => why,
            Err(_) => format!("has not ended within the grace period of {} s", limit.as_secs()),
        };
        warn!(container.name = %name, "stopping `{name}`, although its `pre_stop` hook {why}");
    }

    async fn run_hooks(&self, name: &ContainerName, hooks: &[Hook]) -> Result<(), String> {
        for hook in hooks {
            match self.engine(name).run_hook(name.as_str(), hook).await {
                Ok(0) => {}
                Ok(status) => {
                    return Err(format!("`{}` exited with status {status}", hook.program()));
                }
                Err(error) => return Err(format!("`{}` could not run: {error}", hook.program())),
            }
        }
        Ok(())
    }
}
