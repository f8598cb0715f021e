//! The instances whose lines can be chosen. With none chosen, all are shown.

use console_data::{AppDetail, LogTask, LogTaskLife};
use kit::boot::Boot;
use kit::components::TimeAgo;
use kit::i18n::{attention, task_state};
use leptos::prelude::*;

use super::reader::Reader;
use crate::i18n::LogWords;
use apps_kit::i18n::overview::{self, OverviewWords};
use apps_kit::urls;

/// The id of the list, which on narrow screens is a popover.
pub(super) const ID: &str = "log-tasks";

pub(super) fn list(reader: Reader, detail: Memo<AppDetail>) -> AnyView {
    let (lang, words) = (Boot::here().lang, LogWords::here());
    let group = move |is_member: fn(&LogTaskLife) -> bool, title: Signal<&'static str>| {
        let tasks = Memo::new(move |_| {
            detail.with(|it| {
                it.log_tasks
                    .iter()
                    .filter(|task| is_member(&task.life))
                    .cloned()
                    .collect::<Vec<_>>()
            })
        });
        view! {
            <div hidden=move || tasks.with(Vec::is_empty)>
                <h2>{title}</h2>
                <ul class="facets"><For each=move || tasks.get() key=|it| it.task.clone() children=move |it| item(reader, it)/></ul>
            </div>
        }
    };
    let newest = Signal::derive(move || {
        detail.with(|it| {
            it.rollout.as_ref().map_or(words.running, |it| overview::side(lang, it, true))
        })
    });
    let is_all = move || reader.query.with(|it| it.get("task").is_empty());
    let all = move || urls::logs(&reader.query.get().with("task", ""));
    view! {
        <nav id=ID popover="auto" aria-label=words.instances data-testid="log-tasks">
            <div class="facets">
                <a class="facet" class:on=is_all aria-current=move || is_all().then_some("true") href=all data-noscroll="">
                    <span class="box" aria-hidden="true"></span>{words.all_instances}
                </a>
            </div>
            {group(|life| *life == LogTaskLife::New, newest)}
            {group(|life| *life == LogTaskLife::Old, OverviewWords::of(lang).old.into())}
            {group(|life| matches!(life, LogTaskLife::Ended { .. }), words.ended.into())}
        </nav>
    }
    .into_any()
}

fn item(reader: Reader, LogTask { task, host, life }: LogTask) -> AnyView {
    let (lang, title) = (Boot::here().lang, format!("{task} · {host}"));
    let (tag, _) = reader.query.with_untracked(|it| super::member::of_task(it, &task));
    let task = StoredValue::new(task);
    let href = move || task.with_value(|task| urls::logs(&reader.query.get().toggled(task)));
    let is_on = move || {
        task.with_value(|task| reader.query.with(|query| query.tasks().any(|it| it == task)))
    };
    let matches = move || {
        reader.query.with(|query| !query.get("q").is_empty()).then_some(())?;
        let task = task.get_value();
        let count = reader
            .page
            .with(|page| Some(page.as_ref()?.lines.iter().filter(|it| it.task == task).count()));
        count.filter(|count| *count > 0)
    };
    let end = match life {
        LogTaskLife::New | LogTaskLife::Old => None,
        LogTaskLife::Ended { at_ms, state, cause } => {
            let how =
                cause.map_or_else(|| task_state(lang, &state), |it| attention::brief(lang, &it));
            Some(view! { <p>{how}" · "<TimeAgo at=Some(at_ms)/></p> })
        }
    };
    view! {
        <li>
            <a class="facet" class:on=is_on aria-current=move || is_on().then_some("true") href=href title=title data-noscroll="" data-key=task.get_value()>
                <span class="box" aria-hidden="true"></span><span class="mono">{tag}</span><bdi>{host}</bdi><span class="n">{matches}</span>
            </a>
            {end}
        </li>
    }
    .into_any()
}
