//! Compares two definitions and shows what a change does to the instances.

use std::collections::BTreeSet;

use console_data::{DefinitionPair, FieldChange, Review, RunningTask};
use kit::boot::Boot;
use kit::components::Icon;
use kit::format;
use leptos::prelude::*;
use wording::diff::{Line, lines};

use crate::definition_text::text;
use crate::i18n::FormWords;
use crate::i18n::SecretWords;
use crate::i18n::definition::phrases;
use crate::i18n::deployments;
use crate::i18n::overview;
use app_definition::{Change, changes, without_files};

/// Maximum number of changed values, or of tasks, to list by name.
const MAX_LISTED: usize = 12;

/// The review step, which shows a change before it is sent: the changed values, their effect on the instances, and both
/// definitions.
#[component]
pub fn ReviewPanel(
    review: Review,
    /// Number of running instances.
    running: u32,
) -> impl IntoView {
    let effect = review.effect(running);
    let Review { before, after, running: tasks, strategy, .. } = review;
    let words = FormWords::here();
    let lang = Boot::here().lang;
    let texts = DefinitionPair {
        before: before.as_ref().map(text).unwrap_or_default(),
        after: text(&after),
    };
    let after = after.masked(before.as_ref().unwrap_or(&after));
    let before = before.map(|it| it.masked(&it));
    let all: Vec<Change> =
        before.iter().flat_map(|it| changes(&it.json(), &after.json())).collect();
    let is_same = all.is_empty() && before.is_some();
    let rest = all.len().saturating_sub(MAX_LISTED);
    let rest = (rest > 0).then(|| format!("+ {rest}"));
    let items = all
        .into_iter()
        .take(MAX_LISTED)
        .map(|change| view! { <li><code>{describe(lang, &change)}</code></li> });
    let ended = effect.restarted + effect.stopped;
    let is_harmless = ended == 0;
    let ended = (ended > 0).then(|| view! { <Ended tasks=tasks count=ended/> });
    let hidden = DefinitionPair {
        before: before.as_ref().map(text).unwrap_or_default(),
        after: text(&after),
    };
    let compared = revealing_diff([words.before, words.after], hidden, texts);
    let staging = overview::staging(lang, &strategy.upgrade).filter(|_| effect.restarted > 0);
    view! {
        <div class="review" data-testid="review">
            <ul class="sumline" data-testid="changes">
                {is_same.then_some(words.nothing_differs)}
                {items.collect_view()}
                {rest}
            </ul>
            <p class="sumline" data-testid="effect">
                <span class="status" class:is-ok=is_harmless class:is-warn=!is_harmless>
                    <Icon name=if is_harmless { "ok" } else { "restart" }/>
                    {phrases::effect(lang, effect)}
                </span>
                {staging}
            </p>
            {ended}
            {compared}
        </div>
    }
}

