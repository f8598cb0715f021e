//! Keeps `filePermissions`, which the form does not show, in step with the files that it does show.
//!
//! Marathon refuses permissions for a path without a file, and a key that is renamed must not become readable by all.

use serde_json::{Map, Value};
use wire::marathon::additions::FILE_PERMISSIONS;

use super::form::Row;
use crate::json::{set, value_at};

/// The row of a config or secret file, and its path.
pub(super) type File<'a> = (&'a Row, &'a str);

/// Moves the permissions of each file that was renamed, and drops those of each that was removed.
pub(super) fn follow(text: String, before: &[File<'_>], now: &[File<'_>]) -> String {
    let Some(Value::Object(old)) = value_at(&text, &[FILE_PERMISSIONS]) else { return text };
    let target = |path: &str| match before.iter().find(|it| it.1 == path) {
        Some((was, _)) => {
            let same_row = now.iter().find(|(row, _)| row.key == was.key && row.raw == was.raw);
            same_row.or_else(|| now.iter().find(|it| it.1 == path)).map(|it| it.1.to_owned())
        }
        None => Some(path.to_owned()),
    };
    let new: Map<_, _> =
        old.iter().filter_map(|(at, it)| Some((target(at)?, it.clone()))).collect();
    if new == old {
        return text;
    }
    set(&text, &[FILE_PERMISSIONS], &Value::Object(new).to_string()).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::secrets::TARGET;
    use crate::{Form, List, Place};

    #[test]
    fn permissions_follow_a_renamed_file_and_leave_with_a_removed_one() {
        let (script, key) = (json!({"mode": "700"}), json!({"mode": "600", "uid": 70}));
        let text = json!({
            "configFiles": {"/a": "same", "/b": "same"}, "secrets": {"key": {"source": "/key"}},
            "container": {"type": "MESOS", "volumes": [{"containerPath": "key", "secret": "key"}]},
            "filePermissions": {"/b": script, "key": key},
        })
        .to_string();
        let mut form = Form::read(&text).unwrap();
        assert_eq!(form.write(&text), text);
        let (file, secret) = (form.keys(List::Files)[1], form.keys(List::Secrets)[0]);
        form.put(Place::Cell(List::Files, file, 0), "/c".to_owned());
        form.put(Place::Cell(List::Secrets, secret, TARGET), "tls".to_owned());
        let written = |form: &Form| value_at(&form.write(&text), &[FILE_PERMISSIONS]).unwrap();
        assert_eq!(written(&form), json!({"/c": script, "tls": key}));
        form.take(List::Files, file);
        assert_eq!(written(&form), json!({"tls": key}));
    }
}
