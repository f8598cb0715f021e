//! The agent's state and [`Agent::apply`], the only way to change it.
//!
//! Invariants:
//! * An executor is journalled before its container is created.
//! * A status update is journalled before it is sent, and is kept until it is acknowledged.
//! * A container is started at most once.
//! * Frames are sent only on the newest link (connection to a master).
//! * Except for the registration request, frames are sent only while the agent is registered on that link.

mod accept;
mod calls;
mod checking;
mod completed;
mod containers;
mod deadline;
mod drain;
mod endings;
mod errands;
mod gpus;
mod group_launch;
mod groups;
mod kill;
mod launch;
mod leases;
mod leftovers;
mod link;
mod mounts;
mod namespaces;
mod network;
mod operations;
mod path_writers;
mod ports;
mod recovery;
mod store;
mod supply;
mod updates;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use imbl::OrdMap;
use model::{AgentId, Epoch, ExecutorId, FrameworkId, Instant, Timestamp};
use proto::mesos::v1;
use runtime::{Core, Now, Output};

use crate::command::{Command, Timer};
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::{Custom, Executor};
use crate::holdings::Holdings;
use crate::record::{Entry, Record};
use crate::settings::Settings;
use crate::snapshot::{Counts, Snapshot};
use crate::task::{Task, TaskKey};
use crate::uuids::Uuids;

pub(crate) use self::link::Link;
pub(crate) use self::mounts::app_of_task;
pub(crate) use self::ports::widest;
use self::recovery::Recovery;

/// A Mesos agent: its executors and their tasks, its link to the master, and the updates that it still has to deliver.
#[derive(Debug)]
pub struct Agent {
    settings: Arc<Settings>,
    uuids: Uuids,
    id: Option<AgentId>,
    /// The machine's boot ID. During journal replay, this is the most recently recorded boot ID.
    boot: Option<String>,
    link: Link,
    recovery: Recovery,
    /// The highest generation of the cluster that the agent has met. Masters of an earlier one are rejected.
    generation: u64,
    /// The highest leadership epoch of that generation that the agent has followed. Masters with a lower epoch are
    /// rejected.
    epoch: Epoch,
    /// The master that the agent is connected to, or was most recently connected to.
    master: Option<Arc<v1::MasterInfo>>,
    frameworks: OrdMap<FrameworkId, Arc<v1::FrameworkInfo>>,
    executors: OrdMap<ContainerName, Arc<Executor>>,
    /// The containers of the live custom executors.
    custom_names: BTreeMap<(FrameworkId, ExecutorId), ContainerName>,
    /// The ends of custom executors since the registration was sent, which still listed them.
    unreported_ends: Vec<proto::link::ExecutorEnded>,
    /// The tasks of those executors.
    tasks: OrdMap<TaskKey, Arc<Task>>,
    /// Ended executors whose updates are all acknowledged, oldest first.
    completed: BTreeMap<FrameworkId, VecDeque<ContainerName>>,
    /// Frameworks that have been shut down, oldest first. The agent no longer sends status updates for their tasks.
    ended_frameworks: Vec<FrameworkId>,
    groups: groups::Groups,
    holdings: Holdings,
    errands: errands::Errands,
    leases: leases::Leases,
    network: network::Network,
    checks: checking::Checks,
    launches: launch::Launches,
    /// Ended containers whose removal is already scheduled.
    removals: BTreeSet<ContainerName>,
    /// The shutdown reason, if the agent is shutting down. The agent exits once its last container has ended.
    shutdown_reason: Option<String>,
    /// The latest drain settings received from the master.
    drain: proto::link::UpdateDrain,
    /// Whether the disk has too little free space for another task.
    is_disk_full: bool,
    disk_used_percent: Option<u32>,
    /// The latest measurement. A new leader gets it at once, so that a failover leaves no gap in the charts.
    use_report: Option<proto::link::UseReport>,
    counts: Counts,
    /// Wall-clock time of the command being applied.
    wall: Timestamp,
}

impl Core for Agent {
    type Command = Command;
    type Effect = Effect;
    type Write = Record;
    type Timer = Timer;
    type Snapshot = Snapshot;

    fn handle(&mut self, now: Now, command: Command) -> Vec<Effect> {
        tracing::debug!(command = command.name(), "command");
        self.apply(now.instant, now.wall, command)
    }

