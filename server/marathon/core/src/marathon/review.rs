//! Brings all parts in line with each app and job that a command has touched.

use jobs_core::JobId;
use model::AppId;
use volumes_core::Volumes;

use super::Marathon;

impl Marathon {
    /// Has `app` reviewed before the present command ends.
    pub(super) fn touch(&mut self, app: &AppId) {
        self.apps.get_mut().tracking.pending.touch(app);
    }

    /// Works until nothing is left to do. Each kind of work can cause more of the kinds before it, which then comes first.
    pub(super) fn settle(&mut self) {
        loop {
            if let Some(app) = self.apps.get_mut().tracking.pending.next_touched() {
                self.review_app(&app);
            } else if self.with_volumes(Volumes::reconcile_next) {
                continue;
            } else if let Some(deployment) = self.apps.get_mut().rollouts.next_due() {
                self.with_apps(|apps| apps.deployments().advance(&deployment));
            } else if !self.settle_jobs() {
                return;
            }
        }
    }

    fn review_app(&mut self, app: &AppId) {
        self.with_apps(|apps| apps.deployments().review_start(app));
        // Which volumes the app has decides which instances can come back.
        self.review_volumes(app);
        self.with_apps(|apps| apps.follow_conversion(app));
        self.review_volume_user(app);
        self.with_apps(|apps| apps.placement().review_last_agents(app));

        self.reconcile(app);
        self.with_apps(|apps| apps.placement().prefer_suspended(app));

        // The rest follows from the instances as they are now.
        self.with_apps(|apps| {
            apps.placement().update_vacating(app);
            apps.instances().review_role(app);
            apps.deployments().release_dependants(app);
            apps.scaling().wake_dependants(app);
        });
        self.volumes.get_mut().review_copies(app);
        self.wake_jobs_after(app);
        self.review_network_of(app);
        self.review_content_of(app);
    }

    /// Brings the instances of `app` one step closer to what its deployment or its definition requires.
    fn reconcile(&mut self, app: &AppId) {
        if self.with_apps(|apps| apps.follow_agents(app)) {
            return;
        }
        if self.state.deployment_of(app).is_none() {
            self.volumes.get_mut().stop_sparing(app);
        }
        let Some(mut step) = self.with_apps(|apps| apps.next_step(app)) else { return };
        if let Some(target) = step.new.as_ref().filter(|_| step.is_deploying) {
            self.spare(target, &mut step.actions.decommission);
        }
        self.with_apps(|apps| apps.stop_instances(app, &step));
        self.with_apps(|apps| apps.start_instances(app, &step));
    }

    /// The job or one of its runs has changed, or it is gone.
    pub(super) fn review_job(&mut self, job: &JobId) {
        self.state.copy_dependencies(job);
        self.review_volume_user(job);
        self.review_network_of(job);
        self.review_content_of(job);
        self.with_apps(|apps| apps.deployments().review_gates_with(job));
        self.with_apps(|apps| apps.scaling().wake_for(job));
    }
}
