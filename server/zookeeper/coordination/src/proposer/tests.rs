//! How changes are split into entries, and how a failed write affects the writes after it.

use zookeeper_core::{MAX_RECORD_BYTES, MAX_STAGED_BYTES, NodeId};

use super::*;
use crate::log::FileDisk;
use crate::raft::{Image, StateStore};

#[test]
fn a_large_change_is_split_into_parts_in_order() {
    let record = |index: usize| RecordWrite::put(format!("/{index}"), vec![0; 300 << 10]);
    let parts = split_records((0..7).map(record).collect(), CHUNK_BYTES);
    assert_eq!(parts.iter().map(Vec::len).collect::<Vec<_>>(), [3, 3, 1]);
    let paths: Vec<_> = parts.iter().flatten().map(|record| record.path.as_str()).collect();
    assert_eq!(paths, ["/0", "/1", "/2", "/3", "/4", "/5", "/6"]);
    assert!(split_records(Vec::new(), CHUNK_BYTES).is_empty());
}

#[test]
fn the_entry_encoding_is_stable() {
    let records = || vec![RecordWrite::put("/b", "y")];
    let create = Operation::Create {
        path: "/a".into(),
        data: bytes::Bytes::from_static(b"x"),
        mode: zookeeper_core::CreateMode::EphemeralSequential,
    };
    let write = Write {
        session: SessionId(7),
        sequence: 3,
        answered: 2,
        fence: None,
        operations: vec![create],
        records: records(),
    };
    let chunk = Chunk { session: SessionId(7), sequence: 3, index: 1, records: records() };
    let written = b"\x07\x03\x02\x00\x01\x00\x02/a\x01x\x03\x01\x02/b\x01\x01y";
    let cases = [
        (1, Command::Write(write.clone()), [b"\x02\x02", &written[..]].concat()),
        (2, Command::Stage(chunk), b"\x02\x04\x07\x03\x01\x01\x02/b\x01\x01y".to_vec()),
        (
            2,
            Command::WriteStaged { write, chunks: 9 },
            [b"\x02\x05", &written[..], b"\x09"].concat(),
        ),
    ];
    for (format, command, bytes) in cases {
        let entry = Entry { time: Timestamp::from_millis(1), command };
        let proposal = Proposal::new(&entry).unwrap();
        assert_eq!((proposal.format, &*proposal.body), (format, &*bytes), "{entry:?}");
        assert_eq!(proposal.entry(), Ok(entry));
    }
}

#[test]
fn size_limits_of_chunks_entries_and_staged_changes_are_consistent() {
    const { assert!(CHUNK_BYTES + MAX_RECORD_BYTES < MAX_ENTRY_BYTES) };
    assert_eq!(u64::try_from(MAX_CHANGE_BYTES), Ok(MAX_STAGED_BYTES));
}

/// Builds the published state of a cluster that has applied exactly one write. That write performs `operations` on the
/// znode tree.
fn published(operations: Vec<Operation>) -> Arc<Published> {
    let published = Published::new();
    let mut image = Image::default();
    let session = Command::OpenSession { session: SessionId(1), node: NodeId(1) };
    let write = Write {
        session: SessionId(1),
        sequence: 0,
        answered: 0,
        fence: None,
        operations,
        records: Vec::new(),
    };
    for command in [session, Command::Write(write)] {
        image.state.apply(1, &Entry { time: Timestamp::from_millis(0), command });
    }
    let _ = StateStore::restored(Arc::clone(&published), image);
    published
}

/// Test fixture: the proposing task and a real log. The log is used only to check for free space.
struct Fixture {
    proposer: Proposer,
    proposed: mpsc::Receiver<crate::submitter::Submission>,
    log: LogStore,
    folder: tempfile::TempDir,
}

const SEGMENT: u64 = 4 << 20;

impl Fixture {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let log = LogStore::open(FileDisk::default(), folder.path(), 1, SEGMENT, ()).unwrap();
        let published = published(Vec::new());
        let clock = Arc::new(|| model::Instant::ZERO);
        let session_lease =
            Arc::new(SessionLease::new(SessionId(1), clock, Arc::clone(&published)));
        let (proposer, inbox) = Proposer::channel(log.space().clone());
        let (submitter, proposed) = Submitter::channel();
        let proposals = Proposals {
            submitter,
            log: log.clone(),
            session_lease,
            published,
            wall_clock: Arc::new(|| Timestamp::from_millis(0)),
        };
        tokio::spawn(proposals.run(inbox));
        Self { proposer, proposed, log, folder }
    }

    async fn enqueue(&self, fence: Option<&str>, path: &str, bytes: usize) -> PendingWrite {
        let fence = fence.map(|node| Fence {
            session: SessionId(1),
            node: node.into(),
            epoch: model::Epoch(1),
        });
        let value = vec![0; bytes.min(1 << 19)];
        let count = bytes.div_ceil(1 << 19).max(1);
        let records =
            (0..count).map(|part| RecordWrite::put(format!("{path}/{part}"), value.clone()));
        let changes = Changes { fence, records: records.collect(), ..Changes::default() };
        self.proposer.propose(changes).await
    }

    /// The next proposal: the path of its first record, and a channel to decide its outcome.
    async fn next(&mut self) -> (String, oneshot::Sender<Outcome>) {
        let (proposal, decide) = self.proposed.recv().await.unwrap();
        let records = match proposal.entry().unwrap().command {
            Command::Write(write) | Command::WriteStaged { write, .. } => write.records,
            Command::Stage(chunk) => chunk.records,
            other => panic!("{other:?}"),
        };
        (records[0].path.clone(), decide)
    }

    /// Lets the proposing task run until it has nothing left to do.
    async fn settle(&self) {
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
    }
}

