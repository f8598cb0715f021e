//! Rebuilds the core from the records that the last leader stored.
//!
//! Any changes that the last leader did not store are lost. Instances that were only waiting to be launched have no
//! record; the first reconciliation schedules them again.

mod extensions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use content_core::Content;
use jobs_core::Jobs;
use model::{AppId, Instant, Timestamp};
use network_core::Network;
use runtime::Now;
use volumes_core::Volumes;

use super::Marathon;
use super::instances::Write;
use crate::deployment::{Action, ActionKind, Deployment, DeploymentPlan, DeploymentStep, Intent};
use crate::entropy::Entropy;
use crate::health::Checks;
use crate::identity::DeploymentId;
use crate::instance::{Condition, Goal, Instance};
use crate::records::{self, DamagedRecord, Head, Part, Path, StoredDeployment};
use crate::run_spec::VersionedRunSpec;
use crate::settings::Settings;
use crate::snapshot::{App, Snapshot, TaskFailure};
use crate::timers::Timer;
use crate::tree::Tree;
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
    pub(super) instances: Vec<Instance>,
    /// The stored deployments, oldest first.
    pub(super) deployments: BTreeMap<(Timestamp, DeploymentId), StoredDeployment>,
    extensions: records::extensions::Extensions,
    network: network_core::Records,
    content: content_core::Records,
    volumes: volumes_core::Records,
    exits: BTreeMap<model::InstanceId, records::exits::Counted>,
    jobs: jobs_core::Snapshot,
    heads: BTreeMap<DeploymentId, Head>,
    parts: BTreeMap<(DeploymentId, u32), Part>,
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
            clock: WallClock::new(start.now, start.wall),
            ..Snapshot::default()
        };
        let volumes = Volumes::new(
            start.settings.of_volumes(),
            start.seed ^ u128::from(seeds.next_u64()),
            start.generation,
        );
        let network = Network::new(start.settings.network_ranges, seeds.next_u64());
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
        let (seed, mut core) = (start.seed.swap_bytes(), Self::new(start));
        let mut records = Records::default();
        for (path, value) in stored {
            core.load_record(path, value, &mut records)?;
        }
        core.assemble_deployments(&mut records)?;
        core.redo(&mut records);
        for (app, version) in &records.pointers {
            let definition = core.stored_version(app, *version)?;
            core.state.tree.insert(Arc::clone(&definition));
            core.volumes.define(app, Some(&definition));
            let last_failure = records.failures.remove(app).map(Arc::new);
            let (counts, setbacks, failures, coverage) = Default::default();
            let app_state = App { definition, counts, last_failure, setbacks, failures, coverage };
            core.state.apps.insert(app.clone(), Arc::new(app_state));
        }
        for ((_, id), stored) in records.deployments {
            core.restore_deployment(id, stored)?;
        }
        let vacating = std::mem::take(&mut records.extensions.vacating);
        let unapplied = std::mem::take(&mut records.extensions.unapplied);
        core.restore_extensions(records.extensions)?;
        core.with_volumes(|it| it.restore(records.volumes));
        core.restore_exits(&mut records.instances, records.exits);
        for instance in records.instances {
            core.restore_instance(instance);
        }
        core.restore_vacating(&vacating);
        let running: Vec<_> = core.state.deployments.values().cloned().collect();
        running.iter().for_each(|deployment| core.keep_matching_instances(&deployment.plan));
        core.with_content(|it, _| it.restore(records.content));
        core.restore_jobs(records.jobs, unapplied, seed);
        core.with_network(|network, apps| network.restore(records.network, apps));
        let Snapshot { instances, versions, locks, .. } = &core.state;
        for app in instances.keys().chain(versions.keys()).chain(locks.keys()) {
            core.pending.touch(app);
        }
        Ok(core)
    }

    fn load_record(
        &mut self,
        path: &str,
        value: &Bytes,
        records: &mut Records,
    ) -> Result<(), DamagedRecord> {
        if path.starts_with(jobs_core::records::PREFIX) {
            return records.jobs.load(value).map_err(|error| DamagedRecord::new(path, error));
        }
        if path.starts_with(records::extensions::PREFIX) {
            records.network.add(path, value).map_err(|error| DamagedRecord::new(path, error))?;
            records.exits.extend(records::exits::load(path, value)?);
            records.content.add(path, value).map_err(|error| DamagedRecord::new(path, error))?;
            records.volumes.add(path, value).map_err(|error| DamagedRecord::new(path, error))?;
            return records.extensions.add(path, value);
        }
        match Path::parse(path) {
            None if value.is_empty() => {} // A folder.
            None => return Err(DamagedRecord::new(path, "unknown type of record")),
            Some(Path::Framework) => self.state.framework = Some(records::read(path, value)?),
            Some(Path::Root) => self.state.root_version = records::read(path, value)?,
            Some(Path::Pointer(app)) => {
                records.pointers.insert(app, records::read(path, value)?);
            }
            Some(Path::Failure(app)) => {
                records.failures.insert(app, records::read_failure(path, value)?);
            }
            Some(Path::Version(app, version)) => {
                let definition = Arc::new(records::read_version(path, &app, value)?);
                self.state.versions.entry(app).or_default().insert(version, definition);
            }
            Some(Path::Instance(id)) => {
                records.instances.push(records::read_instance(path, id, value)?);
            }
            Some(Path::Deployment(id)) => {
                records.heads.insert(id, records::read_head(path, value)?);
            }
            Some(Path::DeploymentPart(id, part)) => {
                records.parts.insert((id, part), records::read_part(path, value)?);
            }
        }
        Ok(())
    }

    /// Reassembles each deployment from its head record and part records. A missing part is an error. Parts without a
    /// head belong to changes that were never committed, and are deleted.
    fn assemble_deployments(&mut self, records: &mut Records) -> Result<(), DamagedRecord> {
        let mut single_record = BTreeSet::new();
        for (id, head) in std::mem::take(&mut records.heads) {
            let deployment = match head {
                Head::V1(deployment) => {
                    single_record.insert(id.clone());
                    deployment
                }
                Head::V2(head) => {
                    self.writes.note_parts(&id, head.parts);
                    head.assemble(&id, &mut records.parts)?
                }
            };
            records.deployments.insert((deployment.version, id), deployment);
        }
        // Delete the leftover parts, unless their deployment is stored in the old single-record format. Such a
        // deployment is about to be rewritten in parts, at the same paths.
        for (id, part) in std::mem::take(&mut records.parts).into_keys() {
            if !single_record.contains(&id) {
                self.persist(records::delete(&Path::DeploymentPart(id, part)));
            }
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
        if !self.writes.has_parts(&id) {
            self.persist_deployment(&deployment); // Converts the old single-record format.
        }
        self.await_step(&deployment);
        self.state.deployments.insert(id, Arc::new(deployment));
        Ok(())
    }

    fn restore_instance(&mut self, mut instance: Instance) {
        if let Some(home) = self.state.volumes_of(&instance) {
            instance.volumes.clone_from(&home.volumes);
            instance.data_since = Some(home.created_at);
        }
        let is_ahead = instance.has_timestamp_after(self.wall());
        instance.clamp_timestamps_to(self.wall());
        if let Some(definition) = self.state.definition_of(&instance) {
            instance.checks = Checks::of(&definition.spec);
            let is_locked = self.state.locks.contains_key(&instance.app);
            // Treat a running instance as ready if no deployment is waiting for its readiness check.
            if instance.condition == Condition::Running && !is_locked {
                instance.checks.assume_ready();
            }
        }
        let is_leaving = instance.goal == Goal::Decommissioned && instance.condition.is_active();
        let is_being_killed = instance.condition == Condition::Killing;
        let kill = instance.run.clone().filter(|_| is_leaving || is_being_killed);
        if instance.condition.is_unreachable() {
            self.timers.arm(self.now, Timer::Unreachable(instance.id.clone()));
        }
        self.restore(instance.clone());
        if is_ahead {
            // Store the timestamps that were in the future and have been clamped to the present. Otherwise the next
            // leader would clamp them again, which would restart the instance's time-outs.
            self.put(instance.clone(), Write::Behind);
        }
        self.watch_checks(&instance);
        if let Some(run) = kill {
            self.kill(&run);
        }
    }
}
