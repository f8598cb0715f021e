//! Adds the fields of Marathon 1.4 to the JSON of an app, for old scripts and consoles.

use serde_json::{Map, Value, json};
use wire::marathon::App;

/// Fields that Marathon 1.4 always wrote, each paired with the value that meant "not set".
const ALWAYS: [(&str, Absent); 16] = [
    ("acceptedResourceRoles", Absent::Null),
    ("args", Absent::Null),
    ("cmd", Absent::Null),
    ("constraints", Absent::List),
    ("container", Absent::Null),
    ("dependencies", Absent::List),
    ("env", Absent::Object),
    ("fetch", Absent::List),
    ("healthChecks", Absent::List),
    ("ipAddress", Absent::Null),
    ("readinessChecks", Absent::List),
    ("residency", Absent::Null),
    ("secrets", Absent::Object),
    ("storeUrls", Absent::List),
    ("taskKillGracePeriodSeconds", Absent::Null),
    ("user", Absent::Null),
];

#[derive(Clone, Copy)]
enum Absent {
    Null,
    List,
    Object,
}

/// The app as JSON with the old fields added; the current fields stay as they are.
pub fn with_old_form(app: &App) -> Value {
    let mut json = serde_json::to_value(app).unwrap_or_default();
    if let Value::Object(members) = &mut json {
        add_old_form(members);
    }
    json
}

/// Adds the Marathon 1.4 fields to an app that has already been converted to JSON.
pub fn add_old_form(app: &mut Map<String, Value>) {
    for (name, absent) in ALWAYS {
        app.entry(name).or_insert_with(|| match absent {
            Absent::Null => Value::Null,
            Absent::List => json!([]),
            Absent::Object => json!({}),
        });
    }
    let uris: Vec<Value> = list(&app["fetch"]).map(|fetch| fetch["uri"].clone()).collect();
    app.insert("uris".to_owned(), uris.into());
    let network = app.get("networks").and_then(|networks| networks.get(0)).cloned();
    let network = network.unwrap_or_default();
    let mappings = app["container"].get("portMappings").cloned();
    if let Some(mappings) = &mappings {
        // Marathon 1.4 repeated the service ports in `portDefinitions` and `ports`.
        let definition = |mapping: &Value| {
            let mut definition = json!({"port": mapping["servicePort"],
                "protocol": mapping["protocol"], "labels": mapping["labels"]});
            if let Some(name) = mapping.get("name") {
                definition["name"] = name.clone();
            }
            definition
        };
        let definitions: Vec<Value> = list(mappings).map(definition).collect();
        app.insert("portDefinitions".to_owned(), definitions.into());
    }
    let ports: Vec<Value> = app
        .get("portDefinitions")
        .into_iter()
        .flat_map(list)
        .map(|it| it["port"].clone())
        .collect();
    app.insert("ports".to_owned(), ports.into());
    if network["mode"] == "container" {
        let labels = network.get("labels").cloned().unwrap_or_else(|| json!({}));
        let address = json!({"networkName": network["name"], "labels": labels, "groups": [],
            "discovery": {"ports": []}});
        app.insert("ipAddress".to_owned(), address);
    }
    if let Some(Value::Object(docker)) = app["container"].get_mut("docker") {
        let mode = match network["mode"].as_str() {
            Some("container/bridge") => "BRIDGE",
            Some("container") => "USER",
            _ => "HOST",
        };
        docker.insert("network".to_owned(), mode.into());
        docker.insert("portMappings".to_owned(), mappings.unwrap_or_else(|| json!([])));
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
