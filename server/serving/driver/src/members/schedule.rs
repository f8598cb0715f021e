//! The backups that every master takes by itself.
//!
//! The names of the files are the only memory, so a restart neither delays a backup nor pushes an older one out. Files
//! with other names are never touched.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use coordination::Cluster;
use host::clock::Clock;
use host::trouble::Trouble;
use model::Timestamp;
use tokio::task::spawn_blocking;
use tracing::{info, warn};

use super::backups::store;

const PREFIX: &str = "automatic-";
/// How often a master looks whether a backup is due. A new cluster gets its first after that time.
const CHECK_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// Where and how often to take backups.
#[derive(Debug, Clone)]
pub struct Schedule {
    pub folder: PathBuf,
    pub interval: Duration,
    /// How many are kept; 0 turns them off.
    pub kept: usize,
}

impl Schedule {
    /// Takes backups until the future is dropped. `is_failing` tells how the latest attempt went.
    pub async fn run(self, cluster: Cluster, is_failing: Arc<AtomicBool>) {
        if self.kept == 0 {
            return;
        }
        let mut trouble = Trouble::default();
        loop {
            tokio::time::sleep(self.interval.min(CHECK_INTERVAL)).await;
            let outcome = self.take_if_due(&cluster).await;
            is_failing.store(outcome.is_err(), Ordering::Relaxed);
            if let Err(error) = outcome
                && trouble.failed(&error)
            {
                warn!("cannot take a backup in {}, will try again: {error}", self.folder.display());
            }
        }
    }

    async fn take_if_due(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let (schedule, now) = (self.clone(), Clock.wall());
        if spawn_blocking(move || schedule.is_due(now)).await?? {
            let (schedule, backup) = (self.clone(), cluster.backup().await?);
            let path = spawn_blocking(move || schedule.add(now, &backup)).await??;
            info!("wrote the backup {}", path.display());
        }
        Ok(())
    }

    /// When the newest of these backups was taken.
    pub fn latest(&self) -> io::Result<Option<Timestamp>> {
        Ok(self.taken()?.pop())
    }

    fn is_due(&self, now: Timestamp) -> io::Result<bool> {
        let age = |at: &Timestamp| Duration::from_millis(now.as_millis().abs_diff(at.as_millis()));
        Ok(self.taken()?.iter().all(|at| age(at) >= self.interval))
    }

    /// Stores a backup, and only then removes the oldest others.
    fn add(&self, now: Timestamp, backup: &[u8]) -> io::Result<PathBuf> {
        let (earlier, path) = (self.taken()?, self.path_of(now));
        store(&self.folder, &path, backup)?;
        for old in earlier.into_iter().rev().skip(self.kept.saturating_sub(1)) {
            fs::remove_file(self.path_of(old))?;
        }
        Ok(path)
    }

    /// A name has no colons, because `scp` and `tar` would take it for a host.
    fn path_of(&self, at: Timestamp) -> PathBuf {
        self.folder.join(format!("{PREFIX}{at}").replace(':', "_"))
    }

    /// The times of the existing backups, oldest first.
    fn taken(&self) -> io::Result<Vec<Timestamp>> {
        let files = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            files => files?,
        };
        let time_of = |file: fs::DirEntry| {
            let text = file.file_name().to_str()?.strip_prefix(PREFIX)?.replace('_', ":");
            Timestamp::parse(&text).ok().filter(|at| self.path_of(*at) == file.path())
        };
        let mut times: Vec<_> = files.flatten().filter_map(time_of).collect();
        times.sort();
        Ok(times)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    const HOUR: i64 = 3_600_000;

    #[test]
    fn one_private_backup_is_taken_a_day_and_only_the_oldest_automatic_ones_are_removed() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("backups");
        let schedule = Schedule { folder, interval: Duration::from_secs(86_400), kept: 3 };
        let by_hand = schedule.folder.join("automatic-but-mine");
        store(&schedule.folder, &by_hand, b"").unwrap();
        for now in (0..100).map(|hours| Timestamp::from_millis(hours * HOUR)) {
            if schedule.is_due(now).unwrap() {
                schedule.add(now, b"state").unwrap();
            }
        }
        let expected = [48, 72, 96].map(|hours| Timestamp::from_millis(hours * HOUR));
        assert_eq!(schedule.taken().unwrap(), expected);
        assert!(by_hand.exists());
        let newest = schedule.folder.join("automatic-1970-01-05T00_00_00.000Z");
        let mode = |path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!([mode(&schedule.folder), mode(&newest)], [0o700, 0o600]);

        let set_back = Timestamp::from_millis(0);
        assert!(schedule.is_due(set_back).unwrap());
        assert!(schedule.add(set_back, b"state").unwrap().exists());
    }
}
