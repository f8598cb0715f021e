//! One card of the graph. Its link stays while its state changes, and so keeps the focus.

use console_data::project::{Card, CardKind, Disk, Door, Member, MemberKind, ProjectTab, WireKind};
use console_data::{AppRow, AppStatus, Spark, escape, with_short_digests};
use kit::boot::{Boot, Lang, Now};
use kit::components::{Icon, Tone, severity_class};
use kit::format;
use kit::i18n::attention;
use leptos::prelude::*;
use wire::attention::Severity;
use wire::domains::checks::Leg;
use wire::jobs::{Job, State};

use crate::Project;
use crate::graph::CHOSEN;
use crate::i18n::{self as say, ProjectWords};
use apps_kit::app_status::{app_status_label, tone_of_app};
use apps_kit::i18n::phrases;

pub(crate) fn cell_name((column, row): (u32, u32)) -> String {
    format!("{column}-{row}")
}

pub(crate) fn card(project: Project, id: String, chosen: Memo<String>) -> AnyView {
    let (lang, key) = (Boot::here().lang, id.clone());
    let id = StoredValue::new(id);
    let card = project.pick(move |page| {
        id.with_value(|id| page.graph.cards.iter().find(|it| it.id == *id).cloned())
    });
    let cell =
        Memo::new(move |_| card.with(|it| it.as_ref().map(|it| it.cell).unwrap_or_default()));
    let kind = Memo::new(move |_| card.with(|it| it.as_ref().map(|it| it.kind.clone())));
    let disks = Memo::new(move |_| {
        card.with(|it| it.iter().flat_map(|it| it.disks.clone()).collect::<Vec<_>>())
    });
    let lines = project.pick(move |page| {
        let own = |kind: WireKind| {
            let all = page
                .graph
                .wires
                .iter()
                .filter(|it| it.kind == kind && id.with_value(|id| it.from == *id));
            Vec::from_iter(all.map(|it| project.name_of(&it.to)))
        };
        say::lines(lang, [WireKind::Requests, WireKind::Uses, WireKind::Waits].map(own))
    });
    let face = move || {
        let kind = kind.get()?;
        Some(untrack(|| match kind {
            CardKind::Member => member(project, id.get_value(), lines),
            CardKind::Door(it) => door(it, lines),
            CardKind::NewDoor => {
                let href = format!("/ui/domains?group={}", project.group.get_value());
                view! { <a class="add" href=href><Icon name="plus"/>{ProjectWords::of(lang).new_domain}</a> }.into_any()
            }
            CardKind::Volume => volume(card.get()),
        }))
    };
    view! {
        <li class="part" class:on=move || id.with_value(|id| !id.is_empty() && chosen.with(|it| it == id)) data-testid="row" data-key=key data-cell=move || cell_name(cell.get())
            style=move || format!("--column:{};--row:{}", cell.get().0 + 1, cell.get().1 + 1)>
            {face}
            {move || disks.get().into_iter().map(disk).collect_view()}
        </li>
    }
    .into_any()
}

