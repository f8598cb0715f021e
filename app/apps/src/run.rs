//! "Run a command…": a one-off container of an app, as `ekiden run` starts it, with its streams in a terminal.
//!
//! Invariant: the address never names the command, so following a link runs nothing.

use app_definition::arguments;
use apps_kit::api::{exchange, read};
use apps_kit::files::js::pause;
use apps_kit::i18n::terminal::{self as say, TerminalWords};
use job_pages::i18n::reason;
use kit::api::FailedChange;
use kit::boot::{Boot, Lang};
use kit::components::{Dialog, Modal, dialog_field};
use kit::i18n::ShellWords;
use kit::{lazy_dialog, words};
use leptos::ev::{KeyboardEvent, SubmitEvent};
use leptos::html::Div;
use leptos::prelude::*;
use leptos::task::spawn_local;
use wire::jobs::{self, Job, Run};
use wire::sessions::{ONE_OFFS_PATH, OneOff};
use wire::terminal::{End, Open, Purpose, Reason};

use crate::terminal::program::{Program, State};

const POLL_MS: u32 = 250;

words! {
    /// Strings for a command in a new container.
    RunWords {
        title: "Run a Command", "运行命令";
        command: "Command", "命令";
        run: "Run", "运行";
        help: "It gets a new container with this application's image, variables, secrets and volumes. For pipes and $NAME, write sh -c '…'. Closing this dialog ends it.", "命令会在新容器中运行，并带有此应用的镜像、环境变量、密钥和卷。如需管道或 $NAME，请写成 sh -c '…'。关闭此对话框会终止命令。";
        open_quote: "A quote is not closed.", "引号没有闭合。";
        starting: "Starting the container…", "正在启动容器…";
        running: "Running", "运行中";
        not_started: "The container has not started.", "容器未能启动。";
    }
}

/// The dialog, if the address asks for it.
pub(crate) fn dialog(app: Memo<String>) -> impl IntoView {
    let kind = Modal::here().value("modal");
    move || {
        (kind.get() == "run").then(|| {
            let app = app.get();
            lazy_dialog!(run, run_dialog(app: String))
        })
    }
}

/// One command after the other, in the same terminal.
#[derive(Clone, Copy)]
struct Runner {
    lang: Lang,
    program: Program,
    viewport: NodeRef<Div>,
    is_loaded: StoredValue<bool>,
    /// What is going on, or how it has ended.
    status: RwSignal<String>,
}

fn run_dialog(app: String) -> impl IntoView {
    let (words, close, is_busy) = (RunWords::here(), Modal::here().closing(), RwSignal::new(false));
    let runner = Runner {
        lang: Boot::here().lang,
        program: Program::new(Open::default()),
        viewport: NodeRef::new(),
        is_loaded: StoredValue::new(false),
        status: RwSignal::new(String::new()),
    };
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        let Some(command) = arguments::words(&dialog_field("command")) else {
            return runner.status.set(words.open_quote.to_owned());
        };
        if command.is_empty() || std::mem::replace(&mut *is_busy.write(), true) {
            return;
        }
        runner.status.set(words.starting.to_owned());
        let app = app.clone();
        spawn_local(async move {
            let outcome = runner.run(&app, command).await;
            runner.status.try_set(outcome.unwrap_or_else(|it| it.reason()));
            is_busy.try_set(false);
        });
    };
    // Esc and Ctrl+Enter belong to the program while it runs.
    let keep = move |event: KeyboardEvent| {
        if is_busy.get_untracked() {
            event.stop_propagation();
        }
    };
    view! {
        <Dialog title=words.title.to_owned() size="run" on_close=close>
            <form class="dialog-form" on:submit=submit>
                <div class="body">
                    <div class="field">
                        <label for="run-command">{words.command}</label>
                        <div class="row">
                            <input class="in code grow" id="run-command" name="command" required=true autofocus=true autocomplete="off" autocapitalize="off" spellcheck="false" aria-describedby="run-help"/>
                            <button type="submit" class="btn primary" aria-disabled=move || is_busy.get().then_some("true") data-testid="dialog-confirm">{words.run}</button>
                        </div>
                        <span class="help" id="run-help">{words.help}</span>
                    </div>
                    <section class="panel term" aria-label=TerminalWords::here().terminal data-testid="terminal" on:keydown=keep>
                        <div class="viewport" tabindex="0" role="group" aria-label=TerminalWords::here().screen node_ref=runner.viewport></div>
                    </section>
                </div>
                <footer>
                    <span class="grow" role="status" data-testid="run-status">{runner.status}</span>
                    <button type="button" class="btn" data-testid="dialog-cancel" on:click=move |_| close.run(())>{ShellWords::here().close}</button>
                </footer>
            </form>
        </Dialog>
    }
}

