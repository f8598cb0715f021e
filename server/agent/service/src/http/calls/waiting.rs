//! Follows the container of one executor until it ends, for WAIT_CONTAINER and ATTACH_CONTAINER_OUTPUT.

use std::sync::Arc;

use agent_core::{Executor, Snapshot};
use axum::http::StatusCode;
use proto::mesos::v1;
use proto::mesos::v1::agent::response::WaitContainer;
use tokio::sync::{OwnedSemaphorePermit, watch};
use web::operator::transport::Rejection;

use crate::http::{Api, MAX_FOLLOWING};

/// Tracks the state of one container on behalf of one client.
pub(super) struct Watch {
    /// The executor as it was when the call arrived.
    pub(super) executor: Arc<Executor>,
    snapshots: watch::Receiver<Arc<Snapshot>>,
    _permit: OwnedSemaphorePermit,
}

impl Watch {
    /// Starts to follow a container, which must belong to an executor in `snapshot`.
    pub(super) fn new(
        api: &Api,
        snapshot: &Snapshot,
        id: &v1::ContainerId,
    ) -> Result<Self, Rejection> {
        let executor = executor_of(snapshot, id).ok_or_else(|| not_found(&id.value))?;
        Ok(Self {
            executor: Arc::clone(executor),
            snapshots: api.snapshot.clone(),
            _permit: permit(api)?,
        })
    }

    pub(super) fn has_ended(&self) -> bool {
        self.snapshots.borrow().executors.get(&self.executor.name).is_none_or(|it| !it.is_live())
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
        let snapshot = Arc::clone(&self.snapshots.borrow());
        let executor = snapshot.executors.get(&self.executor.name);
        let executor = executor.ok_or_else(|| not_found(self.executor.container.as_str()))?;
        let task = executor.own_task().and_then(|key| snapshot.tasks.get(&key));
        let last = task.and_then(|task| task.statuses.last()).cloned().unwrap_or_default();
        Ok(WaitContainer {
            exit_status: executor.end().and_then(|end| end.wait_status),
            state: task.map(|task| task.state.number()),
            reason: last.reason,
            limitation: last.limitation,
            message: last.message,
        })
    }
}

/// The executor whose container has this id. That of a task in a group may be given with its parent or without.
pub(super) fn executor_of<'a>(
    snapshot: &'a Snapshot,
    id: &v1::ContainerId,
) -> Option<&'a Arc<Executor>> {
    let executor = snapshot.executors.values().find(|it| it.container.as_str() == id.value);
    executor.filter(|it| id.parent.is_none() || it.container_id() == *id)
}

/// Takes a place among the clients that follow a container.
pub(super) fn permit(api: &Api) -> Result<OwnedSemaphorePermit, Rejection> {
    Arc::clone(&api.shared.following).try_acquire_owned().map_err(|_| {
        let text =
            format!("{MAX_FOLLOWING} clients are already following containers; try again later");
        Rejection::new(StatusCode::SERVICE_UNAVAILABLE, text)
    })
}

pub(super) fn not_found(container: &str) -> Rejection {
    Rejection::new(StatusCode::NOT_FOUND, format!("Container {container} cannot be found"))
}
