//! The table of groups and apps.

use console_data::{AppList, AppRow, AppStatus, GroupRow, Tally};
use kit::boot::Boot;
use kit::components::{Icon, ListLinks, Modal, Pager, Status, Tone, use_cell, use_head};
use kit::format;
use kit::live::{Live, Rows};
use kit::viewer::ForDeployers;
use leptos::prelude::*;

use super::folder::{GroupMenu, no_rows};
use super::selection::{BulkBar, Checkbox, Selection};
use super::{current_query, list_url, menu_id};
use apps_kit::app_status::{app_status_label, tone_of_app};
use apps_kit::health_bar::HealthBar;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::phrases;
use apps_kit::state::{AppState, Cause};
use apps_kit::urls;

#[component]
pub(super) fn Table(
    live: Live<AppList>,
    rows: Memo<Vec<AppRow>>,
    selection: Selection,
) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let links = ListLinks::here("");
    let numbers = live.pick(AppList::numbers);
    let groups = live.pick(|list| list.groups.clone());
    let found = live.pick(|list| list.found);
    let sums = move || {
        let totals = found.get();
        let mem = format::mebibytes(totals.mem);
        phrases::totals(lang, &format::number(totals.cpus), &mem, totals.running, totals.wanted)
    };
    // When a group is being viewed, app ids are shown relative to that group. In filtered results, ids are shown in
    // full.
    let query = current_query();
    let id_prefix = Memo::new(move |_| {
        query.with(|query| match &query.group {
            Some(group) if !query.is_filtered() => format!("{}/", group.trim_end_matches('/')),
            _ => "/".to_owned(),
        })
    });
    let by_use = Callback::new(move |column: &'static str| {
        query.with(|query| {
            let (current, is_descending) = query.order();
            (list_url(&query.sorted_by(column)), (current == column).then_some(is_descending))
        })
    });
    let folder = live.pick(|list| list.folder.clone());
    let none =
        move || (rows.with(Vec::is_empty) && groups.with(Vec::is_empty)).then(|| no_rows(folder));
    view! {
        <section class="panel">
            <ForDeployers><BulkBar rows=rows selection=selection/></ForDeployers>
            <div class="scroll">
                <table class="tbl apps to-cards" data-testid="table-apps">
                    <caption class="sr">{words.applications}</caption>
                    <thead>
                        <tr>
                            <Head column="name" label=words.name is_key=true/>
                            <Head column="cpu" label=words.cpu is_number=true/>
                            <Head column="memory" label=words.memory is_number=true/>
                            {use_head(by_use)}
                            <Head column="status" label=words.status/>
                            <Head column="instances" label=words.running_instances is_number=true/>
                            <Head column="health" label=words.health/>
                            <th scope="col">{words.endpoint}</th>
                            <th class="act"><span class="sr">{words.more_actions}</span></th>
                        </tr>
                    </thead>
                    <tbody>
                        <Rows rows=groups key=|row: &GroupRow| row.id.clone() steady=|row: &mut GroupRow| row.used = None cells=|row| view! { <GroupCells row=row/> }/>
                        <Rows rows=rows key=|row: &AppRow| row.id.clone() steady=|row: &mut AppRow| row.used = None cells=move |row| view! { <Cells row=row id_prefix=id_prefix selection=selection/> }/>
                    </tbody>
                </table>
            </div>
            {none}
            <div class="panel-foot"><span data-testid="totals">{sums}</span><Pager links=links numbers=numbers/></div>
        </section>
    }
}

/// A column header. The first click sorts in ascending order.
#[component]
fn Head(
    column: &'static str,
    label: &'static str,
    #[prop(optional)] is_number: bool,
    #[prop(optional)] is_key: bool,
) -> impl IntoView {
    let class = if is_key { Some("head") } else { is_number.then_some("num") };
    let query = current_query();
    let order = Memo::new(move |_| {
        query.with(|query| match query.order() {
            (current, is_descending) if current == column => Some(is_descending),
            _ => None,
        })
    });
    let href = move || query.with(|query| list_url(&query.sorted_by(column)));
    let arrow = move || {
        order.get().map(
            |is_descending| view! { <Icon name=if is_descending { "sortd" } else { "sortu" }/> },
        )
    };
    let sort = move || {
        order.get().map(|is_descending| if is_descending { "descending" } else { "ascending" })
    };
    view! {
        <th scope="col" class=class aria-sort=sort>
            <a href=href data-noscroll="">{label}{arrow}</a>
        </th>
    }
}

