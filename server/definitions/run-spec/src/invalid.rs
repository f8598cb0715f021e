//! Validation errors for app definitions, with the same messages and field paths as in the original Marathon.

use std::fmt;

use wire::marathon::{ErrorBody, ErrorDetails, Violation};

use super::Message;

/// Why a definition is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidDefinition {
    /// The request has no body.
    #[error("the request body is empty")]
    Empty,
    /// The body is not JSON.
    #[error("malformed JSON: {0}")]
    Syntax(String),
    /// Fields have the wrong type or violate the API's schema.
    #[error("the JSON does not match the schema: {0}")]
    Schema(Violations),
    /// The definition breaks a rule, or asks for something that is not available.
    #[error("the definition is not valid: {0}")]
    Invalid(Violations),
}

impl InvalidDefinition {
    /// The HTTP status.
    pub fn status(&self) -> u16 {
        match self {
            Self::Empty | Self::Syntax(_) => 400,
            Self::Schema(_) | Self::Invalid(_) => 422,
        }
    }

    /// The error body.
    pub fn body(&self) -> ErrorBody {
        let (message, details) = match self {
            Self::Empty => (
                "Please specify data in JSON format",
                ErrorDetails::Text("No content to map due to end-of-input".to_owned()),
            ),
            Self::Syntax(text) => ("Invalid JSON", ErrorDetails::Text(text.clone())),
            Self::Schema(violations) => {
                ("Invalid JSON", ErrorDetails::Violations(violations.0.clone()))
            }
            Self::Invalid(violations) => {
                ("Object is not valid", ErrorDetails::Violations(violations.0.clone()))
            }
        };
        ErrorBody { message: message.to_owned(), details: Some(details), ..ErrorBody::default() }
    }

    /// All that is wrong in one line, in our words rather than Marathon's.
    pub fn explained(&self) -> String {
        let (Self::Schema(all) | Self::Invalid(all)) = self else { return self.to_string() };
        let line = |it: &Violation| {
            let texts = if it.explanations.is_empty() { &it.errors } else { &it.explanations };
            format!("{}: {}", it.path, texts.join("; "))
        };
        Vec::from_iter(all.0.iter().map(line)).join(", ")
    }

    /// The same violations, at the paths that `rename` makes of theirs.
    #[must_use]
    pub fn renamed(self, rename: impl Fn(&str) -> String) -> Self {
        let renamed = |Violations(all)| {
            let renamed = |it: Violation| Violation { path: rename(&it.path), ..it };
            Violations(all.into_iter().map(renamed).collect())
        };
        match self {
            Self::Empty | Self::Syntax(_) => self,
            Self::Schema(violations) => Self::Schema(renamed(violations)),
            Self::Invalid(violations) => Self::Invalid(renamed(violations)),
        }
    }

    /// Creates a refusal for a definition that breaks a single rule.
    pub fn rule(path: impl Into<String>, error: impl Into<Message>) -> Self {
        let mut violations = Violations::default();
        violations.add(path, error);
        Self::Invalid(violations)
    }
}

/// Maximum number of invalid field paths reported in one response. A body may break thousands of rules.
const MAX_PATHS: usize = 200;

/// All errors of one validation phase: one entry per path, in the order found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Violations(Vec<Violation>);

impl Violations {
    /// Adds an error at `path`, such as `/cpus`, `/constraints(0)`, or `/` for the whole definition.
    pub fn add(&mut self, path: impl Into<String>, message: impl Into<Message>) {
        let (path, Message { error, explanation, code }) = (path.into(), message.into());
        let existing = self.0.iter().position(|violation| violation.path == path);
        let index = existing.unwrap_or(self.0.len());
        if existing.is_none() {
            if index == MAX_PATHS {
                return;
            }
            self.0.push(Violation { path, ..Violation::default() });
        }
        let Violation { errors, explanations, codes, .. } = &mut self.0[index];
        if let Some(code) = code {
            codes.resize(errors.len(), String::new());
            codes.push(code);
        }
        // `explanations` is either empty or has one entry per error. If an error has no explanation, its entry is the
        // error text itself.
        if explanation.is_some() && explanations.is_empty() {
            explanations.clone_from(errors);
        }
        if explanation.is_some() || !explanations.is_empty() {
            explanations.push(explanation.unwrap_or_else(|| error.clone()));
        }
        errors.push(error);
    }

    /// Adds `message` at `path` if `is_violated`.
    pub fn forbid(
        &mut self,
        is_violated: bool,
        path: impl Into<String>,
        message: impl Into<Message>,
    ) {
        if is_violated {
            self.add(path, message);
        }
    }

    /// Adds the violations of an object that is nested at `prefix`.
    pub fn add_nested(&mut self, prefix: &str, nested: Self) {
        for violation in nested.0.into_iter().take(MAX_PATHS - self.0.len()) {
            let path = format!("{prefix}{}", violation.path.trim_end_matches('/'));
            self.0.push(Violation { path, ..violation });
        }
    }

    /// Removes the violations that also appear in `known`.
    pub(super) fn without(mut self, known: &Self) -> Self {
        self.0.retain(|violation| !known.0.contains(violation));
        self
    }

    /// Whether there are no errors.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The entries.
    pub fn as_slice(&self) -> &[Violation] {
        &self.0
    }

    /// Fails with the violations, if there are any, as errors against the schema.
    pub fn or_schema(self) -> Result<(), InvalidDefinition> {
        if self.is_empty() { Ok(()) } else { Err(InvalidDefinition::Schema(self)) }
    }

    /// Fails with the violations, if there are any, as broken rules.
    pub fn or_invalid(self) -> Result<(), InvalidDefinition> {
        if self.is_empty() { Ok(()) } else { Err(InvalidDefinition::Invalid(self)) }
    }
}

impl fmt::Display for Violations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, violation) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            write!(f, "{comma}{}: {}", violation.path, violation.errors.join("; "))?;
        }
        Ok(())
    }
}
