//! A stored definition as the editor and the comparisons show it.

use console_data::Definition;

use crate::pod;
use app_definition::json;

/// A definition as formatted JSON.
pub fn text(definition: &Definition) -> String {
    // The browser has free-form members such as `service` sorted, and the server must render the same page.
    let mut sorted = definition.json();
    sorted.sort_all_objects();
    let text = match Definition::from_json(sorted).as_ref().unwrap_or(definition) {
        Definition::App(app) => serde_json::to_string(app).unwrap_or_default(),
        Definition::Pod(pod) => pod::ordered(pod),
    };
    json::pretty(&text).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_order_in_which_free_form_members_have_arrived_plays_no_part() {
        let texts =
            [json!({"b": {"d": 1, "c": 2}, "a": 3}), json!({"a": 3, "b": {"c": 2, "d": 1}})].map(
                |service| {
                    text(&Definition::from_json(json!({"id": "/a", "service": service})).unwrap())
                },
            );
        assert_eq!(texts[0], texts[1]);
    }
}
