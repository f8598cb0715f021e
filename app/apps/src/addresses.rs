//! Lists the addresses at which an app can be reached, and what each address requires in order to work.

use console_data::{Addresses, AppDetail, PortAddresses};
use kit::boot::{Boot, Lang};
use kit::components::{CopyButton, Icon};
use leptos::prelude::*;

use crate::i18n::traffic::{self, TrafficWords};

/// A row that lists one kind of address. Rows are keyed by their content, so an update does not recreate unchanged
/// rows, and they keep the keyboard focus.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Line {
    test_id: &'static str,
    title: &'static str,
    /// The heading that names the port; set only if the app has several ports.
    port: Option<String>,
    values: Vec<String>,
    note: String,
}

impl Line {
    fn new(
        test_id: &'static str,
        title: &'static str,
        values: Vec<String>,
        note: impl Into<String>,
    ) -> Self {
        Self { test_id, title, port: None, values, note: note.into() }
    }
}

/// The panel of app addresses, shown below the instance table.
#[component]
pub(super) fn AddressPanel(detail: Memo<AppDetail>) -> impl IntoView {
    let lang = Boot::here().lang;
    let all =
        Memo::new(move |_| detail.with(|detail| detail.addresses.clone().unwrap_or_default()));
    let warnings = move || {
        let banners = all.get().warnings.into_iter().map(|text| {
            view! { <p class="banner warn"><Icon name="warn"/><span class="grow">{text}</span></p> }
        });
        banners.collect_view()
    };
    let shown = move || all.with(|all| lines(lang, all));
    view! {
        <section class="panel addresses" data-testid="addresses">
            <div class="panel-head"><h2>{TrafficWords::of(lang).addresses}</h2></div>
            {warnings}
            <dl><For each=shown key=Line::clone children=entry/></dl>
        </section>
    }
}

fn entry(line: Line) -> AnyView {
    let Line { test_id, title, port, values, note } = line;
    let label = TrafficWords::here().copy_address;
    let values = values.into_iter().map(|value| {
        let text = value.clone();
        view! { <span class="address"><span class="mono">{value}</span><CopyButton text=text label=label/></span> }
    });
    let port = port.map(|port| view! { " "<span class="label">{port}</span> });
    view! {
        <div data-testid=format!("address-{test_id}")>
            <dt>{title}{port}</dt>
            <dd>{values.collect_view()}<p class="muted">{note}</p></dd>
        </div>
    }
    .into_any()
}

fn lines(lang: Lang, all: &Addresses) -> Vec<Line> {
    let words = TrafficWords::of(lang);
    let mut lines = Vec::new();
    for (index, port) in all.ports.iter().enumerate() {
        let heading = || (all.ports.len() > 1).then(|| traffic::port(lang, index));
        lines.extend(
            port_lines(lang, port).into_iter().map(|line| Line { port: heading(), ..line }),
        );
    }
    if all.ports.iter().any(|port| port.service_port.is_some()) {
        let note = traffic::balancers(lang, all.balancers);
        lines.push(Line::new("balancers", words.balancers, Vec::new(), note));
    }
    lines.push(Line::new("dns", words.dns_name, vec![all.dns_name.clone()], words.dns_help));
    lines
}

fn port_lines(lang: Lang, port: &PortAddresses) -> Vec<Line> {
    let words = TrafficWords::of(lang);
    let direct = match port.endpoint_count.saturating_sub(port.endpoints.len()) {
        0 if port.endpoints.is_empty() => words.no_endpoint.to_owned(),
        0 => words.endpoint_help.to_owned(),
        more => traffic::more_endpoints(lang, more),
    };
    let balanced = match (port.service_port, &port.groups) {
        (None, _) => words.not_served.to_owned(),
        (Some(_), None) => words.no_group.to_owned(),
        (Some(_), Some(groups)) => traffic::needs_balancer(lang, groups),
    };
    let number = port.service_port.iter().map(u16::to_string).collect();
    let mut lines = vec![
        Line::new("endpoint", words.endpoint, port.endpoints.clone(), direct),
        Line::new("service", words.service_port, number, balanced),
    ];
    if !port.virtual_hosts.is_empty() {
        let urls = port.virtual_hosts.clone();
        lines.push(Line::new("vhost", words.virtual_host, urls, words.virtual_host_help));
    }
    lines
}
