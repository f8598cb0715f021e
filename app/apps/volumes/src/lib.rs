//! The list of persistent volumes, `/ui/volumes`, and the first of them on an app's overview.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

pub mod api;
mod copies;
mod copy_fields;
mod dialog;
mod i18n;
mod upload;

use console_data::{AppDetail, Topic, VolumeList, VolumesQuery, escape, has_panel, volume_key};
use kit::boot::{Boot, Now};
use kit::components::{
    Find, Icon, ListLinks, Modal, PageTitle, Pager, SortHead, StateChips, Status, Tone,
};
use kit::format::{self, mebibytes};
use kit::i18n::ShellWords;
use kit::live::{Live, Rows, live_page};
use kit::viewer::{self, ForDeployers};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::attention::NEARLY_FULL;
use wire::volumes::{State, Volume};

pub use self::dialog::DataOfDestroyed;
use self::dialog::VolumeDialogs;
use crate::api::{CANCEL, CREATE, DELETE, GIVE, REMOVE, WIPE, tag};
use crate::i18n::copies::CopyWords;
use crate::i18n::{self as say, VolumeWords};
use apps_kit::i18n::AppWords;
use apps_kit::urls;

/// The list of volumes.
#[component]
pub fn VolumesPage() -> impl IntoView {
    let search = use_location().search;
    let query = Memo::new(move |_| VolumesQuery::from_query(search.get().trim_start_matches('?')));
    live_page(
        query,
        &[Topic::App, Topic::Task, Topic::Metrics, Topic::Attention],
        kit::read,
        content,
    )
}

fn content(live: Live<VolumeList>) -> AnyView {
    let (words, common, title) =
        (VolumeWords::here(), AppWords::here(), ShellWords::here().volumes);
    let links = ListLinks::here("");
    let (rows, numbers) = (live.pick(|it| it.page.rows.clone()), live.pick(|it| it.page.numbers()));
    let (total, states) = (live.pick(|it| it.page.total), live.pick(|it| it.page.states.clone()));
    let (subject, keep_ms) = (live.pick(|it| it.subject.clone()), live.pick(|it| it.keep_ms));
    let (chosen, lost) = (live.pick(|it| it.chosen.clone()), live.pick(|it| it.lost.clone()));
    let chosen_id = live.pick(|it| it.chosen.as_ref().map(|it| it.id.clone()));
    let (copy, modal) = (CopyWords::here(), Modal::here());
    // That filter also finds the named volumes that nothing mounts.
    let word = |name: &str| match name {
        "suspended" => VolumeWords::here().idle.to_owned(),
        name => say::state(Boot::here().lang, name).to_owned(),
    };
    let head =
        move |column, label| view! { <SortHead links=links column=column label=label default=""/> };
    let none = move || {
        let title = if total.get() == 0 { words.none } else { words.none_found };
        rows.with(Vec::is_empty).then(|| view! { <div class="empty" data-testid="empty"><h2>{title}</h2><p>{words.about}</p></div> })
    };
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <div class="page-head"><h1>{title}</h1><span class="grow"></span><Find links=links/>
                    <ForDeployers><a class="btn" href=move || modal.href_with(CREATE, "subject", "") data-noscroll="" data-testid="new-volume">{words.create}</a></ForDeployers>
                </div>
                {move || lost.with(|all| all.iter().map(copies::lost).collect_view())}
                <section class="panel">
                    <div class="panel-head"><StateChips links=links total=total states=states word=word/></div>
                    <div class="scroll">
                        <table class="tbl to-cards volumes" data-testid="table-volumes">
                            <caption class="sr">{title}</caption>
                            <thead>
                                <tr>
                                    {head("name", words.volume)}{head("app", words.app)}{head("host", common.agent)}{head("used", words.used)}
                                    <th scope="col">{copy.last_snapshot}</th><th scope="col">{copy.copies_on}</th><th scope="col">{common.state}</th>
                                    <th scope="col"><span class="sr">{common.more_actions}</span></th>
                                </tr>
                            </thead>
                            <tbody><Rows rows=rows key=|row: &Volume| volume_key(row).to_owned() steady=steady cells=move |row| cells(row, chosen_id)/></tbody>
                        </table>
                    </div>
                    {none}
                    <div class="panel-foot"><span></span><Pager links=links numbers=numbers/></div>
                </section>
                {copies::panel(chosen)}
            </main>
        </div>
        <ForDeployers><VolumeDialogs subject=subject keep_ms=keep_ms/></ForDeployers>
    }
    .into_any()
}

