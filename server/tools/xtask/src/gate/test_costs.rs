//! Measures the processor time of each test, with all processes that it starts.
//!
//! Clusters and browsers are killed rather than waited for, so the kernel never adds their time to their test's. This looks
//! at all processes once a second instead. What the Docker engine and its containers use belongs to no test.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{fs, thread};

use crate::processor_time::Usage;

const INTERVAL: Duration = Duration::from_secs(1);
/// How many tests the table names.
const SHOWN: usize = 40;

#[derive(Debug, Default)]
pub(super) struct TestCosts {
    running: BTreeMap<u32, Process>,
    seconds: BTreeMap<String, f64>,
}

#[derive(Debug)]
struct Process {
    test: String,
    usage: Usage,
    /// What has been counted of its children that have ended. That time turns up again when it waits for them.
    counted: f64,
}

impl TestCosts {
    /// Watches the tests that nextest runs during `work`.
    pub(super) fn measure<T>(&mut self, work: impl FnOnce() -> T) -> T {
        thread::scope(|scope| {
            let (_working, ended) = mpsc::channel::<()>();
            scope.spawn(move || {
                while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    self.add(&processes(), test_of);
                }
            });
            work()
        })
    }

    fn add(&mut self, now: &BTreeMap<u32, Usage>, test_of: impl Fn(u32) -> Option<String>) {
        let ended: BTreeMap<_, _> =
            self.running.extract_if(.., |pid, _| !now.contains_key(pid)).collect();
        for Process { usage, counted, .. } in ended.values() {
            let ancestors =
                std::iter::successors(Some(usage.parent), |it| Some(ended.get(it)?.usage.parent));
            if let Some(heir) = ancestors.last().and_then(|it| self.running.get_mut(&it)) {
                heir.counted += usage.own + usage.children + counted;
            }
        }
        for (&pid, &usage) in now {
            let known = self.running.remove(&pid).or_else(|| {
                let inherited = self.running.get(&usage.parent).map(|it| it.test.clone());
                let usage = Usage { own: 0.0, children: 0.0, ..usage };
                Some(Process { test: inherited.or_else(|| test_of(pid))?, usage, counted: 0.0 })
            });
            let Some(Process { test, usage: before, counted }) = known else { continue };
            let unseen = usage.children - before.children - counted;
            *self.seconds.entry(test.clone()).or_default() +=
                usage.own - before.own + unseen.max(0.0);
            self.running.insert(pid, Process { test, usage, counted: (-unseen).max(0.0) });
        }
    }

    /// The most costly tests, and the sum of the others.
    pub(super) fn table(&self) -> String {
        let mut all = Vec::from_iter(self.seconds.iter().map(|(test, it)| (*it, test.as_str())));
        all.sort_by(|one, other| other.0.total_cmp(&one.0));
        let others =
            all.drain(SHOWN.min(all.len())..).map(|(seconds, _)| seconds).reduce(|a, b| a + b);
        all.extend(others.map(|seconds| (seconds, "all others")));
        all.iter().map(|(seconds, test)| format!("{seconds:>7.0}  {test}\n")).collect()
    }
}

fn processes() -> BTreeMap<u32, Usage> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|it| it.file_name().to_str()?.parse().ok());
    pids.filter_map(|pid| Some((pid, Usage::of(pid)?))).collect()
}

/// The test that nextest has named in the environment of a process.
fn test_of(pid: u32) -> Option<String> {
    let environment = fs::read_to_string(format!("/proc/{pid}/environ")).ok()?;
    let value = |name| environment.split('\0').find_map(|it| it.strip_prefix(name));
    Some(format!("{} {}", value("CARGO_PKG_NAME=")?, value("NEXTEST_TEST_NAME=")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_process_of_a_test_counts_once_whether_it_is_waited_for_or_not() {
        let mut costs = TestCosts::default();
        for sample in [
            &[
                (9, 1, 50.0, 0.0),
                (10, 9, 1.0, 0.0),
                (11, 10, 2.0, 0.0),
                (12, 11, 4.0, 0.0),
                (13, 10, 8.0, 0.0),
            ][..],
            // The test has waited for 11, that for 12, and for a process of 16 s that was never seen. 13 has lost its parent.
            &[(9, 1, 60.0, 0.0), (10, 9, 1.0, 22.0), (13, 1, 40.0, 0.0)],
            &[(9, 1, 70.0, 23.0)],
        ] {
            let now = sample
                .iter()
                .map(|&(pid, parent, own, children)| (pid, Usage { parent, own, children }));
            costs.add(&now.collect(), |pid| (pid == 10).then(|| "lb reloads".to_owned()));
        }
        assert_eq!(costs.table(), "     63  lb reloads\n");
    }
}
