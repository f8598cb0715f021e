//! Roles with their weights, allocations and quotas, `/ui/roles`.

mod columns;
pub(crate) mod quota;

use console_data::{Amount, ListQuery, RoleList, RoleRow, RolesQuery, Topic};
use kit::boot::Boot;
use kit::components::{Crumb, Crumbs, Find, ListLinks, Modal, PageTitle, Pager, ResourceBar};
use kit::format;
use kit::live::{Live, Rows, live_page};
use leptos::prelude::*;

use self::columns::Columns;
use super::dialog::{Action, dialogs, input};
use super::settings::settings;
use crate::i18n::ClusterWords;
use crate::i18n::switches::{self, SwitchWords};

/// The list of roles.
#[component]
pub fn RolesPage() -> impl IntoView {
    let (list, subject) = (ListLinks::here("").query(), Modal::here().value("subject"));
    let query = Memo::new(move |_| {
        let list = list.get();
        // Without a size, the server would send every role.
        RolesQuery { list: ListQuery { size: list.page_size(), ..list }, subject: subject.get() }
    });
    live_page(query, &[Topic::Agent, Topic::Framework], kit::read, roles)
}

fn roles(live: Live<RoleList>) -> AnyView {
    let (cluster, words, lang) = (ClusterWords::here(), SwitchWords::here(), Boot::here().lang);
    let (modal, links) = (Modal::here(), ListLinks::here(""));
    let (rows, total) = (live.pick(|list| list.rows.clone()), live.pick(|list| list.total));
    let allowed = live.pick(move |list| {
        let names = ["*"]
            .into_iter()
            .chain(list.allowed.iter().map(String::as_str).filter(|it| *it != "*"));
        if list.is_restricted {
            names.collect::<Vec<_>>().join(", ")
        } else {
            words.any_role.to_owned()
        }
    });
    let timeout = live.pick(move |list| switches::limit(lang, list.offer_timeout_ms));
    let (columns, quotas) = (Columns::here(), live.pick(|list| list.quotas.clone()));
    let list = live.pick(RoleList::clone);
    let table = move |columns: Columns| {
        let heads = columns
            .of(columns::labels())
            .into_iter()
            .map(|head| view! { <th scope="col">{head}</th> })
            .collect_view();
        view! {
            <table class="tbl to-cards tall" data-testid="table-roles">
                <caption class="sr">{cluster.roles}</caption>
                <thead><tr><th scope="col">{cluster.role}</th>{heads}<th scope="col" class="act"><span class="sr">{words.actions}</span></th></tr></thead>
                <tbody><Rows rows=rows key=|row: &RoleRow| row.name.clone() cells=move |row| cells(row, total, modal, columns)/></tbody>
            </table>
        }
    .into_any()
    };
    view! {
        <PageTitle text=cluster.roles/>
        <div class="shell solo">
            <main class="main" id="main">
                <Crumbs steps=vec![Crumb::link(cluster.master, "/"), Crumb::here(cluster.roles)]/>
                <div class="page-head">
                    <h1>{cluster.roles}</h1>
                    <span class="grow"></span>
                    <Find links=links/>
                    {Action::SetQuota.link(Action::SetQuota.href(modal, ""), "btn")}
                    {Action::SetWeight.link(Action::SetWeight.href(modal, ""), "btn primary")}
                </div>
                <section class="panel">
                    {columns::switches(columns)}
                    <div class="scroll" tabindex="0"><For each=move || [columns.get()] key=|it| *it children=table/></div>
                    {move || rows.with(Vec::is_empty).then(|| view! { <p class="empty sm" data-testid="empty">{words.no_roles}</p> })}
                    <div class="panel-foot"><span></span><Pager links=links numbers=live.pick(|list| list.numbers)/></div>
                </section>
                {quota::panel(quotas)}
                {settings(vec![(words.allowed_roles, "--roles", allowed), (words.offer_timeout, "--offer_timeout", timeout)])}
            </main>
        </div>
        {dialogs(&[Action::SetWeight, Action::SetQuota], move |action, role| Some(fields(action, &list.read(), role)))}
    }
    .into_any()
}

fn cells(row: Memo<RoleRow>, total: Memo<Amount>, modal: Modal, columns: Columns) -> AnyView {
    let cluster = ClusterWords::here();
    let RoleRow { name, is_allowed, .. } = row.get_untracked();
    let edit = Action::SetWeight
        .link(Action::SetWeight.href(modal, &name), "btn sm")
        .filter(|_| is_allowed);
    let edit_quota = Action::SetQuota
        .link(Action::SetQuota.href(modal, &name), "btn sm")
        .filter(|_| is_allowed && name != "*" && !name.contains('/'));
    let bar = move |label: &'static str, pick: fn(Amount) -> f64, text: fn(f64) -> String| {
        let values =
            Signal::derive(move || (pick(row.with(|row| row.allocated)), pick(total.get())));
        let part = Signal::derive(move || text(values.get().0));
        let whole = Signal::derive(move || text(values.get().1));
        view! { <td data-l=label><ResourceBar part=part whole=whole values=values/></td> }
            .into_any()
    };
    let cells = columns.of([
        view! { <td data-l=SwitchWords::here().weight data-testid="cell-weight">{move || row.with(|row| row.weight.to_string())}</td> }.into_any(),
        view! { <td data-l=cluster.frameworks>{move || row.with(|row| row.frameworks.join(", "))}</td> }.into_any(),
        bar(cluster.cpus, |amount| amount.cpus, format::number),
        bar(cluster.gpus, |amount| amount.gpus, format::number),
        bar(cluster.mem, |amount| amount.mem, format::mebibytes),
        bar(cluster.disk, |amount| amount.disk, format::mebibytes),
        view! { <td data-l=cluster.max_share>{move || row.with(|row| format::share(row.max_share))}</td> }.into_any(),
    ]);
    view! {
        <td class="head"><span class="name role-name">{name}</span></td>
        {cells}
        <td class="act">{edit_quota}" "{edit}</td>
    }
    .into_any()
}

/// Renders the inputs of a dialog, plus an input for the role name if `list` does not have `role`.
fn fields(action: Action, list: &RoleList, role: String) -> AnyView {
    let words = SwitchWords::here();
    // After a click in a row, the dialog opens before its subject has been loaded.
    let (row, quotas) = match list.rows.iter().find(|row| row.name == role) {
        Some(row) => (Some(row), &list.quotas),
        None => (list.subject.as_ref().filter(|row| row.name == role), &list.subject_quotas),
    };
    let values = if action == Action::SetQuota {
        quota::fields(quotas, &role)
    } else {
        let weight = row.map(|row| row.weight.to_string()).unwrap_or_default();
        input("weight", "number", words.weight, weight, words.weight_hint)
    };
    let role = match row {
        Some(row) => view! { <input type="hidden" name="role" value=role/><b class="role-name">{row.name.clone()}</b> }.into_any(),
        None => input("role", "text", ClusterWords::here().role, role, ""),
    };
    (role, values).into_any()
}
