//! Has the published ports of an edit decided, all at once, so that one app can pass a port to another.

use std::collections::BTreeMap;

use model::AppId;
use network_core::claims::{self, Circumstances, Claims, PortTaken};

use crate::command::AppChange;
use crate::deployment::Intent;
use crate::document::Collection;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

pub(super) fn check(intents: &[Intent]) -> Result<(), PortTaken> {
    let mut all = intents.iter().filter_map(|it| {
        Some((&it.target.as_ref()?.spec, it.original.as_ref().map(|it| &it.spec)))
    });
    all.try_for_each(claims::check)
}

/// The published ports after an edit.
#[derive(Debug)]
pub(super) struct Decided {
    claims: Claims,
    specs: BTreeMap<AppId, RunSpec>,
}

impl Decided {
    pub(super) fn new(state: &Snapshot, changes: &[AppChange]) -> Self {
        let specs = || changes.iter().filter_map(AppChange::spec);
        if specs().all(|it| it.claimed_ports().next().is_none()) {
            return Self { claims: state.tree.claims.clone(), specs: BTreeMap::new() };
        }
        let mut rest = state.tree.clone();
        let is_replaced =
            |it: &&AppChange| it.spec().is_some() || matches!(it, AppChange::Delete(_));
        changes.iter().filter(is_replaced).for_each(|it| rest.remove(it.app()));
        // Of several definitions for one app, the last counts.
        let last = BTreeMap::from_iter(specs().map(|it| (it.id(), it)));
        let posted = last.into_iter().map(|(id, it)| (it, state.tree.get(id).map(|it| &it.spec)));
        let circumstances = Circumstances {
            is_service_port: |port| rest.users_of(port) > 0,
            range: rest.port_range(),
            has_balancers: state.documents_in(Collection::Balancers).next().is_some(),
        };
        let mut claims = rest.claims.clone();
        let specs = claims.decide(&Vec::from_iter(posted), &circumstances);
        Self { claims, specs }
    }

    /// A definition of the edit, with its claims decided.
    pub(super) fn of<'a>(&'a self, spec: &'a RunSpec) -> &'a RunSpec {
        self.specs.get(spec.id()).unwrap_or(spec)
    }

    /// Whether this number may be allocated as a service port.
    pub(super) fn leaves(&self, port: u16) -> bool {
        !self.claims.has(port)
    }
}
