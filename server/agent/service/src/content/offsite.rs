//! Carries roots to the off-site repository and back, by way of a folder with their blobs.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use model::content::Digest;
use model::content::messages::Offsite;

use super::Content;

/// The folder of the store for what is on its way. It is emptied when the agent starts.
pub(super) const TRANSIT: &str = "transit";
const UNSET: &str = "the cluster has no off-site repository; run `ekiden offsite set`";

/// Dropping it removes the folder.
struct Transit(PathBuf);

impl Transit {
    fn blobs(&self) -> PathBuf {
        self.0.join("blobs")
    }
}

impl Drop for Transit {
    fn drop(&mut self) {
        let _left_to_the_next_start = fs::remove_dir_all(&self.0);
    }
}

impl Content {
    pub(super) async fn save(
        self: &Arc<Self>,
        root: Digest,
        offsite: Option<Offsite>,
    ) -> Result<()> {
        let offsite = offsite.context(UNSET)?;
        // A damaged copy would count as saved, and would fail only in a recovery.
        self.doubt(root).await;
        let link = move |this: &Self| {
            let transit = this.transit()?;
            for blob in this.store.blobs_of(root)? {
                fs::hard_link(this.store.blob(blob), transit.blobs().join(blob.hex()))?;
            }
            Ok(transit)
        };
        let transit = self.blocking(link).await?;
        let saved = self.agent.copier.save_content(&offsite, root, &transit.blobs()).await;
        tokio::task::spawn_blocking(move || drop(transit)).await?;
        saved.context("cannot copy it off site")
    }

    pub(super) async fn restore(
        self: &Arc<Self>,
        root: Digest,
        offsite: Option<Offsite>,
    ) -> Result<()> {
        let _turn = self.fetching.take(root).await;
        if self.gaps_of(root).await?.is_none() {
            return Ok(());
        }
        let transit = self.blocking(Self::transit).await?;
        self.agent.copier.restore_content(&offsite.context(UNSET)?, root, &transit.0).await?;
        self.blocking(move |it| it.store.receive_folder(&root.hex(), &transit.blobs())).await?;
        ensure!(
            self.gaps_of(root).await?.is_none(),
            "its copy in the off-site repository is damaged"
        );
        Ok(())
    }

    pub(super) async fn forget(&self, roots: &[Digest], offsite: Option<Offsite>) -> Result<()> {
        self.agent.copier.forget_content(&offsite.context(UNSET)?, roots).await
    }

    fn transit(&self) -> io::Result<Transit> {
        let folder = self.folder.join(TRANSIT).join(format!("{:032x}", rand::random::<u128>()));
        let transit = Transit(folder);
        super::folders::make_closed(&transit.blobs()).map(|()| transit)
    }
}
