//! Which zones of the cluster's network a deployer may use.
//!
//! A zone belongs to the group that it is named after. Any other belongs to all who are in it.

use std::collections::BTreeSet;

use model::PathId;

use super::{Forbidden, Scope, require};
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::run_spec::service::Zone;
use crate::snapshot::Snapshot;

impl Scope {
    /// In a zone of others, an app keeps what an operator has given it, and gets nothing more.
    pub(super) fn check_zones(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        let old = state.spec_of(spec.id());
        spec.zoned().into_iter().flat_map(|it| it.zones.keys()).try_for_each(|zone| {
            let before = old.map(|it| claims(it, zone)).unwrap_or_default();
            require(claims(spec, zone).is_subset(&before) || self.owns(state, zone), || {
                Forbidden::ForeignZone(spec.id().clone(), zone.clone(), self.clone())
            })
        })
    }

    fn owns(&self, state: &Snapshot, zone: &str) -> bool {
        let apps = state.apps.values().map(|it| &it.definition.spec);
        let all = apps.chain(state.jobs.jobs.values().map(|it| it.definition.spec()));
        let members = all.filter(|it| it.zoned().is_some_and(|it| it.zones.contains_key(zone)));
        let mut others = members.map(RunSpec::id).filter(|it| !self.contains(it));
        let namesakes = Vec::from_iter(Zone::namesakes(zone));
        if namesakes.is_empty() {
            return others.next().is_none();
        }
        let is_host = |app: &PathId| app.parent().is_some_and(|it| namesakes.contains(&it));
        namesakes.iter().any(|it| self.contains(it)) && !others.any(is_host)
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Seat { is_internal: bool },
    Name(String),
}

/// All by which an app affects the others in a zone.
fn claims(spec: &RunSpec, zone: &str) -> BTreeSet<Claim> {
    let Some((network, seat)) = spec.zoned().and_then(|it| Some((it, it.zones.get(zone)?))) else {
        return BTreeSet::new();
    };
    let lasting = spec.identity().into_iter().flat_map(|it| it.names(1));
    let names = network.names.iter().chain(&seat.aliases).cloned().chain(lasting);
    names.map(Claim::Name).chain([Claim::Seat { is_internal: seat.internal }]).collect()
}
