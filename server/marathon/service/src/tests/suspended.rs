//! Marathon without a lease, and after its session has been closed.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::*;

/// A boot-time clock. While `races` is set, it jumps ahead by one second on every read, so that every lease expires.
#[derive(Debug, Default)]
struct RacingClock {
    millis: AtomicU64,
    races: AtomicBool,
}

impl RacingClock {
    fn read(&self) -> Instant {
        let step = if self.races.load(Ordering::SeqCst) { 1_000 } else { 0 };
        Instant::from_millis(self.millis.fetch_add(step, Ordering::SeqCst) + step)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspended_marathon_refuses_changes_and_resumes_with_the_same_core() {
    let folder = tempfile::tempdir().unwrap();
    let clock = Arc::new(RacingClock::default());
    let boot_clock = Arc::clone(&clock);
    let mut cluster =
        TestService::start_with(folder.path(), Arc::new(move || boot_clock.read())).await;
    cluster.subscribed().await;
    cluster.until("registered", |snapshot| snapshot.framework.is_some()).await;
    clock.races.store(true, Ordering::SeqCst);
    let handle = cluster.service.handle.clone();
    assert!(handle.snapshot().is_none() && handle.leader().is_none());
    // A change that arrives while the lease is expired has to wait. It is refused unless the lease is regained soon.
    let waiting = tokio::spawn(async move {
        let changes = vec![AppChange::Create(nginx())];
        let command = |request| {
            Command::ChangeApps(ChangeApps { request, changes, force: false, caller: None })
        };
        handle.ask(command).await
    });
    let refused = waiting.await.unwrap().unwrap_err();
    assert_eq!(refused, AskError::NotLeading);
    while let Ok((_, call)) = cluster.calls.try_recv() {
        assert_ne!(call.r#type(), CallType::Revive);
    }
    clock.races.store(false, Ordering::SeqCst);
    // The core was not restarted, so it is still subscribed and continues without a new SUBSCRIBE.
    cluster.until("resumed", |snapshot| snapshot.master.is_some()).await;
    cluster.ask(AppChange::Create(nginx())).await;
    loop {
        let next = tokio::time::timeout(TIMEOUT, cluster.calls.recv()).await.unwrap();
        match next.unwrap().1.r#type() {
            CallType::Revive => break,
            other => assert_ne!(other, CallType::Subscribe),
        }
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn marathon_campaigns_again_after_its_session_is_closed() {
    let folder = tempfile::tempdir().unwrap();
    let nginx_id = AppId::parse("/nginx").unwrap();
    let mut cluster = TestService::start(folder.path()).await;
    cluster.subscribed().await;
    cluster.until("registered", |snapshot| snapshot.framework.is_some()).await;
    cluster.ask(AppChange::Create(nginx())).await;
    let info = cluster.node.session().leader(Election::Mesos).borrow().clone().unwrap();
    let before = cluster.node.session().id();
    cluster.node.close_session().await.unwrap();
    // Closing the session also ended the mock Mesos master's leadership. Make the master campaign again, so that
    // Marathon has a master to subscribe to.
    let session = cluster.node.session();
    cluster.master_leads = session.campaign(Election::Mesos, info).await.unwrap();
    assert_ne!(session.id(), before);
    let again = cluster.subscribed().await;
    assert_eq!(
        again.framework_id.unwrap().value,
        "M-0000",
        "it must subscribe as the same framework"
    );
    let is_subscribed = |snapshot: &Snapshot| snapshot.master.is_some();
    let snapshot = cluster.until("leading again", is_subscribed).await;
    assert!(snapshot.apps.contains_key(&nginx_id), "an acknowledged change must not be lost");
    assert_eq!(snapshot.deployments.len(), 1);
    cluster.stop().await;
}
