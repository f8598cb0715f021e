//! The numbers of the apps that scale themselves. What the number should be is decided outside Marathon.
//!
//! The definition in force has the present number as its `instances`, so rollouts, forecasts and readers need no other
//! source. A stored version has the number with which it began, and the app's [`Course`] has each step since.

use model::{AppId, PathId};
use wire::scaling::{Course, Hindrance, Reason, Scaling, Scalings, Step};

use crate::run_spec::{Autoscale, RunSpec, VersionedRunSpec};
use crate::snapshot::{App, Snapshot};
use crate::tree::within;

/// What the watcher of the load asks for one app.
#[derive(Debug, Clone, PartialEq)]
pub struct Order {
    pub app: AppId,
    /// The rule that it has seen.
    pub rule: Autoscale,
    /// The number that it has seen. If that or the rule has changed since, the order is dropped.
    pub from: u32,
    /// The new number, and why.
    pub step: Option<(u32, Reason)>,
    /// What hinders the app from now on.
    pub hindrance: Option<Hindrance>,
}

impl Snapshot {
    /// The latest steps of `app`, newest first.
    pub fn steps_of(&self, app: &AppId) -> &[Step] {
        self.courses.get(app).map_or(&[], |it| &it.steps)
    }

    /// The stored version `before` with the number that it had when `after` replaced it, so that the steps in between do
    /// not look like a part of that change.
    pub fn as_replaced(
        &self,
        before: &VersionedRunSpec,
        after: &VersionedRunSpec,
    ) -> VersionedRunSpec {
        if before.spec.active_autoscale().is_none() {
            return before.clone();
        }
        let version = after.version.to_rfc3339_millis();
        let mut steps = self.steps_of(before.spec.id()).iter();
        let set = steps
            .find(|it| it.reason.is_none() && it.version == version)
            .map(|it| it.from)
            .filter(|it| *it > 0);
        let kept = Some(after.spec.instances()).filter(|it| *it > 0);
        with_number(before, set.or(kept).unwrap_or(before.spec.instances()))
    }

    pub fn is_asleep(&self, app: &AppId) -> bool {
        self.apps.get(app).is_some_and(|it| it.is_asleep)
    }

    /// The apps that sleep and wake together with `app`, which is among them unless it is suspended or never sleeps.
    pub fn sleeping_with(&self, app: &AppId) -> Vec<&App> {
        let way =
            |it: &App| it.definition.spec.sleep().filter(|_| it.definition.spec.instances() > 0);
        match self.apps.get(app).and_then(|it| Some((it, way(it)?))) {
            Some((_, sleep)) if sleep.is_with_group => {
                self.sleeping_in(&app.parent().unwrap_or_else(AppId::root))
            }
            alone => Vec::from_iter(alone.map(|it| &**it.0)),
        }
    }

    /// The apps that sleep with `group`.
    pub fn sleeping_in(&self, group: &PathId) -> Vec<&App> {
        let members =
            within(&self.courses, group).filter(|(id, _)| id.parent().as_ref() == Some(group));
        let is_with_group = |spec: &RunSpec| {
            spec.instances() > 0 && spec.sleep().is_some_and(|it| it.is_with_group)
        };
        members
            .filter_map(|(id, _)| Some(&**self.apps.get(id)?))
            .filter(|it| is_with_group(&it.definition.spec))
            .collect()
    }

    /// `GET /ekiden/v1/scaling`.
    pub fn scalings(&self, scope: &PathId) -> Scalings {
        let apps = within(&self.courses, scope).filter_map(|(id, course)| {
            let spec = &self.tree.get(id)?.spec;
            Some(Scaling {
                id: id.to_string(),
                instances: if course.is_asleep() { 0 } else { spec.instances() },
                autoscale: spec.autoscale().map(Autoscale::to_json),
                course: Course::clone(course),
            })
        });
        Scalings { apps: apps.collect() }
    }
}

pub(crate) fn with_number(definition: &VersionedRunSpec, instances: u32) -> VersionedRunSpec {
    VersionedRunSpec { spec: definition.spec.with_instances(instances), ..*definition }
}
