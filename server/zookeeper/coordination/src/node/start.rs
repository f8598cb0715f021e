//! Node startup: find the cluster, open the log, run raft, open a session.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, OnceLock};

use futures_util::future::BoxFuture;
use host::trouble::Trouble;
use openraft::BasicNode;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::{Node, RaftRuntime, StartError, close};
use crate::clients;
use crate::config::Config;
use crate::data_dir::{DataDir, Identity};
use crate::features;
use crate::founding::{self, Newcomer};
use crate::grants::Grants;
use crate::health;
use crate::lease_renewer::{LeaseRenewer, new_session};
use crate::lineage;
use crate::log::{FileDisk, LogError, LogStore};
use crate::membership::{self, Roster};
use crate::peer::{Peers, Service, Status};
use crate::proposer::{Proposals, Proposer};
use crate::raft::{self, Image, Published, Raft, RaftNetwork, StateStore};
use crate::replica::Replica;
use crate::session::Session;
use crate::session_lease::SessionLease;
use crate::snapshot::{SnapshotScheduler, Snapshots};
use crate::submitter::{self, Submitter};
use crate::ticks;

/// Starts a node on the current runtime.
///
/// An `async fn` is compiled in each crate that awaits it, and this one contains all of openraft. Behind a box it is
/// compiled once, here.
#[inline(never)]
pub(super) fn start(config: Config) -> BoxFuture<'static, Result<Node, StartError>> {
    Box::pin(run(config))
}

async fn run(config: Config) -> Result<Node, StartError> {
    let (execution, copy) = (config.execution.clone(), config.clone());
    let (data_dir, status, is_new) = execution.blocking(move || inspect(&copy)).await??;
    let service = Service::new(status.clone());
    if let Some(network) = &config.network {
        network.serve(Arc::clone(&service).handler())?;
    }
    let identity = match status {
        Status::Member { identity, .. } => identity,
        Status::Empty(newcomer) => {
            let identity = founding::find_cluster(&config, &data_dir, &service, newcomer).await?;
            let data_dir = Arc::clone(&data_dir);
            execution.blocking(move || data_dir.set_identity(identity)).await??;
            service.announce(Status::Member { identity, retired: [].into() });
            identity
        }
    };
    change_timing(&config, Arc::clone(&data_dir)).await?;
    let replica = start_raft(config, Arc::clone(&data_dir), identity).await?;
    if identity.is_founder {
        finish_founding(&replica, is_new).await?;
    }
    if is_new {
        execution.blocking(move || data_dir.remove_newcomer()).await??;
    }
    service.attach(&replica);
    let node = start_tasks(replica);
    match first_session(&node).await {
        Ok(()) => Ok(node),
        Err(error) => {
            close(&node.replica).await;
            Err(error)
        }
    }
}

/// Locks the data folder and reads this node's cluster status from it. The returned flag is true if the node has not
/// yet finished founding or joining a cluster.
fn inspect(config: &Config) -> Result<(Arc<DataDir>, Status, bool), StartError> {
    let data_dir = Arc::new(DataDir::open(&config.data_dir)?);
    if data_dir.recovering().exists() {
        return Err(StartError::Refused(format!(
            "the recovery of this master was interrupted; run `ekiden recover --work_dir {} --others_are_gone` again",
            config.data_dir.display()
        )));
    }
    let earlier = data_dir.newcomer()?;
    let Some(identity) = data_dir.identity(config.node)? else {
        let newcomer = Newcomer::new(config, earlier);
        data_dir.set_newcomer(&newcomer)?;
        return Ok((data_dir, Status::Empty(newcomer), true));
    };
    if let Some(address) = data_dir.successor()? {
        return Err(StartError::Refused(lineage::left_behind(config.node, &address)));
    }
    let has_peers = config.masters.len() > 1 || !identity.is_founder;
    if has_peers && earlier.is_none() && !data_dir.has_log() {
        return Err(StartError::Refused(membership::lost_data(config.node)));
    }
    Ok((data_dir, Status::Member { identity, retired: [].into() }, earlier.is_some()))
}

/// Stores a changed election time-out. If the new time-out is shorter, this first waits until the leases granted under
/// the old time-out have expired.
async fn change_timing(config: &Config, data_dir: Arc<DataDir>) -> Result<(), StartError> {
    let (folder, new) = (Arc::clone(&data_dir), config.timing);
    let old = config.execution.blocking(move || folder.timing()).await??;
    if new.election_timeout < old.election_timeout {
        info!(
            "the election time-out was lowered; waiting {:?} for earlier leases to expire",
            old.session_timeout()
        );
        sleep(old.session_timeout()).await;
    }
    if new.election_timeout != old.election_timeout {
        config.execution.blocking(move || data_dir.set_timing(new)).await??;
    }
    Ok(())
}

