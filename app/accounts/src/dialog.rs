//! The dialogs of the forms, and the links that open them.

use console_data::accounts::User;
use console_data::forms::Accepted;
use kit::boot::Boot;
use kit::components::{FormDialog, Icon, Modal, Toasts, focus_on};
use kit::i18n::ShellWords;
use kit::viewer;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;
use wire::accounts::Role;

use crate::Form;
use crate::fields::{Fields, hidden};
use crate::i18n::{self, UserWords};

/// Whom the dialogs of a page are about.
pub(crate) enum Subject {
    New { is_first: bool },
    Existing { user: User, is_only: bool },
}

/// Whoever may see a user's page may also change the password and the tokens there.
fn is_allowed(form: Form) -> bool {
    matches!(form, Form::Password | Form::Token | Form::Revoke) || viewer::may_operate()
}

/// A link that opens the form's dialog. `label` names the token that it is about, if there is one.
pub(crate) fn opener(form: Form, class: &'static str, label: &str) -> Option<AnyView> {
    let (modal, label, title) = (Modal::here(), label.to_owned(), UserWords::here().title(form));
    let name = (!label.is_empty()).then(|| format!("{title} {label}"));
    let href = move || modal.href_with(form.name(), "subject", &label);
    let dots = if matches!(form, Form::Remove | Form::Revoke) { "…" } else { "" };
    is_allowed(form).then(|| {
        view! { <a class=class href=href aria-label=name data-noscroll="" data-testid=format!("open-{}", form.name())>{format!("{title}{dots}")}</a> }.into_any()
    })
}

/// Shows the dialog that the address names. `on_changed` gets the new token, if one was made.
pub(crate) fn host(
    subject: impl Fn() -> Subject + Send + Sync + 'static,
    on_changed: Callback<Option<String>>,
) -> AnyView {
    let (words, modal, toasts, navigate) =
        (UserWords::here(), Modal::here(), Toasts::here(), use_navigate());
    let finish = Callback::new(move |(form, accepted): (Form, Accepted)| {
        let next = accepted.next.unwrap_or_default();
        if accepted.reloads {
            let _ = window().location().replace(&next);
            return;
        }
        toasts.show(words.done(form).to_owned(), None);
        navigate(
            &next,
            NavigateOptions { replace: true, scroll: false, ..NavigateOptions::default() },
        );
        on_changed.run(accepted.token);
        if form == Form::Revoke {
            // The link that opened the dialog goes with its token.
            focus_on("[data-testid=open-user-token]");
        }
    });
    let (name, label) = (modal.value("modal"), modal.value("subject"));
    let open = move || {
        let (form, label) =
            (Form::named(&name.get()).filter(|form| is_allowed(*form))?, label.get());
        let fields = Fields::default();
        // Read once, so that new data does not discard what has been typed.
        let body = untrack(|| match subject() {
            Subject::New { is_first } => (form == Form::Add).then(|| new_user(fields, is_first)),
            Subject::Existing { user, is_only } => change(form, fields, &user, is_only, &label),
        })?;
        let on_accepted = move |accepted| {
            finish.try_run((form, accepted));
        };
        let (leave, is_dangerous) =
            (ShellWords::here().cancel, matches!(form, Form::Remove | Form::Revoke));
        Some(view! {
            <FormDialog title=words.title(form) action=form.name() leave=leave is_dangerous=is_dangerous rejected=fields.rejected on_accepted=on_accepted on_close=modal.closing()>
                {body}
            </FormDialog>
        })
    };
    open.into_any()
}

fn new_user(fields: Fields, is_first: bool) -> Vec<AnyView> {
    let (name, password) = (fields.name(), fields.new_password());
    if is_first {
        vec![
            warning(UserWords::here().first_user),
            name,
            password,
            hidden("role", Role::Operator.name()),
        ]
    } else {
        vec![name, password, fields.role(&Role::Viewer)]
    }
}

fn change(
    form: Form,
    fields: Fields,
    user: &User,
    is_only: bool,
    label: &str,
) -> Option<Vec<AnyView>> {
    let (words, is_own) = (UserWords::here(), viewer::is(&user.name));
    let inputs = match form {
        Form::Role if is_own => vec![warning(words.own_role), fields.role(&user.role)],
        Form::Role => vec![fields.role(&user.role)],
        Form::Password if is_own => vec![fields.old_password(), fields.new_password()],
        Form::Password => vec![fields.new_password()],
        Form::Remove if is_only => {
            vec![warning(words.last_user), fields.typed_name(), Fields::open_cluster()]
        }
        Form::Remove if is_own => vec![warning(words.own_removal), fields.typed_name()],
        Form::Remove => vec![fields.typed_name()],
        Form::Token => vec![fields.label(), Fields::validity()],
        Form::Revoke if user.tokens.iter().any(|it| it == label) => vec![hidden("label", label)],
        Form::Add | Form::Revoke => return None,
    };
    let effect = i18n::effect(Boot::here().lang, form, &user.name, label)?;
    // Password managers look for the name in a text field.
    let head = view! { <p>{effect}</p><input hidden type="text" name="user" autocomplete="username" value=user.name.clone()/> };
    Some([head.into_any()].into_iter().chain(inputs).collect())
}

fn warning(text: &'static str) -> AnyView {
    view! { <p class="banner warn"><Icon name="warn"/><span>{text}</span></p> }.into_any()
}
