//! Creates backups, and restores a new cluster from a backup. A backup holds the whole replicated state in snapshot
//! format.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{RecordWrite, formats};
use openraft::Membership;
use openraft::storage::RaftLogStorage as _;
use openraft::type_config::alias::StoredMembershipOf;
use zookeeper_core::{Command, Entry, Maintenance, StateMachine};

use crate::config::Config;
use crate::data_dir::{DataDir, DataDirError};
use crate::features;
use crate::founding::{Newcomer, new_cluster};
use crate::lineage::Lineage;
use crate::log::LogError;
use crate::membership::Roster;
use crate::node::open_stores;
use crate::raft::{Image, LeaderId, LogId, Vote, raft_id};
use crate::replica::cluster_write;
use crate::snapshot::format;

/// Placeholder for the cluster id, because a backup is not tied to a cluster.
const NO_CLUSTER: u64 = 0;

/// Why a backup was not restored, or a stopped master not read or recovered.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The file is not a complete backup.
    #[error("cannot read the backup")]
    Backup(#[source] LogError),
    /// A newer version wrote the backup.
    #[error("{0}")]
    Newer(String),
    /// The target folder already contains data, which a restore never overwrites.
    #[error(
        "`{0}` already holds the data of a master; move that data elsewhere, or choose another folder"
    )]
    NotEmpty(PathBuf),
    /// The folder holds nothing to go on from.
    #[error("`{0}` holds no data of a master; name the master's work directory with --work_dir")]
    NoData(PathBuf),
    /// The folder cannot be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The log or a snapshot cannot be read or written.
    #[error(transparent)]
    Files(#[from] LogError),
}

pub(crate) fn encode(image: &Image) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    format::write(image, NO_CLUSTER, &mut bytes, || Ok(()))?;
    Ok(bytes)
}

pub(crate) fn decode(backup: &Path) -> Result<Image, RestoreError> {
    let file = File::open(backup).map_err(LogError::io("open", backup));
    let image = file.and_then(|file| format::read(backup, NO_CLUSTER, BufReader::new(file)));
    let image = image.map_err(RestoreError::Backup)?;
    features::level(&image.state).map_err(RestoreError::Newer)?;
    Ok(image)
}

/// Whether `file` is a backup too, and agrees with `backup` in the record at `path`.
pub fn backups_agree(file: &Path, backup: &[u8], path: &str) -> bool {
    let record = |image: Image| image.state.platform().get(path).map(|record| record.value.clone());
    let Ok(old) = decode(file) else { return false };
    format::read(file, NO_CLUSTER, backup).is_ok_and(|new| record(new) == record(old))
}

/// Restores a backup into an empty data folder, and returns the restored state. A node that is started on that folder
/// bootstraps a new cluster from it, with the records that `amend` returns. Blocks on disk I/O.
///
/// # Errors
/// If the backup is damaged or the folder is not empty; in both cases nothing is changed. Also fails if the folder
/// cannot be written.
pub async fn restore(
    backup: &Path,
    config: &Config,
    amend: impl FnOnce(&StateMachine) -> Vec<RecordWrite>,
) -> Result<StateMachine, RestoreError> {
    let old = decode(backup)?;
    let data_dir = Arc::new(DataDir::open(&config.data_dir)?);
    if !matches!(data_dir.identity(config.node), Ok(None)) {
        return Err(RestoreError::NotEmpty(config.data_dir.clone()));
    }
    let mut image = continued(&old, 0, None, config);
    let (term, time) = (image.applied.map_or(0, |id| id.leader_id.term), image.state.time());
    for command in amend(&old.state).into_iter().flat_map(cluster_write) {
        image.state.apply(term, &Entry { time, command });
    }
    // This makes the first start invite the masters of the list.
    data_dir.set_newcomer(&Newcomer::new(config, None))?;
    found(image, config, &data_dir).await?;
    Ok(old.state)
}

/// The first image of a cluster that continues `old`, and whose only member is `config.node`. `last_term` is the newest
/// term of the old cluster that is known.
pub(crate) fn continued(
    old: &Image,
    last_term: u64,
    former_cluster: Option<u64>,
    config: &Config,
) -> Image {
    let last_term = old.applied.map_or(0, |id| id.leader_id.term).max(last_term);
    let leader = LeaderId { term: first_term(last_term, config), node_id: raft_id(config.node, 0) };
    let applied = Some(LogId::new(leader, 1));
    let membership = Membership::new_with_defaults(vec![[leader.node_id].into()], []);
    let membership = StoredMembershipOf::<crate::raft::TypeConfig>::new(applied, membership);
    let (mut state, time) = (old.state.clone(), (config.wall_clock)());
    let lineage = Lineage::read(&state).next(former_cluster, time);
    // An older master would skip the lineage, so the level keeps it out.
    let level = features::record(formats::LEVEL);
    let records = [RecordWrite::delete(Roster::PATH), level, lineage.into_record()];
    let mut commands: Vec<_> = records.into_iter().flat_map(cluster_write).collect();
    commands.extend(state.sessions().map(|(session, _)| Command::CloseSession { session }));
    let clients: Vec<_> = state.client_sessions().keys().copied().collect();
    if !clients.is_empty() {
        commands.push(Command::Maintain(Maintenance::Expire(clients)));
    }
    for command in commands {
        state.apply(leader.term, &Entry { time, command });
    }
    Image { state, applied, membership }
}

/// Stores an image from [`continued`] in a folder that has neither log nor snapshots, under a new cluster id.
pub(crate) async fn found(
    image: Image,
    config: &Config,
    data_dir: &Arc<DataDir>,
) -> Result<(), RestoreError> {
    let identity = new_cluster(config.node);
    let vote = Vote::new_committed(image.applied.map_or(0, |id| id.leader_id.term), identity.id);
    let (mut log, snapshots) = open_stores(config, data_dir, identity.cluster)?;
    snapshots.save(image).await?;
    log.save_vote(&vote).await.map_err(LogError::io("write", data_dir.log()))?;
    log.close().await;
    // Write the identity last, so that a partly written folder is rejected.
    Ok(data_dir.set_identity(identity)?)
}

/// Chooses the first raft term of a restored cluster. It must exceed all of the old cluster's terms: the term is the
/// upper half of the leadership epoch, and of the zxids. ZooKeeper clients, and agents from before generations, reject
/// a master that is behind what they have seen.
///
/// The old cluster's last term is unknown, because that cluster may have held any number of elections since the backup.
/// The new term is therefore derived from the clock: one term per ten seconds since 1970. This assumes that real terms
/// advance more slowly. The value will not overflow before the year 2650.
fn first_term(last_term: u64, config: &Config) -> u64 {
    let by_clock = u64::try_from((config.wall_clock)().as_millis() / 10_000).unwrap_or(0);
    by_clock.max(last_term + 1_000)
}
