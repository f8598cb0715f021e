//! Garbage-collects the sandboxes of ended tasks. The fuller the disk, the sooner the sandboxes are removed.
//!
//! The collector is stateless: every run scans all sandboxes, so none is missed after a restart. A sandbox is never
//! removed while its task is alive, or before the framework has acknowledged that the task has ended.
//!
//! A sandbox's age is counted from the time at which its task ended. That time comes from the agent's records, which a
//! task cannot tamper with. If the task is no longer in the records, the modification time of the sandbox folder is
//! used instead. The agent sets this modification time when the task ends.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use agent_core::Snapshot;
use host::clock::Clock;
use model::Timestamp;
use tokio::sync::watch;
use tracing::{debug, info};

use super::activity::Activity;
use super::config::Retention;
use super::line_times::marks_file;
use super::work_dir;

/// Minimum age at which a sandbox may be removed, however full the disk is.
const MIN_AGE: Duration = Duration::from_secs(60);

/// Removes old sandboxes periodically.
pub(super) async fn collect(
    work_dir: PathBuf,
    retention: Retention,
    clock: Clock,
    snapshot: watch::Receiver<Arc<Snapshot>>,
    activity: Activity,
) {
    loop {
        tokio::time::sleep(retention.watch_interval).await;
        let (work_dir, snapshot, now) = (work_dir.clone(), snapshot.clone(), clock.wall());
        let activity = activity.clone();
        let swept = tokio::task::spawn_blocking(move || {
            let age = allowed_age(retention, usage(&work_dir));
            sweep(&work_dir, || known(&snapshot.borrow()), age, now, &activity)
        });
        match swept.await {
            Ok(0) => {}
            Ok(removed) => info!("removed {removed} old sandboxes"),
            Err(error) => debug!("could not look for old sandboxes: {error}"),
        }
    }
}

/// Removes every sandbox that exceeds the age limit, using the limit that applies when the disk is full. Returns how
/// many sandboxes were removed.
pub(super) async fn free_space(
    work_dir: &Path,
    retention: Retention,
    clock: Clock,
    snapshot: &Snapshot,
    activity: Activity,
) -> usize {
    let (work_dir, known, now) = (work_dir.to_owned(), known(snapshot), clock.wall());
    let age = allowed_age(retention, 1.0);
    tokio::task::spawn_blocking(move || sweep(&work_dir, || known, age, now, &activity))
        .await
        .unwrap_or(0)
}

/// What the agent's records say about the task of a sandbox.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Known {
    /// The task is alive, or its end has not been acknowledged.
    Live,
    /// The task ended at this time, in seconds since 1970.
    Ended(f64),
}

fn known(snapshot: &Snapshot) -> BTreeMap<PathBuf, Known> {
    let all = snapshot.executors.values().map(|executor| {
        let end = executor.end().filter(|_| executor.is_complete());
        (
            PathBuf::from(&executor.sandbox),
            end.map_or(Known::Live, |end| Known::Ended(end.at.as_secs_f64())),
        )
    });
    all.collect()
}

/// Maximum sandbox age at the given disk usage.
///
/// Compat: as in Mesos, the age is `gc_delay × max(0, 1 − gc_disk_headroom − usage)`. Here it is never less than
/// [`MIN_AGE`].
pub(super) fn allowed_age(retention: Retention, usage: f64) -> Duration {
    let age = retention.delay.mul_f64((1.0 - retention.disk_headroom - usage).clamp(0.0, 1.0));
    age.max(MIN_AGE.min(retention.delay))
}

/// Fraction of the file system that is in use; 0 if unknown.
pub(super) fn usage(work_dir: &Path) -> f64 {
    rustix::fs::statvfs(work_dir).map_or(0.0, |space| {
        let fraction = |blocks: u64| blocks as f64 / space.f_blocks.max(1) as f64;
        1.0 - fraction(space.f_bavail)
    })
}

/// Removes the sandboxes of tasks that ended at least `age` ago, and returns how many were removed.
///
/// `known` reads the agent's task records. It is called only after the sandboxes have been listed. A task is recorded
/// before its sandbox is created, so `known` sees every new task whose sandbox was listed. A new task's sandbox is
/// therefore never mistaken for an abandoned one.
fn sweep(
    work_dir: &Path,
    known: impl FnOnce() -> BTreeMap<PathBuf, Known>,
    age: Duration,
    now: Timestamp,
    activity: &Activity,
) -> usize {
    let executors = executors(work_dir);
    let known = known();
    let (mut removed, mut ended) = (0, 0);
    for Executor { framework, executor, runs } in executors {
        ended += runs.iter().filter(|run| known.get(*run) != Some(&Known::Live)).count();
        let old = runs.into_iter().filter(|run| is_old(run, known.get(run), age, now));
        let gone = old.filter(|run| remove(run, activity)).count();
        if gone > 0 {
            removed += gone;
            remove_if_empty(&executor.join("runs"), &executor, &framework);
        }
    }
    activity.counts().sandboxes_removed += removed as u64;
    activity.counts().sandboxes_pending = (ended - removed) as u64;
    removed
}

