//! Keeps the members of a group in step: they start together, and a failure or a kill of one ends the others.
//!
//! What is due follows from the state alone, so a restarted agent goes on wherever its journal breaks off.
//!
//! **Invariants:**
//! * No member's container is created until its executor runs, and every member of its group has its files and image.
//! * A default executor ends after its last member, even if its holder has ended before.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{Instant, TaskState};
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::group::Sentence;
use crate::executor::{Ending, Executor, Parent, Phase};
use crate::record::Entry;
use crate::task::StatusChange;

#[derive(Debug, Default)]
pub(super) struct Groups {
    /// The members of each default executor. A member that has ended stays until it is forgotten.
    members: BTreeMap<ContainerName, BTreeSet<ContainerName>>,
    /// The default executors that have changed since they were last looked at, or whose members have.
    stirred: BTreeSet<ContainerName>,
}

impl Groups {
    pub(super) fn stir(&mut self, executor: &Executor) {
        let own = executor.is_default().then_some(&executor.name);
        self.stirred.extend(executor.parent.as_ref().map(|it| &it.name).or(own).cloned());
    }

    pub(super) fn forget(&mut self, executor: &Executor) {
        let Some(parent) = &executor.parent else { return };
        let Some(members) = self.members.get_mut(&parent.name) else { return };
        members.remove(&executor.name);
        if members.is_empty() {
            self.members.remove(&parent.name);
        }
    }
}

impl Agent {
    pub(super) fn join_group(&mut self, member: &ContainerName, parent: Parent) {
        self.groups.members.entry(parent.name.clone()).or_default().insert(member.clone());
        self.executor_mut(member).into_iter().for_each(|it| it.parent = Some(parent.clone()));
    }

    pub(super) fn members(&self, parent: &ContainerName) -> impl Iterator<Item = &Executor> {
        let names = self.groups.members.get(parent).into_iter().flatten();
        names.filter_map(|name| self.executors.get(name).map(AsRef::as_ref))
    }

    /// Runs after every command, and takes the steps that are due.
    pub(super) fn settle_groups(&mut self, now: Instant) -> Vec<Effect> {
        let mut effects = Vec::new();
        // Each step stirs its executor again. None can be taken twice, so this ends.
        while let Some(parent) = self.groups.stirred.pop_first() {
            let mut groups: BTreeMap<String, Vec<ContainerName>> = BTreeMap::new();
            for task in self.members(&parent).filter_map(|it| self.own_task(&it.name)) {
                groups.entry(task.launch_id.clone()).or_default().push(task.executor.clone());
            }
            for group in groups.values() {
                effects.extend(self.end_together(now, &parent, group));
                effects.extend(self.start_together(now, &parent, group));
            }
            effects.extend(self.end_after_members(now, &parent));
        }
        effects
    }

    fn start_together(
        &mut self,
        now: Instant,
        parent: &ContainerName,
        group: &[ContainerName],
    ) -> Vec<Effect> {
        let custom =
            self.custom(parent).filter(|it| it.ending.is_none() && self.is_running(parent));
        let Some(holding) = custom.and_then(|it| it.holding.as_ref()) else { return Vec::new() };
        let is_ready = |it: &Executor| {
            it.stop.is_none() && (it.phase != Phase::Pulling || self.launches.is_held(&it.name))
        };
        if !group.iter().filter_map(|name| self.live(name)).all(is_ready) {
            return Vec::new();
        }
        let addresses = holding.addresses.clone();
        group.iter().flat_map(|name| self.release_member(now, name, &addresses)).collect()
    }

    fn end_together(
        &mut self,
        now: Instant,
        parent: &ContainerName,
        group: &[ContainerName],
    ) -> Vec<Effect> {
        let is_shut_down = self.custom(parent).is_none_or(|it| it.ending.is_some());
        let sentence = self.sentence_of(group);
        let mut effects = Vec::new();
        for name in group {
            let Some(member) = self.live(name).filter(|it| it.stop.is_none()) else { continue };
            let is_sentenced = member.sentence.is_some() || sentence.is_some();
            effects.extend(sentence.as_ref().and_then(|it| self.pass_sentence(name, it)));
            if is_sentenced {
                effects.extend(self.stop_with_own_grace(now, name, None));
            } else if is_shut_down {
                effects.extend(self.stop_own_task(now, name, self.shutdown_grace(name)));
            }
        }
        effects
    }

