//! Measures what the containers and volumes use, every few seconds, and has the core report it to the master.
//!
//! The kernel's counters only grow, so CPU and traffic are differences between two readings. A container's first report
//! lacks them.

pub(crate) mod sizes;

use std::collections::BTreeMap;
use std::sync::Arc;

use agent_core::container::ContainerName;
use agent_core::holdings::Folder;
use agent_core::{Command, Executor, Snapshot};
use containerizer::{Meter, Usage, machine_traffic};
use host::clock::Clock;
use proto::link::{Amounts, ContainerUse, Traffic, USE_INTERVAL, UseReport, VolumeUse};
use proto::mesos::v1;
use tokio::sync::{mpsc, watch};
use tokio::time::MissedTickBehavior;

use self::sizes::Sizes;
use crate::http::executors::allocated;
use crate::http::usage::running;
use crate::output_bounds::Pressure;
use crate::room;

/// The counters at one moment.
#[derive(Default)]
struct Reading {
    seconds: f64,
    machine: Option<[u64; 2]>,
    containers: BTreeMap<ContainerName, Usage>,
}

/// Samples until the core has stopped.
pub(super) async fn run(
    mut meter: Meter,
    state: watch::Receiver<Arc<Snapshot>>,
    inbox: mpsc::Sender<Command>,
    pressure: watch::Sender<Pressure>,
    clock: Clock,
) {
    let (mut before, mut sizes) = (Reading::default(), Sizes::default());
    let mut ticks = tokio::time::interval(USE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let snapshot = Arc::clone(&state.borrow());
        let names = running(&snapshot).map(|it| it.name.clone()).collect();
        let containers = meter.measure(names, move || clock.wall()).await;
        let sampling = tokio::task::spawn_blocking(move || {
            let (seconds, machine) = (clock.wall().as_secs_f64(), machine_traffic());
            let now = Reading { seconds, machine, containers };
            let folders = snapshot.holdings.folders.values();
            let volumes: Vec<_> = folders.map(|it| it.path(&snapshot.settings.work_dir)).collect();
            sizes.advance(
                running(&snapshot).map(|it| &it.sandbox).chain(&volumes).map(String::as_str),
            );
            (report(&snapshot, &before, &now, &sizes), used(&snapshot, &sizes), now, sizes)
        });
        let Ok((mut report, (used, reserved), now, advanced)) = sampling.await else { return };
        pressure.send_modify(|it| {
            (it.used, it.reserved, report.noisy_task) = (used, Some(reserved), it.noisy_task());
        });
        (before, sizes) = (now, advanced);
        if inbox.send(Command::UseMeasured(report)).await.is_err() {
            return;
        }
    }
}

fn report(snapshot: &Snapshot, before: &Reading, now: &Reading, sizes: &Sizes) -> UseReport {
    let container = |executor: &Executor| {
        let (before, now) =
            (before.containers.get(&executor.name), now.containers.get(&executor.name)?);
        let (millicpus, traffic) =
            before.map(|before| rates(&before.statistics, &now.statistics)).unwrap_or_default();
        let [mem_kib, disk_kib] =
            [now.working_set, sizes.of(&executor.sandbox)].map(|bytes| Some(bytes? >> 10));
        let [allocated, limit] = bounds(snapshot, executor);
        Some(ContainerUse {
            framework_id: v1::FrameworkId { value: executor.framework.to_string() },
            executor_id: v1::ExecutorId { value: executor.id.to_string() },
            task_id: snapshot.tasks_of(executor).next().map(|task| task.info.task_id.clone()),
            used: Amounts { millicpus, mem_kib, disk_kib },
            allocated,
            limit,
            traffic,
        })
    };
    let volumes = snapshot.holdings.folders.iter().filter_map(|((role, id), folder)| {
        let used_kib = sizes.of(&folder.path(&snapshot.settings.work_dir))? >> 10;
        Some(VolumeUse { role: role.to_string(), id: id.to_string(), used_kib })
    });
    UseReport {
        noisy_task: None,
        volumes: volumes.collect(),
        containers: running(snapshot).filter_map(container).collect(),
        traffic: traffic(before.machine, now.machine, now.seconds - before.seconds),
    }
}

