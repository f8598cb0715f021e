//! A run in which the three apps scale themselves under a changing load, with the real scaler beside each leader.
//!
//! The number stays within its bounds, and changes only by a recorded step: no failover and no deploy changes it. A step of
//! the scaler makes no version. With most seeds the apps also sleep, and then have neither an instance nor a deployment.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use coordination::Election;
use marathon_core::change::Kind;
use marathon_core::{Command, Snapshot};
use model::{AppId, RequestId, Timestamp};
use observe_core::scaling::{Figures, Idleness, Scaler};
use serde_json::{Value, json};
use wire::consumers::{Abilities, Balancer};
use wire::scaling::Step;

use crate::event::ProcessId;
use crate::random::Random;
use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

const MAX: u32 = 5;

/// What leaders have shown.
#[derive(Debug, Default)]
pub(crate) struct Scalings {
    /// For each app, when it was created, its number and its newest step.
    shown: BTreeMap<AppId, (Option<Timestamp>, u32, Option<Step>)>,
    steps: Steps,
    may_sleep: bool,
}

/// How often the scaler has changed a number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Steps {
    /// Upwards.
    pub rises: usize,
    /// Downwards.
    pub falls: usize,
    /// How many of both were during a deployment.
    pub in_deployments: usize,
    /// How many of the falls have put an app to sleep.
    pub sleeps: usize,
}

/// Like [`run`](crate::run), with such apps.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_autoscale(seed: u64, options: Options) -> Result<(Report, Steps), Box<Failure>> {
    let mut world = World::new(seed, options);
    let may_sleep = !seed.is_multiple_of(3);
    world.check.scalings = Some(Scalings { may_sleep, ..Scalings::default() });
    let (mut random, mut scalers, mut load) = (Random::new(!seed), BTreeMap::new(), 0);
    while world.now < world.faults.ends_at && world.violation.is_none() {
        world.run_until(world.now + Duration::from_secs(1));
        if random.percent(25) {
            load = if may_sleep && random.percent(60) { 0 } else { random.below(70_000) };
        }
        let reported = (!random.percent(5)).then_some(load);
        for node in 0..world.nodes.len() {
            if let Some(leadership) = world.leadership_of(node, Election::Marathon) {
                world.scale(node, scalers.entry(leadership).or_default(), reported);
            }
        }
    }
    let steps = world.check.scalings.as_ref().map(|it| it.steps).unwrap_or_default();
    crate::settle(seed, world).map(|report| (report, steps))
}

impl World {
    pub(crate) fn vary_scaling(&self, app: &mut Value) {
        let Some(Scalings { may_sleep, .. }) = self.check.scalings else { return };
        app["autoscale"] = json!({"min": u8::from(!may_sleep), "max": MAX, "requestsInFlight": 10, "scaleDownAfterSeconds": 2});
        if may_sleep && app["healthChecks"] == json!([]) {
            app["healthChecks"] = crate::client::health_check("TCP");
        }
        if may_sleep && app["id"] != "/batch" {
            app["service"]["sleepAfterSeconds"] = 1.into();
        }
    }

    /// What a client can know of a number of instances. Of an app that scales itself, that is only whether it runs.
    pub(crate) fn known_number(&self, instances: u32) -> u32 {
        if self.check.scalings.is_some() { instances.min(1) } else { instances }
    }

