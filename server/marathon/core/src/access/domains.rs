//! Keeps deployers from the domains of other groups.
//!
//! A host belongs as a whole to those who have any domain on it, since a longer path, a port or a weight would each take
//! their requests. A wildcard holds all hosts below it.

use std::collections::BTreeSet;

use model::{AppId, PathId};
use wire::domains::Domain;

use super::{Forbidden, Scope};
use crate::domains::{DomainChange, DomainRefusal, bare_host};
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

/// The labels of a port that decide which requests for its virtual hosts it gets.
const OF_PORT: [&str; 5] = ["PATH", "BACKEND_WEIGHT", "ENABLED", "GROUP", "MODE"];
/// Those of an app that do. The second also decides its place among equal rules.
const OF_APP: [&str; 2] = ["HAPROXY_GROUP", MERGED_AS];
/// Balancers serve the apps of one folder as one if they agree in this label.
const MERGED_AS: &str = "HAPROXY_DEPLOYMENT_GROUP";

/// A name that a definition asks for, and everything else that decides what it gets by that.
type Claim<'a> = (String, Vec<Option<&'a String>>);

fn claims(spec: &RunSpec) -> impl Iterator<Item = Claim<'_>> {
    let own = spec.domains().iter().flat_map(Domain::names).map(|it| (it.into(), Vec::new()));
    own.chain(spec.virtual_hosts().map(|it| {
        let of_port =
            OF_PORT.map(|name| spec.labels().get(&format!("HAPROXY_{}_{name}", it.index)));
        (it.host, [&of_port[..], &OF_APP.map(|name| spec.labels().get(name))].concat())
    }))
}

/// The hosts and wildcards of other groups.
struct Foreign(BTreeSet<String>);

impl Foreign {
    fn meets(&self, name: &str) -> bool {
        let host = bare_host(name);
        let mut wildcards = host.match_indices('.').map(|(at, _)| format!("*{}", &host[at..]));
        self.0.contains(host)
            || wildcards.any(|it| self.0.contains(&it))
            || host.strip_prefix('*').is_some_and(|end| self.0.iter().any(|it| it.ends_with(end)))
    }
}

impl Scope {
    /// Checks the definitions of a change. What one has had before stays allowed, so that an operator can share a host.
    pub(super) fn check_domains<'a>(
        &self,
        state: &Snapshot,
        specs: impl Iterator<Item = &'a RunSpec>,
    ) -> Result<(), Refusal> {
        let mut new = Vec::new();
        for spec in specs.filter(|it| self.contains(it.id())) {
            let present = state.tree.get(spec.id()).into_iter();
            // An app with the very id of a deployer's group stands in a folder of others.
            let joins = spec.labels().get(MERGED_AS).is_some_and(|name| {
                present.clone().all(|it| it.spec.labels().get(MERGED_AS) != Some(name))
            });
            if joins && spec.id().parent().is_some_and(|it| !self.contains(&it)) {
                return Err(Forbidden::ScopeTooWide(self.clone()).into());
            }
            let had = BTreeSet::from_iter(present.flat_map(|it| claims(&it.spec)));
            new.extend(claims(spec).filter(|it| !had.contains(it)).map(|it| it.0));
        }
        self.check_hosts(state, &new)
    }

    pub(super) fn check_domain_change(
        &self,
        state: &Snapshot,
        change: &DomainChange,
    ) -> Result<(), Refusal> {
        match change {
            DomainChange::Put { app, domain, .. } => {
                self.check_id(app)?;
                let holder = state.holder_of(&domain.name).filter(|it| self.contains(it));
                let own = holder.iter().flat_map(|it| state.added_domains(it));
                let had = Vec::from_iter(own.filter(|it| it.name == domain.name));
                let new = domain
                    .names()
                    .filter(|name| !had.iter().flat_map(Domain::names).any(|it| it == *name));
                self.check_hosts(state, &Vec::from_iter(new.map(String::from)))
            }
            DomainChange::Remove(name) => {
                let mut all = state.all_domains().into_iter();
                match all.find(|it| it.name == name.as_str()) {
                    Some(first) if self.contains(&first.app) => Ok(()),
                    Some(_) | None => Err(DomainRefusal::Unknown(name.clone()).into()),
                }
            }
        }
    }

    /// Keeps the app of another group out of the refusal of a plan.
    pub(super) fn discreet(&self, refusal: Refusal) -> Refusal {
        if let Refusal::Domain(DomainRefusal::Taken(name, app) | DomainRefusal::Declared(name, app)) =
            &refusal
            && !self.contains(app)
        {
            return Forbidden::ForeignDomain(name.host().to_owned(), self.clone()).into();
        }
        refusal
    }

    fn check_hosts(&self, state: &Snapshot, names: &[String]) -> Result<(), Refusal> {
        if names.is_empty() {
            return Ok(());
        }
        let foreign = self.foreign_hosts(state);
        match names.iter().find(|it| foreign.meets(it)) {
            Some(name) => {
                Err(Forbidden::ForeignDomain(bare_host(name).to_owned(), self.clone()).into())
            }
            None => Ok(()),
        }
    }

    fn foreign_hosts(&self, state: &Snapshot) -> Foreign {
        // Until a deployment has ended, its earlier definitions may still be served, or come back.
        let earlier = state.deployments.values().flat_map(|it| &it.plan.intents);
        let definitions = state.tree.apps_within(&PathId::root()).map(|it| it.1);
        let specs =
            definitions.chain(earlier.filter_map(|it| it.original.as_ref())).map(|it| &it.spec);
        let declared = specs.filter(|it| !self.contains(it.id())).flat_map(claims).map(|it| it.0);
        let is_foreign = |it: &(AppId, _)| !self.contains(&it.0);
        let added = state.all_added_domains().filter(is_foreign).flat_map(|it| it.1);
        let added = Vec::from_iter(added);
        let names = declared.chain(added.iter().flat_map(Domain::names).map(String::from));
        Foreign(names.map(|it| bare_host(&it).to_owned()).collect())
    }
}
