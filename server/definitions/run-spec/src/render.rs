//! Converts definitions to the JSON types of the API. Records and partial updates go through the same conversion.

mod check;
mod definition;
mod health;
mod old_form;
mod pod;

pub(crate) use definition::posted;
pub use definition::{app, definition, whole_definition};
pub use health::health_check;
pub use old_form::{add_old_form, with_old_form};
pub use pod::{pod, pod_definition};

use serde_json::Value;

use crate::{RunSpec, VersionedRunSpec};

/// The whole definition of an app or a pod as JSON, without its version.
pub fn json(spec: &RunSpec) -> Value {
    let json = pod_definition(spec)
        .map_or_else(|| serde_json::to_value(whole_definition(spec)), serde_json::to_value);
    json.expect("a definition has only string keys and finite numbers")
}

/// The same with its version.
pub fn versioned_json(versioned: &VersionedRunSpec) -> Value {
    let app = || definition::with_version(whole_definition(&versioned.spec), versioned);
    let json =
        pod::whole_pod(versioned).map_or_else(|| serde_json::to_value(app()), serde_json::to_value);
    json.expect("a definition has only string keys and finite numbers")
}
