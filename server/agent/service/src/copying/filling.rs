//! The errand that restores a snapshot into new volumes.
//!
//! **Invariant:** a volume gets all its data in one rename, after that is synced, and only while it is empty. So one that
//! has content is complete, and repeating the errand harms nothing. For a path of the machine, that content is a mark.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use model::copying::{HostPath, Place};
use tokio::time::Instant;

use super::{Work, blocking, check_room, host_paths, mirror, remove_all, unchanged};

/// How long the first copy of a move waits for the last.
const PATIENCE: Duration = Duration::from_secs(86_400);
/// In its own folder, this says that a volume's path of the machine has been filled.
const FILLED: &str = "filled";

impl Work<'_> {
    pub(super) async fn fill(
        &mut self,
        from: &[(Place, Vec<String>)],
        is_final: bool,
    ) -> Result<()> {
        for at in 0..self.workshops.len() {
            let volume = self.workshops[at].volume.clone();
            if blocking(move || has_content(&volume)).await? {
                continue;
            }
            self.workshops[at].prepare_incoming().await?;
            let mut fetched = Err(anyhow!("the snapshot is nowhere"));
            for (place, parts) in from {
                let part = parts.get(at).context("the snapshot lacks a volume")?;
                fetched =
                    self.fetch(at, place, part).await.with_context(|| format!("from {place}"));
                if fetched.is_ok() {
                    break;
                }
            }
            fetched?;
            let workshop = &mut self.workshops[at];
            let (incoming, volume) = (workshop.incoming(), workshop.volume.clone());
            workshop.memory.fetched.take_if(|_| is_final);
            let host_path = workshop.host_path.clone();
            blocking(move || settle(&incoming, is_final.then_some(&volume), host_path.as_ref()))
                .await?;
        }
        let transit = self.workshops.first().filter(|_| is_final).map(|it| it.repository());
        blocking(|| transit.into_iter().try_for_each(remove_all)).await
    }

    /// Makes `incoming` hold `part`. What an earlier part has left there is fetched again only if it has changed.
    async fn fetch(&mut self, at: usize, place: &Place, part: &str) -> Result<()> {
        let restic = self.restic(place).await?;
        let workshop = &mut self.workshops[at];
        let changes = match workshop.memory.fetched.take() {
            Some(earlier) => Some(restic.changes(&earlier, part).await?),
            None => None,
        };
        let incoming = workshop.incoming();
        let kept = blocking(move || {
            if changes.is_none() {
                remove_all(incoming.clone())?;
            }
            mirror::time_in(&incoming)?;
            check_room(&incoming)?;
            changes.map_or(Ok(Vec::new()), |it| unchanged::keep_only(&incoming, &it))
        });
        restic.restore(part, &workshop.incoming(), &kept.await?).await?;
        workshop.memory.fetched = Some(part.to_owned());
        workshop.memory.needed_until = Some(Instant::now() + PATIENCE);
        Ok(())
    }
}

pub(super) fn has_content(volume: &Path) -> Result<bool> {
    crate::volumes::require(volume)?;
    Ok(fs::read_dir(volume)?.next().is_some())
}

/// Syncs what has been fetched, and makes it the volume. Syncing a first copy too leaves less for the downtime.
pub(super) fn settle(
    incoming: &Path,
    volume: Option<&std::path::PathBuf>,
    host_path: Option<&HostPath>,
) -> Result<()> {
    rustix::fs::syncfs(File::open(incoming)?)?;
    let Some(volume) = volume else { return Ok(()) };
    let entries = fs::read_dir(incoming)?.collect::<Result<Vec<_>, _>>()?;
    let [data] = &entries[..] else { bail!("the snapshot is not that of a volume") };
    if let Some(target) = host_path {
        host_paths::put_in_place(&data.path(), target)?;
        remove_all(incoming.to_owned())?;
        File::create(volume.join(FILLED))?;
        return Ok(host::durable::sync_folder(volume)?);
    }
    ensure!(
        data.file_type()?.is_dir(),
        "the snapshot is that of a single file, which cannot become a named volume; export it instead"
    );
    fs::rename(data.path(), volume)?;
    Ok(volume.parent().map_or(Ok(()), host::durable::sync_folder)?)
}
