//! Placeholders and notices for data that is missing, late or outdated.

use leptos::prelude::*;

use crate::backend::ConsoleError;
use crate::boot::{Boot, ConsoleKind};
use crate::components::{Icon, PageTitle};
use crate::i18n::{AccountWords, ShellWords, phrases};

/// A table-shaped placeholder, shown while the browser loads a page's data for the first time. It appears only after a
/// short delay.
#[component]
pub fn Skeleton() -> impl IntoView {
    let words = ShellWords::here();
    view! {
        <div class="shell solo">
            <div class="main late" role="status">
                <span class="sr">{words.loading}</span>
                <section class="panel panel-body">
                    {(0..8).map(|_| view! { <p class="sk-row"><span class="sk"></span></p> }).collect_view()}
                </section>
            </div>
        </div>
    }
}

/// The reason for an error, in the page's language.
pub fn reason(error: &ConsoleError) -> String {
    let words = ShellWords::here();
    match error {
        ConsoleError::Late => words.late.to_owned(),
        ConsoleError::Offline { .. } => words.offline.to_owned(),
        ConsoleError::NotFound { what } => phrases::not_found(Boot::here().lang, what),
        other => other.to_string(),
    }
}

/// A link to the console's home page, shown on pages that have no content.
#[component]
pub fn HomeLink() -> impl IntoView {
    let words = ShellWords::here();
    let (href, label) = match Boot::here().kind {
        ConsoleKind::Cluster => ("/", words.back_to_cluster),
        ConsoleKind::Apps => ("/ui/apps", words.back_to_apps),
    };
    view! { <a class="btn" href=href data-testid="way-back">{label}</a> }
}

/// Shown in place of a page whose data failed to load. Gives the reason and says that the page will retry.
#[component]
pub fn NoData(
    /// The error from the last attempt to load the data.
    error: Signal<Option<ConsoleError>>,
) -> impl IntoView {
    let words = ShellWords::here();
    #[cfg(feature = "ssr")]
    if let Some(error) = error.get_untracked() {
        crate::components::set_response_status(&error);
    }
    let text = move || match error.get() {
        Some(ConsoleError::Forbidden { message }) => {
            view! { <p>{AccountWords::here().forbidden}</p>{super::attention::folded(message)} }
                .into_any()
        }
        error => view! { <p>{error.as_ref().map(reason)}</p> }.into_any(),
    };
    let is_transient = Memo::new(move |_| {
        error.with(|error| error.as_ref().is_some_and(ConsoleError::is_transient))
    });
    let refused = AccountWords::here().refused;
    let title = move || match error.get() {
        Some(ConsoleError::NotFound { .. }) | None => words.not_found_title,
        _ if is_transient.get() => words.no_data_title,
        _ => refused,
    };
    let home_link = move || (!is_transient.get()).then(|| view! { <HomeLink/> });
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <section class="panel empty" data-testid="error-row" role="status">
                    <h1>{title}</h1>
                    {text}
                    {home_link}
                </section>
            </main>
        </div>
    }
}

/// Warns that the data below is stale, and explains why it could not be refreshed.
#[component]
pub fn StaleNotice(
    /// The error from the last attempt to refresh the data, if it failed.
    error: Signal<Option<ConsoleError>>,
) -> impl IntoView {
    let words = ShellWords::here();
    move || {
        let text = error.with(|error| error.as_ref().map(reason))?;
        Some(view! {
            <div class="strip warn" role="status" data-testid="conn-banner">
                <Icon name="warn"/>
                <span>{text}" "{words.stale}</span>
            </div>
        })
    }
}

/// Tells the user which features are unavailable without JavaScript.
#[component]
pub(super) fn ScriptNotice() -> impl IntoView {
    let words = ShellWords::here();
    let has_script = Boot::here().has_script;
    view! {
        <noscript>
            <div class="strip">{words.no_script}</div>
        </noscript>
        {(!has_script).then(|| view! { <div class="strip" role="status" data-testid="no-bundle">{words.no_bundle}</div> })}
    }
}

/// Warns that the master cannot append to the replicated log, for example because the disk is full.
pub fn log_warning(is_disk_full: bool, problem: Option<String>) -> Option<impl IntoView> {
    let words = ShellWords::here();
    let message = match problem {
        Some(problem) => format!("{} {problem}", words.log_problem),
        None if is_disk_full => words.disk_full.to_owned(),
        None => return None,
    };
    Some(
        view! { <div class="strip warn" role="status" data-testid="disk-strip"><Icon name="warn"/><span>{message}</span></div> },
    )
}
