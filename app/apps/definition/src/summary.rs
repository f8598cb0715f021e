//! A short summary of what a definition will run.

use super::fields::Field;
use super::form::{Form, Place};
use super::lists::List;

/// A short summary of what a definition will run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    /// Docker image.
    pub image: String,
    /// Shell command.
    pub cmd: String,
    /// Instances, CPUs and memory in MiB, as typed.
    pub amounts: (String, String, String),
    /// Whether those are for each agent.
    pub is_on_every_agent: bool,
    /// `host`, `bridge` or `user`.
    pub network: String,
    /// Constraints, such as `hostname:UNIQUE`.
    pub constraints: String,
    /// Pairs of host port and container port.
    pub ports: Vec<(String, String)>,
}

/// Summarises a definition; `None` if the text is not a JSON object.
pub fn summary(text: &str) -> Option<Summary> {
    let form = Form::read(text)?;
    let value = |field: Field| form.text(Place::Field(field)).to_owned();
    let or_default = |field: Field| {
        let text = value(field);
        if text.is_empty() { field.default().to_owned() } else { text }
    };
    let keys = if form.has(List::Mappings) { form.keys(List::Mappings) } else { Vec::new() };
    let port = |key: u32, column: usize| {
        let place = Place::Cell(List::Mappings, key, column);
        let text = form.text(place);
        if text.is_empty() { place.default().to_owned() } else { text.to_owned() }
    };
    Some(Summary {
        image: value(Field::Image),
        cmd: value(Field::Cmd),
        amounts: (or_default(Field::Instances), or_default(Field::Cpus), or_default(Field::Mem)),
        is_on_every_agent: value(Field::OnEveryAgent) == "true",
        network: value(Field::Network),
        constraints: value(Field::Constraints),
        ports: keys.into_iter().map(|key| (port(key, 1), port(key, 0))).collect(),
    })
}
