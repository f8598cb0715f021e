//! Rebuilds the core from the records that the last leader stored.
//!
//! Any changes that the last leader did not store are lost. Instances that were only waiting to be launched have no
//! record; the first reconciliation schedules them again.

mod changes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use content_core::Content;
use imbl::OrdMap;
use jobs_core::Jobs;
use model::{AgentId, AppId, Instant, PathId, Timestamp};
use network_core::Network;
use runtime::Now;
use volumes_core::Volumes;
use wire::scaling::Course;

use super::Marathon;
use super::instances::Write;
use crate::change::Change;
use crate::deployment::{Action, ActionKind, Deployment, DeploymentPlan, DeploymentStep, Intent};
use crate::document::{Document, DocumentKey};
use crate::entropy::Entropy;
use crate::health::Checks;
use crate::identity::DeploymentId;
use crate::instance::{Condition, Goal, Instance};
use crate::records::{
    self, ChangePart, DamagedRecord, Decoded, Head, Part, Path, Pointer, StoredDeployment,
    StoredDocument, read,
};
use crate::run_spec::VersionedRunSpec;
use crate::settings::Settings;
use crate::snapshot::{App, Snapshot, TaskFailure};
use crate::strategy::{StagedUpgrade, Strategy};
use crate::timers::Timer;
use crate::tree::{Group, Tree};
use crate::wall_clock::WallClock;

/// What a core needs to start, apart from its records.
#[derive(Debug, Clone)]
pub struct Start {
    /// Limits and time-outs.
    pub settings: Settings,
    /// A random seed, used to generate ids and choose ports.
    pub seed: u128,
    /// The monotonic time.
    pub now: Instant,
    /// The wall-clock time that corresponds to `now`.
    pub wall: Timestamp,
    /// The cluster's generation, which rises when the masters are restored or recovered.
    pub generation: u64,
}

/// The recovered records, grouped by kind.
#[derive(Default)]
pub(super) struct Records {
    pub(super) pointers: BTreeMap<AppId, Timestamp>,
    pub(super) failures: BTreeMap<AppId, TaskFailure>,
    pub(super) instances: Vec<Arc<Instance>>,
    /// The stored deployments, oldest first.
    pub(super) deployments: BTreeMap<(Timestamp, DeploymentId), StoredDeployment>,
    groups: BTreeMap<PathId, Group>,
    /// Without what is in `change_parts` and `project_parts`.
    changes: BTreeMap<Timestamp, Change>,
    change_parts: Vec<(Timestamp, usize, ChangePart)>,
    project_parts: BTreeMap<Timestamp, BTreeMap<usize, Bytes>>,
    unapplied: BTreeSet<Timestamp>,
    strategies: OrdMap<AppId, Strategy>,
    courses: BTreeMap<AppId, Course>,
    vacating: BTreeMap<AgentId, Timestamp>,
    pauses: BTreeSet<DeploymentId>,
    stages: Vec<(DeploymentId, AppId, StagedUpgrade)>,
    documents: OrdMap<DocumentKey, Document>,
    network: network_core::Records,
    content: content_core::Records,
    volumes: volumes_core::Records,
    exits: BTreeMap<model::InstanceId, records::exits::Counted>,
    jobs: jobs_core::Snapshot,
    heads: BTreeMap<DeploymentId, Head>,
    parts: BTreeMap<(DeploymentId, u32), Part>,
}

impl Records {
    /// Adds a record below `/marathon` that is not one of Marathon's own.
    fn load_hosted(&mut self, path: &str, value: &[u8]) -> Result<(), DamagedRecord> {
        let added = if path.starts_with(network_core::PREFIX) {
            self.network.add(path, value)
        } else if path.starts_with(content_core::PREFIX) {
            self.content.add(path, value)
        } else if path.starts_with(volumes_core::PREFIX) {
            self.volumes.add(path, value)
        } else if value.is_empty() {
            Ok(()) // A folder.
        } else {
            return Err(DamagedRecord::new(path, "unknown type of record"));
        };
        added.map_err(|error| DamagedRecord::new(path, error))
    }
}

impl Marathon {
    /// Creates a core without any records.
    pub fn new(start: Start) -> Self {
        let mut seeds = Entropy::new(!start.seed);
        let state = Snapshot {
            tree: Tree::new(start.settings.service_ports.clone(), start.settings.role.clone()),
            // Start from a random revision, so that load balancers do not confuse this leader's revisions with the
            // previous leader's.
            traffic_revision: seeds.below(1 << 52),
            generation: start.generation,
            clock: WallClock::new(start.now, start.wall),
            ..Snapshot::default()
        };
        let volumes = Volumes::new(
            start.settings.of_volumes(),
            start.seed ^ u128::from(seeds.next_u64()),
            start.generation,
        );
        let network = Network::new(start.settings.network_ranges, seeds.next_u64())
            .with_tls(start.settings.has_tls);
        let content =
            Content::new(start.settings.keep_volumes_for, seeds.next_u64(), start.generation);
        Self {
            settings: start.settings,
            entropy: Entropy::new(start.seed),
            state,
            now: start.now,
            writes: Default::default(),
            effects: Vec::new(),
            timers: Default::default(),
            wakes_at: None,
            tallies: BTreeMap::new(),
            launches: Default::default(),
            rollouts: Default::default(),
            pending: Default::default(),
            backoffs: Default::default(),
            kills: Default::default(),
            drains: Default::default(),
            moves: Default::default(),
            vacating: Default::default(),
            following: Default::default(),
            forsaken: Default::default(),
            volumes,
            content,
            network,
            machine_ports: Default::default(),
            last_agents: Default::default(),
            jobs: Jobs::new(
                Default::default(),
                start.seed.swap_bytes(),
                Now { instant: start.now, wall: start.wall },
            ),
            probes: Default::default(),
            subscription: Default::default(),
        }
    }

