//! `ekiden-executor guard FOLDER`: kills the users of a volume when its lease ends, whatever has become of the agent.
//!
//! FOLDER has one [`Lease`] for each volume, named like the volume's folder. The guard goes on killing for a while, since a
//! slow engine may start a container late. It holds a lock on FOLDER, so there is one guard at a time.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use executor::Lease;
use executor::users::{signal_all, users_of};
use rustix::event::{Timespec, poll};
use rustix::process::{Signal, setsid};

use crate::supervise::{detach, give_up, now, tell_agent};

/// The longest that a user outlives its lease.
const TICK: Timespec = Timespec { tv_sec: 0, tv_nsec: 200_000_000 };
/// How long after the end of a lease the guard still looks for users.
const WATCH: Duration = Duration::from_secs(600);

type Leases = BTreeMap<String, Duration>;

pub(crate) fn run(folder: &Path) -> ExitCode {
    let lock = match File::open(folder) {
        Ok(lock) => lock,
        Err(error) => return give_up(&format!("could not open {}: {error}", folder.display())),
    };
    let _ = setsid();
    let _ = fs::write("/proc/self/oom_score_adj", "-1000");
    let mut is_guard = lock.try_lock().is_ok();
    tell_agent(executor::STARTED);
    detach();
    let mut leases = Leases::new();
    while is_guard {
        while guard(folder, &mut leases) {
            let _ = poll(&mut [], Some(&TICK));
        }
        // The agent may have written a lease and seen the lock since the last look.
        let _ = lock.unlock();
        is_guard = guard(folder, &mut leases) && lock.try_lock().is_ok();
    }
    ExitCode::SUCCESS
}

/// Kills what has outlived its lease, and returns whether there is still something to watch.
fn guard(folder: &Path, leases: &mut Leases) -> bool {
    // A folder that has been removed releases nothing: the leases that are known run out.
    let is_present = refresh(folder, leases).is_some();
    let moment = now();
    let ended = leases.iter().filter(|(_, until)| **until <= moment);
    let ended: Vec<_> = ended.map(|(name, _)| name.clone()).collect();
    let users = if ended.is_empty() { Vec::new() } else { users_of(&ended) };
    signal_all(&users, Signal::KILL);
    let watch = if is_present { WATCH } else { Duration::ZERO };
    !users.is_empty() || leases.values().any(|until| *until + watch > moment)
}

/// The agent releases a lease by removing its file. One that cannot be read stays as it was.
fn refresh(folder: &Path, leases: &mut Leases) -> Option<()> {
    let entries = fs::read_dir(folder).ok()?.flatten();
    for name in entries.filter_map(|it| it.file_name().into_string().ok()) {
        let bytes = fs::read(folder.join(&name)).ok().filter(|_| !name.starts_with('.'));
        leases.extend(bytes.and_then(|it| Some((name, Lease::from_bytes(&it).ok()?.until))));
    }
    let mut left = leases.clone();
    left.retain(|name, _| fs::exists(folder.join(name)).unwrap_or(true));
    fs::exists(folder).ok()?.then(|| *leases = left)
}
