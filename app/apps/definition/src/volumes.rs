//! The volumes section of the app form: four lists that share one array in the JSON.
//!
//! A persistent volume can only be in the sandbox. To be at an absolute path too, it needs an *alias*: a second volume
//! whose `hostPath` is its name. The form shows both as one row.

use serde_json::{Value, json};

use super::form::{Place, Row};
use super::lists::List;
use super::secrets::{self, Declared};
use crate::json::value_at;

pub(super) const LISTS: [List; 4] = [List::Persistent, List::Volumes, List::External, List::Named];
const NAMED: &str = "volume:";
/// The column of a persistent volume that has the path of its alias.
pub(super) const ALIAS: usize = 2;

/// One element of the array.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    raw: String,
    value: Value,
}

/// The volumes of a definition, without the files of secrets.
pub(super) fn read(text: &str) -> Vec<Entry> {
    let declared = Declared::read(text);
    let all = secrets::entries(text, List::Volumes).into_iter().map(|(_, raw)| raw);
    let entry = |raw: String| Entry { value: serde_json::from_str(&raw).unwrap_or_default(), raw };
    all.filter(|raw| declared.source_of(raw).is_none()).map(entry).collect()
}

/// What a new row of `list` is written into.
pub(super) fn blank(list: List) -> &'static str {
    match list {
        List::Persistent => r#"{"containerPath": "", "mode": "RW", "persistent": {}}"#,
        List::External => r#"{"containerPath": "", "external": {"provider": "dvdi"}}"#,
        _ => "{}",
    }
}

/// The position of the alias of the persistent volume `raw`.
fn alias_of(raw: &str, all: &[Entry]) -> Option<usize> {
    let name = value_at(raw, &["containerPath"])?;
    all.iter().position(|it| it.value["hostPath"] == name && it.value["mode"] == "RW")
}

/// The name of a named volume, and what follows it: `@sha256:…` if a deploy copies files into the volume.
pub(super) fn name_and_tree(host_path: &Value) -> Option<(&str, &str)> {
    let rest = host_path.as_str()?.strip_prefix(NAMED).filter(|it| !it.contains('/'))?;
    Some(rest.split_at(rest.rfind("@sha256:").unwrap_or(rest.len())))
}

fn name_in(entry: &Entry) -> Option<&str> {
    name_and_tree(&entry.value["hostPath"]).map(|(name, _)| name)
}

pub(super) fn rows(list: List, all: &[Entry]) -> Vec<Row> {
    let list_of =
        |it: &Entry| match (it.value["persistent"].is_null(), it.value["external"].is_null()) {
            _ if name_in(it).is_some() => List::Named,
            (false, _) => List::Persistent,
            (true, false) => List::External,
            (true, true) => List::Volumes,
        };
    let persistent = all.iter().filter(|it| list_of(it) == List::Persistent);
    let aliases: Vec<_> = persistent.filter_map(|it| alias_of(&it.raw, all)).collect();
    let row = |(_, entry @ Entry { raw, .. }): (usize, &Entry)| {
        let mut cells = list.cells(raw);
        if let Some(name) = name_in(entry) {
            cells[0] = name.to_owned();
        } else if list == List::Persistent {
            let path = alias_of(raw, all).and_then(|at| all[at].value["containerPath"].as_str());
            cells[ALIAS] = path.unwrap_or_default().to_owned();
        }
        Row { key: 0, raw: Some(raw.clone()), cells }
    };
    all.iter()
        .enumerate()
        .filter(|(at, it)| list_of(it) == list && !aliases.contains(at))
        .map(row)
        .collect()
}