#[component]
fn Cells(row: Memo<AppRow>, id_prefix: Memo<String>, selection: Selection) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let id = Memo::new(move |_| row.with(|row| row.id.clone()));
    let tally = Memo::new(move |_| row.with(|row| row.tally));
    let labels = Memo::new(move |_| row.with(|row| row.labels.clone()));
    let labels = move || labels.with(|all| kit::components::labels(all));
    let image_or_command = ViewFn::from(move || {
        row.with(|row| match (&row.image, &row.cmd) {
            (Some(image), _) => {
                view! { <span class="sub" title=row.cmd.clone()>{image.clone()}</span> }.into_any()
            }
            (None, Some(cmd)) => {
                view! { <span class="sub" title=cmd.clone()><code>{cmd.clone()}</code></span> }
                    .into_any()
            }
            (None, None) => ().into_any(),
        })
    });
    let name = move || {
        id.with(|id| id_prefix.with(|id_prefix| id.trim_prefix(id_prefix.as_str()).to_owned()))
    };
    view! {
        <td class="head" data-testid="cell-name">
            <span class="nm">
                <ForDeployers><Checkbox id=id selection=selection/></ForDeployers>
                <span>
                    <a class="name" href=move || id.with(|id| urls::app(id)) title=id>{name}</a>
                    {move || row.with(|row| row.is_pod).then(|| view! { " "<span class="badge" data-testid="pod">{words.pod}</span> })}
                    {labels}
                    <Cause row=row usual=image_or_command/>
                </span>
            </span>
        </td>
        <td class="num" data-l=words.cpu data-testid="cell-cpu">{move || row.with(|row| format::number(row.cpus))}</td>
        <td class="num" data-l=words.memory data-testid="cell-memory" title=move || row.with(|row| format!("{} MiB", format::number(row.mem)))>
            {move || row.with(|row| format::mebibytes(row.mem))}
        </td>
        {use_cell(Memo::new(move |_| row.with(|row| row.used.clone())))}
        <td data-l=words.status data-testid="app-status" data-status=move || row.with(|row| row.status.name())><AppState row=row is_link=true/></td>
        <td class="num" data-l=words.running_instances data-testid="app-instances">
            {move || tally.with(|tally| phrases::of_instances(lang, tally.running, tally.wanted))}
        </td>
        <td data-l=words.health data-testid="cell-health"><HealthBar tally=tally/></td>
        <td class="mono ep" data-l=words.endpoint data-testid="cell-endpoint"><Endpoints row=row/></td>
        <td class="act"><ForDeployers><RowMenu id=id tally=tally/></ForDeployers></td>
    }
}

/// The cells of a group: a summary of its apps, and whether any of them needs attention.
#[component]
fn GroupCells(row: Memo<GroupRow>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let tally = Memo::new(move |_| row.with(|row| row.tally));
    let id = row.with_untracked(|row| row.id.clone());
    let wanted = Memo::new(move |_| tally.get().wanted);
    let statuses = Memo::new(move |_| row.with(group_statuses));
    let statuses = move || {
        let link = |(tone, word, filter): (Tone, String, String)| {
            let href = row.with_untracked(|row| format!("{}&{filter}", urls::group(&row.id)));
            view! { <a class="state" href=href><Status tone=tone word=word/></a>" " }
        };
        statuses.get().into_iter().map(link).collect_view()
    };
    let name = move || row.with(|row| row.id.rsplit('/').next().unwrap_or_default().to_owned());
    view! {
        <td class="head" data-testid="cell-name">
            <span class="nm">
                <Icon name="group"/>
                <span>
                    <a class="name" href=move || row.with(|row| urls::group(&row.id))>{name}</a>
                    <span class="sub">{move || phrases::apps_in_groups(lang, row.with(|row| row.apps), 0)}</span>
                </span>
            </span>
        </td>
        <td class="num" data-l=words.cpu data-testid="cell-cpu">{move || row.with(|row| format::number(row.cpus))}</td>
        <td class="num" data-l=words.memory data-testid="cell-memory">{move || row.with(|row| format::mebibytes(row.mem))}</td>
        {use_cell(Memo::new(move |_| row.with(|row| row.used.clone())))}
        <td data-l=words.status data-testid="app-status">{statuses}</td>
        <td class="num" data-l=words.running_instances data-testid="app-instances">
            {move || tally.with(|tally| phrases::of_instances(lang, tally.running, tally.wanted))}
        </td>
        <td data-l=words.health data-testid="cell-health"><HealthBar tally=tally/></td>
        <td class="mono ep"></td>
        <td class="act"><GroupMenu id=id wanted=wanted/></td>
    }
}

