//! The search dialog, which finds apps, agents and console pages by name. Ctrl+K opens it on every page.

use console_data::{FindResults, escape};
use leptos::html;
use leptos::prelude::*;
use wire::accounts::Role;

use crate::api;
use crate::boot::{Boot, ConsoleKind, Lang};
use crate::components::Icon;
use crate::components::keys::NEW_APP;
use crate::i18n::ShellWords;

/// Whether the search dialog is open.
#[derive(Debug, Clone, Copy)]
pub(super) struct Palette(RwSignal<bool>);

impl Palette {
    /// Provides the search state in the leptos context, initially closed.
    pub(super) fn provide() -> Self {
        let palette = Self(RwSignal::new(false));
        provide_context(palette);
        palette
    }

    /// Returns the search dialog's state from the leptos context.
    pub(super) fn here() -> Self {
        expect_context::<Self>()
    }

    pub(super) fn open(self) {
        self.0.set(true);
    }
}

/// A search result with its link.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Entry {
    icon: &'static str,
    name: String,
    kind: &'static str,
    href: String,
}

/// A page of a console: its translated name, icon and path.
type PageLink = (fn(&ShellWords) -> &'static str, &'static str, &'static str);

const CLUSTER_PAGES: &[PageLink] = &[
    (|words| words.key_home, "cluster", "/"),
    (|words| words.frameworks, "framework", "/ui/frameworks"),
    (|words| words.agents, "agent", "/ui/agents"),
    (|words| words.agent_map, "columns", "/ui/agents/map"),
    (|words| words.roles, "role", "/ui/roles"),
    (|words| words.maintenance, "wrench", "/ui/maintenance"),
    (|words| words.zookeeper, "tree", "/ui/zookeeper"),
];
const APPS_PAGES: &[PageLink] = &[
    (|words| words.applications, "app", "/ui/apps"),
    (|words| words.deployments, "deploy", "/ui/deployments"),
    (|words| words.secrets, "role", "/ui/secrets"),
    (|words| words.key_create, "plus", NEW_APP),
];

/// The pages whose English or Chinese name contains `text`. Pages of the current console are listed before those of the
/// other console.
fn pages(boot: &Boot, text: &str) -> Vec<Entry> {
    let text = text.to_lowercase();
    let contains_text = |word: &str| word.to_lowercase().contains(&text);
    let words = ShellWords::of(boot.lang);
    let matching_entries = |pages: &[PageLink], origin: &str| {
        let pages = pages.iter().copied().filter(|(word, ..)| {
            [Lang::En, Lang::ZhCn].into_iter().any(|lang| contains_text(word(ShellWords::of(lang))))
        });
        let entries = pages.map(|(word, icon, path)| Entry {
            icon,
            name: word(words).to_owned(),
            kind: words.page,
            href: format!("{origin}{path}"),
        });
        entries.collect::<Vec<_>>()
    };
    let (cluster, apps) = origins(boot);
    let (mut first, second) = match boot.kind {
        ConsoleKind::Cluster => {
            (matching_entries(CLUSTER_PAGES, cluster), matching_entries(APPS_PAGES, apps))
        }
        ConsoleKind::Apps => {
            (matching_entries(APPS_PAGES, apps), matching_entries(CLUSTER_PAGES, cluster))
        }
    };
    first.extend(second);
    if boot.user.as_ref().is_some_and(|user| user.role == Role::Viewer) {
        first.retain(|entry| !entry.href.ends_with(NEW_APP));
    }
    first
}

/// URL origins for links to the two consoles. The current console's origin is empty, so its links are relative.
fn origins(boot: &Boot) -> (&str, &str) {
    let apps = boot.apps_url.strip_suffix("/ui/apps").unwrap_or(&boot.apps_url);
    (boot.cluster_url.trim_end_matches('/'), apps)
}

/// Converts matching apps and agents to search results.
fn entries(boot: &Boot, found: FindResults) -> Vec<Entry> {
    let words = ShellWords::of(boot.lang);
    let (cluster, apps) = origins(boot);
    let apps = found.apps.into_iter().map(|id| Entry {
        icon: "app",
        href: format!("{apps}/ui/apps{id}"),
        name: id,
        kind: words.app,
    });
    let agents = found.agents.into_iter().map(|agent| Entry {
        icon: "agent",
        name: agent.host,
        kind: words.agent,
        href: format!("{cluster}/ui/agents/{}", escape(&agent.id)),
    });
    apps.chain(agents).collect()
}

/// The search button in the navigation.
#[component]
pub(super) fn SearchButton() -> impl IntoView {
    let words = ShellWords::here();
    let palette = Palette::here();
    view! {
        <button type="button" class="nav-search needs-js" aria-label=words.search_all title=words.search_all data-testid="palette-button" on:click=move |_| palette.open()>
            <Icon name="search"/>
            <span>{words.search}</span>
            <kbd>"Ctrl K"</kbd>
        </button>
    }
}

/// Renders the search dialog while it is open.
#[component]
pub(super) fn PaletteHost() -> impl IntoView {
    let Palette(is_open) = Palette::here();
    move || is_open.get().then(|| view! { <Search is_open=is_open/> })
}

#[component]
fn Search(is_open: RwSignal<bool>) -> impl IntoView {
    let words = ShellWords::here();
    let boot = StoredValue::new(Boot::here());
    let typed = RwSignal::new(String::new());
    let found = RwSignal::new(FindResults::default());
    let dialog_ref = NodeRef::<html::Dialog>::new();
    #[cfg(feature = "hydrate")]
    Effect::new(move |_| {
        if let Some(dialog) = dialog_ref.get() {
            let _ = dialog.show_modal();
        }
    });
    let close = move || {
        is_open.try_set(false);
    };
    let search = move |event| {
        let text = event_target_value(&event).trim().to_owned();
        typed.set(text.clone());
        leptos::task::spawn_local(async move {
            let response =
                if text.is_empty() { Ok(FindResults::default()) } else { api::find(&text).await };
            // Ignore stale results if the search text has changed.
            if let Ok(places) = response
                && typed.try_get_untracked().as_ref() == Some(&text)
            {
                found.try_set(places);
            }
        });
    };
    let all = Memo::new(move |_| {
        boot.with_value(|boot| {
            let mut all = entries(boot, found.get());
            all.extend(typed.with(|text| pages(boot, text)));
            all
        })
    });
    let on_keydown = move |event: leptos::ev::KeyboardEvent| {
        if event.key() == "Enter" && !event.is_composing() {
            event.prevent_default();
            go_to_first(dialog_ref);
        }
    };
    let row = |entry: Entry| {
        let rel_attribute = entry.href.starts_with("//").then_some("external");
        view! { <a href=entry.href rel=rel_attribute><Icon name=entry.icon/>{entry.name}<span class="sub">{entry.kind}</span></a> }
    };
    let rows = move || all.get().into_iter().map(row).collect_view();
    let none = move || {
        all.with(Vec::is_empty).then(|| view! { <p class="empty sm">{words.nothing_found}</p> })
    };
    view! {
        <dialog node_ref=dialog_ref class="dialog modal palette" aria-label=words.search_all data-menu="" data-testid="palette" on:close=move |_| close()>
            <label class="find">
                <Icon name="search"/>
                <input type="text" placeholder=words.search_all autocomplete="off" autofocus=true data-testid="palette-input" on:input=search on:keydown=on_keydown/>
            </label>
            <div class="menu" on:click=move |_| close()>{rows}{none}</div>
        </dialog>
    }
}

/// Opens the first result.
#[cfg(feature = "hydrate")]
fn go_to_first(dialog_ref: NodeRef<html::Dialog>) {
    use leptos::wasm_bindgen::JsCast;

    let dialog = dialog_ref.get_untracked();
    let link = dialog.and_then(|dialog| dialog.query_selector(".menu a").ok().flatten());
    if let Some(link) = link.and_then(|link| link.dyn_into::<web_sys::HtmlElement>().ok()) {
        link.click();
    }
}

#[cfg(not(feature = "hydrate"))]
fn go_to_first(_place: NodeRef<html::Dialog>) {}

#[cfg(test)]
mod tests {
    use console_data::AgentMatch;

    use super::*;

    fn hrefs(entries: Vec<Entry>) -> Vec<String> {
        entries.into_iter().map(|entry| entry.href).collect()
    }

    #[test]
    fn pages_are_found_in_both_languages() {
        let boot = Boot { cluster_url: "//h:5050/".to_owned(), ..Boot::sample(ConsoleKind::Apps) };
        assert_eq!(hrefs(pages(&boot, "FRAME")), ["//h:5050/ui/frameworks"]);
        assert_eq!(hrefs(pages(&boot, "部署")), ["/ui/deployments"]);
        assert_eq!(hrefs(pages(&boot, "map")), ["//h:5050/ui/agents/map"]);
        assert_eq!(pages(&boot, "").len(), 11);
        assert_eq!(pages(&boot, "")[0].href, "/ui/apps");
    }

    #[test]
    fn search_results_link_to_the_console_that_shows_them() {
        let boot =
            Boot { apps_url: "//h:8080/ui/apps".to_owned(), ..Boot::sample(ConsoleKind::Cluster) };
        let agent = AgentMatch { id: "m-S1".to_owned(), host: "agent-1".to_owned() };
        let found = FindResults { apps: vec!["/prod/web".to_owned()], agents: vec![agent] };
        assert_eq!(hrefs(entries(&boot, found)), ["//h:8080/ui/apps/prod/web", "/ui/agents/m-S1"]);
    }
}