impl Runner {
    /// Returns how it has ended. The cluster would remove the job by itself too, but later.
    async fn run(self, app: &str, command: Vec<String>) -> Result<String, FailedChange> {
        let wishes = serde_json::json!(OneOff { command, tty: true, ..OneOff::default() });
        let job = exchange("POST", &format!("{ONE_OFFS_PATH}{app}"), &wishes.to_string()).await?;
        let job =
            format!("{}{}", jobs::PATH, wire::lean::from_str::<Job>(&job).unwrap_or_default().id);
        let outcome = self.attend(&job).await;
        let _ = exchange("DELETE", &format!("{job}?stopRuns=true"), "").await;
        outcome
    }

    /// Attaching starts the container. That is refused until its agent has fetched the image.
    async fn attend(self, job: &str) -> Result<String, FailedChange> {
        let (lang, words) = (self.lang, RunWords::of(self.lang));
        let mut refusal = String::new();
        while !self.status.is_disposed() {
            let run: Run = wire::lean::from_value(&read(job).await?["runs"][0]).unwrap_or_default();
            let why = reason(lang, &run);
            if run.ended_ms.is_some() {
                return Ok(format!("{} {}", words.not_started, run.reason.unwrap_or(refusal)));
            }
            self.status.try_set(why.unwrap_or_else(|| words.starting.to_owned()));
            if let Some((agent, task)) =
                run.attempts.last().and_then(|it| Some((it.agent.clone()?, it.task.clone())))
            {
                let shown = TerminalWords::of(lang);
                match self
                    .attach(Open { agent, task, purpose: Purpose::OneOff, ..Open::default() })
                    .await
                {
                    Some(State::Ended(End { reason: Reason::NotRunning, message, .. })) => {
                        refusal = message
                    }
                    Some(State::Ended(End {
                        reason: Reason::Invalid | Reason::Failed | Reason::Forbidden,
                        message,
                        ..
                    })) => {
                        return Ok(format!("{} {message}", words.not_started));
                    }
                    Some(State::Ended(end)) => return Ok(say::end(lang, &end)),
                    Some(State::NotLoaded) => return Ok(shown.not_loaded.to_owned()),
                    _ => return Ok(shown.no_socket.to_owned()),
                }
            }
            pause(POLL_MS).await;
        }
        Ok(String::new())
    }

    /// Returns the state in which the connection has ended; `None` if the dialog has been closed.
    async fn attach(self, open: Open) -> Option<State> {
        let Self { lang, program, .. } = self;
        program.target.try_set(open);
        program.state.try_set(State::Connecting);
        if self.is_loaded.try_get_value()? {
            program.connect();
        } else {
            program
                .load(self.viewport.get_untracked()?.into(), TerminalWords::of(lang).field)
                .await;
            self.is_loaded.try_set_value(program.state.try_get_untracked()? != State::NotLoaded);
        }
        let mut is_told = false;
        loop {
            match program.state.try_get_untracked()? {
                State::Connected if !std::mem::replace(&mut is_told, true) => {
                    self.status.set(RunWords::of(lang).running.to_owned());
                }
                State::Connecting | State::Connected => pause(POLL_MS / 5).await,
                ended => return Some(ended),
            }
        }
    }
}
