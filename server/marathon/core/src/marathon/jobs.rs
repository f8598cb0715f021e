//! Passes requests and the master's events to the jobs, with what they need to know of apps and volumes.

use jobs_core::{Batch, Jobs, Request, Surroundings, Update};
use model::v1::operations::launch;
use model::{AppId, RecordWrite};

use super::Marathon;
use crate::command::{Command, StatusUpdate};
use crate::effect::{Call, Effect, Refusal, Reply};
use crate::offer::Offer;

impl Marathon {
    pub(super) fn change_job(&mut self, change: Request) -> Result<Reply, Refusal> {
        self.settle_jobs();
        self.state.check_job(&change, self.wall())?;
        self.state.check_content_of_job(&change)?;
        Ok(Reply::Job(self.with_jobs(|jobs, cx| jobs.request(cx, change))?))
    }

    /// Stores the jobs of a project's change, and then `receipt`.
    pub(super) fn impose_jobs(&mut self, batch: &Batch, receipt: RecordWrite) {
        self.with_jobs(|jobs, cx| jobs.impose(cx, batch, receipt));
        for job in batch.keys() {
            self.state.copy_dependencies(job);
            self.review_volume_user(job);
        }
    }

    /// Has the jobs do what follows from their changes. Returns whether that was anything.
    pub(super) fn settle_jobs(&mut self) -> bool {
        self.with_jobs(|jobs, cx| {
            jobs.settle(cx);
            cx.effect_count() > 0
        })
    }

    /// Asks for offers again if a job has waited for `app` to wake.
    pub(super) fn wake_jobs_after(&mut self, app: &AppId) {
        let can_sleep = self.state.tree.get(app).is_some_and(|it| it.spec.sleep().is_some());
        if can_sleep && self.jobs.waiting().any(|job| self.view().has_waited_for(&job, app)) {
            self.jobs.get_mut().revive();
        }
    }

    /// Handles an event of the jobs' own subscription.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "jobs hold no offers, and a run leaves an agent by ending"
    )]
    pub(super) fn dispatch_to_jobs(&mut self, command: Command) {
        match command {
            Command::Subscribed { framework, .. } => {
                let role = self.settings.role.clone();
                self.with_jobs(|jobs, cx| jobs.subscribed(cx, &framework, role));
            }
            Command::Disconnected => self.with_jobs(Jobs::disconnected),
            Command::FrameworkRemoved => self.with_jobs(Jobs::removed),
            Command::Offers(mut offers) => {
                self.mark_detached(&mut offers);
                self.with_apps(|apps| apps.placement().survey_ports(&offers));
                self.place_waiting(&offers);
                let surroundings = self.surroundings_of_jobs(&offers);
                self.with_jobs(|jobs, cx| jobs.offered(cx, offers, &surroundings));
            }
            Command::StatusUpdate(update) => {
                let cause = update.end_cause();
                let StatusUpdate { task, agent, state, message, uuid, addresses, .. } = update;
                let (message, is_from_agent) = (message.unwrap_or_default(), uuid.is_some());
                let update =
                    Update { task, agent, state, message, cause, addresses, is_from_agent };
                self.with_jobs(|jobs, cx| jobs.updated(cx, &update));
                if let Some((agent, uuid)) = update.agent.zip(uuid) {
                    let call = Call::Acknowledge { agent, task: update.task, uuid };
                    self.outbox.push(Effect::JobsCall(call));
                }
            }
            _ => {}
        }
    }

    /// Where, and with which volumes, each job that waits could start on `offers`.
    fn surroundings_of_jobs(&self, offers: &[Offer]) -> Surroundings {
        let mut surroundings = Surroundings {
            keeper: self.state.framework.clone(),
            env_vars_prefix: self.settings.env_vars_prefix.clone(),
            maintenance_lead: self.settings.maintenance_lead,
            ..Surroundings::default()
        };
        for job in self.jobs.waiting() {
            let (id, spec) = (job.id(), job.definition.spec());
            if self.state.volumes.affinity_of(id).is_some() || spec.guest_of().is_some() {
                let on_agent =
                    |offer: &Offer| Some((offer.agent.clone(), self.standing_on(spec, offer)?));
                surroundings
                    .standings
                    .insert(id.clone(), offers.iter().filter_map(on_agent).collect());
            }
            if self.view().is_too_early(&job) {
                surroundings.too_early.insert(id.clone());
            }
            surroundings.synced.insert(id.clone(), self.state.synced_paths(spec));
            if let Some(set) = self.state.volumes.sets_named_in(spec).first()
                && let Some(mounted) = self.mounted_for(spec, None, &set.agent)
            {
                surroundings.mounted.insert(id.clone(), mounted);
            }
        }
        surroundings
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
