//! Action buttons and menus for groups, the role of a group, and the notice shown when the app list is empty.

use console_data::{GroupRole, GroupRow};
use kit::boot::Boot;
use kit::components::{Icon, Modal};
use kit::{lazy_view, viewer};
use leptos::prelude::*;

use super::{current_query, menu_id};
use apps_common::api::batch::Operation;
use apps_common::i18n::AppWords;
use apps_common::i18n::folders::FolderWords;
use apps_common::i18n::phrases;
use apps_common::i18n::roles;
use apps_common::urls;

/// URL of the change history for a group, including its subgroups.
fn changes(group: &str) -> String {
    format!("/ui/changes?scope={group}")
}

/// Action buttons for the group being viewed.
#[component]
pub(super) fn FolderButtons(folder: Memo<Option<GroupRow>>) -> impl IntoView {
    let words = FolderWords::here();
    let modal = Modal::here();
    let id = Memo::new(move |_| folder.get().map(|folder| folder.id));
    let wanted = Memo::new(move |_| folder.get().map_or(0, |folder| folder.tally.wanted));
    let history = move || {
        // The history of everything is in the top bar.
        let href = changes(&id.get().filter(|id| id != "/")?);
        Some(
            view! { <a class="btn" href=href data-testid="btn-changes"><Icon name="clock"/>{words.history}</a> },
        )
    };
    let query = current_query();
    let open = Memo::new(move |_| query.get().group.unwrap_or_default());
    let create = move || {
        let href = move || modal.href(Operation::NewGroup.name(), "");
        viewer::may_deploy(&open.get()).then(|| {
            view! { <a class="btn" href=href data-noscroll="" data-testid="btn-create-group"><Icon name="group"/>{words.create_group}</a> }
        })
    };
    let menu = move || {
        let id = id.get().filter(|id| id != "/")?;
        Some(view! { <GroupMenu id=id wanted=wanted is_open_group=true/> })
    };
    view! {
        {history}
        {create}
        {menu}
    }
}

/// The role of a top-level group, and its quota.
pub(super) fn role(role: Memo<Option<GroupRole>>) -> impl IntoView {
    move || {
        let role = role.get()?;
        // Few roles have a quota, so its code stays out of the start page.
        Some(if role.quota.is_empty() {
            role_lines(roles::role(Boot::here().lang, &role))
        } else {
            lazy_view!(Page, folder, role_with_quota(role: GroupRole))
        })
    }
}

fn role_with_quota(role: GroupRole) -> AnyView {
    let lang = Boot::here().lang;
    let quota = role.quota.iter().map(|row| roles::quota(lang, row));
    role_lines([roles::role(lang, &role)].into_iter().chain(quota).collect::<Vec<_>>().join("\n"))
}

fn role_lines(text: String) -> AnyView {
    view! { <p class="group-role lines" data-testid="group-role">{text}</p> }.into_any()
}

/// A group's action menu, shown in the group's table row or above the list of its contents.
#[component]
pub(super) fn GroupMenu(
    id: String,
    /// Total desired instances in the group. If this is 0, scaling the group has no effect.
    wanted: Memo<u32>,
    #[prop(optional)] is_open_group: bool,
) -> impl IntoView {
    if !viewer::may_deploy(&id) {
        return ().into_any();
    }
    let words = FolderWords::here();
    let modal = Modal::here();
    let (class, test_id) =
        if is_open_group { ("btn icon", "folder-menu") } else { ("btn quiet icon sm", "row-menu") };
    let name = phrases::actions_for(Boot::here().lang, id.trim_start_matches('/'));
    let menu = menu_id(test_id, &id);
    let (anchor, position) = (format!("anchor-name:--{menu}"), format!("position-anchor:--{menu}"));
    let (target, history) = (menu.clone(), changes(&id));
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
        <button type="button" class=class aria-label=name popovertarget=target style=anchor data-testid=test_id><Icon name="more"/></button>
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
            None => (folder_words.gone, words.gone_text, Some((urls::group("/"), words.show_all))),
            Some(folder) if query.get().is_filtered() => {
                let label =
                    if folder.id == "/" { words.show_all } else { folder_words.clear_filters };
                (words.none_found, words.none_found_text, Some((urls::group(&folder.id), label)))
            }
            Some(_) if !viewer::may_deploy_any() => (folder_words.empty, "", None),
            Some(_) => (folder_words.empty, folder_words.empty_text, None),
        };
        let [title, text] = match query.get().group.filter(|_| folder.with(Option::is_none)) {
            Some(group) => apps_common::deployer::absence(&group, [title, text]),
            None => [title, text].map(str::to_owned),
        };
        let link = link.map(|(href, label)| view! { <a class="btn" href=href>{label}</a> });
        view! { <div class="empty" data-testid="empty"><h2>{title}</h2><p>{text}</p>{link}</div> }
    }
}