fn steady(row: &mut Volume) {
    row.used = None;
    if let Some(transfer) = &mut row.copies.transfer {
        transfer.percent = None;
    }
}

/// The buttons of a row.
fn actions(volume: &Volume) -> Vec<copies::Action> {
    let (words, mut all) = (VolumeWords::here(), copies::actions(volume));
    match volume.state {
        _ if !viewer::may_deploy(&volume.app) => all.clear(),
        _ if volume.id.is_empty() => {
            all = Vec::from_iter(volume.mounted_by.is_empty().then_some((REMOVE, words.delete)))
        }
        _ if volume.copies.transfer.is_some() => {}
        State::Kept { .. } => {
            all.push((GIVE, words.give));
            all.extend(viewer::may_operate().then_some((DELETE, words.delete)));
        }
        State::Deleting => {}
        _ if volume.host_path.is_some() => {
            all.extend(volume.mounted_by.is_empty().then_some((REMOVE, words.delete)))
        }
        _ if volume.path.is_some() => all.extend([
            (CREATE, words.grow),
            if volume.mounted_by.is_empty() { (REMOVE, words.delete) } else { (WIPE, words.wipe) },
        ]),
        State::InUse | State::Waiting | State::Suspended => all.push((WIPE, words.wipe)),
    }
    all
}

/// An action replaces the buttons of its row, so the keyboard goes on from the row's name.
fn focus_row(id: &str) {
    if !id.starts_with('/') {
        kit::components::focus_on(format!("#volume-{id}"));
    }
}

/// A volume's name, which leads to its panel if there can be something to see.
fn name(row: Memo<Volume>, chosen: Memo<Option<String>>) -> AnyView {
    let (search, id) = (use_location().search, row.with_untracked(|it| it.id.clone()));
    let href = move || {
        let search = search.get();
        let others = search.trim_start_matches('?').split('&');
        let others = others.filter(|it| !it.is_empty() && !it.starts_with("volume="));
        let others: String = others.flat_map(|it| [it, "&"]).collect();
        row.with(|it| has_panel(it).then(|| format!("/ui/volumes?{others}volume={}#volume", it.id)))
    };
    let anchor = (!id.is_empty()).then(|| format!("volume-{id}"));
    let current = move || (chosen.get().as_ref() == Some(&id)).then_some("true");
    view! { <a class="name" id=anchor href=href data-chosen=current data-testid="choose">{move || row.with(|it| it.path.as_ref().unwrap_or(&it.name).clone())}</a> }.into_any()
}

fn cells(row: Memo<Volume>, chosen: Memo<Option<String>>) -> AnyView {
    let copy = CopyWords::here();
    let (words, common, modal) = (VolumeWords::here(), AppWords::here(), Modal::here());
    let actions = Memo::new(move |_| row.with(actions));
    // Its link must not be rebuilt whenever the use is measured.
    let calm = Memo::new(move |_| Volume { used: None, ..row.get() });
    let button = move |(kind, text): copies::Action| {
        if kind == CANCEL {
            return copies::at_once((kind, text), row.get_untracked().id);
        }
        let href = move || modal.href_with(kind, "subject", volume_key(&row.get()));
        let label = move || row.with(|it| format!("{text} {} {} {}", it.app, it.name, tag(&it.id)));
        view! { <a class="btn sm" class:danger=matches!(kind, DELETE | REMOVE | WIPE) href=href aria-label=label data-noscroll="" data-testid=kind>{text}</a> }.into_any()
    };
    view! {
        <td class="head">{name(row, chosen)}<span class="sub mono" title=move || row.get().id>{move || tag(&row.get().id).to_owned()}</span></td>
        <td data-l=words.app>{move || calm.with(users)}</td>
        <td data-l=common.agent>{move || calm.with(copies::agent)}</td>
        <td data-l=words.used>{move || row.with(gauge)}</td>
        <td data-l=copy.last_snapshot data-testid="cell-snapshot">{move || calm.with(copies::last_snapshot)}</td>
        <td data-l=copy.copies_on data-testid="cell-copies">{move || calm.with(|it| has_panel(it).then(|| copies::places(it.copies.latest.as_ref())))}</td>
        <td data-l=common.state data-testid="cell-state">{move || calm.with(state)}</td>
        <td><span class="row">{move || actions.get().into_iter().map(button).collect_view()}</span></td>
    }
    .into_any()
}

