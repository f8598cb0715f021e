//! The page of one user, `/ui/users/NAME`. Everybody may open their own.

use console_data::accounts::{User, UserLookup, UserQuery};
use console_data::escape;
use kit::components::{Crumb, Crumbs};
use kit::i18n::AccountWords;
use kit::link::Link;
use kit::live::{Live, live_page};
use kit::viewer;
use leptos::prelude::*;
use leptos_router::hooks::use_params_map;
use wire::accounts::USERS_PAGE;

use crate::dialog::{self, Subject};
use crate::i18n::UserWords;
use crate::{Form, layout, tokens};

pub fn user_url(name: &str) -> String {
    format!("{USERS_PAGE}/{}", escape(name))
}

#[component]
pub fn UserPage() -> impl IntoView {
    layout::elsewhere().unwrap_or_else(|| {
        // Accounts have no events, so the page's own changes are counted into its query, which loads it again.
        let (parameters, changes) = (use_params_map(), RwSignal::new(0_u32));
        let query = Memo::new(move |_| {
            (parameters.with(|it| it.get("name")).unwrap_or_default(), changes.get())
        });
        let load = |(name, _changes)| kit::read(UserQuery { name });
        live_page(query, &[], load, move |live| page(live, changes)).into_any()
    })
}

fn page(live: Live<UserLookup>, changes: RwSignal<u32>) -> AnyView {
    let (found, is_only) = (live.pick(|it| it.user.clone()), live.pick(|it| it.is_only));
    let name = live.pick(|it| Some(it.user.as_ref()?.name.clone()));
    // Built anew for each name, so that no dialog and no token passes from one user's page to the next.
    let content = move || {
        let Some(first) = name.get().and(found.get_untracked()) else { return missing() };
        let user = Memo::new(move |_| found.get().unwrap_or_else(|| first.clone()));
        untrack(|| account(user, is_only, changes))
    };
    content.into_any()
}

fn missing() -> AnyView {
    #[cfg(feature = "ssr")]
    kit::components::set_response_status(&kit::backend::ConsoleError::NotFound {
        what: String::new(),
    });
    let words = UserWords::here();
    layout::signpost(
        words.missing,
        words.missing_text,
        Link { href: USERS_PAGE.to_owned(), rel: None },
    )
}

fn account(user: Memo<User>, is_only: Memo<bool>, changes: RwSignal<u32>) -> AnyView {
    let (words, shared, name) = (UserWords::here(), AccountWords::here(), user.get().name);
    let new_token = RwSignal::new(None);
    let on_changed = Callback::new(move |token| {
        new_token.set(token);
        changes.update(|count| *count += 1);
    });
    let crumbs = viewer::may_operate().then(|| view! { <Crumbs steps=vec![Crumb::link(shared.users, USERS_PAGE), Crumb::here(name.clone())]/> });
    let role = move || {
        let role = user.get().role;
        view! { <p><b data-testid="user-role">{shared.role_with_groups(&role)}</b></p><p class="dim">{words.rights(role.name())}</p> }
    };
    let content = view! {
        {crumbs}
        <div class="page-head">
            <h1>{name.clone()}</h1>
            <span class="grow"></span>
            {dialog::opener(Form::Password, "btn", "")}
            {dialog::opener(Form::Remove, "btn danger", "")}
        </div>
        <section class="panel">
            <div class="panel-head"><h2>{words.role}</h2><span class="grow"></span>{dialog::opener(Form::Role, "btn sm", "")}</div>
            <div class="panel-body">{role}</div>
        </section>
        {tokens::panel(user, new_token)}
        {dialog::host(move || Subject::Existing { user: user.get(), is_only: is_only.get() }, on_changed)}
    };
    layout::page(name, content.into_any())
}
