//! `/ui/domains`: the list, the way of a request to one domain, the form that adds one, and the settings.

use std::time::Duration;

use console_data::domains::{DomainRow, Domains, DomainsQuery};
use console_data::{ListQuery, Topic, escape};
use kit::boot::Boot;
use kit::components::{Find, ListLinks, Modal, PageTitle};
use kit::i18n::ShellWords;
use kit::live::{Live, live_page};
use kit::viewer;
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::domains::PAGE;
use wire::domains::checks::{BalancerCheck, CertificateCheck};

use crate::i18n::{self, DomainWords};
use crate::{Form, add, dialog, requests, settings, table, way};

/// Resolvers, balancers and authorities send no events, so the page asks this often while it waits for one of them.
const POLL: Duration = Duration::from_secs(1);

/// What every part of the page reads.
#[derive(Clone, Copy)]
pub(crate) struct Page {
    pub(crate) live: Live<Domains>,
    /// The domain whose way is shown: the one in the address, or else the first that is broken, or the first.
    pub(crate) shown: Memo<Option<DomainRow>>,
    /// The app or group for which the address asks to add a domain.
    pub(crate) place: Memo<String>,
    asking: Asking,
}

#[derive(Clone, Copy)]
struct Asking {
    round: RwSignal<u32>,
    /// The domain whose name is to be looked up again.
    fresh: RwSignal<Option<String>>,
}

impl Page {
    pub(crate) fn check_again(self) {
        self.asking.fresh.set(self.shown.get_untracked().map(|it| it.name));
    }

    pub(crate) fn reload(self) {
        self.asking.round.try_update(|it| *it += 1);
    }
}

/// The address at which the way of a domain is shown. It keeps the list as it is.
pub(crate) fn href(list: Memo<ListQuery>, name: &str) -> String {
    let list = list.with(|it| it.to_query(""));
    let list = if list.is_empty() { list } else { list + "&" };
    format!("{PAGE}?{list}domain={}#way", escape(name))
}

pub fn domains_page() -> AnyView {
    let (search, modal) = (use_location().search, Modal::here());
    let (app, group) = (modal.value("app"), modal.value("group"));
    let place =
        Memo::new(move |_| Some(app.get()).filter(|it| !it.is_empty()).unwrap_or(group.get()));
    let (asking, may_add) =
        (Asking { round: RwSignal::new(0), fresh: RwSignal::new(None) }, viewer::may_deploy_any());
    let query = Memo::new(move |_| {
        let (given, fresh) = (
            search.with(|it| DomainsQuery::from_query(it.trim_start_matches('?'))),
            asking.fresh.get(),
        );
        let (is_fresh, targets) = (fresh.is_some(), may_add.then(|| place.get()));
        (
            DomainsQuery {
                is_fresh,
                domain: fresh.unwrap_or(given.domain),
                targets,
                requests: Some(0),
                ..given
            },
            asking.round.get(),
        )
    });
    let view = move |live: Live<Domains>| {
        let is_named = modal.value("domain");
        let shown = live.pick(move |Domains { chosen, page, .. }| {
            let first = page.rows.iter().find(|it| it.broken.is_some()).or(page.rows.first());
            chosen.as_ref().or(first.filter(|_| is_named.with(String::is_empty))).cloned()
        });
        content(Page { live, shown, place, asking })
    };
    // The round is part of the query only so that the page loads again when it changes.
    let load = |(query, _round): (DomainsQuery, u32)| kit::read(query);
    live_page(query, &[Topic::App, Topic::Deployment, Topic::Metrics], load, view).into_any()
}

/// Whether its checks are about to change. A balancer opens its port for HTTPS just after it has got a certificate.
fn is_settling(DomainRow { checks, .. }: &DomainRow) -> bool {
    checks.is_pending()
        || (matches!(checks.certificate, CertificateCheck::Present { .. })
            && matches!(checks.balancers, BalancerCheck::Serving { https_port: None, .. }))
}

fn keep_asking(page: Page) {
    let waits = page.live.pick(|it| {
        let mut rows = it.page.rows.iter().chain(&it.chosen);
        it.balancers.is_empty() || !it.silent.is_empty() || rows.any(is_settling)
    });
    Effect::new(move |_| {
        let ask = move || {
            if page.asking.fresh.try_get_untracked().flatten().is_some() {
                page.asking.fresh.try_set(None);
            } else if waits.try_get_untracked() == Some(true) {
                page.reload();
            }
        };
        if let Ok(timer) = set_interval_with_handle(ask, POLL) {
            on_cleanup(move || timer.clear());
        }
    });
}

fn only_broken() -> AnyView {
    let (links, words) = (ListLinks::here(""), DomainWords::here());
    let query = links.query();
    let link = move || {
        let list = query.get();
        let (state, text) = if list.state.is_empty() {
            (DomainsQuery::BROKEN, words.show_broken)
        } else {
            ("", words.show_all)
        };
        let href = links.href(&ListQuery { state: state.to_owned(), page: 0, ..list });
        view! { <a class="btn" href=href data-noscroll="" data-testid="only-broken">{text}</a> }
    };
    link.into_any()
}

fn content(page: Page) -> AnyView {
    keep_asking(page);
    let (words, lang, title) = (DomainWords::here(), Boot::here().lang, ShellWords::here().domains);
    let counts = page.live.pick(move |it| i18n::counts(lang, it.page.total, it.balancers.len()));
    let is_long = page.live.pick(|it| it.page.total > 10);
    // Below a long list, nobody would see that a link has chosen a domain.
    let panels = move || {
        let mut both = untrack(|| {
            vec![table::panel(page), vec![way::panel(page), requests::panel(page)].into_any()]
        });
        both.rotate_left(is_long.get().into());
        both
    };
    let upload = viewer::may_operate()
        .then(|| dialog::opener(Form::Upload, String::new(), "btn", words.upload_open));
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main domains" id="main">
                <div class="page-head">
                    <h1>{title}</h1>
                    <span class="muted" data-testid="domain-counts">{counts}</span>
                    <span class="grow"></span>
                    {move || is_long.get().then(|| (only_broken(), view! { <Find links=ListLinks::here("")/> }))}
                    {upload}
                </div>
                <div class="sides" class:adding=move || page.place.with(|it| !it.is_empty())>
                    <div>{way::no_balancer(page)}{panels}</div>
                    <div>{viewer::may_deploy_any().then(|| add::panel(page))}{settings::panel(page)}</div>
                </div>
            </main>
        </div>
        {dialog::host(page)}
    }
    .into_any()
}
