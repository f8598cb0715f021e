//! Which services a deploy starts again, and which app holds a deployment back.

use std::collections::BTreeSet;

use model::{AppId, PathId, Timestamp};

use crate::instance::{Condition, Instance};
use crate::run_spec::service::Need;
use crate::snapshot::Snapshot;
use crate::tree::within;

impl Snapshot {
    /// The apps that a deploy of the project `group` starts again because instances have ended, as a second `docker compose up` does.
    /// One that is part of a deployment which is going well has only just run.
    pub(crate) fn due_again(&self, group: &PathId, now: Timestamp) -> Vec<AppId> {
        let ended = within(&self.apps, group).filter(|(_, app)| app.counts.ended > 0);
        let is_free =
            |id: &&AppId| self.locks.get(*id).is_none_or(|it| self.gives_way(it, group, now));
        ended.map(|(id, _)| id).filter(is_free).cloned().collect()
    }

    /// Whether some replicas of `app` have not ended, and none is left over from an earlier configuration.
    pub(crate) fn runs_in_part(&self, app: &AppId) -> bool {
        let wanted = self.instances_of(app).filter(|it| it.is_wanted());
        self.current_instances(app).any(|it| !it.has_ended())
            && self.current_instances(app).count() == wanted.count()
    }

    /// The services that a restart of `apps` on request takes along, directly or not, as `docker compose restart` does.
    pub fn restarting_with<'a>(&'a self, apps: impl Iterator<Item = &'a AppId>) -> BTreeSet<AppId> {
        let is_service =
            |id: &&AppId| self.tree.get(id).is_some_and(|it| it.spec.service().is_some());
        let (mut open, mut found) = (Vec::from_iter(apps.filter(is_service)), BTreeSet::new());
        while let Some(app) = open.pop() {
            let (Some(group), Some(name)) = (app.parent(), app.name()) else { continue };
            for (id, other) in within(&self.apps, &group) {
                let service = other.definition.spec.service();
                if service.is_some_and(|it| it.restarts_with.contains_key(name))
                    && id.parent().as_ref() == Some(&group)
                    && found.insert(id.clone())
                {
                    open.push(id);
                }
            }
        }
        found
    }

    /// The app whose health the deployment of `app` waits for, once that has turned out bad. It may be `app` itself.
    pub fn obstacle_of(&self, app: &AppId) -> Option<&AppId> {
        let (deployment, spec) = (self.deployment_of(app)?, &self.tree.get(app)?.spec);
        let lifetime = spec.lifetime()?;
        if self.keeps_predecessors(app) {
            return Some(spec.id());
        }
        let other = deployment.waits_for.get(app)?;
        let need = lifetime.depends_on.get(other.name()?);
        let is_bad = |it: &Instance| {
            let has_failed = it.has_ended() && (other != app || it.condition == Condition::Failed);
            has_failed || it.is_unhealthy()
        };
        let is_needed = other == app || need == Some(&Need::Healthy);
        (is_needed && self.current_instances(other).any(is_bad)).then_some(other)
    }

    /// Whether a new instance has failed for good while old ones run. An upgrade gives up none of them for it.
    fn keeps_predecessors(&self, app: &AppId) -> bool {
        let runs = |it: &Instance| it.is_wanted() && it.condition == Condition::Running;
        self.current_instances(app).any(|it| it.has_ended() && it.condition == Condition::Failed)
            && self.instances_of(app).filter(|it| runs(it)).count()
                > self.current_instances(app).filter(|it| runs(it)).count()
    }

    /// The wanted instances of `app` that have its present configuration.
    pub fn current_instances<'a>(&'a self, app: &'a AppId) -> impl Iterator<Item = &'a Instance> {
        let since = self.tree.get(app).map(|it| it.info.last_config_change_at).unwrap_or_default();
        self.instances_of(app)
            .map(|it| &**it)
            .filter(move |it| it.is_wanted() && it.version >= since)
    }
}
