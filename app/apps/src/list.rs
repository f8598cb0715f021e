//! The list of apps: `/ui/apps`, which is also a tab of the page of each group, `/ui/apps?group=/prod`.

mod empty;
mod filters;
mod folder;
mod labels;
mod selection;
mod table;

use std::time::Duration;

use console_data::{AppList, AppRow, AppsQuery, Read as _, Topic};
use kit::boot::Boot;
use kit::components::{
    Find, Icon, ListLinks, Masters, Modal, NeedsAttention, NoAuthNotice, PageTitle,
};
use kit::live::{Live, live_page};
use kit::viewer::{self, ForDeployers};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::actions::ActionDialogs;
use crate::actions::BatchDialogs;
use crate::actions::Facts;
use apps_kit::api;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::phrases;
use apps_kit::urls;
use editor_pages::{AddButtons, NewApp};
use empty::Empty;
use filters::{Facets, StatusChips};
use folder::CreateGroup;
use labels::LabelChips;
use selection::Selection;
use table::Table;

const TOPICS: &[Topic] = &[
    Topic::App,
    Topic::Deployment,
    Topic::Queue,
    Topic::Task,
    Topic::Leader,
    Topic::Attention,
    Topic::Metrics,
];

/// Parses the app list query from a URL. Also accepts the original Marathon's group paths, such as `/ui/group/prod`.
fn read(path: &str, search: &str) -> AppsQuery {
    let mut query = AppsQuery::from_query(search.trim_start_matches('?'));
    let group = path.strip_prefix("/ui/group/").map(|group| group.trim_end_matches('/'));
    if let Some(group) = group.filter(|group| !group.is_empty()) {
        query.group.get_or_insert_with(|| format!("/{group}"));
    }
    query
}

/// The app list query, parsed from the current URL.
fn current_query() -> Memo<AppsQuery> {
    let location = use_location();
    Memo::new(move |_| {
        location.pathname.with(|path| location.search.with(|search| read(path, search)))
    })
}

/// Builds the app list URL for `query`.
fn list_url(query: &AppsQuery) -> String {
    let query = query.to_query();
    if query.is_empty() { "/ui/apps".to_owned() } else { format!("/ui/apps?{query}") }
}

/// Builds the name that serves as both HTML id and CSS anchor name for an app's or group's menu. CSS names cannot
/// contain slashes or dots, so these characters are replaced with their character codes. That way, `/a.b` and `/a/b`
/// get different names.
fn menu_id(prefix: &str, id: &str) -> String {
    let mut name = prefix.to_owned();
    for character in id.chars() {
        if character.is_ascii_alphanumeric() || character == '-' {
            name.push(character);
        } else {
            name.push_str(&format!("_{:x}_", u32::from(character)));
        }
    }
    name
}

/// The list of apps.
#[component]
pub fn AppsPage() -> impl IntoView {
    let query = current_query();
    let group = Memo::new(move |_| query.get().group.unwrap_or_default());
    let location = use_location();
    // The page stays for a moment after the address has become that of another.
    let open = Memo::new(move |last: Option<&Option<String>>| {
        let path = location.pathname.get();
        let is_own = matches!(path.trim_end_matches('/'), "/ui" | "/ui/apps")
            || path.starts_with("/ui/group");
        let last = last.filter(|_| !is_own).cloned();
        last.unwrap_or_else(|| urls::group_of(&path, &location.search.get()))
    });
    // As between routes, the old page first sees the new address. Otherwise its views would run after their signals are gone.
    let shown = RwSignal::new(open.get_untracked());
    Effect::new(move |_| {
        let next = open.get();
        set_timeout(move || drop(shown.try_set(next)), Duration::ZERO);
    });
    let page = move |group: Option<String>| {
        let root = || live_page(query, TOPICS, api::apps, list).into_any();
        untrack(|| group.map_or_else(root, folder::page))
    };
    view! {
        <For each=move || [shown.get()] key=Clone::clone children=page/>
        <ForDeployers><NewApp group=group/></ForDeployers>
    }
}

