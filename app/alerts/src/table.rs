//! The list of alerts: what, when, and who was told.

use console_data::alerts::Period;
use kit::components::{Icon, severity_class};
use kit::i18n::ShellWords;
use kit::say;
use leptos::prelude::*;
use wire::alerts::Alert;
use wire::attention::Severity;
use wording::{alerts, attention};

use crate::clock::Clock;
use crate::i18n::{self, AlertWords};
use crate::page::Page;

pub(crate) fn panel(page: Page) -> AnyView {
    let (words, title) = (AlertWords::here(), ShellWords::here().alerts);
    let (rows, period) =
        (page.live.pick(|it| it.list.alerts.clone()), page.live.pick(|it| it.period));
    let ids = move || rows.with(|all| all.iter().map(|it| it.id).collect::<Vec<_>>());
    let children = move |id: u64| {
        let cells = move || {
            let alert = rows.with(|all| all.iter().find(|it| it.id == id).cloned())?;
            Some(cells(page, period.get(), &alert))
        };
        let is_shown = move || page.query.with(|it| it.alert == id.to_string());
        view! { <tr data-testid="row" data-key=id.to_string() class:shown=is_shown>{cells}</tr> }
    };
    let ticks = move || {
        let [start, middle] = page.clock.get().ticks(period.get());
        vec![start, middle, words.now.to_owned()]
            .into_iter()
            .map(|it| view! { <span>{it}</span> })
            .collect_view()
    };
    let empty = move || {
        let month = (period.get() != Period::Month).then(|| {
            let href = page.href(|it| (it.period, it.cursor) = (Period::Month, String::new()));
            view! { <a class="btn" href=href>{words.see_month}</a> }
        });
        rows.with(Vec::is_empty).then(|| {
            view! { <div class="empty" data-testid="empty"><h2>{words.none}</h2><p>{words.none_text}</p>{month}</div> }.into_any()
        })
    };
    view! {
        <section class="panel" aria-label=title>
            <div class="scroll">
                <table class="tbl to-cards" data-testid="table-alerts">
                    <thead>
                        <tr>
                            <th scope="col">{words.what}</th>
                            <th scope="col">{words.when}</th>
                            <th scope="col" class="bars"><span class="hours">{ticks}</span></th>
                            <th scope="col">{words.sent_to}</th>
                        </tr>
                    </thead>
                    <tbody><For each=ids key=|id| *id children=children/></tbody>
                </table>
            </div>
            {empty}
            {foot(page)}
        </section>
    }
    .into_any()
}

fn foot(page: Page) -> AnyView {
    let words = AlertWords::here();
    let (next, problem) =
        (page.live.pick(|it| it.list.next.clone()), page.live.pick(|it| it.list.problem.clone()));
    let link = move |text: &'static str, cursor: String| {
        view! { <a class="btn sm" href=page.href(|it| it.cursor = cursor)>{text}</a> }.into_any()
    };
    let links = move || {
        let is_later = page.query.with(|it| !it.cursor.is_empty());
        let first = is_later.then(|| link(words.first_page, String::new()));
        first.into_iter().chain(next.get().map(|it| link(words.next_page, it))).collect_view()
    };
    let note = move || {
        let Clock { lang, zone, .. } = page.clock.get();
        let problem = problem.get().map(|it| format!(" {} {it}", words.incomplete));
        say!(lang, "Times are in {zone}.", "时区：{zone}。") + &problem.unwrap_or_default()
    };
    view! { <div class="panel-foot"><span class="grow">{note}</span>{links}</div> }.into_any()
}

/// The class and the icon of an alert's state.
pub(crate) fn look(alert: &Alert) -> (&'static str, &'static str) {
    let icon = match alert.concern.severity {
        _ if alert.ended_ms.is_some() => return ("is-ok", "ok"),
        Severity::Critical => "bad",
        Severity::Warning => "warn",
        Severity::Notice => "half",
    };
    (severity_class(alert.concern.severity), icon)
}

/// The rest of the headline, after the name of the subject.
pub(crate) fn predicate(clock: Clock, alert: &Alert) -> String {
    let name = attention::subject(clock.lang, &alert.concern.subject);
    let headline = alerts::headline(clock.lang, alert, clock.now_ms);
    headline.trim_prefix(&name).to_owned()
}

