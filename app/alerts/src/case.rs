//! One alert in full. It stands above the list, because the link in a message has to show it without scrolling.

use console_data::alerts::Case;
use console_data::{UsePeriod, escape};
use kit::boot::Boot;
use kit::components::{Command, Icon, explained, fix_button, focus_on};
use kit::i18n::ShellWords;
use kit::i18n::attention::AttentionWords;
use kit::link::Link;
use kit::{format, say, viewer};
use leptos::prelude::*;
use wire::alerts::Alert;
use wire::attention::{Fix, Subject};
use wording::{alerts, attention};

use crate::clock::Clock;
use crate::i18n::{self, AlertWords};
use crate::page::Page;
use crate::{mutes, table};

/// The logs are opened this far before and after an alert.
const MARGIN_MS: u64 = 300_000;
/// A machine can have hundreds of apps. So many are named.
const MAX_EFFECTS: usize = 50;

pub(crate) fn panel(page: Page) -> AnyView {
    let case = page.live.pick(|it| it.case.clone());
    let id = page.live.pick(|it| it.case.alert.as_ref().map(|it| it.id));
    Effect::new(move |before: Option<()>| {
        if id.get().is_some() && before.is_some() {
            focus_on("#case");
        }
    });
    let view = move || {
        match case.get() {
        Case { alert: Some(alert), machine, .. } => Some(shown(page, &alert, machine.as_ref())),
        Case { is_missing, .. } => is_missing.then(|| {
            view! { <p class="banner warn" data-testid="no-case"><Icon name="warn"/><span>{AlertWords::here().missing}</span></p> }.into_any()
        }),
    }
    };
    view.into_any()
}

fn shown(page: Page, alert: &Alert, machine: Option<&Alert>) -> AnyView {
    let (words, clock, (class, icon)) = (AlertWords::here(), page.clock.get(), table::look(alert));
    let (lang, concern) = (clock.lang, &alert.concern);
    let name = attention::subject(lang, &concern.subject);
    let name = match Link::of_subject(&Boot::here(), &concern.subject) {
        Some(link) => anchor("", link, name),
        None => name.into_any(),
    };
    let steps = steps(clock, alert, machine).into_iter().map(|it| step(page, clock, it));
    let output = concern.task.as_ref().and_then(|it| it.output.clone()).map(|text| {
        view! {
            <pre class="code" tabindex="0" role="group" aria-label=AttentionWords::here().last_lines data-testid="output">{text}</pre>
            <div class="panel-foot">{words.kept}</div>
        }
    });
    let raw = concern.raw.clone().map(|raw| explained(Some(&concern.cause), Some(raw)));
    let muted = alert.muted_until_ms.map(|it| i18n::muted_until(lang, &clock.at(it)));
    let untold = muted.or_else(|| alert.sent.is_empty().then(|| words.untold.to_owned()));
    view! {
        <section class="panel" id="case" tabindex="-1" aria-labelledby="case-title" data-testid="case">
            <div class="panel-head">
                <h2 id="case-title">{name}{table::predicate(clock, alert)}</h2>
                <span class=class.replace("is-", "badge ")><Icon name=icon/>{alerts::state(lang, alert)}</span>
                <a class="btn quiet icon sm" href=page.href(|it| it.alert.clear()) aria-label=ShellWords::here().close aria-keyshortcuts="Escape"><Icon name="x"/></a>
            </div>
            <div class="row panel-body">{actions(clock, alert)}</div>
            <ol class="tl">{steps.collect_view()}</ol>
            <div class="panel-body notes">{effects(clock, alert)}{raw}{untold.map(|it| view! { <p class="muted">{it}</p> })}</div>
            {output}
        </section>
    }
    .into_any()
}

fn anchor(class: &'static str, link: Link, text: String) -> AnyView {
    view! { <a class=class href=link.href rel=link.rel>{text}</a> }.into_any()
}

/// The fixes while it is open, and the ways to what happened at that time.
fn actions(clock: Clock, alert: &Alert) -> Vec<AnyView> {
    let (lang, subject, time) = (clock.lang, &alert.concern.subject, clock.at(alert.opened_ms));
    let (mut all, mut commands) = (Vec::new(), Vec::new());
    if alert.ended_ms.is_none() {
        for fix in &alert.concern.fixes {
            let is_run = matches!(fix, Fix::Run { .. }) && viewer::may_operate();
            let command = || view! { <Command text=attention::label(lang, fix)/> }.into_any();
            commands.extend(is_run.then(command));
            all.extend(fix_button(
                subject,
                fix,
                if all.is_empty() { "btn sm primary" } else { "btn sm" },
            ));
        }
        all.extend(mutes::opener(Some(alert)));
    }
    let link = |rest: Option<String>, text| {
        let link = Link::of_subject(&Boot::here(), subject)?;
        Some(anchor("btn sm", Link { href: link.href + &rest?, ..link }, text))
    };
    all.extend(link(logs_then(alert), say!(lang, "Logs at {time}", "{time} 的日志")));
    all.extend(link(use_then(clock, alert), say!(lang, "Use at {time}", "{time} 的用量")));
    all.extend(commands);
    all
}

/// What follows the address of an app to show its lines around the start of the alert.
fn logs_then(alert: &Alert) -> Option<String> {
    let around = [alert.opened_ms.saturating_sub(MARGIN_MS), alert.opened_ms + MARGIN_MS];
    let [since, until] = around.map(|it| escape(&format::iso(it)));
    matches!(alert.concern.subject, Subject::App { .. })
        .then(|| format!("/-/logs?since={since}&until={until}"))
}

