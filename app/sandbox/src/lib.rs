//! The sandbox page of both consoles: `/ui/agents/:id/browse?path=&file=&offset=`.
//!
//! The folder is on the left and the open file is on the right. If JavaScript is available, the page follows the file
//! as it grows, like `tail -f`. Otherwise it shows the end of the file, with links to older and newer parts.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

pub mod api;
mod file_scan;
mod files;
mod follow;
mod i18n;
mod log;
mod search;
mod view;
mod viewer;

use console_data::{ListQuery, escape, query_pairs};
use kit::boot::{Boot, ConsoleKind};
use kit::components::{Crumb, Crumbs, Icon, PageTitle};
use kit::format;
use kit::i18n::ShellWords;
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::{use_location, use_params_map};

use self::files::Files;
use self::viewer::Viewer;
use crate::api::{Sandbox, SandboxQuery};
use crate::i18n::SandboxWords;

/// URL of a folder on an agent.
pub fn folder_address(agent: &str, path: &str) -> String {
    format!("/ui/agents/{}/browse?path={}", escape(agent), escape(path))
}

/// URL of a file in a folder on an agent.
pub fn file_address(agent: &str, folder: &str, name: &str) -> String {
    format!("{}&file={}", folder_address(agent, folder), escape(name))
}

/// Parses the sandbox query from a URL's query string.
fn parse_query(agent: String, search: &str) -> SandboxQuery {
    let search = search.trim_start_matches('?');
    let list = ListQuery::from_query(search, "");
    let mut query = SandboxQuery { agent, list, ..SandboxQuery::default() };
    for (key, value) in query_pairs(search) {
        match key.as_str() {
            "path" => query.path = value,
            "file" if !value.is_empty() => query.file = Some(value),
            "offset" => query.offset = value.parse().ok(),
            _ => {}
        }
    }
    query
}

/// The sandbox page.
#[component]
pub fn SandboxPage() -> impl IntoView {
    let params = use_params_map();
    let search = use_location().search;
    let query = Memo::new(move |_| {
        let agent = params.with(|params| params.get("id").unwrap_or_default());
        search.with(|search| parse_query(agent, search))
    });
    live_page(query, &[], api::sandbox, move |live| sandbox(query, live))
}

fn sandbox(query: Memo<SandboxQuery>, live: Live<Sandbox>) -> impl IntoView {
    let words = SandboxWords::here();
    let folder = live.pick(|sandbox| sandbox.folder.page.clone());
    let streams = live.pick(|sandbox| sandbox.folder.streams.clone());
    // A new viewer is created for each file and starting offset. After that, the viewer manages its own content.
    let open_path = live.pick(|sandbox| sandbox.opened.as_ref().map(|opened| opened.path.clone()));
    let start_offset = Memo::new(move |_| query.with(|query| query.offset));
    let viewer = move || {
        // Read `start_offset` now, although its value is not needed here. If this memo were first evaluated later,
        // leptos would treat that as a change. It would then recreate the viewer, and the user's search would be lost.
        start_offset.with(|_| ());
        if open_path.with(Option::is_none) {
            return view! { <section class="panel empty"><p>{words.pick_file}</p></section> }
                .into_any();
        }
        let opened = untrack(|| live.pick(|sandbox| sandbox.opened.clone()).get());
        opened
            .map(|opened| view! { <Viewer query=query streams=streams opened=opened/> })
            .into_any()
    };
    view! {
        <PageTitle text=words.sandbox/>
        <div class="shell solo">
            <main class="main" id="main">
                <Head query=query/>
                <div class="work"><Files query=query folder=folder/>{viewer}</div>
            </main>
        </div>
    }
}

