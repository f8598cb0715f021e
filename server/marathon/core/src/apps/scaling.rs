//! Applies the autoscaler's decisions, and keeps each app's scaling history.
//!
//! A scaling step creates no version and no deployment. It changes the number in the definition that is in force, and a new
//! leader takes that number from the newest step.

mod sleeping;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::AppId;
use wire::scaling::{Course, Reason, Step};

use crate::apps::Event;
use crate::apps::handlers::ScalingHandler;
use crate::records::{self, Path};
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::scaling::{Order, with_number};

/// How many steps of each app are kept.
const KEPT_STEPS: usize = 100;

fn has_history(spec: &RunSpec) -> bool {
    spec.autoscale().is_some() || spec.sleep().is_some()
}

impl ScalingHandler<'_> {
    /// Applies an order of the autoscaler, unless the app has changed since that was decided.
    pub(crate) fn autoscale(&mut self, Order { app, rule, from, step, hindrance }: Order) {
        let Some(present) = self.state.tree.get(&app).cloned() else { return };
        if present.spec.active_autoscale() != Some(rule)
            || present.spec.instances() != from
            || self.state.is_asleep(&app)
        {
            return;
        }
        let mut history = self.state.scaling_history(&app);
        let step = step.map(|(to, reason)| (rule.bound(to.max(1)), reason));
        if let Some((to, reason)) = step.filter(|(to, _)| *to != from) {
            let Reason { metric, load, target } = reason;
            let metric = metric.member();
            tracing::info!("{app} scales from {from} to {to}: {metric} is {load}, not {target}");
            let scaled = Arc::new(with_number(&present, to));
            self.add_step(&mut history, (from, to), &scaled, Some(reason));
            self.put_in_force(scaled);
        }
        let kind = |it: &Option<_>| it.as_ref().map(std::mem::discriminant);
        if kind(&hindrance) != kind(&history.hindrance) {
            history.hindered_since_ms = hindrance.as_ref().map(|_| self.wall_ms());
        }
        self.store_history(&app, Course { hindrance, ..history });
    }

    /// A change replaces `old` with `new`. That wakes the app, so that the deployment proves the new definition.
    pub(crate) fn follow_change(&mut self, old: Option<&RunSpec>, new: &VersionedRunSpec) {
        let (app, old) = (new.spec.id(), old.filter(|it| has_history(it)));
        if old.is_none() && !has_history(&new.spec) {
            return;
        }
        let mut history = self.state.scaling_history(app);
        let (to, was_asleep) = (new.spec.instances(), history.is_asleep());
        if let Some(from) = old.map(RunSpec::instances).filter(|it| *it != to || was_asleep) {
            self.add_step(&mut history, (if was_asleep { 0 } else { from }, to), new, None);
        }
        let sizing = |it: &RunSpec| (it.autoscale(), it.instances());
        if old.map(sizing) != Some(sizing(&new.spec)) {
            (history.hindrance, history.hindered_since_ms) = (None, None);
        }
        self.store_history(app, history);
    }

    pub(crate) fn forget_history(&mut self, app: &AppId) {
        if self.state.courses.remove(app).is_some() {
            self.cx.persist(Path::Course(app.clone()).delete());
        }
    }

    /// Runs when the apps and the deployments have been restored.
    pub(crate) fn restore_histories(&mut self, mut stored: BTreeMap<AppId, Course>) {
        for (app, present) in self.state.tree.clone().apps_within(&AppId::root()) {
            let history = stored.remove(app);
            let Some(history) =
                history.or_else(|| has_history(&present.spec).then(Course::default))
            else {
                continue;
            };
            let version = present.version.to_rfc3339_millis();
            let last = history.steps.first().filter(|it| it.version == version);
            let last = last.map(|it| if history.is_asleep() { it.from } else { it.to });
            self.state.change_app(app, |it| it.is_asleep = history.is_asleep());
            self.state.courses.insert(app.clone(), Arc::new(history));
            self.put_in_force(Arc::new(with_number(
                present,
                last.unwrap_or(present.spec.instances()),
            )));
        }
        stored.into_keys().for_each(|removed| self.cx.persist(Path::Course(removed).delete()));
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
            self.state.update_deployment(&id, |it| {
                if let Some(intent) = Arc::make_mut(&mut it.plan).intent_mut(&app) {
                    (intent.original, intent.target) = (original, Some(Arc::clone(&scaled)));
                }
            });
            // The weights of a canary depend on the numbers.
            self.state.reroute();
        }
        self.cx.emit(Event::Defined(app.clone(), Some(Arc::clone(&scaled))));
        self.state.tree.insert(Arc::clone(&scaled));
        self.state.change_app(&app, |it| it.definition = scaled);
        self.tracking.launches.mark_stale(&app);
        self.tracking.pending.touch(&app);
    }

    pub(crate) fn add_step(
        &self,
        history: &mut Course,
        (from, to): (u32, u32),
        new: &VersionedRunSpec,
        reason: Option<Reason>,
    ) {
        let version = new.version.to_rfc3339_millis();
        // A version can be ahead of the clock, and no step is older than its version.
        let at_ms = self.wall_ms().max(new.version.as_millis().unsigned_abs());
        history.steps.insert(0, Step { at_ms, version, from, to, reason });
        history.steps.truncate(KEPT_STEPS);
    }

    pub(crate) fn store_history(&mut self, app: &AppId, history: Course) {
        if history != self.state.scaling_history(app) {
            self.cx.persist(records::put_course(app, &history));
        }
        self.state.courses.insert(app.clone(), Arc::new(history));
    }

    fn wall_ms(&self) -> u64 {
        self.cx.wall.as_millis().unsigned_abs()
    }
}
