//! Tests that a leader is suspended while it has no lease, resumes when the lease returns, and campaigns again after
//! its session was closed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use coordination::{Config, Election, Node, Refusal, WriteError};
use model::{Instant, RecordWrite};

use crate::{config, fresh_node};

/// A fake boot-time clock. It can be set to jump ahead by one second each time it is read, which simulates a process
/// that is paused repeatedly.
#[derive(Debug, Default)]
struct TestClock {
    millis: AtomicU64,
    is_jumping: AtomicBool,
}

impl TestClock {
    fn read(&self) -> Instant {
        let step = if self.is_jumping.load(Ordering::SeqCst) { 1_000 } else { 0 };
        Instant::from_millis(self.millis.fetch_add(step, Ordering::SeqCst) + step)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_is_suspended_without_a_lease_and_resumes_after_renewal() {
    let folder = tempfile::tempdir().unwrap();
    let clock = Arc::new(TestClock::default());
    let node_clock = Arc::clone(&clock);
    let config =
        Config { boot_clock: Arc::new(move || node_clock.read()), ..config(folder.path()) };
    let node = Node::start(config).await.unwrap();
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let lease = leadership.lease();
    assert!(lease.is_held());
    clock.is_jumping.store(true, Ordering::SeqCst);
    assert!(!lease.is_held(), "the clock alone must show that the lease has expired");
    lease.lapsed().await;
    let mut held = Box::pin(lease.held());
    assert!(futures_util::poll!(&mut held).is_pending());
    assert!(futures_util::poll!(&mut Box::pin(leadership.lost())).is_pending());
    clock.is_jumping.store(false, Ordering::SeqCst);
    held.await;
    let write = vec![RecordWrite::put("/master/a", "x")];
    session.write(&leadership.fence, write).await.unwrap();
    assert!(lease.is_held());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_process_campaigns_with_a_new_session_after_its_session_is_closed() {
    let (_folder, node) = fresh_node().await;
    let session = node.session();
    let first = session.campaign(Election::Mesos, Bytes::from_static(b"1")).await.unwrap();
    let waiting = tokio::spawn({
        let session = session.clone();
        async move { session.campaign(Election::Marathon, Bytes::from_static(b"2")).await }
    });
    let (id, epoch, fence, lease) = (session.id(), first.epoch, first.fence.clone(), first.lease());
    let mut marathon = session.leader(Election::Marathon);
    marathon.wait_for(Option::is_some).await.unwrap();
    let marathon = waiting.await.unwrap().unwrap();
    // Start a second candidate in this process, which is next in line for the leadership. Closing the session deletes
    // this candidate's election node too.
    let next_in_line = tokio::spawn({
        let session = session.clone();
        async move { session.campaign(Election::Marathon, Bytes::from_static(b"3")).await }
    });
    let has_joined = || {
        let election = session.load("/marathon/leader-curator");
        election.nodes().filter(|(path, _)| path.contains("-latch-")).count() == 2
    };
    let joined = tokio::time::timeout(Duration::from_secs(30), async {
        while !has_joined() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    joined.await.expect("the second candidate must create its election node");

    node.close_session().await.unwrap();
    first.lost().await;
    marathon.lost().await;
    assert!(!lease.is_held(), "the lease must end with the session, whatever its deadline was");
    let second = session.campaign(Election::Mesos, Bytes::from_static(b"4")).await.unwrap();
    assert_ne!(session.id(), id);
    assert!(second.epoch > epoch && !lease.is_held());
    let held = tokio::time::timeout(Duration::from_secs(30), second.lease().held()).await;
    held.expect("the new session must get a lease");
    let record = || vec![RecordWrite::put("/master/a", "x")];
    let refused = session.write(&fence, record()).await.unwrap_err();
    assert_eq!(refused, WriteError::Refused(Refusal::SessionClosed { session: id }));
    session.write(&second.fence, record()).await.unwrap();
    let next_in_line = next_in_line.await.unwrap().unwrap();
    assert!(next_in_line.epoch > marathon.epoch);
    assert_eq!(*session.leader(Election::Marathon).borrow(), Some(Bytes::from_static(b"3")));
}
