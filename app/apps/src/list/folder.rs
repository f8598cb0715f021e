//! Groups in the list: their menus, the page of one with its List tab, and the notice shown when a list is empty.

use console_data::{AppList, AppRow, AppsQuery, GroupRow};
use kit::boot::Boot;
use kit::components::{Find, Icon, ListLinks, Modal, NeedsAttention};
use kit::lazy_view;
use kit::live::Live;
use kit::viewer::{self, ForDeployers};
use leptos::prelude::*;
use project_pages::Shared;

use super::filters::{Facets, StatusChips};
use super::labels::LabelChips;
use super::selection::Selection;
use super::table::Table;
use super::{Dialogs, current_query, menu_id};
use crate::actions::BatchDialogs;
use apps_kit::api::batch::Operation;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::folders::FolderWords;
use apps_kit::i18n::phrases;
use apps_kit::urls;

/// The page of a group other than the root.
pub(super) fn page(group: String) -> AnyView {
    lazy_view!(Page, project, project_page(group: String))
}

fn project_page(group: String) -> AnyView {
    project_pages::page(group, Shared { list: list_tab, dialogs })
}

fn list_tab(live: Live<AppList>) -> AnyView {
    let (rows, selection) = (live.pick(|list| list.page.rows.clone()), Selection::default());
    let (query, attention) = (current_query(), live.pick(|list| list.attention.clone()));
    // Whoever filters wants to see the rows that are found, which name their causes themselves.
    let is_filtered = Memo::new(move |_| query.with(AppsQuery::is_filtered));
    view! {
        <div class="listed">
            <Facets live=live/>
            <div>
                {move || (!is_filtered.get()).then(|| view! { <NeedsAttention attention=attention/> })}
                <div class="page-head"><Find links=ListLinks::here("")/></div>
                <StatusChips live=live/>
                <LabelChips labels=live.pick(|list| list.labels.clone())/>
                <Table live=live rows=rows selection=selection/>
            </div>
        </div>
        <ForDeployers><Dialogs live=live rows=rows selection=selection/></ForDeployers>
    }
    .into_any()
}

fn dialogs(groups: Memo<Vec<GroupRow>>, rows: Memo<Vec<AppRow>>) -> AnyView {
    view! { <BatchDialogs list=current_query() groups=groups rows=rows on_accepted=Callback::new(drop)/> }.into_any()
}

/// The button above the root's list.
#[component]
pub(super) fn CreateGroup() -> impl IntoView {
    let (words, modal) = (FolderWords::here(), Modal::here());
    let href = move || modal.href(Operation::NewGroup.name(), "");
    viewer::may_deploy("/").then(|| {
        view! { <a class="btn" href=href data-noscroll="" data-testid="btn-create-group"><Icon name="group"/>{words.create_group}</a> }
    })
}

/// A group's action menu, in its row of the table.
#[component]
pub(super) fn GroupMenu(
    id: String,
    /// Total desired instances in the group. If this is 0, scaling the group has no effect.
    wanted: Memo<u32>,
) -> impl IntoView {
    if !viewer::may_deploy(&id) {
        return ().into_any();
    }
    let words = FolderWords::here();
    let modal = Modal::here();
    let name = phrases::actions_for(Boot::here().lang, id.trim_start_matches('/'));
    let menu = menu_id("row-menu", &id);
    let (anchor, position) = (format!("anchor-name:--{menu}"), format!("position-anchor:--{menu}"));
    let (target, history) = (menu.clone(), format!("/ui/changes?scope={id}"));
    let id = StoredValue::new(id);
    let item = move |operation: Operation, icon: &'static str, label: &'static str| {
        let href = move || modal.href(operation.name(), &id.get_value());
        let class = (operation == Operation::DestroyGroup).then_some("danger");
        view! { <a class=class href=href data-noscroll="" data-testid=operation.name()><Icon name=icon/>{label}</a> }.into_any()
    };
    let scaling = move || {
        (wanted.get() > 0).then(|| {
            vec![
                item(Operation::ScaleGroup, "scale", words.scale_group),
                item(Operation::SuspendGroup, "pause", words.suspend_group),
            ]
        })
    };
    view! {
        <button type="button" class="btn quiet icon sm" aria-label=name popovertarget=target style=anchor data-testid="row-menu"><Icon name="more"/></button>
        <div class="menu" popover="auto" id=menu style=position>
            {scaling}
            <a href=history><Icon name="clock"/>{words.history}</a>
            <hr/>
            {item(Operation::DestroyGroup, "trash", words.destroy_group)}
        </div>
    }
    .into_any()
}

/// Says why the list has no rows.
pub(super) fn no_rows(folder: Memo<Option<GroupRow>>) -> AnyView {
    lazy_view!(Page, folder, why_no_rows(folder: Memo<Option<GroupRow>>))
}

fn why_no_rows(folder: Memo<Option<GroupRow>>) -> impl IntoView {
    let (words, folder_words) = (AppWords::here(), FolderWords::here());
    let query = current_query();
    move || {
        let (title, text, link) = match folder.get() {
            Some(folder) if query.get().is_filtered() => {
                let label =
                    if folder.id == "/" { words.show_all } else { folder_words.clear_filters };
                (words.none_found, words.none_found_text, Some((urls::group(&folder.id), label)))
            }
            _ if !viewer::may_deploy_any() => (folder_words.empty, "", None),
            _ => (folder_words.empty, folder_words.empty_text, None),
        };
        let link = link.map(|(href, label)| view! { <a class="btn" href=href>{label}</a> });
        view! { <div class="empty" data-testid="empty"><h2>{title}</h2><p>{text}</p>{link}</div> }
    }
}
