//! Passes the core's leases on to the guard, in their order.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use agent_core::Command;
use agent_core::holdings::Folder;
use containerizer::Warden;
use model::Instant;
use tokio::sync::mpsc;
use tracing::error;

const BLIND: &str = "the agent cannot see the instance's processes; run it as root, in the same process namespace as the \
                     Docker Engine";

/// The queue needs no limit: each lease adds one order every few seconds, and none waits for the network.
pub(crate) struct Guards(mpsc::UnboundedSender<(Folder, Option<(Instant, bool)>)>);

impl Guards {
    /// Also returns the work that carries out the orders.
    pub(crate) fn new(
        warden: Arc<Warden>,
        inbox: mpsc::Sender<Command>,
    ) -> (Self, impl Future<Output = ()>) {
        let (sender, mut orders) = mpsc::unbounded_channel::<(Folder, Option<(Instant, bool)>)>();
        let work = async move {
            let mut seen = BTreeSet::new();
            while let Some((folder, lease)) = orders.recv().await {
                let Some((until, is_in_use)) = lease else {
                    seen.remove(&folder);
                    if let Err(error) = warden.release(folder.name()).await {
                        error!(
                            "could not end the lease on `{}`, so its users are killed until the agent restarts: {error}",
                            folder.name()
                        );
                    }
                    continue;
                };
                let guarded =
                    warden.guard(folder.name(), Duration::from_nanos(until.as_nanos())).await;
                let mut answer = guarded.map_err(|error| error.to_string());
                if is_in_use && !seen.contains(&folder) {
                    match Warden::sees_users(folder.name()).await {
                        true => drop(seen.insert(folder.clone())),
                        false => answer = Err(BLIND.to_owned()),
                    }
                }
                let _stopping = inbox.send(Command::Guarded(folder, answer)).await;
            }
        };
        (Self(sender), work)
    }

    pub(crate) fn guard(&self, folder: Folder, until: Instant, is_in_use: bool) {
        let _stopping = self.0.send((folder, Some((until, is_in_use))));
    }

    pub(crate) fn release(&self, folder: Folder) {
        let _stopping = self.0.send((folder, None));
    }
}
