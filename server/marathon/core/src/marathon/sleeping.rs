//! Puts idle apps to sleep, and wakes them. Whether an app is idle is decided outside Marathon.
//!
//! Both are steps in the app's course, and no deployments. A deployment wakes its apps, and they stay awake until it has ended.

use std::sync::Arc;

use jobs_core::{Job, JobId, Phase};
use model::AppId;
use wire::scaling::Reason;

use super::Marathon;
use crate::instance::Goal;
use crate::rollout::NextActions;
use crate::run_spec::service::Need;

impl Marathon {
    /// Changes `app` together with all that sleep with it.
    pub(super) fn set_asleep(&mut self, app: &AppId, is_asleep: bool) {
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
            let mut course = self.course_of(id);
            self.add_step(
                &mut course,
                if is_asleep { (number, 0) } else { (0, number) },
                &definition,
                Some(Reason::SLEEP),
            );
            (course.hindrance, course.hindered_since_ms) = (None, None);
            self.store_course(id, course);
            self.change_app(id, |it| it.is_asleep = is_asleep);
            self.pending.touch(id);
        }
    }

    /// What to do with an app outside a deployment, if it is asleep or wakes only after another.
    pub(super) fn next_in_sleep(&self, app: &AppId) -> Option<NextActions> {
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

    /// Lets the apps wake that have waited for `app`.
    pub(super) fn wake_dependants(&mut self, app: &AppId) {
        let needs_it = |id: &&AppId| {
            self.state
                .tree
                .get(id)
                .and_then(|it| it.spec.lifetime())
                .is_some_and(|it| it.needs(id).any(|it| it.0 == *app))
        };
        let all = self.state.sleeping_with(app).into_iter().map(|it| it.definition.spec.id());
        let due = all
            .filter(needs_it)
            .filter(|it| !self.state.locks.contains_key(*it) && self.is_waking(it) == Some(true));
        for id in Vec::from_iter(due.cloned()) {
            self.pending.touch(&id);
        }
        let has_waited = |job: Arc<Job>| {
            self.sleeping_needs(&job).iter().any(|it| it.0 == *app) && !self.is_too_early(&job)
        };
        if self.state.tree.get(app).is_some_and(|it| it.spec.sleep().is_some())
            && self.jobs.waiting().any(has_waited)
        {
            self.jobs.revive();
        }
    }

    /// Wakes the project of a job that is about to run.
    pub(super) fn wake_for(&mut self, job: &JobId) {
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

    /// Whether a run of `job` has to wait for a service that is waking.
    pub(super) fn is_too_early(&self, job: &Job) -> bool {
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
    fn is_waking(&self, id: &AppId) -> Option<bool> {
        let spec = &self.state.apps.get(id).filter(|it| it.wanted() > 0)?.definition.spec;
        spec.sleep().filter(|it| {
            it.is_with_group && self.state.instances_of(id).all(|it| !it.is_wanted())
        })?;
        Some(spec.lifetime()?.needs(id).all(|(other, need)| self.has_come_far(&other, need, None)))
    }
}