/// One executor and the folders of its sandboxes.
struct Executor {
    framework: PathBuf,
    executor: PathBuf,
    runs: Vec<PathBuf>,
}

fn executors(work_dir: &Path) -> Vec<Executor> {
    let mut found = Vec::new();
    for agent in folders(&work_dir.join("slaves")) {
        for framework in folders(&agent.join("frameworks")) {
            for executor in folders(&framework.join("executors")) {
                let runs = folders(&executor.join("runs"));
                found.push(Executor { framework: framework.clone(), executor, runs });
            }
        }
    }
    found
}

pub(super) fn folders(parent: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(parent).into_iter().flatten().flatten();
    let is_folder = |entry: &std::fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_dir());
    entries.filter(is_folder).map(|entry| entry.path()).collect()
}

fn is_old(run: &Path, known: Option<&Known>, age: Duration, now: Timestamp) -> bool {
    let now = now.as_secs_f64();
    let elapsed = match known {
        Some(Known::Live) => return false,
        Some(Known::Ended(ended)) => now - ended,
        None => {
            let Some(modified) = modified_at(run) else { return false };
            if modified > now {
                // A modification time in the future must have been set by the task. Reset the time to the present, so
                // that the sandbox's age is counted from now.
                if let Err(error) = work_dir::touch_sandbox(run) {
                    debug!("could not set the modification time of `{}`: {error}", run.display());
                }
            }
            now - modified
        }
    };
    elapsed >= 0.0 && elapsed >= age.as_secs_f64()
}

/// Modification time of a sandbox's folder, in seconds since 1970.
fn modified_at(run: &Path) -> Option<f64> {
    let time = std::fs::symlink_metadata(run).ok()?.modified().ok()?;
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs_f64())
}

fn remove(run: &Path, activity: &Activity) -> bool {
    marks_file::remove(run);
    match std::fs::remove_dir_all(run) {
        Ok(()) => true,
        Err(error) => {
            activity.counts().sandbox_removals_failed += 1;
            debug!("the old sandbox `{}` could not be removed: {error}", run.display());
            false
        }
    }
}