    fn snapshot(&self) -> Self::Snapshot {
        Self::snapshot(self)
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "every other effect is for the driver")]
    fn classify(effect: Effect) -> Output<Self::Write, Self::Timer, Effect> {
        match effect {
            // The second field of `Output::Write` is the size of the write. Passing 0 is fine, because the journal does
            // not limit the size of a batch.
            Effect::Journal(record) => Output::Write(record, 0),
            Effect::ArmTimer { at, timer } => Output::Timer(at, timer),
            other => Output::Other(other),
        }
    }

    fn timer_fired(timer: Timer) -> Command {
        Command::TimerFired(timer)
    }
}

impl Agent {
    /// Applies one command at `now` and returns the effects that the driver must carry out. `wall` is the wall-clock
    /// time, used for timestamps and for durations that span a restart.
    ///
    /// This method is deterministic: the same state, times and command always produce the same new state and effects.
    pub fn apply(&mut self, now: Instant, wall: Timestamp, command: Command) -> Vec<Effect> {
        self.wall = wall;
        let mut effects = self.dispatch(now, command);
        effects.extend(self.settle_groups(now));
        effects.extend(self.create_waiting_containers());
        effects.extend(self.start_errands(now));
        effects.extend(self.tend_network(now));
        effects.extend(self.register_if_recovered(now));
        effects
    }

    fn dispatch(&mut self, now: Instant, command: Command) -> Vec<Effect> {
        match command {
            Command::LinkOpened(connection, generation) => {
                self.link_opened(now, connection, generation)
            }
            Command::LinkClosed(connection) => self.link_closed(connection),
            Command::FrameArrived(connection, frame) => self.frame_arrived(now, connection, *frame),
            Command::LaunchProgress(name, text) => self.launch_progress(now, &name, text),
            Command::StepTaken(name, step) => self.step_taken(now, &name, step),
            Command::LaunchFailed(name, failure) => self.launch_failed(now, &name, failure),
            Command::ContainerLaunched(name, inspection) => {
                self.container_launched(now, &name, inspection)
            }
            Command::ContainerEnded(name, exit) => self.container_ended(now, &name, &exit),
            Command::ContainerDiscarded(name) => self.container_discarded(now, &name),
            Command::DiscardDelayed(name) => self.discard_delayed(now, &name),
            Command::StopFailed(name, message) => self.stop_failed(now, &name, &message),
            Command::Resized(name, outcome) => self.resized(now, &name, outcome),
            Command::ExecutorCalled(request, call) => self.executor_called(now, request, *call),
            Command::StreamClosed(stream) => self.stream_closed(now, stream),
            Command::Probed { task, kind, number, outcome } => {
                self.probed(now, &task, kind, number, &outcome)
            }
            Command::ContainersFound(kind, found) => self.containers_found(now, kind, found),
            Command::ExitTimeFound(name, ended) => vec![self.removal(now, name, ended)],
            Command::DiskChanged { is_full } => {
                self.is_disk_full = is_full;
                Vec::new()
            }
            Command::DiskMeasured { used_percent } => {
                self.disk_used_percent = Some(used_percent);
                Vec::new()
            }
            Command::UseMeasured(report) => {
                self.use_report = Some(report);
                self.report_use().into_iter().collect()
            }
            Command::FolderDeleted(folder) => self.folder_deleted(folder),
            Command::Inspected(framework, findings) => self.inspected(now, &framework, findings),
            Command::ErrandNews(id, news) => self.errand_news(now, id, news),
            Command::Guarded(folder, answer) => self.guarded(now, &folder, answer),
            Command::NamesakeFound(name) => {
                self.launches.use_namesake(&name);
                Vec::new()
            }
            Command::NetworkSetUp(condition, tunnel) => self.network_set_up(now, condition, tunnel),
            Command::ConnectionsRefused(all) => self.report_refusals(all),
            Command::PortsTried(asker, answer) => self.ports_tried(&asker, answer),
            Command::ProbeRelayed(report) => Vec::from_iter(self.tell_keeper(&report)),
            Command::FromStore(framework, data) => self.send_report_of_store(&framework, data),
            Command::FolderAdopted(name, folder) => Vec::from_iter(self.note_mount(name, folder)),
            Command::TimerFired(timer) => self.timer_fired(now, timer),
        }
    }

