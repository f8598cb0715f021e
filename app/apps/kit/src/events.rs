//! The newest entries of an app's history, in two lines each.

use console_data::{AppDetail, ChangeRow, TimelineEntry};
use kit::boot::{Boot, Lang};
use kit::components::{Icon, TimeAgo, Tone};
use kit::format;
use kit::i18n::attention;
use leptos::prelude::*;

use crate::i18n::deployments;
use crate::i18n::history::{self, HistoryWords};
use crate::i18n::overview::OverviewWords;
use crate::i18n::timeline::{self, TimelineWords};
use crate::timeline::{failure_title, has_failed, state_label};
use crate::urls::{self, AppRoute, Tab};

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Event {
    /// The class and the icon.
    pub sign: (&'static str, &'static str),
    pub title: String,
    pub href: String,
    pub text: String,
    pub at_ms: u64,
}

/// The events that came with the page, newest first.
pub fn events_of(detail: Memo<AppDetail>) -> Memo<Vec<Event>> {
    let lang = Boot::here().lang;
    Memo::new(move |_| {
        detail.with(|it| it.timeline.entries.iter().map(|entry| event(lang, it, entry)).collect())
    })
}

pub fn panel(detail: Memo<AppDetail>) -> AnyView {
    let (lang, events) = (Boot::here().lang, events_of(detail));
    let item = |Event { sign: (class, icon), title, href, text, at_ms }| {
        let full = text.clone();
        view! { <li class=class><Icon name=icon/><a href=href>{title}</a><TimeAgo at=Some(at_ms)/><p title=full>{text}</p></li> }
    };
    let all = move || detail.with(|detail| history_of(detail, ""));
    view! {
        <section class="panel" data-testid="events">
            <div class="panel-head"><h2>{OverviewWords::of(lang).events}</h2><span class="grow"></span><a href=all>{HistoryWords::of(lang).title}</a></div>
            <ol class="tl"><For each=move || events.get() key=Event::clone children=item/></ol>
        </section>
    }
    .into_any()
}

fn history_of(detail: &AppDetail, search: &str) -> String {
    let (id, tab) = (detail.row.id.clone(), Tab::History);
    if detail.is_group {
        return AppRoute { id, tab, task: None }.of_group(search);
    }
    urls::tab(&id, tab) + search
}

fn event(lang: Lang, detail: &AppDetail, entry: &TimelineEntry) -> Event {
    let app = &*detail.row.id;
    let in_history = || history_of(detail, &format!("?before={}", entry.at_ms() + 1));
    // In the events of a group, the app that each is about.
    let member = match entry {
        TimelineEntry::Failure(row) => Some(&*row.app),
        TimelineEntry::Move(row) => Some(&*row.app),
        TimelineEntry::Scaling { app, .. } => Some(&**app),
        _ => None,
    };
    let member = member.filter(|it| name_within(app, it).is_some());
    let (tone, title, href, mut parts) = match entry {
        TimelineEntry::Change(row) => {
            let title = timeline::operation(lang, row.operation).to_owned();
            (
                state_label(lang, row.state).0,
                title,
                urls::change(&row.version, app),
                change(lang, app, row),
            )
        }
        TimelineEntry::Failure(row) => {
            let cause = match &row.cause {
                Some(cause) => attention::brief(lang, cause),
                None if has_failed(row) => row.message.clone(),
                None => history::lost(lang, &row.host),
            };
            let replaced = row.replaced_on.as_deref().map(|host| history::replaced(lang, host));
            let replaced = replaced.map(|it| it.trim_end_matches(['.', '。']).to_owned());
            let parts =
                [cause].into_iter().chain(replaced).chain([format::task_tag(&row.task)]).collect();
            (
                Tone::DANGER,
                failure_title(row).to_owned(),
                urls::task(member.unwrap_or(app), &row.task),
                parts,
            )
        }
        TimelineEntry::Move(row) => {
            let text = history::moved(lang, &row.host, row.replaced_on.as_deref());
            let title = TimelineWords::of(lang).instance_moved.to_owned();
            (
                Tone { icon: "wrench", ..Tone::NEUTRAL },
                title,
                urls::task(member.unwrap_or(app), &row.task),
                vec![text],
            )
        }
        TimelineEntry::Scaling { step, .. } => (
            Tone { icon: "scale", ..Tone::NEUTRAL },
            wording::scaling::step(lang, step.from, step.to),
            in_history(),
            vec![wording::scaling::reason(lang, step)],
        ),
        TimelineEntry::Version { version, .. } => (
            Tone::NEUTRAL,
            HistoryWords::of(lang).version.to_owned(),
            in_history(),
            vec![version.clone()],
        ),
        TimelineEntry::Request(request) => {
            (Tone::NEUTRAL, history::request(lang, request), in_history(), Vec::new())
        }
    };
    parts.splice(..0, member.and_then(|it| name_within(app, it)).map(str::to_owned));
    Event {
        sign: (tone.class, tone.icon),
        title,
        href,
        text: parts.join(" · "),
        at_ms: entry.at_ms(),
    }
}

fn name_within<'a>(group: &str, id: &'a str) -> Option<&'a str> {
    id.strip_prefix(group)?.strip_prefix('/')
}

fn change(lang: Lang, scope: &str, row: &ChangeRow) -> Vec<String> {
    let state = state_label(lang, row.state).1.to_owned();
    let by = row.client.as_deref().map(|client| timeline::by(lang, client));
    let fields =
        row.apps.iter().filter(|app| !app.fields.is_empty()).map(|app| {
            match name_within(scope, &app.app) {
                Some(name) => format!("{name}: {}", deployments::change(lang, app)),
                None => deployments::change(lang, app),
            }
        });
    [state].into_iter().chain(fields).chain(by).collect()
}
