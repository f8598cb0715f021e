//! Fills in `$NAME`, `${NAME}` and their forms with `-`, `+` and `?`.

use std::collections::BTreeMap;

use crate::context::{Context, MAX_DEPTH};
use crate::{Place, Problem, Result};

const EXAMPLE: Problem = Problem::Expected("${NAME} | ${NAME:-default} | $$");

/// One value while its variables are filled in.
pub(crate) struct Filling<'a, 'b> {
    cx: &'a mut Context<'b>,
    place: &'a Place,
    /// The variables from earlier lines of the same env file.
    earlier: &'a BTreeMap<String, String>,
    /// Whether a password that the user has typed was among them.
    pub(crate) has_secret: bool,
}

impl<'a, 'b> Filling<'a, 'b> {
    pub(crate) fn new(
        cx: &'a mut Context<'b>,
        place: &'a Place,
        earlier: &'a BTreeMap<String, String>,
    ) -> Self {
        Self { cx, place, earlier, has_secret: false }
    }

    pub(crate) fn fill(&mut self, mut rest: &str) -> Result<String> {
        let mut filled = String::new();
        while let Some((before, after)) = rest.split_once('$') {
            let value;
            (value, rest) = if let Some(inside) = after.strip_prefix('{') {
                let end = closing_brace(inside).ok_or_else(|| self.place.has(EXAMPLE))?;
                (self.evaluate(&inside[..end])?, &inside[end + 1..])
            } else if let Some((name, after)) = leading_name(after) {
                (self.evaluate(name)?, after)
            } else {
                ("$".to_owned(), after.strip_prefix('$').unwrap_or(after))
            };
            self.cx.spend(value.len(), self.place)?;
            filled.extend([before, &value]);
        }
        Ok(filled + rest)
    }

    fn evaluate(&mut self, expression: &str) -> Result<String> {
        let (name, rest) = leading_name(expression).ok_or_else(|| self.place.has(EXAMPLE))?;
        let (strict, earlier) = (rest.strip_prefix(':'), self.earlier.get(name));
        let mut word = strict.unwrap_or(rest).chars();
        let operator = word.next();
        if earlier.is_none() && matches!(operator, None | Some('?')) {
            self.cx.ask(name, self.place);
        }
        let value = self
            .cx
            .variable(name)
            .or(earlier)
            .filter(|it| strict.is_none() || !it.is_empty())
            .cloned();
        self.has_secret |= self.cx.is_typed_password(name);
        if name == "PWD" {
            self.cx.working_directory.clone_from(&value);
        }
        match (operator, value) {
            (None, value) if strict.is_none() => Ok(value.unwrap_or_default()),
            (Some('-' | '?'), Some(value)) => Ok(value),
            (Some('-'), None) | (Some('+'), Some(_)) => self.fill(word.as_str()),
            (Some('+'), None) => Ok(String::new()),
            (Some('?'), None) => {
                let message =
                    format!(": {}", word.as_str()).trim_end_matches([':', ' ']).to_owned();
                self.cx.lack.get_or_insert(
                    self.place.has(Problem::Required { variable: name.to_owned(), message }),
                );
                Ok(String::new())
            }
            _ => Err(self.place.has(EXAMPLE)),
        }
    }
}

fn leading_name(text: &str) -> Option<(&str, &str)> {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
    let name = text.strip_suffix(rest)?;
    name.starts_with(|c: char| !c.is_ascii_digit()).then_some((name, rest))
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 0;
    for (at, brace) in text.match_indices(['{', '}']) {
        match (brace, depth) {
            ("}", 0) => return Some(at),
            ("}", _) => depth -= 1,
            (_, MAX_DEPTH) => return None,
            _ => depth += 1,
        }
    }
    None
}
