//! Takes a framework's requests about its volumes, decides when each job may run, and reports back.
//!
//! Jobs are not journalled: the framework repeats its request, and every job can be done twice.
//!
//! **Invariants:**
//! * A volume is never filled and mounted at the same time.
//! * A snapshot succeeds only if every container that had its volumes was paused for all of the final pass.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::copying::{
    self, Findings, Job, Moment, OnDisk, Order, Outcome, Report, Request, Status,
};
use model::protocol::Addressee;
use model::{FrameworkId, Instant, VolumeId};
use proto::link::{ExecutorMessage, agent_frame};
use proto::mesos::v1;

use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::errand::{Errand, ErrandId, Inspect, News};
use crate::executor::Phase;
use crate::holdings::Folder;

const MAX_DISTURBANCES: u8 = 3;
const DISTURBED: &str =
    "the instance started or stopped each time it was copied; try again when it keeps running";
const UNSEEN: &str = "the agent found none of the instance's processes; unless they had just ended, run the agent as \
                      root, in the same process namespace as the Docker Engine";

#[derive(Debug, Default)]
pub(super) struct Errands {
    /// The latest request of each framework.
    requests: BTreeMap<FrameworkId, Request>,
    all: BTreeMap<ErrandId, Tracked>,
    last_id: u64,
    /// The volumes that have been cloned along with another, each with the id of the snapshot.
    cloned: BTreeMap<VolumeId, i64>,
    /// The frameworks for which an inspection runs. One at a time, so that notes are written in order.
    inspecting: BTreeSet<FrameworkId>,
}

#[derive(Debug)]
struct Tracked {
    errand: Arc<Errand>,
    /// `None` once the job is no longer wanted.
    framework: Option<FrameworkId>,
    status: Status,
    /// Whether the driver is at work on it.
    is_running: bool,
    /// Whether a container had its volumes when the pause began.
    expects_users: bool,
    /// How often a container has spoilt its snapshot.
    disturbances: u8,
    /// Whether that has happened to the present attempt.
    is_disturbed: bool,
}

impl Tracked {
    fn is_waiting(&self) -> bool {
        !self.is_running && !matches!(self.status, Status::Ended(_))
    }

    fn has_any(&self, folders: &[Folder]) -> bool {
        self.errand.folders.iter().any(|it| folders.contains(it))
    }

    fn is_in_the_way_of(&self, other: &Errand) -> bool {
        let is_about_repository = |it: &Job| matches!(it.order, Order::Hold | Order::Discard);
        let [own, job] = [&self.errand.job, &other.job];
        let shares_repository = own.repository == job.repository
            && is_about_repository(own)
            && is_about_repository(job);
        self.is_running && (shares_repository || self.has_any(&other.folders))
    }

    /// Cuts the attempt short. The next begins once the containers run.
    fn disturb(&mut self) -> Effect {
        self.disturbances += 1;
        if self.disturbances > MAX_DISTURBANCES {
            return self.fail(DISTURBED);
        }
        (self.status, self.is_disturbed) = (Status::Running(None), true);
        Effect::CancelErrand(self.errand.id)
    }

    /// Ends it for its framework. The driver's own result no longer counts.
    fn fail(&mut self, reason: &str) -> Effect {
        self.status = Status::Ended(Err(reason.to_owned()));
        Effect::CancelErrand(self.errand.id)
    }
}

