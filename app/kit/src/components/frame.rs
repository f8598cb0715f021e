//! The frame around every page: navigation within and between the consoles, notices, and breadcrumbs.

use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::accounts::USERS_PAGE;

use crate::boot::{Boot, ConsoleKind};
use crate::components::Icon;
use crate::components::account::{AccountMenu, SessionNotice};
use crate::components::badges::{Badges, bell};
use crate::components::keys::{Keys, help_links};
use crate::components::menus;
use crate::components::notice::ScriptNotice;
use crate::components::outage::OutageNotice;
use crate::components::palette::{Palette, PaletteHost, SearchButton};
use crate::components::preferences::{LangToggle, ThemeToggle};
use crate::i18n::masters::MasterWords;
use crate::i18n::{AccountWords, ShellWords, phrases};
use crate::live::{Stream, StreamState};

/// The logo: a relay runner's sash across a hexagon.
#[component]
pub fn Mark() -> impl IntoView {
    view! {
        <svg class="mark" viewBox="0 0 24 24" aria-hidden="true">
            <path class="h" d="M17.89 4.9 12 1.5 2.91 6.75v6.8zM6.11 19.1 12 22.5l9.09-5.25v-6.8z"></path>
            <path class="s" d="m19.19 5.65 1.9 1.1v2.19L4.81 18.35l-1.9-1.1v-2.19z"></path>
        </svg>
    }
}

/// An entry of the main navigation.
#[derive(Debug, Clone, Copy)]
struct Tab {
    href: &'static str,
    testid: &'static str,
    label: &'static str,
    icon: &'static str,
    /// Whether the entry has a badge counting the deployments in progress.
    has_badge: bool,
}

impl Tab {
    fn new(
        href: &'static str,
        testid: &'static str,
        label: &'static str,
        icon: &'static str,
    ) -> Self {
        Self { href, testid, label, icon, has_badge: false }
    }
}

/// How many tabs the top bar of the cluster console has. The others are under "More".
const CLUSTER_TABS: usize = 3;

fn tabs(kind: ConsoleKind) -> Vec<Tab> {
    let words = ShellWords::here();
    let mut tabs = match kind {
        ConsoleKind::Cluster => {
            let mut tabs = vec![
                Tab::new("/ui/tasks", "nav-tasks", words.tasks, "task"),
                Tab::new("/ui/frameworks", "nav-frameworks", words.frameworks, "framework"),
                Tab::new("/ui/agents", "nav-agents", words.agents, "agent"),
                Tab::new("/ui/masters", "nav-masters", MasterWords::here().masters, "cluster"),
                Tab::new("/ui/roles", "nav-roles", words.roles, "role"),
                Tab::new("/ui/maintenance", "nav-maintenance", words.maintenance, "wrench"),
            ];
            if crate::viewer::may_operate() {
                let audit = ShellWords::here().audit;
                tabs.push(Tab::new("/ui/zookeeper", "nav-zookeeper", words.zookeeper, "tree"));
                tabs.push(Tab::new("/ui/audit", "nav-audit", audit, "clock"));
            }
            tabs
        }
        ConsoleKind::Apps => vec![
            Tab::new("/ui/apps", "nav-apps", words.applications, "app"),
            Tab::new("/ui/jobs", "nav-jobs", words.jobs, "run"),
            Tab::new("/ui/volumes", "nav-volumes", words.volumes, "volume"),
            Tab::new("/ui/domains", "nav-domains", words.domains, "globe"),
            Tab::new("/ui/secrets", "nav-secrets", words.secrets, "role"),
            Tab {
                has_badge: true,
                ..Tab::new("/ui/deployments", "nav-deployments", words.deployments, "deploy")
            },
        ],
    };
    if crate::viewer::may_operate() && Boot::here().accounts_in == kind {
        tabs.push(Tab::new(USERS_PAGE, "nav-users", AccountWords::here().users, "user"));
    }
    tabs
}

