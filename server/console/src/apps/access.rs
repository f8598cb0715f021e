//! Restricts deployers to the sandboxes of their own apps.
//!
//! The console reads sandboxes with the cluster's credentials, so the master and the agent never see the user's
//! identity and cannot enforce this restriction.

use std::sync::Arc;

use kit::backend::{BackendFuture, ConsoleError};
use marathon_service::http::scope_of;
use model::TaskId;
use web::auth::Caller;

use super::{AppsConsole, MasterFiles};
use crate::ForCaller;

impl ForCaller for AppsConsole {
    fn for_caller(self: Arc<Self>, caller: &Caller) -> Arc<Self> {
        Arc::new(Self { scope: scope_of(caller), caller: caller.clone(), ..Self::clone(&self) })
    }
}

impl AppsConsole {
    pub(super) fn may_open(&self, framework: &str, executor: &str) -> bool {
        self.scope.as_ref().is_none_or(|scope| {
            let ours = self.marathon.snapshot().and_then(|state| state.framework.clone());
            ours.is_some_and(|ours| ours.as_str() == framework)
                && TaskId::named(executor).is_some_and(|task| scope.shows_task(&task))
        })
    }

    /// Whether the caller may read `path`. A sandbox path contains the pattern `frameworks/ID/executors/ID/runs/ID`,
    /// and that pattern may occur more than once in `path`. Only the agent can tell which occurrence is the real
    /// sandbox, because only the agent knows its work directory. The caller must therefore have access to every sandbox
    /// that `path` could refer to.
    pub(super) fn may_read(&self, path: &str) -> bool {
        if self.caller.check_file(path, |_| None).is_err() {
            return false;
        }
        if self.scope.is_none() {
            return true;
        }
        let segments: Vec<&str> =
            path.split('/').filter(|segment| !matches!(*segment, "" | ".")).collect();
        let sandboxes = segments.windows(6).filter_map(|segments| match *segments {
            ["frameworks", framework, "executors", executor, "runs", _] => {
                Some(self.may_open(framework, executor))
            }
            _ => None,
        });
        !segments.contains(&"..") && sandboxes.reduce(|a, b| a && b).unwrap_or(false)
    }

    /// If `is_allowed` is true, runs `request`, which accesses sandbox files through the leading master. Otherwise
    /// returns an error.
    pub(super) fn files_if<'a, T: 'a>(
        &'a self,
        is_allowed: bool,
        request: impl FnOnce(&'a MasterFiles) -> BackendFuture<'a, T>,
    ) -> BackendFuture<'a, T> {
        if is_allowed {
            return request(&self.files);
        }
        Box::pin(async move {
            // Without a leader we cannot tell who owns a sandbox, so the caller may in fact be allowed. In that case,
            // return a retryable error rather than 403.
            self.state()?;
            let message = "your role or the ACLs do not allow you to read these files".to_owned();
            Err(ConsoleError::Forbidden { message })
        })
    }
}
