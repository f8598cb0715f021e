//! Creates backups, and restores a new cluster from a backup. A backup holds the whole replicated state in snapshot
//! format.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::RecordWrite;
use openraft::Membership;
use openraft::storage::RaftLogStorage as _;
use openraft::type_config::alias::StoredMembershipOf;
use zookeeper_core::{Command, Entry, Maintenance, StateMachine};

use crate::config::Config;
use crate::data_dir::{DataDir, DataDirError};
use crate::features;
use crate::founding::{Newcomer, new_cluster};
use crate::log::LogError;
use crate::membership::Roster;
use crate::node::open_stores;
use crate::raft::{Image, LeaderId, LogId, Vote};
use crate::replica::cluster_write;
use crate::snapshot::format;

/// Placeholder for the cluster id, because a backup is not tied to a cluster.
const NO_CLUSTER: u64 = 0;

/// Why a backup was not restored.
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
    /// The folder cannot be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The new files cannot be written.
    #[error(transparent)]
    Write(#[from] LogError),
}

pub(crate) fn encode(image: &Image) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    format::write(image, NO_CLUSTER, &mut bytes, || Ok(()))?;
    Ok(bytes)
}

/// Restores a backup into an empty data folder. A node that is started on that folder bootstraps a new cluster from the
/// restored state. Blocks on disk I/O.
///
/// # Errors
/// If the backup is damaged or the folder is not empty; in both cases nothing is changed. Also fails if the folder
/// cannot be written.
pub async fn restore(backup: &Path, config: &Config) -> Result<(), RestoreError> {
    let file = File::open(backup).map_err(LogError::io("open", backup));
    let old = file.and_then(|file| format::read(backup, NO_CLUSTER, BufReader::new(file)));
    let old = old.map_err(RestoreError::Backup)?;
    features::level(&old.state).map_err(RestoreError::Newer)?;
    let data_dir = Arc::new(DataDir::open(&config.data_dir)?);
    if !matches!(data_dir.identity(config.node), Ok(None)) {
        return Err(RestoreError::NotEmpty(config.data_dir.clone()));
    }
    let identity = new_cluster(config.node);
    let leader = LeaderId { term: first_term(&old, config), node_id: identity.id };
    let applied = Some(LogId::new(leader, 1));
    let membership = Membership::new_with_defaults(vec![[identity.id].into()], []);
    let membership = StoredMembershipOf::<crate::raft::TypeConfig>::new(applied, membership);
    let state = without_old_masters(old.state, leader.term, config);
    let (mut log, snapshots) = open_stores(config, &data_dir, identity.cluster)?;
    snapshots.save(Image { state, applied, membership }).await?;
    let vote = Vote::new_committed(leader.term, leader.node_id);
    log.save_vote(&vote).await.map_err(LogError::io("write", data_dir.log()))?;
    log.close().await;
    data_dir.set_newcomer(&Newcomer::new(config, None))?;
    // Write the identity last, so that a partly restored folder is rejected.
    Ok(data_dir.set_identity(identity)?)
}

/// Chooses the first raft term of a restored cluster. It must exceed all of the old cluster's terms: the term is the
/// upper half of the leadership epoch, and an agent rejects a master whose epoch is lower than one it has already seen.
///
/// The old cluster's last term is unknown, because that cluster may have held any number of elections since the backup.
/// The new term is therefore derived from the clock: one term per ten seconds since 1970. This assumes that real terms
/// advance more slowly. The value will not overflow before the year 2650.
fn first_term(old: &Image, config: &Config) -> u64 {
    let by_clock = u64::try_from((config.wall_clock)().as_millis() / 10_000).unwrap_or(0);
    by_clock.max(old.applied.map_or(0, |id| id.leader_id.term) + 1_000)
}

fn without_old_masters(mut state: StateMachine, term: u64, config: &Config) -> StateMachine {
    let mut commands = cluster_write(RecordWrite::delete(Roster::PATH));
    commands.extend(state.sessions().map(|(session, _)| Command::CloseSession { session }));
    let clients: Vec<_> = state.client_sessions().keys().copied().collect();
    if !clients.is_empty() {
        commands.push(Command::Maintain(Maintenance::Expire(clients)));
    }
    for command in commands {
        state.apply(term, &Entry { time: (config.wall_clock)(), command });
    }
    state
}