/// Whether the page at `path` belongs to this navigation entry.
fn is_tab_active(href: &str, path: &str) -> bool {
    let path = path.trim_end_matches('/');
    // On the application console, the app list's navigation entry is also active on the home page and on sandbox pages.
    let belongs_to_apps =
        href == "/ui/apps" && (matches!(path, "" | "/ui") || path.starts_with("/ui/agents/"));
    belongs_to_apps
        || (href == "/ui/deployments" && path.starts_with("/ui/changes"))
        || path.strip_prefix(href).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Where the navigation is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Placement {
    /// In the top bar. The navigation is rendered in several places, but only the copy in the top bar has `data-testid`
    /// attributes.
    Bar,
    /// In the top bar's menu "More", which has these attributes too.
    More,
    /// In the menu that the menu button opens.
    Menu,
    /// At the bottom of a narrow screen.
    Bottom,
}

#[component]
fn Tabs(place: Placement) -> impl IntoView {
    let path = use_location().pathname;
    let count = Badges::here().deployments;
    let kind = Boot::here().kind;
    let shown = match (place, kind) {
        (Placement::Bar, ConsoleKind::Cluster) => 0..CLUSTER_TABS,
        (Placement::More, _) => CLUSTER_TABS..usize::MAX,
        // A phone's bottom bar has no room for more entries; the menu lists them all.
        (Placement::Bottom, _) => 0..3,
        (Placement::Bar | Placement::Menu, _) => 0..usize::MAX,
    };
    tabs(kind)
        .into_iter()
        .take(shown.end)
        .skip(shown.start)
        .map(|tab| {
            let is_current = move || path.with(|path| is_tab_active(tab.href, path)).then_some("page");
            let icon = (place != Placement::Bar).then(|| view! { <Icon name=tab.icon/> });
            let badge = tab.has_badge.then(|| view! { <Badge count=count/> });
            view! {
                <a href=tab.href data-testid=matches!(place, Placement::Bar | Placement::More).then_some(tab.testid) aria-current=is_current>
                    {icon}
                    <span>{tab.label}</span>
                    {badge}
                </a>
            }
        })
        .collect_view()
}

fn more() -> AnyView {
    view! {
        <button type="button" popovertarget="more" style="anchor-name:--more" data-testid="nav-more">{ShellWords::here().more}<Icon name="down"/></button>
        <div class="menu" popover="auto" id="more" style="position-anchor:--more"><Tabs place=Placement::More/></div>
    }
    .into_any()
}

/// Shows the number of deployments in progress. At 0 it is invisible but keeps its space, to avoid a layout shift.
#[component]
fn Badge(count: RwSignal<Option<u64>>) -> impl IntoView {
    let (lang, count) = (Boot::here().lang, move || count.get().unwrap_or(0));
    let label = move || phrases::running_deployments(lang, count());
    let is_none = move || count() == 0;
    view! { <span class="count" class:none=is_none aria-label=label data-testid="deployments-count">{count}</span> }
}

#[component]
fn ConsoleSwitch() -> impl IntoView {
    let words = ShellWords::here();
    let boot = Boot::here();
    let current = move |kind| (boot.kind == kind).then_some("true");
    view! {
        <a href=boot.cluster_url.clone() rel="external" aria-current=current(ConsoleKind::Cluster) data-testid="switch-cluster">
            <Icon name="cluster"/>
            {words.cluster}
        </a>
        <a href=boot.apps_url.clone() rel="external" aria-current=current(ConsoleKind::Apps) data-testid="switch-apps">
            <Icon name="app"/>
            {words.apps}
        </a>
    }
}

#[component]
fn LiveDot() -> impl IntoView {
    let words = ShellWords::here();
    let (stream, no_quorum) = (Stream::here(), MasterWords::here().no_quorum);
    let look = Memo::new(move |_| match stream.state.get() {
        _ if stream.lost_for.with(Option::is_some) => ("live wait", words.reconnecting),
        _ if stream.is_cut_off() => ("live wait", no_quorum),
        StreamState::Live => ("live", words.live),
        StreamState::Polling => ("live poll", words.polling),
        StreamState::Reconnecting => ("live wait", words.reconnecting),
    });
    let (class, label) = (move || look.get().0, move || look.get().1);
    view! { <span class=class role="status" data-testid="live-dot">{label}</span> }
}

/// The frame around every page.
#[component]
pub fn Frame(children: Children) -> impl IntoView {
    let words = ShellWords::here();
    let boot = Boot::here();
    let is_cluster = boot.kind == ConsoleKind::Cluster;
    let home = if is_cluster { "/" } else { "/ui/apps" };
    Badges::provide();
    Palette::provide();
    menus::listen();
    let path = use_location().pathname;
    let is_home = move || {
        path.with(|path| matches!(path.trim_end_matches('/'), "" | "/ui")).then_some("page")
    };
    let first = is_cluster.then(|| {
        view! { <a href="/" aria-current=is_home><Icon name="cluster"/><span>{words.cluster}</span></a> }
    });
    let other = if is_cluster {
        view! { <a href=boot.apps_url.clone() rel="external"><Icon name="app"/><span>{words.apps}</span></a> }
    } else {
        view! { <a href=boot.cluster_url.clone() rel="external"><Icon name="cluster"/><span>{words.cluster}</span></a> }
    };
    view! {
        <header class="nav" data-testid="navbar">
            <a class="skip" href="#main">{words.skip}</a>
            <details class="drawer">
                <summary class="nav-btn burger" aria-label=words.menu><Icon name="menu"/></summary>
                <nav class="menu" aria-label=words.menu><ConsoleSwitch/><hr/><Tabs place=Placement::Menu/>{bell(true)}<hr/>{help_links(boot.kind)}</nav>
            </details>
            <a class="brand" href=home><Mark/>"Ekiden"</a>
            <nav class="switch" aria-label=words.console_switch><ConsoleSwitch/></nav>
            <nav class="nav-tabs" aria-label=words.main_navigation><Tabs place=Placement::Bar/>{is_cluster.then(more)}</nav>
            <span class="grow"></span>
            <SearchButton/>
            <LiveDot/>
            <div class="nav-end">{bell(false)}<LangToggle/><ThemeToggle/><Keys kind=boot.kind/><AccountMenu/></div>
        </header>
        <ScriptNotice/>
        <SessionNotice/>
        <OutageNotice/>
        {children()}
        <PaletteHost/>
        <nav class="bottom" aria-label=words.main_navigation>{first}<Tabs place=Placement::Bottom/>{other}</nav>
    }
}

/// A breadcrumb. The last one has no link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Crumb {
    pub text: String,
    /// Link target.
    pub href: Option<String>,
}

