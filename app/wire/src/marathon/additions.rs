//! The members of a definition that the original Marathon does not have.
//!
//! `/v2` takes them, but never shows them, because strict clients fail on members that they do not know. So a request that
//! leaves one out cannot mean to remove it, and it keeps its value.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::{App, Pod};

/// Followed by an id, the path of a whole definition.
pub const DEFINITIONS_PATH: &str = "/ekiden/v1/definitions";
/// A member of an app, or of a pod's container.
pub const CONFIG_FILES: &str = "configFiles";
/// A member of an app.
pub const FILE_PERMISSIONS: &str = "filePermissions";
/// A member of an app.
pub const SERVICE: &str = "service";
/// A member of an app.
pub const AUTOSCALE: &str = "autoscale";
/// A member of an app.
pub const DOMAINS: &str = "domains";
/// A member of an app or a pod.
pub const ON_EVERY_AGENT: &str = "onEveryAgent";

impl App {
    /// The app as `/v2` shows it.
    #[must_use]
    pub fn without_additions(self) -> Self {
        Self {
            autoscale: None,
            config_files: BTreeMap::new(),
            domains: None,
            file_permissions: None,
            on_every_agent: false,
            service: None,
            ..self
        }
    }
}

impl Pod {
    /// The pod as `/v2` shows it.
    #[must_use]
    pub fn without_additions(mut self) -> Self {
        self.containers.iter_mut().flatten().for_each(|it| it.config_files = None);
        Self { on_every_agent: None, ..self }
    }
}

/// The objects that may have config files: the containers of a pod, or the app itself.
pub fn workloads(definition: &mut Value) -> Vec<&mut Map<String, Value>> {
    if definition.get("containers").is_none() {
        return Vec::from_iter(definition.as_object_mut());
    }
    let containers = definition["containers"].as_array_mut().into_iter().flatten();
    containers.filter_map(Value::as_object_mut).collect()
}

/// Gives each addition that an app or a pod lacks its empty value, so that sending the definition removes it.
pub fn spell_out(definition: &mut Value) {
    let fill = |members: &mut Map<String, Value>, name: &str, empty: Value| {
        if members.get(name).is_none_or(Value::is_null) {
            members.insert(name.to_owned(), empty);
        }
    };
    for workload in workloads(definition) {
        fill(workload, CONFIG_FILES, Map::new().into());
    }
    if let Some(members) = definition.as_object_mut() {
        fill(members, ON_EVERY_AGENT, false.into());
        if !members.contains_key("containers") {
            fill(members, FILE_PERMISSIONS, Map::new().into());
            fill(members, SERVICE, Map::new().into());
            fill(members, AUTOSCALE, Map::new().into());
            fill(members, DOMAINS, Value::Array(Vec::new()));
        }
    }
}
