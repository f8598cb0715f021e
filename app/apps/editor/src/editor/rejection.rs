//! Tracks the errors with which Marathon rejected a definition. Each error is shown until the user changes the value
//! that caused it.

use kit::api::FailedChange;
use kit::boot::Lang;
use kit::i18n::ShellWords;
use wire::marathon::Violation;

use crate::form::Issue;
use app_definition::Form;
use app_definition::json;
use apps_kit::i18n::definition::phrases;

/// A rejection, together with the definition that was rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Refused {
    definition: String,
    refusal: FailedChange,
}

impl Refused {
    /// Records the rejection of a definition.
    pub(super) fn new(definition: String, refusal: FailedChange) -> Self {
        Self { definition, refusal }
    }

    /// Builds a rejection for an error that the console found without asking Marathon. `path` is the error's location.
    pub(super) fn at(path: &str, error: &str) -> FailedChange {
        let violation = Violation {
            path: path.to_owned(),
            errors: vec![error.to_owned()],
            ..Violation::default()
        };
        FailedChange { violations: vec![violation], ..FailedChange::default() }
    }

    /// Whether a deployment blocked the request, and the definition (`current`) has not been edited since. If so,
    /// submitting again forces the change. If the user edits the definition first, they must confirm the forced change
    /// again.
    pub(super) fn is_locked(&self, current: &str) -> bool {
        !self.refusal.locked_by.is_empty() && self.definition == current
    }

    /// Whether `current` failed because of the connection or the server, and not because of what it says.
    pub(super) fn is_outage(&self, current: &str) -> bool {
        let FailedChange { status, violations, .. } = &self.refusal;
        matches!(status, 0 | 500..) && violations.is_empty() && self.definition == current
    }

    /// The errors that still apply to the current definition.
    pub(super) fn issues(&self, lang: Lang, current: &str) -> Vec<Issue> {
        if !self.refusal.locked_by.is_empty() {
            return Vec::new();
        }
        if self.refusal.violations.is_empty() {
            let text = match self.refusal.status {
                0 => ShellWords::of(lang).offline.to_owned(),
                _ => phrases::coded(lang, &self.refusal.code)
                    .unwrap_or_else(|| self.refusal.message.clone()),
            };
            let issue = Issue { place: None, path: "/".to_owned(), text };
            return if self.definition == current { vec![issue] } else { Vec::new() };
        }
        let form = Form::read(current);
        let still_applies = |violation: &&Violation| {
            let path = &violation.path;
            json::text_at_path(&self.definition, path) == json::text_at_path(current, path)
        };
        let issues = self.refusal.violations.iter().filter(still_applies).flat_map(|violation| {
            let place = form.as_ref().and_then(|form| form.place_of(&violation.path));
            violation.errors.iter().enumerate().map(move |(index, error)| {
                let explanation = violation.explanations.get(index).unwrap_or(error);
                let coded = violation.codes.get(index).and_then(|it| phrases::coded(lang, it));
                Issue {
                    place,
                    path: violation.path.clone(),
                    text: coded
                        .unwrap_or_else(|| phrases::refused(lang, place, error, explanation)),
                }
            })
        });
        issues.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use app_definition::{Field, Place};

    fn issues(refused: &Refused, current: &str) -> Vec<(String, String)> {
        let issues = refused.issues(Lang::En, current).into_iter();
        issues.map(|issue| (issue.path, issue.text)).collect()
    }

    #[test]
    fn a_field_error_clears_when_its_value_changes() {
        let body = r#"{"message": "Invalid JSON", "details": [
            {"path": "/cpus", "errors": ["error.min"]}, {"path": "/mem", "errors": ["error.min"]}]}"#;
        let sent = "{\"id\": \"a\", \"cpus\": -1, \"mem\": -1}";
        let refused = Refused::new(sent.to_owned(), FailedChange::from_body(422, body));
        let place = refused.issues(Lang::En, sent)[0].place;
        assert_eq!(place, Some(Place::Field(Field::Cpus)));
        let cpus = ("/cpus".to_owned(), "Enter a number, 0.001 or more.".to_owned());
        assert_eq!(issues(&refused, sent)[0], cpus);
        assert_eq!(issues(&refused, &sent.replace("\"mem\": -1", "\"mem\": 1")), [cpus]);
    }

    #[test]
    fn a_missing_secret_leads_to_the_page_that_sets_it_whatever_the_message_says() {
        let body = r#"{"message": "", "details": [
            {"path": "/secrets", "errors": ["needs the secret '/c'"], "codes": ["secret_unknown:/b"]}]}"#;
        let refused = Refused::new("{}".to_owned(), FailedChange::from_body(422, body));
        assert_eq!(
            issues(&refused, "{}")[0].1,
            "The secret /b does not exist. Set it under Secrets."
        );
    }

    #[test]
    fn only_a_failed_connection_or_server_is_an_outage() {
        let is_outage = |refusal| Refused::new("{}".to_owned(), refusal).is_outage("{}");
        let with = |status| FailedChange { status, ..FailedChange::default() };
        let refusals = [with(0), with(503), with(409), Refused::at("/", "x")];
        assert_eq!(refusals.map(is_outage), [true, true, false, false]);
    }

    #[test]
    fn a_general_error_clears_on_any_edit() {
        let refusal =
            FailedChange { status: 409, message: "taken".to_owned(), ..FailedChange::default() };
        let refused = Refused::new("{}".to_owned(), refusal);
        assert_eq!(issues(&refused, "{}"), [("/".to_owned(), "taken".to_owned())]);
        assert_eq!(issues(&refused, "{ }"), []);
        let refused = Refused::new("{}".to_owned(), Refused::at("/", "x"));
        assert_eq!(issues(&refused, "{\"a\": 1}"), []);
    }
}
