//! The lists of frameworks, `/ui/frameworks`.

use console_data::{FrameworkRow, Frameworks, FrameworksQuery, Page, Topic};
use kit::components::{CopyButton, Crumb, Crumbs, Find, ListLinks, PageTitle, TimeAgo};
use kit::format;
use kit::live::{Live, Rows, live_page};
use leptos::prelude::*;

use crate::i18n::ClusterWords;
use crate::links;

/// The lists of frameworks.
#[component]
pub fn FrameworksPage() -> impl IntoView {
    live_page(
        ListLinks::here("").query(),
        &[Topic::Framework, Topic::Task],
        |list| kit::read(FrameworksQuery { list }),
        frameworks,
    )
}

fn frameworks(live: Live<Frameworks>) -> impl IntoView {
    let words = ClusterWords::here();
    let links = ListLinks::here("");
    let rows = move |pick: fn(&Frameworks) -> &Page<FrameworkRow>| {
        live.pick(move |all| pick(all).rows.clone())
    };
    view! {
        <PageTitle text=words.frameworks/>
        <div class="shell solo">
            <main class="main" id="main">
                <Crumbs steps=vec![Crumb::link(words.master, "/"), Crumb::here(words.frameworks)]/>
                <div class="page-head"><h1>{words.frameworks}</h1><span class="grow"></span><Find links=links/></div>
                <FrameworkTable
                    title=words.active_frameworks
                    slug="table-active-frameworks"
                    empty=words.no_active_frameworks
                    rows=rows(|all| &all.active)
                />
                <FrameworkTable
                    title=words.inactive_frameworks
                    slug="table-inactive-frameworks"
                    empty=words.no_inactive_frameworks
                    rows=rows(|all| &all.inactive)
                />
                <FrameworkTable
                    title=words.completed_frameworks
                    slug="table-completed-frameworks"
                    empty=words.no_completed_frameworks
                    rows=rows(|all| &all.completed)
                    have_ended=true
                />
            </main>
        </div>
    }
}

/// A table of frameworks.
#[component]
pub(super) fn FrameworkTable(
    title: &'static str,
    /// The table's `data-testid` attribute.
    slug: &'static str,
    /// Text to show if there are no rows.
    empty: &'static str,
    rows: Memo<Vec<FrameworkRow>>,
    /// Whether the last column has the time of the end, in place of that of the last registration.
    #[prop(optional)]
    have_ended: bool,
) -> impl IntoView {
    let words = ClusterWords::here();
    let is_empty = Memo::new(move |_| rows.with(Vec::is_empty));
    let head = |label: &'static str| view! { <th scope="col">{label}</th> };
    let number = |label: &'static str| view! { <th scope="col" class="num">{label}</th> };
    let body = move || {
        (!is_empty.get()).then(|| {
            view! {
                <div class="scroll">
                    <table class="tbl to-cards frameworks" data-testid=slug>
                        <caption class="sr">{title}</caption>
                        <thead>
                            <tr>
                                {head(words.id)} {head(words.host)} {head(words.user)} {head(words.name)}
                                {head(words.roles)} {head(words.principal)} {number(words.active_tasks)}
                                {number(words.cpus)} {number(words.gpus)} {number(words.mem)} {number(words.disk)}
                                {number(words.max_share)} {head(words.registered)}
                                {head(if have_ended { words.ended } else { words.reregistered })}
                            </tr>
                        </thead>
                        <tbody>
                            <Rows
                                rows=rows
                                key=|row: &FrameworkRow| row.id.clone()
                                cells=move |row| view! { <FrameworkCells row=row has_ended=have_ended/> }
                            />
                        </tbody>
                    </table>
                </div>
            }
        })
    };
    view! {
        <section class="panel">
            <div class="panel-head">
                <h2>{title}<span class="n">{move || format::count(rows.with(Vec::len) as u64)}</span></h2>
                {move || is_empty.get().then(|| view! { <span class="muted" data-testid="empty">{empty}</span> })}
            </div>
            {body}
        </section>
    }
}

