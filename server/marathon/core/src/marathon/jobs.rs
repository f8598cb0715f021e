//! Runs the core of jobs, so that its writes are committed with ours and neither acts on an outdated view of the other.

use std::collections::BTreeSet;

use jobs_core::{JobId, Jobs, Request, Surroundings, Update};
use model::v1::operations::launch;
use model::{RequestId, Timestamp};

use super::Marathon;
use crate::command::{Command, StatusUpdate};
use crate::effect::{Call, Effect, Reply};

impl Marathon {
    /// Runs after the deployments have been restored. The changes in `unapplied` may not have reached the jobs.
    pub(super) fn restore_jobs(
        &mut self,
        stored: jobs_core::Snapshot,
        unapplied: BTreeSet<Timestamp>,
        seed: u128,
    ) {
        self.jobs = Jobs::new(stored, seed, self.clocks());
        self.state.jobs = self.jobs.snapshot().clone();
        self.state.jobs.jobs.clone().keys().for_each(|id| self.copy_dependencies(id));
        self.state.jobs.jobs.clone().keys().for_each(|id| self.review_mounts(id));
        self.redo_projects(unapplied);
        self.state.deployments.clone().keys().for_each(|id| self.review_gate(id));
    }

    pub(super) fn change_job(&mut self, request: RequestId, change: Request) {
        self.settle_jobs();
        let outcome = self
            .state
            .check_job(&change, self.wall())
            .and_then(|()| self.state.check_content_of_job(&change))
            .and_then(|()| Ok(self.jobs.request(change)?));
        self.reply(request, outcome.map_or_else(Reply::Refused, Reply::Job));
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "jobs hold no offers, and a run leaves an agent by ending"
    )]
    pub(super) fn pass_to_jobs(&mut self, command: Command) {
        match command {
            Command::Subscribed { framework, .. } => {
                self.jobs.subscribed(&framework, self.settings.role.clone())
            }
            Command::Disconnected => self.jobs.disconnected(),
            Command::FrameworkRemoved => self.jobs.removed(),
            Command::Offers(mut offers) => {
                offers.iter_mut().for_each(|it| self.mark_if_detached(it));
                let around = Surroundings {
                    standings: self.standings_of_jobs(&offers),
                    too_early: self
                        .jobs
                        .waiting()
                        .filter(|job| self.is_too_early(job))
                        .map(|job| job.id().clone())
                        .collect(),
                    keeper: self.state.framework.clone(),
                    env_vars_prefix: self.settings.env_vars_prefix.clone(),
                    maintenance_lead: self.settings.maintenance_lead,
                    synced: self
                        .jobs
                        .waiting()
                        .map(|job| {
                            (job.id().clone(), self.state.synced_paths(job.definition.spec()))
                        })
                        .collect(),
                    mounted: self
                        .jobs
                        .waiting()
                        .filter_map(|job| {
                            let spec = job.definition.spec();
                            let agent = &self.state.volumes.sets_named_in(spec).first()?.agent;
                            Some((job.id().clone(), self.volumes.mounted_for(spec, None, agent)?))
                        })
                        .collect(),
                };
                self.jobs.offered(offers, &around);
            }
            Command::StatusUpdate(update) => {
                let cause = update.end_cause();
                let StatusUpdate { task, agent, state, message, uuid, addresses, .. } = update;
                let (message, is_from_agent) = (message.unwrap_or_default(), uuid.is_some());
                let update =
                    Update { task, agent, state, message, cause, addresses, is_from_agent };
                self.jobs.updated(&update);
                if let Some((agent, uuid)) = update.agent.zip(uuid) {
                    self.effects.push(Effect::JobsCall(Call::Acknowledge {
                        agent,
                        task: update.task,
                        uuid,
                    }));
                }
            }
            _ => {}
        }
    }

    /// Takes over the effects of jobs. Returns whether there were any.
    pub(super) fn settle_jobs(&mut self) -> bool {
        let effects = self.jobs.settle();
        if effects.is_empty() {
            return false;
        }
        self.state.jobs = self.jobs.snapshot().clone();
        for effect in effects {
            match effect {
                jobs_core::Effect::Persist(write) => self.persist(write),
                jobs_core::Effect::Call(call) => self.effects.push(Effect::JobsCall(call.into())),
                jobs_core::Effect::Changed(id) => {
                    self.copy_dependencies(&id);
                    self.review_mounts(&id);
                    self.review_network_of(&id);
                    self.review_content_of(&id);
                    self.review_gates_with(&id);
                    self.wake_for(&id);
                }
            }
        }
        true
    }

    pub(super) fn copy_dependencies(&mut self, id: &JobId) {
        match self.state.jobs.jobs.get(id) {
            Some(job) => {
                self.state.tree.jobs.insert(id.clone(), job.definition.dependencies.clone())
            }
            None => self.state.tree.jobs.remove(id),
        };
    }
}

impl From<jobs_core::Call> for Call {
    fn from(call: jobs_core::Call) -> Self {
        use jobs_core::Call as Own;
        match call {
            Own::Launch { offer, tasks, refuse } => Self::Accept {
                offer,
                operations: vec![launch(tasks)],
                launches: Vec::new(),
                refuse,
            },
            Own::Decline { offers, refuse } => Self::Decline { offers, refuse },
            Own::SetRoles(roles) => Self::SetRoles(roles),
            Own::Revive(role) => Self::Revive(role),
            Own::Suppress(role) => Self::Suppress(role),
            Own::Kill { task, agent } => Self::Kill { task, agent },
            Own::Reconcile(tasks) => Self::Reconcile(tasks),
        }
    }
}
