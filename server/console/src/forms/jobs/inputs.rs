//! `save-job` with a definition in `before` and single fields beside it, as scripts may post it.

use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Text,
    Number,
    List,
    Overlap,
    Network,
}

/// The name of each field, and its place in the definition.
const INPUTS: [(&str, &str, Kind); 12] = [
    ("job", "/id", Kind::Text),
    ("image", "/task/container/docker/image", Kind::Text),
    ("command", "/task/cmd", Kind::Text),
    ("cron", "/schedules/0/cron", Kind::Text),
    ("timezone", "/schedules/0/timezone", Kind::Text),
    ("after", "/after", Kind::List),
    ("overlap", "/overlap", Kind::Overlap),
    ("cpus", "/task/cpus", Kind::Number),
    ("mem", "/task/mem", Kind::Number),
    ("retries", "/retries", Kind::Number),
    ("deadline", "/deadlineSeconds", Kind::Number),
    ("network", "/task/networks", Kind::Network),
];

impl Kind {
    fn text(self, value: Option<&Value>) -> String {
        match (self, value.unwrap_or(&Value::Null)) {
            (Self::Network, all) => if all[0]["name"] == "ekiden" { "on" } else { "" }.to_owned(),
            (Self::Overlap, Value::Null) => "skip".to_owned(),
            (_, Value::Null) => String::new(),
            (_, Value::String(text)) => text.clone(),
            (_, Value::Array(all)) => {
                Vec::from_iter(all.iter().filter_map(Value::as_str)).join(", ")
            }
            (_, other) => other.to_string(),
        }
    }

    fn value(self, text: &str) -> Value {
        match self {
            _ if text.is_empty() => Value::Null,
            // What is no number stays text, for the API to refuse.
            Self::Number => match (text.parse::<i64>(), text.parse::<f64>()) {
                (Ok(whole), _) => whole.into(),
                (_, Ok(number)) if number.is_finite() => number.into(),
                _ => text.into(),
            },
            Self::List => text.split([',', '，', '、', ' ']).filter(|it| !it.is_empty()).collect(),
            Self::Network => json!([{"mode": "container", "name": "ekiden"}]),
            Self::Text | Self::Overlap => text.into(),
        }
    }
}

/// The definition with what has been `typed` into the inputs.
pub(super) fn apply(old: &Value, typed: &dyn Fn(&str) -> String) -> Value {
    let mut job = old.clone();
    for (name, pointer, kind) in INPUTS {
        // Browsers submit every line break as CRLF.
        let [before, now] = [kind.text(old.pointer(pointer)), typed(name)]
            .map(|it| it.trim().replace("\r\n", "\n"));
        if before != now {
            set(&mut job, &Vec::from_iter(pointer.split('/').skip(1)), kind.value(&now));
        }
    }
    if ["cron", "at", "every"].iter().all(|it| job["schedules"][0][it].is_null()) {
        set(&mut job, &["schedules", "0"], Value::Null);
    }
    if job["task"]["container"] == json!({"type": "DOCKER"}) {
        set(&mut job, &["task", "container"], Value::Null);
    }
    job
}

/// Null removes a member, and then what has become empty around it.
fn set(json: &mut Value, path: &[&str], value: Value) {
    match path {
        [] => *json = value,
        ["0", rest @ ..] => {
            let mut all =
                json.as_array().filter(|it| !it.is_empty()).cloned().unwrap_or(vec![Value::Null]);
            set(&mut all[0], rest, value);
            all.retain(|it| !it.is_null());
            *json = if all.is_empty() { Value::Null } else { all.into() };
        }
        [name, rest @ ..] => {
            let mut all = json.as_object().cloned().unwrap_or_default();
            set(all.entry(*name).or_insert(Value::Null), rest, value);
            all.retain(|_, it| !it.is_null());
            *json = if all.is_empty() { Value::Null } else { all.into() };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(job: &Value, changes: Value) -> Value {
        let shown = |name: &str| {
            INPUTS.iter().find(|it| it.0 == name).map(|it| it.2.text(job.pointer(it.1))).unwrap()
        };
        apply(job, &|name| changes[name].as_str().map_or_else(|| shown(name), str::to_owned))
    }

    #[test]
    fn the_form_changes_only_what_was_typed() {
        let task =
            json!({"cmd": "a\nb\n", "env": {"A": "1"}, "networks": [{"mode": "container/bridge"}]});
        let job = json!({"id": "/a", "task": task, "schedules": [{"cron": "@daily", "timezone": "UTC"}, {"every": "1h"}]});
        assert_eq!(typed(&job, json!({"command": "a\r\nb\r\n"})), job);
        let changed = typed(&job, json!({"cron": " ", "retries": "2", "after": "b，/c"}));
        assert_eq!(
            changed,
            json!({"id": "/a", "task": task, "schedules": [{"every": "1h"}], "retries": 2, "after": ["b", "/c"]})
        );
    }
}
