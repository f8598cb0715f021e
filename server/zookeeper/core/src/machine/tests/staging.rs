//! Changes that span several entries are applied completely or not at all, no matter where the log is cut off.

use super::*;

/// Builds the log entries for a change that is split into `parts`. The last entry carries `fence`.
fn entries(sequence: u64, parts: &[Vec<RecordWrite>], fence: Option<&Fence>) -> Vec<Command> {
    let (last, chunks) = parts.split_last().unwrap();
    let stages = (0..).zip(chunks).map(|(index, records)| {
        Command::Stage(Chunk { session: ONE, sequence, index, records: records.clone() })
    });
    let write = Write { records: last.clone(), fence: fence.cloned(), ..write(ONE, sequence) };
    let chunks = u32::try_from(chunks.len()).unwrap();
    stages.chain([Command::WriteStaged { write, chunks }]).collect()
}

fn records(machine: &StateMachine) -> BTreeMap<String, Bytes> {
    let records = machine.platform().under("/");
    records.map(|(path, record)| (path.to_owned(), record.value.clone())).collect()
}

fn put(path: &str, value: &str) -> RecordWrite {
    RecordWrite::put(path, value.to_owned())
}

#[test]
fn staged_records_appear_only_with_the_last_entry_and_share_its_zxid() {
    let mut fixture = fixture();
    let parts = [vec![put("/a", "1"), put("/b", "1")], vec![put("/a", "2")], vec![put("/c", "3")]];
    let commands = entries(0, &parts, None);
    let (last, stages) = commands.split_last().unwrap();
    for stage in stages {
        assert!(matches!(fixture.command(stage.clone()), Outcome::Applied { .. }));
        assert!(fixture.machine.platform().is_empty() && fixture.machine.changes().is_empty());
    }
    assert!(fixture.machine.session(ONE).unwrap().staged_bytes() > 0);
    fixture.command(last.clone());
    let zxid = fixture.machine.zxid();
    let found: Vec<_> = fixture.machine.platform().under("/").collect();
    assert_eq!(found.len(), 3);
    assert!(found.iter().all(|(_, record)| record.mzxid == zxid));
    assert_eq!(records(&fixture.machine)["/a"], "2", "chunks must apply in order");
    assert_eq!(fixture.machine.session(ONE).unwrap().staged_bytes(), 0);
}

#[test]
fn a_change_that_is_fenced_off_before_its_last_entry_leaves_nothing() {
    let mut fixture = fixture();
    let node: Arc<str> = fixture.created(ONE, "/l-", CreateMode::EphemeralSequential).into();
    let epoch = Epoch(fixture.machine.zxid().as_u64());
    let fence = Fence { session: ONE, node: Arc::clone(&node), epoch };
    let commands = entries(5, &[vec![put("/a", "1")], vec![put("/b", "1")]], Some(&fence));
    fixture.command(commands[0].clone());
    fixture.multi(ONE, vec![delete(&node)]);
    let outcome = fixture.command(commands[1].clone());
    assert!(matches!(outcome, Outcome::Refused(Refusal::Deposed { .. })), "{outcome:?}");
    assert!(fixture.machine.platform().is_empty());
    assert_eq!(fixture.machine.session(ONE).unwrap().staged_bytes(), 0);
    // A late retry of the first chunk is refused; otherwise that chunk would stay staged forever.
    let late = fixture.command(commands[0].clone());
    assert_eq!(late, Outcome::Refused(Refusal::Forgotten { sequence: 5 }));
}

#[test]
fn a_write_with_a_missing_chunk_is_refused() {
    let mut fixture = fixture();
    let commands = entries(0, &[vec![put("/a", "1")], vec![put("/b", "1")], Vec::new()], None);
    fixture.command(commands[1].clone());
    let outcome = fixture.command(commands[2].clone());
    assert_eq!(outcome, Outcome::Refused(Refusal::Incomplete { sequence: 0, chunks: 2 }));
    assert!(fixture.machine.platform().is_empty());
}

