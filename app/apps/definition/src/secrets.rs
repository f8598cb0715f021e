//! The secrets section of the app form. Each row maps to two places in the JSON: a declaration in `secrets`, and the
//! environment variable or volume that refers to that declaration by name.
//!
//! Editing never renames an existing declaration. A declaration that was already unused before the edit is kept.

use serde_json::{Map, Value, json};

use super::form::Row;
use super::lists::List;
use crate::json::{Node, parse, remove, set, value_at};

/// Column indices within a row.
pub(super) const SOURCE: usize = 0;
pub(super) const KIND: usize = 1;
pub(super) const TARGET: usize = 2;
/// The values of the column [`KIND`].
pub(super) const VARIABLE: &str = "variable";
pub(super) const FILE: &str = "file";

/// The secret declarations in a definition's `secrets` object.
pub(super) struct Declared(Map<String, Value>);

impl Declared {
    pub(super) fn read(text: &str) -> Self {
        match value_at(text, &["secrets"]) {
            Some(Value::Object(members)) => Self(members),
            _ => Self(Map::new()),
        }
    }

    /// Returns the path of the secret that `raw` refers to. `raw` is the JSON of either a volume or an environment
    /// variable's value.
    pub(super) fn source_of(&self, raw: &str) -> Option<&str> {
        self.0.get(&member(raw, "secret")?)?["source"].as_str()
    }

    /// Returns the name under which the app declares the secret that `row` refers to. If the app does not declare that
    /// secret yet, adds a declaration.
    fn name_for(&mut self, row: &Row) -> String {
        let source = row.cells[SOURCE].as_str();
        let has_source =
            |name: &String| self.0.get(name).is_some_and(|secret| secret["source"] == source);
        let existing = name_of(row).into_iter().chain(self.0.keys().cloned()).find(has_source);
        existing.unwrap_or_else(|| {
            let stem = source.rsplit('/').find(|part| !part.is_empty()).unwrap_or("secret");
            let (mut name, mut number) = (stem.to_owned(), 1);
            while self.0.contains_key(&name) {
                number += 1;
                name = format!("{stem}-{number}");
            }
            self.0.insert(name.clone(), json!({"source": source}));
            name
        })
    }
}

fn member(raw: &str, key: &str) -> Option<String> {
    value_at(raw, &[key])?.as_str().map(str::to_owned)
}

/// The secret name used in the row's original JSON.
pub(super) fn name_of(row: &Row) -> Option<String> {
    member(row.raw.as_ref()?, "secret")
}

/// Lists a definition's environment variables as (name, JSON) pairs, or its volumes as (container path, JSON) pairs.
pub(super) fn entries(text: &str, list: List) -> Vec<(String, String)> {
    let root = parse(text);
    let Some(node) = root.as_ref().and_then(|root| root.at(list.keys())) else { return Vec::new() };
    let raw = |node: &Node| text[node.span.clone()].to_owned();
    let variables = node.members().iter().map(|entry| (entry.key.clone(), raw(&entry.value)));
    let volumes = node.items().iter().map(raw);
    variables
        .chain(volumes.map(|raw| (member(&raw, "containerPath").unwrap_or_default(), raw)))
        .collect()
}

/// Reads one form row for each variable or volume that refers to a secret.
pub(super) fn rows(text: &str) -> Vec<Row> {
    let declared = Declared::read(text);
    let mut rows = Vec::new();
    for (list, kind) in [(List::Env, VARIABLE), (List::Volumes, FILE)] {
        for (target, raw) in entries(text, list) {
            if let Some(source) = declared.source_of(&raw) {
                let cells = vec![source.to_owned(), kind.to_owned(), target];
                rows.push(Row { key: 0, raw: Some(raw), cells });
            }
        }
    }
    rows
}

/// For each volume, whether it is a secret file.
pub(super) fn file_flags(text: &str) -> Vec<bool> {
    let declared = Declared::read(text);
    entries(text, List::Volumes).iter().map(|(_, raw)| declared.source_of(raw).is_some()).collect()
}

