//! The bar above the lines: search, stream, period, following and download. All but following work without JavaScript.

use console_data::{LogQuery, Read as _, SINCE_DEPLOYMENT};
use kit::boot::Boot;
use kit::components::Icon;
use kit::format;
use leptos::ev::{KeyboardEvent, SubmitEvent};
use leptos::html::{Div, Input};
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;

use super::reader::Reader;
use super::rows::{local, shifted};
use super::tasks;
use crate::i18n::{self as logs, LogWords};
use apps_kit::urls;

/// The server takes 512 bytes, which are this many Chinese characters.
const MAX_CHARACTERS: &str = "170";
const PERIOD: [&str; 2] = ["since", "until"];

pub(super) fn bar(reader: Reader, zone: Signal<i64>) -> AnyView {
    let (lang, words, query) = (Boot::here().lang, LogWords::here(), reader.query);
    let navigate = use_navigate();
    let go = Callback::new(move |query: LogQuery| {
        navigate(
            &urls::logs(&query),
            NavigateOptions { replace: true, scroll: false, ..NavigateOptions::default() },
        );
    });
    let streams = [("", words.both), ("stdout", "stdout"), ("stderr", "stderr")].map(|(name, label)| {
        let href = move || urls::logs(&query.get().with("stream", name));
        let is_on = move || query.with(|it| it.get("stream") == name).then_some("true");
        view! { <a class="btn" href=href aria-current=is_on data-noscroll="" data-testid=format!("stream-{name}")>{label}</a> }
    });
    let toggle = move |event| {
        if event_target_checked(&event) {
            reader.follow();
            go.run(query.get_untracked().with("until", ""));
        } else {
            reader.follows.set(false);
        }
    };
    let download =
        move || format!("{}?{}&format=text", wire::logs::PATH, query.get().filters().to_query());
    view! {
        <div class="ask">
            {search(reader, go)}
            <div class="btn-group" role="group" aria-label=words.stream>{streams}</div>
            <button type="button" class="btn pick" popovertarget=tasks::ID data-testid="logs-pick">
                {move || logs::chosen(lang, query.with(|it| it.tasks().count()))}<Icon name="down"/>
            </button>
            {period(query, zone, go)}
            <label class="toggle needs-js">
                <input type="checkbox" role="switch" checked=reader.follows.get_untracked() prop:checked=reader.follows on:change=toggle data-testid="logs-follow"/>
                {words.follow}
            </label>
            <a class="btn icon" href=download rel="external" download="" aria-label=words.download title=words.download data-testid="logs-download"><Icon name="download"/></a>
        </div>
    }
    .into_any()
}

fn search(reader: Reader, go: Callback<LogQuery>) -> AnyView {
    let (lang, words, query) = (Boot::here().lang, LogWords::here(), reader.query);
    let text = Memo::new(move |_| query.with(|it| it.get("q").to_owned()));
    let apply = move |typed: String| go.run(query.get_untracked().with("q", &typed));
    let field = NodeRef::<Input>::new();
    Effect::new(move |last: Option<Option<()>>| {
        let (text, field) = (text.get(), field.get()?);
        match last.flatten() {
            _ if field.value() == text => {}
            // Somebody has typed before hydration.
            None => apply(field.value()),
            Some(()) => field.set_value(&text),
        }
        Some(())
    });
    let clear = move |event: KeyboardEvent| {
        if event.key() == "Escape" && !event.is_composing() {
            apply(String::new());
        }
    };
    let count = reader.pick(move |page| {
        let has_more = page.older.or(page.newer).is_some();
        (!text.with(String::is_empty)).then(|| logs::matches(lang, page.lines.len(), has_more))
    });
    view! {
        <form method="get" role="search" aria-label=words.search on:submit=|event: SubmitEvent| event.prevent_default()>
            <label class="find" class:on=move || !text.with(String::is_empty)>
                <Icon name="search"/>
                <input type="search" name="q" aria-label=words.search placeholder=words.search maxlength=MAX_CHARACTERS autocomplete="off" data-testid="filter-input"
                    node_ref=field value=text.get_untracked() on:keydown=clear on:input=move |event| apply(event_target_value(&event))/>
                <span class="hits" data-testid="logs-count">{count}</span>
            </label>
            {other_filters(query, &["q"])}
        </form>
    }
    .into_any()
}

