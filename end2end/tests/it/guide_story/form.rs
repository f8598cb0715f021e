//! Fills in and checks the app form, addressing its fields by name.

use anyhow::{Context, Result, ensure};
use end2end::browser::{Browser, hook};
use serde_json::Value;

/// The form's single-value fields, each with its JSON pointer in the app definition.
const FIELDS: [(&str, &str); 7] = [
    ("appId", "/id"),
    ("cpus", "/cpus"),
    ("mem", "/mem"),
    ("disk", "/disk"),
    ("instances", "/instances"),
    ("cmd", "/cmd"),
    ("dockerImage", "/container/docker/image"),
];

/// The form's list fields, each with its JSON pointer in the app definition and the names of its columns.
const LISTS: [(&str, &str, &[&str]); 2] = [
    (
        "dockerPortMappings",
        "/container/docker/portMappings",
        &["containerPort", "hostPort", "servicePort"],
    ),
    ("containerVolumes", "/container/volumes", &["containerPath", "hostPath"]),
];

/// Types a definition into the form, key by key and from the top.
///
/// No field is left while it is empty. Its error would appear a moment later, and move the target of the next click.
pub(super) async fn fill_in(browser: &Browser, definition: &Value) -> Result<()> {
    for (field, value) in field_values(definition)? {
        let begun = LISTS
            .iter()
            .find(|(list, _, columns)| field.contains(list) && field.ends_with(columns[0]));
        if let Some((list, ..)) = begun {
            browser.click(&hook(&format!("add-{list}"))).await?;
        }
        browser.type_into(&hook(&field), &value).await?;
        if field == "field-dockerImage" && is_bridged(definition) {
            browser.choose(&hook("field-dockerNetwork"), "bridge").await?;
        }
    }
    Ok(())
}

/// Fails if the form shows anything different from the definition.
pub(super) async fn shows(browser: &Browser, definition: &Value) -> Result<()> {
    for (field, wanted) in field_values(definition)? {
        let shown = browser.value(&hook(&field)).await?;
        ensure!(shown == wanted, "{field} shows `{shown}` instead of `{wanted}`");
    }
    let network = browser.value(&hook("field-dockerNetwork")).await?;
    ensure!(is_bridged(definition) == (network == "bridge"), "the network is {network}");
    Ok(())
}

fn is_bridged(definition: &Value) -> bool {
    definition.pointer("/container/docker/network").is_some_and(|network| network == "BRIDGE")
}

/// Converts an app definition to a list of pairs. Each pair holds a form field and the text to type into it.
fn field_values(definition: &Value) -> Result<Vec<(String, String)>> {
    let mut all = Vec::new();
    let mut add = |field: String, value: Option<&Value>| {
        if let Some(value) = value.filter(|value| !value.is_null()) {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            // The form shows whole numbers without decimals: 10, not 10.0.
            all.push((field, text.trim_suffix(".0").to_owned()));
        }
    };
    for (field, pointer) in FIELDS {
        add(format!("field-{field}"), definition.pointer(pointer));
    }
    for (list, pointer, columns) in LISTS {
        let rows = definition.pointer(pointer).and_then(Value::as_array);
        for (index, row) in rows.into_iter().flatten().enumerate() {
            for column in columns {
                add(format!("field-{list}.{index}.{column}"), row.get(column));
            }
        }
    }
    if let Some(constraints) = definition["constraints"].as_array() {
        let parts = constraints.first().and_then(Value::as_array).context("no constraint")?;
        let parts: Vec<&str> =
            parts.iter().filter_map(Value::as_str).filter(|part| !part.is_empty()).collect();
        all.push(("field-constraints".to_owned(), parts.join(":")));
    }
    Ok(all)
}