fn member(project: Project, id: String, lines: Memo<String>) -> AnyView {
    let (lang, words, now) = (Boot::here().lang, ProjectWords::here(), Now::here());
    let (found, name) = (project.member(id.clone()), project.name_of(&id));
    let href = format!("{}&{CHOSEN}={id}", project.address(ProjectTab::Overview));
    let icon = found.with_untracked(|it| match it.as_ref().map(|it| &it.kind) {
        Some(MemberKind::Job { job, .. }) if job.schedules.is_empty() => "task",
        Some(MemberKind::Job { .. }) => "clock",
        _ => "app",
    });
    let about = Memo::new(move |_| found.with(|it| it.as_ref().map(|it| about(project, lang, it))));
    let state = Memo::new(move |_| {
        found.with(|it| match it.as_ref().map(|it| &it.kind) {
            Some(MemberKind::App(row)) => state_of_app(lang, row),
            Some(MemberKind::Job { job, .. }) => state_of_job(lang, job, now.get()),
            None => (Tone::NEUTRAL, String::new()),
        })
    });
    let curve =
        Memo::new(move |_| found.with(|it| Some(curve(&it.as_ref()?.row()?.used.as_ref()?.cpus))));
    let is_bad = move || state.with(|it| it.0.class == Tone::DANGER.class);
    let edited =
        Memo::new(move |_| project.unsent.edits.with(|all| all.iter().any(|it| it.member == id)));
    let edited = move || {
        edited
            .get()
            .then(|| view! { <span class="badge info"><Icon name="edit"/>{words.edited}</span> })
    };
    let how = move || {
        let (tone, text) = state.get();
        let title = text.clone();
        view! { <span class=format!("status {}", tone.class) title=title data-testid="state"><Icon name=tone.icon/><span>{text}</span></span> }
    };
    let curve = move || {
        let path = curve.get().filter(|it| !it.is_empty() && !is_bad())?;
        Some(
            view! { <svg class="spark" viewBox=format!("0 0 {} 100", Spark::STEPS - 1) preserveAspectRatio="none" aria-hidden="true"><path d=path/></svg> },
        )
    };
    let title = name.clone();
    view! {
        <div class="face" class:bad=is_bad>
            <h2><Icon name=icon/><a href=href title=title data-noscroll="">{name}</a>{edited}</h2>
            <p class:mono=icon == "app">{about}</p>
            <p class="how">{how}{curve}</p>
            <p class="uses">{lines}</p>
        </div>
    }
    .into_any()
}

/// What an app runs, or when a job does.
fn about(project: Project, lang: Lang, member: &Member) -> String {
    match &member.kind {
        MemberKind::App(row) => {
            let image = member.image.as_deref().map(with_short_digests);
            image.or_else(|| row.image.clone()).or_else(|| row.cmd.clone()).unwrap_or_default()
        }
        MemberKind::Job { job, before } if job.schedules.is_empty() && !before.is_empty() => {
            say::before(lang, &Vec::from_iter(before.iter().map(|it| project.name_of(it))))
        }
        MemberKind::Job { job, .. } => wording::jobs::when_and_where(lang, job),
    }
}

fn state_of_app(lang: Lang, row: &AppRow) -> (Tone, String) {
    let count = phrases::of_instances(lang, row.tally.running, row.tally.wanted);
    if let Some(concern) = row.concern.as_ref().filter(|it| it.severity != Severity::Notice) {
        let icon = if concern.severity == Severity::Critical { "bad" } else { "warn" };
        let tone = Tone { class: severity_class(concern.severity), icon };
        return (tone, format!("{count} · {}", attention::brief(lang, &concern.cause)));
    }
    match row.status {
        AppStatus::Running if row.tally.running < row.tally.wanted => (Tone::WARN, count),
        AppStatus::Running => (Tone::OK, count),
        AppStatus::Suspended | AppStatus::Asleep | AppStatus::Ended => {
            (tone_of_app(row.status), app_status_label(row.status).to_owned())
        }
        status => (tone_of_app(status), format!("{count} · {}", app_status_label(status))),
    }
}

fn state_of_job(lang: Lang, job: &Job, now_ms: u64) -> (Tone, String) {
    let words = ProjectWords::of(lang);
    let Some(run) = job.last_run().filter(|_| !job.paused) else {
        return (Tone::NEUTRAL, if job.paused { words.paused } else { words.never_run }.to_owned());
    };
    let tone = match run.state {
        State::Succeeded => Tone::OK,
        State::Starting | State::Running => Tone::INFO,
        State::Skipped | State::Stopped => Tone::NEUTRAL,
        state if state.is_failure() => Tone::DANGER,
        _ => Tone::WARN,
    };
    let detail = match (run.exit_status, run.ended_ms) {
        (Some(status), _) if run.state.is_failure() => Some(say::exit_status(lang, status)),
        (_, Some(at)) => Some(format::ago(lang, now_ms.max(at), at)),
        (_, None) => wording::jobs::reason(lang, run.state, run.obstacle.as_deref()),
    };
    let state = wording::jobs::state(lang, run.state);
    (tone, detail.map_or_else(|| state.to_owned(), |it| format!("{state} · {it}")))
}

