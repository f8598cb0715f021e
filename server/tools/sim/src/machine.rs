//! A machine with its agent process, its disk and its container engine.
//!
//! The process may crash at any step, while the engine and its containers keep running. When the machine
//! loses power, everything on it stops, and the disk loses unsynced data.

mod disk;
pub(crate) mod engine;
pub(crate) mod errands;
mod executors;
mod hanging;
mod health;
pub(crate) mod jobs;
pub(crate) mod journal;
pub(crate) mod link;
pub(crate) mod store;

use std::collections::BTreeMap;
use std::time::Duration;

use agent_core::container::Kind;
use agent_core::{Agent, Command, Effect, Settings, Step};
use bytes::Bytes;
use model::v1::resources_to_v1;
use model::{Instant, Resources};
use proto::link::{AgentDescription, agent_frame};
use proto::mesos::v1;

use self::engine::Engine;
use self::jobs::{Job, JobId};
use self::journal::Journal;
use self::link::LinkClient;
use crate::bug::Bug;
use crate::driver::Driver;
use crate::event::{AgentEvent, Event, ProcessId};
use crate::world::World;

/// The process of an agent.
#[derive(Debug)]
pub(crate) struct AgentProcess {
    pub(crate) driver: Driver<Agent>,
    link: LinkClient,
    jobs: BTreeMap<JobId, Job>,
    last_job_id: JobId,
    store: Option<store::Talk>,
}

/// A machine and what runs on it.
#[derive(Debug, Default)]
pub(crate) struct Machine {
    pub(crate) agent: Option<AgentProcess>,
    pub(crate) incarnation: u64,
    pub(crate) boot: u64,
    pub(crate) paused_until: Option<Instant>,
    pub(crate) is_reachable: bool,
    /// From a loss of power until its agent starts again.
    pub(crate) is_off: bool,
    pub(crate) crash_countdown: Option<u64>,
    pub(crate) journal: Journal,
    pub(crate) disk: disk::Disk,
    pub(crate) store: store::Store,
    /// How often its work directory has been emptied.
    pub(crate) installs: u64,
    pub(crate) engine: Engine,
    pub(crate) leases: errands::Leases,
    /// What it has of the cluster's network.
    pub(crate) kernel: Option<std::sync::Arc<overlay::Plan>>,
}

/// Resources of every machine.
pub(crate) const RESOURCES: &str =
    "cpus:4.4;cpus(batch):0.2;mem:2048;mem(batch):64;disk:5000;ports:[31000-31011]";

/// The settings of a simulated agent, after so many boots of its machine and starts of its process.
pub fn settings(machine: usize, boot: u64, incarnation: u64) -> Settings {
    let total = Resources::parse(RESOURCES).unwrap_or_default();
    let (host, ip) = (format!("host{machine}"), format!("10.0.0.{}", 11 + machine));
    let address = v1::Address { hostname: Some(host.clone()), ip: Some(ip.clone()), port: 5_051 };
    Settings {
        description: AgentDescription {
            info: v1::AgentInfo {
                hostname: host,
                port: Some(5_051),
                resources: resources_to_v1(&total, None),
                ..v1::AgentInfo::default()
            },
            address,
            version: "1.11.0".to_owned(),
            capabilities: vec![v1::agent_info::Capability {
                r#type: Some(v1::agent_info::capability::Type::AgentOperationFeedback.into()),
            }],
            release: Some(model::release::VERSION.to_owned()),
            boot_id: Some(format!("boot-{machine}-{boot}")),
            incarnation: Some(format!("process-{machine}-{incarnation}")),
            ..AgentDescription::default()
        },
        ip,
        work_dir: format!("/machine{machine}"),
        cluster: "sim".to_owned(),
        directory_id: format!("directory-{machine}"),
        nonce: Bytes::from(format!("nonce-{machine}")),
        runs_docker: true,
        runs_processes: false,
        switches_user: false,
        max_processes: None,
        limits_cpu: false,
        executor_environment: Vec::new(),
        java_library: None,
        site: overlay::Site::new(([10, 0, 0, 11], 5_051).into()),
        can_encrypt: false,
        gpus: Vec::new(),
        seccomp_folder: None,
        sandbox_mount: "/mnt/mesos/sandbox".to_owned(),
        kill_grace: Duration::from_secs(5),
        registration_timeout: Duration::from_secs(60),
        reregistration_timeout: Duration::from_secs(30),
        recovery_timeout: Duration::from_secs(900),
        docker_stop_timeout: Duration::ZERO,
        container_dns: Vec::new(),
        volume_removal_delay: crate::invariants::volumes::REMOVAL_DELAY,
        remove_delay: Duration::from_secs(6 * 3_600),
        max_completed_executors: 150,
    }
}

