//! Renders an app's status, in the list and on its page, and the line in the list that says what is wrong with it.

use console_data::{AppRow, AppStatus};
use kit::boot::Boot;
use kit::components::{Status, severity_class};
use kit::i18n::attention;
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::app_status::{app_status_label, tone_of_app};
use crate::i18n::AppWords;
use crate::i18n::phrases;
use crate::urls::{self, Tab};

/// The tab of the app's page that explains why the app has this status.
fn explaining_tab(status: AppStatus) -> Tab {
    match status {
        AppStatus::Delayed | AppStatus::Waiting => Tab::Debug,
        AppStatus::Running
        | AppStatus::Deploying
        | AppStatus::Suspended
        | AppStatus::Asleep
        | AppStatus::Ended
        | AppStatus::Unscheduled => Tab::Overview,
    }
}

/// The status, with a link to its explanation if there is one.
#[component]
pub fn AppState(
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
    let activity = Memo::new(move |_| row.with(|row| row.activity));
    let note = move || match status.get() {
        // Omit the link if the user is already on the page that explains the status.
        AppStatus::Waiting if path.with(|path| *path == href()) => ().into_any(),
        AppStatus::Waiting => {
            view! { <span class="sub ind"><a href=href>{words.why_waiting}</a></span> }.into_any()
        }
        AppStatus::Delayed => view! { <span class="sub ind"><RetryIn row=row/></span> }.into_any(),
        AppStatus::Asleep => {
            view! { <span class="sub ind">{words.until_request}</span> }.into_any()
        }
        AppStatus::Deploying => {
            let text = move || activity.get().map(|activity| phrases::activity(lang, activity));
            view! { <span class="sub ind">{text}</span> }.into_any()
        }
        AppStatus::Running | AppStatus::Suspended | AppStatus::Ended | AppStatus::Unscheduled => {
            ().into_any()
        }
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

/// "Next attempt in 24 s", counted down in the browser.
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

/// The line below an app's name in the list. Shows what is wrong with the app, or `usual` if nothing is.
#[component]
pub fn Cause(row: Memo<AppRow>, usual: ViewFn) -> impl IntoView {
    let lang = Boot::here().lang;
    let concern = Memo::new(move |_| row.with(|row| row.concern.clone()));
    move || match concern.get() {
        None => usual.run(),
        Some(concern) => {
            let text = attention::brief(lang, &concern.cause);
            // Show only the last line of output, which is usually the most informative.
            let output = concern.task.and_then(|task| task.output).unwrap_or_default();
            let last =
                output.lines().next_back().map(|line| view! { " "<code>{line.to_owned()}</code> });
            let tooltip = [text.as_str(), &output].join("\n");
            let class = format!("sub cause {}", severity_class(concern.severity));
            view! { <span class=class title=tooltip.trim_end().to_owned() data-testid="cause">{text}{last}</span> }
                .into_any()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_links_to_the_tab_that_explains_it() {
        assert_eq!(explaining_tab(AppStatus::Running), Tab::Overview);
        assert_eq!(explaining_tab(AppStatus::Delayed), Tab::Debug);
    }
}
