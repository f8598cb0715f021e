//! The entries of a history.

use console_data::{ChangeRow, ChangeState, FailureRow, MoveRow, TimelineEntry};
use kit::boot::{Boot, Lang};
use kit::components::{Modal, Status, TaskStatus, TimeAgo, Tone, explained};
use kit::format;
use leptos::prelude::*;
use wire::audit::{Entry, Outcome};
use wire::scaling::Step;
use wording::scaling;

use crate::i18n::DeploymentWords;
use crate::i18n::deployments;
use crate::i18n::history::{self, HistoryWords};
use crate::i18n::timeline::{self, TimelineWords};
use crate::urls;

/// Lists the entries for the app or group `scope`.
#[component]
pub fn Entries(
    scope: Memo<String>,
    entries: Memo<Vec<TimelineEntry>>,
    versions: Signal<Vec<String>>,
) -> impl IntoView {
    let each =
        move || entries.get().into_iter().map(|entry| (scope.get(), entry)).collect::<Vec<_>>();
    // An entry is rebuilt only when its key changes, so the key includes the entry's state. All other entries stay in
    // place, so a link in one of them does not lose the keyboard focus.
    let key = |(scope, entry): &(String, TimelineEntry)| match entry {
        TimelineEntry::Change(row) => {
            format!("{scope} {} {} {}", row.version, row.state as u8, row.is_archived)
        }
        TimelineEntry::Failure(row) => {
            format!("{scope} {} {} {:?}", row.task, row.state, row.replaced_on)
        }
        TimelineEntry::Move(row) => format!("{scope} {} {:?}", row.task, row.replaced_on),
        TimelineEntry::Scaling { app, step } => format!("{scope} {app} {} {}", step.at_ms, step.to),
        TimelineEntry::Version { version, .. } => version.clone(),
        TimelineEntry::Request(request) => request.id.clone(),
    };
    let item = move |(scope, entry): (String, TimelineEntry)| {
        let at = Some(entry.at_ms());
        let (hook, content, version) = match entry {
            TimelineEntry::Change(row) => ("change", change(&scope, &row), Some(row.version)),
            TimelineEntry::Failure(row) => ("failure", failure(&scope, row), None),
            TimelineEntry::Move(row) => ("move", moved(&scope, &row), None),
            TimelineEntry::Scaling { app, step } => ("scaling", scaled(&scope, &app, &step), None),
            TimelineEntry::Version { version, .. } => {
                ("version", stored(version.clone()), Some(version))
            }
            TimelineEntry::Request(entry) => ("request", request(entry), None),
        };
        let buttons = version.map(|version| version_buttons(version, versions));
        view! { <li data-testid=hook><TimeAgo at=at/><div>{content}</div>{buttons}</li> }
    };
    view! { <ol class="timeline"><For each=each key=key children=item/></ol> }
}

fn version_buttons(version: String, versions: Signal<Vec<String>>) -> AnyView {
    let (words, modal, version) = (HistoryWords::here(), Modal::here(), StoredValue::new(version));
    let is_offered =
        Memo::new(move |_| versions.with(|all| version.with_value(|it| all.contains(it))));
    let href =
        move |kind: &'static str| move || version.with_value(|it| modal.href_of_version(kind, it));
    (move || {
        is_offered.get().then(|| view! {
            <p class="row">
                <a class="btn sm" href=href("apply") data-noscroll="" data-testid="btn-apply-version">{words.apply}</a>
                <a class="btn sm" href=href("edit") data-noscroll="" data-testid="btn-edit-version">{words.edit}</a>
            </p>
        })
    })
    .into_any()
}

/// Icon, colour and text of a change's state.
pub fn state_label(lang: Lang, state: ChangeState) -> (Tone, &'static str) {
    let words = TimelineWords::of(lang);
    match state {
        ChangeState::Running => (Tone::WARN, words.running),
        ChangeState::Paused => (Tone { icon: "pause", ..Tone::WARN }, words.paused),
        ChangeState::Succeeded => (Tone::OK, DeploymentWords::of(lang).succeeded),
        ChangeState::Crashing => (Tone::DANGER, words.crashing),
        ChangeState::Stopped => (Tone::NEUTRAL, words.stopped),
        ChangeState::Superseded => (Tone::NEUTRAL, words.superseded),
        ChangeState::RolledBack => (Tone { icon: "rollback", ..Tone::NEUTRAL }, words.rolled_back),
        ChangeState::Failed => (Tone::DANGER, words.failed),
        ChangeState::Unknown => (Tone::NEUTRAL, DeploymentWords::of(lang).unseen),
    }
}

/// Renders a summary of a change: its outcome, its duration, the client that made it, and a link to its deployment. For
/// an automatic rollback, also shows the reason.
pub fn summary(row: &ChangeRow) -> AnyView {
    let lang = Boot::here().lang;
    let (tone, word) = state_label(lang, row.state);
    let took = row.ended_ms.map(|ended| timeline::took(lang, ended.saturating_sub(row.started_ms)));
    let by = row.client.as_deref().map(|client| timeline::by(lang, client));
    let facts = took.into_iter().chain(by).collect::<Vec<_>>().join(" · ");
    let deployment = row.deployment.as_deref().map(deployment_link);
    let reason = row.reason.as_deref().map(|reason| {
        let text = timeline::rollback_reason(lang, reason, row.reason_zh.as_deref());
        view! { <span class="reason" data-testid="reason">{text}</span> }
    });
    view! { <Status tone=tone word=word.to_owned()/><span class="dim">{facts}</span>{deployment}{reason} }.into_any()
}

