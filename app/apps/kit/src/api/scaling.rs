//! Turns the fields of the Scale dialog into a change, in the browser and, without JavaScript, on the server.

use serde_json::{Value, json};
use wire::marathon::additions::AUTOSCALE;
use wire::scaling::{DELAY, MAX, MIN};

use super::Change;
use app_definition::Update;

/// The checkbox. The bounds and the delay have the names of their members.
pub const AUTOMATIC: &str = "automatic";
/// Set if the app scaled itself when the dialog opened.
pub const WAS_AUTOMATIC: &str = "was_automatic";
/// The name of the member that gets [`TARGET`].
pub const METRIC: &str = "metric";
pub const TARGET: &str = "target";

/// The change that sets or removes `autoscale`. `None` if the form does neither, or fixes a number and has none.
///
/// What is no number is sent as it was typed, so that Marathon names the member and its range.
pub fn change(app: &str, instances: Option<u32>, field: &dyn Fn(&str) -> String) -> Option<Change> {
    let body = if field(AUTOMATIC) == "true" {
        let number = |text: &str| text.parse::<u32>().map_or_else(|_| text.into(), Value::from);
        let mut rule = json!({});
        for (member, text) in [MIN, MAX, DELAY].map(|it| (it, field(it))) {
            if !text.trim().is_empty() {
                rule[member] = number(text.trim());
            }
        }
        rule[field(METRIC)] = number(field(TARGET).trim());
        // A suspended app starts. One that scales itself already keeps its number, whatever this one is.
        json!({"instances": instances.unwrap_or(1).max(1), AUTOSCALE: rule})
    } else if field(WAS_AUTOMATIC) == "true" {
        json!({"instances": instances?, AUTOSCALE: {}})
    } else {
        return None;
    };
    let update = Update { body: body.to_string(), is_whole: false };
    Some(Change::Apply { app: app.to_owned(), is_pod: false, update })
}
