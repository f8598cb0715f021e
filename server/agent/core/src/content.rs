//! What a task mounts from the content store. Only the driver knows where that will lie.

use model::content::{COPY_PREFIX, Digest, FILES_PREFIX};
use model::docker::VOLUME_PREFIX;
use model::protocol::OwnLabel;
use proto::mesos::v1::TaskInfo;
use proto::mesos::v1::volume::Mode;

use crate::docker_task::Unrunnable;

/// The folder of the store in the work directory.
pub const FOLDER: &str = "content";
/// The folder in that with one for each container, which says what the container uses.
pub const MOUNTS: &str = "mounts";

/// Something that the driver provides before a container is created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContentMount {
    /// Stands for it in the container's specification. The driver makes a link there.
    pub path: String,
    /// What it is.
    pub source: Source,
    /// Whether it gets the changes of its tree although a program has written to it.
    pub is_synced: bool,
}

/// What a [`ContentMount`] is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A tree as it is, which all its users share.
    Files(Digest),
    /// The volume in this folder, once it is up to date with a tree.
    Volume(String, Digest),
}

impl Source {
    /// The tree that it needs.
    #[must_use]
    pub fn tree(&self) -> Digest {
        match self {
            Self::Files(tree) | Self::Volume(_, tree) => *tree,
        }
    }

    /// `None` for an ordinary host path. A named volume has its folder in the place of its id by now.
    fn of(host_path: &str) -> Option<Self> {
        let (name, tree) = Digest::split(host_path);
        if let Some(folder) = name.strip_prefix(VOLUME_PREFIX) {
            return Some(Self::Volume(folder.to_owned(), tree?));
        }
        name.strip_prefix(FILES_PREFIX).and(tree).map(Self::Files)
    }
}

/// Gives the task's mounts of content host paths in `folder`, and returns those mounts.
pub(crate) fn take_mounts(
    task: &mut TaskInfo,
    folder: &str,
) -> Result<Vec<ContentMount>, Unrunnable> {
    let mut mounts = Vec::new();
    let synced = OwnLabel::SyncedFolders.value_in(task.labels.as_ref());
    let synced: Vec<String> =
        synced.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
    for volume in task.container.iter_mut().flat_map(|it| &mut it.volumes) {
        if volume.host_path().starts_with(COPY_PREFIX) {
            // As a path in the sandbox, it would start the program empty.
            let text = format!(
                "Marathon has named no volume for `{}`; upgrade the masters",
                volume.container_path
            );
            return Err(Unrunnable::Unsupported(text));
        }
        let Some(source) = Source::of(volume.host_path()) else { continue };
        if matches!(source, Source::Files(_)) && volume.mode() != Mode::Ro {
            return Err(Unrunnable::Unsupported(format!(
                "the files at `{}` are shared with other tasks, so their mode must be RO",
                volume.container_path
            )));
        }
        let path = format!("{folder}/{}", mounts.len());
        volume.host_path = Some(path.clone());
        mounts.push(ContentMount {
            path,
            source,
            is_synced: synced.contains(&volume.container_path),
        });
    }
    Ok(mounts)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_well_formed_names_are_content_and_shared_files_are_never_writable() {
        let tree = Digest([7; 32]);
        let take = |path: &str, mode: &str| {
            let volume = json!({"container_path": "/a", "host_path": path, "mode": mode});
            let container = serde_json::from_value(json!({"type": "MESOS", "volumes": [volume]}));
            take_mounts(
                &mut TaskInfo { container: container.unwrap(), ..TaskInfo::default() },
                "/m",
            )
        };
        let files = format!("files:site@{tree}");
        assert_eq!(take(&files, "RO").unwrap()[0].source, Source::Files(tree));
        assert!(take(&files, "RW").is_err());
        assert!(take("copy:a_b/x", "RW").is_err());
        for plain in ["files:site", "./copy:x", &format!("/a@{tree}")] {
            assert_eq!(take(plain, "RW").unwrap(), [], "{plain}");
        }
    }

    #[test]
    fn only_the_folders_that_the_label_names_are_synced() {
        let source = format!("volume:/v@{}", Digest([7; 32]));
        let volume =
            |path: &str| json!({"container_path": path, "host_path": source, "mode": "RW"});
        let container = json!({"type": "MESOS", "volumes": [volume("/data"), volume("/src")]});
        let mut task = TaskInfo {
            container: serde_json::from_value(container).unwrap(),
            labels: Some(proto::mesos::v1::Labels {
                labels: vec![OwnLabel::SyncedFolders.with(r#"["/src"]"#)],
            }),
            ..TaskInfo::default()
        };
        let mounts = take_mounts(&mut task, "/m").unwrap();
        assert_eq!(Vec::from_iter(mounts.iter().map(|mount| mount.is_synced)), [false, true]);
    }
}
