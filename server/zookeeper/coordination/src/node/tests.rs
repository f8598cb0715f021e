//! Tests a single node, using log entries that only tests can propose.

use bytes::Bytes;
use model::{RecordWrite, formats};
use zookeeper_core::{NodeId, SessionId};

use super::*;
use crate::proposer::Changes;
use crate::raft::Proposal;
use crate::session::SessionError;
use crate::storage::NoSpace;
use crate::{Election, features};

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_of_a_newer_format_stops_the_node_and_prevents_restarts() {
    let folder = tempfile::tempdir().unwrap();
    let wall_clock = || model::Timestamp::from_millis(0);
    let config =
        || Config { segment_bytes: 1 << 20, ..Config::new(NodeId(1), folder.path(), wall_clock) };
    let node = Node::start(config()).await.unwrap();
    let newer = Proposal { format: formats::LEVEL + 1, body: Bytes::from_static(b"?") };
    assert!(node.replica.raft.client_write(newer).await.is_err());
    node.stopped().await;
    assert_eq!(node.close_session().await, Err(WriteError::Stopped));
    node.shutdown().await;
    let error = Node::start(config()).await.unwrap_err().to_string();
    assert!(error.contains("start the newer version that wrote it"), "{error}");
}

async fn started(folder: &tempfile::TempDir) -> Node {
    let config = Config::new(NodeId(1), folder.path(), || model::Timestamp::from_millis(0));
    Node::start(Config { segment_bytes: 1 << 20, ..config }).await.unwrap()
}

async fn apply(node: &Node, command: Command) {
    node.replica.raft.client_write(node.replica.proposal(command)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_superseded_by_another_process_cannot_campaign_again() {
    let folder = tempfile::tempdir().unwrap();
    let node = started(&folder).await;
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let other = SessionId(5);
    apply(&node, Command::OpenSession { session: other, node: NodeId(1) }).await;
    leadership.lost().await;
    assert!(!leadership.lease().is_held());
    let refused = session.campaign(Election::Mesos, Bytes::new()).await.unwrap_err();
    assert_eq!(refused, SessionError::Superseded);
    assert!(
        session.published.state().session(other).is_some(),
        "the replaced process must leave the new session open"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_stops_leaves_no_session_behind() {
    let folder = tempfile::tempdir().unwrap();
    let node = started(&folder).await;
    let session = node.session();
    let _leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    // Simulate a slow shutdown, in which the lease renewer notices the closed session before raft stops.
    session.session_lease.closing();
    node.close_session().await.unwrap();
    while session.session_lease.is_held() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    node.shutdown().await;
    assert_eq!(session.published.state().sessions().count(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_session_of_an_unresponsive_node_is_closed() {
    let folder = tempfile::tempdir().unwrap();
    let node = started(&folder).await;
    let session = node.session();
    let silent = SessionId(5);
    apply(&node, Command::OpenSession { session: silent, node: NodeId(2) }).await;
    while session.published.state().session(silent).is_some() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let state = session.published.state();
    assert!(state.session(session.id()).is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_refuses_to_start_at_an_unsupported_feature_level() {
    let folder = tempfile::tempdir().unwrap();
    let node = started(&folder).await;
    let session = node.session();
    assert_eq!(features::level(&session.published.state()), Ok(formats::LEVEL));
    let record = features::record(formats::LEVEL + 1);
    let changes = Changes { records: vec![record], ..Changes::default() };
    session.proposer.write(changes).await.unwrap();
    node.shutdown().await;
    let config = Config::new(NodeId(1), folder.path(), || model::Timestamp::from_millis(0));
    let error = Node::start(config).await.unwrap_err();
    assert!(matches!(error, StartError::Newer(_)), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn leaders_can_be_elected_and_resign_while_the_log_cannot_grow() {
    let folder = tempfile::tempdir().unwrap();
    let node = started(&folder).await;
    let session = node.session();
    // Block the creation of the next segment by putting a folder at its temporary path.
    let blocker = folder.path().join("log/0000000002.new");
    std::fs::create_dir(&blocker).unwrap();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let change = || vec![RecordWrite::put("/blob", vec![0; 20_000])];
    let refused = loop {
        if let Err(error) = session.write(&leadership.fence, change()).await {
            break error;
        }
    };
    let WriteError::NoSpace(NoSpace::Failed(why)) = &refused else { panic!("{refused}") };
    assert!(why.contains("cannot create `") && why.contains("Is a directory"), "{why}");
    leadership.resign().await;
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let held = timeout(Duration::from_secs(30), leadership.lease().held()).await;
    held.expect("renewing the lease needs no disk space");
    let refused = session.write(&leadership.fence, change()).await;
    assert!(matches!(refused, Err(WriteError::NoSpace(_))), "{refused:?}");
    leadership.resign().await;
    std::fs::remove_dir(&blocker).unwrap();
    session.storage().wait_for_segment().await;
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    session.write(&leadership.fence, change()).await.unwrap();
}