/// The framework's own web page, if its URL is safe to link to.
pub(super) fn web_ui_url(row: &FrameworkRow) -> Option<String> {
    let is_web = |url: &&String| url.starts_with("http://") || url.starts_with("https://");
    row.webui_url.as_ref().filter(is_web).cloned()
}

#[component]
fn FrameworkCells(row: Memo<FrameworkRow>, has_ended: bool) -> impl IntoView {
    let words = ClusterWords::here();
    let last_label = if has_ended { words.ended } else { words.reregistered };
    let last_time =
        move |row: &FrameworkRow| if has_ended { row.unregistered_ms } else { row.reregistered_ms };
    let id = Memo::new(move |_| row.with(|row| row.id.clone()));
    let text = move |pick: fn(&FrameworkRow) -> String| move || row.with(pick);
    // The name and the host both link to the framework's own page. For Marathon, that page is the application console.
    let url = Memo::new(move |_| row.with(web_ui_url));
    let linked = move |pick: fn(&FrameworkRow) -> String, class: &'static str| {
        move || {
            match url.get() {
            Some(url) => view! { <a class=class href=url title=text(pick) rel="external noopener">{text(pick)}</a> }
                .into_any(),
            None => view! { <span class=class title=text(pick)>{text(pick)}</span> }.into_any(),
        }
        }
    };
    let truncated = move |pick: fn(&FrameworkRow) -> String| {
        view! { <span class="cut" title=text(pick)>{text(pick)}</span> }
    };
    view! {
        <td class="head" data-testid="cell-id">
            <span class="kid" title=id>
                <a href=move || id.with(|id| links::framework(None, id))>{move || id.with(|id| format::short_id(id))}</a>
                <CopyButton text=id/>
            </span>
        </td>
        <td data-l=words.host class="nowrap" data-testid="cell-host">{linked(|row| row.host.clone(), "cut")}</td>
        <td data-l=words.user data-testid="cell-user">{truncated(|row| row.user.clone())}</td>
        <td data-l=words.name data-testid="cell-name">{linked(|row| row.name.clone(), "strong cut")}</td>
        <td data-l=words.roles data-testid="cell-roles">{truncated(|row| row.roles.join(", "))}</td>
        <td data-l=words.principal data-testid="cell-principal">
            {truncated(|row| row.principal.clone().unwrap_or_else(|| "-".to_owned()))}
        </td>
        <td data-l=words.active_tasks class="num" data-testid="cell-tasks">{text(|row| format::count(row.tasks))}</td>
        <td data-l=words.cpus class="num" data-testid="cell-cpus">{text(|row| format::number(row.used.cpus))}</td>
        <td data-l=words.gpus class="num" data-testid="cell-gpus">{text(|row| format::number(row.used.gpus))}</td>
        <td data-l=words.mem class="num" data-testid="cell-mem">{text(|row| format::mebibytes(row.used.mem))}</td>
        <td data-l=words.disk class="num" data-testid="cell-disk">{text(|row| format::mebibytes(row.used.disk))}</td>
        <td data-l=words.max_share class="num" data-testid="cell-max-share">{text(|row| format::share(row.max_share))}</td>
        <td data-l=words.registered class="nowrap" data-testid="cell-registered">
            <TimeAgo at=Signal::derive(move || row.with(|row| row.registered_ms))/>
        </td>
        <td data-l=last_label class="nowrap" data-testid="cell-reregistered">
            <TimeAgo at=Signal::derive(move || row.with(last_time))/>
        </td>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_http_and_https_urls_become_links() {
        let page = |url: &str| {
            web_ui_url(&FrameworkRow { webui_url: Some(url.to_owned()), ..FrameworkRow::default() })
        };
        assert_eq!(page("http://127.0.0.1:8080").as_deref(), Some("http://127.0.0.1:8080"));
        assert_eq!((page("javascript:alert(1)"), page("")), (None, None));
    }
}
