//! Tasks that belong to a value, and end when it is dropped.
//!
//! Every task has an owner. One that shutdown has to wait for belongs to the process's tracker; see
//! [`crate::shutdown`]. All others start here. `cargo xtask tidy` refuses a bare spawn.

use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;

/// Starts a task that belongs to the returned handle.
pub fn owned<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> AbortOnDropHandle<T> {
    AbortOnDropHandle::new(tokio::spawn(work))
}

/// Owns any number of tasks. They end when the last clone is dropped.
#[derive(Debug, Clone, Default)]
pub struct Tasks(Arc<Mutex<JoinSet<()>>>);

impl Tasks {
    /// Starts a task. It goes on even if nobody waits for its result.
    pub fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> oneshot::Receiver<T> {
        let (done, result) = oneshot::channel();
        let mut tasks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move { drop(done.send(work.await)) });
        result
    }

    /// Ends the tasks that have been started so far.
    pub fn end_all(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).abort_all();
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test]
    async fn a_task_outlives_its_caller_but_not_its_owner() {
        let tasks = Tasks::default();
        let (ran, has_run) = oneshot::channel();
        drop(tasks.spawn(async { ran.send(()) }));
        has_run.await.unwrap();
        let endless = tasks.spawn(pending::<()>());
        assert_eq!(tasks.0.lock().unwrap().len(), 1, "ended tasks must be forgotten");
        drop(tasks);
        assert!(endless.await.is_err());
    }
}
