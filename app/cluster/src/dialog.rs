//! The confirmation dialog for an operator action. Its form can be submitted with or without JavaScript.

use console_data::forms::Accepted;
use kit::boot::Boot;
use kit::components::{FormDialog, Modal, Toasts};
use kit::i18n::ShellWords;
use kit::viewer::may_operate;
use leptos::prelude::*;

use crate::i18n::switches::SwitchWords;

/// An operator action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Drain,
    CancelDrain,
    Deactivate,
    Reactivate,
    MarkGone,
    AddWindow,
    CancelWindow,
    TakeDown,
    BringUp,
    SetWeight,
    SetQuota,
}

impl Action {
    /// The action's name, used both in the dialog's URL parameter and in the form's path under `/ui/do`.
    fn name(self) -> &'static str {
        match self {
            Self::Drain => "drain",
            Self::CancelDrain => "cancel-drain",
            Self::Deactivate => "deactivate",
            Self::Reactivate => "reactivate",
            Self::MarkGone => "mark-gone",
            Self::AddWindow => "add-window",
            Self::CancelWindow => "cancel-window",
            Self::TakeDown => "machines-down",
            Self::BringUp => "machines-up",
            Self::SetWeight => "weight",
            Self::SetQuota => "quota",
        }
    }

    /// The action's title, description and success notification.
    fn texts(self) -> [&'static str; 3] {
        let words = SwitchWords::here();
        match self {
            Self::Drain => [words.drain, words.drain_effect, words.drain_done],
            Self::CancelDrain => {
                [words.cancel_drain, words.cancel_drain_effect, words.reactivate_done]
            }
            Self::Deactivate => [words.deactivate, words.deactivate_effect, words.deactivate_done],
            Self::Reactivate => [words.reactivate, words.reactivate_effect, words.reactivate_done],
            Self::MarkGone => [words.mark_gone, words.mark_gone_effect, words.mark_gone_done],
            Self::AddWindow => [words.add_window, words.add_window_effect, words.add_window_done],
            Self::CancelWindow => {
                [words.cancel_window, words.cancel_window_effect, words.cancel_window_done]
            }
            Self::TakeDown => [words.take_down, words.take_down_effect, words.take_down_done],
            Self::BringUp => [words.bring_up, words.bring_up_effect, words.bring_up_done],
            Self::SetWeight => [words.set_weight, words.set_weight_effect, words.set_weight_done],
            Self::SetQuota => [words.set_quota, words.set_quota_effect, words.set_quota_done],
        }
    }

    fn is_dangerous(self) -> bool {
        matches!(self, Self::MarkGone | Self::TakeDown)
    }

    /// URL that opens the dialog on the current page.
    pub(super) fn href(self, modal: Modal, subject: &str) -> Signal<String> {
        let subject = subject.to_owned();
        Signal::derive(move || modal.href_with(self.name(), "subject", &subject))
    }

    /// A link that opens the action's dialog; `None` unless the user is an operator.
    pub(super) fn link(self, href: Signal<String>, class: &str) -> Option<AnyView> {
        let class = if self.is_dangerous() { format!("{class} danger") } else { class.to_owned() };
        let dots = if self.is_dangerous() { "…" } else { "" };
        let (label, test_id) =
            (format!("{}{dots}", self.texts()[0]), format!("open-{}", self.name()));
        may_operate().then(|| {
            view! { <a class=class href=href data-noscroll="" data-testid=test_id>{label}</a> }
                .into_any()
        })
    }
}

/// Shows the dialog that the URL names, if that dialog is for one of `actions`.
///
/// `fields` renders the inputs for an action and its target, or returns `None` if the target is unknown. `fields` is
/// called only once, so that live updates do not discard the user's input.
pub(super) fn dialogs(
    actions: &'static [Action],
    fields: impl Fn(Action, String) -> Option<AnyView> + Send + Sync + 'static,
) -> AnyView {
    let modal = Modal::here();
    let (name, subject) = (modal.value("modal"), modal.value("subject"));
    let open = move || {
        let (name, subject) = (name.get(), subject.get());
        let action = *actions.iter().find(|action| action.name() == name && may_operate())?;
        untrack(|| Some(dialog(action, fields(action, subject)?, modal.closing())))
    };
    open.into_any()
}

fn dialog(action: Action, fields: AnyView, close: Callback<()>) -> AnyView {
    let (lang, toasts) = (Boot::here().lang, Toasts::here());
    let [title, effect, done] = action.texts();
    let on_accepted = move |accepted: Accepted| {
        toasts.show(accepted.notice.unwrap_or_else(|| done.to_owned()), None);
        close.try_run(());
    };
    let confirmation = action.is_dangerous().then(|| {
        view! {
            <label class="check">
                <input type="checkbox" name="confirmed" value="true" required=true autofocus=true/>
                {SwitchWords::here().confirm}
            </label>
        }
        .into_any()
    });
    // "Cancel" beside "Cancel Drain" would be a riddle.
    let leave = match action {
        Action::CancelDrain | Action::CancelWindow => ShellWords::of(lang).close,
        _ => ShellWords::of(lang).cancel,
    };
    view! {
        <FormDialog title=title action=action.name() leave=leave is_dangerous=action.is_dangerous() on_accepted=on_accepted on_close=close>
            <p>{effect}</p>{fields}{confirmation}
        </FormDialog>
    }
    .into_any()
}

/// A labelled input of the HTML type `kind`. The first one in a dialog gets the focus.
pub(super) fn input(
    name: &'static str,
    kind: &'static str,
    label: &'static str,
    value: String,
    hint: &str,
) -> AnyView {
    let (id, hint_id) = (move || format!("field-{name}"), move || format!("hint-{name}"));
    let (is_number, hint) = (kind == "number", hint.to_owned());
    view! {
        <div class="field">
            <label for=id()>{label}</label>
            <input
                class="in"
                id=id()
                name=name
                type=kind
                value=value
                min=is_number.then_some("0")
                step=is_number.then_some("any")
                autofocus=true
                autocomplete="off"
                aria-describedby=hint_id()
            />
            <span class="help" id=hint_id()>{hint}</span>
        </div>
    }
    .into_any()
}
