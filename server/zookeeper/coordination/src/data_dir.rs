//! The node's data folder. Locks the folder, and records which node and cluster it belongs to.
//!
//! ```text
//! lock       locked with flock while a process uses the folder; contains its process id
//! identity   format, cluster id and raft id, written once
//! newcomer   exists from the first start until the node has founded or joined a cluster
//! timing     the election time-out of the last start, if that was ever changed
//! recovering the state with which `ekiden recover` replaces the log and the snapshots, until it has done so
//! successor  the address of a master that has gone on without this one
//! log/       segments of the raft log, the vote, and how far the log was acknowledged
//! snapshots/ the newest three snapshots of the state
//! ```

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use host::durable;
use model::stored;
use rustix::fs::{FlockOperation, flock};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use zookeeper_core::NodeId;
use zookeeper_core::lease::Timing;

use crate::founding::Newcomer;
use crate::raft::{RaftId, node_of};

/// Why a data folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    /// Another process is using the data folder.
    #[error(
        "data folder `{path}` is in use by process {holder}; stop that process or choose another folder"
    )]
    InUse {
        /// The folder.
        path: PathBuf,
        /// The process id found in the lock file.
        holder: String,
    },
    /// A file operation failed.
    #[error("cannot {action} `{path}`")]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The error from the operating system.
        source: io::Error,
    },
    /// The data folder belongs to another node.
    #[error(
        "data folder `{path}` belongs to master {found}, but this is master {wanted}; correct `myid` or choose another folder"
    )]
    OtherNode {
        /// The folder.
        path: PathBuf,
        /// The node that created it.
        found: NodeId,
        /// The node that tried to use it.
        wanted: NodeId,
    },
    /// The identity file is missing or unreadable, although the folder contains a raft log.
    #[error("the coordination file `{path}` {what}")]
    Identity {
        /// The identity file.
        path: PathBuf,
        /// What is wrong with it.
        what: &'static str,
    },
}

/// Which member of which cluster a folder belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// The random id of the cluster.
    pub(crate) cluster: u64,
    pub(crate) id: RaftId,
    /// Whether this member has founded the cluster. Only the founder may write the first entry of the log.
    pub(crate) is_founder: bool,
}

/// The node number of the master whose data is in `folder`; `None` if the folder does not hold data from any master.
pub fn stored_node(folder: &Path) -> Option<NodeId> {
    let text = fs::read_to_string(folder.join("identity")).ok()?;
    Identity::parse(&text).ok().map(|identity| node_of(identity.id))
}

/// Records in `folder`, which the caller has locked, that the master at `address` has gone on without its owner.
pub(crate) fn set_successor(folder: &Path, address: &str) -> io::Result<()> {
    durable::replace(&folder.join("successor"), address.as_bytes(), durable::PRIVATE).map(drop)
}

impl Identity {
    /// Parses the identity file. The founder of a cluster writes format 1, and a member that joined later writes
    /// format 2. Older Ekiden versions reject format 2, so they cannot mistakenly start such a member as a separate
    /// cluster.
    fn parse(text: &str) -> Result<Self, &'static str> {
        let mut fields = text.split_whitespace();
        let is_founder = match (fields.next(), fields.next()) {
            (Some("ekiden-node"), Some("1")) => true,
            (Some("ekiden-node"), Some("2")) => false,
            _ => return Err("has a format that this version does not support"),
        };
        let cluster = fields.next().and_then(|word| u64::from_str_radix(word, 16).ok());
        let id = fields.next().and_then(|word| word.parse().ok());
        let (cluster, id) = cluster.zip(id).ok_or("does not name a cluster and a node")?;
        Ok(Self { cluster, id, is_founder })
    }
}

/// A locked data folder. This process holds the lock until the value is dropped.
#[derive(Debug)]
pub(crate) struct DataDir {
    path: PathBuf,
    /// The open lock file. Closing the file releases the lock, so the lock is also released if the process is killed.
    _lock: File,
}

