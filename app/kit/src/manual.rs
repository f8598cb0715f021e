//! The manual and its search, `/ui/manual`. Both consoles have it.

use console_data::Params;
use console_data::manual::{ADDRESS, APPS_ORIGIN, CLUSTER_ORIGIN, Chapter, ChapterQuery};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::boot::Boot;
use crate::components::{Crumb, Crumbs, Icon, PageTitle};
use crate::i18n::ShellWords;
use crate::live::{Live, live_page};

crate::words! {
    /// Strings around the manual's text.
    ManualWords {
        search: "Search the manual", "搜索手册";
        nothing: "No section has all of these words.", "没有同时包含这些词的章节。手册的大部分页面为英文，可以试试英文关键词。";
    }
}

fn query_of(path: &str, search: &str) -> Option<ChapterQuery> {
    let name = path.strip_prefix(ADDRESS)?.trim_matches('/').to_owned();
    let text = Params::parse(search.trim_start_matches('?')).text("q");
    Some(ChapterQuery { name, text })
}

#[component]
pub fn ManualPage() -> impl IntoView {
    let location = use_location();
    let query = Memo::new(move |last: Option<&ChapterQuery>| {
        let query =
            location.pathname.with(|path| location.search.with(|search| query_of(path, search)));
        query.or_else(|| last.cloned()).unwrap_or_default()
    });
    // Its text changes only with the program, that is, with a new leader.
    live_page(query, &[console_data::Topic::Leader], crate::read, move |live| page(live, query))
}

/// The origin of `url`, as a page from `own` reads it. It goes into HTML and into a command, and comes from the request's
/// headers, so only the letters of an address stay.
fn origin(own: &str, url: &str) -> String {
    let origin = match url.split_once("//") {
        Some((scheme, rest)) => {
            let scheme = if scheme.is_empty() { own.split("//").next() } else { Some(scheme) };
            format!(
                "{}//{}",
                scheme.unwrap_or_default(),
                rest.split('/').next().unwrap_or_default()
            )
        }
        None => own.to_owned(),
    };
    origin.replace(|it: char| !it.is_ascii_alphanumeric() && !":/.-_[]".contains(it), "")
}

fn page(live: Live<Chapter>, query: Memo<ChapterQuery>) -> AnyView {
    let (words, manual) = (ManualWords::here(), ShellWords::here().manual);
    let boot = Boot::here();
    let [apps, cluster] = [&boot.apps_url, &boot.cluster_url].map(|it| origin(&boot.origin, it));
    let title = live.pick(|it| it.title.clone());
    let html =
        live.pick(move |it| it.html.replace(APPS_ORIGIN, &apps).replace(CLUSTER_ORIGIN, &cluster));
    let crumbs = move || {
        let steps = vec![Crumb::link(manual, ADDRESS), Crumb::here(title.get())];
        query.with(|it| *it != ChapterQuery::default()).then(|| view! { <Crumbs steps=steps/> })
    };
    let nothing = move || {
        html.with(String::is_empty).then(|| view! { <h1 class="sr">{title}</h1><p class="empty" data-testid="empty">{words.nothing}</p> })
    };
    view! {
        <PageTitle text=move || title.get()/>
        <div class="shell solo">
            <main class="manual" id="main">
                <div class="row">
                    {crumbs}
                    <form method="get" action=ADDRESS role="search">
                        <label class="find">
                            <Icon name="search"/>
                            <span class="sr">{words.search}</span>
                            <input type="search" name="q" maxlength="200" placeholder=words.search value=move || query.get().text data-testid="filter-input"/>
                        </label>
                    </form>
                </div>
                {nothing}
                <article lang="en" inner_html=move || html.get()></article>
            </main>
        </div>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_origin_of_either_console_is_found_and_stays_text() {
        assert_eq!(origin("https://m:8080", "/ui/apps"), "https://m:8080");
        assert_eq!(origin("https://m:8080", "//m:5050/"), "https://m:5050");
        assert_eq!(origin("https://m:8443", "http://[::1]:5050/"), "http://[::1]:5050");
        assert_eq!(origin("http://'<b>", "/"), "http://b");
    }
}
