//! A master whose lease has expired must not serve its state until the lease is renewed.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use coordination::{Config, Election, Lease, Node, NodeId};
use futures_util::FutureExt as _;

use super::*;

/// A journal that commits immediately, but uses the lease from a real election.
struct Leased(Lease);

impl Journal for Leased {
    type Pending = std::future::Ready<Result<coordination::Zxid, coordination::WriteError>>;

    async fn propose(&self, _: Vec<RecordWrite>) -> Self::Pending {
        std::future::ready(Ok(coordination::Zxid::default()))
    }

    fn lease(&self) -> Lease {
        self.0.clone()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspended_master_reports_no_leader_and_resumes_with_its_state() {
    let folder = tempfile::tempdir().unwrap();
    let is_racing = Arc::new(AtomicBool::new(false));
    let (millis, racing) = (AtomicU64::new(0), Arc::clone(&is_racing));
    // While `is_racing` is set, the clock jumps ahead one second per read, so every lease expires.
    let boot_clock = Arc::new(move || {
        let step = if racing.load(Ordering::SeqCst) { 1_000 } else { 0 };
        model::Instant::from_millis(millis.fetch_add(step, Ordering::SeqCst) + step)
    });
    let config = Config::new(NodeId(1), folder.path(), || Clock.wall());
    let config = Config { segment_bytes: 1 << 20, boot_clock, ..config };
    let node = Node::start(config).await.unwrap();
    let leadership = node.session().campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let cluster = cluster_on(Leased(leadership.lease()), coordination::Storage::endless()).await;
    let info = cluster.shared.config.info(&MasterId::from("m"));
    cluster.leader.send_replace(Some(serde_json::to_vec(&info).unwrap().into()));
    let (stream, mut events) = cluster.subscribe(JSON).await;
    let subscribed = events.next().await.subscribed.unwrap();
    let framework = subscribed.framework_id.value;
    cluster.until(|snapshot| !snapshot.frameworks.is_empty()).await;

    is_racing.store(true, Ordering::SeqCst);
    let no_leader = (503, "No leader elected".to_owned());
    for path in ["/state", "/redirect", "/frameworks"] {
        assert_eq!(status_and_text(cluster.get(path).await).await, no_leader, "{path}");
    }
    assert_eq!(cluster.get_json("/metrics/snapshot").await["master/elected"], 0.0);
    for path in ["/health", "/version", "/flags"] {
        let answer = cluster.get(path).now_or_never();
        let status = answer.map(|answer| answer.status());
        assert_eq!(status, Some(StatusCode::OK), "{path} does not need the lease");
    }
    // The loop above requires a response at the first poll. That does not work for `/metrics/snapshot`, whose response
    // is built on another thread. So check directly that this endpoint does not wait for the lease.
    assert!(!paths::endpoint("/metrics/snapshot").unwrap().depends_on_leader());
    let revive = json!({"type": "REVIVE", "framework_id": {"value": framework}});
    assert_eq!(cluster.post(Some(&stream), &revive).await, no_leader);
    // In-process readers also see that there is no leader.
    let mut snapshot = cluster.snapshot.clone();
    let withdrawn = tokio::time::timeout(TIMEOUT, snapshot.wait_for(Option::is_none));
    withdrawn.await.expect("the state was not withdrawn in time").unwrap();

    is_racing.store(false, Ordering::SeqCst);
    cluster.until(|snapshot| !snapshot.frameworks.is_empty()).await;
    assert_eq!(
        cluster.post(Some(&stream), &revive).await.0,
        202,
        "the stream survives the suspension"
    );
    assert_eq!(cluster.get_json("/state").await["frameworks"][0]["id"], framework);
    drop(cluster);
    node.shutdown().await;
}
