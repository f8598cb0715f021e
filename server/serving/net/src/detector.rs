//! Finds the leading master.
//!
//! If there are several masters, the agent long-polls each of them to learn of a new leader. Until a leader is
//! reported, the agent tries the masters in turn and follows their redirects.
//!
//! If none of the hosts in a `zk://` URL responds as a master, the agent treats those hosts as an external ZooKeeper,
//! and also polls the masters that are announced there. Leadership epochs always come from the masters themselves,
//! because an external ZooKeeper's zxids are unrelated to our epochs.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use host::address::ZkUrl;
use http::{Method, StatusCode};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use wire::members::{LEADER_PATH, LEADER_WAIT, Leader};

use crate::discovery::ZooKeeper;
use crate::masters::Known;
use crate::{client, tls};

/// Time limit for the master to accept a connection and upgrade it.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause before retrying a master that did not answer.
const RETRY: Duration = Duration::from_millis(500);
/// How often the agent retries its configured masters after falling back to ZooKeeper. The agent uses ZooKeeper to find
/// the leader only while none of those masters answers.
const RECHECK: Duration = Duration::from_secs(5);

/// Chooses the master to connect to.
#[derive(Debug)]
pub struct Detector {
    masters: Known,
    /// How many of them have been tried.
    turn: usize,
    /// The newest leader that any master has reported.
    newest: watch::Receiver<Option<Leader>>,
    redirect: Option<String>,
    is_following_redirect: bool,
    /// Whether the last attempt went to the reported leader.
    has_tried_leader: bool,
    failed: Arc<Notify>,
}

impl Detector {
    pub fn start(
        masters: Known,
        zk: Option<ZkUrl>,
        tracker: &TaskTracker,
        stop: &CancellationToken,
    ) -> Self {
        let (report, newest) = watch::channel(None);
        tracker.spawn(
            stop.clone().run_until_cancelled_owned(follow_all(masters.clone(), report.clone())),
        );
        let failed = Arc::new(Notify::new());
        if let Some(url) = zk {
            let zookeeper = ZooKeeper::new(url, tracker);
            let fallback = fall_back(zookeeper, masters.clone(), Arc::clone(&failed), report);
            tracker.spawn(stop.clone().run_until_cancelled_owned(fallback));
        }
        Self {
            masters,
            turn: 0,
            newest,
            redirect: None,
            is_following_redirect: false,
            has_tried_leader: false,
            failed,
        }
    }

    /// The next address to try. Attempts alternate between the reported leader and the configured list of masters, in
    /// case the reported leader is stale.
    pub fn next_address(&mut self) -> String {
        let newest = self.newest.borrow_and_update();
        let redirect = self.redirect.take().filter(|_| !newest.has_changed());
        let leader = newest.as_ref().filter(|_| newest.has_changed() || !self.has_tried_leader);
        (self.is_following_redirect, self.has_tried_leader) =
            (redirect.is_some(), leader.is_some());
        let known = redirect.or_else(|| leader.map(|leader| leader.address.clone()));
        known.unwrap_or_else(|| {
            let mut masters = self.masters.addresses();
            self.turn += 1;
            masters.swap_remove((self.turn - 1) % masters.len())
        })
    }

    /// Directs the next connection attempt to `leader`. Refuses a second consecutive redirect, because masters may
    /// redirect to each other during an election.
    pub fn redirect(&mut self, leader: &str) -> bool {
        self.redirect = (!self.is_following_redirect).then(|| leader.to_owned());
        self.redirect.is_some()
    }

    /// Records a failed connection attempt. The failure may mean that no master runs on the configured hosts, so it
    /// triggers a check of whether to fall back to ZooKeeper.
    pub fn note_failure(&self) {
        self.failed.notify_one();
    }

    /// Resolves when a leader is reported. Ignores any report that was made before the last connection attempt started.
    pub fn leader_changed(&self) -> impl Future<Output = ()> + use<> {
        next_leader(self.newest.clone(), |_| true)
    }

    /// Like [`Self::leader_changed`], but waits for a leader whose address differs from `address`.
    pub fn leader_other_than(&self, address: &str) -> impl Future<Output = ()> + use<> {
        let address = address.to_owned();
        next_leader(self.newest.clone(), move |leader| leader.address != address)
    }

    /// Like [`Self::leader_changed`], but waits for a leader with a higher generation, or else a higher epoch.
    pub fn leader_after(&self, generation: u64, epoch: u64) -> impl Future<Output = ()> + use<> {
        next_leader(self.newest.clone(), move |leader| {
            (leader.generation, leader.epoch) > (generation, epoch)
        })
    }
}

