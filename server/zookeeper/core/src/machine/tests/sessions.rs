//! Properties of the masters' sessions: their ephemeral nodes and their retried writes.

use super::*;

proptest! {
    #[test]
    fn the_ephemerals_of_a_session_vanish_in_one_entry(
        steps in prop::collection::vec(step(), 1..60), session in (1..4_u64).prop_map(SessionId),
    ) {
        let mut fixture = fixture();
        for step in steps {
            apply(&mut fixture, step);
        }
        let before = fixture.machine.clone();
        let gone: BTreeSet<_> = before.client().ephemerals(session).map(str::to_owned).collect();
        fixture.command(Command::CloseSession { session });
        check_tree(&fixture.machine);
        let new_paths: BTreeSet<_> = fixture.paths().into_iter().map(str::to_owned).collect();
        let old_paths: BTreeSet<_> = before.client().iter().map(|(path, _)| path.to_owned()).collect();
        prop_assert!(old_paths.difference(&new_paths).eq(&gone));
        prop_assert!(new_paths.is_subset(&old_paths));
        // Each parent's `pzxid` is the zxid of the entry that deleted its children.
        for path in &gone {
            let parent = fixture.machine.client().get(crate::parent(path).unwrap()).unwrap();
            prop_assert_eq!(parent.pzxid, fixture.machine.zxid());
        }
    }

    #[test]
    fn a_sequential_name_is_never_reused(steps in prop::collection::vec(step(), 1..80)) {
        let mut fixture = fixture();
        // Record each name together with its parent's czxid. If a parent is deleted and created again, its sequence
        // counter restarts, so the same name may then appear again.
        let mut used = BTreeSet::new();
        for step in steps {
            let sequential: Vec<_> = match &step {
                Step::Multi(_, operations) => operations.iter().map(is_sequential).collect(),
                Step::Close(_) | Step::Open(..) => Vec::new(),
            };
            let before = fixture.machine.clone();
            let Outcome::Applied { results, .. } = apply(&mut fixture, step) else { continue };
            for (result, is_sequential) in results.iter().zip(sequential) {
                let OperationResult::Created { path, .. } = result else { continue };
                let parent = crate::parent(path).unwrap();
                let old_czxid = before.client().get(parent).map(|node| node.czxid);
                let new_czxid = fixture.machine.client().get(parent).map(|node| node.czxid);
                if is_sequential && old_czxid.is_some() && old_czxid == new_czxid {
                    prop_assert!(used.insert((path.clone(), old_czxid)), "{path} was used before");
                }
            }
        }
    }

    #[test]
    fn a_write_retried_at_any_time_is_applied_once_with_the_same_outcome(
        steps in prop::collection::vec(step(), 1..40), repeats in prop::collection::vec(0..40_usize, 1..40),
    ) {
        let mut fixture = fixture();
        let mut sent: Vec<(Write, Outcome)> = Vec::new();
        for (position, step) in steps.into_iter().enumerate() {
            let Step::Multi(_, operations) = step else { continue };
            // No write is marked as answered, so any of them may be retried.
            let sequence = u64::try_from(position).unwrap();
            let new = Write { operations, answered: 0, ..write(ONE, sequence) };
            let outcome = fixture.write(new.clone());
            sent.push((new, outcome));
            if let Some(index) = repeats.get(position)
                && let Some((retry, outcome)) = sent.get(index % sent.len())
            {
                let before = fixture.machine.clone();
                prop_assert_eq!(&fixture.write(retry.clone()), outcome);
                prop_assert!(fixture.machine.client().is_same(before.client()));
                prop_assert!(fixture.machine.changes().is_empty());
            }
        }
    }

    #[test]
    fn acknowledged_outcomes_are_forgotten_and_their_writes_not_reapplied(
        count in 1..40_u64, answered in 0..40_u64,
    ) {
        let mut fixture = fixture();
        let sequential = |sequence, answered| Write {
            operations: vec![create("/s-", CreateMode::PersistentSequential)],
            answered,
            ..write(ONE, sequence)
        };
        for sequence in 0..count {
            fixture.write(sequential(sequence, 0));
        }
        let answered = answered.min(count);
        fixture.write(Write { answered, ..write(ONE, count) });
        let before = fixture.machine.clone();
        for sequence in 0..count {
            let outcome = fixture.write(sequential(sequence, 0));
            let forgotten = Outcome::Refused(Refusal::Forgotten { sequence });
            prop_assert_eq!(outcome == forgotten, sequence < answered);
        }
        prop_assert!(fixture.machine.client().is_same(before.client()));
    }
}

fn is_sequential(operation: &Operation) -> bool {
    matches!(operation, Operation::Create { mode, .. } if mode.is_sequential())
}