fn cells(page: Page, period: Period, alert: &Alert) -> AnyView {
    let (words, clock, (class, icon)) = (AlertWords::here(), page.clock.get(), look(alert));
    let (lang, (from, width)) = (clock.lang, clock.bar(period, alert));
    let state = format!("{} ", alerts::state(lang, alert));
    let href = page.href(|it| it.alert = alert.id.to_string());
    let (told, is_quiet) = told(clock, alert);
    view! {
        <td class="head">
            <div class="case">
                <span class=class><Icon name=icon/><span class="sr">{state}</span></span>
                <div>
                    <a href=href data-testid="open-case"><b>{attention::subject(lang, &alert.concern.subject)}</b>{predicate(clock, alert)}</a>
                    <span class="sub">{gist(clock, alert)}</span>
                </div>
            </div>
        </td>
        <td data-l=words.when class="nowrap">{clock.when(alert)}</td>
        <td class="bars"><span class="spans" aria-hidden="true"><i class=class style=format!("--from:{from};--v:{width}")></i></span></td>
        <td data-l=words.sent_to class:muted=is_quiet>{told}</td>
    }
    .into_any()
}

/// The line below the headline: the count, and then the effects, the last line of output, or the evidence.
fn gist(clock: Clock, alert: &Alert) -> String {
    let output = alert.concern.task.as_ref().and_then(|it| it.output.as_deref());
    let effect = alerts::effects(clock.lang, alert, clock.now_ms).into_iter().next();
    let last = output.and_then(|it| it.lines().rfind(|line| !line.trim().is_empty()));
    let detail = effect.or(last.map(str::to_owned)).unwrap_or_else(|| evidence(clock, alert));
    let times = alerts::times(clock.lang, alert).map(|it| it + " ").unwrap_or_default();
    times + &console_data::shortened(&detail)
}

/// The evidence as it was last seen. An alert that is over announces no next attempt.
pub(crate) fn evidence(clock: Clock, alert: &Alert) -> String {
    let mut concern = alert.concern.clone();
    if let Some(task) = concern.task.as_mut().filter(|_| alert.ended_ms.is_some()) {
        task.next_attempt_ms = None;
    }
    // The page's clock moves in steps, and may be behind what the server has just reported.
    let now_ms = clock.now_ms.max(concern.since_ms.unwrap_or(0));
    attention::evidence(clock.lang, &concern, alert.ended_ms.map_or(now_ms, |_| alert.opened_ms))
}

/// The text of "Sent to", and whether it says that nobody hears of the alert.
fn told(clock: Clock, alert: &Alert) -> (String, bool) {
    let mut names = Vec::from_iter(alert.sent.iter().map(|it| it.receiver.clone()));
    names.sort();
    names.dedup();
    match alert.muted_until_ms {
        Some(until) if alert.ended_ms.is_none() || names.is_empty() => {
            (i18n::muted_until(clock.lang, &clock.at(until)), true)
        }
        _ if names.is_empty() => (AlertWords::of(clock.lang).nobody.to_owned(), true),
        _ => (i18n::listed(clock.lang, &names), false),
    }
}

#[cfg(test)]
mod tests {
    use wire::alerts::Sent;
    use wire::attention::Witness;

    use super::*;
    use crate::clock::tests::{CLOCK, HOUR, NOW, alert};

    #[test]
    fn a_mute_is_named_in_place_of_the_receivers_until_the_alert_is_over() {
        let mut alert = alert(NOW - HOUR, None);
        assert_eq!(told(CLOCK(), &alert).0, "Nobody");
        alert.sent = Vec::from(["On call", "Shop"].map(|it| Sent {
            receiver: it.to_owned(),
            at_ms: NOW,
            severity: Severity::Critical,
            is_over: false,
        }));
        alert.muted_until_ms = Some(NOW + 4 * HOUR);
        assert_eq!(told(CLOCK(), &alert), ("Muted until 18:00".to_owned(), true));
        alert.ended_ms = Some(NOW);
        assert_eq!(told(CLOCK(), &alert), ("On call, Shop".to_owned(), false));
    }

    #[test]
    fn a_row_has_the_count_and_the_last_line_and_no_next_attempt_once_it_is_over() {
        let mut alert = Alert { count: 4, ..alert(NOW - HOUR, None) };
        let (id, host, output) = ("t".to_owned(), "n1".to_owned(), Some("one\ntwo\n\n".to_owned()));
        let next_attempt_ms = Some(NOW + 40_000);
        alert.concern.task = Some(Witness { id, host, attempt: 4, next_attempt_ms, output });
        assert_eq!(gist(CLOCK(), &alert), "4 times. two");
        assert!(evidence(CLOCK(), &alert).contains("40 s"));
        alert.ended_ms = Some(NOW);
        assert!(!evidence(CLOCK(), &alert).to_lowercase().contains("next"));
    }
}