impl World {
    pub(crate) fn start_agent(&mut self, machine: usize) {
        self.machines[machine].is_off = false;
        if self.machines[machine].agent.is_some() {
            return;
        }
        let seed = [self.random.next(), self.random.next()];
        let state = &mut self.machines[machine];
        state.incarnation += 1;
        state.paused_until = None;
        state.crash_countdown = None;
        let boot = if self.options.bug == Some(Bug::RebootNotNoticed) { 0 } else { state.boot };
        let mut settings = settings(machine, boot, state.incarnation);
        settings.nonce = format!("nonce-{machine}-{}", state.installs).into();
        let records = state.journal.open();
        self.trace
            .note(self.now, || format!("agent {machine}: starts with {} records", records.len()));
        let mut core = match Agent::recover(settings, seed, records) {
            Ok(core) => core,
            Err(error) => {
                return self.fail("records", format!("the agent cannot recover: {error}"));
            }
        };
        state.disk.offer_to(&mut core);
        state.disk.describe(&core);
        state.journal.rewrite(&core.checkpoint());
        let leased: Vec<_> =
            core.leased_folders().iter().map(|it| errands::path_of(machine, it)).collect();
        state.leases.retain(|folder, _| leased.contains(folder));
        let effects = core.start();
        state.agent = Some(AgentProcess {
            driver: Driver::new(core, effects),
            link: LinkClient::default(),
            jobs: BTreeMap::new(),
            last_job_id: 0,
            store: None,
        });
        self.agent_event(machine, AgentEvent::Connect);
        self.perform_agent(machine);
    }

    /// Crashes the agent process; its containers keep running.
    pub(crate) fn crash_agent(&mut self, machine: usize, restart_after: Duration) {
        if self.machines[machine].agent.is_none() {
            return;
        }
        self.trace.note(self.now, || format!("agent {machine}: crashes"));
        self.orphan_connections(ProcessId::Agent(machine), false);
        let state = &mut self.machines[machine];
        state.agent = None;
        state.crash_countdown = None;
        state.paused_until = None;
        self.schedule(self.now + restart_after, Event::StartAgent(machine));
    }

    /// Turns the power off: stops the process and every container, and drops unsynced data.
    pub(crate) fn crash_machine(&mut self, machine: usize, restart_after: Duration) {
        self.trace.note(self.now, || format!("machine {machine}: loses power"));
        self.note_cut_off(machine);
        self.orphan_connections(ProcessId::Agent(machine), true);
        let state = &mut self.machines[machine];
        let was_running = state.agent.take().is_some();
        state.crash_countdown = None;
        state.paused_until = None;
        (state.boot, state.is_off) = (state.boot + 1, true);
        state.engine.power_off();
        state.kernel = None;
        state.journal.lose_unsynced(&mut self.random);
        self.check.updates.machine_died(machine);
        if was_running {
            self.schedule(self.now + restart_after, Event::StartAgent(machine));
        }
    }

    pub(crate) fn agent_event(&mut self, machine: usize, what: AgentEvent) {
        match what {
            AgentEvent::Drive => self.drive_agent(machine),
            AgentEvent::Connect => self.connect_agent(machine),
            AgentEvent::Engine(job, answer) => self.engine_answered(machine, job, answer),
            AgentEvent::Retry(job) => self.send_engine_call(machine, job),
            AgentEvent::SetUp(plan) => self.end_set_up(machine, plan),
            AgentEvent::Fetched(job) => self.end_fetch(machine, job),
            AgentEvent::Errand(errand) => self.end_errand(machine, &errand),
        }
    }

