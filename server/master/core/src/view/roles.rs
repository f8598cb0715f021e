//! The `/roles` endpoint.

pub(super) mod v1;

use std::collections::{BTreeMap, BTreeSet};

use allocator::{Amounts, Quota};
use model::{FrameworkId, Role};
use serde_json::{Value, json};

use crate::snapshot::Snapshot;
use crate::view::amounts::Sum;

#[derive(Default)]
struct RoleUsage<'a> {
    frameworks: BTreeSet<&'a FrameworkId>,
    allocated: Sum,
    offered: Sum,
    allocated_or_offered: Sum,
    reserved: Sum,
    /// The resources that the role consumes: all its reserved resources, whether in use or not, plus the unreserved
    /// resources that its tasks and executors use.
    consumed: Sum,
}

/// Response of `/roles`. It lists every role that is named in `--roles`, and every role that has a weight, a quota, a
/// framework or resources. Their parent roles are listed too.
pub fn roles(snapshot: &Snapshot) -> Value {
    let list: Vec<_> =
        known(snapshot).iter().map(|(name, role)| role_json(name, role, snapshot)).collect();
    json!({ "roles": list })
}

/// Adds the metrics of roles. A dominant share is the largest fraction of any resource that the role holds, divided by
/// its weight.
pub(super) fn add_metrics(metrics: &mut BTreeMap<String, f64>, snapshot: &Snapshot) {
    let mut totals = Sum::of(snapshot.agents.values().map(|agent| agent.ledger.total())).scalars();
    totals.retain(|_, total| *total > 0.0);
    for (name, role) in known(snapshot) {
        let held = |resource| role.allocated_or_offered.scalar(resource);
        let largest =
            totals.iter().map(|(resource, total)| held(resource) / total).fold(0.0, f64::max);
        let weight = snapshot.switches.weight(&Role::from(name.as_str()));
        metrics.insert(format!("allocator/mesos/roles/{name}/shares/dominant"), largest / weight);
        let Some(quota) = snapshot.switches.quotas.get(name.as_str()) else { continue };
        for (bound, amounts) in [("guarantee", quota.guarantees()), ("limit", quota.limits())] {
            for (resource, amount) in amounts {
                let prefix = format!("allocator/mesos/quota/roles/{name}/resources/{resource}");
                metrics.insert(format!("{prefix}/{bound}"), amount.to_f64());
                metrics.insert(format!("{prefix}/offered_or_allocated"), held(resource));
            }
        }
    }
}

/// What counts towards each role's quota, apart from offers.
pub(crate) fn consumed(snapshot: &Snapshot) -> BTreeMap<String, Sum> {
    known(snapshot).into_iter().map(|(name, role)| (name, role.consumed)).collect()
}

pub(crate) fn role_names(snapshot: &Snapshot) -> Vec<String> {
    known(snapshot).into_keys().collect()
}

fn known(snapshot: &Snapshot) -> BTreeMap<String, RoleUsage<'_>> {
    let mut roles: BTreeMap<String, RoleUsage<'_>> = BTreeMap::new();
    let any = Role::any();
    let listed = snapshot.config.roles.iter().flat_map(|listed| listed.iter().chain([&any]));
    for name in listed
        .chain(snapshot.switches.weights.keys())
        .chain(snapshot.switches.quotas.keys())
        .flat_map(with_ancestors)
    {
        roles.entry(name.to_owned()).or_default();
    }
    for framework in snapshot.frameworks.values() {
        for role in framework.roles() {
            for name in with_ancestors(&role) {
                roles.entry(name.to_owned()).or_default();
            }
            roles.entry(role.to_string()).or_default().frameworks.insert(&framework.id);
        }
        for (role, resources) in framework.held() {
            for name in with_ancestors(role) {
                let role = roles.entry(name.to_owned()).or_default();
                role.allocated.add(&resources.exclusive());
                role.allocated_or_offered.add(&resources.exclusive());
                role.consumed.add(&resources.unreserved());
            }
        }
    }
    for offer in snapshot.offers.values() {
        for name in with_ancestors(&offer.role) {
            let role = roles.entry(name.to_owned()).or_default();
            role.offered.add(&offer.resources.exclusive());
            role.allocated_or_offered.add(&offer.resources.exclusive());
        }
    }
    for agent in snapshot.agents.values() {
        for (role, reserved) in agent.ledger.total().by_reservation() {
            for name in with_ancestors(role) {
                let role = roles.entry(name.to_owned()).or_default();
                role.reserved.add(&reserved);
                role.consumed.add(&reserved);
            }
        }
    }
    for name in &snapshot.hidden_roles {
        roles.remove(name);
    }
    roles
}

/// Returns the role and its parents, `a/b` before `a`.
fn with_ancestors(role: &Role) -> impl Iterator<Item = &str> {
    let name = role.as_str();
    let above = name.match_indices('/').map(move |(at, _)| &name[..at]);
    std::iter::once(name).chain(above)
}

fn role_json(name: &str, role: &RoleUsage<'_>, snapshot: &Snapshot) -> Value {
    let amounts = |part: fn(&Quota) -> &Amounts| -> BTreeMap<_, _> {
        let all = snapshot.switches.quotas.get(name).into_iter().flat_map(part);
        all.map(|(name, amount)| (name, amount.to_f64())).collect()
    };
    json!({
        "name": name,
        "weight": snapshot.switches.weight(&Role::from(name)),
        "quota": {
            "role": name,
            "guarantee": amounts(Quota::guarantees),
            "limit": amounts(Quota::limits),
            "consumed": role.consumed.scalars(),
        },
        "resources": role.allocated_or_offered.summary(),
        "allocated": role.allocated.scalars(),
        "offered": role.offered.scalars(),
        "reserved": role.reserved.scalars(),
        "frameworks": role.frameworks,
    })
}
