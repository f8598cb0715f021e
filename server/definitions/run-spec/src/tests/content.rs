//! Images and trees of the content store, and `filePermissions`.

use model::content::{Digest, Permissions};
use serde_json::{Value, json};

use super::{nginx, parse, rendered, spec, with};
use crate::{RunSpec, read, render};

const ROOT: Digest = Digest([7; 32]);

fn mounting(host_path: &str, mode: &str) -> Value {
    let mut app = nginx();
    app["container"]["volumes"] =
        json!([{"containerPath": "/srv", "hostPath": host_path, "mode": mode}]);
    app
}

fn running(image: &str) -> Value {
    json!({"id": "/shop/web", "container": {"docker": {"image": image}}})
}

fn why(body: &Value) -> String {
    parse(body).unwrap_err().explained()
}

#[test]
fn each_form_of_a_tree_is_a_root_and_is_shown_as_it_was_written() {
    for (prefix, mode) in [("files", "RO"), ("copy", "RW"), ("volume", "RW")] {
        let path = format!("{prefix}:site@{ROOT}");
        let app = spec(&mounting(&path, mode));
        assert_eq!(
            Vec::from_iter(app.roots().map(|it| (it.name, it.digest))),
            [("site".to_owned(), ROOT)]
        );
        assert_eq!(rendered(&mounting(&path, mode))["container"]["volumes"][0]["hostPath"], path);
        assert_eq!(RunSpec::restore(&app.to_record()).unwrap(), app);
        assert!(app.host_volumes().next().is_none());
    }
    let fetching = spec(&with(nginx(), json!({"uris": [format!("files:a%20b.zip@{ROOT}")]})));
    assert!(fetching.roots().any(|it| it.digest == ROOT) && fetching.workload().fetch[0].extract);
}

#[test]
fn a_malformed_name_of_content_is_refused_with_the_cure() {
    for (body, cure) in [
        (mounting("files:site", "RO"), "files:NAME@sha256"),
        (mounting(&format!("files:site@{ROOT}"), "RW"), "must be RO"),
        (mounting(&format!("copy:../x@{ROOT}"), "RW"), "must not contain `/`"),
        (mounting("copy:x@sha256:1", "RW"), "must not contain"),
        (mounting(&format!("volume:db/data@{ROOT}"), "RW"), "only for a named volume"),
        (with(nginx(), json!({"uris": [format!("files:%2E%2E@{ROOT}")]})), "the name of a file"),
        (running("ekiden.invalid/Shop"), "lower-case"),
        (running("127.0.0.1:4000/ekiden.invalid/shop/web"), "write `ekiden.invalid/shop/web`"),
        (running("[::1]:4000/x/ekiden.invalid/a"), "write `ekiden.invalid/a`"),
    ] {
        assert!(why(&body).contains(cure), "{}", why(&body));
    }
    spec(&running("example.com/ekiden.invalid/shop/web"));
}

#[test]
fn an_instance_leaves_its_own_copy_before_its_successor_starts() {
    let app = mounting("copy:data", "RW");
    assert!(
        spec(&app).has_exclusive_data()
            && spec(&app).upgrade_strategy().maximum_over_capacity <= 0.0
    );
    let eager = with(app.clone(), json!({"upgradeStrategy": {"maximumOverCapacity": 0.5}}));
    assert!(why(&eager).contains("must be 0 with `copy:`"));
    assert!(spec(&with(app, json!({"onEveryAgent": true}))).has_own_copies());
}

fn pod(image: &str, host_path: &str) -> Result<RunSpec, crate::InvalidDefinition> {
    let mount = json!({"name": "v", "mountPath": "/v", "readOnly": true});
    let container =
        json!({"name": "web", "resources": {}, "image": {"id": image}, "volumeMounts": [mount]});
    let pod = json!({"id": "/p", "containers": [container], "volumes": [{"name": "v", "host": host_path}]});
    RunSpec::parse_pod(read(pod.to_string().as_bytes())?)
}

#[test]
fn a_pod_has_trees_and_pinned_images_but_no_own_copies() {
    assert!(pod("x", "copy:data").unwrap_err().explained().contains("a pod has no `copy:`"));
    let mut pinned = pod("ekiden.invalid/tool", &format!("files:a@{ROOT}")).unwrap();
    pinned.pin_images(|it| (it.to_string() == "ekiden.invalid/tool:latest").then_some(ROOT));
    assert_eq!(pinned.roots().count(), 2);
    assert_eq!(RunSpec::restore(&pinned.to_record()).unwrap(), pinned);
}

fn permitting(permissions: Value) -> Value {
    let files = json!({"/key": "k", "/run": "#!/bin/sh"});
    with(nginx(), json!({"configFiles": files, "filePermissions": permissions}))
}

#[test]
fn permissions_get_their_defaults_and_are_hidden_from_v2() {
    let body = permitting(json!({"/key": {"mode": "0600"}, "/run": {"uid": 70}}));
    let app = spec(&body);
    let wanted = [("/key", 0o600, 0), ("/run", 0o755, 70)];
    let wanted = wanted.map(|(path, mode, uid)| (path, Permissions { mode, uid, gid: 0 }));
    assert_eq!(app.workload().permissions(), wanted.into());
    assert_eq!(RunSpec::restore(&app.to_record()).unwrap(), app);
    assert!(rendered(&body).get("filePermissions").is_none());
    for (wrong, rule) in [
        (json!({"/key": {"mode": "4755"}}), "at most \"777\""),
        (json!({"/key": {"mode": 600}}), "in quotes"),
        (json!({"/key": {"uid": -1}}), "number of a user"),
        (json!({"/key": {"owner": 1}}), "is unknown"),
        (json!({"/other": {}}), "file in `configFiles`"),
        (json!([]), "must be an object"),
    ] {
        assert!(why(&permitting(wrong)).contains(rule), "{rule}");
    }
}

#[test]
fn permissions_stay_until_they_or_their_files_are_removed() {
    let app = spec(&permitting(json!({"/key": {"mode": "600"}, "/run": {"uid": 70}})));
    let after = |update: Value| {
        let merged = app.merged(serde_json::from_value(update).unwrap()).unwrap();
        render::whole_definition(&merged).file_permissions
    };
    assert_eq!(after(json!({"cpus": 1})), render::whole_definition(&app).file_permissions);
    assert_eq!(
        after(json!({"configFiles": {"/key": "new"}})),
        Some(json!({"/key": {"mode": "600"}}))
    );
    assert_eq!(after(json!({"filePermissions": {}})), None);
    let mut whole = serde_json::from_value(nginx()).unwrap();
    app.keep_additions(&mut whole);
    assert_eq!(RunSpec::parse(whole).unwrap(), app);
}