    pub(crate) fn enqueue_for_agent(&mut self, machine: usize, command: Command) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let violation = self.check.acknowledgement(&command);
        agent.driver.pipeline.push([command]);
        self.fail_if(violation);
        self.wake_agent(machine);
    }

    fn wake_agent(&mut self, machine: usize) {
        let (latency, incarnation) =
            (self.random.micros(1, 300), self.machines[machine].incarnation);
        let Some(agent) = &mut self.machines[machine].agent else { return };
        if let Some(delay) = agent.driver.plan_turn(self.now, latency) {
            self.schedule(
                self.now + delay,
                Event::Agent { machine, incarnation, what: AgentEvent::Drive },
            );
        }
    }

    fn drive_agent(&mut self, machine: usize) {
        let now = self.clocks();
        if self.machines[machine].agent.as_mut().is_some_and(|agent| agent.driver.turn(now)) {
            self.check_agent(machine);
            self.check_volumes(machine);
            self.check_residents(machine);
            self.perform_agent(machine);
        }
        self.wake_agent(machine);
    }

    /// Journals the records of the last batch, then performs the batch's other effects one by one.
    fn perform_agent(&mut self, machine: usize) {
        let Some(AgentProcess { driver, .. }) = &mut self.machines[machine].agent else { return };
        let records = std::mem::take(&mut driver.writes);
        driver.pipeline.committed();
        let others = driver.pipeline.release().map(|released| released.effects).unwrap_or_default();
        let is_late = self.options.bug == Some(Bug::JournalAfterEngine);
        if !is_late && !self.write_journal(machine, &records) {
            return;
        }
        let incarnation = self.machines[machine].incarnation;
        for effect in others {
            if !self.survives_step(ProcessId::Agent(machine))
                || self.machines[machine].incarnation != incarnation
            {
                return;
            }
            self.perform_one(machine, effect);
        }
        if is_late {
            self.write_journal(machine, &records);
        }
    }

    fn write_journal(&mut self, machine: usize, records: &[agent_core::Record]) -> bool {
        if records.is_empty() {
            return true;
        }
        let survives = self.survives_step(ProcessId::Agent(machine));
        let state = &mut self.machines[machine];
        if survives {
            state.journal.append(records);
            let converts = records.iter().any(|agent_core::Record { entry: it }| {
                matches!(it, agent_core::Entry::Converted(_))
            });
            if let Some(agent) = state.agent.as_ref().filter(|_| converts) {
                state.disk.describe(agent.driver.pipeline.core());
            }
        } else {
            state.journal.append_torn(records, &mut self.random);
        }
        survives
    }

    fn delete_folder(&mut self, machine: usize, folder: agent_core::holdings::Folder) {
        self.check_deletion(&folder);
        self.check_kept(&folder);
        self.check_data_deleted(&errands::path_of(machine, &folder));
        self.check_replica_deleted(&errands::path_of(machine, &folder));
        self.machines[machine].disk.delete(folder.name());
        self.enqueue_for_agent(machine, Command::FolderDeleted(folder));
    }

    /// There are no sandboxes, and nothing to fetch.
    fn prepare(&mut self, machine: usize, launch: &agent_core::Launch) {
        self.machines[machine].store.link(&launch.content);
        let name = launch.name.clone();
        let command = if launch.volumes.iter().any(|it| self.machines[machine].disk.hides(it)) {
            Command::LaunchFailed(
                name,
                agent_core::LaunchFailure::Failed("no such folder".to_owned()),
            )
        } else {
            Command::StepTaken(name, Step::Prepare)
        };
        self.enqueue_for_agent(machine, command);
    }

    fn perform_one(&mut self, machine: usize, effect: Effect) {
        match effect {
            Effect::Journal(_) | Effect::ArmTimer { .. } => {}
            Effect::Send(connection, frame) => {
                if let Some(agent_frame::Body::UpdateStatus(update)) = &frame.body {
                    self.note_update(machine, update);
                }
                self.send_frame(machine, connection, frame);
            }
            Effect::CloseLink { connection, reason, retry_after } => {
                self.trace.note(self.now, || format!("agent {machine}: closes its link: {reason}"));
                self.close_link(machine, connection, retry_after);
            }
            Effect::Launch(Step::Prepare, launch) => self.prepare(machine, &launch),
            Effect::Launch(step, launch) => self.begin_job(machine, Job::Launch(step, launch)),
            Effect::CancelLaunch(name) => self.cancel_launch(machine, name),
            Effect::Describe(name) => self.begin_job(machine, Job::Describe(name)),
            Effect::Watch { name, .. } => self.begin_job(machine, Job::Watch(name)),
            Effect::Resize(name, limits) => self.begin_job(machine, Job::Resize(name, limits)),
            Effect::Notify(stream, event) => self.executor_receives(machine, stream, *event),
            // An executor repeats what is not acknowledged, and the agent ends a stream only with its executor.
            Effect::Answer(..) | Effect::CloseStream(_) => {}
            Effect::RunErrand(errand) => self.begin_errand(machine, errand),
            Effect::Inspect(order) => self.inspect(machine, *order),
            Effect::CancelErrand(_) => {}
            Effect::Guard { folder, until, .. } => self.guard(machine, folder, until),
            Effect::Unguard(folder) => {
                self.machines[machine].leases.remove(&errands::path_of(machine, &folder));
            }
            Effect::Probe(probe) => {
                let outcome = self.answer_agent(machine, &probe);
                let (task, kind, number) = (probe.task, probe.kind, probe.number);
                self.enqueue_for_agent(machine, Command::Probed { task, kind, number, outcome });
            }
            Effect::Stop { name, grace } => {
                self.trace.note(self.now, || format!("agent {machine}: stops {name}"));
                self.begin_job(machine, Job::Stop { name, grace });
            }
            Effect::Remove(name) => self.begin_job(machine, Job::Remove(name)),
            Effect::Discard(name) => self.begin_job(machine, Job::Discard(name)),
            Effect::FindContainers(Kind::Docker) => self.begin_job(machine, Job::Find),
            // The simulated engine does not know when the container ended. The agent therefore counts the delay before
            // removing the container from the current time.
            Effect::FindExitTime(name) => {
                self.enqueue_for_agent(machine, Command::ExitTimeFound(name, None))
            }
            Effect::FindContainers(Kind::Process) => {
                self.enqueue_for_agent(
                    machine,
                    Command::ContainersFound(Kind::Process, Vec::new()),
                );
            }
            Effect::DeleteFolder(folder) => self.delete_folder(machine, folder),
            Effect::SetUpNetwork { plan, .. } => self.begin_set_up(machine, plan),
            Effect::TryPorts(asker, question) => self.try_ports(machine, asker, &question),
            Effect::RelayProbe(term, request) => self.relay_probe(machine, term, &request),
            Effect::ForStore(framework, data) => self.store_receives(machine, framework, &data),
            Effect::Exit(reason) => {
                self.fail("agents", format!("agent {machine} exits by itself: {reason}"));
            }
        }
    }
}
