//! Applies the master's operations on reservations and volumes, and deletes destroyed volumes once their time is up.

use std::error::Error;
use std::time::Duration;

use bytes::Bytes;
use model::protocol::OwnLabel;
use model::v1::{ReservedBy, resources_in_form};
use model::{Conversion, Instant, Source, Timestamp};
use proto::link::{UpdateOperation, agent_frame};
use proto::mesos::v1::{Operation, OperationState};
use tracing::{error, info};

use crate::Agent;
use crate::command::Timer;
use crate::description::Description;
use crate::effect::Effect;
use crate::holdings::{Change, Folder, stored};
use crate::record::{Entry, Proto, Record};

/// The time between two attempts to delete a folder.
const RETRY: Duration = Duration::from_secs(3_600);
/// Stands for the end of a volume whose framework has delayed its removal already.
const LONG_AGO: Timestamp = Timestamp::from_millis(0);

impl Agent {
    pub(super) fn apply_operation(
        &mut self,
        now: Instant,
        mut operation: Operation,
    ) -> Vec<Effect> {
        operation.latest_status.uuid = Some(operation.uuid.clone());
        let change = match self.convert(&mut operation) {
            Ok(change) => change,
            // The re-registration lacks the operation, so the master takes it back and reports it as dropped.
            Err(problem) => {
                error!("the master has sent an operation that this agent cannot apply: {problem}");
                return self.start_over("the master has a wrong picture of this agent's resources");
            }
        };
        let mut effects = vec![Self::journal(Entry::Converted(Box::new(change.clone())))];
        effects.extend(self.send(agent_frame::Body::UpdateOperation(UpdateOperation {
            status: operation.latest_status,
        })));
        for (folder, since) in change.destroyed {
            if since != LONG_AGO {
                info!(
                    "the data of a destroyed volume stays in `{}` until --volume_removal_delay has passed",
                    folder.path(&self.settings.work_dir)
                );
            }
            effects.push(self.plan_deletion(now, folder, since));
        }
        effects
    }

    /// Changes the holdings, and gives the operation its final status.
    fn convert(
        &mut self,
        operation: &mut Operation,
    ) -> Result<Change, Box<dyn Error + Send + Sync>> {
        let conversion = Conversion::of(&operation.info)?;
        conversion.apply(&self.holdings.total(&self.settings.description.info.resources)?)?;
        operation.latest_status.set_state(OperationState::OperationFinished);
        operation.latest_status.converted_resources =
            resources_in_form(conversion.converted(), None, ReservedBy::Both);
        operation.statuses = vec![operation.latest_status.clone()];
        let caller = operation.framework_id.as_ref().map(|it| it.value.as_str());
        let destroyed = conversion.volumes_destroyed().filter_map(|(kind, _)| {
            let has_waited =
                caller.is_some() && kind.label(OwnLabel::DelaysRemoval.key()) == caller;
            Some((
                self.holdings.folder(kind)?.clone(),
                if has_waited { LONG_AGO } else { self.wall },
            ))
        });
        let change = Change {
            removed: stored(conversion.consumed()),
            added: stored(conversion.converted()),
            destroyed: destroyed.collect(),
            created: conversion
                .volumes_created()
                .filter_map(|(kind, _)| Folder::new(kind, &self.uuids.next_text()))
                .collect(),
            operation: operation.info.id.is_some().then(|| Proto::of(operation)),
        };
        self.holdings.apply(&change)?;
        Ok(change)
    }

    /// Takes over a volume that the journal does not know, from the folder `name` on a disk. Runs before [`Agent::start`].
    /// Returns the record for the journal.
    ///
    /// # Errors
    /// If the description is not that of a volume, or the agent's resources do not cover it.
    pub fn adopt(
        &mut self,
        disk: Option<&Source>,
        name: &str,
        description: &Description,
    ) -> Result<Record, Box<dyn Error + Send + Sync>> {
        let invalid = "its description is not that of a volume";
        let volume = description.on(disk).ok_or(invalid)?;
        let folder =
            volume.kinds().find_map(|it| Folder::named(it, name.to_owned())).ok_or(invalid)?;
        let change = Change { added: stored(&volume), created: vec![folder], ..Change::default() };
        Conversion::restoring(volume)?
            .apply(&self.holdings.total(&self.settings.description.info.resources)?)?;
        self.holdings.apply(&change)?;
        Ok(Record { entry: Entry::Converted(Box::new(change)) })
    }

    pub(super) fn acknowledge_operation(&mut self, uuid: &Bytes) -> Vec<Effect> {
        let known = self.holdings.operations.remove(uuid);
        Vec::from_iter(
            known.map(|_| Self::journal(Entry::OperationAcknowledged { uuid: uuid.to_vec() })),
        )
    }

    /// Runs once after a start. From then on, a jump of the wall clock deletes nothing early.
    pub(super) fn plan_deletions(&self, now: Instant) -> Vec<Effect> {
        self.holdings
            .kept
            .iter()
            .map(|(folder, since)| self.plan_deletion(now, folder.clone(), *since))
            .collect()
    }

    fn plan_deletion(&self, now: Instant, folder: Folder, since: Timestamp) -> Effect {
        let age = u64::try_from(self.wall.as_millis() - since.as_millis()).unwrap_or(0);
        let left = self.settings.volume_removal_delay.saturating_sub(Duration::from_millis(age));
        Effect::ArmTimer { at: now + left, timer: Timer::DeleteFolder(folder) }
    }

    pub(super) fn delete_folder(&self, now: Instant, folder: Folder) -> Vec<Effect> {
        if !self.holdings.kept.contains_key(&folder) {
            return Vec::new();
        }
        let is_mounted = self.holdings.mounts.values().any(|all| all.contains(&folder));
        let delete = (!is_mounted).then(|| Effect::DeleteFolder(folder.clone()));
        delete
            .into_iter()
            .chain([Effect::ArmTimer { at: now + RETRY, timer: Timer::DeleteFolder(folder) }])
            .collect()
    }

    pub(super) fn folder_deleted(&mut self, folder: Folder) -> Vec<Effect> {
        if self.holdings.kept.remove(&folder).is_none() {
            return Vec::new();
        }
        let mut effects = self.release(folder.clone());
        effects.push(Self::journal(Entry::FolderDeleted { folder }));
        effects
    }
}