pub fn deployment_link(id: &str) -> AnyView {
    let (href, text) =
        (urls::deployment(id), deployments::title(Boot::here().lang, urls::short(id)));
    view! { <a href=href data-testid="deployment-link">{text}</a> }.into_any()
}

/// Renders a line with the app or group `id` in bold, followed by `text`.
pub fn named_line(id: &str, text: String) -> AnyView {
    let id = id.to_owned();
    view! { <p class="named"><b>{id}</b>" "{text}</p> }.into_any()
}

fn change(scope: &str, row: &ChangeRow) -> AnyView {
    let lang = Boot::here().lang;
    let href = match row.deployment.as_deref().filter(|_| row.is_archived) {
        Some(deployment) => urls::deployment(deployment),
        None => urls::change(&row.version, scope),
    };
    let title = timeline::operation(lang, row.operation);
    let apps = row.apps.iter().map(|app| named_line(&app.app, deployments::change(lang, app)));
    let groups = row.groups.iter().map(|group| named_line(&group.id, timeline::group(lang, group)));
    let lines: Vec<AnyView> = apps.chain(groups).collect();
    let (summary, more) = (summary(row), timeline::more(lang, row.unlisted));
    view! { <p class="row"><a class="entry" href=href data-testid="open-change">{title}</a>{summary}</p>{lines}{more} }.into_any()
}

/// Whether the task ended by itself, and was not lost with its agent.
pub fn has_failed(row: &FailureRow) -> bool {
    matches!(format::short_state(&row.state), "FAILED" | "ERROR" | "KILLED" | "FINISHED")
}

pub fn failure_title(row: &FailureRow) -> &'static str {
    let words = TimelineWords::here();
    match format::short_state(&row.state) {
        "FINISHED" => words.instance_ended,
        _ if has_failed(row) => words.instance_failed,
        _ => words.instance_lost,
    }
}

/// A link to the app, unless the history is its own.
fn app_link(scope: &str, app: &str) -> Option<AnyView> {
    (scope != app).then(|| view! { <a href=urls::app(app)>{app.to_owned()}</a> }.into_any())
}

fn failure(scope: &str, row: FailureRow) -> AnyView {
    let (lang, title, has_failed) = (Boot::here().lang, failure_title(&row), has_failed(&row));
    let logs = ["stderr", "stdout"].into_iter().map(|file| {
        let href = urls::view(&row.task, file);
        // The server redirects these URLs, so the client-side router must not intercept them.
        view! { <a href=href rel="external" data-testid=file>{file}</a> }
    });
    let logs = logs.collect_view();
    let (href, app) = (urls::task(&row.app, &row.task), app_link(scope, &row.app));
    let message = match (&row.cause, has_failed) {
        (None, false) => explained(None, Some(history::lost(lang, &row.host))),
        (cause, _) => explained(cause.as_ref(), Some(row.message)),
    };
    let replaced = explained(None, row.replaced_on.map(|host| history::replaced(lang, &host)));
    let host = has_failed.then(|| view! { <span class="dim">{row.host}</span> });
    view! {
        <p class="row"><a class="entry" href=href>{title}</a>{app}<TaskStatus state=row.state/>{host}{logs}</p>
        {message}{replaced}
    }
    .into_any()
}

fn moved(scope: &str, row: &MoveRow) -> AnyView {
    let (href, app) = (urls::task(&row.app, &row.task), app_link(scope, &row.app));
    let text = history::moved(Boot::here().lang, &row.host, row.replaced_on.as_deref());
    view! {
        <p class="row"><a class="entry" href=href>{TimelineWords::here().instance_moved}</a>{app}</p>
        <p class="named">{text}</p>
    }
    .into_any()
}

fn scaled(scope: &str, app: &str, step: &Step) -> AnyView {
    let (lang, app) = (Boot::here().lang, app_link(scope, app));
    view! {
        <p class="row"><span class="entry">{scaling::step(lang, step.from, step.to)}</span>{app}</p>
        <p class="named">{scaling::reason(lang, step)}</p>
    }
    .into_any()
}

fn stored(version: String) -> AnyView {
    view! { <p class="row"><span class="entry">{HistoryWords::here().version}</span><span class="mono dim">{version}</span></p> }.into_any()
}

fn request(entry: Entry) -> AnyView {
    let lang = Boot::here().lang;
    let tone = match entry.outcome {
        Outcome::Done => Tone::OK,
        Outcome::Refused | Outcome::Failed => Tone::DANGER,
        Outcome::Unknown => Tone::NEUTRAL,
    };
    let (title, word) = (history::request(lang, &entry), history::outcome(lang, entry.outcome));
    let client = match (entry.user, entry.client_ip) {
        (Some(user), Some(ip)) => Some(format!("{user} ({ip})")),
        (user, ip) => user.or(ip),
    };
    let by = client.map(|client| timeline::by(lang, &client));
    let ids: Vec<String> = entry.subjects.into_iter().filter(|it| it.starts_with('/')).collect();
    view! {
        <p class="row"><span class="entry">{title}</span><Status tone=tone word=word/><span class="dim">{by}</span></p>
        {named_line(&deployments::names(lang, &ids), String::new())}
    }
    .into_any()
}
