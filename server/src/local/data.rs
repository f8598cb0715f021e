//! The folder of a local cluster: its identity, a lock, and one subfolder per node.

use std::fs::OpenOptions;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use host::cluster_secret::ClusterSecret;
use host::durable;
use host::file_lock::FileLock;

use crate::flags::LocalFlags;

const SECRET: &str = "cluster_secret";

/// An open data folder, locked against other clusters until dropped.
#[derive(Debug)]
pub(super) struct DataFolder {
    path: PathBuf,
    cluster: String,
    _lock: FileLock,
}

impl DataFolder {
    /// Opens `path`. Creates the folder and the cluster's id if they do not exist.
    pub(super) fn open(path: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(path.join("logs"))
            .with_context(|| format!("cannot create the data folder {}", path.display()))?;
        let path = path.canonicalize()?;
        let lock = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(path.join("lock"))
            .with_context(|| format!("cannot open the lock in {}", path.display()))?;
        let lock = FileLock::acquire(lock).map_err(|_| {
            anyhow::anyhow!(
                "another local cluster already runs in {}; stop it, or choose another folder with --data",
                path.display()
            )
        })?;
        let cluster = Self::cluster_id(&path)?;
        ClusterSecret::read_or_create(&path.join(SECRET))?;
        Ok(Self { path, cluster, _lock: lock })
    }

    fn cluster_id(path: &Path) -> anyhow::Result<String> {
        let file = path.join("cluster-id");
        match std::fs::read_to_string(&file) {
            Ok(id) if !id.trim().is_empty() => Ok(id.trim().to_owned()),
            Ok(_) | Err(_) => {
                let id = uuid::Uuid::new_v4().to_string();
                durable::replace(&file, id.as_bytes(), durable::SHARED)
                    .with_context(|| format!("cannot write {}", file.display()))?;
                Ok(id)
            }
        }
    }

    /// Removes the data of all nodes, but keeps the cluster's id.
    pub(super) fn empty(&self) -> anyhow::Result<()> {
        for entry in std::fs::read_dir(&self.path)? {
            let path = entry?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if name.starts_with("master-") || name.starts_with("agent-") || name == "lb-1" {
                std::fs::remove_dir_all(&path)
                    .with_context(|| format!("cannot empty {}", path.display()))?;
            }
        }
        Ok(())
    }

    /// The absolute path of the folder.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The cluster's id, which labels all of its containers.
    pub(super) fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Path of the operator token file, which the first master writes at startup.
    pub(super) fn operator_token(&self) -> PathBuf {
        self.work_dir("master-1").join(web::auth::OPERATOR_TOKEN_FILE)
    }

    /// The file with the secret that the nodes share.
    pub(super) fn secret(&self) -> PathBuf {
        self.path.join(SECRET)
    }

    /// The folder of the nodes' logs.
    pub(super) fn logs(&self) -> PathBuf {
        self.path.join("logs")
    }

    /// The log of one node.
    pub(super) fn log(&self, node: &str) -> PathBuf {
        self.logs().join(format!("{node}.log"))
    }

    /// The `work_dir` of one node.
    pub(super) fn work_dir(&self, node: &str) -> PathBuf {
        self.path.join(node)
    }

    /// The numbers of the masters that have data here, in order.
    pub(super) fn masters(&self) -> Vec<u8> {
        let has_data =
            |n: &u8| coordination::stored_node(&self.work_dir(&format!("master-{n}"))).is_some();
        (1..=LocalFlags::MAX_MASTERS).filter(has_data).collect()
    }

    /// The `work_dir`s of all agents that have ever run in this folder.
    pub(super) fn agent_work_dirs(&self) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(&self.path).into_iter().flatten().flatten();
        let is_agent_folder =
            |entry: &std::fs::DirEntry| entry.file_name().to_string_lossy().starts_with("agent-");
        entries.filter(is_agent_folder).map(|entry| entry.path()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_serves_one_cluster_at_a_time_and_keeps_its_id() {
        let folder = tempfile::tempdir().unwrap();
        let first = DataFolder::open(folder.path()).unwrap();
        let id = first.cluster().to_owned();
        let secret = std::fs::read(first.secret()).unwrap();
        assert!(DataFolder::open(folder.path()).unwrap_err().to_string().contains("already runs"));
        drop(first);
        let second = DataFolder::open(folder.path()).unwrap();
        assert_eq!(second.cluster(), id);
        assert_eq!(std::fs::read(second.secret()).unwrap(), secret);
    }

    #[test]
    fn emptying_removes_node_data_but_keeps_the_logs() {
        let folder = tempfile::tempdir().unwrap();
        let data = DataFolder::open(folder.path()).unwrap();
        std::fs::create_dir_all(data.work_dir("agent-1").join("meta")).unwrap();
        data.empty().unwrap();
        assert!(!data.work_dir("agent-1").exists());
        assert!(data.logs().exists());
    }
}
