//! The definition while it is being edited, either in the form or as JSON.

use console_data::is_pod;
use kit::boot::Lang;
use leptos::prelude::*;
use wire::json_text::{self, Mistake};

use crate::form::Issue;
use app_definition::json;
use app_definition::{Form, List, Place, Problem};
use apps_kit::i18n::definition::phrases;

/// A definition that is being edited.
#[derive(Clone, Copy)]
pub(super) struct Draft {
    /// The JSON text. In JSON mode this is the user's input. In form mode it is the JSON that was used to fill the
    /// form.
    pub(super) text: RwSignal<String>,
    pub(super) form: RwSignal<Form>,
    /// Whether the dialog is in JSON mode.
    pub(super) is_json: RwSignal<bool>,
    /// The current definition.
    pub(super) definition: Memo<String>,
    /// Whether it is a pod, or was one when it was last valid JSON.
    pub(super) is_pod: Memo<bool>,
    /// The syntax error, if the definition is not valid JSON.
    pub(super) mistake: Memo<Option<Mistake>>,
    /// Fields whose errors are shown.
    pub(super) flagged: RwSignal<Vec<Place>>,
    /// Two JSON texts that are saved when the dialog enters JSON mode: the text that the form was filled from, and the
    /// text that the form produced. They are used to restore the form when the user switches back to it.
    form_snapshot: StoredValue<(String, String)>,
}

impl Draft {
    /// Creates a draft from the JSON definition `initial`.
    pub(super) fn new(initial: &str, is_json: bool) -> Self {
        let text = RwSignal::new(initial.to_owned());
        let form = RwSignal::new(read(initial));
        let holds_pod = |text: &str| serde_json::from_str(text).ok().map(|json| is_pod(&json));
        let is_json = RwSignal::new(is_json || holds_pod(initial) == Some(true));
        let definition = Memo::new(move |_| {
            if is_json.get() {
                // Some editors add an invisible byte order mark.
                text.with(|text| text.trim_start_matches('\u{feff}').to_owned())
            } else {
                form.with(|form| text.with(|text| form.write(text)))
            }
        });
        let mistake = Memo::new(move |_| definition.with(|text| json::problem(text)));
        let is_pod = Memo::new(move |last: Option<&bool>| {
            definition.with(|text| holds_pod(text)).or(last.copied()).unwrap_or_default()
        });
        let form_snapshot = StoredValue::new((String::new(), String::new()));
        let flagged = RwSignal::new(Vec::new());
        Self { text, form, is_json, definition, is_pod, mistake, flagged, form_snapshot }
    }

    /// Returns true if the definition is not a valid JSON object.
    pub(super) fn is_broken(self) -> bool {
        self.mistake.with(Option::is_some)
    }

    /// The definition with common copy-and-paste mistakes fixed; `None` if it is still not valid JSON.
    pub(super) fn repaired(self) -> Option<String> {
        self.definition.with(|definition| json_text::repair(definition))
    }

    /// Switches JSON mode on or off.
    ///
    /// If the JSON was not edited, switching back restores the form, including rows that do not appear in the JSON.
    pub(super) fn switch(self, is_json: bool) {
        if is_json {
            let definition = self.definition.get_untracked();
            self.form_snapshot.set_value((self.text.get_untracked(), definition.clone()));
            self.text.set(definition);
        } else {
            let text = self.definition.get_untracked();
            match self.form_snapshot.get_value() {
                (source, produced) if produced == text => self.text.set(source),
                _ => {
                    // Clear `flagged`, because it refers to the form's old rows, and the form is about to be rebuilt
                    // with new rows.
                    self.flagged.set(Vec::new());
                    self.form.set(read(&text));
                }
            }
        }
        self.is_json.set(is_json);
    }

    /// The validation errors to show in the form. Empty in JSON mode, where validation is left to Marathon.
    ///
    /// Missing values are reported only after the user has tried to submit the form (`was_tried`).
    pub(super) fn issues(self, lang: Lang, was_tried: bool) -> Vec<Issue> {
        if self.is_json.get() {
            return Vec::new();
        }
        let is_flagged = |place: Place, problem: Problem| {
            self.flagged.with(|flagged| flagged.contains(&place))
                && (was_tried || problem != Problem::Missing)
        };
        self.form.with(|form| {
            let problems = form.problems().into_iter();
            let problems = problems.filter(|(place, problem)| is_flagged(*place, *problem));
            let issue = |(place, problem)| Issue {
                place: Some(place),
                path: form.path(place),
                text: phrases::problem(lang, problem),
            };
            problems.map(issue).collect()
        })
    }

    /// Makes all of the form's validation errors visible. Returns whether there are any.
    pub(super) fn show_all_errors(self) -> bool {
        if self.is_json.get_untracked() {
            return false;
        }
        let invalid = self.form.with_untracked(Form::problems).into_iter().map(|(place, _)| place);
        self.flagged.set(invalid.collect());
        self.flagged.with_untracked(|flagged| !flagged.is_empty())
    }
}

/// Reads a definition into a form; an invalid one gives an empty form.
fn read(text: &str) -> Form {
    let mut form = Form::read(text).or_else(|| Form::read("{}")).expect("`{}` is an object");
    if form.is_job && form.keys(List::Schedules).is_empty() {
        form.add(List::Schedules);
    }
    form
}

#[cfg(test)]
mod tests {
    use super::*;
    use app_definition::{Field, template};

    #[test]
    fn switching_to_json_and_back_preserves_the_form() {
        let owner = Owner::new();
        owner.with(|| {
            let initial = template("tomcat");
            let draft = Draft::new(initial, false);
            let choose = |network: &str| {
                draft
                    .form
                    .update(|form| form.put(Place::Field(Field::Network), network.to_owned()));
            };
            choose("host");
            draft.switch(true);
            assert!(
                !draft.text.get_untracked().contains("8080"),
                "port mappings do not apply to the host network"
            );
            draft.switch(false);
            choose("bridge");
            assert_eq!(draft.definition.get_untracked(), initial);
        });
    }

    #[test]
    fn pasted_json_with_a_bom_or_comments_is_accepted_or_repaired() {
        let owner = Owner::new();
        owner.with(|| {
            let draft = Draft::new(template(""), true);
            draft.text.set("\u{feff}{\"id\": \"x\"}".to_owned());
            assert!(!draft.is_broken(), "a byte order mark is not an error");
            draft.text.set("{\"id\": \"x\", # the name\n}".to_owned());
            assert!(draft.is_broken());
            let repaired = draft.repaired().unwrap();
            draft.text.set(repaired);
            assert!(!draft.is_broken());
        });
    }

    #[test]
    fn json_edits_appear_in_the_form() {
        let owner = Owner::new();
        owner.with(|| {
            let draft = Draft::new(template(""), true);
            draft.text.set("{\"id\": \"x\", \"new\": 1}".to_owned());
            draft.switch(false);
            let id =
                draft.form.with_untracked(|form| form.text(Place::Field(Field::Id)).to_owned());
            assert_eq!(id, "x");
            assert_eq!(draft.definition.get_untracked(), "{\"id\": \"x\", \"new\": 1}");
            draft.text.set("{".to_owned());
            assert!(draft.is_broken());
        });
    }
}
