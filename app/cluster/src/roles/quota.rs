//! The table of quotas and reservations, and the inputs for a quota.

use console_data::QuotaRow;
use kit::boot::{Boot, Lang};
use kit::components::ResourceBar;
use kit::format;
use kit::live::Rows;
use leptos::prelude::*;

use crate::i18n::ClusterWords;
use crate::i18n::switches::SwitchWords;

const USUAL: [&str; 4] = ["cpus", "mem", "disk", "gpus"];

fn name(lang: Lang, resource: &str) -> String {
    let words = ClusterWords::of(lang);
    let mut known = USUAL.into_iter().zip([words.cpus, words.mem, words.disk, words.gpus]);
    known.find(|(key, _)| *key == resource).map_or(resource, |(_, name)| name).to_owned()
}

fn is_in_mebibytes(resource: &str) -> bool {
    matches!(resource, "mem" | "disk")
}

/// The name of a resource, with the unit in which the form takes it.
pub fn resource_label(lang: Lang, resource: &str) -> String {
    name(lang, resource) + if is_in_mebibytes(resource) { " (MiB)" } else { "" }
}

pub(super) fn panel(rows: Memo<Vec<QuotaRow>>) -> AnyView {
    let words = SwitchWords::here();
    let heads = [
        ClusterWords::here().role,
        words.resource,
        words.consumed,
        words.reserved,
        words.guarantee,
        words.quota_limit,
    ];
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.quotas}</h2></div>
            <div class="scroll" tabindex="0">
                <table class="tbl to-cards" data-testid="table-quotas">
                    <caption class="sr">{words.quotas}</caption>
                    <thead><tr>{heads.into_iter().map(|head| view! { <th scope="col">{head}</th> }).collect_view()}</tr></thead>
                    <tbody><Rows rows=rows key=|row: &QuotaRow| format!("{} {}", row.role, row.resource) cells=cells/></tbody>
                </table>
            </div>
            {move || rows.with(Vec::is_empty).then(|| view! { <p class="empty sm">{words.no_quotas}</p> })}
        </section>
    }
    .into_any()
}

fn cells(row: Memo<QuotaRow>) -> AnyView {
    let (words, QuotaRow { role, resource, .. }) = (SwitchWords::here(), row.get_untracked());
    let unit = if is_in_mebibytes(&resource) { format::mebibytes } else { format::number };
    let text = move |pick: fn(&QuotaRow) -> Option<f64>| {
        Signal::derive(move || row.with(pick).map_or_else(|| "-".to_owned(), unit))
    };
    let consumed = move || match row.with(|row| (row.consumed, row.limit)) {
        (part, Some(limit)) if part > limit => {
            view! { {unit(part)}" "<span class="badge warn">{words.beyond_limit}</span> }.into_any()
        }
        (part, Some(limit)) => {
            view! { <ResourceBar part=unit(part) whole=unit(limit) values=(part, limit)/> }
                .into_any()
        }
        (part, None) => unit(part).into_any(),
    };
    view! {
        <td class="head"><span class="name role-name">{role}</span></td>
        <td data-l=words.resource>{name(Boot::here().lang, &resource)}</td>
        <td data-l=words.consumed>{consumed}</td>
        <td data-l=words.reserved>{text(|row| row.reserved)}</td>
        <td data-l=words.guarantee>{text(|row| row.guarantee)}</td>
        <td data-l=words.quota_limit data-testid="cell-limit">{text(|row| row.limit)}</td>
    }
    .into_any()
}

/// Other resources in the role's quota get inputs too, since saving would otherwise remove them.
pub(super) fn fields(rows: &[QuotaRow], role: &str) -> AnyView {
    let (words, lang) = (SwitchWords::here(), Boot::here().lang);
    let own = || rows.iter().filter(|row| row.role == role);
    let others = own().map(|row| row.resource.as_str()).filter(|it| !USUAL.contains(it));
    let line = |resource: &str| {
        let (label, row) =
            (resource_label(lang, resource), own().find(|row| row.resource == resource));
        let input = |key: &str, bound: &str, value: Option<f64>| {
            let (name, label, value) = (
                format!("{key}-{resource}"),
                format!("{label} {bound}"),
                value.map(|it| it.to_string()),
            );
            // An input of the type `number` would drop the G of "8G", and save 8 MiB.
            view! { <input class="in" type="text" inputmode="decimal" autocomplete="off" autofocus=true name=name aria-label=label value=value/> }
        };
        let inputs = (
            input("guarantee", words.guarantee, row.and_then(|it| it.guarantee)),
            input("limit", words.quota_limit, row.and_then(|it| it.limit)),
        );
        view! { <span>{label.clone()}</span>{inputs} }.into_any()
    };
    let edits = own().any(|row| row.guarantee.or(row.limit).is_some()).to_string();
    let lines = USUAL.into_iter().chain(others).map(line).collect_view();
    view! {
        <div class="quota-fields"><span></span><b>{words.guarantee}</b><b>{words.quota_limit}</b>{lines}</div>
        <input type="hidden" name="edits" value=edits/>
        <label class="check"><input type="checkbox" name="force" value="true"/>{words.force_quota}</label>
    }
    .into_any()
}