impl Agent {
    pub(super) fn request_arrived(
        &mut self,
        now: Instant,
        message: &ExecutorMessage,
    ) -> Vec<Effect> {
        let framework = FrameworkId::named(&message.framework_id.value);
        let Some((framework, request)) = framework.zip(copying::decode::<Request>(&message.data))
        else {
            tracing::warn!("ignoring a request about volumes that this version cannot read");
            return Vec::new();
        };
        let mut effects = self.take_leases(now, &request);
        let mut new: BTreeMap<_, _> = request.jobs.iter().map(|it| (&it.id, it)).collect();
        self.errands.all.retain(|id, it| {
            if it.framework.as_ref() == Some(&framework) && new.remove(&it.errand.job.id).is_none()
            {
                it.framework = None;
                effects.extend(it.is_running.then_some(Effect::CancelErrand(*id)));
            }
            it.framework.is_some() || it.is_running
        });
        new.into_values().for_each(|job| self.track(&framework, job));
        self.errands.requests.insert(framework.clone(), request);
        effects.extend(self.start_errands(now));
        effects.extend(self.inspect(&framework));
        effects.extend(self.report_to(now, &framework));
        effects
    }

    fn inspect(&mut self, framework: &FrameworkId) -> Option<Effect> {
        let inspection = self.errands.requests.get(framework)?.inspection.clone()?;
        self.errands.inspecting.insert(framework.clone()).then_some(())?;
        let all = &self.holdings.converted;
        let volumes = all.volumes().filter_map(|(kind, volume)| {
            let folder =
                self.folder_of(&volume.id).filter(|it| self.holdings.folder(kind) == Some(it))?;
            let (size, source) = (all.filter(|it| it == kind).disk(), kind.source().cloned());
            Some((
                folder.clone(),
                OnDisk {
                    id: volume.id.clone(),
                    size,
                    source,
                    is_missing: false,
                    note: None,
                    used_bytes: None,
                    is_paused: false,
                },
            ))
        });
        let (framework, volumes) = (framework.clone(), volumes.collect());
        Some(Effect::Inspect(Box::new(Inspect { framework, inspection, volumes })))
    }

    pub(super) fn inspected(
        &mut self,
        now: Instant,
        framework: &FrameworkId,
        findings: Findings,
    ) -> Vec<Effect> {
        self.errands.inspecting.remove(framework);
        let wanted = self.errands.requests.get(framework).and_then(|it| it.inspection.as_ref());
        Vec::from_iter(if wanted.is_some_and(|it| it.id == findings.id) {
            self.report_with(now, framework, Some(findings))
        } else {
            self.inspect(framework)
        })
    }

    pub(super) fn folder_of(&self, volume: &VolumeId) -> Option<&Folder> {
        let all = self.holdings.folders.iter();
        let mut found =
            all.filter(|((role, id), _)| id == volume && copying::is_role(role.as_str()));
        // Ids are unique only within a role, and a namesake must not get another's data.
        found.next().filter(|_| found.next().is_none()).map(|(_, folder)| folder)
    }

    fn track(&mut self, framework: &FrameworkId, job: &Job) {
        let folder =
            |id| self.folder_of(id).cloned().ok_or(format!("the agent has no volume `{id}`"));
        let is_name = !job.repository.is_empty()
            && job.repository.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-');
        let (with, is_cloned) = if let Order::Take { with, snapshot, .. } = &job.order {
            (&with[..], job.volumes.iter().all(|it| self.errands.cloned.get(it) == Some(snapshot)))
        } else {
            (&[][..], false)
        };
        let (folders, status) = match job.volumes.iter().chain(with).map(folder).collect() {
            Ok(folders) if is_name => (folders, Status::Running(None)),
            Ok(_) => {
                (Vec::new(), Status::Ended(Err("the repository has no valid name".to_owned())))
            }
            Err(problem) => (Vec::new(), Status::Ended(Err(problem))),
        };
        self.errands.cloned.retain(|id, _| !is_cloned || !job.volumes.contains(id));
        self.errands.last_id += 1;
        let (id, framework) = (ErrandId(self.errands.last_id), Some(framework.clone()));
        let errand =
            Arc::new(Errand { id, job: job.clone(), folders, is_cloned, path_writers: Vec::new() });
        let tracked = Tracked {
            errand,
            framework,
            status,
            is_running: false,
            expects_users: false,
            disturbances: 0,
            is_disturbed: false,
        };
        self.errands.all.insert(id, tracked);
    }

