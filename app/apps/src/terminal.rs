//! The terminal of an instance: its bar, its keys for phones, and why it has ended.
//!
//! Invariant: the address never names a command, so following a link runs nothing but a shell.

pub(crate) mod program;

use console_data::TaskDetail;
use kit::boot::Boot;
use kit::components::{Icon, Status, Tone, explained};
use kit::viewer;
use leptos::ev::{KeyboardEvent, SubmitEvent};
use leptos::html::{Div, Input};
use leptos::prelude::*;
use wire::attention::Cause;
use wire::terminal::{Open, Reason};

use self::program::{Program, State, Terminal};
use apps_kit::i18n::terminal::{self as say, TerminalWords};

/// The labels of the keys that phones lack, and their names in key events. `^` stands for Ctrl.
const PAD: [(&str, &str); 8] = [
    ("Esc", "Escape"),
    ("Tab", "Tab"),
    ("^C", "c"),
    ("^D", "d"),
    ("←", "ArrowLeft"),
    ("↓", "ArrowDown"),
    ("↑", "ArrowUp"),
    ("→", "ArrowRight"),
];

/// The terminal in `task`, or the reason why there is none.
pub(crate) fn panel(task: Memo<TaskDetail>) -> AnyView {
    let (words, is_allowed) = (TerminalWords::here(), viewer::may_deploy_any());
    let target = Memo::new(move |last: Option<&Result<Open, &'static str>>| {
        task.with(|TaskDetail { row, ended_ms, .. }| match last {
            // The text on the screen outlasts the instance.
            Some(Ok(open)) if open.task == row.task => Ok(open.clone()),
            _ if !is_allowed => Err(words.viewer),
            _ if ended_ms.is_some() => Err(words.ended),
            _ if row.state != "TASK_RUNNING" => Err(words.waiting),
            _ => Ok(Open { agent: row.agent.clone(), task: row.task.clone(), ..Open::default() }),
        })
    });
    let view = move || {
        match target.get() {
        Ok(open) => untrack(|| frame(Program::new(open), task)),
        Err(reason) => view! { <section class="panel empty" data-testid="no-terminal"><p>{reason}</p></section> }.into_any(),
    }
    };
    view.into_any()
}

fn frame(program: Program, task: Memo<TaskDetail>) -> AnyView {
    let (words, lang, state) = (TerminalWords::here(), Boot::here().lang, program.state);
    let viewport = NodeRef::<Div>::new();
    let fate = Memo::new(move |_| task.with(|task| task.ended_ms.map(|_| task.cause.clone())));
    Effect::new(move || {
        if let Some(viewport) = viewport.get() {
            leptos::task::spawn_local(program.load(viewport.into(), words.field));
        }
    });
    let (is_choosing, is_expanded) = (RwSignal::new(false), RwSignal::new(false));
    let status = move || match state.get() {
        State::Connecting => ("connecting", Tone::WARN, words.connecting),
        State::Connected => ("connected", Tone::OK, words.connected),
        _ => ("closed", Tone::NEUTRAL, words.closed),
    };
    let is_open = move || state.with(State::is_open);
    let expand = move |_| {
        is_expanded.update(|it| *it = !*it);
        program.with(Terminal::focus);
    };
    let pad = PAD.map(|(label, key)| {
        let press = move |_| program.with(|it| it.press(key, label.starts_with('^')));
        // If the button took the focus, the phone would put its keyboard away.
        view! { <button type="button" class="btn sm" on:mousedown=|event| event.prevent_default() on:click=press data-key=label>{label}</button> }
    });
    view! {
        <section class="panel term scripted" class:expanded=is_expanded data-state=move || status().0 aria-label=words.terminal data-testid="terminal">
            <header>
                <span role="status"><Status tone=Signal::derive(move || status().1) word=Signal::derive(move || status().2.to_owned())/></span>
                <code>{move || program.target.get().command}</code>
                <button type="button" class="btn sm quiet" aria-expanded=move || is_choosing.get().to_string() on:click=move |_| is_choosing.update(|it| *it = !*it) data-testid="terminal-change">{words.change}</button>
                <button type="button" class="btn sm quiet icon" aria-label=words.expand title=words.expand aria-pressed=move || is_expanded.get().to_string() on:click=expand data-testid="terminal-expand"><Icon name="expand"/></button>
                <button type="button" class="btn sm" class:primary=move || !is_open() disabled=move || fate.with(Option::is_some) && !is_open() on:click=move |_| if is_open() { program.disconnect() } else { program.connect() } data-testid="terminal-toggle">
                    {move || if is_open() { words.disconnect } else { words.reconnect }}
                </button>
            </header>
            {move || is_choosing.get().then(|| shell_form(program, is_choosing))}
            <div class="viewport" tabindex="0" role="group" aria-label=words.screen node_ref=viewport></div>
            <div role="alert">{move || ending(state.get(), fate.get())}</div>
            <div class="pad">{pad}</div>
            <footer><span>{say::terms(lang)}</span><span class="leave"><kbd>"Ctrl"</kbd>" "<kbd>"]"</kbd>" "{words.leaves}</span></footer>
        </section>
        <section class="panel empty unscripted"><p>{words.needs_script}</p></section>
    }
    .into_any()
}

fn shell_form(program: Program, is_shown: RwSignal<bool>) -> AnyView {
    let (words, field) = (TerminalWords::here(), NodeRef::<Input>::new());
    field.on_load(|field| {
        let _ = field.focus();
        field.select();
    });
    let start = move |event: SubmitEvent| {
        event.prevent_default();
        let command = field.get_untracked().map(|it| it.value()).unwrap_or_default();
        program.target.update(|target| target.command = command);
        program.connect();
        is_shown.set(false);
    };
    let cancel = move |event: KeyboardEvent| {
        if event.key() == "Escape" && !event.is_composing() {
            event.prevent_default();
            program.with(Terminal::focus);
            is_shown.set(false);
        }
    };
    view! {
        <form class="shell-form" on:submit=start on:keydown=cancel>
            <label for="terminal-command">{words.command}</label>
            <input id="terminal-command" class="in code" list="shells" node_ref=field value=program.target.get_untracked().command placeholder=words.best_shell autocapitalize="off" spellcheck="false" aria-describedby="terminal-help"/>
            <datalist id="shells">{["/bin/bash", "/bin/sh", "/bin/ash", "/busybox/sh"].map(|it| view! { <option value=it></option> })}</datalist>
            <button class="btn primary">{words.start}</button>
            <p id="terminal-help">{words.command_help}</p>
        </form>
    }
    .into_any()
}

/// `fate` is set once the instance has ended, with the cause if it has failed.
fn ending(state: State, fate: Option<Option<Cause>>) -> Option<AnyView> {
    let words = TerminalWords::here();
    let (sentence, particulars) = match state {
        State::Connecting | State::Connected => return None,
        _ if fate.is_some() => (words.ended.to_owned(), None),
        State::Left => (words.left.to_owned(), None),
        State::NoSocket => (words.no_socket.to_owned(), None),
        State::NotLoaded => (words.not_loaded.to_owned(), None),
        State::Ended(end) => {
            let says_more =
                matches!(end.reason, Reason::Forbidden | Reason::Invalid | Reason::Failed);
            (say::end(Boot::here().lang, &end), says_more.then_some(end.message))
        }
    };
    Some(view! { <div class="ending" data-testid="terminal-ending">{sentence}<samp lang="en">{particulars}</samp>{explained(fate.flatten().as_ref(), None)}</div> }.into_any())
}
