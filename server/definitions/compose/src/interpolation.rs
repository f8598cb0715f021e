//! Gives the variables in a value what the user's shell, files and answers have for them.

use std::collections::BTreeMap;

use wire::variables::{Scope, fill};

use crate::context::Context;
use crate::{Place, Problem, Remark, Result};

const EXAMPLE: Problem = Problem::Expected("${NAME} | ${NAME:-default} | $$");

/// One value while its variables are filled in.
pub(crate) struct Filling<'a, 'b> {
    cx: &'a mut Context<'b>,
    place: &'a Place,
    /// In an env file, the service's `environment`, and then the variables from earlier lines.
    nearby: [&'a BTreeMap<String, String>; 2],
    /// Whether a password that the user has typed was among them.
    pub(crate) has_secret: bool,
}

impl<'a, 'b> Filling<'a, 'b> {
    pub(crate) fn new(
        cx: &'a mut Context<'b>,
        place: &'a Place,
        nearby: [&'a BTreeMap<String, String>; 2],
    ) -> Self {
        Self { cx, place, nearby, has_secret: false }
    }

    pub(crate) fn fill(&mut self, template: &str) -> Result<String> {
        fill(self, template)
    }
}

impl Scope for Filling<'_, '_> {
    type Error = Remark;

    fn value(&mut self, name: &str, is_needed: bool) -> Result<Option<String>> {
        let earlier = self.nearby.iter().find_map(|it| it.get(name));
        if earlier.is_none() && is_needed {
            self.cx.ask(name, self.place);
        }
        let value = self.cx.variable(name).or(earlier).cloned();
        self.has_secret |= self.cx.is_typed_password(name);
        if name == "PWD" {
            self.cx.working_directory.clone_from(&value);
        }
        Ok(value)
    }

    fn lacks(&mut self, name: &str, message: &str) -> Result<()> {
        let message = format!(": {message}").trim_end_matches([':', ' ']).to_owned();
        let problem = Problem::Required { variable: name.to_owned(), message };
        self.cx.lack.get_or_insert(self.place.has(problem));
        Ok(())
    }

    fn spend(&mut self, bytes: usize) -> Result<()> {
        self.cx.spend(bytes, self.place)
    }

    fn malformed(&self) -> Remark {
        self.place.has(EXAMPLE)
    }
}
