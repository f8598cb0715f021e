//! The inputs of the forms. The server checks them, and its objection appears below the input that it names.

use console_data::forms::Rejected;
use kit::boot::Boot;
use kit::components::Icon;
use kit::i18n::AccountWords;
use leptos::prelude::*;
use wire::accounts::Role;
use wire::accounts::TOKEN_DAYS;

use crate::i18n::{self, UserWords};

/// Makes the inputs of one open form.
#[derive(Clone, Copy, Default)]
pub(crate) struct Fields {
    pub(crate) rejected: RwSignal<Option<Rejected>>,
}

/// What an input takes.
enum Content {
    Text(String),
    /// With the value of `autocomplete`.
    Password(&'static str),
}

const EMPTY: Content = Content::Text(String::new());
const NEW_PASSWORD: Content = Content::Password("new-password");

impl Fields {
    pub(crate) fn name(self) -> AnyView {
        self.input("user", AccountWords::here().name, UserWords::here().name_hint, EMPTY)
    }

    pub(crate) fn typed_name(self) -> AnyView {
        self.input("typed", UserWords::here().type_name, "", EMPTY)
    }

    pub(crate) fn label(self) -> AnyView {
        self.input("label", UserWords::here().label, UserWords::here().label_hint, EMPTY)
    }

    pub(crate) fn validity() -> AnyView {
        let (words, lang) = (UserWords::here(), Boot::here().lang);
        let option = |days: u64| view! { <option value=(days * 24 * 60 * 60).to_string() selected=days == TOKEN_DAYS.unsigned_abs()>{i18n::days(lang, days)}</option> };
        view! {
            <div class="field">
                <label for="field-valid_for_seconds">{words.valid_for}</label>
                <select class="in" id="field-valid_for_seconds" name="valid_for_seconds">
                    {Vec::from([1, 7, 30, 90, 365, 3_650].map(option))}
                </select>
            </div>
        }
        .into_any()
    }

    pub(crate) fn old_password(self) -> AnyView {
        self.input(
            "old_password",
            UserWords::here().old_password,
            "",
            Content::Password("current-password"),
        )
    }

    pub(crate) fn new_password(self) -> AnyView {
        let words = UserWords::here();
        let first = self.input("password", words.new_password, words.password_hint, NEW_PASSWORD);
        vec![first, self.input("repeated", words.repeat_password, "", NEW_PASSWORD)].into_any()
    }

    /// The style sheet shows the groups only while "Deployer" is chosen, so that this needs no JavaScript.
    pub(crate) fn role(self, chosen: &Role) -> AnyView {
        let words = UserWords::here();
        let choices = Role::NAMES.map(|role| {
            let is_chosen = role == chosen.name();
            view! {
                <label>
                    <input type="radio" name="role" value=role checked=is_chosen autofocus=is_chosen/>
                    <b>{AccountWords::here().role(role)}</b>
                    <span class="dim">{words.rights(role)}</span>
                </label>
            }
        });
        let groups = self.input(
            "groups",
            words.groups,
            words.groups_hint,
            Content::Text(chosen.groups().join(", ")),
        );
        view! { <fieldset class="roles explained-choices"><legend>{words.role}</legend>{Vec::from(choices)}{groups}</fieldset> }.into_any()
    }

    pub(crate) fn open_cluster() -> AnyView {
        view! { <label class="check"><input type="checkbox" name="open_cluster" value="true" required=true/>{UserWords::here().open_cluster}</label> }.into_any()
    }

    fn input(
        self,
        name: &'static str,
        label: &'static str,
        hint: &'static str,
        content: Content,
    ) -> AnyView {
        let (kind, autocomplete, value) = match content {
            Content::Text(value) => ("text", "off", value),
            Content::Password(autocomplete) => ("password", autocomplete, String::new()),
        };
        let objection = move || {
            Some(self.rejected.get().filter(|it| it.field.as_deref() == Some(name))?.message)
        };
        let note = move || {
            match objection() {
            Some(text) => view! { <span class="err" role="alert" data-testid="form-errors"><Icon name="warn"/>{text}</span> }.into_any(),
            None => hint.into_any(),
        }
        };
        let id = |prefix| format!("{prefix}-{name}");
        view! {
            <div class="field">
                <label for=id("field")>{label}</label>
                <input
                    class="in"
                    id=id("field")
                    name=name
                    type=kind
                    value=value
                    autocomplete=autocomplete
                    autocapitalize="off"
                    spellcheck="false"
                    autofocus=true
                    aria-describedby=id("note")
                    aria-invalid=move || objection().map(|_| "true")
                    on:input=move |_| self.rejected.set(None)
                />
                <div class="help" id=id("note")>{note}</div>
            </div>
        }
        .into_any()
    }
}

pub(crate) fn hidden(name: &'static str, value: &str) -> AnyView {
    view! { <input type="hidden" name=name value=value.to_owned()/> }.into_any()
}