fn applied() -> Outcome {
    Outcome::Applied { zxid: Zxid::default(), results: Vec::new() }
}

#[tokio::test]
async fn a_failed_write_blocks_later_writes_of_the_same_leadership() {
    let mut fixture = Fixture::new();
    let one = fixture.enqueue(Some("/one"), "/a", 1).await;
    let (path, decide_first) = fixture.next().await;
    assert_eq!(path, "/a/0");
    let refusal = Refusal::Incomplete { sequence: 0, chunks: 1 };
    decide_first.send(Outcome::Refused(refusal.clone())).unwrap();
    let next = fixture.enqueue(Some("/one"), "/b", 1).await;
    let other = fixture.enqueue(Some("/two"), "/c", 1).await;
    let unfenced = fixture.enqueue(None, "/d", 1).await;
    for expected in ["/c/0", "/d/0"] {
        let (path, decide) = fixture.next().await;
        assert_eq!(path, expected, "the first leadership must propose nothing more");
        decide.send(applied()).unwrap();
    }
    assert_eq!(one.await, Err(WriteError::Refused(refusal)));
    assert_eq!(next.await, Err(WriteError::AfterFailure));
    assert!(other.await.is_ok() && unfenced.await.is_ok());
    // Later writes of the first leadership are refused too.
    assert_eq!(fixture.enqueue(Some("/one"), "/e", 1).await.await, Err(WriteError::AfterFailure));
}

#[test]
fn a_leadership_that_failed_is_forgotten_once_its_election_node_is_gone() {
    let create = Operation::Create {
        path: "/there".into(),
        data: bytes::Bytes::new(),
        mode: zookeeper_core::CreateMode::Persistent,
    };
    let mut broken = Broken { nodes: BTreeSet::new(), published: published(vec![create]) };
    for node in ["/gone", "/there", "/new"] {
        broken.add(node.into());
    }
    assert_eq!(broken.nodes.iter().map(|node| &**node).collect::<Vec<_>>(), ["/new", "/there"]);
}

#[tokio::test]
async fn a_lost_chunk_blocks_later_writes_but_a_failed_operation_does_not() {
    let mut fixture = Fixture::new();
    for (refusal, continues) in [
        (Refusal::Failed { index: 0, code: zookeeper_core::ErrorCode::NoNode }, true),
        (Refusal::Incomplete { sequence: 1, chunks: 1 }, false),
    ] {
        let refused = fixture.enqueue(Some("/one"), "/a", 1).await;
        let (_, decide) = fixture.next().await;
        decide.send(Outcome::Refused(refusal.clone())).unwrap();
        let next = fixture.enqueue(Some("/one"), "/b", 1).await;
        assert_eq!(refused.await, Err(WriteError::Refused(refusal)));
        if continues {
            let (_, decide) = fixture.next().await;
            decide.send(applied()).unwrap();
        }
        assert_eq!(next.await.is_ok(), continues);
    }
}

/// Applies every proposal until `pending` is done. Returns the number of proposals and the result.
async fn apply_all(
    fixture: &mut Fixture,
    pending: PendingWrite,
) -> (usize, Result<Zxid, WriteError>) {
    let mut pending = std::pin::pin!(pending);
    let mut count = 0;
    loop {
        tokio::select! {
            result = &mut pending => return (count, result),
            (_, decide) = fixture.next() => {
                count += 1;
                // Sending may fail, because nobody waits for the outcome of a chunk.
                let _ = decide.send(applied());
            }
        }
    }
}

#[tokio::test]
async fn no_part_of_a_change_is_proposed_unless_all_of_it_fits() {
    let mut fixture = Fixture::new();
    // Block the creation of the next segment by putting a folder at that segment's temporary path. The log does not
    // notice the problem until it tries to create the segment.
    let blocker = fixture.folder.path().join("0000000002.new");
    std::fs::create_dir(&blocker).unwrap();
    let small = fixture.enqueue(Some("/one"), "/small", 2 << 20).await;
    let (count, small) = apply_all(&mut fixture, small).await;
    assert!(small.is_ok() && count > 1, "{count} entries");
    assert!(!fixture.log.storage().is_full());
    let large = fixture.enqueue(Some("/one"), "/large", 7 << 19).await;
    let (count, large) = apply_all(&mut fixture, large).await;
    assert!(matches!(large, Err(WriteError::NoSpace(NoSpace::Failed(_)))), "{large:?}");
    assert_eq!(count, 0);
    assert!(fixture.log.storage().is_full(), "the failure must be known now");
    std::fs::remove_dir(&blocker).unwrap();
    fixture.log.storage().wait_for_segment().await;
    let large = fixture.enqueue(Some("/two"), "/large", 7 << 19).await;
    let (count, large) = apply_all(&mut fixture, large).await;
    assert!(large.is_ok() && count > 3, "{count} entries");
}

#[tokio::test]
async fn a_change_that_may_not_fit_waits_for_the_writes_in_flight() {
    let mut fixture = Fixture::new();
    std::fs::create_dir(fixture.folder.path().join("0000000002.new")).unwrap();
    let one = fixture.enqueue(Some("/one"), "/one", 1 << 19).await;
    let two = fixture.enqueue(Some("/one"), "/two", 5 << 19).await;
    let (path, decide) = fixture.next().await;
    assert_eq!(path, "/one/0");
    fixture.settle().await;
    assert!(fixture.proposed.try_recv().is_err());
    decide.send(applied()).unwrap();
    assert!(one.await.is_ok());
    assert!(apply_all(&mut fixture, two).await.1.is_ok());
}