#[component]
fn Head(query: Memo<SandboxQuery>) -> impl IntoView {
    let words = SandboxWords::here();
    let shell = ShellWords::here();
    let kind = Boot::here().kind;
    let crumbs = move || {
        let agent = query.with(|query| query.agent.clone());
        let name = format!("{} {}", words.agent, format::short_id(&agent));
        let steps = match kind {
            ConsoleKind::Cluster => vec![
                Crumb::link(words.master, "/"),
                Crumb::link(name, format!("/ui/agents/{}", escape(&agent))),
                Crumb::here(words.browse),
            ],
            ConsoleKind::Apps => {
                let owners = query.with(|query| owners_of(&executor_of(&query.path)));
                let owners =
                    owners.into_iter().flatten().map(|(name, href)| Crumb::link(name, href));
                let all = [Crumb::link(shell.applications, "/ui/apps")].into_iter();
                all.chain(owners).chain([Crumb::here(words.browse)]).collect()
            }
        };
        view! { <Crumbs steps=steps/> }
    };
    let executor = Memo::new(move |_| query.with(|query| executor_of(&query.path)));
    let download = move || {
        query.with(|query| {
            let path = api::join(&query.path, query.file.as_ref()?);
            let href = api::address(&query.agent, "download", &path);
            Some(view! {
                <a class="btn wide-only" href=href rel="external" download="" data-testid="log-download">
                    <Icon name="download"/>
                    {shell.download}
                </a>
            })
        })
    };
    view! {
        {crumbs}
        <div class="page-head">
            <h1>{words.sandbox}</h1>
            <span class="dim mono" title=executor>{move || executor.with(|id| format::short_task(id))}</span>
            <span class="grow"></span>
            {download}
        </div>
    }
}

/// The executor that a sandbox path belongs to; empty if the path names no executor.
fn executor_of(path: &str) -> String {
    let mut parts = path.split('/').skip_while(|part| *part != "executors").skip(1);
    parts.next().unwrap_or_default().to_owned()
}

/// The names and the pages of the app and of the instance that an executor is named after.
fn owners_of(executor: &str) -> Option<[(String, String); 2]> {
    // Such an id may be that of a custom executor of `/lb`, or that of a task of `/marathon-lb`.
    let (path, _) =
        executor.rsplit_once(".instance-").filter(|_| !executor.starts_with("marathon-"))?;
    let page = format!("/ui/apps/{}", escape(path).replace('_', "/"));
    let instance = (format::task_tag(executor), format!("{page}/-/tasks/{}", escape(executor)));
    Some([(path.replace('_', "/"), page), instance])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sandbox_leads_back_to_its_app_and_its_instance() {
        let task = "shop_web.instance-f1a121be-1._app.2";
        let [app, instance] = owners_of(task).unwrap();
        assert_eq!(app, ("shop/web".to_owned(), "/ui/apps/shop/web".to_owned()));
        assert_eq!(
            instance,
            ("f1a121be.2".to_owned(), format!("/ui/apps/shop/web/-/tasks/{task}"))
        );
        assert_eq!(owners_of("spark-7"), None);
    }

    #[test]
    fn the_folder_file_offset_and_page_are_parsed_from_the_url() {
        let query = parse_query("S1".to_owned(), "?path=%2Fa%20b&file=stdout&offset=7&page=3");
        assert_eq!(query.list.page_number(), 3);
        assert_eq!(query.path, "/a b");
        assert_eq!((query.file.as_deref(), query.offset), (Some("stdout"), Some(7)));
        assert_eq!(parse_query("S1".to_owned(), "path=/x&file=&offset=no").file, None);
    }

    #[test]
    fn ids_and_paths_are_escaped() {
        assert_eq!(
            file_address("a/b", "/x y/日", "std"),
            "/ui/agents/a%2Fb/browse?path=%2Fx%20y%2F%E6%97%A5&file=std"
        );
    }

    #[test]
    fn the_executor_id_is_extracted_from_the_sandbox_path() {
        assert_eq!(executor_of("/frameworks/F/executors/nginx.1/runs/latest"), "nginx.1");
        assert_eq!(executor_of("/tmp"), "");
    }
}
