//! Restricts deployers to the sandboxes of their own apps.
//!
//! The console reads sandboxes with the cluster's credentials, so the master and the agent never see the user's
//! identity and cannot enforce this restriction.

use std::sync::Arc;

use kit::backend::{BackendFuture, ConsoleError};
use marathon_core::Snapshot;
use marathon_core::identity::task_of_custom_executor;
use model::TaskId;
use model::identity::{app_of, instance_of};
use observe::sandboxes::MasterFiles;
use web::auth::Caller;
use web::auth::policy::{Action, Forbidden};

use super::AppsConsole;
use crate::ForCaller;

impl ForCaller for AppsConsole {
    fn for_caller(self: Arc<Self>, caller: &Caller) -> Arc<Self> {
        Arc::new(Self { observer: self.observer.for_caller(caller), ..Self::clone(&self) })
    }
}

impl AppsConsole {
    pub(super) async fn may_open(&self, framework: String, executor: String) -> bool {
        let Some(scope) = &self.observer.scope else { return true };
        let Some(state) = self.observer.marathon.snapshot() else { return false };
        if state
            .framework
            .iter()
            .chain(&state.jobs.framework)
            .all(|ours| ours.as_str() != framework)
        {
            return false;
        }
        let named = TaskId::named(&executor).filter(|task| scope.shows_task(task));
        let Some(custom) = task_of_custom_executor(&executor) else { return named.is_some() };
        // This is either a custom executor of `/shop/web` or a built-in one of `/marathon-shop/web`. Task ids contain a
        // uuid, so only one of the two tasks exists.
        for task in [named, Some(custom)].into_iter().flatten().filter(|it| scope.shows_task(it)) {
            if remembers(&state, &task) || self.ended_task_record(&state, &task).await.is_some() {
                return true;
            }
        }
        false
    }

    /// Whether the caller may read `path`. A sandbox path contains the pattern `frameworks/ID/executors/ID/runs/ID`,
    /// and that pattern may occur more than once in `path`. Only the agent can tell which occurrence is the real
    /// sandbox, because only the agent knows its work directory. The caller must therefore have access to every sandbox
    /// that `path` could refer to.
    pub(super) async fn may_read(&self, path: String) -> bool {
        if self.observer.scope.is_none() {
            return self.observer.caller.check_file(&path, |_| None).is_ok();
        }
        let segments: Vec<&str> =
            path.split('/').filter(|segment| !matches!(*segment, "" | ".")).collect();
        if segments.contains(&"..") || !self.observer.caller.may_on_all(Action::AccessSandbox) {
            return false;
        }
        let mut is_in_sandbox = false;
        for window in segments.windows(6) {
            if let ["frameworks", framework, "executors", executor, "runs", _] = *window {
                if !self.may_open(framework.to_owned(), executor.to_owned()).await {
                    return false;
                }
                is_in_sandbox = true;
            }
        }
        is_in_sandbox
    }

    /// If `is_allowed` is true, runs `request`, which accesses sandbox files through the leading master. Otherwise
    /// returns an error.
    pub(super) fn files_if<'a, T: 'a>(
        &'a self,
        is_allowed: impl Future<Output = bool> + Send + 'a,
        request: impl FnOnce(&'a MasterFiles) -> BackendFuture<'a, T> + Send + 'a,
    ) -> BackendFuture<'a, T> {
        Box::pin(async move {
            if is_allowed.await {
                return request(&self.observer.files).await;
            }
            // Without a leader we cannot tell who owns a sandbox, so the caller may in fact be allowed. In that case,
            // return a retryable error rather than 403.
            self.state()?;
            let message = match self.observer.caller.sees_values() {
                true => "your role or the ACLs do not allow you to read these files".to_owned(),
                false => Forbidden::OnlyOutput.to_string(),
            };
            Err(ConsoleError::Forbidden { message })
        })
    }
}

/// Whether `task` belongs to an instance that exists, or is the last failure of its app.
fn remembers(state: &Snapshot, task: &TaskId) -> bool {
    let app = instance_of(task).and_then(|(instance, _)| state.apps.get(&app_of(&instance)?));
    state.instance_named_by(task).is_some()
        || app.and_then(|app| app.last_failure.as_ref()).is_some_and(|it| it.task == *task)
}
