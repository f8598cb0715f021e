//! The inputs of the forms. The server checks them, and its objection appears below the input that it names.

use console_data::forms::Rejected;
use kit::components::Icon;
use leptos::prelude::*;

/// Makes the inputs of one open form.
#[derive(Clone, Copy)]
pub(crate) struct Fields {
    pub(crate) rejected: RwSignal<Option<Rejected>>,
    /// What the inputs have at first.
    values: StoredValue<Vec<(String, String)>>,
}

impl Fields {
    pub(crate) fn new(values: Vec<(String, String)>) -> Self {
        Self { rejected: RwSignal::new(None), values: StoredValue::new(values) }
    }

    pub(crate) fn value(self, name: &str) -> String {
        let find =
            |all: &Vec<(String, String)>| Some(all.iter().find(|it| it.0 == name)?.1.clone());
        self.values.with_value(find).unwrap_or_default()
    }

    pub(crate) fn hidden(self, name: &'static str) -> AnyView {
        view! { <input type="hidden" name=name value=self.value(name)/> }.into_any()
    }

    pub(crate) fn text(
        self,
        name: &'static str,
        label: &'static str,
        hint: &'static str,
    ) -> AnyView {
        let is_secret = matches!(name, "secret" | "password");
        let input = view! {
            <input
                class="in" id=format!("field-{name}") name=name value=self.value(name)
                type=if is_secret { "password" } else { "text" }
                autocomplete=if is_secret { "new-password" } else { "off" }
                autocapitalize="off" spellcheck="false" autofocus=name == "name"
                aria-describedby=format!("note-{name}")
                aria-invalid=move || self.objection(name).map(|_| "true")
            />
        };
        self.field(name, label, hint, input.into_any())
    }

    pub(crate) fn lines(
        self,
        name: &'static str,
        label: &'static str,
        hint: &'static str,
    ) -> AnyView {
        // The server writes the children of a text area verbatim.
        let html = self.value(name).replace('&', "&amp;").replace('<', "&lt;");
        let input = view! { <textarea class="in" id=format!("field-{name}") name=name rows="3" spellcheck="false" aria-describedby=format!("note-{name}") inner_html=html></textarea> };
        self.field(name, label, hint, input.into_any())
    }

    /// `options` has values and their labels.
    pub(crate) fn select(
        self,
        name: &'static str,
        label: &'static str,
        options: &[(&str, &str)],
    ) -> AnyView {
        let chosen = self.value(name);
        let options = options.iter().map(|&(value, text)| {
            view! { <option value=value.to_owned() selected=value == chosen>{text.to_owned()}</option> }
        });
        let input = view! { <select class="in" id=format!("field-{name}") name=name aria-describedby=format!("note-{name}")>{options.collect_view()}</select> };
        self.field(name, label, "", input.into_any())
    }

    pub(crate) fn check(self, name: &'static str, label: &'static str) -> AnyView {
        self.tick("checkbox", name, "true".to_owned(), label.to_owned())
    }

    pub(crate) fn tick(
        self,
        kind: &'static str,
        name: &'static str,
        value: String,
        label: String,
    ) -> AnyView {
        let is_checked = self.value(name) == value;
        view! { <label class="check" data-field=name><input type=kind name=name value=value checked=is_checked/>{label}</label> }.into_any()
    }

    fn objection(self, name: &str) -> Option<String> {
        Some(self.rejected.get().filter(|it| it.field.as_deref() == Some(name))?.message)
    }

    /// The style sheet finds a field by `data-field`, and hides it while it does not apply.
    fn field(
        self,
        name: &'static str,
        label: &'static str,
        hint: &'static str,
        input: AnyView,
    ) -> AnyView {
        let note = move || {
            match self.objection(name) {
            Some(text) => view! { <span class="err" role="alert" data-testid="form-errors"><Icon name="warn"/>{text}</span> }.into_any(),
            None => (!hint.is_empty()).then_some(hint).into_any(),
        }
        };
        view! {
            <div class="field" data-field=name on:input=move |_| self.rejected.set(None)>
                <label for=format!("field-{name}")>{label}</label>
                {input}
                <div class="help" id=format!("note-{name}")>{note}</div>
            </div>
        }
        .into_any()
    }
}

/// Names and values, as [`Fields::new`] takes them.
pub(crate) fn pairs(all: &[(&str, &str)]) -> Vec<(String, String)> {
    all.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect()
}
