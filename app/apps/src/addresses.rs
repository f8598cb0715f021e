//! The best address at which an app answers. The others are folded, with what is missing for them.

use console_data::{Addresses, AppDetail, PortAddresses, escape};
use kit::boot::{Boot, Lang};
use kit::components::{CopyButton, Icon};
use kit::viewer;
use leptos::prelude::*;
use wire::domains::PAGE;

use apps_kit::i18n::traffic::{self, TrafficWords};

/// How many addresses of one kind are listed.
const LISTED: usize = 2;

/// A row that lists one kind of address. Rows are keyed by their content, so an update does not recreate unchanged
/// rows, and they keep the keyboard focus.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct Line {
    test_id: &'static str,
    title: &'static str,
    /// The heading that names the port; set only if the app has several ports.
    port: Option<String>,
    values: Vec<String>,
    /// Whether the values are known to answer.
    is_open: bool,
    /// How many more there are.
    more: usize,
    note: String,
    /// The domain whose checks it links to.
    domain: Option<String>,
}

impl Line {
    fn open(test_id: &'static str, title: &'static str, values: &[String]) -> Self {
        let (listed, more) = (values.iter().take(LISTED), values.len().saturating_sub(LISTED));
        Self {
            test_id,
            title,
            values: listed.cloned().collect(),
            is_open: true,
            more,
            ..Self::default()
        }
    }

    fn closed(test_id: &'static str, title: &'static str, values: &[String], note: &str) -> Self {
        Self { is_open: false, note: note.to_owned(), ..Self::open(test_id, title, values) }
    }
}

#[component]
pub(super) fn AddressPanel(detail: Memo<AppDetail>) -> impl IntoView {
    let lang = Boot::here().lang;
    let all =
        Memo::new(move |_| detail.with(|detail| detail.addresses.clone().unwrap_or_default()));
    let newest = Memo::new(move |_| {
        detail.with(|detail| detail.rollout.as_ref().and_then(|it| it.new.endpoint.clone()))
    });
    let warnings = move || {
        let banners = all.get().warnings.into_iter().map(|text| {
            view! { <p class="banner warn"><Icon name="warn"/><span class="grow">{text}</span></p> }
        });
        banners.collect_view()
    };
    let words = TrafficWords::of(lang);
    let parts = Memo::new(move |_| all.with(|all| best_first(lines(lang, all, newest.get()))));
    let has_rest = Memo::new(move |_| parts.with(|it| !it.1.is_empty()));
    let rest = move || {
        has_rest.get().then(|| view! {
            <details><summary data-testid="other-addresses">{words.other_addresses}</summary><dl><For each=move || parts.get().1 key=Line::clone children=entry/></dl></details>
        })
    };
    let adding = Memo::new(move |_| {
        let id = detail.with(|it| it.row.id.clone());
        // An app on the cluster's network may have no port yet, and the form then says how it gets one.
        let may_add = all
            .with(|it| !it.network.is_empty() || it.ports.iter().any(|it| !it.lacks_http))
            && viewer::may_deploy(&id);
        may_add.then(|| format!("{PAGE}?app={id}"))
    });
    let add = move || {
        adding
            .get()
            .map(|href| view! { <a href=href data-testid="open-add-domain">{words.add_domain}</a> })
    };
    view! {
        <section class="panel addresses" data-testid="addresses">
            <div class="panel-head"><h2>{words.addresses}</h2><span class="grow"></span>{add}</div>
            {warnings}
            <dl class="panel-body"><For each=move || parts.get().0 key=Line::clone children=entry/></dl>
            {rest}
        </section>
    }
}

/// What is shown, and what is folded. Domains are always shown, and so is the address of a version on trial.
fn best_first(all: Vec<Line>) -> (Vec<Line>, Vec<Line>) {
    let rank = |it: &Line| match (it.test_id, it.is_open && !it.values.is_empty()) {
        ("vhost", true) => 0,
        ("service", true) => 1,
        ("endpoint", true) => 2,
        ("network", _) => 3,
        ("endpoint", _) => 4,
        _ => 5,
    };
    let best = all.iter().min_by_key(|it| rank(it)).cloned();
    all.into_iter()
        .partition(|it| matches!(it.test_id, "vhost" | "new") || Some(it) == best.as_ref())
}