/// Opens the log and the snapshots. Blocks on disk I/O.
pub(crate) fn open_stores(
    config: &Config,
    data_dir: &Arc<DataDir>,
    cluster: u64,
) -> Result<(LogStore, Snapshots), LogError> {
    let guard = || Arc::clone(data_dir);
    let snapshots =
        Snapshots::open(&data_dir.snapshots(), cluster, config.execution.clone(), guard())?;
    let log = LogStore::open(
        FileDisk::new(config),
        &data_dir.log(),
        cluster,
        config.segment_bytes,
        guard(),
    )?;
    Ok((log, snapshots))
}

fn failed(error: impl Display) -> StartError {
    StartError::Raft(error.to_string())
}

async fn start_raft(
    config: Config,
    data_dir: Arc<DataDir>,
    identity: Identity,
) -> Result<Arc<Replica>, StartError> {
    let grants = Mutex::new(Grants::new((config.boot_clock)()));
    let copy = config.clone();
    let opened = config.execution.blocking(move || {
        let (log, snapshots) = open_stores(&copy, &data_dir, identity.cluster)?;
        let image = snapshots.restore(&log.bounds())?;
        log.grown_since(image.as_ref().and_then(Image::index));
        Ok::<_, LogError>((log, snapshots, image))
    });
    let (mut log, snapshots, image) = opened.await??;
    if let Some(last) = image.as_ref().and_then(|image| image.applied) {
        log.continue_from(last).await.map_err(failed)?;
    }
    let published = Published::new();
    let state = match image {
        Some(image) => StateStore::restored(Arc::clone(&published), image),
        None => StateStore::new(Arc::clone(&published)),
    };
    let peers = Arc::new(Peers::new(
        config.network.clone(),
        identity,
        config.timing,
        config.newest_format,
        Arc::clone(&published),
    ));
    let network = RaftNetwork { peers: Arc::clone(&peers), snapshots: snapshots.clone() };
    let settings = raft::config(format!("{:016x}", identity.cluster), config.timing)
        .validate()
        .map_err(failed)?;
    let raft = Raft::new(identity.id, Arc::new(settings), network, log.clone(), state);
    let raft = Box::pin(raft).await.map_err(failed)?;
    Ok(Arc::new(Replica {
        config,
        identity,
        raft,
        log,
        snapshots,
        published,
        peers,
        grants,
        expiry: Mutex::default(),
        accepted: Mutex::default(),
        members: watch::Sender::default(),
        roster_lock: tokio::sync::Mutex::default(),
        reconcile_now: Notify::new(),
        renewed: Notify::new(),
        queries: OnceLock::new(),
        expelled: OnceLock::new(),
    }))
}

/// Makes the founder the only voter, and invites the other masters.
async fn finish_founding(replica: &Replica, is_new: bool) -> Result<(), StartError> {
    let Replica { raft, config, identity, .. } = replica;
    if !raft.is_initialized().await.map_err(failed)? {
        raft.initialize(BTreeMap::from([(identity.id, BasicNode::default())]))
            .await
            .map_err(failed)?;
    }
    let Some(network) = config.network.as_deref().filter(|_| config.masters.len() > 1) else {
        return Ok(());
    };
    let voters =
        raft.with_raft_state(|state| state.membership_state.effective().voter_ids().count());
    if voters.await.map_err(failed)? == 1 {
        replica.check_for_other_cluster(network).await.map_err(StartError::Refused)?;
    }
    let invite = |roster: &mut Roster| *roster = Roster::founding(config.node, &config.masters);
    while is_new && config.invites_listed_masters && replica.edit_roster(invite).await.is_err() {
        if timeout(config.timing.heartbeat_interval() / 4, replica.stopped()).await.is_ok() {
            return Err(failed("it stopped while the cluster was being founded"));
        }
    }
    Ok(())
}

