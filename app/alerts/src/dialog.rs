//! Shows the dialog that the address names, and makes the links that open one.

use console_data::alerts::Alerts;
use kit::boot::Boot;
use kit::components::{FormDialog, Modal, Toasts, focus_on};
use kit::i18n::ShellWords;
use leptos::prelude::*;
use wire::alerts::Mute;

use crate::fields::{Fields, pairs};
use crate::i18n::AlertWords;
use crate::page::Page;
use crate::{Form, mutes, receiver_form};

/// A link to the dialog of `form`. `about` tells it from the same link in other rows.
pub(crate) fn opener(
    form: Form,
    subject: String,
    class: &'static str,
    text: String,
    about: &str,
) -> AnyView {
    let (modal, label) = (Modal::here(), (!about.is_empty()).then(|| format!("{text} {about}")));
    let href = move || modal.href_with(form.name(), "subject", &subject);
    view! { <a class=class href=href aria-label=label data-noscroll="" data-testid=format!("open-{}", form.name())>{text}</a> }.into_any()
}

pub(crate) fn host(page: Page) -> AnyView {
    let (modal, toasts, data) = (Modal::here(), Toasts::here(), page.live.pick(Alerts::clone));
    let finish = Callback::new(move |notice: &'static str| {
        toasts.show(notice.to_owned(), None);
        modal.closing().run(());
    });
    let (name, subject) = (modal.value("modal"), modal.value("subject"));
    let open = move || {
        let (form, subject) = (Form::named(&name.get())?, subject.get());
        // Read once, so that new data does not discard what has been typed.
        untrack(|| data.with(|data| dialog(form, &subject, data, modal.closing(), finish)))
    };
    open.into_any()
}

fn dialog(
    form: Form,
    subject: &str,
    data: &Alerts,
    close: Callback<()>,
    finish: Callback<&'static str>,
) -> Option<AnyView> {
    let words = AlertWords::here();
    let receiver = data.receivers.iter().flatten().find(|it| it.name == subject);
    let confirm = |field, name: String, text: &'static str| {
        let fields = Fields::new(pairs(&[(field, subject)]));
        (fields, vec![view! { <p><b>{name}</b></p><p>{text}</p> }.into_any(), fields.hidden(field)])
    };
    let (title, notice, (fields, body)) = match form {
        Form::Mute => {
            let alert = data.case.alert.as_ref().filter(|it| it.id.to_string() == subject);
            (words.mute, words.muted, mutes::inputs(alert, subject)?)
        }
        Form::Unmute => {
            let row = data.mutes.iter().find(|it| it.may_end && it.mute.id.to_string() == subject);
            let Mute { target, .. } = &row?.mute;
            let name = wording::alerts::target(Boot::here().lang, target);
            (words.unmute, words.unmuted, confirm("mute", name, words.unmute_text))
        }
        Form::Remove => {
            let name = receiver?.name.clone();
            (words.remove_title, words.removed, confirm("existing", name, words.remove_text))
        }
        Form::Set | Form::Test => {
            let is_new = form == Form::Set && subject.is_empty() && data.receivers.is_some();
            let dialog = || receiver_form::dialog(form, receiver, close, finish);
            return (is_new || receiver.is_some()).then(dialog);
        }
    };
    let on_accepted = move |_| {
        finish.try_run(notice);
        if form != Form::Mute {
            // The link that opened the dialog goes with its row.
            focus_on("[data-testid=open-alert-mute]");
        }
    };
    let view = view! {
        <FormDialog title=title action=form.name() leave=ShellWords::here().cancel is_dangerous=form == Form::Remove rejected=fields.rejected on_accepted=on_accepted on_close=close>
            {body}
        </FormDialog>
    };
    Some(view.into_any())
}