fn list(live: Live<AppList>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let modal = Modal::here();
    let query = current_query();
    let found = live.pick(|list| list.found);
    let rows = live.pick(|list| list.page.rows.clone());
    let is_empty = live.pick(|list| {
        list.folder
            .as_ref()
            .is_some_and(|root| root.id == "/" && root.apps == 0 && root.groups == 0)
    });
    let selection = Selection::default();
    let may_create = viewer::may_deploy_any();
    let counted = move || {
        let found = found.get();
        (!is_empty.get()).then(|| phrases::apps_in_groups(lang, found.apps, found.groups))
    };
    // Whoever filters wants to see the rows that are found, which name their causes themselves.
    let is_filtered = Memo::new(move |_| query.with(AppsQuery::is_filtered));
    let attention = live.pick(|list| list.attention.clone());
    let left_out = live.pick(|list| list.left_out);
    let attention = move || {
        (!is_filtered.get()).then(
            || view! { <NeedsAttention attention=attention is_start=true left_out=left_out/> },
        )
    };
    let is_connected = live.pick(|list| list.is_connected);
    let notice = move || {
        (!is_connected.get()).then(|| {
            view! { <div class="strip warn" role="status" data-testid="leader-strip"><Icon name="warn"/><span>{words.not_connected}</span></div> }
        })
    };
    let storage = live.pick(|list| (list.disk_full, list.log_problem.clone()));
    let log_warning = move || {
        let (is_disk_full, problem) = storage.get();
        kit::components::log_warning(is_disk_full, problem)
    };
    view! {
        <PageTitle text=words.applications/>
        {notice}
        {log_warning}
        <NoAuthNotice/>
        <div class="shell">
            <Facets live=live/>
            <main class="main" id="main">
                <div class="page-head apps-head">
                    <h1>{words.applications}</h1>
                    <span class="muted nowrap">{counted}</span>
                    <span class="grow"></span>
                    <Find links=ListLinks::here("")/>
                    <CreateGroup/>
                    <ForDeployers>
                        <AddButtons/>
                        <a class="btn primary fab" href=move || modal.href("new-app", "") data-noscroll="" data-testid="btn-create-app">
                            <Icon name="plus"/>
                            {words.create_app}
                        </a>
                    </ForDeployers>
                </div>
                {attention}
                {move || (!is_empty.get()).then(|| view! { <StatusChips live=live/> })}
                <LabelChips labels=live.pick(|list| list.labels.clone())/>
                {move || {
                    if is_empty.get() && may_create { view! { <Empty/> }.into_any() } else { view! { <Table live=live rows=rows selection=selection/> }.into_any() }
                }}
                <Masters masters=live.pick(|list| list.masters.clone()) leads=|master| master.leads_marathon/>
            </main>
        </div>
        <ForDeployers><Dialogs live=live rows=rows selection=selection/></ForDeployers>
    }
}

/// The dialogs for one app, for the selected apps and for groups.
#[component]
fn Dialogs(live: Live<AppList>, rows: Memo<Vec<AppRow>>, selection: Selection) -> impl IntoView {
    let facts = Callback::new(move |app: String| {
        rows.with(|rows| {
            let row = rows.iter().find(|row| row.id == app);
            let (is_pod, instances) = row.map_or((false, 1), |row| (row.is_pod, row.tally.wanted));
            let is_on_every_agent = row.is_some_and(|row| row.per_agent.is_some());
            let autoscale = row.and_then(|row| row.autoscale.clone());
            Facts { is_pod, is_on_every_agent, autoscale, instances, ..Facts::default() }
        })
    });
    let groups =
        live.pick(|list| list.folder.iter().chain(&list.groups).cloned().collect::<Vec<_>>());
    let deselect = Callback::new(move |app: String| {
        selection.write().remove(&app);
    });
    view! {
        <ActionDialogs app=String::new() facts=facts/>
        <BatchDialogs list=current_query() groups=groups rows=rows on_accepted=deselect/>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_group_is_parsed_from_current_and_legacy_urls() {
        let group = |path, search| read(path, search).group;
        assert_eq!(group("/ui/apps", ""), None);
        assert_eq!(group("/ui/apps", "?group=/prod").as_deref(), Some("/prod"));
        assert_eq!(group("/ui/group/prod/web/", "?q=a").as_deref(), Some("/prod/web"));
        assert_eq!(list_url(&read("/ui/group/prod", "?q=a")), "/ui/apps?group=/prod&q=a");
    }

    #[test]
    fn different_ids_get_different_menu_ids() {
        let ids = ["/a.b", "/a/b", "/a-b", "/ab", "/a..b", "/a_b", "/a_2f_b"];
        let names = std::collections::BTreeSet::from(ids.map(|id| menu_id("menu", id)));
        assert_eq!(names.len(), ids.len(), "{names:?}");
        assert_eq!(menu_id("menu", "/a-1.b"), "menu_2f_a-1_2e_b");
    }
}
