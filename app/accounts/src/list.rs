//! The list of users, `/ui/users`, and what their roles allow.

use console_data::Page;
use console_data::accounts::{User, UsersQuery};
use kit::boot::Now;
use kit::components::{Find, ListLinks, Pager, StateChips};
use kit::i18n::AccountWords;
use kit::live::{Live, live_page};
use kit::viewer;
use leptos::prelude::*;
use wire::accounts::Role;

use crate::dialog::{self, Subject};
use crate::i18n::UserWords;
use crate::{Form, layout, user_url};

#[component]
pub fn UsersPage() -> impl IntoView {
    layout::elsewhere().unwrap_or_else(|| {
        let list = ListLinks::here("").query();
        live_page(list, &[], |list| kit::read(UsersQuery { list }), page).into_any()
    })
}

fn page(live: Live<Page<User>>) -> AnyView {
    let (words, title) = (UserWords::here(), AccountWords::here().users);
    let is_open = live.pick(|page| page.total == 0);
    let list = move || {
        if is_open.get() {
            view! { <div class="empty" data-testid="empty"><h2>{words.no_users}</h2><p>{words.no_users_text}</p></div> }.into_any()
        } else {
            table(live)
        }
    };
    let roles = Role::NAMES.map(
        |role| view! { <dt>{AccountWords::here().role(role)}</dt><dd>{words.rights(role)}</dd> },
    );
    let content = view! {
        <div class="page-head"><h1>{title}</h1><span class="grow"></span>{dialog::opener(Form::Add, "btn primary", "")}</div>
        <section class="panel">{list}</section>
        <section class="panel">
            <div class="panel-head"><h2>{words.roles}</h2></div>
            <dl class="facts panel-body">{Vec::from(roles)}</dl>
        </section>
        {dialog::host(move || Subject::New { is_first: is_open.get() }, Callback::new(drop))}
    };
    layout::page(title.to_owned(), content.into_any())
}

fn table(live: Live<Page<User>>) -> AnyView {
    let (words, shared, links) = (UserWords::here(), AccountWords::here(), ListLinks::here(""));
    let rows = live.pick(|page| page.rows.clone());
    let (total, roles) = (live.pick(|page| page.total), live.pick(|page| page.states.clone()));
    let heads = [shared.name, words.role, words.groups, words.tokens]
        .map(|head| view! { <th scope="col">{head}</th> });
    view! {
        <div class="panel-head">
            <StateChips links=links total=total states=roles word=|role| AccountWords::here().role(role).to_owned()/>
            <span class="grow"></span>
            <Find links=links label=words.find/>
        </div>
        <table class="tbl to-cards" data-testid="table-users">
            <caption class="sr">{shared.users}</caption>
            <thead><tr>{Vec::from(heads)}</tr></thead>
            <tbody>{move || rows.with(|rows| rows.iter().map(row).collect_view())}</tbody>
        </table>
        {move || rows.with(Vec::is_empty).then(|| view! { <p class="empty sm" data-testid="empty">{words.none_found}</p> })}
        <div class="panel-foot"><span></span><Pager links=links numbers=live.pick(Page::numbers)/></div>
    }
    .into_any()
}

fn row(user: &User) -> AnyView {
    let words = UserWords::here();
    let you = viewer::is(&user.name).then(|| view! { " "<span class="muted">{words.you}</span> });
    let list = |label: &'static str, names: &[String]| {
        let text = console_data::shortened(&names.join(", "));
        view! { <td data-l=label class:none=names.is_empty()>{text}</td> }.into_any()
    };
    let now = Now::here().get_untracked();
    let marked = |label: &String| match user.expires_ms.get(label) {
        Some(&at) if at <= now => format!("{label} ({})", words.expired),
        _ => label.clone(),
    };
    let tokens = Vec::from_iter(user.tokens.iter().map(marked));
    view! {
        <tr data-testid="row" data-key=user.name.clone()>
            <td class="head"><a href=user_url(&user.name)>{user.name.clone()}{you}</a></td>
            <td class="nowrap" data-l=words.role>{AccountWords::here().role(user.role.name())}</td>
            {list(words.groups, user.role.groups())}
            {list(words.tokens, &tokens)}
        </tr>
    }
    .into_any()
}
