//! What guarantees keep from the roles that have none.

use std::collections::BTreeMap;

use model::{Role, Scalar};

use crate::snapshot::Snapshot;
use crate::view::{Sum, consumed};

/// The part of one resource that is guaranteed but not consumed.
#[derive(Debug, Clone)]
pub struct KeptFree {
    /// The sum over all roles.
    pub total: Scalar,
    /// The largest part, and its role.
    pub largest: (Scalar, Role),
    /// What that leaves of the unused, unreserved amount in the cluster.
    pub spare: Scalar,
}

/// What is kept free, by the name of the resource.
pub fn kept_free(snapshot: &Snapshot) -> BTreeMap<&str, KeptFree> {
    let mut all = BTreeMap::new();
    if snapshot.switches.quotas.values().all(|it| it.guarantees().is_empty()) {
        return all;
    }
    let (consumed, mut unused) = (consumed(snapshot), Sum::default());
    for agent in snapshot.agents.values().filter(|agent| snapshot.is_offerable(agent)) {
        unused.add(&agent.ledger.unused().unreserved());
    }
    for (role, quota) in &snapshot.switches.quotas {
        for (name, guarantee) in quota.guarantees() {
            let owed = guarantee.saturating_sub(
                consumed.get(role.as_str()).map_or(Scalar::ZERO, |it| it.amount(name)),
            );
            let kept = all.entry(name.as_str()).or_insert_with(|| KeptFree {
                total: Scalar::ZERO,
                largest: (owed, role.clone()),
                spare: unused.amount(name),
            });
            (kept.total, kept.spare) =
                (kept.total.saturating_add(owed), kept.spare.saturating_sub(owed));
            if owed > kept.largest.0 {
                kept.largest = (owed, role.clone());
            }
        }
    }
    all.retain(|_, kept| !kept.total.is_zero());
    all
}
