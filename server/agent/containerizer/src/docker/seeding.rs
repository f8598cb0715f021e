//! Fills an empty volume with what the image has at its place, owner and mode included, as Docker does for its own.
//!
//! The engine copies when it creates a container with a volume of its `local` driver. That container is a second one,
//! which never starts: the engine deletes such a volume with its container, so it must never hold anybody's data.

use std::fs::read_dir;
use std::path::Path;

use agent_core::container::{ContainerSpec, VolumeMount};
use http::{Method, StatusCode};
use serde_json::json;

use super::Docker;
use super::exchange::encoded;
use crate::{Containerizer as _, Error};

impl Docker {
    pub(super) async fn seed_volumes(&self, spec: &ContainerSpec) -> Result<(), Error> {
        if spec.options.seeded_folders.is_empty() {
            return Ok(());
        }
        let _alone = self.seeding.lock().await;
        let is_due = |it: &&VolumeMount| {
            spec.options.seeded_folders.contains(&it.source)
                && !spec.options.mounting.options.get(&it.target).is_some_and(|it| it.no_copy)
                && !Path::new(&it.target).starts_with(&spec.sandbox_mount)
                && read_dir(&it.source).is_ok_and(|mut entries| entries.next().is_none())
        };
        let mounts = Vec::from_iter(spec.volumes.iter().filter(is_due).map(|it| {
            let options = json!({"type": "none", "o": "bind", "device": it.source});
            let driver = json!({"Name": "local", "Options": options});
            json!({"Type": "volume", "Target": it.target, "VolumeOptions": {"DriverConfig": driver}})
        }));
        if mounts.is_empty() {
            return Ok(());
        }
        let name = format!("seed-{}", spec.name);
        let operation = format!("create container `{name}`");
        let path = format!("/containers/create?name={}", encoded(&name));
        let body = json!({"Image": spec.image, "Cmd": ["true"], "HostConfig": {"Mounts": mounts}});
        // An agent that has crashed may have left it.
        self.remove(&name).await?;
        let created =
            self.send_versioned(&operation, Method::POST, &path, body.to_string().into()).await;
        self.remove(&name).await?;
        match created? {
            (StatusCode::CREATED, _) => Ok(()),
            (status, answer) => Err(self.refused(&operation, status, &answer)),
        }
    }
}
