//! The last lines of an app's newest instance and, during an upgrade, of an old one.

use console_data::{AppDetail, LastOutput};
use kit::boot::Boot;
use kit::format;
use leptos::prelude::*;

use apps_kit::i18n::overview::{self, OverviewWords};
use apps_kit::urls::{self, Tab};
use log_pages::i18n::LogWords;

const FILES: [&str; 2] = ["stdout", "stderr"];

pub(super) fn panel(detail: Memo<AppDetail>) -> impl IntoView {
    let outputs =
        Memo::new(move |_| detail.with(|detail| detail.output.clone().unwrap_or_default()));
    let exists = Memo::new(move |_| !outputs.with(Vec::is_empty));
    let tasks =
        move || outputs.get().into_iter().map(|it| (it.task, it.is_new)).collect::<Vec<_>>();
    let all = move || detail.with(|detail| urls::tab(&detail.row.id, Tab::Logs));
    move || {
        exists.get().then(|| view! {
            <section class="panel" data-testid="last-lines">
                <div class="panel-head"><h2>{OverviewWords::here().output}</h2><span class="grow"></span><a href=all>{LogWords::here().logs}</a></div>
                <For each=tasks key=Clone::clone children=move |(task, is_new)| of_task(detail, outputs, task, is_new)/>
            </section>
        })
    }
}

fn of_task(
    detail: Memo<AppDetail>,
    outputs: Memo<Vec<LastOutput>>,
    task: String,
    is_new: bool,
) -> AnyView {
    let (lang, words) = (Boot::here().lang, OverviewWords::here());
    let page = detail.with_untracked(|detail| urls::task(&detail.row.id, &task));
    let name = format::short_task(&task);
    let side = move || {
        let side =
            detail.with(|it| it.rollout.as_ref().map(|it| overview::side(lang, it, is_new)))?;
        Some(view! { <span class="badge" class:info=is_new>{side}</span> })
    };
    // The server redirects these URLs, so the client-side router must not intercept them.
    let files =
        FILES.map(|file| view! { <a href=urls::view(&task, file) rel="external">{file}</a> });
    let lines = Memo::new(move |_| {
        outputs.with(|all| all.iter().find(|it| it.task == task)?.lines.clone())
    });
    let lines = move || match lines.get() {
        None => view! { <p>{words.output_late}</p> }.into_any(),
        Some(lines) if lines.iter().all(Vec::is_empty) => {
            view! { <p>{words.no_output}</p> }.into_any()
        }
        Some(lines) => {
            let all = FILES.into_iter().zip(lines).flat_map(|(file, lines)| {
                lines.into_iter().map(move |line| view! { <li><span class=file>{file}</span><samp>{line}</samp></li> })
            });
            view! { <ol>{all.collect_view()}</ol> }.into_any()
        }
    };
    view! {
        <div class="tail">
            <div class="row"><a class="mono" href=page>{name}</a>{side}<span class="grow"></span>{files}</div>
            {lines}
        </div>
    }
    .into_any()
}
