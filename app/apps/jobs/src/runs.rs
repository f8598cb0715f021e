//! The runs of one job, and the log of the one that the address names, or else of the latest.

use console_data::{LogQuery, Zone, escape};
use kit::boot::{Boot, Now};
use kit::components::{Icon, Modal, zone_or_utc};
use kit::i18n::phrases::duration;
use kit::live::Rows;
use kit::viewer;
use leptos::prelude::*;
use wire::jobs::{Attempt, Job, Run};

use super::dialogs::{EDIT, button, pretty};
use super::row::{status, time};
use crate::forms::{PAUSE, REMOVE, RESUME, STOP};
use crate::i18n::{self as say, JobWords};
use apps_kit::events::Event;
use apps_kit::urls;
use log_pages as logs;

pub(super) fn panel(id: String, job: Memo<Job>) -> AnyView {
    let (lang, words, zone) = (Boot::here().lang, JobWords::here(), zone_or_utc());
    let (id, named) = (StoredValue::new(id), Modal::here().value("run"));
    let definition = Memo::new(move |_| job.with(|it| it.definition.clone().unwrap_or_default()));
    let runs = Memo::new(move |_| job.with(|it| it.runs.clone()));
    let run = Memo::new(move |_| {
        let found = job.with(|job| match named.get().parse::<u64>() {
            Ok(number) => job.runs.iter().find(|it| it.number == number).cloned(),
            Err(_) => job.last_run().cloned(),
        });
        found.unwrap_or_default()
    });
    let number = Memo::new(move |_| run.with(|it| it.number));
    let detail = move || {
        match number.get() {
        0 => view! { <p class="empty">{move || if runs.with(Vec::is_empty) { words.never_run } else { words.run_gone }}</p> }.into_any(),
        number => detail(id, number, run),
    }
    };
    let heads = [words.run, words.due, words.result, words.took]
        .map(|it| view! { <th scope="col">{it}</th> });
    view! {
        <section class="panel" data-testid="job">
            <div class="panel-head">
                <h2>{words.runs}</h2>
                <span class="muted">{move || definition.with(|it| say::rules(lang, it))}</span>
                <span class="grow"></span>
                {id.with_value(|id| viewer::may_deploy(id).then(|| actions(id, job)))}
            </div>
            {move || definition.with(|it| it.description.clone()).map(|it| view! { <p class="about-job">{it}</p> })}
            <div class="run-view">
                <div class="scroll">
                    <table class="tbl" data-testid="table-runs">
                        <caption class="sr">{words.runs}</caption>
                        <thead><tr>{heads}</tr></thead>
                        <tbody><Rows rows=runs key=|it: &Run| it.number.to_string() cells=move |it| cells(&id.get_value(), it, number, zone)/></tbody>
                    </table>
                </div>
                <div>{detail}</div>
            </div>
            <details class="about-job"><summary>{words.definition}</summary><pre class="code" tabindex="0">{move || definition.with(pretty)}</pre></details>
        </section>
    }
    .into_any()
}

fn actions(id: &str, job: Memo<Job>) -> AnyView {
    let (words, modal) = (JobWords::here(), Modal::here());
    let pause = Signal::derive(move || {
        if job.with(|it| it.paused) { (RESUME, words.resume) } else { (PAUSE, words.pause) }
    });
    // A pause also ends the concern about a failure.
    let is_needless = move || {
        job.with(|it| {
            !it.paused
                && it.schedules.is_empty()
                && it.after.is_empty()
                && !it.last_run().is_some_and(|run| run.state.is_failure())
        })
    };
    view! {
        <div class="row">
            <a class="btn sm" href=move || modal.href(EDIT, "") data-noscroll="" data-testid="edit-job"><Icon name="edit"/>{words.edit}</a>
            <div hidden=is_needless>{button(pause, id, None)}</div>
            <a class="btn sm danger" href=move || modal.href(REMOVE, "") data-noscroll="" data-testid=REMOVE>{words.remove}</a>
        </div>
    }
    .into_any()
}

