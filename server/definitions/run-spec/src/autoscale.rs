//! `autoscale`: the bounds and the target with which an app scales itself.
//!
//! Invariant: with it, `instances` is 0 or within the bounds. In a posted definition, that is only the number to start with.

use std::time::Duration;

use serde_json::{Value, json};
use wire::marathon::PostedApp;
use wire::scaling::{DEFAULT_DELAY, DELAY, MAX, MIN, Metric};

use crate::{MAX_INSTANCES, Networking, Protocol, RunSpec, Violations};

const FIELD: &str = "/autoscale";
/// A limit in `resourceLimits` lets an instance use more than its `cpus`, so a percentage may exceed 100.
const MAX_TARGET: u32 = 100_000;
const MAX_DELAY: u32 = 3_600;

/// The member `autoscale` of an app.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Autoscale {
    /// The fewest instances. With 0, the app sleeps when it is idle, and otherwise has at least one.
    pub min: u32,
    /// The most; at least `min`, and at least 1.
    pub max: u32,
    /// The unit of `target`.
    pub metric: Metric,
    /// The load that each instance should have; at least 1.
    pub target: u32,
    /// For how long the load must have been lower before instances are stopped.
    pub delay: Duration,
}

/// Why an app that scales itself cannot be given a number of instances.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{app}' scales itself between {min} and {max} instances, so it cannot have {wanted}; change `autoscale.min` or `autoscale.max`, or turn `autoscale` off"
)]
pub struct OutOfBounds {
    app: model::AppId,
    min: u32,
    max: u32,
    wanted: u32,
}

impl Autoscale {
    /// `None` if the definition has none, an empty one, or one with a flaw.
    pub(crate) fn parse(posted: &PostedApp, errors: &mut Violations) -> Option<Self> {
        let given = posted.autoscale.as_ref()?;
        let Some(members) = given.as_object() else {
            errors.add(FIELD, format!("must be an object, or {{}} to turn it off, got {given}"));
            return None;
        };
        if members.is_empty() {
            return None;
        }
        let [cpu, requests] = Metric::ALL.map(Metric::member);
        for name in members.keys().filter(|it| ![MIN, MAX, cpu, requests, DELAY].contains(&&***it))
        {
            let error = format!("is unknown; use {MIN}, {MAX}, {cpu}, {requests} or {DELAY}");
            errors.add(format!("{FIELD}/{name}"), error);
        }
        let has = |name: &str| !given[name].is_null();
        errors.forbid(!has(MAX), "/autoscale/max", "is missing; give the most instances to run");
        let error = format!("must have exactly one target, `{cpu}` or `{requests}`");
        errors.forbid(has(cpu) == has(requests), FIELD, error);
        let mut number = |name: &str, least: u32, most: u32| {
            let value = Some(&given[name]).filter(|it| !it.is_null())?;
            let whole = value.as_u64().and_then(|it| u32::try_from(it).ok());
            let valid = whole.filter(|it| (least..=most).contains(it));
            let error =
                format!("`{name}` must be a whole number from {least} to {most}, got {value}");
            errors.forbid(valid.is_none(), format!("{FIELD}/{name}"), error);
            valid
        };
        let min = number(MIN, 0, MAX_INSTANCES).unwrap_or(1);
        let max = number(MAX, min.max(1), MAX_INSTANCES);
        let delay =
            Duration::from_secs(number(DELAY, 1, MAX_DELAY).unwrap_or(DEFAULT_DELAY).into());
        let targets = Metric::ALL.map(|it| Some((it, number(it.member(), 1, MAX_TARGET)?)));
        let (metric, target) = targets.into_iter().flatten().next()?;
        Some(Self { min, max: max?, metric, target, delay })
    }

    /// The member as a definition has it.
    pub fn to_json(self) -> Value {
        let (target, delay) = (self.metric.member(), self.delay.as_secs());
        json!({MIN: self.min, MAX: self.max, target: self.target, DELAY: delay})
    }

