//! A form field of any kind.

use kit::components::Icon;
use leptos::prelude::*;

use super::FormState;
use app_definition::{Field, Kind, List, Place};
use apps_kit::i18n::FormWords;

/// A field with its label and, below it, help text or an error.
///
/// The element is created once and then updated in place. Recreating it while the user types would lose the focus.
#[component]
pub(super) fn Input(
    form_state: FormState,
    place: Place,
    /// Width on the form's 12-column grid.
    width: u8,
    /// Whether the field is read-only.
    #[prop(optional)]
    is_read_only: bool,
    /// Whether the field has the focus when the dialog opens.
    #[prop(optional)]
    has_focus: bool,
) -> impl IntoView {
    let is_shown = Memo::new(move |_| form_state.form.with(|form| form.is_shown(place)));
    let is_secret = form_state.form.with_untracked(|form| form.is_read_only(place));
    let style = format!("--c:{width}");
    move || {
        is_shown.get().then(|| {
            let is_read_only = is_read_only || is_secret;
            let control = Control { form_state, place, is_read_only, is_secret, has_focus };
            if place.kind() == Kind::Flag {
                return view! { <div style=style.clone()><Flag control=control/></div> }.into_any();
            }
            view! { <div class="field" style=style.clone()><Labelled control=control/></div> }
                .into_any()
        })
    }
}

/// Data that every kind of field needs.
#[derive(Clone, Copy)]
struct Control {
    form_state: FormState,
    place: Place,
    is_read_only: bool,
    /// Whether the value refers to a secret.
    is_secret: bool,
    has_focus: bool,
}

impl Control {
    fn value(self) -> Memo<String> {
        Memo::new(move |_| self.form_state.form.with(|form| form.text(self.place).to_owned()))
    }

    fn put(self, text: String) {
        self.form_state.put(self.place, text);
    }

    /// Whether it has the value of a variable, which shows only while the field has the focus.
    fn is_veiled(self) -> bool {
        matches!(self.place, Place::Cell(List::Env, _, 1)) && !self.is_secret
    }

    fn leave(self) {
        self.form_state.leave(self.place);
    }

    /// The `data-testid`, such as `field-cpus` or `field-dockerPortMappings.0.hostPort`, where 0 is the row's current
    /// index.
    fn test_id(self) -> String {
        match self.place {
            Place::Field(field) => format!("field-{}", field.name()),
            Place::Cell(list, key, column) => {
                let rows = self.form_state.form.with(|form| form.keys(list));
                let row = rows.iter().position(|row| *row == key).unwrap_or(0);
                format!("field-{}.{row}.{}", list.name(), list.columns()[column].name)
            }
        }
    }
}

#[component]
fn Flag(control: Control) -> impl IntoView {
    let words = FormWords::here();
    let value = control.value();
    let is_on = move || value.with(|value| value == "true");
    view! {
        <label class="check">
            <input
                type="checkbox"
                id=control.place.id()
                data-testid=move || control.test_id()
                prop:checked=is_on
                checked=untrack(is_on)
                on:change=move |event| control.put(event_target_checked(&event).to_string())
            />
            {words.label(control.place)}
        </label>
    }
}

#[component]
fn Labelled(control: Control) -> impl IntoView {
    let words = FormWords::here();
    let place = control.place;
    let id = place.id();
    let note = format!("{id}-note");
    let problem = Memo::new(move |_| {
        control.form_state.issues.with(|issues| {
            issues.iter().find(|issue| issue.place == Some(place)).map(|issue| issue.text.clone())
        })
    });
    let below = move || match problem.get() {
        Some(problem) => view! { <span class="err"><Icon name="warn"/>{problem}</span> }.into_any(),
        None if control.is_secret => words.secret_help.into_any(),
        None if place == Place::Field(Field::Cmd)
            && control.form_state.form.with(|it| it.has_arguments) =>
        {
            words.arguments_help.into_any()
        }
        None => words.help(place).into_any(),
    };
    let required_marker = (place == Place::Field(Field::Id) && !control.is_read_only)
        .then(|| view! { " "<span class="opt">{words.required}</span> });
    let has_error = Memo::new(move |_| problem.with(Option::is_some));
    view! {
        <label for=id>{words.label(place)}{required_marker}</label>
        {element(control, has_error, note.clone())}
        <span class="help" id=note>{below}</span>
    }
}

/// The input, text area or select element.
fn element(control: Control, has_error: Memo<bool>, note: String) -> AnyView {
    let words = FormWords::here();
    let (place, value) = (control.place, control.value());
    let is_invalid = move || has_error.get().then_some("true");
    match place.kind() {
        Kind::Choice(choices) => {
            let options = choices.iter().map(|choice| {
                let is_chosen = move || value.with(|value| value == choice);
                view! { <option value=*choice selected=is_chosen>{words.choice(choice)}</option> }
            });
            view! {
                <select
                    class="in"
                    id=place.id()
                    data-testid=move || control.test_id()
                    aria-describedby=note
                    aria-invalid=is_invalid
                    prop:value=value
                    on:change=move |event| control.put(event_target_value(&event))
                >
                    {options.collect_view()}
                </select>
            }
            .into_any()
        }
        Kind::Text
            if matches!(place, Place::Field(Field::Cmd) | Place::Cell(List::Files, _, 1)) =>
        {
            view! {
                <textarea
                    class="in code"
                    rows=if matches!(place, Place::Cell(..)) { "10" } else { "3" }
                    autocapitalize="off"
                    id=place.id()
                    data-testid=move || control.test_id()
                    spellcheck="false"
                    aria-describedby=note
                    aria-invalid=is_invalid
                    prop:value=value
                    on:input=move |event| control.put(event_target_value(&event))
                    on:blur=move |_| control.leave()
                >
                    {value.get_untracked()}
                </textarea>
            }
            .into_any()
        }
        kind => view! {
            <input
                class="in"
                id=place.id()
                data-testid=move || control.test_id()
                autocomplete="off"
                autocapitalize="off"
                spellcheck="false"
                inputmode=if matches!(kind, Kind::Number { .. }) { "decimal" } else { "text" }
                placeholder=place.default()
                readonly=control.is_read_only
                autofocus=control.has_focus
                list=choices(place)
                data-veiled=control.is_veiled()
                data-path=place == Place::Field(Field::Id)
                aria-describedby=note
                aria-invalid=is_invalid
                prop:value=value
                value=value.get_untracked()
                on:input=move |event| control.put(event_target_value(&event))
                on:blur=move |_| control.leave()
            />
        }
        .into_any(),
    }
}

/// The id of the list of values that a field offers.
fn choices(place: Place) -> Option<&'static str> {
    match place {
        Place::Cell(List::Secrets, _, 0) => Some(super::secrets::CHOICES),
        Place::Field(Field::Image) => Some(apps_kit::images::CHOICES),
        Place::Field(_) | Place::Cell(..) => None,
    }
}
