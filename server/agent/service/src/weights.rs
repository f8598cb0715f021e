//! Keeps the CPU weights of all commands and of all containers in the proportion of their `cpus`.

use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use agent_core::container::Kind;
use containerizer::Process;
use tokio::sync::watch;

use crate::http::executors::allocated;
use crate::http::usage::running;

/// A burst of launches is weighed once.
const PACE: Duration = Duration::from_secs(2);
/// systemd resets the weight of a slice whenever it reloads.
const REVIEW: Duration = Duration::from_secs(60);

/// `containers` names the cgroup of the agent's containers. Runs until the core has stopped.
pub(super) async fn run(
    commands: Process,
    containers: String,
    mut state: watch::Receiver<Arc<Snapshot>>,
) {
    while !matches!(tokio::time::timeout(REVIEW, state.changed()).await, Ok(Err(_))) {
        tokio::time::sleep(PACE).await;
        let (snapshot, commands, containers) =
            (Arc::clone(&state.borrow_and_update()), commands.clone(), containers.clone());
        let weighing = tokio::task::spawn_blocking(move || {
            let cpus = [Kind::Process, Kind::Docker].map(|kind| {
                let all = running(&snapshot).filter(|it| it.name.kind() == kind);
                all.map(|it| allocated(&snapshot, it).scalar("cpus").to_f64()).sum()
            });
            commands.weigh_against(&containers, cpus);
        });
        let _stopping = weighing.await;
    }
}
