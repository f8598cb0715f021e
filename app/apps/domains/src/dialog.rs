//! Shows the dialog that the address names, and makes the links that open one.

use console_data::domains::Domains;
use console_data::forms::Accepted;
use kit::components::{FormDialog, Modal, Toasts};
use kit::i18n::ShellWords;
use kit::viewer;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;
use wire::domains::Source;

use crate::fields::{Fields, hidden};
use crate::i18n::DomainWords;
use crate::page::Page;
use crate::{Form, add, settings};

/// A link to the dialog of `form`. `subject` is the name of a domain, or empty.
pub(crate) fn opener(
    form: Form,
    subject: String,
    class: &'static str,
    text: &'static str,
) -> AnyView {
    let (modal, id) = (Modal::here(), format!("open-{}", form.name()));
    let href = move || modal.href_with(form.name(), "subject", &subject);
    view! { <a class=class href=href data-noscroll="" data-testid=id>{text}</a> }.into_any()
}

pub(crate) fn host(page: Page) -> AnyView {
    let (modal, data) = (Modal::here(), page.live.pick(Domains::clone));
    let (name, subject) = (modal.value("modal"), modal.value("subject"));
    let open = move || {
        let (form, subject) = (Form::named(&name.get())?, subject.get());
        // Read once, so that new data does not discard what has been typed.
        untrack(|| dialog(page, form, &subject, &data.get()))
    };
    open.into_any()
}

fn dialog(page: Page, form: Form, subject: &str, data: &Domains) -> Option<AnyView> {
    let (words, fields) = (DomainWords::here(), Fields::new("dialog"));
    let mut rows = data.chosen.iter().chain(&data.page.rows);
    let added = rows.find(|it| {
        it.name == subject
            && it.source == Source::Added
            && it.alias_of.is_none()
            && viewer::may_deploy(&it.app)
    });
    let named = |text: &'static str| {
        let name = view! { <p><b>{subject.to_owned()}</b></p> }.into_any();
        vec![name, view! { <p>{text}</p> }.into_any()]
    };
    let (title, notice, mut body) = match form {
        Form::Change => {
            let refusal = move || {
                fields
                    .objection("name")
                    .map(|text| view! { <p class="banner danger" role="alert">{text}</p> })
            };
            let mut body = vec![view! { <p><b>{subject.to_owned()}</b></p>{refusal} }.into_any()];
            body.extend(add::inputs(page, fields, Some(added?)));
            (words.change, words.changed, body)
        }
        Form::Remove => (words.remove, words.removed, added.map(|_| named(words.remove_text))?),
        _ if !viewer::may_operate() => return None,
        Form::Add => return None,
        Form::Order => (words.again, words.ordered, named(words.again_text)),
        Form::Upload => (
            words.upload,
            words.uploaded,
            vec![fields.pem("pem", words.pem, "", [words.pem_help, words.pem_drop])],
        ),
        Form::Settings => {
            (words.save_settings, words.saved, settings::inputs(fields, data, !subject.is_empty()))
        }
    };
    body.push(hidden("name", subject.to_owned()));
    let (toasts, close, navigate) = (Toasts::here(), Modal::here().closing(), use_navigate());
    let leave = Callback::new(move |next: String| {
        navigate(&next, NavigateOptions { replace: true, ..NavigateOptions::default() });
    });
    let on_accepted = move |accepted: Accepted| {
        toasts.show(accepted.notice.unwrap_or_else(|| notice.to_owned()), None);
        page.reload();
        match accepted.next.filter(|_| form == Form::Remove) {
            Some(next) => leave.try_run(next),
            None => close.try_run(()),
        };
    };
    let view = view! {
        <FormDialog title=title action=form.name() leave=ShellWords::here().cancel is_dangerous=form == Form::Remove rejected=fields.rejected on_accepted=on_accepted on_close=close>
            <div class="domain-form">{body}</div>
        </FormDialog>
    };
    Some(view.into_any())
}
