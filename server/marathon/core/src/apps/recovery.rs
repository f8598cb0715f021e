//! Rebuilds the apps from the records that the last leader stored.
//!
//! Any changes that the last leader did not store are lost. Instances that were only waiting to be launched have no
//! record; the first reconciliation schedules them again.

mod changes;
mod redo;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use model::{AgentId, AppId, PathId, Timestamp};
use wire::scaling::Course;

use crate::apps::handlers::AppsHandler;
use crate::apps::instances::Write;
use crate::apps::{Event, Timer};
use crate::change::Change;
use crate::deployment::{Action, ActionKind, Deployment, DeploymentPlan, DeploymentStep, Intent};
use crate::document::{Document, DocumentKey};
use crate::health::Checks;
use crate::identity::DeploymentId;
use crate::instance::{Condition, Goal, Instance};
use crate::records::{
    self, ChangePart, DamagedRecord, Head, Part, Path, Pointer, StoredDeployment, StoredDocument,
    read,
};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::{App, Snapshot, TaskFailure};
use crate::strategy::{StagedUpgrade, Strategy};
use crate::tree::Group;

/// The recovered records, grouped by kind.
#[derive(Default)]
pub(crate) struct Records {
    pub(crate) pointers: BTreeMap<AppId, Timestamp>,
    pub(crate) failures: BTreeMap<AppId, TaskFailure>,
    pub(crate) instances: Vec<Arc<Instance>>,
    /// The stored deployments, oldest first.
    pub(crate) deployments: BTreeMap<(Timestamp, DeploymentId), StoredDeployment>,
    groups: BTreeMap<PathId, Group>,
    /// Without what is in `change_parts` and `project_parts`.
    changes: BTreeMap<Timestamp, Change>,
    change_parts: Vec<(Timestamp, usize, ChangePart)>,
    project_parts: BTreeMap<Timestamp, BTreeMap<usize, Bytes>>,
    /// The changes that may not have reached their jobs and documents.
    pub(crate) unapplied: BTreeSet<Timestamp>,
    strategies: OrdMap<AppId, Strategy>,
    courses: BTreeMap<AppId, Course>,
    vacating: BTreeMap<AgentId, Timestamp>,
    pauses: BTreeSet<DeploymentId>,
    stages: Vec<(DeploymentId, AppId, StagedUpgrade)>,
    documents: OrdMap<DocumentKey, Document>,
    exits: BTreeMap<model::InstanceId, records::exits::Counted>,
    heads: BTreeMap<DeploymentId, Head>,
    parts: BTreeMap<(DeploymentId, u32), Part>,
}

impl AppsHandler<'_> {
    /// Reads a record other than a version or an instance.
    pub(crate) fn load_record(
        &mut self,
        (path, parsed): (&str, Path),
        value: &Bytes,
        records: &mut Records,
    ) -> Result<(), DamagedRecord> {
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

    /// Restores the definitions, changes and deployments from the records that have been loaded.
    pub(crate) fn restore_definitions(
        &mut self,
        records: &mut Records,
    ) -> Result<(), DamagedRecord> {
        self.assemble_deployments(records)?;
        self.redo(records);
        for (app, version) in &records.pointers {
            let definition = self.stored_version(app, *version)?;
            self.state.tree.insert(Arc::clone(&definition));
            self.cx.emit(Event::Defined(app.clone(), Some(Arc::clone(&definition))));
            let last_failure = records.failures.remove(app).map(Arc::new);
            let (counts, setbacks, failures, coverage, is_asleep) = Default::default();
            let restored =
                App { definition, counts, last_failure, setbacks, failures, coverage, is_asleep };
            self.state.apps.insert(app.clone(), Arc::new(restored));
        }
        for ((_, id), stored) in std::mem::take(&mut records.deployments) {
            self.restore_deployment(id, stored)?;
        }
        self.restore_changes_and_controls(records)
    }

    /// Restores the instances. Their volumes have to be known by now.
    pub(crate) fn restore_instances(&mut self, records: &mut Records) {
        let mut instances = std::mem::take(&mut records.instances);
        self.instances().restore_exits(&mut instances, std::mem::take(&mut records.exits));
        for instance in instances {
            self.restore_instance(instance);
        }
        self.instances().await_ports_again();
    }

    /// Goes on with the drains and deployments of the last leader, and has every app reconciled.
    pub(crate) fn resume_work(&mut self, records: &Records) {
        self.placement().restore_vacating(&records.vacating);
        for deployment in self.state.deployments.clone().values() {
            self.deployments().keep_matching_instances(&deployment.plan);
        }
        let Snapshot { instances, versions, locks, .. } = &*self.state;
        for app in instances.keys().chain(versions.keys()).chain(locks.keys()) {
            self.tracking.pending.touch(app);
        }
    }

    /// Reassembles each deployment from its head record and part records. A missing part is an error. Parts without a
    /// head belong to changes that were never committed, and are deleted.
    fn assemble_deployments(&mut self, records: &mut Records) -> Result<(), DamagedRecord> {
        for (id, head) in std::mem::take(&mut records.heads) {
            self.rollouts.stored_parts.insert(id.clone(), head.parts);
            let deployment = head.assemble(&id, &mut records.parts)?;
            records.deployments.insert((deployment.version, id), deployment);
        }
        for (id, part) in std::mem::take(&mut records.parts).into_keys() {
            self.cx.persist(Path::DeploymentPart(id, part).delete());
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
        self.deployments().await_step(&deployment);
        self.state.deployments.insert(id, Arc::new(deployment));
        Ok(())
    }

    fn restore_instance(&mut self, mut shared: Arc<Instance>) {
        let instance = Arc::make_mut(&mut shared);
        if let Some(home) = self.state.volumes_of(instance) {
            instance.volumes.clone_from(&home.volumes);
            instance.data_since = Some(home.created_at);
        }
        let is_ahead = instance.has_timestamp_after(self.cx.wall);
        instance.clamp_timestamps_to(self.cx.wall);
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
            self.cx.timers.arm(self.cx.now, Timer::Unreachable(instance.id.clone()));
        }
        self.instances().restore(Arc::clone(&shared));
        if is_ahead {
            // Store the timestamps that were in the future and have been clamped to the present. Otherwise the next
            // leader would clamp them again, which would restart the instance's time-outs.
            self.instances().put(Instance::clone(&shared), Write::Behind);
        }
        self.instances().watch_checks(&shared);
        if let Some(run) = shared.run.as_ref().filter(|_| is_leaving || is_being_killed) {
            self.instances().kill(run);
        }
    }
}