    /// One turn of a leader's scaler. Every app has `load`, unless the balancer is silent.
    fn scale(
        &mut self,
        node: usize,
        (scaler, idleness): &mut (Scaler, Idleness),
        load: Option<u64>,
    ) {
        let is_awake = self.is_responsive(ProcessId::Node(node)) && self.truly_leads_marathon(node);
        let Some(marathon) = self.nodes[node].marathon.as_ref().filter(|_| is_awake) else {
            return;
        };
        let state = &marathon.published;
        let report = load.map(|load| {
            let in_flight = Some(state.apps.keys().map(|it| (it.to_string(), load)).collect());
            let abilities = Some(Abilities { holds_requests: true, ..Abilities::default() });
            Arc::new(Balancer { in_flight, abilities, ..Balancer::default() })
        });
        let balancers = [("balancer".to_owned(), report)].into();
        let is_asleep = load.is_none_or(|it| it == 0);
        let idle = idleness.decide(self.now, state, &balancers);
        let apps = if is_asleep {
            idle
        } else {
            state.apps.keys().filter(|it| state.is_asleep(it)).cloned().collect()
        };
        let orders = scaler.decide(
            self.now,
            state,
            &Figures { balancers, millicpus: &|_| None, cpu_revision: 0 },
        );
        if !orders.is_empty() {
            self.trace.note(self.now, || format!("node {node}: scaler: {orders:?}"));
            // No client has this request, so the reply is dropped.
            self.enqueue_for_marathon(
                node,
                Command::Autoscale { request: RequestId(u64::MAX), orders },
            );
        }
        if !apps.is_empty() {
            self.trace.note(self.now, || format!("node {node}: asleep: {is_asleep}: {apps:?}"));
            self.enqueue_for_marathon(
                node,
                Command::SetAsleep { request: RequestId(u64::MAX), apps, is_asleep },
            );
        }
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_scalings(&mut self, node: usize) {
        if let (Some(marathon), Some(scalings)) =
            (&self.nodes[node].marathon, &mut self.check.scalings)
        {
            let found = scalings.follow(&marathon.published).err();
            self.fail_if(found.map(|found| Violation { invariant: "autoscale", found }));
        }
    }
}

impl Scalings {
    fn follow(&mut self, state: &Snapshot) -> Result<(), String> {
        self.shown.retain(|id, _| state.apps.contains_key(id));
        for (id, app) in &state.apps {
            let (created, number, steps) = (state.created_at(id), app.wanted(), state.steps_of(id));
            if number > MAX {
                return Err(format!("{id} has the number {number}, but at most {MAX} are allowed"));
            }
            if app.is_asleep
                && (state.locks.contains_key(id) || state.instances_of(id).any(|it| it.is_wanted()))
            {
                return Err(format!("{id} is asleep, but has an instance or a deployment"));
            }
            let before = self.shown.insert(id.clone(), (created, number, steps.first().cloned()));
            let Some((_, mut known, newest)) = before.filter(|it| it.0 == created) else {
                continue;
            };
            let new = Vec::from_iter(steps.iter().take_while(|it| Some(*it) != newest.as_ref()));
            for step in new.into_iter().rev() {
                let kind = Timestamp::parse(&step.version)
                    .ok()
                    .and_then(|it| Some(state.changes.get(&it)?.kind));
                let is_by_deploy =
                    step.reason.is_none() && step.from > 0 && kind != Some(Kind::Scale);
                if step.from != known || is_by_deploy {
                    return Err(format!(
                        "{id} had the number {known}, and then {step:?} in a {kind:?}"
                    ));
                }
                known = step.to;
                if step.reason.is_some() {
                    *if step.to > step.from {
                        &mut self.steps.rises
                    } else {
                        &mut self.steps.falls
                    } += 1;
                    self.steps.sleeps += usize::from(step.to == 0);
                    self.steps.in_deployments += usize::from(state.locks.contains_key(id));
                }
            }
            if known != number {
                return Err(format!("{id} has gone from {known} to {number} without a step"));
            }
            let version = app.definition.version;
            let is_by_hand =
                |it: &Step| it.reason.is_none() && it.version == version.to_rfc3339_millis();
            if state.changes.get(&version).is_some_and(|it| it.kind == Kind::Scale)
                && !steps.iter().any(is_by_hand)
            {
                return Err(format!(
                    "{id} has a version for a scaling that no client has asked for"
                ));
            }
        }
        Ok(())
    }
}