#[test]
fn chunks_are_dropped_when_their_write_is_skipped_or_the_session_ends() {
    let mut fixture = fixture();
    let stage = |sequence| entries(sequence, &[vec![put("/a", "1")], Vec::new()], None).remove(0);
    fixture.command(stage(3));
    fixture.write(Write { answered: 4, ..write(ONE, 4) });
    assert_eq!(
        fixture.machine.session(ONE).unwrap().staged_bytes(),
        0,
        "write 3 can no longer arrive"
    );
    fixture.command(stage(5));
    fixture.command(Command::OpenSession { session: SessionId(9), node: NodeId(1) });
    assert!(fixture.machine.sessions().all(|(_, session)| session.staged_bytes() == 0));
}

#[test]
fn staged_bytes_per_session_are_limited() {
    let mut fixture = fixture();
    let large = Bytes::from(vec![0; crate::MAX_RECORD_BYTES]);
    let chunk = |index| Chunk {
        session: ONE,
        sequence: 0,
        index,
        records: vec![RecordWrite::put("/a", large.clone())],
    };
    for index in 0..63 {
        let outcome = fixture.command(Command::Stage(chunk(index)));
        assert!(matches!(outcome, Outcome::Applied { .. }), "{index}: {outcome:?}");
    }
    let outcome = fixture.command(Command::Stage(chunk(63)));
    assert_eq!(outcome, Outcome::Refused(Refusal::TooMuchStaged { session: ONE }));
    assert!(fixture.machine.session(ONE).unwrap().staged_bytes() <= MAX_STAGED_BYTES);
}

fn change() -> impl Strategy<Value = Vec<RecordWrite>> {
    let path = (0..12_u8).prop_map(|number| format!("/r/{number}"));
    let write =
        (path, prop::option::weighted(0.8, 0..100_u8)).prop_map(|(path, value)| match value {
            Some(value) => put(&path, &value.to_string()),
            None => RecordWrite::delete(path),
        });
    prop::collection::vec(write, 1..24)
}

/// Writes the same change in one entry.
fn write_unchunked(fixture: &mut Fixture, sequence: u64, records: Vec<RecordWrite>) -> Outcome {
    fixture.write(Write { records, ..write(ONE, sequence) })
}

proptest! {
    #[test]
    fn every_change_is_atomic_wherever_the_log_is_truncated(
        changes in prop::collection::vec((change(), 1..6_usize, any::<bool>()), 1..8),
    ) {
        // Build a log in which each change is split into chunks. Also record the state that is expected after each
        // complete change.
        let mut expected = fixture();
        let mut states = vec![BTreeMap::new()];
        let mut log = Vec::new();
        for (sequence, (change, size, is_repeated)) in (0..).zip(&changes) {
            write_unchunked(&mut expected, sequence, change.clone());
            states.push(records(&expected.machine));
            let parts: Vec<_> = change.chunks(*size).map(<[_]>::to_vec).collect();
            let commands = entries(sequence, &parts, None);
            for (position, command) in commands.iter().enumerate() {
                let is_last = position + 1 == commands.len();
                log.push((command.clone(), is_last));
                if *is_repeated {
                    log.push((command.clone(), false));
                }
            }
        }
        for cut in 0..=log.len() {
            let mut replayed = fixture();
            for (command, _) in &log[..cut] {
                replayed.command(command.clone());
            }
            let complete = log[..cut].iter().filter(|(_, is_last)| *is_last).count();
            prop_assert_eq!(&records(&replayed.machine), &states[complete]);
            // After a restart, the master sees the same records and no staged chunks.
            replayed.command(Command::OpenSession { session: SessionId(9), node: NodeId(1) });
            prop_assert_eq!(&records(&replayed.machine), &states[complete]);
            let staged = replayed.machine.sessions().map(|(_, session)| session.staged_bytes());
            prop_assert_eq!(staged.sum::<u64>(), 0);
        }
    }
}