/// All that is amiss in a group, or else how many of its apps run or are suspended. Each has the filter that lists those apps.
fn group_statuses(row: &GroupRow) -> Vec<(Tone, String, String)> {
    let is_calm = |status| {
        matches!(
            status,
            AppStatus::Running | AppStatus::Suspended | AppStatus::Asleep | AppStatus::Ended
        )
    };
    let of = |&(status, count): &(AppStatus, u64)| {
        let word = format!("{} {}", app_status_label(status), format::count(count));
        (tone_of_app(status), word, format!("status={}", status.name()))
    };
    let mut all: Vec<_> =
        row.statuses.iter().filter(|(status, _)| !is_calm(*status)).map(of).collect();
    all.extend((row.unhealthy > 0).then(|| {
        let word = format!("{} {}", AppWords::here().unhealthy, format::count(row.unhealthy));
        (Tone::DANGER, word, "health=unhealthy".to_owned())
    }));
    if all.is_empty() {
        all.extend(row.statuses.first().map(of));
    }
    all
}

/// A link to the app's domain, or else to the first endpoint with a count of the rest.
#[component]
fn Endpoints(row: Memo<AppRow>) -> impl IntoView {
    let shown = Memo::new(move |_| {
        row.with(|row| match (&row.site, row.endpoints.first()) {
            (Some(site), _) => Some((site.clone(), 1)),
            (None, first) => {
                first.map(|it| (format!("http://{}:{}/", it.host, it.port), row.endpoint_count))
            }
        })
    });
    move || {
        let (url, count) = shown.get()?;
        let address = url.split_once("//")?.1.trim_end_matches('/').to_owned();
        let more = (count > 1)
            .then(|| view! { " "<span class="muted">{format!("+{}", count - 1)}</span> });
        Some(view! { <a href=url rel="external noopener">{address}</a>{more} })
    }
}

#[component]
fn RowMenu(id: Memo<String>, tally: Memo<Tally>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let modal = Modal::here();
    let name = move || id.with(|id| phrases::actions_for(lang, id.trim_start_matches('/')));
    let anchor = Memo::new(move |_| id.with(|id| menu_id("menu", id)));
    let item = move |kind: &'static str,
                     icon: &'static str,
                     label: &'static str,
                     class: &'static str| {
        view! { <a class=class href=move || modal.href(kind, &id.get()) data-noscroll=""><Icon name=icon/>{label}</a> }
    };
    view! {
        <button
            type="button"
            class="btn quiet icon sm"
            aria-label=name
            popovertarget=anchor
            style=move || format!("anchor-name:--{}", anchor.get())
            data-testid="row-menu"
        >
            <Icon name="more"/>
        </button>
        <div class="menu" popover="auto" id=anchor style=move || format!("position-anchor:--{}", anchor.get())>
            {item("scale", "scale", words.scale, "")}
            {move || (tally.get().wanted > 0).then(|| [item("restart", "restart", words.restart, ""), item("suspend", "pause", words.suspend, "")])}
            <hr/>
            {item("destroy", "trash", words.destroy, "danger")}
        </div>
    }
}
