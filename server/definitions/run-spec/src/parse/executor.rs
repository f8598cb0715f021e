//! `executor` and `executorResources` of a definition.

use serde_json::Value;
use wire::marathon::PostedApp;

use super::{is_blank, quantity};
use crate::{Executor, ExecutorResources, Message, Violations, schema};

const RESOURCES: &str = "/executorResources";

/// Parses the executor; `None` for the built-in one.
pub(super) fn parse(posted: &PostedApp, errors: &mut Violations) -> Option<Executor> {
    let given = posted.executor_resources.as_ref();
    let Some(path) = posted.executor.clone().filter(|path| !Executor::is_built_in(path)) else {
        // Compat: the original Marathon ignores the resources.
        let error =
            "only a custom executor has resources; set `executor`, or remove `executorResources`";
        errors.forbid(given.is_some_and(|given| !is_blank(given)), RESOURCES, error);
        return None;
    };
    Some(Executor { path, resources: given.and_then(|given| resources(given, errors)) })
}

fn resources(given: &Value, errors: &mut Violations) -> Option<ExecutorResources> {
    let Value::Object(members) = given else {
        let message = Message::explained("error.expected.jsobject", "must be an object {…}");
        errors.forbid(!is_blank(given), RESOURCES, message);
        return None;
    };
    for (name, value) in members {
        let is_known = matches!(name.as_str(), "cpus" | "mem" | "disk") || is_blank(value);
        let error =
            format!("may only have `cpus`, `mem` and `disk`, got `{}`", name.escape_debug());
        errors.forbid(!is_known, RESOURCES, error);
    }
    // The minimum of each amount is also its default.
    let mut amount = |name: &str, min: f64| {
        let (path, value) = (format!("{RESOURCES}/{name}"), &given[name]);
        let message = Message::explained("error.expected.jsnumber", "must be a number");
        errors.forbid(!value.is_number() && !value.is_null(), path.as_str(), message);
        schema::within(errors, path, value.as_f64(), min, schema::MAX_QUANTITY);
        quantity(value.as_f64(), min)
    };
    let (cpus, mem, disk) = (amount("cpus", 0.1), amount("mem", 32.0), amount("disk", 10.0));
    Some(ExecutorResources { cpus, mem, disk })
}
