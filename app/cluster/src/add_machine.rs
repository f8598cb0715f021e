//! "Add a machine": asks what it is to run, and then shows the line that joins it.

use console_data::forms::Accepted;
use kit::boot::Boot;
use kit::components::{
    Command, Dialog, FormDialog, Modal, PageTitle, RefusedPage, focus_on, return_focus,
};
use kit::i18n::ShellWords;
use kit::viewer::may_operate;
use leptos::prelude::*;

use crate::i18n::machines::MachineWords;

/// The name of the dialog, and of its form below `/ui/do`.
const NAME: &str = "add-machine";

/// The link that opens the dialog, for an operator.
pub(super) fn link() -> Option<AnyView> {
    let (modal, title) = (Modal::here(), MachineWords::here().title);
    let href = move || modal.href(NAME, "");
    may_operate().then(|| {
        view! { <a class="btn primary" href=href data-noscroll="" data-testid="open-add-machine">{title}</a> }.into_any()
    })
}

/// The dialog, while the address names it.
pub(super) fn dialog() -> AnyView {
    let modal = Modal::here();
    let name = modal.value("modal");
    (move || (name.get() == NAME && may_operate()).then(|| untrack(|| steps(modal.closing()))))
        .into_any()
}

fn steps(close: Callback<()>) -> AnyView {
    let (words, line) = (MachineWords::here(), RwSignal::new(None));
    // The second dialog would return the focus to the first, which is gone by then.
    return_focus();
    let step = move || {
        match line.get() {
        None => form(line, close),
        Some(line) => view! {
            <Dialog title=words.title.to_owned() size="small" on_close=close>
                <div class="body">{shown_once(line)}</div>
                <footer>
                    <span class="grow"></span>
                    <button type="button" class="btn" data-testid="dialog-cancel" on:click=move |_| close.run(())>{ShellWords::here().close}</button>
                </footer>
            </Dialog>
        }
        .into_any(),
    }
    };
    step.into_any()
}

fn form(line: RwSignal<Option<String>>, close: Callback<()>) -> AnyView {
    let words = MachineWords::here();
    let choices = [
        ("master", words.master, words.master_hint),
        ("lb", words.lb, words.lb_hint),
        ("dns", words.dns, words.dns_hint),
    ];
    let choices = choices.map(|(name, label, hint)| {
        view! { <label><input type="checkbox" name=name value="true"/><b>{label}</b><span class="dim">{hint}</span></label> }
    });
    let on_accepted = move |accepted: Accepted| drop(line.try_set(accepted.token));
    view! {
        <FormDialog title=words.title action=NAME leave=ShellWords::here().cancel is_dangerous=false on_accepted=on_accepted on_close=close>
            <p>{words.about}</p>
            <fieldset class="explained-choices"><legend>{words.also}</legend>{Vec::from(choices)}</fieldset>
        </FormDialog>
    }
    .into_any()
}

/// The answer to the form, for a browser without JavaScript.
pub(super) fn join_line_page() -> AnyView {
    let Some(line) = Boot::here().accepted.and_then(|accepted| accepted.token) else {
        return view! { <RefusedPage/> }.into_any();
    };
    let words = MachineWords::here();
    view! {
        <PageTitle text=words.title/>
        <div class="shell solo">
            <main class="main" id="main">
                <div class="page-head"><h1>{words.title}</h1></div>
                {shown_once(line)}
                <p><a class="btn" href="/ui/agents" data-testid="way-back">{words.back}</a></p>
            </main>
        </div>
    }
    .into_any()
}

fn shown_once(line: String) -> AnyView {
    let words = MachineWords::here();
    focus_on(".new-token .copy");
    view! {
        <div class="new-token" role="group" aria-labelledby="run-this">
            <p id="run-this"><b>{words.run}</b></p>
            <Command text=line/>
            <p>{words.valid}</p>
        </div>
    }
    .into_any()
}