/// Returns a copy of the definition in which the secrets in `rows` replace those in `before`.
pub(super) fn write(mut text: String, before: &[Row], rows: &[&Row]) -> String {
    let old = Declared::read(&text);
    let mut new = Declared(old.0.clone());
    let is_gone = |old: &&Row| rows.iter().all(|row| row.cells[SOURCE] != old.cells[SOURCE]);
    for name in before.iter().filter(is_gone).filter_map(name_of) {
        new.0.remove(&name);
    }
    for (list, kind) in [(List::Env, VARIABLE), (List::Volumes, FILE)] {
        let wanted = rows.iter().filter(|row| row.cells[KIND] == kind);
        let wanted: Vec<_> = wanted.map(|row| entry(row, before, &mut new)).collect();
        let (present, others): (Vec<_>, Vec<_>) =
            entries(&text, list).into_iter().partition(|(_, raw)| old.source_of(raw).is_some());
        if present != wanted {
            let all = others.into_iter().chain(wanted).map(|(target, raw)| {
                if list.is_map() { format!("{}: {raw}", Value::from(target)) } else { raw }
            });
            text = set(&text, list.keys(), &list.enclose(&all.collect::<Vec<_>>())).unwrap_or(text);
        }
    }
    if new.0 == old.0 {
        text
    } else if new.0.is_empty() {
        remove(&text, &["secrets"]).unwrap_or(text)
    } else {
        set(&text, &["secrets"], &Value::Object(new.0).to_string()).unwrap_or(text)
    }
}

/// Converts a row to the format that [`entries`] returns. An unchanged row keeps its original JSON text.
fn entry(row: &Row, before: &[Row], declared: &mut Declared) -> (String, String) {
    let (target, name) = (row.cells[TARGET].clone(), declared.name_for(row));
    let is_unchanged = before.iter().any(|old| old.raw == row.raw && old.cells == row.cells);
    let raw = match &row.raw {
        Some(raw) if is_unchanged => raw.clone(),
        _ if row.cells[KIND] == FILE => {
            json!({"containerPath": target, "secret": name}).to_string()
        }
        _ => json!({"secret": name}).to_string(),
    };
    (target, raw)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Form, Place, Problem};

    const APP: &str = r#"{"id": "/a/web", "env": {"DB": { "secret": "one" }, "A": "1"},
        "secrets": {"one": {"source": "/a/db"}, "two": {"source": "/a/key"}, "spare": {"source": "/x"}},
        "container": {"type": "MESOS", "volumes": [
            {"containerPath": "key", "secret": "two"}, {"containerPath": "c", "hostPath": "/h"}]}}"#;

    fn cell(form: &Form, list: List, row: usize, column: usize) -> Place {
        Place::Cell(list, form.keys(list)[row], column)
    }

    fn written(form: &Form, text: &str) -> Value {
        serde_json::from_str(&form.write(text)).unwrap()
    }

    #[test]
    fn new_rows_declare_each_secret_once() {
        let mut form = Form::read("{}").unwrap();
        for cells in [["/a/db", VARIABLE, "A"], ["/db", VARIABLE, "B"], ["/a/db", FILE, "db"]] {
            let key = form.add(List::Secrets);
            for (column, text) in cells.into_iter().enumerate() {
                form.put(Place::Cell(List::Secrets, key, column), text.to_owned());
            }
        }
        let expected = json!({"env": {"A": {"secret": "db"}, "B": {"secret": "db-2"}},
            "secrets": {"db": {"source": "/a/db"}, "db-2": {"source": "/db"}},
            "container": {"type": "MESOS", "volumes": [{"containerPath": "db", "secret": "db"}]}});
        assert_eq!(written(&form, "{}"), expected);
    }

    #[test]
    fn a_secret_stays_until_its_own_row_is_removed() {
        let mut form = Form::read(APP).unwrap();
        assert_eq!(form.write(APP), APP);
        for list in [List::Env, List::Volumes] {
            form.take(list, form.keys(list)[0]);
        }
        let app = written(&form, APP);
        assert_eq!(app["env"], json!({"DB": {"secret": "one"}}));
        assert_eq!(app["container"]["volumes"], json!([{"containerPath": "key", "secret": "two"}]));
        for key in form.keys(List::Secrets) {
            form.take(List::Secrets, key);
        }
        let expected = json!({"id": "/a/web", "env": {}, "secrets": {"spare": {"source": "/x"}}});
        assert_eq!(written(&form, APP), expected);
    }

    #[test]
    fn errors_map_to_secret_rows_and_duplicate_targets_are_reported() {
        let mut form = Form::read(APP).unwrap();
        let variable = cell(&form, List::Secrets, 0, TARGET);
        for (path, place) in [
            ("/env/DB", variable),
            ("/secrets/two/source", cell(&form, List::Secrets, 1, SOURCE)),
            ("/container/volumes(0)/containerPath", cell(&form, List::Secrets, 1, TARGET)),
            ("/container/volumes(1)/containerPath", cell(&form, List::Volumes, 0, 0)),
        ] {
            assert_eq!(form.place_of(path), Some(place), "{path}");
        }
        form.put(variable, "A".to_owned());
        assert_eq!(form.problems(), [(variable, Problem::Duplicate)]);
    }
}
