//! The inputs of the forms. The server checks them, and its objection appears below the input that it names.

use apps_kit::files::{Chosen, DropZone, Takes, decoded};
use console_data::forms::Rejected;
use kit::boot::Boot;
use kit::components::Icon;
use leptos::html;
use leptos::prelude::*;

/// That of a certificate with its issuers and its key.
const MAX_FILE_BYTES: usize = 64 << 10;

/// Makes the inputs of one form.
#[derive(Clone, Copy)]
pub(crate) struct Fields {
    /// Begins the ids, since a dialog can be open over a form with the same inputs.
    form: &'static str,
    pub(crate) rejected: RwSignal<Option<Rejected>>,
}

impl Fields {
    pub(crate) fn new(form: &'static str) -> Self {
        Self { form, rejected: RwSignal::new(None) }
    }

    pub(crate) fn id(self, name: &str) -> String {
        format!("{}-{name}", self.form)
    }

    pub(crate) fn note_id(self, name: &str) -> String {
        self.id(name) + "-note"
    }

    pub(crate) fn is_invalid(self, name: &str) -> Option<&'static str> {
        self.objection(name).map(|_| "true")
    }

    pub(crate) fn text(
        self,
        name: &'static str,
        label: &'static str,
        value: String,
        help: &'static str,
    ) -> AnyView {
        let input = view! {
            <input class="in" id=self.id(name) name=name value=value autocomplete="off" autocapitalize="off" spellcheck="false"
                aria-describedby=self.note_id(name) aria-invalid=move || self.is_invalid(name)/>
        };
        self.field(name, label, help, input.into_any())
    }

    /// It is always empty at first.
    pub(crate) fn password(self, label: &'static str, help: &'static str) -> AnyView {
        let name = "password";
        let input = view! {
            <input class="in" type="password" id=self.id(name) name=name autocomplete="new-password"
                aria-describedby=self.note_id(name) aria-invalid=move || self.is_invalid(name)/>
        };
        self.field(name, label, help, input.into_any())
    }

    /// For PEM text, which can also be taken from files. `value` may not have a key.
    pub(crate) fn pem(
        self,
        name: &'static str,
        label: &'static str,
        value: &str,
        [help, hint]: [&'static str; 2],
    ) -> AnyView {
        let (area, lang) = (NodeRef::<html::Textarea>::new(), Boot::here().lang);
        let take = Callback::new(move |files: Vec<Chosen>| {
            leptos::task::spawn_local(async move {
                let Some(area) = area.try_get_untracked().flatten() else { return };
                // A certificate and its key often come in two files, and may be chosen one after the other.
                let is_refused = self.rejected.try_update(Option::take).flatten().is_some();
                let mut all =
                    if name == "pem" && !is_refused { area.value() } else { String::new() };
                for file in files {
                    let text = file.bytes(lang, MAX_FILE_BYTES).await.and_then(|it| {
                        decoded(&it).ok_or_else(|| wording::domains::not_pem(lang, &file.path))
                    });
                    match text {
                        Ok(text) => all = format!("{all}{}\n", text.trim()),
                        Err(message) => drop(
                            self.rejected
                                .try_set(Some(Rejected { message, field: Some(name.to_owned()) })),
                        ),
                    }
                }
                area.set_value(&all);
            });
        });
        // The server writes the children of a text area verbatim.
        let html = value.replace('&', "&amp;").replace('<', "&lt;");
        let input = view! {
            <textarea node_ref=area class="in code" id=self.id(name) name=name rows="4" autocomplete="off" spellcheck="false" inner_html=html
                aria-describedby=self.note_id(name) aria-invalid=move || self.is_invalid(name)></textarea>
            <DropZone name=name takes=if name == "pem" { Takes::Files } else { Takes::File } hint=hint on_chosen=take/>
        };
        self.field(name, label, help, input.into_any())
    }

    pub(crate) fn check(self, name: &'static str, label: AnyView, is_checked: bool) -> AnyView {
        view! {
            <div class="field" data-field=name on:input=move |_| self.rejected.set(None)>
                <label class="check"><input type="checkbox" id=self.id(name) name=name value="true" checked=is_checked/><span>{label}</span></label>
                {move || self.objection(name).map(error)}
            </div>
        }
        .into_any()
    }

    /// The style sheet finds a field by `data-field`, and hides it while it does not apply.
    pub(crate) fn field(
        self,
        name: &'static str,
        label: &'static str,
        help: &'static str,
        input: AnyView,
    ) -> AnyView {
        let note = move || self.objection(name).map_or_else(|| help.into_any(), error);
        view! {
            <div class="field" data-field=name on:input=move |_| self.rejected.set(None)>
                <label for=self.id(name)>{label}</label>
                {input}
                <div class="help" id=self.note_id(name)>{note}</div>
            </div>
        }
        .into_any()
    }

    pub(crate) fn objection(self, name: &str) -> Option<String> {
        Some(self.rejected.get().filter(|it| it.field.as_deref() == Some(name))?.message)
    }
}

pub(crate) fn hidden(name: &'static str, value: String) -> AnyView {
    view! { <input type="hidden" name=name value=value/> }.into_any()
}

fn error(text: String) -> AnyView {
    view! { <span class="err" role="alert" data-testid="form-errors"><Icon name="warn"/>{text}</span> }.into_any()
}
