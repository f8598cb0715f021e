//! Shows the open file and follows it as it grows.

use kit::ansi::styled;
use kit::components::Icon;
use kit::format;
use kit::i18n::ShellWords;
use leptos::{ev, prelude::*};

use super::file_address;
use super::files::size;
use super::follow::{FollowedFile, follow_file};
use super::log::Line;
use super::search::{Search, SearchBox, SearchState};
use super::view::anchor;
use crate::api::{Opened, SandboxQuery, WINDOW, address};
use crate::i18n::SandboxWords;

/// The viewer of an open file.
#[component]
pub(super) fn Viewer(
    /// The page's query.
    query: Memo<SandboxQuery>,
    /// The task output files (`stdout`, `stderr`) that exist in the same folder.
    streams: Memo<Vec<String>>,
    /// The part of the file that was loaded with the page.
    opened: Opened,
) -> impl IntoView {
    let file = FollowedFile::new(query, &opened);
    let wrap = RwSignal::new(true);
    let search = Search::new(file.log);
    follow_file(&file);
    view! {
        <section class="panel log" data-testid="log-view">
            <Bar query=query streams=streams path=opened.path file=file.clone() wrap=wrap search=search/>
            <SearchState search=search/>
            <Lines file=file.clone() wrap=wrap search=search/>
            <Foot query=query file=file/>
        </section>
    }
}

#[component]
fn Bar(
    query: Memo<SandboxQuery>,
    streams: Memo<Vec<String>>,
    path: String,
    file: FollowedFile,
    wrap: RwSignal<bool>,
    search: Search,
) -> impl IntoView {
    let words = SandboxWords::here();
    let shell = ShellWords::here();
    let follow = file.follow;
    let tabs = move || {
        let (agent, folder, open) = query.with(|query| {
            (query.agent.clone(), query.path.clone(), query.file.clone().unwrap_or_default())
        });
        let mut shown = streams.get();
        if !shown.contains(&open) {
            shown.push(open.clone());
        }
        shown
            .into_iter()
            .map(|name| {
                let href = file_address(&agent, &folder, &name);
                let is_open = (name == open).then_some("true");
                view! { <a class="btn sm" href=href aria-current=is_open>{name}</a> }
            })
            .collect_view()
    };
    let download = query.with_untracked(|query| address(&query.agent, "download", &path));
    view! {
        <div class="bar">
            <div class="btn-group" role="group" aria-label=words.stream>{tabs}</div>
            <SearchBox search=search file=file/>
            <span class="grow"></span>
            <label class="check needs-js"><input type="checkbox" checked=wrap.get_untracked() bind:checked=wrap/>{words.wrap}</label>
            <label class="toggle needs-js">
                <input type="checkbox" checked=follow.get_untracked() bind:checked=follow data-testid="log-follow"/>
                {words.follow}
            </label>
            <a class="btn sm icon" href=download rel="external" download="" aria-label=shell.download title=shell.download>
                <Icon name="download"/>
            </a>
        </div>
    }
}

#[component]
fn Lines(file: FollowedFile, wrap: RwSignal<bool>, search: Search) -> impl IntoView {
    let words = SandboxWords::here();
    let (log, follow, lines) = (file.log, file.follow, file.lines);
    let all = move || log.with(|log| log.lines.clone());
    let last = Memo::new(move |_| log.with(|log| log.lines.last().map(Line::key)));
    let line = move |line: Line| {
        let key = line.key();
        let label = line.number.map_or_else(|| "·".to_owned(), format::count);
        let anchor = anchor(line.offset);
        let href = format!("#{anchor}");
        let class = line.level().class();
        let is_latest = move || follow.get() && last.get() == Some(key);
        let is_selected = move || search.at.get() == Some(line.offset);
        let text = move || search.needle.with(|needle| styled(&line.text, &line.spans, needle));
        view! {
            <p class=class class:now=is_latest class:at=is_selected id=anchor><a href=href rel="external">{label}</a><span>{text}</span></p>
        }
    };
    // While the search box contains text, scrolling to the end does not resume follow mode. Otherwise, jumping to a
    // match near the end would resume it, and new lines would push the match out of view.
    let input_file = file.clone();
    let scrolled = move || file.scrolled(search.needle.with_untracked(String::is_empty));
    let on_wheel = {
        let file = input_file.clone();
        move |event: ev::WheelEvent| {
            if event.delta_y() < 0.0 {
                file.mark_scrolling_up();
            }
        }
    };
    let on_keydown = {
        let file = input_file.clone();
        move |event: ev::KeyboardEvent| {
            let is_up = matches!(event.key().as_str(), "ArrowUp" | "PageUp" | "Home");
            if is_up || (event.key() == " " && event.shift_key()) {
                file.mark_scrolling_up();
            }
        }
    };
    let on_pointer_down = {
        let file = input_file.clone();
        move |event: ev::PointerEvent| {
            // If the event targets the container rather than one of its lines, it came from the scroll bar.
            let lines = file.lines.get_untracked();
            let is_bar = lines.is_some_and(|lines| event.target().as_ref() == Some(lines.as_ref()));
            if is_bar {
                file.mark_scrolling_up();
            }
        }
    };
    let on_touch_move = move || input_file.mark_scrolling_up();
    let is_empty = Memo::new(move |_| log.with(|log| log.lines.is_empty()));
    let empty = move || is_empty.get().then(|| view! { <p class="none">{words.empty_file}</p> });
    view! {
        <div
            class="lines"
            class:at-end=follow.get_untracked()
            class:nowrap=move || !wrap.get()
            tabindex="0"
            role="log"
            aria-label=words.log
            node_ref=lines
            on:scroll=move |_| scrolled()
            on:wheel=on_wheel
            on:keydown=on_keydown
            on:pointerdown=on_pointer_down
            on:touchmove=move |_| on_touch_move()
        >
            {empty}
            <For each=all key=Line::key children=line/>
        </div>
    }
}

#[component]
fn Foot(query: Memo<SandboxQuery>, file: FollowedFile) -> impl IntoView {
    let words = SandboxWords::here();
    let jump_file = file.clone();
    let FollowedFile { log, follow, has_failed, bytes, .. } = file;
    let base = query.with_untracked(|query| {
        file_address(&query.agent, &query.path, query.file.as_deref().unwrap_or_default())
    });
    let link = |offset: u64, label: &'static str| {
        view! { <a href=format!("{base}&offset={offset}")>{label}</a> }
    };
    let (before, after) = log.with_untracked(|log| log.neighbours(WINDOW, bytes.get_untracked()));
    let older = before.map(|offset| link(offset, words.older));
    let newer = after.map(|offset| link(offset, words.newer));
    let state = move || {
        if has_failed.get() {
            view! { <span class="failed needs-js" role="status">{words.retrying}</span> }.into_any()
        } else if follow.get() {
            view! { <span class="sash needs-js">{words.following}</span> }.into_any()
        } else {
            let file = jump_file.clone();
            view! {
                <button type="button" class="btn sm needs-js" data-testid="log-latest" on:click=move |_| file.jump_to_latest()>
                    <Icon name="down"/>
                    {words.jump_latest}
                </button>
            }
            .into_any()
        }
    };
    let kind = move || if log.with(|log| log.is_binary) { words.binary } else { "UTF-8" };
    view! {
        <div class="foot">
            {state}{older}{newer}
            <span class="grow"></span>
            <span data-testid="log-size">{move || size(bytes.get())}</span>
            <span data-testid="log-kind">{kind}</span>
        </div>
    }
}
