//! Tests that a restored state equals the original and behaves the same from then on.

use super::*;
use crate::{Chunk, Piece, RestoreError, Restorer, Stored};

/// Generates a command that writes a platform record or stages a chunk. [`step`] generates neither kind of command.
fn extra() -> impl Strategy<Value = Command> {
    let session = (1..3_u64).prop_map(SessionId);
    (session, 0..200_u64, path(), any::<bool>()).prop_map(|(session, number, path, is_staged)| {
        let records = vec![RecordWrite::put(path, number.to_string())];
        if is_staged {
            Command::Stage(Chunk { session, sequence: 1_000 + number, index: 0, records })
        } else {
            Command::Write(Write { records, ..write(session, 500 + number) })
        }
    })
}

fn restored(machine: &StateMachine) -> Result<StateMachine, RestoreError> {
    let mut restoring = Restorer::default();
    for piece in machine.pieces() {
        restoring.take(piece)?;
    }
    restoring.finish()
}

proptest! {
    #[test]
    fn a_restored_state_equals_the_original_and_gives_the_same_outcomes(
        before in prop::collection::vec((step(), extra()), 1..30),
        after in prop::collection::vec((step(), extra()), 1..20),
    ) {
        let mut fixture = fixture();
        for (step, extra) in before {
            apply(&mut fixture, step);
            fixture.command(extra);
        }
        let machine = restored(&fixture.machine).unwrap();
        let mut other = Fixture { machine, sequence: fixture.sequence };
        prop_assert!(other.machine.pieces().eq(fixture.machine.pieces()));
        prop_assert!(other.machine.client().iter().eq(fixture.machine.client().iter()));
        check_tree(&other.machine);
        for (step, extra) in after {
            prop_assert_eq!(apply(&mut other, step.clone()), apply(&mut fixture, step));
            prop_assert_eq!(other.command(extra.clone()), fixture.command(extra));
        }
        prop_assert!(other.machine.pieces().eq(fixture.machine.pieces()));
    }
}

#[test]
fn pieces_out_of_order_are_refused() {
    let mut fixture = fixture();
    fixture.created(ONE, "/a", CreateMode::Persistent);
    fixture.created(ONE, "/a/b", CreateMode::Ephemeral);
    let pieces: Vec<_> = fixture.machine.pieces().collect();
    assert_eq!(Restorer::default().take(pieces[1].clone()), Err(RestoreError::Clock));
    assert_eq!(Restorer::default().finish().unwrap_err(), RestoreError::Clock);
    let mut twice = Restorer::default();
    twice.take(pieces[0].clone()).unwrap();
    assert_eq!(twice.take(pieces[0].clone()), Err(RestoreError::Clock));
    let mut orphan = Restorer::default();
    let without = |piece: &&Stored| {
        let Stored::V1(piece) = piece;
        !matches!(piece, Piece::Node { path, .. } if &**path == "/a")
    };
    let outcome = pieces.iter().filter(without).try_for_each(|piece| orphan.take(piece.clone()));
    assert_eq!(outcome, Err(RestoreError::Orphan { path: "/a/b".into() }));
}
