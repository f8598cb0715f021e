//! The containers that hold the namespaces of task groups: their image, and what a command needs to enter them.

use std::path::Path;

use agent_core::container::{HOLDER_PROGRAM, Ipc, ProcessSpec, VolumeMount};
use bytes::Bytes;
use http::Method;
use serde::Deserialize;

use super::Docker;
use super::exchange::encoded;
use crate::Error;
use crate::process::program::PROGRAM;

/// The files that the engine mounts into a container.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Files {
    resolv_conf_path: String,
    hosts_path: String,
    mounts: Vec<Mounted>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Mounted {
    /// Only volumes have one.
    name: Option<String>,
    source: String,
}

impl Docker {
    /// Makes an image from the executor's program, unless the engine has it.
    pub(super) async fn provide_own_image(&self, image: &str) -> Result<(), Error> {
        if self.platform_of(image).await?.is_some() {
            return Ok(());
        }
        // Every further import would leave an image without a name behind.
        let _alone = self.importing.lock().await;
        if self.platform_of(image).await?.is_some() {
            return Ok(());
        }
        let failed = |message| Error::Pull { image: image.to_owned(), message };
        let archive = archive().map_err(|error| failed(error.to_string()))?;
        let operation = format!("import image `{image}`");
        let path = format!("/images/create?fromSrc=-&repo={}", encoded(image));
        let (_, answer) = self.send_versioned(&operation, Method::POST, &path, archive).await?;
        // The engine reports some failures in an answer with the status 200.
        let imported = self.platform_of(image).await?;
        imported.map(drop).ok_or_else(|| failed(String::from_utf8_lossy(&answer).trim().to_owned()))
    }

    pub(super) async fn admit_command(
        &self,
        holder: &str,
        spec: &mut ProcessSpec,
    ) -> Result<(), Error> {
        let failed = |message: String| Error::Launch { message };
        let location = self.locate(holder).await?.ok_or_else(|| {
            failed(format!(
                "the agent cannot see the process of container `{holder}`, whose namespaces the command is to enter; \
                 unless it has just ended, run the agent in the same process namespace as the Docker Engine"
            ))
        })?;
        spec.surroundings.holder_pid = Some(location.root.pid);
        let [files]: [Files; 1] = serde_json::from_str(&self.inspect_container(holder).await?.json)
            .map_err(|error| {
                failed(format!("the engine does not name the files of `{holder}`: {error}"))
            })?;
        for volume in std::mem::take(&mut spec.surroundings.engine_volumes) {
            let name = &volume.source;
            let found = files.mounts.iter().find(|it| it.name.as_ref() == Some(name));
            let folder = found.filter(|it| !it.source.is_empty()).ok_or_else(|| {
                failed(format!(
                    "the driver does not tell where it has mounted the volume `{name}`; give the task an image"
                ))
            })?;
            spec.volumes.push(VolumeMount { source: folder.source.clone(), ..volume });
        }
        // Source: moby/moby: container/container_unix.go (`ShmResourcePath`).
        let shm =
            Path::new(&files.resolv_conf_path).with_file_name("mounts/shm").display().to_string();
        let joins_network = spec.surroundings.joins_network;
        let mounts = [
            (files.resolv_conf_path, "/etc/resolv.conf", joins_network),
            (files.hosts_path, "/etc/hosts", joins_network),
            (shm, "/dev/shm", spec.surroundings.ipc == Ipc::Holder),
        ];
        let mounts = mounts
            .into_iter()
            .filter(|(_, target, is_wanted)| *is_wanted && Path::new(target).exists());
        let mount = |(source, target, _): (String, &str, bool)| VolumeMount {
            source,
            target: target.to_owned(),
            is_writable: target == "/dev/shm",
        };
        spec.volumes.splice(..0, mounts.map(mount));
        Ok(())
    }
}

fn archive() -> std::io::Result<Bytes> {
    let mut header = tar::Header::new_gnu();
    header.set_size(PROGRAM.len() as u64);
    header.set_mode(0o755);
    let mut archive = tar::Builder::new(Vec::new());
    archive.append_data(&mut header, HOLDER_PROGRAM.trim_start_matches('/'), PROGRAM)?;
    archive.into_inner().map(Bytes::from)
}