fn cells(job: &str, run: Memo<Run>, chosen: Memo<u64>, zone: Memo<Zone>) -> AnyView {
    let (lang, now) = (Boot::here().lang, Now::here());
    let (number, due_ms, trigger) =
        run.with_untracked(|it| (it.number, it.due_ms, say::trigger(lang, it)));
    let href = format!("{}?run={number}", urls::job(job));
    view! {
        <td><a href=href aria-current=move || (chosen.get() == number).then_some("true") data-noscroll="">{format!("#{number}")}</a></td>
        <td>{move || time(lang, zone.get(), due_ms)}<span class="sub">{trigger}</span></td>
        <td>{move || status(run.with(|it| it.state))}</td>
        <td>{move || run.with(|it| it.took_ms(now.get())).map(|it| duration(lang, it))}</td>
    }
    .into_any()
}

fn detail(job: StoredValue<String>, number: u64, run: Memo<Run>) -> AnyView {
    let (lang, words, stream) =
        (Boot::here().lang, JobWords::here(), Modal::here().value("stream"));
    let attempts = Memo::new(move |_| run.with(|it| it.attempts.clone()));
    let query = Memo::new(move |_| {
        let all = LogQuery::new(job.get_value(), "").with("stream", &stream.get());
        attempts.get().iter().fold(all, |query, it| query.toggled(&it.task))
    });
    let events = Memo::new(move |_| {
        let of_attempt = |it: Attempt| {
            let event = |icon, at_ms, text| Event {
                sign: ("is-neutral", icon),
                title: say::attempt(lang, it.number, icon == "stop"),
                href: format!("{}?run={number}", urls::job(&job.get_value())),
                text,
                at_ms,
            };
            let end =
                it.ended_ms.map(|at| event("stop", at, it.message.clone().unwrap_or_default()));
            std::iter::once(event("run", it.launched_ms, it.host.clone())).chain(end)
        };
        attempts.get().into_iter().flat_map(of_attempt).collect()
    });
    let choice = move |(name, text): (&'static str, &'static str)| {
        let href = format!("{}?run={number}&stream={name}", urls::job(&job.get_value()));
        view! { <a class="btn quiet sm" href=href aria-current=move || (stream.get() == name).then_some("true") data-noscroll="">{text}</a> }
    };
    let may_read = viewer::may_deploy(&job.get_value());
    let has_log = Memo::new(move |_| may_read && !attempts.with(Vec::is_empty));
    let tools = move || {
        view! {
            {[("", words.both), ("stdout", "stdout"), ("stderr", "stderr")].map(choice)}
            <a class="btn quiet sm" rel="external" href=move || attempts.with(|it| it.last().map(sandbox))>{words.sandbox}</a>
            <a class="btn quiet sm" rel="external" download="" href=move || query.with(logs::as_text)>{words.download}</a>
        }
    };
    let can_stop = Memo::new(move |_| {
        run.with(|it| it.ended_ms.is_none()) && viewer::may_deploy(&job.get_value())
    });
    view! {
        <div class="panel-head" data-testid="run">
            <h3>{move || format!("#{number} {}", say::state(lang, run.with(|it| it.state)))}</h3>
            <span class="muted">{move || run.with(|it| say::reason(lang, it))}</span>
            <span class="grow"></span>
            <div class="row">
                {move || has_log.get().then(tools)}
                {move || can_stop.get().then(|| button((STOP, words.stop).into(), &job.get_value(), Some(number)))}
            </div>
        </div>
        {move || has_log.get().then(|| logs::of_run(query, events))}
        {(!may_read).then(|| view! { <p class="panel-body muted" data-testid="output-withheld">{words.output_withheld}</p> })}
    }
    .into_any()
}

fn sandbox(attempt: &Attempt) -> String {
    format!("/ui/tasks/{}/sandbox", escape(&attempt.task))
}