async fn next_leader(
    mut newest: watch::Receiver<Option<Leader>>,
    is_relevant: impl Fn(&Leader) -> bool,
) {
    while newest.changed().await.is_ok() {
        if newest.borrow_and_update().as_ref().is_some_and(&is_relevant) {
            return;
        }
    }
    std::future::pending().await
}

/// Looks up masters in ZooKeeper, but only while none of the `listed` masters responds. Without that restriction, every
/// failover would flood ZooKeeper with agent sessions.
async fn fall_back(
    zookeeper: ZooKeeper,
    listed: Known,
    failed: Arc<Notify>,
    report: watch::Sender<Option<Leader>>,
) {
    loop {
        if !any_answers(&listed.addresses()).await {
            let (publish, announced) = watch::channel(Vec::new());
            let publish = |masters: Vec<Bytes>| {
                publish.send_replace(
                    masters
                        .iter()
                        .filter_map(|info| crate::discovery::master_address(info))
                        .collect(),
                );
            };
            let answered = async {
                while !any_answers(&listed.addresses()).await {
                    sleep(RECHECK).await;
                }
            };
            tokio::select! {
                () = zookeeper.follow_masters(&publish) => {}
                () = follow_announced(announced, &report) => {}
                () = answered => {}
            }
        }
        failed.notified().await;
    }
}

async fn any_answers(masters: &[String]) -> bool {
    let mut answers: FuturesUnordered<_> =
        masters.iter().map(|master| timeout(CONNECT_TIMEOUT, poll_leader(master, 0))).collect();
    while let Some(answer) = answers.next().await {
        if matches!(answer, Ok(Ok(_))) {
            return true;
        }
    }
    false
}

/// Polls every master that is announced in ZooKeeper. Using only the oldest znode is not enough, because it may belong
/// to a crashed leader whose session has not expired yet.
async fn follow_announced(
    mut announced: watch::Receiver<Vec<String>>,
    report: &watch::Sender<Option<Leader>>,
) {
    loop {
        let masters = announced.borrow_and_update().clone();
        let has_masters = !masters.is_empty();
        if has_masters {
            // Forget the last reported leader. If the cluster has been recreated, its epoch numbers start again from
            // the beginning. The new cluster's leaders would then look older than the remembered leader, and would be
            // ignored.
            report.send_replace(None);
        }
        let following = join_all(masters.into_iter().map(|master| follow(master, report.clone())));
        tokio::select! {
            _ = following, if has_masters => {}
            Ok(()) = announced.changed() => {}
            else => return,
        }
    }
}

/// Polls each of the masters, while there are several.
async fn follow_all(mut known: Known, report: watch::Sender<Option<Leader>>) {
    loop {
        let masters = known.addresses();
        let has_several = masters.len() > 1;
        let following = join_all(masters.into_iter().map(|master| follow(master, report.clone())));
        tokio::select! {
            _ = following, if has_several => {}
            () = known.changed() => {}
        }
    }
}

/// Long-polls `master`, and publishes every leader that it reports.
async fn follow(master: String, report: watch::Sender<Option<Leader>>) {
    let mut known = 0;
    loop {
        match poll_leader(&master, known).await {
            Ok(Some(mut leader)) if leader.epoch > known => {
                known = leader.epoch;
                if leader.is_here {
                    // The polled master is itself the leader. Use the address that we polled rather than the one it
                    // reports, which may be unreachable behind NAT.
                    leader.address.clone_from(&master);
                }
                report.send_if_modified(|newest| {
                    let rank = |leader: &Leader| (leader.generation, leader.epoch, leader.is_here);
                    let is_newer =
                        newest.as_ref().is_none_or(|newest| rank(&leader) > rank(newest));
                    if is_newer {
                        *newest = Some(leader);
                    }
                    is_newer
                });
            }
            Ok(None) => {}
            Ok(Some(_)) | Err(_) => {
                // The master may come back in another generation, whose epochs are unrelated.
                known = 0;
                sleep(RETRY).await;
            }
        }
    }
}

async fn poll_leader(master: &str, known: u64) -> std::io::Result<Option<Leader>> {
    let stream = timeout(CONNECT_TIMEOUT, tls::connect(master)).await??;
    let path = format!("{LEADER_PATH}?after={known}");
    match timeout(
        LEADER_WAIT + CONNECT_TIMEOUT,
        client::call(stream, Method::GET, &path, Bytes::new()),
    )
    .await??
    {
        (StatusCode::NO_CONTENT, _) => Ok(None),
        (_, body) => Ok(Some(serde_json::from_slice(&body)?)),
    }
}