    /// Rebuilds the core from the records below [`records::FOLDERS`], in the order of their paths. Send
    /// `Command::Resume` to start the core.
    ///
    /// # Errors
    /// When a record cannot be read, or refers to a record that is missing.
    pub fn recover<'a>(
        start: Start,
        stored: impl IntoIterator<Item = (&'a str, &'a Bytes)>,
    ) -> Result<Self, DamagedRecord> {
        Self::recover_decoded(start, stored.into_iter().map(Decoded::new))
    }

    /// The same for records that the caller has decoded.
    ///
    /// # Errors
    /// As for [`Self::recover`].
    pub fn recover_decoded<'a>(
        start: Start,
        stored: impl IntoIterator<Item = Result<Decoded<'a>, DamagedRecord>>,
    ) -> Result<Self, DamagedRecord> {
        let (seed, mut core) = (start.seed.swap_bytes(), Self::new(start));
        let mut records = Records::default();
        for record in stored {
            match record?.0 {
                records::Content::Version(app, version, definition) => {
                    core.state.versions.entry(app).or_default().insert(version, definition);
                }
                records::Content::Instance(instance) => records.instances.push(instance),
                records::Content::Other { path, parsed, value } => {
                    core.load_record((path, parsed), value, &mut records)?;
                }
            }
        }
        core.assemble_deployments(&mut records)?;
        core.redo(&mut records);
        for (app, version) in &records.pointers {
            let definition = core.stored_version(app, *version)?;
            core.state.tree.insert(Arc::clone(&definition));
            core.volumes.define(app, Some(&definition));
            let last_failure = records.failures.remove(app).map(Arc::new);
            let (counts, setbacks, failures, coverage, is_asleep) = Default::default();
            let app_state =
                App { definition, counts, last_failure, setbacks, failures, coverage, is_asleep };
            core.state.apps.insert(app.clone(), Arc::new(app_state));
        }
        for ((_, id), stored) in std::mem::take(&mut records.deployments) {
            core.restore_deployment(id, stored)?;
        }
        core.restore_changes_and_controls(&mut records)?;
        core.with_volumes(|it| it.restore(records.volumes));
        core.restore_exits(&mut records.instances, records.exits);
        for instance in records.instances {
            core.restore_instance(instance);
        }
        core.await_ports_again();
        core.restore_vacating(&records.vacating);
        let running: Vec<_> = core.state.deployments.values().cloned().collect();
        running.iter().for_each(|deployment| core.keep_matching_instances(&deployment.plan));
        core.with_content(|it, _| it.restore(records.content));
        core.restore_jobs(records.jobs, records.unapplied, seed);
        core.with_network(|network, apps| network.restore(records.network, apps));
        let Snapshot { instances, versions, locks, .. } = &core.state;
        for app in instances.keys().chain(versions.keys()).chain(locks.keys()) {
            core.pending.touch(app);
        }
        Ok(core)
    }

    fn load_record(
        &mut self,
        (path, parsed): (&str, Option<Path>),
        value: &Bytes,
        records: &mut Records,
    ) -> Result<(), DamagedRecord> {
        if path.starts_with(jobs_core::records::PREFIX) {
            return records.jobs.load(value).map_err(|error| DamagedRecord::new(path, error));
        }
        let Some(parsed) = parsed else { return records.load_hosted(path, value) };
        match parsed {
            Path::Framework => {
                self.state.framework = Some(read::<records::Framework>(path, value)?.id);
            }
            Path::Root => self.state.root_version = read::<Pointer>(path, value)?.version,
            Path::Pointer(app) => {
                records.pointers.insert(app, read::<Pointer>(path, value)?.version);
            }
            Path::Failure(app) => {
                records.failures.insert(app, records::read_failure(path, value)?);
            }
            // `Decoded` has read these.
            Path::Version(..) | Path::Instance(_) => {}
            Path::Exits(id) => drop(records.exits.insert(id, read(path, value)?)),
            Path::Deployment(id) => drop(records.heads.insert(id, read(path, value)?)),
            Path::DeploymentPart(id, part) => {
                records.parts.insert((id, part), read(path, value)?);
            }
            Path::Group(id) => drop(records.groups.insert(id, read(path, value)?)),
            Path::Change(version) => {
                records.changes.insert(version, records::read_change(path, version, value)?);
            }
            Path::ChangePart(version, number) => {
                records.change_parts.push((version, number, read(path, value)?));
            }
            Path::ProjectPart(version, number) => {
                records.project_parts.entry(version).or_default().insert(number, value.clone());
            }
            Path::Unapplied(version) => drop(records.unapplied.insert(version)),
            Path::Strategy(app) => {
                records.strategies.insert(app, records::read_strategy(path, value)?);
            }
            Path::Course(app) => drop(records.courses.insert(app, read(path, value)?)),
            Path::Vacating(agent) => {
                records.vacating.insert(agent, read::<records::Vacating>(path, value)?.since);
            }
            Path::Pause(deployment) => drop(records.pauses.insert(deployment)),
            Path::Stage(deployment, app) => {
                records.stages.push((deployment, app, records::read_stage(path, value)?));
            }
            Path::Document(_) => {
                let StoredDocument { key, document } = read(path, value)?;
                records.documents.insert(key, document);
            }
        }
        Ok(())
    }

    /// Reassembles each deployment from its head record and part records. A missing part is an error. Parts without a
    /// head belong to changes that were never committed, and are deleted.
    fn assemble_deployments(&mut self, records: &mut Records) -> Result<(), DamagedRecord> {
        for (id, head) in std::mem::take(&mut records.heads) {
            self.writes.note_parts(&id, head.parts);
            let deployment = head.assemble(&id, &mut records.parts)?;
            records.deployments.insert((deployment.version, id), deployment);
        }
        for (id, part) in std::mem::take(&mut records.parts).into_keys() {
            self.persist(Path::DeploymentPart(id, part).delete());
        }
        Ok(())
    }

    fn stored_version(
        &self,
        app: &AppId,
        version: Timestamp,
    ) -> Result<Arc<VersionedRunSpec>, DamagedRecord> {
        let found = self.state.version_of(app, version);
        found.cloned().ok_or_else(|| {
            let path = Path::Version(app.clone(), version).to_string();
            DamagedRecord::new(&path, "it is missing, although another record refers to it")
        })
    }

    fn restore_deployment(
        &mut self,
        id: DeploymentId,
        stored: StoredDeployment,
    ) -> Result<(), DamagedRecord> {
        let path = Path::Deployment(id.clone()).to_string();
        let mut steps = Vec::new();
        for step in stored.steps {
            let actions = step.into_iter().map(|(name, app)| {
                let kind = ActionKind::from_name(&name);
                let kind = kind
                    .ok_or_else(|| DamagedRecord::new(&path, format!("unknown action `{name}`")))?;
                Ok(Action { kind, app })
            });
            steps.push(DeploymentStep { actions: actions.collect::<Result<_, _>>()? });
        }
        let mut intents = Vec::new();
        for (app, original, target) in stored.intents {
            let find = |version: Option<Timestamp>| {
                version.map(|version| self.stored_version(&app, version)).transpose()
            };
            let (original, target) = (find(original)?, find(target)?);
            intents.push(Intent { app, original, target });
        }
        for intent in &intents {
            self.state.locks.insert(intent.app.clone(), id.clone());
        }
        let plan = DeploymentPlan::new(id.clone(), stored.version, steps, intents);
        let deployment = Deployment::new(plan, stored.current_step);
        self.await_step(&deployment);
        self.state.deployments.insert(id, Arc::new(deployment));
        Ok(())
    }

    fn restore_instance(&mut self, mut shared: Arc<Instance>) {
        let instance = Arc::make_mut(&mut shared);
        if let Some(home) = self.state.volumes_of(instance) {
            instance.volumes.clone_from(&home.volumes);
            instance.data_since = Some(home.created_at);
        }
        let is_ahead = instance.has_timestamp_after(self.wall());
        instance.clamp_timestamps_to(self.wall());
        if let Some(definition) = self.state.definition_of(instance) {
            instance.checks = Checks::of(&definition.spec);
            let is_locked = self.state.locks.contains_key(&instance.app);
            // Treat a running instance as ready if no deployment is waiting for its readiness check.
            if instance.condition == Condition::Running && !is_locked {
                instance.checks.assume_ready();
            }
        }
        let is_leaving = instance.goal == Goal::Decommissioned && instance.condition.is_active();
        let is_being_killed = instance.condition == Condition::Killing;
        if instance.condition.is_unreachable() {
            self.timers.arm(self.now, Timer::Unreachable(instance.id.clone()));
        }
        self.restore(Arc::clone(&shared));
        if is_ahead {
            // Store the timestamps that were in the future and have been clamped to the present. Otherwise the next
            // leader would clamp them again, which would restart the instance's time-outs.
            self.put(Instance::clone(&shared), Write::Behind);
        }
        self.watch_checks(&shared);
        if let Some(run) = shared.run.as_ref().filter(|_| is_leaving || is_being_killed) {
            self.kill(run);
        }
    }
}
