//! A job in the list.

use console_data::Zone;
use kit::boot::{Boot, Lang, Now};
use kit::components::{Status, TimeAgo, Tone};
use kit::{format, viewer};
use leptos::prelude::*;
use wire::jobs::{Job, Run, State};

use super::dialogs::button;
use crate::forms::{RUN, STOP};
use crate::i18n::{self as say, JobWords};
use apps_kit::urls;

const BARS: usize = 20;

pub(super) fn cells(job: Memo<Job>, zone: Memo<Zone>) -> AnyView {
    let (lang, words, now) = (Boot::here().lang, JobWords::here(), Now::here());
    let id = job.with_untracked(|it| it.id.clone());
    let next = move || {
        match job.with(|it| (it.paused, it.next_run_ms)) {
        (true, _) => view! { <Status tone=Tone { icon: "pause", ..Tone::NEUTRAL } word=words.paused.to_owned()/> }.into_any(),
        (false, None) => "-".into_any(),
        (false, Some(at)) => view! { {say::until(lang, at.saturating_sub(now.get()))}<span class="sub">{time(lang, zone.get(), at)}</span> }.into_any(),
    }
    };
    let last = Memo::new(move |_| job.with(|it| it.last_run().cloned()));
    let last = move || match last.get() {
        None => view! { <span class="muted">{words.never_run}</span> }.into_any(),
        Some(run) => {
            let reason =
                say::reason(lang, &run).map(|it| format!(" · {}", format::clipped(&it, 60)));
            view! { {status(run.state)}<span class="sub"><TimeAgo at=Some(run.ended_ms.unwrap_or(run.due_ms))/>{reason}</span> }.into_any()
        }
    };
    let is_active = Memo::new(move |_| job.with(|it| it.active > 0));
    let buttons = viewer::may_deploy(&id).then(|| {
        let (run, id) = (button((RUN, words.run_now).into(), &id, None), id.clone());
        (run, move || is_active.get().then(|| button((STOP, words.stop).into(), &id, None)))
    });
    view! {
        <td class="head"><a class="name" href=urls::job(&id) data-testid="choose">{id.clone()}</a><span class="sub mono">{move || job.with(|it| format::clipped(&it.command, 60))}</span></td>
        <td data-l=words.schedule><div>{move || job.with(|it| say::when(lang, it))}<span class="sub mono">{move || job.with(exact)}</span></div></td>
        <td data-l=words.next_run data-testid="cell-next"><div>{next}</div></td>
        <td data-l=words.last_runs>{move || job.with(|it| bars(lang, &it.runs[..it.runs.len().min(BARS)]))}</td>
        <td data-l=words.last_run data-testid="cell-last"><div>{last}</div></td>
        <td><span class="row">{buttons}</span></td>
    }
    .into_any()
}

/// The zones, and the cron lines that have been put into words.
fn exact(job: &Job) -> String {
    let words = say::when(Lang::En, job);
    let lines = job.schedules.iter().filter_map(|it| match (&it.cron, &it.timezone) {
        (Some(line), zone) if words.contains(line) => {
            Some(zone.as_deref().unwrap_or("UTC").to_owned())
        }
        (Some(line), zone) => Some(format!("{line} · {}", zone.as_deref().unwrap_or("UTC"))),
        (None, zone) => zone.clone(),
    });
    Vec::from_iter(lines).join("; ")
}

pub(super) fn time(lang: Lang, zone: Zone, at_ms: u64) -> String {
    let local = zone.local(at_ms);
    format!(
        "{} {}",
        format::day(lang, local),
        format::clock_time(local, !local.is_multiple_of(60_000))
    )
}

pub(super) fn status(state: State) -> AnyView {
    let tone = match state {
        State::Succeeded => Tone::OK,
        State::Starting | State::Running => Tone::INFO,
        State::Queued | State::Waiting | State::Retrying | State::Stopping => Tone::WARN,
        State::Failed | State::TimedOut | State::Missed => Tone::DANGER,
        State::Skipped | State::Stopped => Tone::NEUTRAL,
    };
    view! { <Status tone=tone word=say::state(Boot::here().lang, state).to_owned()/> }.into_any()
}

pub(super) fn bar_class(state: State) -> &'static str {
    match state {
        State::Succeeded => "good",
        State::Skipped | State::Stopped => "left-out",
        _ if state.is_failure() => "bad",
        _ => "active",
    }
}

fn bars(lang: Lang, runs: &[Run]) -> AnyView {
    let took = |run: &Run| run.took_ms(run.ended_ms?);
    let longest = runs.iter().filter_map(took).fold(1, u64::max);
    let bars = (0..BARS).rev().map(|age| {
        let height = runs.get(age).and_then(took).map_or(50, |it| it * 100 / longest);
        view! { <i class=runs.get(age).map_or("vacant", |it| bar_class(it.state)) style=format!("--v:{height}%")></i> }
    });
    view! { <span class="runs" role="img" aria-label=say::tally(lang, runs)>{bars.collect_view()}</span> }.into_any()
}