    /// Runs after every command, and starts the errands that need not wait any longer.
    pub(super) fn start_errands(&mut self, now: Instant) -> Vec<Effect> {
        let waiting = self.errands.all.values().filter(|it| it.is_waiting());
        let mut effects = Vec::new();
        for errand in waiting.map(|it| Arc::clone(&it.errand)).collect::<Vec<_>>() {
            let is_idle = self.users_of(&errand.folders).next().is_none();
            let is_ready = match errand.job.order {
                Order::AwaitIdle
                | Order::Import
                | Order::Fill { .. }
                | Order::Send { after: Some(_), .. } => is_idle,
                Order::Take { .. } | Order::Export { .. } => self.are_all_running(&errand),
                Order::Hold
                | Order::Discard
                | Order::Fingerprint
                | Order::Thin { .. }
                | Order::Send { .. }
                | Order::List { .. }
                | Order::Check { .. } => true,
            };
            if !is_ready || self.errands.all.values().any(|it| it.is_in_the_way_of(&errand)) {
                continue;
            }
            let writers = Vec::from_iter(self.path_writers(&errand.job));
            let path_writers = Vec::from_iter(writers.iter().map(|it| it.container.clone()));
            // The tasks that move with a path have ended by now, and nobody is going to stop this one.
            let is_final = matches!(errand.job.order, Order::Send { after: Some(_), .. });
            let problem = writers.first().filter(|_| is_final).map(|it| {
                format!("the task {} writes to this path too, and would not move with it; stop that first", it.id)
            });
            if errand.job.order == Order::AwaitIdle || problem.is_some() {
                let result = problem.map_or(Ok(Outcome::Done), Err);
                effects.extend(self.errand_news(now, errand.id, News::Ended(result)));
            } else if let Some(tracked) = self.errands.all.get_mut(&errand.id) {
                tracked.errand = Arc::new(Errand { path_writers, ..Errand::clone(&errand) });
                tracked.is_running = true;
                effects.push(Effect::RunErrand(Arc::clone(&tracked.errand)));
            }
        }
        effects
    }

    pub(super) fn errand_news(&mut self, now: Instant, id: ErrandId, news: News) -> Vec<Effect> {
        let Some(mut it) = self.errands.all.remove(&id) else { return Vec::new() };
        let mut effects = Vec::new();
        it.is_running = !matches!(news, News::Ended(_));
        match news {
            _ if matches!(it.status, Status::Ended(_)) => {}
            _ if it.is_disturbed => it.is_disturbed = it.is_running,
            News::Progress(percent) => it.status = Status::Running(Some(percent)),
            News::Pausing
                if self.are_all_running(&it.errand) && self.knows_path_writers(&it.errand) =>
            {
                let users: Vec<_> = self.to_be_paused(&it.errand).cloned().collect();
                self.checks.excuse(&users);
                (it.status, it.expects_users) = (Status::Pausing, !users.is_empty());
            }
            News::Pausing => effects.push(it.disturb()),
            News::Resumed { had_users: false } if it.expects_users => effects.push(it.fail(UNSEEN)),
            News::Resumed { .. } => it.status = Status::Running(None),
            News::Ended(result) => {
                if let (Order::Take { with, snapshot, .. }, Ok(_)) = (&it.errand.job.order, &result)
                {
                    self.errands.cloned.extend(with.iter().map(|it| (it.clone(), *snapshot)));
                }
                it.status = Status::Ended(result);
            }
        }
        let framework = it.framework.clone();
        if framework.is_some() || it.is_running {
            self.errands.all.insert(id, it);
        }
        effects.extend(framework.and_then(|it| self.report_to(now, &it)));
        effects
    }

    /// Whether an errand needs one of the folders to stay unused.
    pub(super) fn is_transferring(&self, folders: &[Folder]) -> bool {
        let is_exclusive = |order: &Order| {
            matches!(order, Order::Import | Order::Fill { .. } | Order::Send { after: Some(_), .. })
        };
        self.errands
            .all
            .values()
            .any(|it| it.is_running && is_exclusive(&it.errand.job.order) && it.has_any(folders))
    }

