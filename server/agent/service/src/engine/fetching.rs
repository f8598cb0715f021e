//! Fetches the files that a task needs into its sandbox.

use std::convert::Infallible;
use std::path::Path;

use agent_core::fetch::FetchItem;
use agent_core::{Command, LaunchFailure, TaskKey};
use containerizer::Owner;
use model::ContainerId;
use tokio_util::sync::CancellationToken;

use super::{Containers, PROGRESS_INTERVAL};
use crate::work_dir;

/// What to fetch, for which task, and where to put it.
pub(super) struct FetchJob<'a> {
    pub(super) task: &'a TaskKey,
    pub(super) container: &'a ContainerId,
    pub(super) items: &'a [FetchItem],
    pub(super) sandbox: &'a str,
    /// User who will own the files; the agent's own user if absent.
    pub(super) user: Option<&'a str>,
}

impl Containers {
    /// Fetches all files, unless the launch is cancelled first. A fetch delays only its own task.
    pub(super) async fn fetch(
        &self,
        fetching: FetchJob<'_>,
        cancel: &CancellationToken,
    ) -> Result<(), LaunchFailure> {
        let FetchJob { task, container, items, sandbox, user } = fetching;
        if items.is_empty() {
            return Ok(());
        }
        let failed = |message: String| self.failed_in(task, sandbox, message);
        let owner = match user {
            Some(user) => {
                let (uid, gid) =
                    work_dir::ids(user).await.map_err(|error| failed(error.to_string()))?;
                Some(Owner { uid, gid })
            }
            None => None,
        };
        let fetched = self.fetcher.fetch(items, Path::new(sandbox), owner);
        tokio::select! {
            biased;
            () = cancel.cancelled() => Err(LaunchFailure::Cancelled),
            fetched = fetched => {
                self.activity.counts().fetches_succeeded += u64::from(fetched.is_ok());
                self.activity.counts().fetches_failed += u64::from(fetched.is_err());
                fetched.map_err(|error| failed(error.to_string()))
            }
            never = self.report_fetch(task, container, items.len()) => match never {},
        }
    }

    /// Sends a progress report if the fetch is slow, so that the launch does not look stuck.
    async fn report_fetch(
        &self,
        task: &TaskKey,
        container: &ContainerId,
        count: usize,
    ) -> Infallible {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        let text = format!("Fetching {count} {}", if count == 1 { "file" } else { "files" });
        self.report(Command::ImageProgress(task.clone(), container.clone(), text)).await;
        std::future::pending().await
    }
}