fn start_tasks(replica: Arc<Replica>) -> Node {
    let Replica { config, raft, log, snapshots, published, .. } = &*replica;
    // Give each master a different snapshot threshold. The logs of all masters grow at the same rate, so with equal
    // thresholds the masters would all take their snapshots at once.
    let stagger_percent = 100 - config.node.0.saturating_sub(1) % 7 * 7;
    let scheduler = SnapshotScheduler {
        raft: raft.clone(),
        log: log.clone(),
        snapshots: snapshots.clone(),
        log_bytes: config.snapshot_log_bytes,
        stagger_percent,
    };
    snapshots.set_scheduler(tokio::spawn(scheduler.run()));
    // A placeholder session id. The lease renewer replaces it when it opens the first session.
    let session_lease = Arc::new(SessionLease::new(
        new_session(),
        Arc::clone(&config.boot_clock),
        Arc::clone(published),
    ));
    let (submitter, queue) = Submitter::channel();
    let (proposer, inbox) = Proposer::channel(log.space().clone());
    let proposals = Proposals {
        submitter: submitter.clone(),
        log: log.clone(),
        session_lease: Arc::clone(&session_lease),
        published: Arc::clone(published),
        wall_clock: Arc::clone(&config.wall_clock),
    };
    tokio::spawn(proposals.run(inbox));
    spawn_with_raft(&replica, |replica| submitter::run(replica, queue));
    spawn_with_raft(&replica, |replica| {
        LeaseRenewer::new(replica, Arc::clone(&session_lease), submitter.clone()).run()
    });
    spawn_with_raft(&replica, ticks::pause_while_renewing);
    spawn_with_raft(&replica, membership::reconcile);
    spawn_with_raft(&replica, membership::discover);
    spawn_with_raft(&replica, health::watch);
    spawn_with_raft(&replica, clients::housekeeping);
    let (published, storage) = (Arc::clone(published), log.storage());
    let session = Session {
        session_lease,
        proposer,
        published,
        storage,
        level: config.newest_format,
        runtime: Handle::current(),
    };
    Node { replica, session, submitter, runtime: RaftRuntime::default() }
}

/// Spawns a task that ends when raft stops.
fn spawn_with_raft<F: Future<Output = ()> + Send + 'static>(
    replica: &Arc<Replica>,
    task: impl FnOnce(Arc<Replica>) -> F,
) {
    let (replica, task) = (Arc::clone(replica), task(Arc::clone(replica)));
    tokio::spawn(async move {
        tokio::select! {
            () = replica.stopped() => {}
            () = task => {}
        }
    });
}

/// Waits until the node's first session is open.
async fn first_session(node: &Node) -> Result<(), StartError> {
    let Node { replica, session, .. } = node;
    let config = &replica.config;
    let (mut patience, mut trouble) = (config.timing.stall_timeout(), Trouble::default());
    let opened = loop {
        tokio::select! {
            opened = session.open_session() => break opened,
            () = sleep(patience) => patience = config.timing.election_timeout,
        }
        if let Some(reason) = session.storage.no_space() {
            config.report_waiting(&format!("waiting for disk space: {reason}"), &mut trouble);
        } else if let Some(problem) = session.problem()
            && replica.roster().seats().count() != 1
        {
            // It has been logged already.
            config
                .waiting_for
                .send_replace(Some(format!("waiting for the other masters: {problem}")));
        }
    };
    opened.map_err(|error| node.failure().map_or_else(|| failed(error), StartError::Refused))?;
    features::level(&replica.published.state()).map_err(StartError::Newer)?;
    if replica.voters().len() == 1
        && let Err(reason) = replica.raise_feature_level().await
    {
        warn!("could not raise the cluster's feature level, will try again later: {reason}");
    }
    near_level(node).await?;
    if !features::is_reached(&replica.published.state(), config.newest_format) {
        info!(
            "this master is upgraded, and campaigns for Mesos and Marathon once no older master answers"
        );
    }
    if config.masters.len() > replica.roster().seats().count() {
        warn!(
            "the configuration lists more masters than the cluster has; run `ekiden member add` to let the others join"
        );
    }
    if config.is_observer != replica.roster().observes(config.node) {
        warn!(
            "this master keeps the role that it joined with, although `:observer` in zoo.cfg has changed; to change the role, run `ekiden member remove` and let this master join again with an empty data folder"
        );
    }
    info!(node.id = %config.node, session.id = %session.id(), "master {} has opened session {}", config.node, session.id());
    Ok(())
}

/// Waits while the cluster is new, or more than one release behind. Masters of that age could not follow what this one
/// would write for its clients.
async fn near_level(node: &Node) -> Result<(), StartError> {
    let Node { replica, session, .. } = node;
    let (config, mut trouble) = (&replica.config, Trouble::default());
    let mut position = replica.published.position.subscribe();
    while !features::is_near(&replica.published.state(), config.newest_format) {
        features::level(&replica.published.state()).map_err(StartError::Newer)?;
        let behind = features::too_far_behind(&replica.members.borrow(), config.newest_format);
        let full = || session.storage.no_space().map(|it| format!("waiting for disk space: {it}"));
        if let Some(reason) = behind.or_else(full) {
            config.report_waiting(&reason, &mut trouble);
        }
        tokio::select! {
            _ = position.changed() => {}
            () = sleep(config.timing.election_timeout) => {}
            () = node.stopped() => {
                return Err(node.failure().map_or_else(|| failed("it has stopped"), StartError::Refused));
            }
        }
    }
    Ok(())
}
