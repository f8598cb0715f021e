//! What a task says about the content store.

use model::content::Digest;
use model::protocol::OwnLabel;
use serde_json::json;

use super::launch;
use crate::task_info;

#[test]
fn a_task_names_its_trees_and_its_own_volumes() {
    let root = Digest([7; 32]);
    let mount = |path: String| json!({"containerPath": "/x", "hostPath": path, "mode": "RO"});
    let volumes =
        [format!("files:a@{root}"), "copy:b".to_owned(), format!("copy:c@{root}")].map(mount);
    let app =
        json!({"id": "/web/nginx", "container": {"docker": {"image": "x"}, "volumes": volumes}});
    let volumes = [("copy:b", "B"), ("copy:c", "C")].map(|(name, id)| matching::LocalVolume {
        id: id.into(),
        name: name.to_owned(),
        size: model::Scalar::ZERO,
        source: None,
    });
    let mut launch = launch(app, &[1]);
    launch.mounted =
        Some(matching::Mounted { agent: launch.agent.clone(), volumes: volumes.into() });
    let task = task_info(&launch).unwrap();
    let paths =
        Vec::from_iter(task.container.unwrap().volumes.into_iter().flat_map(|it| it.host_path));
    assert_eq!(
        paths,
        [format!("files:a@{root}"), "volume:B".to_owned(), format!("volume:C@{root}")]
    );
}

#[test]
fn only_file_permissions_set_their_label() {
    let label = |permissions| {
        let app = json!({"id": "/a", "cmd": "x", "labels": {OwnLabel::FilePermissions.key(): "mine"},
            "configFiles": {"key": "k"}, "filePermissions": permissions});
        let labels = task_info(&launch(app, &[1])).unwrap().labels.unwrap().labels;
        labels.into_iter().find(|it| it.key == OwnLabel::FilePermissions.key())?.value
    };
    assert_eq!(label(json!({})), None);
    assert_eq!(
        label(json!({"key": {"mode": "600"}})).unwrap(),
        r#"{"key":{"mode":384,"uid":0,"gid":0}}"#
    );
}

#[test]
fn only_a_lifetime_sets_its_label() {
    let label = |restart| {
        let app = json!({"id": "/a", "cmd": "x", "labels": {OwnLabel::Lifetime.key(): "mine"},
            "service": {"lifetime": {"restart": restart}}});
        let labels = task_info(&launch(app, &[1])).unwrap().labels.unwrap().labels;
        labels.into_iter().find(|it| it.key == OwnLabel::Lifetime.key())?.value
    };
    assert_eq!(label("always"), None);
    assert_eq!(label("no").unwrap(), r#"{"mayEnd":true,"patientCheck":null}"#);
}

#[test]
fn only_the_member_service_sets_the_labels_for_mounts_and_hooks() {
    let names = [OwnLabel::Mounts.key(), OwnLabel::Hooks.key()];
    let labels = |service| {
        let volumes = json!([{"containerPath": "/x", "hostPath": "/srv", "mode": "RO"}]);
        let app = json!({"id": "/a", "labels": {names[0]: "mine", names[1]: "mine"},
            "container": {"docker": {"image": "x"}, "volumes": volumes}, "service": service});
        let labels = task_info(&launch(app, &[1])).unwrap().labels.unwrap().labels;
        names.map(|name| labels.iter().find(|it| it.key == name).and_then(|it| it.value.clone()))
    };
    assert_eq!(labels(json!({})), [None, None]);
    let service = json!({"dockerDefaults": true, "mounts": {"/x": {"mustExist": true}},
        "hooks": {"preStop": [{"command": ["sync"]}]}});
    assert_eq!(
        labels(service).map(Option::unwrap),
        [
            r#"{"closesNewVolumes":true,"options":{"/x":{"mustExist":true}}}"#,
            r#"{"preStop":[{"command":["sync"]}]}"#
        ]
    );
}

#[test]
fn only_the_policy_of_a_folder_sets_its_label() {
    let label = |paths: &[&str]| {
        let app = json!({"id": "/a", "cmd": "x", "labels": {OwnLabel::SyncedFolders.key(): r#"["/data"]"#}});
        let synced = paths.iter().map(|path| (*path).to_owned()).collect();
        let task = task_info(&crate::Launch { synced, ..launch(app, &[1]) }).unwrap();
        OwnLabel::SyncedFolders.value_in(task.labels.as_ref()).map(str::to_owned)
    };
    assert_eq!(label(&[]), None);
    assert_eq!(label(&["/src"]).unwrap(), r#"["/src"]"#);
}
