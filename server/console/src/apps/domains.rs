//! The list of domains, each with the state of its legs.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::time::Duration;

use console_data::domains::{DomainRow, Domains, DomainsQuery, Entrance, Target};
use console_data::{AppRow, Page};
use kit::backend::ConsoleError;
use marathon_core::domains::Entry;
use marathon_core::{Snapshot, render};
use model::{AppId, PathId};
use observe::attention::edge::Edge;
use observe::domains::{Heard, Surroundings, logged_as, looked_up};
use observe::names::Names;
use wire::domains::requests::Request;
use wire::domains::{Authority, Name};
use wire::hidden::HIDDEN;

use super::AppsConsole;
use crate::lists::page_start;

/// A page does not wait longer for the resolver. It asks again instead.
const PATIENCE: Duration = Duration::from_millis(120);
/// So many of an app's domains are considered for its row in the list.
const CANDIDATES: usize = 4;

impl AppsConsole {
    pub(super) async fn domain_list(&self, query: DomainsQuery) -> Result<Domains, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let scope = parse_scope(&query.scope)?;
        let mut all = snapshot.all_domains();
        all.retain(|it| it.app.is_within(&scope));
        let wanted = Name::parse(&query.domain).map_or(query.domain.clone(), String::from);
        let chosen = all.iter().find(|it| it.name == wanted);
        let needle = query.list.q.trim().to_lowercase();
        let fits = |it: &&Entry| {
            it.name.to_lowercase().contains(&needle) || it.app.as_str().contains(&needle)
        };
        let (mut found, around) = (Vec::from_iter(all.iter().filter(fits)), self.surroundings()?);
        if query.list.state == DomainsQuery::BROKEN {
            let mut rows = self.rows(&snapshot, &around, found.iter().copied()).into_iter();
            found.retain(|_| rows.next().is_some_and(|it| it.broken.is_some()));
        }
        let (matching, size) = (found.len() as u64, query.list.page_size());
        let (page, before) = page_start(matching, &query.list);
        let shown = Vec::from_iter(found.into_iter().skip(before).take(size as usize));
        if let Some(names) = self.names() {
            let own = Vec::from_iter(chosen.and_then(looked_up));
            let listed = Vec::from_iter(shown.iter().copied().filter_map(looked_up));
            tokio::join!(
                names.refresh(&own, query.is_fresh, PATIENCE),
                names.refresh(&listed, false, PATIENCE)
            );
        }
        let mut rows = self.rows(&snapshot, &around, shown.into_iter().chain(chosen));
        let requests = chosen.zip(query.requests).map(|(entry, after)| self.requests(entry, after));
        let chosen = chosen.and_then(|_| rows.pop());
        let entrance = |it: &Heard| Entrance {
            name: it.name.clone(),
            own_authority: it.balancer.abilities.as_ref().and_then(|it| it.own_authority.clone()),
        };
        let is_operator = self.observer.caller.check_operator().is_ok();
        let discreet = |it: Authority| {
            if is_operator { it } else { Authority { email: None, root: None, ..it } }
        };
        Ok(Domains {
            page: Page { rows, total: all.len() as u64, matching, page, size, states: Vec::new() },
            chosen,
            balancers: around.balancers.iter().map(entrance).collect(),
            silent: around.silent,
            authority: around.settings.authority.map(discreet),
            public_addresses: around.settings.public_addresses,
            requests: requests.unwrap_or_default(),
            reaches_containers: snapshot.balancers_reach_containers(),
            targets: match &query.targets {
                Some(scope) => targets(&snapshot, &parse_scope(scope)?),
                None => Vec::new(),
            },
        })
    }

    /// The domains of one app. Nothing is looked up for them, so their names may be unchecked.
    pub(super) fn domains_of(&self, snapshot: &Snapshot, app: &AppId) -> Vec<DomainRow> {
        let own = snapshot.domains_of(app);
        let around = (!own.is_empty()).then(|| self.surroundings().ok()).flatten();
        around.map(|it| self.rows(snapshot, &it, own.iter())).unwrap_or_default()
    }

    /// Gives each row the address of one of its app's domains, and prefers one that works.
    pub(super) fn add_sites(&self, snapshot: &Snapshot, rows: &mut [AppRow]) {
        // The certificates are opened only if some app has a domain.
        let around = LazyCell::new(|| self.surroundings().ok());
        for row in rows {
            let own = AppId::parse(&row.id).map(|it| snapshot.domains_of(&it)).unwrap_or_default();
            let around = own.first().and_then(|_| around.as_ref());
            let first = around.map(|it| self.rows(snapshot, it, own.iter().take(CANDIDATES)));
            let open =
                first.into_iter().flatten().filter(|it| it.url.is_some() && it.alias_of.is_none());
            row.site = open.min_by_key(|it| it.broken.is_some()).and_then(|it| it.url);
        }
    }

    fn rows<'a>(
        &self,
        snapshot: &Snapshot,
        around: &Surroundings,
        entries: impl Iterator<Item = &'a Entry>,
    ) -> Vec<DomainRow> {
        let mut routes = BTreeMap::new();
        let rows = entries.map(|entry| {
            let routes = routes
                .entry(&entry.app)
                .or_insert_with(|| render::app_routes(snapshot, &entry.app));
            let app = snapshot.apps.get(&entry.app).map(|it| &**it).zip(routes.as_ref());
            let addresses = self.names().and_then(|it| it.addresses(entry.host()));
            let traffic = self.traffic.as_ref().and_then(|it| it.recent(entry.app.as_str()));
            let mut row = around.row(entry, app, addresses, traffic);
            if !self.observer.caller.sees_values() {
                row.settings.password = row.settings.password.map(|_| HIDDEN.to_owned());
            }
            row
        });
        rows.collect()
    }

    /// Reads the whole state, since a deployer too learns of the certificates for its own domains.
    fn surroundings(&self) -> Result<Surroundings, ConsoleError> {
        let (whole, now) = self.observer.for_caller(&Default::default()).state()?;
        let edge = self
            .observer
            .edge
            .clone()
            .unwrap_or_else(|| Edge::new(Default::default(), None, String::new()));
        Ok(edge.surroundings(&whole, whole.wall(now)))
    }

    fn names(&self) -> Option<&Names> {
        self.observer.edge.as_ref()?.names()
    }

    /// Another team may have had the domain before.
    fn requests(&self, entry: &Entry, after: u64) -> Vec<Request> {
        let all = self
            .observer
            .edge
            .iter()
            .flat_map(|it| it.consumers().requests(logged_as(entry), after));
        all.filter(|it| PathId::parse(&it.app).is_ok_and(|app| self.observer.caller.may_see(&app)))
            .collect()
    }
}

fn parse_scope(text: &str) -> Result<PathId, ConsoleError> {
    PathId::parse(if text.is_empty() { "/" } else { text }).map_err(|_| ConsoleError::Refused {
        message: format!("`{text:.80}` is not the id of an app or a group, such as /shop"),
    })
}

fn targets(snapshot: &Snapshot, scope: &PathId) -> Vec<Target> {
    let all = snapshot.tree.apps_within(scope).flat_map(|(app, definition)| {
        let ports = definition.spec.web_ports();
        let is_any = ports.is_empty() && definition.spec.is_attached();
        let ports = ports.into_iter().chain(is_any.then_some((0, None)));
        ports.map(move |(port_index, port)| Target {
            app: app.to_string(),
            port_index,
            port,
            is_any,
        })
    });
    all.take(Domains::MAX_TARGETS).collect()
}
