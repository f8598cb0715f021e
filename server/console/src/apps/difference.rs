//! Prepares the differences between two definitions of an application for display, shortening long values.

use console_data::{AppChange, ChangeKind, FieldChange, with_short_digests};
use marathon_core::difference::between;
pub(super) use marathon_core::difference::json;
use serde_json::Value;
use wire::changes::Difference;

/// Longest value shown, in characters; longer ones are cut.
const MAX_VALUE_LENGTH: usize = 120;

/// Describes how `app` changed from definition `before` to definition `after`.
pub(super) fn change(app: &str, before: Option<&Value>, after: Option<&Value>) -> AppChange {
    let (kind, fields) = match (before, after) {
        (None, _) => (ChangeKind::Created, Vec::new()),
        (Some(_), None) => (ChangeKind::Removed, Vec::new()),
        (Some(before), Some(after)) => {
            let shown = between(before, after).into_iter().take(AppChange::FIELDS);
            let fields: Vec<_> = shown.map(field).collect();
            let is_same = fields.is_empty();
            (if is_same { ChangeKind::Restarted } else { ChangeKind::Changed }, fields)
        }
    };
    AppChange { app: app.to_owned(), kind, fields }
}

fn field(Difference { path, before, after }: Difference) -> FieldChange {
    let shown = |it: Value| text(&wording::domains::names(&path, &it).map_or(it, Value::from));
    let [from, to] = [before, after].map(|it| it.map(shown));
    FieldChange { path, from, to }
}

fn text(value: &Value) -> String {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let text = with_short_digests(&text);
    match text.char_indices().nth(MAX_VALUE_LENGTH) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn changed_fields(change: &AppChange) -> Vec<(&str, Option<&str>, Option<&str>)> {
        let fields = change.fields.iter();
        fields.map(|it| (it.path.as_str(), it.from.as_deref(), it.to.as_deref())).collect()
    }

    #[test]
    fn a_list_of_domains_is_shown_by_its_names() {
        let after = json!({"domains": [{"name": "a.test", "https": "auto"}, {"name": "b.test"}]});
        let change = change("/a", Some(&json!({})), Some(&after));
        assert_eq!(changed_fields(&change), [("domains", None, Some("a.test, b.test"))]);
    }

    #[test]
    fn only_changed_fields_are_listed_with_instances_first() {
        let before = json!({"cmd": "a", "env": {"A": "1", "DB_PASSWORD": "old"}, "instances": 1,
            "container": {"portMappings": [{"containerPort": 80, "hostPort": 9}]}, "version": "x"});
        let after = json!({"cmd": "a", "env": {"A": "1", "DB_PASSWORD": "new", "B": "2"}, "instances": 3,
            "container": {"portMappings": [{"containerPort": 80, "hostPort": 0}]}, "version": "y"});
        let change = change("/a", Some(&before), Some(&after));
        assert_eq!(change.kind, ChangeKind::Changed);
        let mut fields = changed_fields(&change);
        assert_eq!(fields.remove(0), ("instances", Some("1"), Some("3")));
        fields.sort_unstable();
        assert_eq!(
            fields,
            [
                ("container.portMappings.0.hostPort", Some("9"), Some("0")),
                ("env.B", None, Some("•••")),
                ("env.DB_PASSWORD", Some("•••"), Some("•••")),
            ]
        );
    }

    #[test]
    fn secrets_stay_hidden_when_the_whole_env_is_added_or_removed() {
        let without = json!({"cmd": "a"});
        let with = json!({"cmd": "a", "env": {"DB_PASSWORD": "sesame"}});
        let hidden = Some(r#"{"DB_PASSWORD":"•••"}"#);
        let diff = |before, after| change("/a", Some(before), Some(after));
        assert_eq!(changed_fields(&diff(&without, &with)), [("env", None, hidden)]);
        assert_eq!(changed_fields(&diff(&with, &without)), [("env", hidden, None)]);
    }

    #[test]
    fn secrets_are_hidden_in_dotted_names_and_in_docker_parameters() {
        let with = |value: &str| {
            let option = json!({"key": "env", "value": format!("API_TOKEN={value}")});
            json!({
                "env": {"db.password.old": value},
                "container": {"docker": {"parameters": [option]}},
            })
        };
        let change = change("/a", Some(&with("sesame")), Some(&with("simsim")));
        let mut fields = changed_fields(&change);
        fields.sort_unstable();
        let option = Some("API_TOKEN=•••");
        assert_eq!(
            fields,
            [
                ("container.docker.parameters.0.value", option, option),
                ("env.db.password.old", Some("•••"), Some("•••")),
            ]
        );
    }

    #[test]
    fn changes_are_classified_as_created_removed_or_restarted() {
        let definition = json!({"cmd": "a"});
        let kind = |before, after| change("/a", before, after).kind;
        assert_eq!(kind(None, Some(&definition)), ChangeKind::Created);
        assert_eq!(kind(Some(&definition), None), ChangeKind::Removed);
        assert_eq!(kind(Some(&definition), Some(&definition)), ChangeKind::Restarted);
    }

    #[test]
    fn long_values_are_cut_between_characters() {
        let (before, after) = (json!({"cmd": "短"}), json!({"cmd": "长".repeat(500)}));
        let change = change("/a", Some(&before), Some(&after));
        assert_eq!(change.fields[0].to.as_ref().unwrap().chars().count(), MAX_VALUE_LENGTH + 1);
    }
}
