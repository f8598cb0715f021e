//! Secrets in definitions.

use serde_json::{Value, json};

use super::{parse, refused, rendered, spec, with};
use crate::{RunSpec, read};

fn app() -> Value {
    json!({
        "id": "/team/web", "cmd": "x", "secrets": {"db": {"source": "team/db"}},
        "env": {"A": "1", "DB": {"secret": "db"}},
        "container": {"type": "MESOS", "volumes": [{"containerPath": "db", "secret": "db"}]},
    })
}

#[test]
fn secrets_are_shown_as_posted_and_survive_storage_and_updates() {
    for field in ["secrets", "env", "container"] {
        assert_eq!(rendered(&app())[field], app()[field]);
    }
    let spec = spec(&app());
    assert_eq!(RunSpec::restore(&spec.to_record()).unwrap(), spec);
    assert_eq!(spec.merged(read(br#"{"instances": 3}"#).unwrap()).unwrap(), spec.with_instances(3));
}

#[test]
fn only_apps_in_the_group_of_a_secret_may_use_it() {
    for id in ["/team", "/team/web", "/team/a/b"] {
        assert!(parse(&with(app(), json!({"id": id}))).is_ok(), "{id}");
    }
    for id in ["/web", "/team2/web", "/other/team/web", "/team/../web"] {
        let (_, body) = refused(&with(app(), json!({"id": id})));
        let error = "only apps in `/team` may use the secret `/team/db`";
        assert_eq!(body["details"], json!([{"path": "/secrets/db/source", "errors": [error]}]));
    }
}

#[test]
fn invalid_secrets_are_refused_with_their_path() {
    let file = |more: Value| {
        let volume = with(json!({"containerPath": "db", "secret": "db"}), more);
        json!({"container": {"type": "MESOS", "volumes": [volume]}})
    };
    let many: Value = (0..50).map(|n| (format!("V{n}"), json!({"secret": "db"}))).collect();
    for (change, path) in [
        (json!({"env": {"DB": {"secret": "other"}}}), "/env/DB/secret"),
        (json!({"env": many}), "/secrets"),
        (json!({"secrets": ["db"]}), "/secrets"),
        (json!({"secrets": {"db": {}}}), "/secrets/db/source"),
        (json!({"secrets": {"db": {"source": "/team/../db"}}}), "/secrets/db/source"),
        (file(json!({"secret": 1})), "/container/volumes(0)"),
        (file(json!({"mode": "RW"})), "/container/volumes(0)/mode"),
        (file(json!({"hostPath": "/a"})), "/container/volumes(0)/hostPath"),
        (file(json!({"containerPath": ""})), "/container/volumes(0)/containerPath"),
        (file(json!({"containerPath": "../a"})), "/container/volumes(0)/containerPath"),
    ] {
        let (status, body) = refused(&with(app(), change));
        assert_eq!((status, &body["details"][0]["path"]), (422, &json!(path)), "{body}");
    }
}