/// The app and the instance that have a volume, or all that mount a named one.
fn users(Volume { app, path, mounted_by, instance, state, .. }: &Volume) -> AnyView {
    let first = match path {
        Some(_) if mounted_by.is_empty() => {
            view! { <span class="muted">{VolumeWords::here().unmounted}</span> }.into_any()
        }
        Some(_) if !mounted_by.contains(app) => ().into_any(),
        _ if state.is_held() => view! { <a href=urls::app(app)>{app.clone()}</a> }.into_any(),
        _ => view! { <span class="muted">{app.clone()}</span> }.into_any(),
    };
    let others =
        Vec::from_iter(mounted_by.iter().filter(|it| *it != app).map(String::as_str)).join(", ");
    let tag = path.is_none().then(|| view! { <span class="sub mono" title=instance.clone()>{format::task_tag(instance)}</span> });
    view! { <div>{first}{tag}{(!others.is_empty()).then(|| view! { <span class="sub">{others}</span> })}</div> }.into_any()
}

fn gauge(&Volume { used, size, wanted_size, ref host_path, .. }: &Volume) -> AnyView {
    if host_path.is_some() {
        return view! { <span class="muted">"–"</span> }.into_any();
    }
    let wanted =
        wanted_size.map(|it| format!(" ({} {})", VolumeWords::here().awaited, mebibytes(it)));
    let is_full = used.is_some_and(|used| 100.0 * used >= f64::from(NEARLY_FULL) * size);
    let mark = is_full.then(|| view! { <Icon name="warn"/> });
    let share = used.map(|used| format!("{} %", (100.0 * used / size).floor()));
    view! {
        <div class="filling" class:warn=is_full>
            <span>{used.map_or_else(|| "–".to_owned(), mebibytes)}<span class="muted">" / "{mebibytes(size)}{wanted}</span></span>
            <span class=if is_full { "is-warn" } else { "muted" }>{mark}{share}</span>
            <i style=format!("--v:{}", format::bar(used.unwrap_or_default(), size))></i>
        </div>
    }
    .into_any()
}

fn state(volume: &Volume) -> AnyView {
    let (lang, now) = (Boot::here().lang, Now::here());
    let (state, shown) = (volume.state, volume.clone());
    let tone = match state {
        State::InUse if volume.copies.doubt.is_none() => Tone::OK,
        State::InUse | State::Waiting | State::Deleting => Tone::WARN,
        State::Suspended => Tone::NEUTRAL,
        State::Kept { .. } => Tone { icon: "clock", ..Tone::NEUTRAL },
    };
    let is_idle = state == State::Suspended && volume.path.is_some();
    let word = if is_idle { VolumeWords::of(lang).idle } else { say::state(lang, state.name()) }
        .to_owned();
    // The agent's cell says why it waits.
    let is_explained = state == State::Waiting && volume.copies.transfer.is_some();
    view! { <div><Status tone=tone word=word/><span class="sub">{move || (!is_explained).then(|| say::outlook(lang, &shown, now.get()))}</span>{copies::trouble(&volume.copies)}</div> }.into_any()
}

/// The panel of an app's overview, if it has volumes.
pub fn panel(detail: Memo<AppDetail>) -> AnyView {
    let volumes = Memo::new(move |_| detail.with(|it| it.volumes.clone()));
    let has_any = Memo::new(move |_| !volumes.with(Vec::is_empty));
    let all = move || detail.with(|it| format!("/ui/volumes?q={}", escape(&it.row.id)));
    let item = |it: &Volume| {
        view! { <li><div><a href=copies::address(it)>{it.name.clone()}</a><span class="sub">{it.host.clone()}</span></div>{state(it)}{gauge(it)}{has_panel(it).then(|| copies::summary(it))}</li> }.into_any()
    };
    let panel = move || {
        has_any.get().then(|| view! {
            <section class="panel" data-testid="volumes">
                <div class="panel-head"><h2>{ShellWords::here().volumes}</h2><span class="grow"></span><a href=all>{VolumeWords::here().all}</a></div>
                <ul class="volumes">{move || volumes.with(|all| all.iter().map(item).collect_view())}</ul>
            </section>
        })
    };
    panel.into_any()
}