/// The same for the shortest charts that still reach back to it.
fn use_then(clock: Clock, alert: &Alert) -> Option<String> {
    let age = clock.now_ms.saturating_sub(alert.opened_ms) + MARGIN_MS;
    let period = UsePeriod::ALL.into_iter().find(|it| it.step_ms() * it.steps() >= age)?;
    matches!(alert.concern.subject, Subject::App { .. } | Subject::Agent { .. })
        .then(|| format!("?use={}", period.name()))
}

fn effects(clock: Clock, alert: &Alert) -> Option<AnyView> {
    let mut all = Vec::from_iter(&alert.effects);
    all.sort_by_key(|it| (it.cause.is_none(), it.is_over));
    let rest = all.len().checked_sub(MAX_EFFECTS).filter(|it| *it > 0);
    let named = all.iter().take(MAX_EFFECTS).map(|it| {
        let text = alerts::effect(clock.lang, it, clock.now_ms);
        match Link::of_subject(&Boot::here(), &it.subject) {
            Some(link) => anchor("", link, text),
            None => text.into_any(),
        }
    });
    let items = named.chain(rest.map(|it| attention::more(clock.lang, it).into_any()));
    let items = items.map(|it| view! { <li>{it}</li> }).collect_view();
    (!all.is_empty()).then(|| {
        view! { <h3>{AlertWords::here().effects}</h3><ul data-testid="effects">{items}</ul> }
            .into_any()
    })
}

/// An entry of the course of an alert.
#[derive(Debug)]
struct Step {
    at_ms: u64,
    icon: &'static str,
    title: String,
    detail: String,
    /// The other alert that it tells of.
    other: Option<u64>,
}

fn steps(clock: Clock, alert: &Alert, machine: Option<&Alert>) -> Vec<Step> {
    let (lang, words) = (clock.lang, AlertWords::of(clock.lang));
    let plain =
        |at_ms, icon, title| Step { at_ms, icon, title, detail: String::new(), other: None };
    let times = alerts::times(lang, alert).map(|it| it + " ").unwrap_or_default();
    let detail = times + &table::evidence(clock, alert);
    let mut all = vec![Step { detail, ..plain(alert.opened_ms, "bad", words.began.to_owned()) }];
    all.extend(alert.ended_ms.map(|at| plain(at, "ok", words.ended.to_owned())));
    all.extend(alert.sent.iter().map(|sent| {
        let name = &sent.receiver;
        let title = if sent.is_over {
            say!(lang, "{name} was told that it is over", "已通知 {name}：已恢复")
        } else {
            say!(lang, "{name} was told", "已通知 {name}")
        };
        plain(sent.at_ms, "bell", title)
    }));
    all.sort_by_key(|it| it.at_ms);
    // A machine is given up only after a silence, so its alert may be the younger one.
    let before = machine.map(|it| {
        let what = alerts::headline(lang, it, clock.now_ms);
        let title = say!(lang, "Just before: {what}", "此前不久：{what}");
        let detail = alerts::effects(lang, it, clock.now_ms).join(" ");
        let at_ms = it.concern.since_ms.unwrap_or(u64::MAX).min(it.opened_ms);
        Step { detail, other: Some(it.id), ..plain(at_ms, "unlink", title) }
    });
    before.into_iter().chain(all).collect()
}

fn step(page: Page, clock: Clock, Step { at_ms, icon, title, detail, other }: Step) -> AnyView {
    let title = match other.map(|id| page.href(|it| it.alert = id.to_string())) {
        Some(href) => anchor("", Link { href, rel: None }, title),
        None => title.into_any(),
    };
    let detail = (!detail.is_empty()).then(|| view! { <p>{detail}</p> });
    view! { <li data-step=icon><Icon name=icon/><span>{title}</span><span class="muted nowrap">{clock.exactly(at_ms)}</span>{detail}</li> }.into_any()
}

#[cfg(test)]
mod tests {
    use wire::alerts::Sent;
    use wire::attention::{Cause, Severity};

    use super::*;
    use crate::clock::tests::{CLOCK, HOUR, NOW, alert};

    #[test]
    fn the_course_begins_with_the_lost_machine_and_goes_on_by_time() {
        let mut crash = alert(NOW - HOUR, Some(NOW - 60_000));
        let sent = |name: &str, at_ms, is_over| Sent {
            receiver: name.to_owned(),
            at_ms,
            severity: Severity::Critical,
            is_over,
        };
        crash.sent = vec![sent("Shop", NOW, true), sent("On call", NOW - HOUR / 2, false)];
        let mut lost = alert(NOW - HOUR + 9_000, None);
        lost.concern.subject =
            Subject::Agent { id: "S1".to_owned(), host: "node-2".to_owned(), name: None };
        lost.concern.cause = Cause::AgentLost { tasks: 1, apps: Vec::new() };
        let titles =
            Vec::from_iter(steps(CLOCK(), &crash, Some(&lost)).into_iter().map(|it| it.title));
        assert!(titles[0].starts_with("Just before: Agent node-2 "), "{titles:?}");
        assert_eq!(
            titles[1..],
            ["It began", "On call was told", "It was over", "Shop was told that it is over"]
        );
    }

    #[test]
    fn the_links_reach_back_to_the_start_or_are_left_out() {
        let charts = |hours| use_then(CLOCK(), &alert(NOW - hours * HOUR, None));
        let found = [0, 1, 30, 200].map(|it| charts(it).unwrap_or_default());
        assert_eq!(found, ["?use=hour", "?use=day", "?use=week", ""]);
        let logs = console_data::unescape(&logs_then(&alert(NOW, None)).unwrap());
        assert_eq!(logs, "/-/logs?since=2026-11-22T13:55:00.000Z&until=2026-11-22T14:05:00.000Z");
    }
}
