//! The "Timeline" tab of an app. The list component is also used for a group's changes.

use console_data::{AppDetail, ChangeRow, ChangeState, FailureRow, TimelineEntry};
use kit::boot::{Boot, Lang};
use kit::components::{Status, TaskStatus, TimeAgo, Tone, explained};
use kit::format;
use leptos::prelude::*;

use super::urls;
use crate::i18n::timeline::{self, TimelineWords};
use crate::i18n::{DeploymentWords, deployments};

#[component]
pub(super) fn TimelineTab(detail: Memo<AppDetail>) -> impl IntoView {
    let words = TimelineWords::here();
    let scope = Memo::new(move |_| detail.with(|detail| detail.row.id.clone()));
    let entries = Memo::new(move |_| detail.with(|detail| detail.timeline.entries.clone()));
    let problem = move || {
        let reason = detail.with(|detail| detail.timeline.problem.clone())?;
        Some(view! { <p class="banner warn" role="status">{words.history_problem}" "{reason}</p> })
    };
    view! { {problem}<Entries scope=scope entries=entries/> }
}

/// Lists the timeline entries for the app or group `scope`.
#[component]
pub(super) fn Entries(scope: Memo<String>, entries: Memo<Vec<TimelineEntry>>) -> impl IntoView {
    let words = TimelineWords::here();
    let each =
        move || entries.get().into_iter().map(|entry| (scope.get(), entry)).collect::<Vec<_>>();
    // An entry is rebuilt only when its key changes, so the key includes the entry's state. All other entries stay in
    // place, so a link in one of them does not lose the keyboard focus.
    let key = |(scope, entry): &(String, TimelineEntry)| match entry {
        TimelineEntry::Change(row) => format!("{scope} {} {:?}", row.version, row.state),
        TimelineEntry::Failure(row) => format!("{} {}", row.task, row.state),
        TimelineEntry::Move { task, .. } => task.clone(),
    };
    let item = |(scope, entry): (String, TimelineEntry)| match entry {
        TimelineEntry::Change(row) => change(&scope, &row),
        TimelineEntry::Failure(row) => failure(&scope, row),
        TimelineEntry::Move { task, host, at_ms } => moved(&scope, &task, &host, at_ms),
    };
    let none =
        move || entries.with(Vec::is_empty).then(|| view! { <p class="empty sm">{words.none}</p> });
    view! {
        <section class="panel" data-testid="timeline">
            <ol class="timeline"><For each=each key=key children=item/></ol>
            {none}
        </section>
    }
}

/// Icon, colour and text of a change's state.
pub(super) fn state_label(lang: Lang, state: ChangeState) -> (Tone, &'static str) {
    let words = TimelineWords::of(lang);
    match state {
        ChangeState::Running => (Tone::WARN, words.running),
        ChangeState::Paused => (Tone { icon: "pause", ..Tone::WARN }, words.paused),
        ChangeState::Succeeded => (Tone::OK, DeploymentWords::of(lang).succeeded),
        ChangeState::Stopped => (Tone::NEUTRAL, words.stopped),
        ChangeState::Superseded => (Tone::NEUTRAL, words.superseded),
        ChangeState::RolledBack => (Tone { icon: "rollback", ..Tone::NEUTRAL }, words.rolled_back),
        ChangeState::Failed => (Tone::DANGER, words.failed),
        ChangeState::Unknown => (Tone::NEUTRAL, DeploymentWords::of(lang).unseen),
    }
}

/// Renders a summary of a change: its outcome, its duration, the client that made it, and a link to its deployment. For
/// an automatic rollback, also shows the reason.
pub(super) fn summary(row: &ChangeRow) -> AnyView {
    let lang = Boot::here().lang;
    let (tone, word) = state_label(lang, row.state);
    let took = row.ended_ms.map(|ended| timeline::took(lang, ended.saturating_sub(row.started_ms)));
    let by = row.client.as_deref().map(|client| timeline::by(lang, client));
    let facts = took.into_iter().chain(by).collect::<Vec<_>>().join(" · ");
    let deployment = row.deployment.as_deref().map(deployment_link);
    let reason = row.reason.as_deref().map(|reason| {
        let text = timeline::rollback_reason(lang, reason);
        view! { <span class="reason" data-testid="reason">{text}</span> }
    });
    view! { <Status tone=tone word=word.to_owned()/><span class="dim">{facts}</span>{deployment}{reason} }.into_any()
}

pub(super) fn deployment_link(id: &str) -> AnyView {
    let (href, text) =
        (urls::deployment(id), deployments::title(Boot::here().lang, urls::short(id)));
    view! { <a href=href data-testid="deployment-link">{text}</a> }.into_any()
}

/// Renders a line with the app or group `id` in bold, followed by `text`.
pub(super) fn named_line(id: &str, text: String) -> AnyView {
    let id = id.to_owned();
    view! { <p class="named"><b>{id}</b>" "{text}</p> }.into_any()
}

fn change(scope: &str, row: &ChangeRow) -> AnyView {
    let lang = Boot::here().lang;
    let (href, title) =
        (urls::change(&row.version, scope), timeline::operation(lang, row.operation));
    let apps = row.apps.iter().map(|app| named_line(&app.app, deployments::change(lang, app)));
    let groups = row.groups.iter().map(|group| named_line(&group.id, timeline::group(lang, group)));
    let lines: Vec<AnyView> = apps.chain(groups).collect();
    let (at, summary, more) =
        (Some(row.started_ms), summary(row), timeline::more(lang, row.unlisted));
    view! {
        <li data-testid="change">
            <TimeAgo at=at/>
            <div>
                <p class="row"><a class="entry" href=href data-testid="open-change">{title}</a>{summary}</p>
                {lines}
                {more}
            </div>
        </li>
    }
    .into_any()
}

fn failure(app: &str, row: FailureRow) -> AnyView {
    let words = TimelineWords::here();
    let has_failed =
        matches!(format::short_state(&row.state), "FAILED" | "ERROR" | "KILLED" | "FINISHED");
    let title = if has_failed { words.instance_failed } else { words.instance_lost };
    let logs = ["stderr", "stdout"].into_iter().map(|file| {
        let href = urls::view(&row.task, file);
        // The server redirects these URLs, so the client-side router must not intercept them.
        view! { <a href=href rel="external" data-testid=file>{file}</a> }
    });
    let logs = logs.collect_view();
    let (at, href) = (Some(row.at_ms), urls::task(app, &row.task));
    let message = match (&row.cause, has_failed) {
        (None, false) => named_line(&row.host, words.agent_lost.to_owned()),
        (cause, _) => explained(cause.as_ref(), Some(row.message)),
    };
    let host = has_failed.then(|| view! { <span class="dim">{row.host}</span> });
    view! {
        <li data-testid="failure">
            <TimeAgo at=at/>
            <div>
                <p class="row"><a class="entry" href=href>{title}</a><TaskStatus state=row.state/>{host}{logs}</p>
                {message}
            </div>
        </li>
    }
    .into_any()
}

fn moved(app: &str, task: &str, host: &str, at_ms: u64) -> AnyView {
    let words = TimelineWords::here();
    let (at, href) = (Some(at_ms), urls::task(app, task));
    let reason = named_line(host, words.agent_vacated.to_owned());
    view! {
        <li data-testid="move">
            <TimeAgo at=at/>
            <div>
                <p class="row"><a class="entry" href=href>{words.instance_moved}</a></p>
                {reason}
            </div>
        </li>
    }
    .into_any()
}