impl DataDir {
    /// Creates the folder if it does not exist, and locks it.
    pub(crate) fn open(path: &Path) -> Result<Self, DataDirError> {
        fs::create_dir_all(path).map_err(failed("create", path))?;
        Ok(Self { path: path.to_owned(), _lock: lock(path)? })
    }

    /// Reads the stored identity and checks that it matches `node`. Returns `None` if the folder has no cluster yet.
    pub(crate) fn identity(&self, node: NodeId) -> Result<Option<Identity>, DataDirError> {
        let invalid = |what| DataDirError::Identity { path: self.path.join("identity"), what };
        let Some(bytes) = self.read("identity")? else {
            return if self.log().exists() { Err(invalid("is missing")) } else { Ok(None) };
        };
        let identity = Identity::parse(&String::from_utf8_lossy(&bytes)).map_err(invalid)?;
        match node_of(identity.id) {
            found if found == node => Ok(Some(identity)),
            found => Err(DataDirError::OtherNode { path: self.path.clone(), found, wanted: node }),
        }
    }

    pub(crate) fn set_identity(&self, identity: Identity) -> Result<(), DataDirError> {
        let Identity { cluster, id, is_founder } = identity;
        // The mark was about the data that the folder held before.
        self.remove("successor")?;
        let format = if is_founder { 1 } else { 2 };
        self.write("identity", format!("ekiden-node {format} {cluster:016x} {id}\n").as_bytes())
    }

    /// The state that this node saved before it belonged to a cluster, if any.
    pub(crate) fn newcomer(&self) -> Result<Option<Newcomer>, DataDirError> {
        self.load("newcomer")
    }

    pub(crate) fn set_newcomer(&self, newcomer: &Newcomer) -> Result<(), DataDirError> {
        self.store("newcomer", newcomer)
    }

    /// The timing with which this node last ran.
    pub(crate) fn timing(&self) -> Result<Timing, DataDirError> {
        Ok(self
            .load("timing")?
            .map_or_else(Timing::default, |election_timeout| Timing { election_timeout }))
    }

    pub(crate) fn set_timing(&self, timing: Timing) -> Result<(), DataDirError> {
        self.store("timing", &timing.election_timeout)
    }

    /// Records that founding or joining is complete.
    pub(crate) fn remove_newcomer(&self) -> Result<(), DataDirError> {
        self.remove("newcomer")
    }

