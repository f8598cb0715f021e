//! The errands that read volumes: taking and thinning snapshots, and sending the data of a move.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use agent_core::errand::News;
use anyhow::{Context as _, Result, anyhow, ensure};
use model::copying::{Outcome, Place, Stored};
use tokio::time::Instant;

use super::mirror::{self, FileTime};
use super::restic::Backup;
use super::{Work, blocking};

/// A live pass that took longer has left much to do, so another comes before the pause.
const SHORT_PASS: Duration = Duration::from_secs(1);
const MAX_LIVE_PASSES: usize = 3;
/// How long a clone that was made along with another waits for its own errand.
const TURN: Duration = Duration::from_secs(3_600);

impl Work<'_> {
    pub(super) async fn take(
        &mut self,
        to: &[Place],
        tags: &[String],
        max_pause: u32,
        next_in: u32,
    ) -> Result<Outcome> {
        self.copier.config.check()?;
        let earlier =
            self.workshops.first().and_then(|it| it.memory.pause).filter(|_| self.errand.is_cloned);
        let paused = match earlier {
            Some(pause) => Ok(pause),
            None => self.clone_at_one_moment(max_pause).await,
        };
        let mut copies = Vec::new();
        for (at, place) in to.iter().enumerate().filter(|_| paused.is_ok()) {
            let stored = self.upload(place, tags, (at, to.len())).await;
            copies.push((place.clone(), stored.map_err(|error| format!("{error:#}"))));
        }
        for (at, workshop) in self.workshops.iter_mut().enumerate() {
            let least = if at < self.errand.job.volumes.len() { Duration::ZERO } else { TURN };
            workshop.memory.needed_until =
                Some(Instant::now() + least.max(Duration::from_secs(next_in.into()) * 2));
        }
        Ok(Outcome::Copied { pause_ms: paused?.as_millis().try_into()?, copies })
    }

    /// Brings the clones of all volumes up to date, and returns how long their users were paused for that.
    pub(super) async fn clone_at_one_moment(&mut self, max_pause: u32) -> Result<Duration> {
        let automatic_bytes = self.errand.job.automatic_bytes;
        for workshop in &mut self.workshops {
            workshop.memory.pause = None;
            workshop.memory.mirror.sparing = automatic_bytes.map(|_| self.copier.disks.clone());
        }
        if let Some((bytes, first)) = automatic_bytes.zip(self.workshops.first()) {
            let (disks, clones) = (self.copier.disks.clone(), first.clones());
            let is_cloned = self.workshops.iter().all(|it| it.clones().join(&it.name).exists());
            let check = move || {
                let is_cheap = mirror::shares_blocks(&clones)? || is_cloned;
                disks.check_spare(&clones, if is_cheap { 0 } else { bytes })
            };
            blocking(check).await?;
        }
        for _ in 0..MAX_LIVE_PASSES {
            let began = Instant::now();
            if let Err(error) = self.clone_all(None).await {
                for workshop in &mut self.workshops {
                    workshop.sweep().await;
                }
                return Err(error);
            }
            if began.elapsed() < SHORT_PASS {
                break;
            }
        }
        let _alone = self.copier.pausing.lock().await;
        let pause = self.clone_paused(Duration::from_secs(max_pause.into())).await?;
        self.workshops.iter_mut().for_each(|it| it.memory.pause = Some(pause));
        Ok(pause)
    }

    /// Makes the final pass over all volumes in one pause, and returns how long that was.
    async fn clone_paused(&mut self, limit: Duration) -> Result<Duration> {
        let is_automatic = self.errand.job.automatic_bytes.is_some();
        self.tell(News::Pausing).await;
        let began = Instant::now();
        // Every container mounts its sandbox, whose folder is named after it.
        let sandboxes = self.errand.path_writers.iter().map(ToString::to_string);
        let names = self.workshops.iter().map(|it| it.name.clone()).chain(sandboxes).collect();
        let pause =
            self.copier.warden.pause(names, limit).await.context("could not pause the instance")?;
        let pause = pause.ok_or_else(|| too_long(limit, is_automatic))?;
        let had_users = pause.has_users;
        let cloned = self.clone_all(Some((began, limit))).await;
        let has_lasted = pause.end().await?;
        let length = began.elapsed();
        self.tell(News::Resumed { had_users }).await;
        cloned?;
        ensure!(has_lasted, too_long(limit, is_automatic));
        Ok(if had_users { length } else { Duration::ZERO })
    }

    async fn clone_all(&mut self, pause: Option<(Instant, Duration)>) -> Result<()> {
        let is_automatic = self.errand.job.automatic_bytes.is_some();
        for workshop in &mut self.workshops {
            let (volume, clone) = (workshop.volume.clone(), workshop.clones().join(&workshop.name));
            let (mut mirror, cancel) =
                (std::mem::take(&mut workshop.memory.mirror), self.cancel.clone());
            let pass = move || {
                let go_on = || match pause {
                    _ if cancel.is_cancelled() => Err(anyhow!("cancelled")),
                    Some((began, limit)) if began.elapsed() > limit => {
                        Err(too_long(limit, is_automatic))
                    }
                    _ => Ok(()),
                };
                crate::volumes::require(&volume)?;
                let updated = mirror.update(&volume, &clone, pause.is_none(), &go_on);
                Ok((mirror, updated))
            };
            let (mirror, updated) = blocking(pass).await?;
            workshop.memory.mirror = mirror;
            updated?;
        }
        Ok(())
    }

    async fn upload(
        &self,
        place: &Place,
        tags: &[String],
        (turn, turns): (usize, usize),
    ) -> Result<Stored> {
        let (restic, mut stored) = (self.restic(place).await?, Stored::default());
        let count = self.errand.job.volumes.len();
        for (at, workshop) in self.workshops.iter().take(count).enumerate() {
            let backup = Backup {
                folder: &workshop.clones().join(&workshop.name),
                options: &Vec::from_iter(tags.iter().map(String::as_str)),
                is_live: false,
            };
            restic
                .back_up(&backup, &mut stored, &self.progress(turn * count + at, turns * count))
                .await?;
        }
        Ok(stored)
    }

    pub(super) async fn thin(&self, places: &[Place], forget: &[String]) -> Result<()> {
        let mut outcome = Ok(());
        for place in places {
            let thinned = async { self.restic(place).await?.thin(forget).await }.await;
            outcome = outcome.and(thinned.with_context(|| place.to_string()));
        }
        outcome
    }

    /// A move needs neither a clone nor a pause: its first copy is never used as it is, and its last is of idle volumes.
    pub(super) async fn send(&mut self, to: &Place, after: Option<&[String]>) -> Result<Outcome> {
        let (restic, mut stored) = (self.restic(to).await?, Stored::default());
        for at in 0..self.workshops.len() {
            let (progress, workshop) =
                (self.progress(at, self.workshops.len()), &mut self.workshops[at]);
            let (volume, path) = (workshop.volume.clone(), workshop.path.clone());
            let first = workshop
                .memory
                .sent
                .take()
                .filter(|(part, _)| after.and_then(|it| it.get(at)) == Some(part));
            let (since, is_live) = (first.as_ref().map(|(_, since)| *since), after.is_none());
            let began = blocking(move || prepare(&volume, &path, is_live, since)).await?;
            let options = match &first {
                Some((part, _)) => vec!["--compression=off", "--parent", part],
                None => vec!["--compression=off", "--force"],
            };
            let backup = Backup { folder: &workshop.volume, options: &options, is_live };
            restic.back_up(&backup, &mut stored, &progress).await?;
            workshop.memory.sent = stored.parts.last().cloned().zip(is_live.then_some(began));
        }
        Ok(Outcome::Copied { pause_ms: 0, copies: vec![(to.clone(), Ok(stored))] })
    }
}

