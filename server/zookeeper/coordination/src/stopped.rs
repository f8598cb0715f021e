//! The data folder of a master that does not run: reads its state without a quorum, and makes it a cluster of one.
//!
//! Invariant: a recovery has one point of no return, the durable file `recovering`. Before it, the folder is as it was.
//! After it, the master refuses to start, and running the recovery again finishes it.

use std::io;
use std::path::Path;
use std::sync::Arc;

use model::Timestamp;
use openraft::{EntryPayload, RaftLogReader as _};
use zookeeper_core::{NodeId, StateMachine};

use crate::backup::{self, RestoreError};
use crate::config::{Config, Masters};
use crate::data_dir::{DataDir, stored_node};
use crate::features;
use crate::log::{FileDisk, LogError, LogReader};
use crate::membership::Roster;
use crate::raft::{Image, node_of};
use crate::snapshot::Snapshots;

/// The state of a stopped master. Its folder stays locked as long as this value lives.
#[derive(Debug)]
pub struct StoppedMaster {
    config: Config,
    data_dir: Arc<DataDir>,
    image: Image,
    cluster: u64,
    /// The newest term that the master has heard of.
    term: u64,
}

impl StoppedMaster {
    /// Reads the master in `config.data_dir`, whatever its number is. Blocks on disk I/O.
    ///
    /// The state includes the entries that the master does not know to be committed, because the leader may have
    /// acknowledged them.
    ///
    /// # Errors
    /// If the master runs, or its data is missing, damaged or from a newer version.
    pub async fn read(mut config: Config) -> Result<Self, RestoreError> {
        let folder = config.data_dir.clone();
        let no_data = || RestoreError::NoData(folder.clone());
        config.node = stored_node(&folder).ok_or_else(no_data)?;
        let data_dir = Arc::new(DataDir::open(&folder)?);
        let cluster = data_dir.identity(config.node)?.ok_or_else(no_data)?.cluster;
        let (image, term) = if data_dir.recovering().exists() {
            (backup::decode(&data_dir.recovering())?, 0)
        } else if data_dir.has_log() {
            replay(&config, &data_dir, cluster).await?
        } else {
            return Err(no_data());
        };
        if image.state.platform().is_empty() {
            return Err(no_data());
        }
        features::level(&image.state).map_err(RestoreError::Newer)?;
        Ok(Self { config, data_dir, image, cluster, term })
    }

    /// The master's number.
    pub fn node(&self) -> NodeId {
        self.config.node
    }

    /// Everything that the master has stored.
    pub fn state(&self) -> &StateMachine {
        &self.image.state
    }

    /// When the last change that reached this master was made.
    pub fn last_change(&self) -> Timestamp {
        self.image.state.time()
    }

    /// The other members of its cluster.
    pub fn others(&self) -> Masters {
        let roster = Roster::read(&self.image.state);
        let all = roster.seats().map(|(id, seat)| (node_of(id), seat.address.clone()));
        all.filter(|(node, _)| *node != self.node()).collect()
    }

    /// A backup for [`crate::restore`].
    ///
    /// # Errors
    /// If the state cannot be encoded.
    pub fn backup(&self) -> io::Result<Vec<u8>> {
        backup::encode(&self.image)
    }

    /// Makes this master the only member of a new cluster that has its state, and that refuses the masters of the old
    /// one. Blocks on disk I/O.
    ///
    /// # Errors
    /// If the folder cannot be written. The call can then be repeated.
    pub async fn recover(self) -> Result<(), RestoreError> {
        let image = self.begin_recovery()?;
        self.data_dir.clear()?;
        backup::found(image, &self.config, &self.data_dir).await?;
        Ok(self.data_dir.end_recovery()?)
    }