    /// Names the task whose end takes the rest of its group with it, if there is one.
    fn sentence_of(&self, group: &[ContainerName]) -> Option<Sentence> {
        let ended = group.iter().filter_map(|name| {
            let (member, task) = (self.executors.get(name)?, self.own_task(name)?);
            let order = (member.sentence.is_some(), member.end()?.at);
            (task.state != TaskState::Finished).then_some((order, task))
        });
        let (_, first) = ended.min_by_key(|(order, _)| *order)?;
        let how = if first.state == TaskState::Killed { "was killed" } else { "failed" };
        let reason = format!("Killed because task '{}' of its group {how}", first.key.task);
        Some(Sentence { reason, is_failure: false })
    }

    fn pass_sentence(&mut self, name: &ContainerName, sentence: &Sentence) -> Option<Effect> {
        self.live(name).filter(|it| it.sentence.is_none() && it.stop.is_none())?;
        self.live_mut(name)?.sentence = Some(sentence.clone());
        Some(Self::journal(Entry::Sentenced { name: name.clone(), sentence: sentence.clone() }))
    }

    fn end_after_members(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let executor = self.live(name).filter(|_| !self.members(name).any(Executor::is_live));
        let Some(executor) = executor else { return Vec::new() };
        if let Some(loss) = self.loss_of(name) {
            return [self.custom_ended(now, name, loss), self.exit_if_empty()].concat();
        }
        if executor.stop.is_some() {
            return Vec::new();
        }
        let mut effects = self.end_custom(now, name, Ending::Shutdown);
        effects.extend(self.stop_container(now, name, Duration::ZERO));
        effects
    }

    fn loss_of(&self, name: &ContainerName) -> Option<StatusChange> {
        self.custom(name)?.holding.as_ref()?.loss.clone()
    }

    /// Handles the end of a default executor's container, which may never have started.
    pub(super) fn holder_ended(
        &mut self,
        now: Instant,
        name: &ContainerName,
        cause: StatusChange,
    ) -> Vec<Effect> {
        let Some(executor) = self.live(name).filter(|_| self.loss_of(name).is_none()) else {
            return Vec::new();
        };
        if executor.stop.is_some() {
            return self.custom_ended(now, name, ended_well());
        }
        let message = cause.message.clone().unwrap_or_default();
        let reason = match executor.phase {
            Phase::Running => {
                format!("The container that held the task's network has ended: {message}")
            }
            Phase::Pulling | Phase::Starting | Phase::Ended(_) => {
                const PREFIX: &str = "Failed to launch container: ";
                format!("{PREFIX}{}", message.trim_start_matches(PREFIX))
            }
        };
        let sentence = Sentence { reason, is_failure: true };
        let members: Vec<_> = self.members(name).map(|it| it.name.clone()).collect();
        let mut effects: Vec<_> =
            members.iter().filter_map(|it| self.pass_sentence(it, &sentence)).collect();
        effects.extend(self.end_custom(now, name, Ending::Shutdown));
        if let Some(holding) = self.custom_mut(name).and_then(|it| it.holding.as_mut()) {
            holding.loss = Some(cause);
        }
        effects
    }
}

/// The end of a default executor that has outlived its members. Its framework gets the status 0.
pub(super) fn ended_well() -> StatusChange {
    StatusChange::from_executor(TaskState::Finished)
        .with_message("Executor exited with status 0")
        .exited(0)
}

/// The last update of a member that has ended with its group. `own` is what its container's end alone would say.
pub(super) fn sentenced(own: StatusChange, sentence: &Sentence) -> StatusChange {
    let has_run = !matches!(own.reason, Some(Reason::TaskKilledDuringLaunch));
    let message = match own.message.as_deref().filter(|_| has_run) {
        Some(exit) => format!("{exit}; {}", sentence.reason),
        None => sentence.reason.clone(),
    };
    match (sentence.is_failure, has_run) {
        (false, _) => own.with_message(message),
        (true, true) => StatusChange {
            wait_status: own.wait_status,
            ..StatusChange::from_agent(TaskState::Failed, Reason::ExecutorTerminated, message)
        },
        (true, false) => {
            StatusChange::from_agent(TaskState::Failed, Reason::ContainerLaunchFailed, message)
        }
    }
}
