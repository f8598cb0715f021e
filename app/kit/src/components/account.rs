//! The signed-in user's menu, and two notices. One notice says that the session has ended, and the other that the
//! cluster has no accounts.

use leptos::prelude::*;
use wire::accounts::SIGN_IN_PAGE;

use crate::boot::Boot;
use crate::components::{CopyButton, Icon};
use crate::i18n::{AccountWords, ShellWords};
use crate::link::Link;
use crate::session;
use crate::viewer::{self, User};

#[component]
pub(super) fn AccountMenu() -> impl IntoView {
    let (words, boot) = (AccountWords::here(), Boot::here());
    boot.user.clone().map(|User { name, role }| {
        let role = console_data::shortened(&words.role_with_groups(&role));
        let link = |path: &str, text: &'static str, test_id: &'static str| {
            let Link { href, rel } = Link::to(&boot, boot.accounts_in, path);
            view! { <a href=href rel=rel data-testid=test_id>{text}</a> }.into_any()
        };
        let own = link(&format!("/users/{name}"), words.own_page, "own-account");
        let users = viewer::may_operate().then(|| link("/users", words.users, "all-users"));
        let (label, shown) = (format!("{} {name}", words.account), name.clone());
        view! {
            <button type="button" class="nav-btn account" popovertarget="account" style="anchor-name:--account" aria-label=label data-testid="account">
                <Icon name="user"/>
                <span>{shown}</span>
            </button>
            <form class="menu" popover="auto" id="account" style="position-anchor:--account" method="post" action="/ui/do/sign-out">
                <p class="who"><b>{name}</b><span class="muted" data-testid="account-role">{role}</span></p>
                <hr/>
                {own}{users}
                <button type="submit" data-testid="sign-out">{words.sign_out}</button>
            </form>
        }
        .into_any()
    })
}

/// A notice that the session has ended. Dialogs show it too, because the user cannot reach the page's own notice while
/// a modal dialog is open.
#[component]
pub(super) fn SessionNotice() -> impl IntoView {
    let words = AccountWords::here();
    move || {
        session::has_ended().then(|| {
            view! {
                <div class="strip warn with-action" role="alert" data-testid="session-ended">
                    <span>{words.keep_input}</span>
                    <a class="btn sm" href=SIGN_IN_PAGE target="_blank" rel="external noopener">{words.in_new_tab}</a>
                </div>
            }
            .into_any()
        })
    }
}

/// Warns if the cluster can be changed without signing in, and shows the command that adds an operator account.
#[component]
pub fn NoAuthNotice() -> impl IntoView {
    let (text, label) =
        (ShellWords::here().open_without_credentials, ShellWords::here().copy_command);
    let boot = Boot::here();
    let add = Link::to(&boot, boot.accounts_in, "/users?modal=user-add");
    boot.lock_command.map(|command| {
        let shown = command.clone();
        view! {
            <div class="strip warn with-action" role="status" data-testid="open-strip">
                <Icon name="warn"/>
                <span>{text}</span>
                <span class="row"><code>{shown}</code><CopyButton text=command label=label/></span>
                <a class="btn sm" href=add.href rel=add.rel>{AccountWords::here().add_first}</a>
            </div>
        }
        .into_any()
    })
}