/// The use of CPU in the last hour. It ends at the right edge.
fn curve(spark: &Spark) -> String {
    let steps = (Spark::STEPS.saturating_sub(spark.percents.len())..).zip(&spark.percents);
    let points = Vec::from_iter(
        steps.filter_map(|(x, it)| Some(format!("{x} {}", 100_u8.saturating_sub((*it)?)))),
    );
    if points.len() < 2 { String::new() } else { format!("M{}", points.join("L")) }
}

fn door(Door { domain, url, broken }: Door, lines: Memo<String>) -> AnyView {
    let words = ProjectWords::here();
    let (scheme, address) = url.split_once("://").unwrap_or(("tcp", &url));
    let address = address.trim_end_matches('/').to_owned();
    let (tone, state) = match (broken, scheme) {
        (Some(Leg::Name), _) => (Tone::DANGER, words.astray),
        (Some(Leg::Balancers), _) => (Tone::DANGER, words.no_balancer),
        (Some(Leg::Certificate), _) => (Tone { icon: "warn", ..Tone::WARN }, words.no_certificate),
        (Some(Leg::App), _) => (Tone::DANGER, words.no_answer),
        (None, "https") => (Tone::OK, "HTTPS"),
        (None, "http") => (Tone::INFO, "HTTP"),
        (None, _) => (Tone::INFO, words.published),
    };
    let name = domain.clone().unwrap_or_else(|| {
        say::port(Boot::here().lang, address.rsplit(':').next().unwrap_or_default())
    });
    let title = name.clone();
    let (icon, href, rel) = match domain {
        Some(domain) => ("globe", format!("/ui/domains?domain={}", escape(&domain)), None),
        None if scheme == "tcp" => ("link", format!("http://{url}"), Some("external noreferrer")),
        None => ("link", url.clone(), Some("external noreferrer")),
    };
    let address = if rel.is_none() && !url.contains('*') {
        view! { <a class="visit" href=url.clone() target="_blank" rel="external noreferrer">{url.clone()}</a> }.into_any()
    } else {
        address.into_any()
    };
    view! {
        <div class="face door">
            <h2><Icon name=icon/><a href=href rel=rel title=title>{name}</a></h2>
            <p>{address}</p>
            <p class="how"><span class=format!("status {}", tone.class)><Icon name=tone.icon/><span>{state}</span></span></p>
            <p class="uses">{lines}</p>
        </div>
    }
    .into_any()
}

fn volume(card: Option<Card>) -> AnyView {
    let disk = card.and_then(|it| it.disks.into_iter().next());
    let (name, href) = disk.map(|it| (it.name.clone(), address_of(&it))).unwrap_or_default();
    view! { <div class="face"><h2><Icon name="volume"/><a href=href>{name}</a></h2><p>{ProjectWords::here().unmounted}</p></div> }.into_any()
}

fn address_of(disk: &Disk) -> String {
    format!("/ui/volumes?volume={}", disk.id)
}

fn disk(disk: Disk) -> AnyView {
    let (lang, now, href) = (Boot::here().lang, Now::here(), address_of(&disk));
    let Disk { name, size, used, snapshot_ms, is_overdue, .. } = disk;
    let amounts = Vec::from_iter(used.into_iter().chain([size]).map(format::mebibytes)).join(" / ");
    let tone = if is_overdue || snapshot_ms.is_none() {
        Tone { icon: "warn", ..Tone::WARN }
    } else {
        Tone::OK
    };
    let age = move || match snapshot_ms {
        Some(at) => say::snapshot(lang, &format::ago(lang, now.get().max(at), at)),
        None => ProjectWords::of(lang).no_snapshot.to_owned(),
    };
    view! {
        <a class="disk" href=href data-testid="disk">
            <span><Icon name="volume"/><b>{name}</b>{amounts}</span>
            <span class=format!("status {}", tone.class)><Icon name=tone.icon/><span>{age}</span></span>
        </a>
    }
    .into_any()
}
