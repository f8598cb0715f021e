//! What stands above the tabs of an app: its name, its status, its buttons and its health.

use console_data::{AppDetail, AppRow, AppStatus, Tally};
use kit::boot::Boot;
use kit::components::{Icon, Modal, Toasts};
use kit::viewer::ForDeployers;
use leptos::prelude::*;

use apps_kit::announce::act;
use apps_kit::api::Change;
use apps_kit::health_bar::{HealthBar, segment_label, segments};
use apps_kit::i18n::AppWords;
use apps_kit::i18n::FormWords;
use apps_kit::i18n::overview;
use apps_kit::i18n::phrases;
use apps_kit::i18n::scaling::ScalingWords;
use apps_kit::state::AppState;

#[component]
pub(super) fn Head(detail: Memo<AppDetail>, id: Memo<String>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let modal = Modal::here();
    let toasts = Toasts::here();
    // During an upgrade, the numbers of old and new instances say what is going on.
    let row = Memo::new(move |_| {
        detail.with(|it| AppRow {
            activity: it.row.activity.filter(|_| it.rollout.is_none()),
            ..it.row.clone()
        })
    });
    let status = Memo::new(move |_| row.with(|row| row.status));
    let reset = move || {
        (status.get() == AppStatus::Delayed).then(|| {
            let reset = move |_| act(lang, toasts, Change::ResetDelay { app: id.get_untracked() });
            view! { <button type="button" class="btn scripted" data-testid="btn-reset-delay" on:click=reset><Icon name="refresh"/>{words.reset_delay}</button> }
        })
    };
    let instances = move || {
        detail.with(|detail| match &detail.rollout {
            Some(rollout) => overview::cohorts(lang, rollout),
            None => phrases::instances_in_brackets(
                lang,
                detail.row.tally.running,
                detail.row.tally.wanted,
            ),
        })
    };
    let has_instances =
        Memo::new(move |_| row.with(|row| row.per_agent.unwrap_or(row.tally.wanted) > 0));
    // What runs on every agent can only be suspended and resumed.
    let can_scale = Memo::new(move |_| row.with(|row| row.per_agent != Some(1)));
    let scale = move || {
        can_scale.get().then(|| {
            view! { <a class="btn" href=move || modal.href("scale", "") data-noscroll="" data-testid="btn-scale"><Icon name="scale"/>{words.scale_app}</a> }
        })
    };
    // An app with 0 instances can be neither restarted nor suspended.
    let restart = move || {
        has_instances.get().then(|| {
            view! { <a class="btn" href=move || modal.href("restart", "") data-noscroll="" data-testid="btn-restart"><Icon name="restart"/>{words.restart}</a> }
        })
    };
    let suspend = move || {
        has_instances.get().then(|| {
            view! { <a href=move || modal.href("suspend", "") data-noscroll="" data-testid="btn-suspend"><Icon name="pause"/>{words.suspend}</a> }
        })
    };
    let has_container = Memo::new(move |_| row.with(|it| it.image.is_some() && !it.is_pod));
    let run = move || {
        has_container.get().then(|| {
            view! { <a class="scripted" href=move || modal.href("run", "") data-noscroll="" data-testid="btn-run"><Icon name="terminal"/>{FormWords::of(lang).run_command}</a> }
        })
    };
    view! {
        <div class="page-head ah">
            <span class="hex"><Icon name="app"/></span>
            <div class="who">
                <h1>{move || id.with(|id| id.rsplit('/').next().unwrap_or_default().to_owned())}</h1>
                <span class="row" data-testid="app-status" data-status=move || status.get().name()>
                    <AppState row=row/>
                    " "
                    <span class="dim" data-testid="app-instances">{instances}</span>
                    {move || detail.with(is_plain).then(|| view! { <span class="dim" data-testid="unchecked">{overview::OverviewWords::of(lang).no_check}</span> })}
                </span>
            </div>
            <ForDeployers>
                <a class="btn" href=move || modal.href("edit", "") data-noscroll="" data-testid="btn-edit-app"><Icon name="edit"/>{FormWords::of(lang).edit}</a>
                {scale}
                {restart}
                {reset}
                <button type="button" class="btn icon" aria-label=words.more_actions title=words.more_actions popovertarget="app-menu" style="anchor-name:--app-menu" data-testid="btn-gear">
                    <Icon name="more"/>
                </button>
                <div class="menu" popover="auto" id="app-menu" style="position-anchor:--app-menu">
                    {run}
                    {suspend}
                    <a class="danger" href=move || modal.href("destroy", "") data-noscroll="" data-testid="btn-destroy"><Icon name="trash"/>{words.destroy}</a>
                </div>
            </ForDeployers>
        </div>
    }
}

