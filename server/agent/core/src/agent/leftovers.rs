//! Compares the engines' listings with the executors. That recovers the containers after a restart of the agent, and
//! removes those that nobody owns any more.

use std::collections::BTreeMap;
use std::time::Duration;

use model::{Instant, Timestamp};
use proto::mesos::v1;

use crate::Agent;
use crate::command::{LaunchFailure, Timer};
use crate::container::{ContainerName, Exit, FoundContainer, FoundState, Kind};
use crate::effect::Effect;
use crate::executor::{Phase, program_of};

/// Interval at which the engine's containers are compared with the agent's executors.
const RELIST_INTERVAL: Duration = Duration::from_secs(60);
/// The same, while a container without an executor keeps a volume from other tasks.
const STRAY_INTERVAL: Duration = Duration::from_secs(2);

impl Agent {
    /// The first listing after a restart recovers the executors; every listing cleans up containers that have no live
    /// executor.
    ///
    /// A listing is slightly out of date when it arrives, so it may lack a newly created container. Except in the first
    /// listing, a missing container is therefore not assumed to have ended. Container exits are reported through
    /// `Effect::Watch` instead.
    pub(super) fn containers_found(
        &mut self,
        now: Instant,
        kind: Kind,
        found: Vec<FoundContainer>,
    ) -> Vec<Effect> {
        let found: BTreeMap<ContainerName, FoundState> =
            found.iter().map(|it| (ContainerName::listed(kind, &it.name), it.state)).collect();
        let mut effects = Vec::new();
        if self.recovery.listed.insert(kind) {
            for name in self.live_names(|it| it.is_recovering && it.name.kind() == kind) {
                effects.extend(self.recover_container(now, &name, found.get(&name).copied()));
            }
        }
        effects.extend(self.unmount_ended_strays(kind, &found));
        let interval = if self.strays().any(|it| it.kind() == kind) {
            STRAY_INTERVAL
        } else {
            RELIST_INTERVAL
        };
        for (name, state) in found {
            effects.extend(self.tidy_up(now, name, state));
        }
        effects.push(Effect::ArmTimer { at: now + interval, timer: Timer::Rescan(kind) });
        effects
    }

    /// An executor stays in recovery until the engine has provided the missing details: the exit status if its
    /// container has exited, or the inspect output if its container has just started.
    fn recover_container(
        &mut self,
        now: Instant,
        name: &ContainerName,
        state: Option<FoundState>,
    ) -> Vec<Effect> {
        let Some(executor) = self.live_mut(name) else { return Vec::new() };
        let failed = |message: &str| LaunchFailure::Failed(message.to_owned());
        let failure = match (state, executor.phase == Phase::Running) {
            (_, true) if executor.has_no_container() => return self.supervise(now, name),
            (Some(FoundState::Exited), _) => {
                return vec![Effect::Watch {
                    name: name.clone(),
                    sandbox: executor.sandbox.clone(),
                }];
            }
            (Some(FoundState::Running), true) if !executor.is_default() => {
                return self.supervise(now, name);
            }
            // The container is running, but the previous agent process did not record the container's start in the
            // journal. Inspect the container to complete the launch. A holder is inspected in any case, for its addresses.
            (Some(FoundState::Running), _) => return vec![Effect::Describe(name.clone())],
            (Some(FoundState::Created) | None, true) => {
                return self.container_ended(now, name, &Exit::Vanished);
            }
            _ if executor.stop.is_some()
                || executor.custom.as_ref().is_some_and(|it| it.ending.is_some()) =>
            {
                LaunchFailure::Cancelled
            }
            _ if executor.is_from_earlier_boot => {
                failed("The machine was rebooted before the container started")
            }
            _ if executor.has_secrets => {
                failed("The agent restarted before the task started, and it does not store secrets")
            }
            (Some(FoundState::Created) | None, false) => {
                executor.is_recovering = false;
                let program = executor.custom.as_ref().map(|custom| program_of(&custom.info));
                let program =
                    program.or_else(|| Some(v1::TaskInfo::clone(&self.own_task(name)?.info)));
                return program.map_or_else(Vec::new, |it| self.begin_launch(now, name, it));
            }
        };
        self.launch_failed(now, name, failure)
    }

    /// Stops a running container that has no live executor, and schedules its removal. These containers are removed
    /// immediately instead:
    /// - containers that were never started
    /// - leftovers of failed launches
    /// - containers with `--rm`
    fn tidy_up(&mut self, now: Instant, name: ContainerName, state: FoundState) -> Vec<Effect> {
        let (ended, is_kept) = match self.executors.get(&name.root()).map(|it| (it.end(), it)) {
            Some((None, _)) => return Vec::new(),
            Some((Some(end), executor)) => {
                (Some(end.at), !end.failed_to_launch && !executor.is_auto_removed)
            }
            None => (None, state != FoundState::Created),
        };
        if !is_kept {
            return vec![Effect::Remove(name)];
        }
        let mut effects = Vec::new();
        if state == FoundState::Running {
            tracing::warn!(container.name = %name, "stopping container `{name}`: it does not belong to a live task");
            let grace = match name.kind() {
                Kind::Docker => self.settings.docker_stop_timeout,
                Kind::Process => Duration::ZERO,
            };
            effects.push(Effect::Stop { name: name.clone(), grace });
        }
        // The removal delay counts from the container's exit, not from when this agent process found the container.
        effects.extend(
            if ended.is_none() && state == FoundState::Exited && name.kind() == Kind::Docker {
                self.removals.insert(name.clone()).then_some(Effect::FindExitTime(name))
            } else {
                self.remove_later(now, name, ended)
            },
        );
        effects
    }

    /// Schedules a container's removal for the configured delay after its exit. Does nothing if the removal is already
    /// scheduled.
    pub(super) fn remove_later(
        &mut self,
        now: Instant,
        name: ContainerName,
        ended: Option<Timestamp>,
    ) -> Option<Effect> {
        if name.kind() == Kind::Process {
            // Remove a command task's container without the usual delay. Only the task's output is worth keeping, and
            // the output is in the sandbox.
            return Some(Effect::Remove(name));
        }
        self.removals.insert(name.clone()).then(|| self.removal(now, name, ended))
    }

    /// The timer that removes a container. If its end time is unknown, the delay counts from now.
    pub(super) fn removal(
        &self,
        now: Instant,
        name: ContainerName,
        ended: Option<Timestamp>,
    ) -> Effect {
        let elapsed = ended.map_or(Duration::ZERO, |ended| self.elapsed_since(ended.as_secs_f64()));
        Effect::ArmTimer {
            at: now + self.settings.remove_delay.saturating_sub(elapsed),
            timer: Timer::RemoveContainer(name),
        }
    }
}
