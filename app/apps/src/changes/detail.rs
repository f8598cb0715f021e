//! The detail page of a change: its outcome, its diffs, and buttons that restore the state before or after it.

use console_data::{
    AppChange, ChangeList, ChangeRow, ChangesQuery, DefinitionPair, Read as _, Side, escape,
};
use kit::boot::Boot;
use kit::components::{Icon, PageTitle, TimeAgo};
use kit::live::Live;
use kit::viewer;
use leptos::prelude::*;

use super::{PATH, crumbs, enclosing};
use crate::actions::ActionDialogs;
use crate::actions::Facts;
use apps_kit::i18n::deployments;
use apps_kit::i18n::history::HistoryWords;
use apps_kit::i18n::timeline::{self, TimelineWords};
use apps_kit::review;
use apps_kit::timeline::{named_line, summary};
use apps_kit::urls;

pub(super) fn page(live: Live<ChangeList>, page_query: Memo<ChangesQuery>) -> AnyView {
    let scope = live.pick(|list| list.scope.clone());
    let row = live.pick(|list| list.rows.first().cloned());
    let target = live.pick(|list| {
        list.rows.first().map(|row| (narrowest(&list.scope, row), row.version.clone()))
    });
    let definitions = live.pick(|list| list.definitions.clone());
    let preview = live.pick(move |list| {
        list.preview
            .clone()
            .filter(|loaded| loaded.query == page_query.with(ChangesQuery::to_query))
    });
    let top = move || row.get().map_or_else(unknown, |row| head(&scope.get(), &row));
    let buttons = move || {
        target.get().map(|(narrowest, version)| rollbacks(&scope.get(), &narrowest, &version))
    };
    let changed = move || row.get().map(|row| diffs(&row, &definitions.get()));
    let facts = Callback::new(|_: String| Facts::default());
    view! {
        <PageTitle text=HistoryWords::here().title/>
        <div class="shell solo"><main class="main" id="main">{top}{buttons}{changed}</main></div>
        <ActionDialogs app=String::new() facts=facts preview=preview/>
    }
    .into_any()
}

fn unknown() -> AnyView {
    let words = TimelineWords::here();
    #[cfg(feature = "ssr")]
    kit::components::set_response_status(&kit::backend::ConsoleError::NotFound {
        what: String::new(),
    });
    view! {
        <section class="panel empty" data-testid="error-row">
            <h1>{words.unknown}</h1>
            <p>{words.unknown_text}</p>
            <a class="btn" href=PATH>{HistoryWords::here().title}</a>
        </section>
    }
    .into_any()
}

fn head(scope: &str, row: &ChangeRow) -> AnyView {
    let title = timeline::operation(Boot::here().lang, row.operation);
    let trail = crumbs(scope, Some(row.version.as_str()));
    let (at, summary) = (Some(row.started_ms), summary(row));
    view! {
        {trail}
        <div class="page-head" data-testid="change-head"><h1>{title}</h1><TimeAgo at=at/>{summary}</div>
    }
    .into_any()
}

/// The only app that the change has touched within `scope`, or else the innermost group that holds all of it.
fn narrowest(scope: &str, row: &ChangeRow) -> String {
    let apps = row.apps.iter().map(|app| app.app.as_str());
    let ids: Vec<&str> = apps.chain(row.groups.iter().map(|group| group.id.as_str())).collect();
    let Some(first) = ids.first().filter(|_| row.unlisted == 0) else { return scope.to_owned() };
    let around_first = enclosing(first);
    // Creating an app also creates the groups around it.
    let is_within =
        |outer: &str, id: &&str| enclosing(id).contains(&outer) || around_first.contains(id);
    let found = around_first.iter().rev().find(|outer| ids.iter().all(|id| is_within(outer, id)));
    found.copied().filter(|found| enclosing(found).contains(&scope)).unwrap_or(scope).to_owned()
}

/// Rollback buttons for `narrowest`, for each of its ancestor groups, and for everything.
fn rollbacks(scope: &str, narrowest: &str, version: &str) -> AnyView {
    let words = TimelineWords::here();
    let page = urls::change(version, scope);
    let lines = enclosing(narrowest).into_iter().rev().filter(|id| viewer::may_deploy(id)).map(|id| {
        let name = if id == "/" { words.everything } else { id };
        let button = |side: Side, text: &'static str| {
            let dialog = format!("restore-{}", side.name());
            let href = format!("{page}&modal={dialog}&app={}&version={}", escape(id), escape(version));
            let label = format!("{name}: {text}");
            let class = if id == narrowest && id != "/" && side == Side::Before { "btn sm primary" } else { "btn sm" };
            view! { <a class=class href=href aria-label=label data-noscroll="" data-testid=dialog>{text}</a> }
        };
        let (before, after) = (button(Side::Before, words.to_before), button(Side::After, words.to_after));
        let (key, name) = (id.to_owned(), name.to_owned());
        view! { <li class="row" data-testid="row" data-key=key><b>{name}</b>{before}{after}</li> }.into_any()
    });
    let lines: Vec<AnyView> = lines.collect();
    if lines.is_empty() {
        return ().into_any();
    }
    view! {
        <section class="panel">
            <div class="panel-head"><Icon name="rollback"/><h2>{words.restore}</h2></div>
            <ul class="panel-body rollbacks">{lines}</ul>
        </section>
    }
    .into_any()
}

fn diffs(row: &ChangeRow, definitions: &[DefinitionPair]) -> AnyView {
    let lang = Boot::here().lang;
    let apps = row
        .apps
        .iter()
        .enumerate()
        .map(|(index, app)| app_diff(&row.version, app, definitions.get(index)));
    let groups = row.groups.iter().map(|group| {
        let link = scoped_heading(&row.version, &group.id, timeline::group(lang, group));
        view! { <section class="panel changed">{link}</section> }.into_any()
    });
    let more = timeline::more(lang, row.unlisted).map(|text| named_line("…", text));
    apps.chain(groups).chain(more).collect::<Vec<AnyView>>().into_any()
}

fn app_diff(version: &str, app: &AppChange, definitions: Option<&DefinitionPair>) -> AnyView {
    let words = TimelineWords::here();
    let link = scoped_heading(version, &app.app, deployments::change(Boot::here().lang, app));
    let diff = definitions.filter(|pair| pair.before != pair.after).map(|pair| {
        review::revealing_diff([words.before, words.after], pair.masked(), pair.clone())
    });
    view! { <section class="panel changed">{link}{diff}</section> }.into_any()
}

/// A heading that links to the same change, filtered to one app or group.
fn scoped_heading(version: &str, id: &str, text: String) -> AnyView {
    let (href, id) = (urls::change(version, id), id.to_owned());
    view! { <div class="panel-head"><h2><a href=href>{id}</a></h2><span class="dim">{text}</span></div> }.into_any()
}
