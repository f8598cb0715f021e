//! Copies a snapshot's file to a follower when the leader has purged entries that the follower needs.
//!
//! Invariant: the copy gets its final name only after it has been synced and read back in full.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Kept, Snapshots, Synced, ensure_folder};
use crate::log::{LogError, lock, sync_folder};
use crate::raft::Image;

const PART_BYTES: usize = 256 << 10;

/// A part of a snapshot's file.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Part {
    /// Index of the snapshot's last entry.
    index: u64,
    offset: u64,
    bytes: Bytes,
    pub(crate) is_last: bool,
}

/// A snapshot that is being sent. Its file stays readable even if newer snapshots replace it.
pub(crate) struct Outgoing {
    snapshots: Snapshots,
    file: Arc<File>,
    index: u64,
    parts: u32,
}

/// A snapshot that is being received.
pub(super) struct Incoming {
    file: Synced,
    index: u64,
    bytes: u64,
}

impl Outgoing {
    /// Reads the next part.
    pub(crate) async fn next(&mut self) -> Result<Part, LogError> {
        let (file, index) = (Arc::clone(&self.file), self.index);
        let offset = u64::from(self.parts) * PART_BYTES as u64;
        self.parts += 1;
        let read = move || {
            let left = usize::try_from(file.metadata()?.len() - offset).unwrap_or(usize::MAX);
            let mut bytes = vec![0; left.min(PART_BYTES)];
            file.read_exact_at(&mut bytes, offset)?;
            Ok(Part { index, offset, bytes: bytes.into(), is_last: left <= PART_BYTES })
        };
        let part = self.snapshots.0.execution.blocking(read).await.flatten();
        part.map_err(LogError::io("read", self.snapshots.path_of(index)))
    }

    /// Number of parts read so far.
    pub(crate) fn parts(&self) -> u32 {
        self.parts
    }
}

impl Snapshots {
    /// Prepares to send the snapshot that ends with entry `index`, by opening its file.
    pub(crate) async fn outgoing(&self, index: u64) -> Result<Outgoing, LogError> {
        let path = self.path_of(index);
        let failed = LogError::io("open", path.clone());
        let file =
            self.0.execution.blocking(|| File::open(path)).await.flatten().map_err(failed)?;
        Ok(Outgoing { snapshots: self.clone(), file: Arc::new(file), index, parts: 0 })
    }

    /// Stores a part. After the last one, returns the state in the snapshot.
    pub(crate) async fn receive(&self, part: Part) -> Result<Option<Image>, LogError> {
        let token = self.0.writers.token();
        let (snapshots, guard) = (self.clone(), lock(&self.0.guard).clone());
        let stored = self.0.execution.blocking(move || {
            let _token = token;
            let _locked = guard.ok_or_else(|| io::Error::other("the node is stopping"))?;
            Ok(snapshots.store(&part))
        });
        stored.await.flatten().map_err(LogError::io("write", &self.0.folder))?
    }

    fn store(&self, part: &Part) -> Result<Option<Image>, LogError> {
        let path = self.0.folder.join("incoming.new");
        let failed = || LogError::io("write", &path);
        let mut slot = lock(&self.0.incoming);
        if part.offset == 0 {
            ensure_folder(&self.0.folder)?;
            let file = Synced { file: File::create(&path).map_err(failed())?, unsynced: 0 };
            *slot = Some(Incoming { file, index: part.index, bytes: 0 });
        }
        let mut incoming = slot
            .take_if(|incoming| (incoming.index, incoming.bytes) == (part.index, part.offset))
            .ok_or_else(|| failed()(io::Error::other("the parts are out of order")))?;
        incoming.file.write_all(&part.bytes).map_err(failed()).inspect_err(|_| {
            // Delete the partial file to free its space. The leader will resend the snapshot from the first part.
            let _ = fs::remove_file(&path);
        })?;
        incoming.bytes += part.bytes.len() as u64;
        if !part.is_last {
            *slot = Some(incoming);
            return Ok(None);
        }
        incoming.file.file.sync_all().map_err(LogError::sync(&path))?;
        let received = Kept { index: part.index, bytes: incoming.bytes, path: path.clone() };
        let image = self.read(&received)?;
        let kept = Kept { path: self.path_of(part.index), ..received };
        fs::rename(&path, &kept.path).map_err(failed())?;
        sync_folder(&self.0.folder)?;
        self.keep(kept);
        Ok(Some(image))
    }
}
