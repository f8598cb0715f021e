//! The list of domains, each with the state of its legs.

mod checks;

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use console_data::domains::{DomainRow, Domains, DomainsQuery, Entrance, Target};
use console_data::{AppRow, Page};
use kit::backend::ConsoleError;
use marathon_core::domains::Entry;
use marathon_core::{Snapshot, render};
use model::{AppId, PathId};
use wire::consumers::Kind;
use wire::domains::{Authority, Name};

use self::checks::{Heard, Surroundings};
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
        if let Some(names) = &self.names {
            let own = Vec::from_iter(chosen.and_then(checks::looked_up));
            let listed = Vec::from_iter(shown.iter().copied().filter_map(checks::looked_up));
            tokio::join!(
                names.refresh(&own, query.is_fresh, PATIENCE),
                names.refresh(&listed, false, PATIENCE)
            );
        }
        let mut rows = self.rows(&snapshot, &around, shown.into_iter().chain(chosen));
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
            let open = first.into_iter().flatten().filter(|it| it.url.is_some());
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
            let addresses = self.names.as_ref().and_then(|it| it.addresses(entry.host()));
            let traffic = self.traffic.as_ref().and_then(|it| it.recent(entry.app.as_str()));
            around.row(entry, app, addresses, traffic)
        });
        rows.collect()
    }

    /// Reads the whole state, since a deployer too learns of the certificates for its own domains.
    fn surroundings(&self) -> Result<Surroundings, ConsoleError> {
        let (whole, now) = self.observer.for_caller(&Default::default()).state()?;
        let edge = self.observer.edge.as_ref();
        let heard = |(name, balancer): (String, Arc<_>)| {
            let problem = edge.and_then(|it| it.consumers().problem(Kind::Balancer, &name));
            Heard { name, balancer, problem }
        };
        let balancers = Vec::from_iter(self.balancers().into_iter().map(heard));
        let listed = edge.into_iter().flat_map(|it| it.consumers().latest_words().into_keys());
        Ok(Surroundings {
            silent: listed.filter(|name| balancers.iter().all(|it| it.name != *name)).collect(),
            balancers,
            certificates: edge.map(|it| it.certificates(&whole)).unwrap_or_default(),
            settings: whole.domain_settings(),
            now_ms: whole.wall(now).as_millis(),
        })
    }
}

fn parse_scope(text: &str) -> Result<PathId, ConsoleError> {
    PathId::parse(if text.is_empty() { "/" } else { text }).map_err(|_| ConsoleError::Refused {
        message: format!("`{text:.80}` is not the id of an app or a group, such as /shop"),
    })
}

fn targets(snapshot: &Snapshot, scope: &PathId) -> Vec<Target> {
    let all = snapshot.tree.apps_within(scope).flat_map(|(app, definition)| {
        let ports = definition.spec.web_ports().into_iter();
        ports.map(move |(port_index, port)| Target { app: app.to_string(), port_index, port })
    });
    all.take(Domains::MAX_TARGETS).collect()
}