/// The health bar and its instance counts, plus the app's labels and endpoints.
#[component]
pub(super) fn Bar(detail: Memo<AppDetail>) -> impl IntoView {
    let lang = Boot::here().lang;
    let tally = Memo::new(move |_| detail.with(shown_tally));
    let has_checks = Memo::new(move |_| detail.with(has_checks));
    let has_bar = Memo::new(move |_| !detail.with(is_plain));
    let bar =
        move || {
            has_bar.get().then(|| view! {
            <HealthBar tally=tally is_large=true/>
            <span class="row gap-4 cnt">{move || numbers(tally.get(), has_checks.get())}</span>
            <span class="grow"></span>
        })
        };
    let labels = Memo::new(move |_| detail.with(|detail| detail.row.labels.clone()));
    let everywhere = move || {
        detail.with(|it| it.row.per_agent.is_some()).then(|| view! { <span class="badge" data-testid="on-every-agent">{FormWords::here().on_every_agent}</span> })
    };
    let scaling = move || {
        let rule = detail.with(|it| wording::scaling::rule(lang, it.row.autoscale.as_ref()?))?;
        Some(
            view! { <span class="badge" data-testid="autoscale">{ScalingWords::of(lang).scales_itself}</span><span class="dim">{rule}</span> },
        )
    };
    let labels = move || labels.with(|all| kit::components::labels(all));
    view! {
        <div class="hline">
            {bar}
            <span class="row">{move || detail.with(|it| it.row.is_pod).then(|| view! { <span class="badge" data-testid="pod">{AppWords::here().pod}</span> })}{everywhere}{scaling}{labels}</span>
        </div>
    }
}

fn has_checks(detail: &AppDetail) -> bool {
    detail.versions.first().is_some_and(|it| it.definition.has_health_checks())
}

/// Whether all instances run and nothing checks them, so that a bar would only repeat the status.
fn is_plain(detail: &AppDetail) -> bool {
    let tally = detail.row.tally;
    let all_run = tally.running > 0 && tally.running == tally.wanted && tally.staged == 0;
    all_run && detail.rollout.is_none() && !has_checks(detail)
}

/// The instances that an upgrade runs beside the old ones are wanted, and not over capacity.
fn shown_tally(detail: &AppDetail) -> Tally {
    let tally = detail.row.tally;
    match detail.rollout {
        Some(_) => Tally { wanted: tally.wanted.max(tally.running + tally.staged), ..tally },
        None => tally,
    }
}

/// Counts of healthy, unhealthy and unknown instances, plus any other non-zero counts.
fn numbers(tally: Tally, has_checks: bool) -> impl IntoView {
    let is_unchecked = !has_checks && tally.unknown() == tally.running;
    let unchecked = is_unchecked.then(|| {
        view! { <span><i class="dot unk"></i>{overview::unchecked(Boot::here().lang, tally.running)}</span> }
    });
    let always = [("ok", tally.healthy), ("bad", tally.unhealthy), ("unk", tally.unknown())];
    let always = always.into_iter().filter(|_| !is_unchecked);
    let others =
        segments(tally).into_iter().filter(|part| !["ok", "bad", "unk"].contains(&part.class));
    let others = others.map(|part| (part.class, part.number));
    let numbers = always.chain(others).map(|(class, number)| {
        // Those over capacity are also counted by their health, so they have no share of their own.
        let percent = (number > 0 && class != "ovr").then(|| {
            let all = tally.wanted + tally.over();
            let percent = (100 * number + all / 2) / all;
            view! { " "<span class="muted">{format!("({percent}%)")}</span> }
        });
        let dot_class = format!("dot {}", class.trim_end_matches(" go"));
        view! { <span class:muted=number == 0><i class=dot_class></i>{format!("{} {}", kit::format::count(number.into()), segment_label(class))}{percent}</span> }
    });
    view! { {unchecked}{numbers.collect_view()} }
}
