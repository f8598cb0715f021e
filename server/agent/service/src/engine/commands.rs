//! Launches commands without a container. The steps are the same as for containers, but there is no image, and the
//! process containerizer runs the command.

use agent_core::container::{Inspection, ProcessSpec};
use agent_core::{Command, Launch, LaunchFailure};
use containerizer::Containerizer as _;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::fetching::FetchJob;
use super::{Containers, RETRY, secret_files};

impl Containers {
    /// Creates the sandbox and starts the command in it.
    pub(crate) fn launch_process(&self, launch: Launch<ProcessSpec>) {
        let cancel = CancellationToken::new();
        self.launches().insert(launch.container.clone(), cancel.clone());
        let this = self.clone();
        self.spawn(async move {
            let outcome = this.start_process(&launch, &cancel).await;
            let Launch { task, container, .. } = launch;
            this.launches().remove(&container);
            this.report(match outcome {
                Ok(()) => {
                    let inspection = Inspection { json: String::new(), addresses: Vec::new() };
                    Command::ContainerLaunched(task, container, inspection)
                }
                Err(failure) => Command::LaunchFailed(task, container, failure),
            })
            .await;
        });
    }

    /// Lists the processes of this agent's command tasks.
    pub(crate) fn find_processes(&self) {
        let this = self.clone();
        self.spawn(async move {
            let mut trouble = host::trouble::Trouble::default();
            let found = loop {
                match this.engine.processes().await {
                    Ok(found) => break found,
                    Err(error) if trouble.failed(&error) => {
                        warn!("could not list this agent's commands; retrying: {error}")
                    }
                    Err(_) => {}
                }
                tokio::time::sleep(RETRY).await;
            };
            this.report(Command::ProcessesFound(found)).await;
        });
    }

    async fn start_process(
        &self,
        launch: &Launch<ProcessSpec>,
        cancel: &CancellationToken,
    ) -> Result<(), LaunchFailure> {
        let spec = &launch.spec;
        let failed = |error: &dyn std::fmt::Display| {
            self.failed_in(&launch.task, &spec.sandbox, error.to_string())
        };
        // The executor will later make the task's user the owner of the sandbox.
        super::create_sandbox(&spec.sandbox, None).await?;
        let protect = || super::protect(self.access, &spec.sandbox, super::Kind::Process);
        protect().await?;
        let fetching = FetchJob {
            task: &launch.task,
            container: &launch.container,
            items: &launch.fetch,
            sandbox: &spec.sandbox,
            user: spec.user.as_deref(),
        };
        self.fetch(fetching, cancel).await?;
        if !launch.fetch.is_empty() {
            protect().await?;
        }
        if cancel.is_cancelled() {
            return Err(LaunchFailure::Cancelled);
        }
        self.report(Command::ImageReady(launch.task.clone(), launch.container.clone())).await;
        let _permit = self.process_starts.acquire().await;
        if cancel.is_cancelled() {
            return Err(LaunchFailure::Cancelled);
        }
        secret_files::write(&launch.secret_files).await?;
        self.engine.create_process(spec).await.map_err(|error| failed(&error))?;
        if cancel.is_cancelled() {
            return Err(LaunchFailure::Cancelled);
        }
        self.engine.start(&spec.name).await.map_err(|error| failed(&error))
    }
}