fn entry(line: Line) -> AnyView {
    let Line { test_id, title, port, values, is_open, more, note, domain } = line;
    let (lang, label) = (Boot::here().lang, TrafficWords::here().copy_address);
    let values = values.into_iter().map(|value| {
        let text = value.clone();
        let is_link =
            is_open && value.starts_with("http") && value.contains("://") && !value.contains('*');
        let shown = if is_link {
            view! { <a href=text.clone() target="_blank" rel="external noopener">{value}</a> }
                .into_any()
        } else {
            view! { <span>{value}</span> }.into_any()
        };
        view! { <span class="address mono">{shown}<CopyButton text=text label=label/></span> }
    });
    let port = port.map(|port| view! { " "<span class="label">{port}</span> });
    let notes = (more > 0).then(|| traffic::more_addresses(lang, more)).into_iter().chain([note]);
    let notes = notes.filter(|note| !note.is_empty()).map(|note| view! { <p>{note}</p> });
    let checks = domain.map(|name| {
        view! { <p><a href=format!("{PAGE}?domain={}", escape(&name)) data-testid="check-domain">{TrafficWords::here().check_domain}</a></p> }
    });
    view! {
        <div data-testid=format!("address-{test_id}")>
            <dt>{title}{port}</dt>
            <dd>{values.collect_view()}{notes.collect_view()}{checks}</dd>
        </div>
    }
    .into_any()
}

fn direct(port: &PortAddresses, endpoint: &str) -> String {
    if port.lacks_http { endpoint.to_owned() } else { format!("http://{endpoint}/") }
}

fn lines(lang: Lang, all: &Addresses, newest: Option<String>) -> Vec<Line> {
    let words = TrafficWords::of(lang);
    let mut lines = Vec::new();
    if !all.network.is_empty() {
        lines.push(Line {
            values: all.network.clone(),
            ..Line::closed("network", words.network, &[], words.network_help)
        });
    }
    for (index, port) in all.ports.iter().enumerate() {
        let heading = || (all.ports.len() > 1).then(|| traffic::port(lang, index));
        lines.extend(
            port_lines(lang, all, port).into_iter().map(|line| Line { port: heading(), ..line }),
        );
    }
    let newest = all.ports.first().zip(newest).map(|(port, endpoint)| direct(port, &endpoint));
    lines.extend(newest.map(|address| Line::open("new", words.only_new, &[address])));
    let note = if all.name_servers > 0 { words.dns_help } else { words.no_name_server };
    lines.push(Line::closed("dns", words.dns_name, std::slice::from_ref(&all.dns_name), note));
    lines
}

fn port_lines(lang: Lang, all: &Addresses, port: &PortAddresses) -> Vec<Line> {
    let words = TrafficWords::of(lang);
    let mut lines = Vec::new();
    if !port.served_ports.is_empty() {
        let note = if port.is_blocked { words.blocked } else { "" }.to_owned();
        lines.push(Line {
            note,
            ..Line::open("service", words.through_balancer, &port.served_ports)
        });
    }
    if !port.served_hosts.is_empty() {
        let domain = port.domains.first().cloned();
        lines.push(Line { domain, ..Line::open("vhost", words.virtual_host, &port.served_hosts) });
    }
    let endpoints: Vec<String> = port.endpoints.iter().map(|it| direct(port, it)).collect();
    lines.extend((!port.is_undeclared).then(|| Line {
        more: port.endpoint_count.saturating_sub(LISTED),
        note: if endpoints.is_empty() { words.no_endpoint } else { "" }.to_owned(),
        ..Line::open("endpoint", words.endpoint, &endpoints)
    }));
    if let Some(number) = port.service_port.filter(|_| port.served_ports.is_empty()) {
        let note = match all.served_groups.as_slice() {
            _ if port.is_blocked => words.blocked.to_owned(),
            [] if all.balancers == 0 => words.no_balancer.to_owned(),
            [] => words.unknown_balancer.to_owned(),
            groups => traffic::needs_group(lang, groups),
        };
        lines.push(Line::closed("service", words.service_port, &[number.to_string()], &note));
    }
    if port.served_hosts.is_empty() && !port.domains.is_empty() {
        let unserved =
            Line::closed("vhost", words.virtual_host, &port.domains, words.unserved_domain);
        lines.push(Line { domain: port.domains.first().cloned(), ..unserved });
    }
    lines
}
