//! Runs restic on the off-site repository of the content store. Each root is one snapshot, tagged with its digits.

use std::path::Path;

use anyhow::{Context as _, Result};
use model::content::Digest;
use model::content::messages::Offsite;
use model::copying::{Job, Keys, Order, Place, Stored};

use super::restic::{Backup, Restic, Run};
use super::{Copier, SnapshotConfig};

impl Copier {
    /// Stores a folder with the blobs of a root, unless the repository has that root.
    pub(crate) async fn save_content(
        &self,
        offsite: &Offsite,
        root: Digest,
        folder: &Path,
    ) -> Result<()> {
        let (config, job) = self.run_for(offsite);
        let restic = self.open(&config, &job).await?;
        if restic.parts().await.is_ok_and(|all| all.iter().any(|it| it.tags.contains(&root.hex())))
        {
            return Ok(());
        }
        let backup = Backup { folder, options: &["--tag", &root.hex()], is_live: false };
        restic.back_up(&backup, &mut Stored::default(), &|_| {}).await
    }

    /// Fetches what [`Self::save_content`] has stored, under the same last name.
    pub(crate) async fn restore_content(
        &self,
        offsite: &Offsite,
        root: Digest,
        into: &Path,
    ) -> Result<()> {
        let (config, job) = self.run_for(offsite);
        let restic = self.open(&config, &job).await?;
        let part = restic.parts().await?.into_iter().rfind(|it| it.tags.contains(&root.hex()));
        restic
            .restore(&part.context("the off-site repository does not have it")?.id, into, &[])
            .await
    }

    pub(crate) async fn forget_content(&self, offsite: &Offsite, roots: &[Digest]) -> Result<()> {
        let (config, job) = self.run_for(offsite);
        let restic = self.open(&config, &job).await?;
        let is_meant = |tag: &String| Digest::from_hex(tag).is_some_and(|it| roots.contains(&it));
        let parts = restic.parts().await?.into_iter().filter(|it| it.tags.iter().any(is_meant));
        restic.thin(&Vec::from_iter(parts.map(|it| it.id))).await
    }

    /// The agent's own --snapshot_repository is left out, since a recovery knows only the cluster's.
    fn run_for(&self, Offsite { remote, repository, password }: &Offsite) -> (SnapshotConfig, Job) {
        let keys = Keys {
            password: password.clone(),
            token: String::new(),
            offsite: Some(remote.clone()),
        };
        let (id, repository) = (repository.clone(), repository.clone());
        let job = Job {
            id,
            repository,
            volumes: Vec::new(),
            order: Order::Hold,
            known_parts: None,
            automatic_bytes: None,
            host_paths: Default::default(),
            keys,
        };
        (SnapshotConfig { offsite: None, ..self.config.clone() }, job)
    }

    async fn open<'a>(&'a self, config: &'a SnapshotConfig, job: &'a Job) -> Result<Restic<'a>> {
        let run = Run { config, warden: &self.warden, job, cache: None, cancel: self.stop.clone() };
        Restic::open(run, &Place::Offsite).await
    }
}
