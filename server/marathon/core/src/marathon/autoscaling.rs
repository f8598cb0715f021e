//! Takes the steps of apps that scale themselves, and keeps their record. A step makes no version and no deployment.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::AppId;
use wire::scaling::{Course, Reason, Step};

use super::Marathon;
use crate::records::{self, Path};
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::scaling::{Order, with_number};

/// How many steps of each app are kept.
const KEPT_STEPS: usize = 100;

fn has_course(spec: &RunSpec) -> bool {
    spec.autoscale().is_some() || spec.sleep().is_some()
}

impl Marathon {
    pub(super) fn autoscale(&mut self, Order { app, rule, from, step, hindrance }: Order) {
        let Some(present) = self.state.tree.get(&app).cloned() else { return };
        if present.spec.active_autoscale() != Some(rule)
            || present.spec.instances() != from
            || self.state.is_asleep(&app)
        {
            return;
        }
        let mut course = self.course_of(&app);
        let step = step.map(|(to, reason)| (rule.bound(to.max(1)), reason));
        if let Some((to, reason)) = step.filter(|(to, _)| *to != from) {
            let Reason { metric, load, target } = reason;
            let metric = metric.member();
            tracing::info!("{app} scales from {from} to {to}: {metric} is {load}, not {target}");
            let scaled = Arc::new(with_number(&present, to));
            self.add_step(&mut course, (from, to), &scaled, Some(reason));
            self.put_in_force(scaled);
        }
        let kind = |it: &Option<_>| it.as_ref().map(std::mem::discriminant);
        if kind(&hindrance) != kind(&course.hindrance) {
            course.hindered_since_ms = hindrance.as_ref().map(|_| self.wall_ms());
        }
        self.store_course(&app, Course { hindrance, ..course });
    }

    /// A change replaces `old` with `new`. That wakes the app, so that the deployment proves the new definition.
    pub(super) fn follow_change(&mut self, old: Option<&RunSpec>, new: &VersionedRunSpec) {
        let (app, old) = (new.spec.id(), old.filter(|it| has_course(it)));
        if old.is_none() && !has_course(&new.spec) {
            return;
        }
        let mut course = self.course_of(app);
        let (to, was_asleep) = (new.spec.instances(), course.is_asleep());
        if let Some(from) = old.map(RunSpec::instances).filter(|it| *it != to || was_asleep) {
            self.add_step(&mut course, (if was_asleep { 0 } else { from }, to), new, None);
        }
        let standing = |it: &RunSpec| (it.autoscale(), it.instances());
        if old.map(standing) != Some(standing(&new.spec)) {
            (course.hindrance, course.hindered_since_ms) = (None, None);
        }
        self.store_course(app, course);
    }

    pub(super) fn forget_course(&mut self, app: &AppId) {
        if self.state.courses.remove(app).is_some() {
            self.persist(Path::Course(app.clone()).delete());
        }
    }

    /// Runs when the apps and the deployments have been restored.
    pub(super) fn restore_courses(&mut self, mut stored: BTreeMap<AppId, Course>) {
        for (app, present) in self.state.tree.clone().apps_within(&AppId::root()) {
            let course = stored.remove(app);
            let Some(course) = course.or_else(|| has_course(&present.spec).then(Course::default))
            else {
                continue;
            };
            let version = present.version.to_rfc3339_millis();
            let last = course.steps.first().filter(|it| it.version == version);
            let last = last.map(|it| if course.is_asleep() { it.from } else { it.to });
            self.change_app(app, |it| it.is_asleep = course.is_asleep());
            self.state.courses.insert(app.clone(), Arc::new(course));
            self.put_in_force(Arc::new(with_number(
                present,
                last.unwrap_or(present.spec.instances()),
            )));
        }
        stored.into_keys().for_each(|removed| self.persist(Path::Course(removed).delete()));
    }

    /// Replaces the definition in force by the same with another number. In a running deployment, the earlier definition
    /// follows, since its instances may have most of the load until the end.
    fn put_in_force(&mut self, scaled: Arc<VersionedRunSpec>) {
        let app = scaled.spec.id().clone();
        if let Some(id) = self.state.locks.get(&app).cloned() {
            let intent = self.state.deployment_of(&app).and_then(|it| it.plan.intent_of(&app));
            let original = intent.and_then(|it| it.original.as_ref()).map(|old| {
                let spec =
                    self.state.as_replaced(old, &scaled).spec.keeping_number_of(&scaled.spec);
                Arc::new(VersionedRunSpec { spec, ..**old })
            });
            self.update_deployment(&id, |it| {
                if let Some(intent) = Arc::make_mut(&mut it.plan).intent_mut(&app) {
                    (intent.original, intent.target) = (original, Some(Arc::clone(&scaled)));
                }
            });
            // The weights of a canary depend on the numbers.
            self.reroute();
        }
        self.volumes.define(&app, Some(&scaled));
        self.state.tree.insert(Arc::clone(&scaled));
        self.change_app(&app, |it| it.definition = scaled);
        self.launches.mark_stale(&app);
        self.pending.touch(&app);
    }

    pub(super) fn add_step(
        &self,
        course: &mut Course,
        (from, to): (u32, u32),
        new: &VersionedRunSpec,
        reason: Option<Reason>,
    ) {
        let version = new.version.to_rfc3339_millis();
        // A version can be ahead of the clock, and no step is older than its version.
        let at_ms = self.wall_ms().max(new.version.as_millis().unsigned_abs());
        course.steps.insert(0, Step { at_ms, version, from, to, reason });
        course.steps.truncate(KEPT_STEPS);
    }

    pub(super) fn course_of(&self, app: &AppId) -> Course {
        self.state.courses.get(app).map(|it| Course::clone(it)).unwrap_or_default()
    }

    pub(super) fn store_course(&mut self, app: &AppId, course: Course) {
        if course != self.course_of(app) {
            self.persist(records::put_course(app, &course));
        }
        self.state.courses.insert(app.clone(), Arc::new(course));
    }

    fn wall_ms(&self) -> u64 {
        self.wall().as_millis().unsigned_abs()
    }
}