    fn begin_recovery(&self) -> Result<Image, RestoreError> {
        let file = self.data_dir.recovering();
        if file.exists() {
            return Ok(self.image.clone());
        }
        let image = backup::continued(&self.image, self.term, Some(self.cluster), &self.config);
        let bytes = backup::encode(&image).map_err(LogError::io("write", file))?;
        self.data_dir.begin_recovery(&bytes)?;
        Ok(image)
    }
}

/// Applies the whole log to the newest snapshot. Also returns the term of the master's vote.
async fn replay(
    config: &Config,
    data_dir: &DataDir,
    cluster: u64,
) -> Result<(Image, u64), RestoreError> {
    let folder: &Path = &data_dir.log();
    let (mut log, bounds) =
        LogReader::open(FileDisk::new(config), folder, cluster, config.segment_bytes)?;
    let snapshots = Snapshots::open(&data_dir.snapshots(), cluster, config.execution.clone(), ())?;
    let mut image = snapshots.restore(&bounds)?.unwrap_or_default();
    let term = bounds.vote.map_or(0, |vote| vote.leader_id.term);
    let unreadable = || LogError::io("read", folder);
    if let Some(last) = image.applied
        && !log.continues(last).await.map_err(unreadable())?
    {
        return Ok((image, term));
    }
    let end = bounds.last.map_or(0, |last| last.index() + 1);
    let mut next = image.index().map_or(0, |index| index + 1);
    while next < end {
        let entries = log.limited_get_log_entries(next, end).await.map_err(unreadable())?;
        let missing = || unreadable()(io::Error::other(format!("entry {next} is missing")));
        next = entries.last().ok_or_else(missing)?.log_id.index() + 1;
        for entry in entries {
            if let EntryPayload::Normal(proposal) = &entry.payload {
                let decoded = proposal.entry().map_err(RestoreError::Newer)?;
                image.state.apply(entry.log_id.leader_id.term, &decoded);
            }
            image.applied = Some(entry.log_id);
        }
    }
    Ok((image, term))
}

#[cfg(test)]
mod tests {
    use model::RecordWrite;
    use zookeeper_core::Election;

    use super::*;
    use crate::Node;
    use crate::lineage::Lineage;

    #[tokio::test]
    async fn a_recovery_that_is_interrupted_after_any_step_is_finished_by_the_next() {
        let folder = tempfile::tempdir().unwrap();
        let defaults = Config::new(NodeId(2), folder.path().join("master"), Timestamp::default);
        let config = Config { segment_bytes: 256 << 10, ..defaults };
        let read = || StoppedMaster::read(Config { node: NodeId(1), ..config.clone() });
        assert!(matches!(read().await, Err(RestoreError::NoData(_))));
        let mut node = Node::start(config.clone()).await.unwrap();
        for steps in 1..=3 {
            let (session, cluster) = (node.session(), node.cluster().id());
            let leadership = session.campaign(Election::Mesos, "".into()).await.unwrap();
            let write = vec![RecordWrite::put(format!("/kept/{steps}"), "")];
            session.write(&leadership.fence, write).await.unwrap();
            assert!(matches!(read().await, Err(RestoreError::DataDir(_))), "it still runs");
            drop((leadership, session));
            node.shutdown().await;

            let stopped = read().await.unwrap();
            let image = stopped.begin_recovery().unwrap();
            if steps > 1 {
                stopped.data_dir.clear().unwrap();
            }
            if steps > 2 {
                backup::found(image, &config, &stopped.data_dir).await.unwrap();
            }
            drop(stopped);
            let refusal = Node::start(config.clone()).await.unwrap_err().to_string();
            assert!(refusal.contains("run `ekiden recover"), "{refusal}");

            read().await.unwrap().recover().await.unwrap();
            node = Node::start(config.clone()).await.unwrap();
            assert_eq!(node.session().load("/kept").iter().count(), steps);
            assert_eq!(node.session().generation(), steps as u64);
            assert!(Lineage::read(&node.cluster().state()).former_clusters.contains(&cluster));
        }
        node.shutdown().await;
    }
}
