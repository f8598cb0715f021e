//! Puts idle apps to sleep, and wakes them. Whether an app is idle is decided outside Marathon.
//!
//! Both are recorded as steps in the app's scaling history, and neither is a deployment. A deployment wakes its apps, and they stay awake until it has ended.

use std::sync::Arc;

use jobs_core::{Job, JobId, Phase};
use model::AppId;
use wire::scaling::Reason;

use crate::apps::handlers::{ScalingHandler, View};
use crate::instance::Goal;
use crate::rollout::NextActions;
use crate::run_spec::service::Need;

impl ScalingHandler<'_> {
    /// Changes `app` together with all that sleep with it.
    pub(crate) fn set_asleep(&mut self, app: &AppId, is_asleep: bool) {
        let all = self.state.sleeping_with(app);
        if is_asleep && all.iter().any(|it| self.state.locks.contains_key(it.definition.spec.id()))
        {
            return;
        }
        // A service that has ended must not run again for a visitor.
        let due = all.into_iter().filter(|it| {
            it.is_asleep != is_asleep && (it.is_asleep || it.counts.ended < it.wanted())
        });
        for definition in Vec::from_iter(due.map(|it| Arc::clone(&it.definition))) {
            let (id, number) = (definition.spec.id(), definition.spec.instances());
            tracing::info!("{id} {}", if is_asleep { "goes to sleep" } else { "wakes" });
            let mut history = self.state.scaling_history(id);
            self.add_step(
                &mut history,
                if is_asleep { (number, 0) } else { (0, number) },
                &definition,
                Some(Reason::SLEEP),
            );
            (history.hindrance, history.hindered_since_ms) = (None, None);
            self.store_history(id, history);
            self.state.change_app(id, |it| it.is_asleep = is_asleep);
            self.tracking.pending.touch(id);
        }
    }

    /// Lets the apps wake that have waited for `app`.
    pub(crate) fn wake_dependants(&mut self, app: &AppId) {
        let needs_it = |id: &&AppId| {
            let lifetime = self.state.tree.get(id).and_then(|it| it.spec.lifetime());
            lifetime.is_some_and(|lifetime| lifetime.needs(id).any(|(needed, _)| needed == *app))
        };
        let all = self.state.sleeping_with(app).into_iter().map(|it| it.definition.spec.id());
        let due = all.filter(needs_it).filter(|it| {
            !self.state.locks.contains_key(*it) && self.view().is_waking(it) == Some(true)
        });
        for id in Vec::from_iter(due.cloned()) {
            self.tracking.pending.touch(&id);
        }
    }

    /// Wakes the project of a job that is about to run.
    pub(crate) fn wake_for(&mut self, job: &JobId) {
        let is_due = self
            .state
            .jobs
            .jobs
            .get(job)
            .is_some_and(|it| it.active().any(|run| run.phase == Phase::Waiting));
        let group = job.parent().filter(|_| is_due);
        let all = group.map(|it| self.state.sleeping_in(&it)).unwrap_or_default();
        if let Some(app) =
            all.iter().find(|it| it.is_asleep).map(|it| it.definition.spec.id().clone())
        {
            self.set_asleep(&app, false);
        }
    }
}

impl View<'_> {
    /// What to do with an app outside a deployment, if it is asleep or wakes only after another.
    pub(crate) fn next_in_sleep(&self, app: &AppId) -> Option<NextActions> {
        if !self.state.is_asleep(app) {
            return self.is_waking(app).and_then(|is_free| (!is_free).then(NextActions::default));
        }
        let all =
            self.state.instances_of(app).filter(|it| it.goal == Goal::Running && !it.has_ended());
        Some(NextActions {
            decommission: all.map(|it| it.id.clone()).collect(),
            ..NextActions::default()
        })
    }

    /// Whether a run of `job` has to wait for a service that is waking.
    pub(crate) fn is_too_early(&self, job: &Job) -> bool {
        self.sleeping_needs(job).iter().any(|(app, need)| !self.has_come_far(app, *need, None))
    }

    /// Those of its dependencies that sleep with their project. A deployment keeps the order of its apps and jobs itself.
    fn sleeping_needs(&self, job: &Job) -> Vec<(AppId, Need)> {
        let origin = job.definition.json.one_off.as_ref().and_then(|it| AppId::parse(it).ok());
        let origin = origin.and_then(|id| {
            let of_job = self.state.jobs.jobs.get(&id).map(|it| &it.definition.task);
            self.state.tree.get(&id).or(of_job)
        });
        let spec = &origin.unwrap_or(&job.definition.task).spec;
        let sleeps = |app: &AppId| {
            let sleep = self.state.tree.get(app).and_then(|it| it.spec.sleep());
            sleep.is_some_and(|it| it.is_with_group) && !self.state.locks.contains_key(app)
        };
        let needs = spec.lifetime().into_iter().flat_map(|it| it.needs(job.id()));
        needs.filter(|it| sleeps(&it.0)).collect()
    }

    /// For an app that has woken and has no instance yet, whether all that it depends on is there.
    pub(crate) fn is_waking(&self, id: &AppId) -> Option<bool> {
        let spec = &self.state.apps.get(id).filter(|it| it.wanted() > 0)?.definition.spec;
        let has_no_instance = || self.state.instances_of(id).all(|instance| !instance.is_wanted());
        spec.sleep().filter(|sleep| sleep.is_with_group && has_no_instance())?;
        Some(spec.lifetime()?.needs(id).all(|(other, need)| self.has_come_far(&other, need, None)))
    }

    /// Whether `job` has waited for `app` to wake, and may run now.
    pub(crate) fn has_waited_for(&self, job: &Job, app: &AppId) -> bool {
        self.sleeping_needs(job).iter().any(|(needed, _)| needed == app) && !self.is_too_early(job)
    }
}