    /// Interrupts the snapshots that a new container could spoil, since it would not be paused.
    pub(super) fn disturb(&mut self, name: &ContainerName, folders: &[Folder]) -> Vec<Effect> {
        let spoilt = Vec::from_iter(self.pausing(name, folders).map(|it| it.errand.id));
        spoilt.iter().filter_map(|id| Some(self.errands.all.get_mut(id)?.disturb())).collect()
    }

    pub(super) fn is_paused(&self, name: &ContainerName) -> bool {
        self.pausing(name, self.holdings.mounts.get(name).map_or(&[], Vec::as_slice))
            .next()
            .is_some()
    }

    /// The errands that are pausing the users of anything that the container `name`, which has `folders`, can write to.
    fn pausing<'a>(
        &'a self,
        name: &'a ContainerName,
        folders: &'a [Folder],
    ) -> impl Iterator<Item = &'a Tracked> {
        let pausing = self.errands.all.values().filter(|it| it.status == Status::Pausing);
        pausing.filter(|it| it.has_any(folders) || self.writes_to_paths(name, &it.errand.job))
    }

    /// The containers that may be using one of the folders.
    pub(super) fn users_of<'a>(
        &'a self,
        folders: &'a [Folder],
    ) -> impl Iterator<Item = &'a ContainerName> {
        let all = self.holdings.mounts.iter();
        all.filter(|(_, mounted)| mounted.iter().any(|it| folders.contains(it)))
            .map(|(name, _)| name)
    }

    pub(super) fn is_running(&self, name: &ContainerName) -> bool {
        self.live(name).is_some_and(|it| it.phase == Phase::Running && !it.is_recovering)
    }

    fn to_be_paused<'a>(&'a self, errand: &'a Errand) -> impl Iterator<Item = &'a ContainerName> {
        self.users_of(&errand.folders).chain(self.path_writers(&errand.job).map(|it| &it.name))
    }

    fn are_all_running(&self, errand: &Errand) -> bool {
        self.to_be_paused(errand).all(|name| self.is_running(name))
    }

    /// The driver finds the writers of a path by their containers, so it would miss one that has started since.
    fn knows_path_writers(&self, errand: &Errand) -> bool {
        self.path_writers(&errand.job).all(|it| errand.path_writers.contains(&it.container))
    }

    /// Tells every framework how its leases are.
    pub(super) fn report_to_all(&self, now: Instant) -> Vec<Effect> {
        self.errands.requests.keys().filter_map(|it| self.report_to(now, it)).collect()
    }

    pub(super) fn process(&self) -> &str {
        self.settings.description.incarnation.as_deref().unwrap_or_default()
    }

    fn report_to(&self, now: Instant, framework: &FrameworkId) -> Option<Effect> {
        self.report_with(now, framework, None)
    }

    fn report_with(
        &self,
        now: Instant,
        framework: &FrameworkId,
        findings: Option<Findings>,
    ) -> Option<Effect> {
        let request = self.errands.requests.get(framework)?;
        let own = self.errands.all.values().filter(|it| it.framework.as_ref() == Some(framework));
        let volumes = request.leased.iter().chain(&request.released);
        let report = Report {
            serial: request.serial,
            inspects: true,
            findings,
            at: Moment { process: self.process().to_owned(), millis: now.as_millis() },
            jobs: own.map(|it| (it.errand.job.id.clone(), it.status.clone())).collect(),
            leases: volumes.map(|id| (id.clone(), self.lease_status(id))).collect(),
        };
        self.send(agent_frame::Body::ExecutorMessage(ExecutorMessage {
            framework_id: v1::FrameworkId { value: framework.to_string() },
            executor_id: v1::ExecutorId { value: Addressee::Volumes.id().to_owned() },
            data: copying::encode(&report),
        }))
    }
}