    /// Returns a read-only snapshot. This is cheap: it only clones a few reference-counted pointers.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            settings: Arc::clone(&self.settings),
            id: self.id.clone(),
            is_registered: self.link.is_admitted(),
            master: self.master.clone(),
            drain_config: self.drain.config,
            drain_started_at: self.drain.started_at,
            frameworks: self.frameworks.clone(),
            executors: self.executors.clone(),
            tasks: self.tasks.clone(),
            holdings: self.holdings.clone(),
            network: self.network.directory(),
            counts: self.counts.clone(),
        }
    }

    fn timer_fired(&mut self, now: Instant, timer: Timer) -> Vec<Effect> {
        match timer {
            Timer::ResendUpdate(key, uuid, attempt) => {
                self.resend_update(now, &key, &uuid, attempt)
            }
            Timer::AwaitAdmission(connection) => self.admission_overdue(connection),
            Timer::AwaitPing(connection) => self.ping_overdue(now, connection),
            Timer::RetryStop(name) => self.stop_running(now, &name),
            Timer::Check(name, kind) => self.check(now, &name, kind),
            Timer::Deadline(name) => self.deadline_passed(now, &name),
            Timer::AwaitRecovery(connection) => self.recovery_overdue(now, connection),
            Timer::AwaitExecutor(name) => self.subscription_overdue(now, &name),
            Timer::KillExecutor(name) => self.kill_executor(now, &name),
            Timer::EnforceKill(name, key) => self.enforce_kill(now, &name, &key),
            Timer::Shrink(name) => self.shrink(now, &name),
            Timer::PlanDeletions => self.plan_deletions(now),
            Timer::DeleteFolder(folder) => self.delete_folder(now, folder),
            Timer::ReviewNetwork => self.review_network(),
            Timer::AwaitNetwork(name) => self.network_overdue(now, &name),
            Timer::Rescan(kind) => vec![Effect::FindContainers(kind)],
            Timer::RemoveContainer(name) => {
                self.removals.remove(&name);
                vec![Effect::Remove(name)]
            }
        }
    }

    fn journal(entry: Entry) -> Effect {
        Effect::Journal(Record { entry })
    }

    /// The executor of a container, unless the container has ended.
    fn live(&self, name: &ContainerName) -> Option<&Executor> {
        self.executors.get(name).map(AsRef::as_ref).filter(|executor| executor.is_live())
    }

    fn live_mut(&mut self, name: &ContainerName) -> Option<&mut Executor> {
        self.executor_mut(name).filter(|executor| executor.is_live())
    }

    /// The custom executor in a container, unless the container has ended.
    fn custom(&self, name: &ContainerName) -> Option<&Custom> {
        self.live(name)?.custom.as_ref()
    }

    fn custom_mut(&mut self, name: &ContainerName) -> Option<&mut Custom> {
        self.live_mut(name)?.custom.as_mut()
    }

    /// The container of the live custom executor that a message names.
    fn custom_named(
        &self,
        framework: &v1::FrameworkId,
        executor: &v1::ExecutorId,
    ) -> Option<ContainerName> {
        let key = (FrameworkId::named(&framework.value)?, ExecutorId::named(&executor.value)?);
        self.custom_names.get(&key).cloned()
    }

    /// The tasks of an executor that have not ended, oldest first.
    fn live_tasks(&self, name: &ContainerName) -> Vec<Arc<Task>> {
        let keys = self.live(name).into_iter().flat_map(Executor::task_keys);
        keys.filter_map(|key| self.tasks.get(&key))
            .filter(|task| !task.state.is_terminal())
            .cloned()
            .collect()
    }

    /// The containers of the live executors that `wanted` selects.
    fn live_names(&self, wanted: impl Fn(&Executor) -> bool) -> Vec<ContainerName> {
        let selected = self.executors.values().filter(|it| it.is_live() && wanted(it));
        selected.map(|executor| executor.name.clone()).collect()
    }

    /// Any change to a default executor or to one of its members has its groups looked at again.
    fn executor_mut(&mut self, name: &ContainerName) -> Option<&mut Executor> {
        let executor = self.executors.get_mut(name).map(Arc::make_mut)?;
        self.groups.stir(executor);
        Some(executor)
    }

    /// The task that runs directly in a container.
    fn own_task(&self, name: &ContainerName) -> Option<&Task> {
        self.tasks.get(&self.executors.get(name)?.own_task()?).map(AsRef::as_ref)
    }

    fn task_mut(&mut self, key: &TaskKey) -> Option<&mut Task> {
        self.tasks.get_mut(key).map(Arc::make_mut)
    }
}

#[cfg(test)]
mod tests;
