//! Finds a running instance through which a volume can be written.

use apps_kit::api::read;
use kit::api::FailedChange;
use serde_json::Value;
use wire::volumes::Volume;

/// Where the top of a volume is, in the container of a task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) app: String,
    pub(super) agent: String,
    pub(super) task: String,
    pub(super) folder: String,
}

pub(super) async fn find(volume: &Volume) -> Result<Option<Place>, FailedChange> {
    for user in
        std::iter::once(&volume.app).chain(volume.mounted_by.iter().filter(|it| **it != volume.app))
    {
        match read(&format!("/v2/apps{user}")).await {
            Ok(answer) => {
                if let found @ Some(_) = within(&answer["app"], volume) {
                    return Ok(found);
                }
            }
            // It is a job or a pod.
            Err(FailedChange { status: 404, .. }) => {}
            Err(failure) => return Err(failure),
        }
    }
    Ok(None)
}

fn within(app: &Value, volume: &Volume) -> Option<Place> {
    let text = |it: &Value| it.as_str().unwrap_or_default().to_owned();
    let id = text(&app["id"]);
    let is_meant = |source: &str| match (&volume.path, source.strip_prefix("volume:")) {
        (Some(path), Some(name)) => {
            let name = name.split("@sha256:").next().unwrap_or(name);
            name == path
                || id.rsplit_once('/').is_some_and(|(group, _)| format!("{group}/{name}") == *path)
        }
        (Some(_), None) => false,
        (None, _) => source == volume.name,
    };
    app["container"]["docker"]["image"].as_str()?;
    let mounts = app["container"]["volumes"].as_array()?.iter();
    let mounts = mounts.filter(|it| it["mode"] == "RW" && is_meant(&text(&it["hostPath"])));
    let folder = mounts
        .map(|it| text(&it["containerPath"]))
        .find(|it| it.starts_with('/') && app["service"]["mounts"][it]["subpath"].is_null())?;
    let task = app["tasks"].as_array()?.iter().find(|it| {
        let is_its = volume.path.is_some() || text(&it["id"]).starts_with(&volume.instance);
        it["state"] == "TASK_RUNNING" && it["slaveId"] == *volume.agent && is_its
    })?;
    Some(Place { app: id, agent: volume.agent.clone(), task: text(&task["id"]), folder })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn files_go_to_the_writable_top_of_the_very_volume() {
        let mount = |at, from, mode| json!({"containerPath": at, "hostPath": from, "mode": mode});
        let task = |id, state| json!({"id": id, "state": state, "slaveId": "S1"});
        let volumes = [
            mount("/read", "volume:data", "RO"),
            mount("/part", "volume:data", "RW"),
            mount("/own", "data", "RW"),
            mount("/other", "volume:/blog/data", "RW"),
            mount("/data", "volume:data@sha256:ab", "RW"),
        ];
        let app = json!({"id": "/shop/db", "container": {"docker": {"image": "i"}, "volumes": volumes},
            "service": {"mounts": {"/part": {"subpath": "a"}}},
            "tasks": [task("a.1", "TASK_STAGING"), task("b.1", "TASK_RUNNING"), task("c.1", "TASK_RUNNING")]});
        let found = |path: Option<&str>, instance| {
            let volume = json!({"id": "1", "name": "data", "path": path, "persistence_id": "", "app": "/shop/db",
                "instance": instance, "agent": "S1", "host": "", "size": 1, "state": "in_use"});
            within(&app, &serde_json::from_value(volume).unwrap()).map(|it| it.task + &it.folder)
        };
        assert_eq!(found(Some("/shop/data"), "").unwrap(), "b.1/data");
        assert_eq!(found(Some("/blog/data"), "").unwrap(), "b.1/other");
        assert_eq!(found(None, "c").unwrap(), "c.1/own");
        assert_eq!([found(None, "a"), found(Some("/data"), "")], [None, None]);
    }
}