/// The elements that `rows` make, each with the first of its fields. Those that were there `before` keep their order.
pub(super) fn write<'a>(
    rows: impl Iterator<Item = (List, &'a Row)>,
    before: &[Entry],
) -> Vec<(Place, String)> {
    let mut all = Vec::new();
    for (list, row) in rows {
        let at = before.iter().position(|it| Some(&it.raw) == row.raw.as_ref());
        let mut written = row.clone();
        if list == List::Named {
            let was = row.raw.as_ref().and_then(|raw| value_at(raw, &["hostPath"]));
            let tree = was.as_ref().and_then(name_and_tree).map_or("", |(_, tree)| tree);
            written.cells[0] = format!("{NAMED}{}{tree}", row.cells[0]);
        }
        all.push((at, Place::Cell(list, row.key, 0), list.row_text(&written)));
        if list == List::Persistent && !row.cells[ALIAS].is_empty() {
            let alias =
                json!({"containerPath": row.cells[ALIAS], "hostPath": row.cells[0], "mode": "RW"});
            let at = row.raw.as_ref().and_then(|raw| alias_of(raw, before)).or(at);
            all.push((at, Place::Cell(list, row.key, ALIAS), alias.to_string()));
        }
    }
    all.sort_by_key(|(at, ..)| at.unwrap_or(usize::MAX));
    all.into_iter().map(|(_, place, text)| (place, text)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Form, Problem};

    fn add(form: &mut Form, list: List, cells: &[&str]) -> u32 {
        let key = form.add(list);
        for (column, text) in cells.iter().enumerate() {
            form.put(Place::Cell(list, key, column), (*text).to_owned());
        }
        key
    }

    fn volumes(text: &str) -> Value {
        value_at(text, &["container", "volumes"]).unwrap()
    }

    #[test]
    fn one_row_makes_a_persistent_volume_and_its_alias() {
        let mut form = Form::read("{}").unwrap();
        let key = add(&mut form, List::Persistent, &["data", "64", "/var/lib/db"]);
        add(&mut form, List::External, &["media", "rexray", "/srv"]);
        add(&mut form, List::Named, &["logs", "8", "/logs"]);
        let text = form.write("{}");
        let expected = json!([
            {"containerPath": "data", "mode": "RW", "persistent": {"size": 64}},
            {"containerPath": "/var/lib/db", "hostPath": "data", "mode": "RW"},
            {"containerPath": "/srv", "mode": "RW", "external": {"name": "media", "provider": "dvdi", "options": {"dvdi/driver": "rexray"}}},
            {"containerPath": "/logs", "mode": "RW", "hostPath": "volume:logs", "persistent": {"size": 8}},
        ]);
        assert_eq!(volumes(&text), expected);
        for (path, column) in
            [("(0)/containerPath", 0), ("(0)/persistent/size", 1), ("(1)/containerPath", ALIAS)]
        {
            assert_eq!(
                form.place_of(&format!("/container/volumes{path}")),
                Some(Place::Cell(List::Persistent, key, column))
            );
        }
        let again = Form::read(&text).unwrap();
        assert_eq!(LISTS.map(|list| again.keys(list).len()), [1, 0, 1, 1]);
        assert_eq!(again.write(&text), text);
    }

    #[test]
    fn an_edit_keeps_the_order_and_what_the_form_does_not_show() {
        let mut app = json!({"container": {"volumes": [
            {"containerPath": "/db", "hostPath": "data", "mode": "RW"},
            {"containerPath": "/etc/db", "hostPath": "/etc/db", "mode": "RO"},
            {"containerPath": "data", "mode": "RW", "persistent": {"size": 64, "type": "path"}}]}});
        let text = app.to_string();
        let mut form = Form::read(&text).unwrap();
        form.put(
            Place::Cell(List::Persistent, form.keys(List::Persistent)[0], 1),
            "128".to_owned(),
        );
        app["container"]["volumes"][2]["persistent"]["size"] = 128.into();
        assert_eq!(volumes(&form.write(&text)), app["container"]["volumes"]);
    }

    #[test]
    fn an_edit_keeps_the_files_that_a_deploy_has_uploaded() {
        let mounts = |name: &str| {
            let tree = format!("@sha256:{}", "a".repeat(64));
            json!([
                {"containerPath": "/a", "hostPath": format!("volume:{name}{tree}"), "mode": "RW"},
                {"containerPath": "/b", "hostPath": format!("files:b{tree}"), "mode": "RO"},
                {"containerPath": "/c", "hostPath": format!("copy:c{tree}"), "mode": "RW"},
            ])
        };
        let text = json!({"id": "/web", "container": {"volumes": mounts("folder.a")}}).to_string();
        let mut form = Form::read(&text).unwrap();
        let name = Place::Cell(List::Named, form.keys(List::Named)[0], 0);
        assert_eq!(form.text(name), "folder.a");
        assert!(form.problems().is_empty());
        assert_eq!(form.write(&text), text);
        form.put(name, "other".to_owned());
        assert_eq!(volumes(&form.write(&text)), mounts("other"));
    }

    #[test]
    fn a_path_in_place_of_the_name_is_caught_before_it_is_sent() {
        let mut form = Form::read(r#"{"id": "/db"}"#).unwrap();
        add(&mut form, List::Persistent, &["/var/lib/db", "", "db"]);
        let problems: Vec<_> = form.problems().into_iter().map(|(_, it)| it).collect();
        assert_eq!(problems, [Problem::Name, Problem::Missing, Problem::Relative]);
    }
}