    /// The address that [`set_successor`] has recorded.
    pub(crate) fn successor(&self) -> Result<Option<String>, DataDirError> {
        Ok(self.read("successor")?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// The file that exists while a recovery is unfinished.
    pub(crate) fn recovering(&self) -> PathBuf {
        self.path.join("recovering")
    }

    /// Begins a recovery. From here on, `state` is all that counts in this folder.
    pub(crate) fn begin_recovery(&self, state: &[u8]) -> Result<(), DataDirError> {
        let path = self.recovering();
        durable::replace(&path, state, durable::PRIVATE).map(drop).map_err(failed("write", &path))
    }

    /// Removes what tied the folder to its cluster, apart from the identity, which names the master.
    pub(crate) fn clear(&self) -> Result<(), DataDirError> {
        for folder in [self.log(), self.snapshots()].iter().filter(|folder| folder.exists()) {
            // The folder itself stays, because it may be a link or a disk of its own.
            for entry in fs::read_dir(folder).map_err(failed("list", folder))? {
                let path = entry.map_err(failed("list", folder))?.path();
                if !path.is_dir() {
                    fs::remove_file(&path).map_err(failed("remove", &path))?;
                }
            }
            durable::sync_folder(folder).map_err(failed("sync", folder))?;
        }
        self.remove("newcomer")
    }

    pub(crate) fn end_recovery(&self) -> Result<(), DataDirError> {
        self.remove("recovering")
    }

    fn remove(&self, name: &str) -> Result<(), DataDirError> {
        let path = self.path.join(name);
        durable::remove_if_exists(&path)
            .and_then(|()| durable::sync_folder(&self.path))
            .map_err(failed("remove", &path))
    }

    pub(crate) fn has_log(&self) -> bool {
        fs::read_dir(self.log()).is_ok_and(|mut files| files.next().is_some())
    }

    fn load<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, DataDirError> {
        let decoded = self.read(name)?.map(|bytes| stored::decode(&bytes));
        decoded
            .transpose()
            .map_err(|_| DataDirError::Identity { path: self.path.join(name), what: "is damaged" })
    }

    fn store(&self, name: &str, value: &impl Serialize) -> Result<(), DataDirError> {
        self.write(name, &postcard::to_vec(value).expect("numbers and text can always be encoded"))
    }

    fn read(&self, name: &str) -> Result<Option<Vec<u8>>, DataDirError> {
        let path = self.path.join(name);
        match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(failed("read", &path)),
        }
    }

    /// Replaces a file atomically and durably.
    fn write(&self, name: &str, content: &[u8]) -> Result<(), DataDirError> {
        let path = self.path.join(name);
        let temporary = path.with_extension("new");
        let write = || {
            let mut file = File::create(&temporary)?;
            file.write_all(content)?;
            file.sync_all()?;
            fs::rename(&temporary, &path)?;
            File::open(&self.path)?.sync_all()
        };
        write().map_err(failed("write", &path))
    }

    /// Folder of the raft log.
    pub(crate) fn log(&self) -> PathBuf {
        self.path.join("log")
    }

    /// Folder of the snapshots.
    pub(crate) fn snapshots(&self) -> PathBuf {
        self.path.join("snapshots")
    }
}

fn failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> DataDirError {
    let path = path.to_owned();
    move |source| DataDirError::Io { action, path, source }
}

fn lock(folder: &Path) -> Result<File, DataDirError> {
    let path = folder.join("lock");
    let mut file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(&path)
        .map_err(failed("open", &path))?;
    match flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => {}
        Err(rustix::io::Errno::WOULDBLOCK) => {
            let mut holder = String::new();
            let _ = file.read_to_string(&mut holder);
            return Err(DataDirError::InUse {
                path: folder.to_owned(),
                holder: holder.trim().to_owned(),
            });
        }
        Err(error) => return Err(failed("lock", &path)(error.into())),
    }
    let mut write_pid = || -> io::Result<()> {
        file.set_len(0)?;
        file.rewind()?;
        writeln!(file, "{}", std::process::id())
    };
    match write_pid() {
        // Ignore a full disk here. The process id is written only for information, so failing to write it must not keep
        // the node from starting.
        Err(error) if error.kind() == io::ErrorKind::StorageFull => {}
        result => result.map_err(failed("write", &path))?,
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_data_folder_is_locked_by_one_process_at_a_time() {
        let folder = tempfile::tempdir().unwrap();
        let held = DataDir::open(folder.path()).unwrap();
        let error = DataDir::open(folder.path()).unwrap_err().to_string();
        assert!(error.contains(&format!("process {}", std::process::id())), "{error}");
        drop(held);
        DataDir::open(folder.path()).unwrap();
    }

    #[test]
    fn a_data_folder_keeps_its_identity_and_rejects_another_node() {
        let folder = tempfile::tempdir().unwrap();
        let data_dir = DataDir::open(folder.path()).unwrap();
        assert_eq!(data_dir.identity(NodeId(1)).unwrap(), None);
        for (id, is_founder) in [(1, true), (257, false)] {
            let identity = Identity { cluster: 7, id, is_founder };
            data_dir.set_identity(identity).unwrap();
            assert_eq!(data_dir.identity(NodeId(1)).unwrap(), Some(identity));
        }
        let error = data_dir.identity(NodeId(2)).unwrap_err();
        assert!(matches!(error, DataDirError::OtherNode { found: NodeId(1), .. }), "{error}");
    }

    #[test]
    fn a_log_without_identity_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("log")).unwrap();
        let error =
            DataDir::open(folder.path()).unwrap().identity(NodeId(1)).unwrap_err().to_string();
        assert!(error.ends_with("is missing"), "{error}");
    }
}