/// What each volume takes, and the bytes into which those in the work directory may still grow.
fn used(snapshot: &Snapshot, sizes: &Sizes) -> (BTreeMap<Folder, u64>, u64) {
    let measured =
        |it: &Folder| Some((it.clone(), sizes.of(&it.path(&snapshot.settings.work_dir))?));
    let used = snapshot.holdings.folders.values().filter_map(measured).collect();
    let reserved = room::unused(&room::sized_volumes(snapshot), &used);
    (used, reserved)
}

/// The thousandths of a CPU, and the traffic, between two readings of a container.
fn rates(
    before: &v1::ResourceStatistics,
    now: &v1::ResourceStatistics,
) -> (Option<u64>, Option<Traffic>) {
    let seconds = now.timestamp - before.timestamp;
    let cpu =
        |it: &v1::ResourceStatistics| Some(it.cpus_user_time_secs? + it.cpus_system_time_secs?);
    let bytes = |it: &v1::ResourceStatistics| Some([it.net_rx_bytes?, it.net_tx_bytes?]);
    let cpus =
        cpu(before).zip(cpu(now)).and_then(|(before, now)| whole(1e3 * (now - before) / seconds));
    (cpus, traffic(bytes(before), bytes(now), seconds))
}

fn traffic(before: Option<[u64; 2]>, now: Option<[u64; 2]>, seconds: f64) -> Option<Traffic> {
    let rate = |at: usize| whole(now?[at].checked_sub(before?[at])? as f64 / seconds);
    Some(Traffic { received: rate(0)?, sent: rate(1)? })
}

/// What is booked for a container, and what it may use. Its volumes are measured on their own.
fn bounds(snapshot: &Snapshot, executor: &Executor) -> [Amounts; 2] {
    let booked = allocated(snapshot, executor).filter(|kind| kind.volume().is_none());
    let beyond = |name: &str| -> f64 {
        let live = snapshot.tasks_of(executor).filter(|task| !task.state.is_terminal());
        let beyond = live.filter_map(|task| {
            let asked = task.info.resources.iter().filter(|it| it.name == name);
            let asked: f64 = asked.filter_map(|it| Some(it.scalar.as_ref()?.value)).sum();
            Some(task.info.limits.get(name)?.value - asked)
        });
        beyond.sum()
    };
    let amounts = |more: &dyn Fn(&str) -> f64| {
        let [millicpus, mem_kib, disk_kib] = [("cpus", 1e3), ("mem", 1_024.0), ("disk", 1_024.0)]
            .map(|(name, unit)| whole(unit * (booked.scalar(name).to_f64() + more(name))));
        Amounts { millicpus, mem_kib, disk_kib }
    };
    [amounts(&|_| 0.0), amounts(&beyond)]
}

/// `None` for no limit, and for the rate of a counter that was reset or read while the clock was set back.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is checked first")]
pub(crate) fn whole(value: f64) -> Option<u64> {
    (value.is_finite() && value >= 0.0).then(|| value.round() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counters(timestamp: f64, cpu_seconds: f64, bytes: u64) -> v1::ResourceStatistics {
        v1::ResourceStatistics {
            timestamp,
            cpus_user_time_secs: Some(cpu_seconds),
            cpus_system_time_secs: Some(cpu_seconds),
            net_rx_bytes: Some(bytes),
            net_tx_bytes: Some(2 * bytes),
            ..Default::default()
        }
    }

    #[test]
    fn rates_are_differences_and_a_counter_or_a_clock_that_goes_back_gives_none() {
        let before = counters(100.0, 1.0, 1_000);
        let traffic = Traffic { received: 50, sent: 100 };
        assert_eq!(rates(&before, &counters(110.0, 2.5, 1_500)), (Some(300), Some(traffic)));
        assert_eq!(rates(&before, &counters(110.0, 0.5, 10)), (None, None));
        assert_eq!(rates(&before, &counters(90.0, 2.5, 1_500)), (None, None));
        assert_eq!(rates(&before, &before), (None, None));
    }
}
