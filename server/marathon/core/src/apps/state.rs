//! Small reads and changes of the snapshot that every handler needs.

use std::sync::Arc;

use jobs_core::JobId;
use model::{AppId, InstanceId};
use volumes_core::VolumeSet;
use wire::scaling::Course;

use crate::deployment::Deployment;
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::instance::Instance;
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::{App, Instances, Snapshot};

impl Snapshot {
    pub(crate) fn scaling_history(&self, app: &AppId) -> Course {
        self.courses.get(app).map(|it| Course::clone(it)).unwrap_or_default()
    }

    /// Modifies a running deployment. Returns false if no deployment has this id.
    pub(crate) fn update_deployment(
        &mut self,
        id: &DeploymentId,
        change: impl FnOnce(&mut Deployment),
    ) -> bool {
        self.deployments.get_mut(id).map(|deployment| change(Arc::make_mut(deployment))).is_some()
    }

    /// Tells the load balancers that their routes may have changed.
    pub(crate) fn reroute(&mut self) {
        self.traffic_revision += 1;
    }

    pub(crate) fn instance(&self, id: &InstanceId) -> Option<&Arc<Instance>> {
        self.instances.get(&model::identity::app_of(id)?)?.get(id)
    }

    pub(crate) fn instance_map(&self, app: &AppId) -> Instances {
        self.instances.get(app).cloned().unwrap_or_default()
    }

    pub(crate) fn change_app(&mut self, id: &AppId, change: impl FnOnce(&mut App)) {
        if let Some(app) = self.apps.get_mut(id) {
            change(Arc::make_mut(app));
        }
    }

    pub(crate) fn require_app(&self, app: &AppId) -> Result<(), Refusal> {
        self.apps.get(app).map(|_| ()).ok_or_else(|| Refusal::AppUnknown(app.clone()))
    }

    /// Whether the instance is on the only machine that its app can have, and so waits out a drain.
    pub(crate) fn is_bound(&self, instance: &Instance) -> bool {
        let affinity = self.volumes.affinity_of(&instance.app);
        affinity.and_then(|it| it.host()).is_some_and(|it| instance.host() == Some(it))
    }

    pub(crate) fn copy_dependencies(&mut self, id: &JobId) {
        match self.jobs.jobs.get(id) {
            Some(job) => self.tree.jobs.insert(id.clone(), job.definition.dependencies.clone()),
            None => self.tree.jobs.remove(id),
        };
    }

    /// The definition with which an instance is launched next.
    pub(crate) fn definition_for(&self, instance: &Instance) -> Option<Arc<VersionedRunSpec>> {
        self.held_definition(instance).or_else(|| self.tree.get(&instance.app)).cloned()
    }

    /// Whether `set` had no writes when its agent last reported.
    pub fn is_unwritten_set(&self, set: &VolumeSet) -> bool {
        set.volumes.iter().all(|it| self.content.is_unwritten(&set.agent, &it.id))
    }

    /// Whether the instance of `app` with `number` has data that it may not leave.
    pub(crate) fn has_own_data(&self, app: &AppId, number: Option<u32>) -> bool {
        let stays = self
            .tree
            .get(app)
            .is_some_and(|it| !it.spec.is_on_every_agent() && !it.spec.may_start_empty());
        stays
            && number.is_some_and(|it| {
                self.volumes.own_sets_of(app, it).iter().any(|set| !self.is_unwritten_set(set))
            })
    }

    /// The own volumes of an instance.
    pub(crate) fn own_sets_of(&self, instance: &Instance) -> Vec<&Arc<VolumeSet>> {
        instance.number().map(|it| self.volumes.own_sets_of(&instance.app, it)).unwrap_or_default()
    }
}
