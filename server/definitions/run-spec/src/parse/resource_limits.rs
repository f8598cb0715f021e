//! `resourceLimits` of a definition.

use serde_json::Value;
use wire::marathon::PostedApp;

use super::{is_blank, quantity, unsupported};
use crate::resource_limits::{Limit, ResourceLimits};
use crate::{Message, Violations};

/// Parses the limits; `None` if they are absent or empty.
pub(super) fn parse(posted: &PostedApp, errors: &mut Violations) -> Option<ResourceLimits> {
    let given = posted.resource_limits.as_ref().filter(|given| !is_blank(given))?;
    let Value::Object(members) = given else {
        let message = Message::explained("error.expected.jsobject", "must be an object {…}");
        errors.add("/resourceLimits", message);
        return None;
    };
    let mut limits = ResourceLimits::default();
    for (name, value) in members.iter().filter(|(_, value)| !value.is_null()) {
        let (limit, request) = match name.as_str() {
            "cpus" => (&mut limits.cpus, quantity(posted.cpus, 1.0)),
            "mem" => (&mut limits.mem, quantity(posted.mem, 128.0)),
            _ => {
                let what = format!("a limit of {}", name.escape_debug());
                errors.add("/resourceLimits", unsupported(&what));
                continue;
            }
        };
        match Limit::read(value, request) {
            Ok(read) => *limit = Some(read),
            Err(error) => errors.add(format!("/resourceLimits/{name}"), error),
        }
    }
    (limits != ResourceLimits::default()).then_some(limits)
}
