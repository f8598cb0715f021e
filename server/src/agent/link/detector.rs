//! Finds the leading master.
//!
//! With several masters, the agent long-polls each of them for a new leader. Until one is reported, it tries the
//! masters in turn and follows their redirects.
//!
//! While no host of a `zk://` URL answers as a master, the agent also polls the masters that are announced in that
//! ZooKeeper. Epochs always come from the masters, because the zxids of another ZooKeeper say nothing about them.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use http::{Method, StatusCode};
use tokio::net::TcpStream;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use wire::members::{LEADER_PATH, LEADER_WAIT, Leader};

use super::CONNECT_TIMEOUT;
use crate::discovery::ZooKeeper;
use crate::flags::ZkUrl;
use crate::web::client;

/// Pause before a master that did not answer is asked again.
const RETRY: Duration = Duration::from_millis(500);
/// How often an agent that uses ZooKeeper checks whether it still has to.
const RECHECK: Duration = Duration::from_secs(5);

/// Chooses the master to connect to.
pub(super) struct Detector {
    masters: std::iter::Cycle<std::vec::IntoIter<String>>,
    /// The newest leader that any master has reported.
    newest: watch::Receiver<Option<Leader>>,
    redirect: Option<String>,
    is_following_redirect: bool,
    /// Whether the last attempt went to the reported leader.
    has_tried_leader: bool,
    failed: Arc<Notify>,
}

impl Detector {
    pub(super) fn start(
        masters: Vec<String>,
        zk: Option<ZkUrl>,
        tracker: &TaskTracker,
        stop: &CancellationToken,
    ) -> Self {
        let (report, newest) = watch::channel(None);
        for master in masters.iter().filter(|_| masters.len() > 1) {
            tracker.spawn(
                stop.clone().run_until_cancelled_owned(follow(master.clone(), report.clone())),
            );
        }
        let failed = Arc::new(Notify::new());
        if let Some(url) = zk {
            let zookeeper = ZooKeeper::new(url, tracker);
            let fallback = fall_back(zookeeper, masters.clone(), Arc::clone(&failed), report);
            tracker.spawn(stop.clone().run_until_cancelled_owned(fallback));
        }
        let masters = masters.into_iter().cycle();
        Self {
            masters,
            newest,
            redirect: None,
            is_following_redirect: false,
            has_tried_leader: false,
            failed,
        }
    }

    /// The next address to try. Every second attempt uses the configured list, in case the reported leader is stale.
    pub(super) fn next_address(&mut self) -> String {
        let newest = self.newest.borrow_and_update();
        let redirect = self.redirect.take().filter(|_| !newest.has_changed());
        let leader = newest.as_ref().filter(|_| newest.has_changed() || !self.has_tried_leader);
        (self.is_following_redirect, self.has_tried_leader) =
            (redirect.is_some(), leader.is_some());
        let known = redirect.or_else(|| leader.map(|leader| leader.address.clone()));
        known.or_else(|| self.masters.next()).unwrap_or_default()
    }

    /// Sends the next attempt to `leader`. Refuses a second redirect in a row, because masters may point at each other
    /// during an election.
    pub(super) fn redirect(&mut self, leader: &str) -> bool {
        self.redirect = (!self.is_following_redirect).then(|| leader.to_owned());
        self.redirect.is_some()
    }

    /// Notes that an attempt has failed, which may mean that the masters are not on the listed hosts.
    pub(super) fn note_failure(&self) {
        self.failed.notify_one();
    }

    /// Resolves once a leader was reported since the last attempt began.
    pub(super) fn has_news(&self) -> impl Future<Output = ()> + use<> {
        news(self.newest.clone(), |_| true)
    }

    /// Like [`Self::has_news`], for a leader at another address.
    pub(super) fn leader_other_than(&self, address: &str) -> impl Future<Output = ()> + use<> {
        let address = address.to_owned();
        news(self.newest.clone(), move |leader| leader.address != address)
    }

    /// Like [`Self::has_news`], for a leader with a higher epoch.
    pub(super) fn leader_after(&self, epoch: u64) -> impl Future<Output = ()> + use<> {
        news(self.newest.clone(), move |leader| leader.epoch > epoch)
    }
}

async fn news(mut newest: watch::Receiver<Option<Leader>>, matters: impl Fn(&Leader) -> bool) {
    while newest.changed().await.is_ok() {
        if newest.borrow_and_update().as_ref().is_some_and(&matters) {
            return;
        }
    }
    std::future::pending().await
}

/// Uses ZooKeeper only while none of the `listed` masters answers, so that a failover causes no flood of sessions.
async fn fall_back(
    zookeeper: ZooKeeper,
    listed: Vec<String>,
    failed: Arc<Notify>,
    report: watch::Sender<Option<Leader>>,
) {
    loop {
        if !any_answers(&listed).await {
            let (publish, announced) = watch::channel(Vec::new());
            let publish = |masters: Vec<Bytes>| {
                publish.send_replace(
                    masters.iter().filter_map(|info| crate::master::address(info)).collect(),
                );
            };
            let answered = async {
                while !any_answers(&listed).await {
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
        masters.iter().map(|master| timeout(CONNECT_TIMEOUT, ask(master, 0))).collect();
    while let Some(answer) = answers.next().await {
        if matches!(answer, Ok(Ok(_))) {
            return true;
        }
    }
    false
}

/// Follows all announced masters, because a crashed leader's node stays the oldest until its session expires.
async fn follow_announced(
    mut announced: watch::Receiver<Vec<String>>,
    report: &watch::Sender<Option<Leader>>,
) {
    loop {
        let masters = announced.borrow_and_update().clone();
        let has_masters = !masters.is_empty();
        if has_masters {
            // A cluster that was founded anew starts with lower epochs, which the old report would hide.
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

/// Reports every leader that `master` learns of.
async fn follow(master: String, report: watch::Sender<Option<Leader>>) {
    let mut known = 0;
    loop {
        match ask(&master, known).await {
            Ok(Some(mut leader)) if leader.epoch > known => {
                known = leader.epoch;
                if leader.is_here {
                    // This address is known to work from here, even behind NAT.
                    leader.address.clone_from(&master);
                }
                report.send_if_modified(|newest| {
                    let rank = |leader: &Leader| (leader.epoch, leader.is_here);
                    let is_news = newest.as_ref().is_none_or(|newest| rank(&leader) > rank(newest));
                    if is_news {
                        *newest = Some(leader);
                    }
                    is_news
                });
            }
            Ok(None) => {}
            Ok(Some(_)) | Err(_) => sleep(RETRY).await,
        }
    }
}

async fn ask(master: &str, known: u64) -> std::io::Result<Option<Leader>> {
    let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(master)).await??;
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
