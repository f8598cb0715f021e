//! Tests which app definitions are accepted, which are refused and with what message, and how definitions change over
//! time.

mod additions;
mod autoscale;
mod catalogue;
mod check;
mod content;
mod docker;
mod executor;
mod explanations;
mod exported;
mod fetch;
mod guide;
mod health;
mod json_schema;
mod letter_case;
mod limits;
mod mesos;
mod pods;
mod properties;
mod resource_limits;
mod secrets;
mod updates;
mod volumes;

use serde_json::{Value, json};

use super::{InvalidDefinition, RunSpec, read};
use crate::render;

/// A valid definition.
pub(super) fn nginx() -> Value {
    json!({
        "id": "/nginx", "cpus": 0.2, "mem": 32,
        "container": {
            "docker": {"image": "nginx", "network": "BRIDGE", "portMappings": [{"containerPort": 80}]},
        },
    })
}

/// `base`, with its fields overridden by those of `more`.
pub(super) fn with(mut base: Value, more: Value) -> Value {
    let (Value::Object(members), Value::Object(more)) = (&mut base, more) else { unreachable!() };
    members.extend(more);
    base
}

pub(super) fn parse(body: &Value) -> Result<RunSpec, InvalidDefinition> {
    RunSpec::parse(read(body.to_string().as_bytes())?)
}

pub(super) fn spec(body: &Value) -> RunSpec {
    parse(body).unwrap_or_else(|refusal| panic!("{refusal}: {body}"))
}

/// The status and body of the refusal as the original Marathon would send it, without Ekiden's added explanations.
pub(super) fn refused(body: &Value) -> (u16, Value) {
    let refusal = parse(body).expect_err(&body.to_string());
    let mut body = serde_json::to_value(refusal.body()).unwrap();
    for violation in body["details"].as_array_mut().into_iter().flatten() {
        violation
            .as_object_mut()
            .unwrap()
            .retain(|name, _| name != "explanations" && name != "codes");
    }
    (refusal.status(), body)
}

/// The definition as shown to clients.
pub(super) fn rendered(body: &Value) -> Value {
    serde_json::to_value(render::definition(&spec(body))).unwrap()
}
