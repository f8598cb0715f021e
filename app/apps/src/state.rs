//! Renders an app's status and its current problem, if any. Both look the same in the app list and on the app's page.

use console_data::{AppRow, AppStatus, Trouble};
use kit::boot::{Boot, Now};
use kit::components::{Icon, Status, TimeAgo};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use super::urls::{self, Tab};
use crate::app_status::{app_status_label, tone_of_app};
use crate::i18n::{AppWords, InstanceWords, instances, phrases};

/// The tab of the app's page that explains why the app has this status.
fn explaining_tab(status: AppStatus) -> Tab {
    match status {
        AppStatus::Delayed | AppStatus::Waiting => Tab::Debug,
        AppStatus::Running
        | AppStatus::Deploying
        | AppStatus::Suspended
        | AppStatus::Unscheduled => Tab::Instances,
    }
}

/// The status, with a link to its explanation if there is one.
#[component]
pub(super) fn AppState(
    row: Memo<AppRow>,
    /// Whether the status is a link to the app's page, as in the list.
    #[prop(optional)]
    is_link: bool,
) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let status = Memo::new(move |_| row.with(|row| row.status));
    let path = use_location().pathname;
    let href = move || row.with(|row| urls::tab(&row.id, explaining_tab(row.status)));
    let step = Memo::new(move |_| row.with(|row| row.step));
    let note = move || match status.get() {
        // Omit the link if the user is already on the page that explains the status.
        AppStatus::Waiting if path.with(|path| *path == href()) => ().into_any(),
        AppStatus::Waiting => {
            view! { <span class="sub ind"><a href=href>{words.why_waiting}</a></span> }.into_any()
        }
        AppStatus::Delayed => view! { <span class="sub ind"><RetryIn row=row/></span> }.into_any(),
        AppStatus::Deploying => {
            let step = move || step.get().map(|(step, steps)| phrases::step_of(lang, step, steps));
            view! { <span class="sub ind">{step}</span> }.into_any()
        }
        AppStatus::Running | AppStatus::Suspended | AppStatus::Unscheduled => ().into_any(),
    };
    let shown = view! {
        <Status
            tone=Signal::derive(move || tone_of_app(status.get()))
            word=Signal::derive(move || app_status_label(status.get()).to_owned())
        />
    };
    let shown = if is_link {
        view! { <a class="state" href=href>{shown}</a> }.into_any()
    } else {
        shown.into_any()
    };
    view! { {shown}{note} }
}

/// "retry in 24 s", counted down in the browser.
#[component]
fn RetryIn(row: Memo<AppRow>) -> impl IntoView {
    let lang = Boot::here().lang;
    // A new failure restarts the countdown, even if the delay is the same.
    let countdown = Memo::new(move |_| {
        row.with(|row| (row.delay_seconds, row.trouble.as_ref().map(|trouble| trouble.at_ms)))
    });
    let elapsed = RwSignal::new(0_u64);
    #[cfg(feature = "hydrate")]
    {
        Effect::new(move |_| {
            countdown.track();
            elapsed.set(0);
        });
        let tick = move || {
            elapsed.try_update(|elapsed| *elapsed += 1);
        };
        if let Ok(timer) = set_interval_with_handle(tick, std::time::Duration::from_secs(1)) {
            on_cleanup(move || timer.clear());
        }
    }
    move || {
        let (seconds, _) = countdown.get();
        seconds.map(|seconds| phrases::retry_in(lang, seconds.saturating_sub(elapsed.get())))
    }
}

/// The app's problem, if it is still unresolved.
fn current_trouble(row: Memo<AppRow>) -> Memo<Option<Trouble>> {
    let now = Now::here();
    Memo::new(move |_| {
        let trouble = row.with(|row| row.trouble.clone())?;
        trouble.over_ms.is_none_or(|end_ms| now.get() < end_ms).then_some(trouble)
    })
}

/// The line below an app's name in the list. Shows the app's current problem, or `usual` if it has none.
#[component]
pub(super) fn Cause(row: Memo<AppRow>, usual: ViewFn) -> impl IntoView {
    let lang = Boot::here().lang;
    let trouble = current_trouble(row);
    move || match trouble.get() {
        None => usual.run(),
        Some(trouble) => {
            let attempt = instances::attempt(lang, trouble.attempt);
            let attempt = attempt.map(|text| view! { <span class="muted">{text}" · "</span> });
            let text = instances::trouble(lang, &trouble);
            // Show only the last line of output, which is usually the most informative.
            let output = trouble.output.as_deref().unwrap_or_default();
            let last =
                output.lines().next_back().map(|line| view! { " "<code>{line.to_owned()}</code> });
            let tooltip = [text.as_str(), output].join("\n");
            view! { <span class="sub cause" title=tooltip.trim_end().to_owned() data-testid="cause">{attempt}{text}{last}</span> }
                .into_any()
        }
    }
}

/// Shows the app's current problem at the top of its page: message, number of attempts, time, and last lines of output.
#[component]
pub(super) fn Headline(row: Memo<AppRow>) -> impl IntoView {
    let words = InstanceWords::here();
    let lang = Boot::here().lang;
    let trouble = current_trouble(row);
    let shown = move |trouble: Trouble| {
        let href = row.with(|row| urls::task(&row.id, &trouble.task));
        let attempt = instances::attempt(lang, trouble.attempt).map(|text| format!("{text} · "));
        let output = trouble.output.clone().map(|text| {
            view! { <pre class="code" aria-label=words.last_lines data-testid="output">{text}</pre> }
        });
        let log = |file: &'static str| {
            view! { <a href=urls::view(&trouble.task, file) rel="external">{file}</a> }
        };
        view! {
            <section class="banner danger trouble" data-testid="trouble">
                <Icon name="bad"/>
                <div class="grow">
                    <b>{instances::trouble(lang, &trouble)}</b>
                    <p class="row">
                        <span>{attempt}<TimeAgo at=Some(trouble.at_ms)/></span>
                        <a href=href>{words.task}</a>
                        {log("stderr")}
                        {log("stdout")}
                    </p>
                    {output}
                </div>
            </section>
        }
    };
    move || trouble.get().map(shown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_links_to_the_tab_that_explains_it() {
        assert_eq!(explaining_tab(AppStatus::Running), Tab::Instances);
        assert_eq!(explaining_tab(AppStatus::Delayed), Tab::Debug);
    }
}