/// Sees to it that the final copy reads every file again that was written to during the first, even through `mmap`.
///
/// The flush before the first makes the next write to a file touch it. Whatever has been touched `since` is touched again,
/// so that restic finds it changed.
fn prepare(
    volume: &Path,
    workshop: &Path,
    is_live: bool,
    since: Option<FileTime>,
) -> Result<FileTime> {
    crate::volumes::require(volume)?;
    let began = mirror::time_in(workshop)?;
    let visit = |file: &Path, facts: &fs::Metadata| {
        if is_live {
            File::open(file)?.sync_data()?;
        } else if since.is_some_and(|it| mirror::changed_at(facts) >= it) {
            fs::set_permissions(file, facts.permissions())?;
        }
        Ok(())
    };
    match volume.metadata()? {
        facts if facts.is_dir() => mirror::each_file(&File::open(volume)?, 0, &visit)?,
        facts => visit(volume, &facts)?,
    }
    Ok(began)
}

fn too_long(limit: Duration, is_automatic: bool) -> anyhow::Error {
    let cure = if is_automatic {
        "allow a longer pause with a schedule, such as `ekiden volume protect --every 1hrs`"
    } else {
        "raise `max_pause_seconds`"
    };
    anyhow!(
        "the instance would have to be paused for more than {} s; {cure}, or put the volume on XFS or Btrfs, which \
         clone a file without copying it",
        limit.as_secs()
    )
}