/// Removes a dangling `latest` link from `runs`. Then removes `runs` and its parents, up to and including `framework`,
/// stopping at the first folder that is not empty.
fn remove_if_empty(runs: &Path, executor: &Path, framework: &Path) {
    let latest = runs.join("latest");
    if !latest.exists() {
        let _not_there = std::fs::remove_file(&latest);
    }
    for folder in [runs, executor, &framework.join("executors"), framework] {
        // A folder that is not empty stays, and so do its parents.
        if std::fs::remove_dir(folder).is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    const RETENTION: Retention = Retention {
        delay: Duration::from_secs(1_000),
        disk_headroom: 0.1,
        watch_interval: Duration::from_secs(60),
    };

    fn sandbox(work_dir: &TempDir, task: &str, run: &str) -> PathBuf {
        let path =
            work_dir.path().join(format!("slaves/S0/frameworks/F/executors/{task}/runs/{run}"));
        work_dir::create_sandbox(&path).unwrap();
        path
    }

    fn in_seconds(seconds: u64) -> Timestamp {
        let now = Clock.wall().as_secs_f64() + Duration::from_secs(seconds).as_secs_f64();
        #[expect(clippy::cast_possible_truncation, reason = "milliseconds of this century")]
        Timestamp::from_millis((now * 1_000.0) as i64)
    }

    #[test]
    fn the_allowed_age_shrinks_as_the_disk_fills_up() {
        let age = |usage| allowed_age(RETENTION, usage).as_secs();
        assert_eq!([age(0.0), age(0.5), age(0.9), age(1.0)], [900, 400, 60, 60]);
    }

    /// Runs the real `sweep`, and checks that the metrics agree with the number of sandboxes that it removed.
    fn sweep(
        work_dir: &Path,
        known: impl FnOnce() -> BTreeMap<PathBuf, Known>,
        age: Duration,
        now: Timestamp,
    ) -> usize {
        let activity = Activity::default();
        let removed = super::sweep(work_dir, known, age, now, &activity);
        assert_eq!(activity.counts().sandboxes_removed, removed as u64);
        removed
    }

    fn nothing_known() -> BTreeMap<PathBuf, Known> {
        BTreeMap::new()
    }

    #[test]
    fn old_sandboxes_are_removed_and_live_ones_are_kept() {
        let work_dir = TempDir::new().unwrap();
        let (ended, running) = (sandbox(&work_dir, "a", "1"), sandbox(&work_dir, "b", "2"));
        std::fs::write(ended.with_file_name(".1.stdout.times"), [1; 16]).unwrap();
        let live = || BTreeMap::from([(running.clone(), Known::Live)]);
        let age = Duration::from_secs(500);
        assert_eq!(sweep(work_dir.path(), live, age, in_seconds(400)), 0);
        assert!(ended.exists());
        assert_eq!(sweep(work_dir.path(), live, age, in_seconds(600)), 1);
        assert!(!ended.exists() && running.exists());
        assert!(!work_dir.path().join("slaves/S0/frameworks/F/executors/a").exists());
        assert_eq!(sweep(work_dir.path(), nothing_known, age, in_seconds(600)), 1);
        assert!(!work_dir.path().join("slaves/S0/frameworks/F").exists());
        assert!(work_dir.path().join("slaves/S0").exists(), "the agent's own folder stays");
    }

    /// Sets the modification time of a path, as a task can do with its own files.
    fn touch(path: &Path, seconds: u64) {
        let time = UNIX_EPOCH + Duration::from_secs(seconds);
        let times = std::fs::FileTimes::new().set_modified(time);
        std::fs::File::open(path).unwrap().set_times(times).unwrap();
    }

    const YEAR_2099: u64 = 4_070_908_800;

    #[test]
    fn a_task_cannot_delay_sandbox_removal_with_mtimes_or_symlinks() {
        let work_dir = TempDir::new().unwrap();
        let run = sandbox(&work_dir, "a", "1");
        for path in [&run, &run.join("stdout"), &run.join("stderr")] {
            touch(path, YEAR_2099);
        }
        std::fs::remove_file(run.join("stdout")).unwrap();
        // `/proc/uptime` always has the current time as its modification time.
        std::os::unix::fs::symlink("/proc/uptime", run.join("stdout")).unwrap();
        touch(&run, YEAR_2099);
        let ended = in_seconds(0).as_secs_f64();
        let known = || BTreeMap::from([(run.clone(), Known::Ended(ended))]);
        let age = Duration::from_secs(500);
        assert_eq!(sweep(work_dir.path(), known, age, in_seconds(400)), 0);
        assert_eq!(sweep(work_dir.path(), known, age, in_seconds(600)), 1);
        assert!(!run.exists());
    }

    #[test]
    fn a_future_mtime_does_not_keep_the_sandbox_of_a_forgotten_task() {
        let work_dir = TempDir::new().unwrap();
        let run = sandbox(&work_dir, "a", "1");
        std::fs::remove_file(run.join("stdout")).unwrap();
        std::os::unix::fs::symlink("/proc/uptime", run.join("stdout")).unwrap();
        touch(&run, YEAR_2099);
        let age = Duration::from_secs(500);
        assert_eq!(sweep(work_dir.path(), nothing_known, age, in_seconds(0)), 0);
        assert_eq!(sweep(work_dir.path(), nothing_known, age, in_seconds(400)), 0);
        assert_eq!(sweep(work_dir.path(), nothing_known, age, in_seconds(600)), 1);
    }

    #[test]
    fn a_sandbox_created_during_a_sweep_is_not_removed() {
        let work_dir = TempDir::new().unwrap();
        let run = sandbox(&work_dir, "a", "1");
        // Give the sandbox an old modification time, as can happen when a fetched archive is extracted.
        touch(&run, 1_000_000_000);
        let known = || {
            let new = sandbox(&work_dir, "b", "2");
            touch(&new, 1_000_000_000);
            BTreeMap::from([(run.clone(), Known::Live)])
        };
        assert_eq!(sweep(work_dir.path(), known, Duration::ZERO, in_seconds(0)), 0);
        assert!(run.exists());
    }

    #[test]
    fn a_link_in_a_sandbox_is_not_followed() {
        let (work_dir, elsewhere) = (TempDir::new().unwrap(), TempDir::new().unwrap());
        let precious = elsewhere.path().join("precious");
        std::fs::write(&precious, "x").unwrap();
        let ended = sandbox(&work_dir, "a", "1");
        std::os::unix::fs::symlink(elsewhere.path(), ended.join("link")).unwrap();
        assert_eq!(sweep(work_dir.path(), nothing_known, Duration::ZERO, in_seconds(1)), 1);
        assert!(precious.exists());
    }

    #[test]
    fn a_symlink_to_a_recently_modified_file_does_not_keep_a_sandbox() {
        let work_dir = TempDir::new().unwrap();
        let ended = sandbox(&work_dir, "a", "1");
        let future = Clock.wall().as_secs_f64() + 1_000_000.0;
        let young = work_dir.path().join("young");
        let file = std::fs::File::create(&young).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_secs_f64(future)).unwrap();
        std::fs::remove_file(ended.join("stdout")).unwrap();
        std::os::unix::fs::symlink(&young, ended.join("stdout")).unwrap();
        let age = Duration::from_secs(500);
        assert_eq!(sweep(work_dir.path(), nothing_known, age, in_seconds(600)), 1);
    }
}