    /// The nearest number within the bounds. 0 stays, since it suspends the app.
    pub fn bound(self, instances: u32) -> u32 {
        if instances == 0 { 0 } else { instances.clamp(self.min, self.max) }
    }
}

impl RunSpec {
    /// The member `autoscale`.
    pub fn autoscale(&self) -> Option<Autoscale> {
        self.autoscale
    }

    /// The same, unless the app is suspended.
    pub fn active_autoscale(&self) -> Option<Autoscale> {
        self.autoscale.filter(|_| self.instances > 0)
    }

    /// The most instances that it may get without a change of its definition.
    pub fn most_instances(&self) -> u32 {
        self.active_autoscale().map_or(self.instances, |it| it.max)
    }

    /// This definition as the successor of `present`. If it scales itself, it goes on from the present number, also if that
    /// was set by hand, so that turning it on stops nothing under load.
    #[must_use]
    pub fn keeping_number_of(mut self, present: &Self) -> Self {
        if let Some(rule) = self.active_autoscale().filter(|_| present.instances > 0) {
            self.instances = rule.bound(present.instances);
        }
        self
    }

    /// The number that a partial update sets by hand, if this app scales itself and the update has nothing else.
    pub fn number_set_by(&self, update: &PostedApp) -> Option<u32> {
        let instances = u32::try_from(update.instances?).ok().filter(|_| self.autoscale.is_some());
        let rest = PostedApp { id: None, instances: None, ..update.clone() };
        instances.filter(|_| rest == PostedApp::default())
    }

    /// The same with a number of instances that somebody has asked for. A suspended app resumes with at least its minimum.
    ///
    /// # Errors
    /// If it scales itself, and would leave that number at once.
    pub fn scaled_by_hand(&self, wanted: u32) -> Result<Self, OutOfBounds> {
        let Some(rule @ Autoscale { min, max, .. }) = self.autoscale else {
            return Ok(self.with_instances(wanted));
        };
        let instances = rule.bound(wanted);
        if instances < wanted || (instances > wanted && self.instances > 0) {
            return Err(OutOfBounds { app: self.id.clone(), min, max, wanted });
        }
        Ok(self.with_instances(instances))
    }

    pub(crate) fn has_tcp_port(&self) -> bool {
        match &self.networking {
            // A domain can lead to any port of its containers.
            _ if self.is_attached() => true,
            Networking::Host { port_definitions, .. } => {
                port_definitions.iter().any(|it| it.protocol != Protocol::Udp)
            }
            Networking::Bridge { port_mappings, .. }
            | Networking::Container { port_mappings, .. } => {
                port_mappings.iter().any(|it| it.protocol != Protocol::Udp)
            }
        }
    }
}

pub(crate) fn check(spec: &RunSpec, errors: &mut Violations) {
    let Some(Autoscale { metric, .. }) = spec.autoscale else { return };
    for (is_wrong, error) in [
        (
            spec.is_resident(),
            "does not go with a persistent volume, since each instance has data of its own; scale this app by hand",
        ),
        (
            spec.has_own_copies(),
            "does not go with a `copy:` folder, since each instance has data of its own; mount the folder read-only, or scale this app by hand",
        ),
        (
            spec.external_volumes().any(|it| !it.is_shared),
            "does not go with an external volume that is not shared, since only one instance can have it",
        ),
        (
            spec.is_on_every_agent,
            "does not go with `onEveryAgent`, where the agents decide the number; remove one of the two",
        ),
        (
            spec.is_single_instance(),
            "does not go with the label MARATHON_SINGLE_INSTANCE_APP; remove one of the two",
        ),
        (
            spec.lifetime().is_some_and(|it| it.may_end()),
            "does not go with a service that may end, since an instance that has ended takes no load; set `restart` to always",
        ),
    ] {
        errors.forbid(is_wrong, FIELD, error);
    }
    errors.forbid(
        metric == Metric::RequestsInFlight && !spec.has_tcp_port(),
        "/autoscale/requestsInFlight",
        "is counted by the load balancers, but the app has no TCP port; declare one, or use `cpuPercent`",
    );
}
