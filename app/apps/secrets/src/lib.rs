//! The list of secrets, `/ui/secrets`. Secret values are never sent to the browser.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

mod dialog;

use console_data::{ListQuery, Page, SecretsQuery, Topic};
use kit::components::{CopyButton, Find, Icon, ListLinks, Modal, PageTitle, Pager, TimeAgo};
use kit::format;
use kit::i18n::ShellWords;
use kit::live::{Live, Rows, live_page};
use kit::viewer::{self, ForDeployers};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::secrets::{List, Summary};

use self::dialog::SecretDialogs;
use apps_kit::api::batch::parent_of;
use apps_kit::api::secrets::{DELETE, SET};
use apps_kit::i18n::AppWords;
use apps_kit::i18n::SecretWords;
use apps_kit::urls;

pub use dialog::MoveToSecret;

/// The list of secrets.
#[component]
pub fn SecretsPage() -> impl IntoView {
    live_page(
        Memo::new(|_| ()),
        &[Topic::App, Topic::Deployment],
        |()| kit::read(SecretsQuery),
        content,
    )
}

fn content(live: Live<List>) -> AnyView {
    let (words, title) = (SecretWords::here(), ShellWords::here().secrets);
    let modal = Modal::here();
    let all = live.pick(|list| list.secrets.clone());
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <div class="page-head">
                    <h1>{title}</h1>
                    <span class="grow"></span>
                    <Find links=ListLinks::here("")/>
                    <ForDeployers>
                        <a class="btn primary" href=move || modal.href(SET, "") data-noscroll="" data-testid="btn-new-secret"><Icon name="plus"/>{words.set}</a>
                    </ForDeployers>
                </div>
                <Table all=all/>
            </main>
        </div>
        <ForDeployers><SecretDialogs all=all/></ForDeployers>
    }
    .into_any()
}

#[component]
fn Table(all: Memo<Vec<Summary>>) -> impl IntoView {
    let words = SecretWords::here();
    let search = use_location().search;
    let page = Memo::new(move |_| {
        let query = ListQuery::from_query(search.get().trim_start_matches('?'), "");
        all.with(|all| page_of(all, &query))
    });
    let rows = Memo::new(move |_| page.with(|page| page.rows.clone()));
    let numbers = Memo::new(move |_| page.with(Page::numbers));
    let none = move || {
        let title = if all.with(Vec::is_empty) { words.none } else { words.none_found };
        rows.with(Vec::is_empty).then(|| view! { <div class="empty" data-testid="empty"><h2>{title}</h2><p>{words.about}</p></div> })
    };
    view! {
        <section class="panel">
            <div class="scroll">
                <table class="tbl to-cards secrets" data-testid="table-secrets">
                    <caption class="sr">{ShellWords::here().secrets}</caption>
                    <thead>
                        <tr>
                            <th scope="col">{words.path}</th>
                            <th scope="col">{words.changed}</th>
                            <th scope="col">{words.used_by}</th>
                            <th scope="col"><span class="sr">{AppWords::here().more_actions}</span></th>
                        </tr>
                    </thead>
                    <tbody><Rows rows=rows key=|row: &Summary| row.path.clone() cells=cells/></tbody>
                </table>
            </div>
            {none}
            <div class="panel-foot"><span></span><Pager links=ListLinks::here("") numbers=numbers/></div>
        </section>
    }
    .into_any()
}

/// Returns one page of secrets. The filter text is matched against each secret's path and against the apps that use the
/// secret.
fn page_of(all: &[Summary], query: &ListQuery) -> Page<Summary> {
    let needle = query.q.trim().to_lowercase();
    let contains_needle = |text: &String| text.to_lowercase().contains(&needle);
    let found: Vec<_> = all
        .iter()
        .filter(|secret| {
            contains_needle(&secret.path) || secret.used_by.iter().any(contains_needle)
        })
        .collect();
    let (total, matching, size) = (all.len() as u64, found.len() as u64, query.page_size());
    let pages = (1..=query.page_number()).zip(found.chunks(size as usize));
    let (page, rows) = pages.last().unwrap_or((1, found.as_slice()));
    let rows = rows.iter().copied().cloned().collect();
    Page { rows, total, matching, page, size, states: Vec::new() }
}

fn cells(row: Memo<Summary>) -> AnyView {
    let words = SecretWords::here();
    let modal = Modal::here();
    let path = Memo::new(move |_| row.get().path);
    let changed =
        Signal::derive(move || row.get().changed_at.as_deref().and_then(format::from_iso));
    let error = move || row.get().error.map(|text| view! { <p class="banner danger">{text}</p> });
    let users = move || {
        let apps = row.get().used_by;
        if apps.is_empty() {
            return view! { <span class="muted">{words.unused}</span> }.into_any();
        }
        let link = |app: String| {
            let href = if row.with(|it| it.jobs.contains(&app)) {
                urls::job(&app)
            } else {
                urls::app(&app)
            };
            view! { <a href=href>{app}</a>" " }
        };
        apps.into_iter().map(link).collect_view().into_any()
    };
    let button = move |kind: &'static str, class: &'static str, text: &'static str| {
        let href = move || modal.href_with(kind, "secret", &path.get());
        let label = move || format!("{text} {}", path.get());
        view! { <a class=class href=href aria-label=label data-noscroll="" data-testid=kind>{text}</a> }.into_any()
    };
    let buttons = viewer::may_deploy(parent_of(&path.get_untracked())).then(|| {
        vec![button(SET, "btn sm", words.replace), button(DELETE, "btn sm danger", words.delete)]
    });
    view! {
        <td class="head"><span class="mono">{path}</span><CopyButton text=path/>{error}</td>
        <td class="nowrap" data-l=words.changed><TimeAgo at=changed/></td>
        <td data-l=words.used_by data-testid="cell-users">{users}</td>
        <td><span class="row">{buttons}</span></td>
    }
    .into_any()
}
