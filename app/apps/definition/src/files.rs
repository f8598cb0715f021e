//! Takes the config files out of a definition, since in JSON each is one long line.

use std::collections::BTreeMap;

use serde_json::Value;
use wire::marathon::additions::{CONFIG_FILES, workloads};

/// The rest of the definition, and the text of each file by its path. In a pod, the container's name comes first.
pub fn without_files(mut definition: Value) -> (Value, BTreeMap<String, String>) {
    let mut all = BTreeMap::new();
    for workload in workloads(&mut definition) {
        let name = workload
            .get("name")
            .and_then(Value::as_str)
            .map(|it| format!("{it}: "))
            .unwrap_or_default();
        let files = workload.get(CONFIG_FILES).and_then(Value::as_object);
        for (path, text) in files.into_iter().flatten() {
            all.insert(format!("{name}{path}"), text.as_str().unwrap_or_default().to_owned());
        }
        workload.retain(|member, _| member != CONFIG_FILES);
    }
    (definition, all)
}