/// The diff of `hidden`, with a button that shows that of `real` if there is more to see in it.
pub fn revealing_diff(
    heads: [&'static str; 2],
    hidden: DefinitionPair,
    real: DefinitionPair,
) -> AnyView {
    let (words, is_revealed) = (SecretWords::here(), RwSignal::new(false));
    let label = move || if is_revealed.get() { words.hide } else { words.reveal };
    let button = (hidden != real).then(|| {
        view! {
            <p class="sumline scripted">
                <button type="button" class="btn sm" data-testid="btn-show-values" on:click=move |_| is_revealed.update(|it| *it = !*it)>{label}</button>
            </p>
        }
    });
    let shown = move || {
        let pair = if is_revealed.get() { &real } else { &hidden };
        diff(heads, &pair.before, &pair.after)
    };
    view! { {button}{shown} }.into_any()
}

/// Renders a side-by-side diff of two definitions, below the `heads` of its two columns. Each config file that differs has
/// one of its own.
pub fn diff(heads: [&'static str; 2], before: &str, after: &str) -> AnyView {
    let [(old, old_files), (new, new_files)] =
        [before, after].map(|it| without_files(serde_json::from_str(it).unwrap_or_default()));
    if old_files.is_empty() && new_files.is_empty() {
        return text_diff(heads, before, after);
    }
    let rest = (old != new).then(|| {
        let [old, new] = [old, new].map(|mut it| {
            // As in the browser, which hydrates this.
            it.sort_all_objects();
            if it.is_null() { String::new() } else { format!("{it:#}") }
        });
        text_diff(heads, &old, &new)
    });
    let paths = BTreeSet::from_iter(old_files.keys().chain(new_files.keys()));
    let changed =
        paths.into_iter().filter(|it| old_files.get(*it) != new_files.get(*it)).map(|path| {
            let [old, new] =
                [&old_files, &new_files].map(|it| it.get(path).map_or("", String::as_str));
            view! { <h3 class="file-name">{path.clone()}</h3>{text_diff(heads, old, new)} }
                .into_any()
        });
    rest.into_iter().chain(changed).collect::<Vec<_>>().into_any()
}

fn text_diff(heads: [&'static str; 2], before: &str, after: &str) -> AnyView {
    let words = FormWords::here();
    let lang = Boot::here().lang;
    let rows = lines(before, after).into_iter().map(move |line| row(lang, line));
    view! {
        <div class="dh"><span>{heads[0]}</span><span>{heads[1]}</span></div>
        <div class="diff" data-testid="diff" tabindex="0" role="group" aria-label=words.difference>{rows.collect_view()}</div>
    }.into_any()
}

/// Lists the tasks to be killed. The list is shown only if all running tasks will be killed. Otherwise it is not known
/// yet which tasks Marathon will choose.
#[component]
fn Ended(tasks: Vec<RunningTask>, count: u32) -> impl IntoView {
    let is_known = tasks.len() == count as usize;
    let more = tasks.len().saturating_sub(MAX_LISTED);
    let more = (more > 0).then(|| format!("+ {more}"));
    let items = tasks.into_iter().take(MAX_LISTED).map(|running_task| {
        let short = format::short_task(&running_task.task);
        view! { <li><code title=running_task.task>{short}" · "{running_task.host}</code></li> }
    });
    let items = items.collect_view();
    is_known.then(|| view! { <ul class="sumline" data-testid="ended">{items}{more}</ul> })
}

/// Describes a change in one line: `mem 32 → 64`. For arrays, objects and long strings, only the path is shown.
fn describe(lang: kit::boot::Lang, change: &Change) -> String {
    let short = |value: &Option<String>| match value {
        None => Some("–".to_owned()),
        // Show a secret reference in full: it is short and does not contain the secret's value.
        Some(text) if text.starts_with(r#"{"secret":""#) => Some(text.clone()),
        Some(text) if wire::hidden::is_mask(text.trim_matches('"')) => {
            Some(wire::hidden::HIDDEN.to_owned())
        }
        Some(text) if text.starts_with(['{', '[']) || text.chars().count() > 40 => None,
        Some(text) => Some(text.clone()),
    };
    match (short(&change.before), short(&change.after)) {
        (from @ Some(_), to @ Some(_)) => {
            deployments::field(lang, &FieldChange { path: change.path.clone(), from, to })
        }
        _ => change.path.clone(),
    }
}

fn row(lang: kit::boot::Lang, line: Line) -> AnyView {
    let cell = |class: &'static str, mark: &'static str, line: Option<(usize, String)>| {
        let (number, text) = line.map_or((None, String::new()), |(at, text)| (Some(at), text));
        view! { <div class=class><span>{number}</span><span>{mark}</span><span>{text}</span></div> }
    };
    match line {
        Line::Folded(count) => {
            view! { <div class="fold">{phrases::folded(lang, count)}</div> }.into_any()
        }
        Line::Same(left, right) => {
            view! { {cell("c l", "", Some(left))}{cell("c r", "", Some(right))} }.into_any()
        }
        Line::Changed(left, right) => {
            let (old, new) = (
                if left.is_some() { ("c l del", "−") } else { ("c l nil", "") },
                if right.is_some() { ("c r add", "+") } else { ("c r nil", "") },
            );
            view! { {cell(old.0, old.1, left)}{cell(new.0, new.1, right)} }.into_any()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_described_in_one_line() {
        let change = |before: Option<&str>, after: Option<&str>| {
            let text = |value: Option<&str>| value.map(str::to_owned);
            describe(
                kit::boot::Lang::En,
                &Change { path: "a.b".to_owned(), before: text(before), after: text(after) },
            )
        };
        assert_eq!(change(Some("32"), Some("64")), "a.b 32 → 64");
        assert_eq!(change(None, Some("\"x\"")), "a.b – → \"x\"");
        assert_eq!(change(Some("\"•••\""), Some("\"••••\"")), "a.b changed");
        assert_eq!(change(Some("[1]"), Some("[]")), "a.b");
    }
}
