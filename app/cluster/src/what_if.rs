//! What happens if agents go away. The map shows it beside the lanes, and Drain in its dialog.

use console_data::{Course, Fate, OtherTasks, WhatIf};
use kit::boot::{Boot, Lang};
use kit::components::{Icon, fix_button};
use kit::i18n::forecast::unforeseen;
use kit::viewer::{may_deploy_any, may_operate};
use leptos::prelude::*;
use wire::attention::{Fix, Leader, Subject};

use super::links;
use crate::i18n::what_if::{self as say, WhatIfWords};

/// The outcome in a few sentences.
pub(super) fn verdict(what_if: &WhatIf) -> AnyView {
    let (lang, words) = (Boot::here().lang, WhatIfWords::here());
    let is_deployer = may_deploy_any() && !may_operate();
    let nothing = if is_deployer { words.nothing_own } else { words.nothing };
    let headline = match what_if.unforeseen {
        Some(why) => Some(unforeseen(lang, why, Leader::Marathon)),
        None if what_if.instances > 0 => Some(say::verdict(lang, what_if)),
        None => what_if.others.is_empty().then(|| nothing.to_owned()),
    };
    let only_own = (is_deployer && what_if.instances > 0).then(|| words.only_own.to_owned());
    let mut lines = headline.into_iter().chain(say::consequences(lang, what_if)).chain(only_own);
    let first = lines.next().unwrap_or_else(|| words.others.to_owned());
    let is_calm = what_if.unforeseen.is_none()
        && what_if.others.is_empty()
        && what_if.fates.iter().all(|it| it.course() == Course::Smooth);
    let rest = lines.map(|line| view! { <p>{line}</p> }).collect_view();
    view! {
        <div class=if is_calm { "banner verdict ok" } else { "banner verdict warn" } data-testid="verdict">
            <Icon name=if is_calm { "ok" } else { "warn" }/>
            <div class="grow"><b>{first}</b>{rest}</div>
        </div>
    }
    .into_any()
}

/// Each app and framework, the worst off first.
pub(super) fn fates(what_if: &WhatIf) -> AnyView {
    let (lang, words) = (Boot::here().lang, WhatIfWords::here());
    let list = |heading: &'static str, rows: Vec<AnyView>| {
        (!rows.is_empty()).then(|| view! { <h3>{heading}</h3><ul>{rows}</ul> }.into_any())
    };
    let apps = |heading, course| {
        let fates = what_if.fates.iter().filter(|it| it.course() == course);
        list(heading, fates.map(|it| app(lang, it, what_if.is_drain)).collect())
    };
    let unlisted = (what_if.unlisted > 0)
        .then(|| view! { <p class="note-s">{say::unlisted(lang, what_if.unlisted)}</p> });
    view! {
        {list(words.others, what_if.others.iter().map(|it| framework(lang, it, what_if)).collect())}
        {apps(words.stranded, Course::Stranded)}
        {apps(words.gap, Course::Gap)}
        {apps(words.smooth, Course::Smooth)}
        {unlisted}
    }
    .into_any()
}

fn app(lang: Lang, fate: &Fate, is_drain: bool) -> AnyView {
    let id = fate.outlook.app.clone();
    let (tone, icon) = match fate.course() {
        Course::Stranded => ("is-danger", "bad"),
        Course::Gap => ("is-warn", "warn"),
        Course::Smooth => ("is-ok", "ok"),
    };
    let subject = Subject::App { id: id.clone(), running: 0, wanted: 0 };
    let fix = match fate.home.clone() {
        Some(host) if is_drain => Fix::Move { host },
        Some(host) => Fix::SeeVolumes { host },
        None => Fix::Edit,
    };
    let button = fix_button(&subject, &fix, "btn sm").filter(|_| fate.course() == Course::Stranded);
    let (href, key) = (links::app(&id), id.clone());
    view! {
        <li class="fate" data-testid="fate" data-key=key>
            <span class=tone><Icon name=icon/></span>
            <a href=href rel="external">{id}</a>
            <span class="muted">{say::brief(lang, fate)}</span>
            <p>{Some(say::explanation(lang, fate, is_drain)).filter(|text| !text.is_empty())}</p>
            {button}
        </li>
    }
    .into_any()
}

fn framework(lang: Lang, others: &OtherTasks, what_if: &WhatIf) -> AnyView {
    let mut names: Vec<_> =
        others.names.iter().map(|(name, count)| format!("{name} × {count}")).collect();
    if others.names.iter().map(|(_, count)| count).sum::<u64>() < others.tasks {
        names.push("…".to_owned());
    }
    view! {
        <li class="fate" data-testid="other-tasks">
            <span class="is-warn"><Icon name="warn"/></span>
            <a href=links::framework(None, &others.framework)>{others.name.clone()}</a>
            <span class="muted">{say::tasks(lang, others.tasks)}</span>
            <p>{say::others(lang, others, what_if)}</p>
            <p class="mono">{names.join(", ")}</p>
        </li>
    }
    .into_any()
}
