//! Which zones of the cluster's network a deployer may use.
//!
//! A zone belongs to the group that it is named after. Any other belongs to all who are in it.

use std::collections::BTreeSet;

use jobs_core::Definition;
use model::PathId;

use super::{Forbidden, Scope, require};
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::run_spec::service::Zone;
use crate::snapshot::Snapshot;

impl Scope {
    /// In a zone of others, an app keeps what an operator has given it, and gets nothing more.
    pub(super) fn check_zones(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        self.check_claims(state, spec, state.spec_of(spec.id()))
    }

    /// A one-off container may be where its origin is, as long as its id takes no name that others could ask for.
    pub(super) fn check_zones_of_job(
        &self,
        state: &Snapshot,
        job: &Definition,
    ) -> Result<(), Refusal> {
        self.check_claims(state, job.spec(), self.predecessor(state, job))
    }

    /// The definition whose rights a job takes over.
    pub(super) fn predecessor<'a>(
        &self,
        state: &'a Snapshot,
        job: &Definition,
    ) -> Option<&'a RunSpec> {
        let tag = job.id().name().and_then(|it| it.rsplit_once("-run-")).map(|(_, tag)| tag);
        let has_tag = tag.is_some_and(|it| it.len() == 8 && u32::from_str_radix(it, 16).is_ok());
        let origin = job.json.one_off.as_deref().and_then(|it| PathId::parse(it).ok());
        let origin = origin.filter(|it| has_tag && self.contains(it));
        state.spec_of(origin.as_ref().unwrap_or(job.id()))
    }

    fn check_claims(
        &self,
        state: &Snapshot,
        spec: &RunSpec,
        old: Option<&RunSpec>,
    ) -> Result<(), Refusal> {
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
