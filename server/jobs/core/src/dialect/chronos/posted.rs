//! A job as Chronos' clients send it.
//!
//! Compat: Chronos converts any scalar to the type that it wants, and passes over what it does not know.
//!
//! Source: mesos/chronos: src/main/scala/org/apache/mesos/chronos/utils/JobDeserializer.scala.

use run_spec::Violations;
use serde::Deserialize;
use serde_json::Value;
use wording::unknown::names;

use crate::dialect::{Result, items, typed};

/// What a reply has beside the definition.
const COUNTERS: [&str; 6] = [
    "successCount",
    "errorCount",
    "lastSuccess",
    "lastError",
    "errorsSinceLastSuccess",
    "lastHost",
];
/// These are taken only if they are empty or false.
const UNSUPPORTED: [&str; 5] =
    ["executor", "executorFlags", "taskInfoData", "async", "dataProcessingJobType"];
/// The members at any depth that are no text.
const NUMBERS_AND_BOOLEANS: [&str; 18] = [
    "cpus",
    "mem",
    "disk",
    "retries",
    "maxCompletionTime",
    "shell",
    "disabled",
    "concurrent",
    "softError",
    "highPriority",
    "async",
    "dataProcessingJobType",
    "forcePullImage",
    "executable",
    "cache",
    "extract",
    "shared",
    "size",
];
/// Chronos has the first three. The others are ours for the first.
const OPERATORS: [&str; 5] = ["EQUALS", "LIKE", "UNLIKE", "IS", "CLUSTER"];
const FETCH_MEMBERS: [&str; 5] = ["uri", "executable", "cache", "extract", "destPath"];
const VOLUME_MEMBERS: [&str; 6] =
    ["containerPath", "hostPath", "mode", "external", "secret", "persistent"];

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Posted {
    pub(super) name: String,
    pub(super) description: Option<String>,
    pub(super) owner: Option<String>,
    pub(super) owner_name: Option<String>,
    pub(super) command: Option<String>,
    pub(super) shell: Option<bool>,
    pub(super) arguments: Vec<String>,
    pub(super) cpus: Option<f64>,
    pub(super) mem: Option<f64>,
    pub(super) disk: Option<f64>,
    pub(super) run_as_user: Option<String>,
    pub(super) environment_variables: Vec<Variable>,
    pub(super) fetch: Vec<Value>,
    pub(super) uris: Vec<String>,
    pub(super) constraints: Vec<[String; 3]>,
    pub(super) container: Option<Container>,
    pub(super) schedule: Option<String>,
    pub(super) schedule_time_zone: Option<String>,
    pub(super) epsilon: Option<String>,
    pub(super) parents: Vec<String>,
    pub(super) retries: Option<i64>,
    pub(super) max_completion_time: u32,
    pub(super) disabled: bool,
    pub(super) concurrent: bool,
    pub(super) soft_error: bool,
    pub(super) high_priority: bool,
}

#[derive(Deserialize)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) value: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Container {
    pub(super) r#type: Option<String>,
    pub(super) image: Value,
    pub(super) network: Option<String>,
    pub(super) network_name: Option<String>,
    pub(super) network_infos: Vec<Value>,
    pub(super) volumes: Vec<serde_json::Map<String, Value>>,
    pub(super) parameters: Value,
    pub(super) force_pull_image: Value,
}

/// Also returns the paths of what it has passed over.
pub(super) fn read(posted: &Value) -> Result<(Posted, Vec<String>)> {
    let (mut json, mut errors, mut ignored) = (posted.clone(), Violations::default(), Vec::new());
    convert("", &mut json);
    let mut is_kept = |name: &str, value: &Value| {
        let is_unsupported = UNSUPPORTED.contains(&name);
        let is_wanted = is_unsupported && is_set(value) && *value != false;
        errors.forbid(is_wanted, format!("/{name}"), "is not supported; leave it out");
        !is_unsupported && !COUNTERS.contains(&name)
    };
    json.as_object_mut().into_iter().for_each(|all| all.retain(|name, value| is_kept(name, value)));
    errors.or_invalid()?;
    keep_known("", &mut json, names::<Posted>(), &mut ignored);
    if let Some(Value::Array(all)) = json.get_mut("constraints") {
        let is_unknown = |it: &mut Value| it[1].as_str().is_some_and(|it| !OPERATORS.contains(&it));
        ignored.extend(all.extract_if(.., is_unknown).map(|it| format!("constraints: {it}")));
    }
    for file in objects(&mut json, "fetch") {
        if let Some(path) = file.get_mut("output_file").map(Value::take).filter(is_set) {
            file["destPath"] = path;
        }
        keep_known("fetch.", file, &FETCH_MEMBERS, &mut ignored);
    }
    if let Some(container) = json.get_mut("container").filter(|it| it.is_object()) {
        tidy_container(container, &mut ignored);
    }
    Ok((typed(&json)?, ignored))
}

fn tidy_container(container: &mut Value, ignored: &mut Vec<String>) {
    keep_known("container.", container, names::<Container>(), ignored);
    let is_mesos = container["type"].as_str().is_some_and(|it| it.eq_ignore_ascii_case("MESOS"));
    if container.get("image").is_none() && !is_mesos {
        return keep_known("container.", &mut container.take(), &[], ignored);
    }
    for volume in objects(container, "volumes") {
        keep_known("container.volumes.", volume, &VOLUME_MEMBERS, ignored);
        let Some(external) = volume.get_mut("external").filter(|it| it.is_object()) else {
            continue;
        };
        // Chronos' provider is the engine's driver, and its options are a list.
        if !external["options"].is_object() {
            let name = |it: &Value| {
                format!("dvdi/{}", it.as_str().unwrap_or_default().trim_start_matches("dvdi/"))
            };
            let options =
                items(&external["options"]).map(|it| (name(&it["key"]), it["value"].clone()));
            let driver = ("dvdi/driver".to_owned(), external["provider"].clone());
            external["options"] = [driver].into_iter().chain(options).collect();
            external["provider"] = "dvdi".into();
        }
    }
}

fn convert(name: &str, value: &mut Value) {
    let is_text = !NUMBERS_AND_BOOLEANS.contains(&name);
    match value {
        Value::Object(all) => all.iter_mut().for_each(|(name, it)| convert(name, it)),
        Value::Array(all) => all.iter_mut().for_each(|it| convert(name, it)),
        Value::Bool(_) | Value::Number(_) if is_text => *value = value.to_string().into(),
        Value::String(text) if !is_text => {
            if let Ok(plain) = text.to_lowercase().parse() {
                *value = plain;
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn keep_known(prefix: &str, object: &mut Value, known: &[&str], ignored: &mut Vec<String>) {
    let Value::Object(all) = object else { return };
    all.retain(|_, it| is_set(it));
    ignored.extend(
        all.keys().filter(|it| !known.contains(&it.as_str())).map(|it| format!("{prefix}{it}")),
    );
    all.retain(|name, _| known.contains(&name.as_str()));
}

fn is_set(value: &Value) -> bool {
    !value.is_null() && *value != ""
}

fn objects<'a>(json: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> {
    json.get_mut(list)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
        .filter(|it| it.is_object())
}
