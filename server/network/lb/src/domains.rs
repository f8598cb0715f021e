//! The domains of a port, and the rules by which they and the virtual hosts in labels are found. Does no I/O.

use std::cmp::Reverse;

use serde::Deserialize as _;
use wire::domains::{Https, Name, RouteSettings};
use wire::routes::App;

use super::plan::Service;

/// A domain that leads to a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Domain {
    pub(super) name: Name,
    pub(super) https: Https,
    pub(super) redirects: bool,
    pub(super) settings: RouteSettings,
}

impl Domain {
    /// Its own, and those of its aliases.
    pub(super) fn hosts(&self) -> impl Iterator<Item = &str> {
        [&self.name].into_iter().chain(&self.settings.aliases).map(Name::host)
    }
}

/// Those of one port. A name or a setting that this version does not understand is an error, and leaves the others alone.
pub(super) fn of_port(app: &App, index: usize) -> impl Iterator<Item = Result<Domain, String>> {
    app.all_domains().filter(move |it| it.port_index == index).map(|it| {
        let name = Name::try_from(it.name.clone())?;
        let settings = it.settings.as_ref().map(RouteSettings::deserialize).transpose();
        // The parser's message could quote a hash.
        let settings = settings
            .map_err(|_| format!("{name} has settings of a later version"))?
            .unwrap_or_default();
        settings.check(&name).map_err(|why| format!("in {name}, {why}"))?;
        Ok(Domain { name, https: it.https, redirects: it.redirect, settings })
    })
}

/// Sends the requests for some hosts and one path to a service.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rule<'a> {
    /// Empty for all.
    pub(super) path: &'a str,
    pub(super) service: &'a Service,
    /// `None` if the rule is for the hosts in the service's labels.
    pub(super) domain: Option<&'a Domain>,
}

impl<'a> Rule<'a> {
    pub(super) fn hosts(self) -> impl Iterator<Item = &'a str> {
        let labelled = self.service.options.vhosts.iter().filter(move |_| self.domain.is_none());
        labelled.map(String::as_str).chain(self.domain.map(|it| it.name.host()))
    }
}

/// The rules in the order in which they are tried. Of two that are alike, a domain comes before a label.
pub(super) fn rules<'a>(services: impl Iterator<Item = &'a Service> + Clone) -> Vec<Rule<'a>> {
    let own = services.clone().flat_map(|service| {
        let rule = move |it: &'a Domain| Rule { path: it.name.path(), service, domain: Some(it) };
        service.options.domains.iter().map(rule)
    });
    let labelled = services.filter(|it| !it.options.vhosts.is_empty()).flat_map(|service| {
        service.options.patterns().map(move |path| Rule { path, service, domain: None })
    });
    let mut rules = Vec::from_iter(own.chain(labelled));
    rules.sort_by_key(|Rule { path, service, domain }| {
        // Compat: in marathon-lb, the default weight is 1 for a rule that has a path, and 0 otherwise.
        let weight = service.options.weight.filter(|_| domain.is_none());
        (Reverse(weight.unwrap_or(i32::from(!path.is_empty()))), Reverse(path.len()))
    });
    rules
}
