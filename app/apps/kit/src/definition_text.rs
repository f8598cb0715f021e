//! A stored definition as the editor and the comparisons show it.

use console_data::Definition;

use crate::pod;
use app_definition::json;

/// A definition as formatted JSON.
pub fn text(definition: &Definition) -> String {
    let text = match definition {
        Definition::App(app) => serde_json::to_string(app).unwrap_or_default(),
        Definition::Pod(pod) => pod::ordered(pod),
    };
    json::pretty(&text).unwrap_or(text)
}
