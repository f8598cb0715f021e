//! Follows the container of one task until it ends, for WAIT_CONTAINER and ATTACH_CONTAINER_OUTPUT.

use std::sync::Arc;

use agent_core::{Phase, Snapshot, Task};
use axum::http::StatusCode;
use proto::mesos::v1;
use proto::mesos::v1::agent::response::WaitContainer;
use tokio::sync::{OwnedSemaphorePermit, watch};
use web::operator::transport::Rejection;

use crate::http::{Api, MAX_FOLLOWING};

/// Tracks the state of one container on behalf of one client.
pub(super) struct Watch {
    /// The task as it was when the call arrived.
    pub(super) task: Arc<Task>,
    snapshots: watch::Receiver<Arc<Snapshot>>,
    _permit: OwnedSemaphorePermit,
}

impl Watch {
    /// Starts to follow a container, which must belong to a task in `snapshot`.
    pub(super) fn new(
        api: &Api,
        snapshot: &Snapshot,
        id: &v1::ContainerId,
    ) -> Result<Self, Rejection> {
        let task = snapshot.tasks.values().find(|task| task.container.as_str() == id.value);
        let task = task.filter(|_| id.parent.is_none()).ok_or_else(|| not_found(&id.value))?;
        let permit = Arc::clone(&api.shared.following).try_acquire_owned().map_err(|_| {
            let text = format!(
                "{MAX_FOLLOWING} clients are already following containers; try again later"
            );
            Rejection::new(StatusCode::SERVICE_UNAVAILABLE, text)
        })?;
        Ok(Self { task: Arc::clone(task), snapshots: api.snapshot.clone(), _permit: permit })
    }

    /// The task as it is now; `None` if the agent has forgotten this run of it.
    fn current(&self) -> Option<Arc<Task>> {
        let task = self.snapshots.borrow().tasks.get(&self.task.key).cloned();
        task.filter(|task| task.container == self.task.container)
    }

    pub(super) fn has_ended(&self) -> bool {
        self.current().is_none_or(|task| task.phase == Phase::Ended)
    }

    pub(super) fn is_agent_stopping(&self) -> bool {
        self.snapshots.has_changed().is_err()
    }

    /// Waits until the container has ended, and returns its termination details.
    pub(super) async fn end(mut self) -> Result<WaitContainer, Rejection> {
        while !self.has_ended() {
            self.snapshots.changed().await.map_err(|_| {
                let text = "The agent is stopping; repeat the call when it is back";
                Rejection::new(StatusCode::SERVICE_UNAVAILABLE, text)
            })?;
        }
        let task = self.current().ok_or_else(|| not_found(self.task.container.as_str()))?;
        let last = task.statuses.last().cloned().unwrap_or_default();
        Ok(WaitContainer {
            exit_status: task.wait_status(),
            state: Some(task.state.number()),
            reason: last.reason,
            limitation: last.limitation,
            message: last.message,
        })
    }
}

fn not_found(container: &str) -> Rejection {
    Rejection::new(StatusCode::NOT_FOUND, format!("Container {container} cannot be found"))
}