impl Crumb {
    /// A breadcrumb with a link.
    pub fn link(text: impl Into<String>, href: impl Into<String>) -> Self {
        Self { text: text.into(), href: Some(href.into()) }
    }

    /// The breadcrumb for the current page, which has no link.
    pub fn here(text: impl Into<String>) -> Self {
        Self { text: text.into(), href: None }
    }
}

/// Breadcrumbs.
#[component]
pub fn Crumbs(
    /// The breadcrumbs, in order from the top level to the current page.
    steps: Vec<Crumb>,
) -> impl IntoView {
    let words = ShellWords::here();
    let steps = steps
        .into_iter()
        .map(|step| match step.href {
            Some(href) => view! { <li><a href=href>{step.text}</a></li> }.into_any(),
            None => view! { <li><span aria-current="page">{step.text}</span></li> }.into_any(),
        })
        .collect_view();
    view! {
        <nav aria-label=words.breadcrumb data-testid="breadcrumb">
            <ol class="crumbs">{steps}</ol>
        </nav>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tab_is_active_on_its_page_and_subpages() {
        for (href, path, expected) in [
            ("/ui/apps", "/ui", true),
            ("/ui/apps", "/ui/", true),
            ("/ui/apps", "/ui/apps/prod/web", true),
            ("/ui/apps", "/ui/agents/S1/browse", true),
            ("/ui/apps", "/ui/deployments", false),
            ("/ui/agents", "/ui/agents/S1/browse", true),
            ("/ui/agents", "/ui/agentsmith", false),
            ("/ui/agents", "/", false),
            ("/ui/deployments", "/ui/changes/1", true),
        ] {
            assert_eq!(is_tab_active(href, path), expected, "{href} at {path}");
        }
    }
}
