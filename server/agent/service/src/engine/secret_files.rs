//! The files that back secret volumes, in which Marathon also sends config files.
//!
//! Secret files are stored outside the sandboxes and mounted only inside their container, so the file API cannot read
//! them. Folder permissions keep other users out. The files themselves are world-readable unless their task says otherwise, because an image may run as
//! any user.

use std::fs::{self, DirBuilder, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::sync::Arc;

use agent_core::container::VolumeMount;
use agent_core::secrets::{FOLDER, SecretFile};
use agent_core::{LaunchFailure, Snapshot};
use model::content;
use tracing::warn;

use super::mount_points;

/// The folder that holds the secret files of all containers.
#[derive(Debug, Clone)]
pub(crate) struct SecretFolder(Arc<Path>);

impl SecretFolder {
    /// Opens the secrets folder. If an earlier agent process left behind the secret files of ended tasks, removes those
    /// files.
    pub(crate) fn open(work_dir: &Path, state: &Snapshot) -> Self {
        let folder = work_dir.join(FOLDER);
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if !state.live_executors().any(|executor| name == executor.name.as_str()) {
                log_failure(&entry.path(), mount_points::remove_with(&entry.path()));
            }
        }
        Self(folder.into())
    }

    /// The folder of one container.
    pub(super) fn of(&self, container: &str) -> std::path::PathBuf {
        self.0.join(container)
    }

    /// Removes the files of a container, if it has any.
    pub(super) async fn remove(&self, container: &str) {
        let folder = self.0.join(container);
        let removal = move || log_failure(&folder, mount_points::remove_with(&folder));
        let _stopping = tokio::task::spawn_blocking(removal).await;
    }
}

/// Writes the secret files of a launch, just before its container is created. They are deleted with the container, so
/// files written in an earlier step could be left behind.
pub(super) async fn write(
    files: &[SecretFile],
    volumes: &[VolumeMount],
) -> Result<(), LaunchFailure> {
    for file in files {
        let (copy, volumes) = (file.clone(), volumes.to_vec());
        let written = tokio::task::spawn_blocking(move || {
            write_one(&copy).and_then(|()| mount_points::note(&copy.path, &volumes))
        })
        .await;
        written.unwrap_or_else(|join_error| Err(join_error.into())).map_err(|error| {
            LaunchFailure::Failed(format!(
                "could not write the secret file `{}`: {error}",
                file.path
            ))
        })?;
    }
    Ok(())
}

/// Adds the file's own name to a failure that mentions only where the agent keeps it.
pub(super) fn explain(files: &[SecretFile], failure: String) -> String {
    // From the last, since the path of the first is the beginning of later ones.
    let Some(file) = files.iter().rfind(|it| failure.contains(&it.path)) else { return failure };
    format!("the config or secret file `{}` cannot be mounted there: {failure}", file.target)
}

fn write_one(file: &SecretFile) -> io::Result<()> {
    let path = Path::new(&file.path);
    if let Some(folder) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    }
    fs::write(path, &file.content)?;
    // An agent that is not root cannot give a file away, and its mode would then shut its owner out.
    let given = file.permissions.filter(|it| rustix::process::geteuid().is_root() || it.uid == 0);
    let mode = given.unwrap_or(content::Permissions::default_for(&file.content)).mode;
    if let Some(it) = given.filter(|_| rustix::process::geteuid().is_root()) {
        chown(path, Some(it.uid), Some(it.gid))?;
    }
    fs::set_permissions(path, Permissions::from_mode(mode))
}

fn log_failure(folder: &Path, removed: io::Result<()>) {
    if let Err(error) = removed
        && error.kind() != ErrorKind::NotFound
    {
        warn!("could not remove the secret files in `{}`: {error}", folder.display());
    }
}