fn period(query: Memo<LogQuery>, zone: Signal<i64>, go: Callback<LogQuery>) -> AnyView {
    let words = LogWords::here();
    let presets = [
        (SINCE_DEPLOYMENT, words.since_deployment),
        ("15m", words.last_quarter),
        ("1h", words.last_hour),
        ("1d", words.last_day),
        ("", words.all_kept),
    ];
    let is_on = move |since| query.with(|it| PERIOD.map(|name| it.get(name)) == [since, ""]);
    let shown = move |name| query.with(|it| to_field(it.get(name), zone.get()));
    let label = move || match presets.into_iter().find(|(since, _)| is_on(*since)) {
        Some((_, label)) => label.to_owned(),
        None => PERIOD.map(shown).join(" – ").replace('T', " "),
    };
    let menu = NodeRef::<Div>::new();
    let close = move || drop(menu.get_untracked().map(|it| it.hide_popover()));
    let links = presets.map(|(since, label)| {
        let href = move || urls::logs(&query.get().with("until", "").with("since", since));
        view! { <a href=href class:at=move || is_on(since) data-noscroll="" on:click=move |_| close() data-testid=format!("since-{since}")>{label}</a> }
    });
    let fields = [("since", words.from), ("until", words.to)]
        .map(|(name, label)| (name, label, NodeRef::<Input>::new()));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        let mut typed = fields
            .map(|(_, _, field)| from_field(&field.get_untracked()?.value(), zone.get_untracked()));
        if typed.iter().all(Option::is_some) {
            typed.sort();
        }
        let [since, until] = typed.map(Option::unwrap_or_default);
        go.run(query.get_untracked().with("since", &since).with("until", &until));
        close();
    };
    let fields = fields.map(|(name, label, field)| {
        let value = move || Some(shown(name)).filter(|it| from_field(it, 0).is_some());
        view! { <label>{label}<input class="in" type="datetime-local" min="1970-01-01T00:00" max="9999-01-01T00:00" name=name value=value node_ref=field/></label> }
    });
    view! {
        <button type="button" class="btn period" popovertarget="log-period" style="anchor-name:--log-period" data-testid="logs-period"><Icon name="clock"/><span>{label}</span><Icon name="down"/></button>
        <div class="menu" popover="auto" id="log-period" style="position-anchor:--log-period" node_ref=menu>
            {links}
            <hr/>
            <form method="get" on:submit=submit>{fields}{other_filters(query, &PERIOD)}<input class="btn" type="submit" value=words.show/></form>
        </div>
    }
    .into_any()
}

/// Hidden fields for a form without JavaScript, which sets the filters `own`.
fn other_filters(query: Memo<LogQuery>, own: &[&str]) -> Vec<AnyView> {
    let others = own.iter().fold(query.get_untracked(), |query, name| query.with(name, ""));
    let page = [("group", &*others.app), ("tab", "logs")]
        .map(|(name, it)| (name.to_owned(), it.to_owned()));
    let fields =
        page.into_iter().filter(|_| others.is_group).chain(others.parameters().iter().cloned());
    fields
        .map(|(name, value)| view! { <input type="hidden" name=name value=value/> }.into_any())
        .collect()
}

/// A time of the address as a field has it: local, to the minute. Other values stay as they are.
fn to_field(value: &str, zone: i64) -> String {
    let Some((date, time)) = format::from_iso(value).map(|at_ms| local(at_ms, zone)) else {
        return value.to_owned();
    };
    format!("{date}T{time:.5}")
}

fn from_field(value: &str, zone: i64) -> Option<String> {
    format::from_iso(&format!("{value}:00.000Z"))
        .map(|local_ms| format::iso(shifted(local_ms, -zone)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_in_the_viewers_zone_and_the_address_is_in_utc() {
        assert_eq!(from_field("2027-01-01T07:30", 480).unwrap(), "2026-12-31T23:30:00.000Z");
        assert_eq!(to_field("2026-12-31T23:30:00.000Z", 480), "2027-01-01T07:30");
        assert_eq!((from_field("", 480), to_field("2h", 480).as_str()), (None, "2h"));
    }
}
