//! Tests the pipeline with a core that echoes its commands back as effects.

use self::Step::{Emit, Store, Wake};
use super::*;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Store(usize),
    Wake(u64),
    Emit(u64),
}

/// A core that echoes commands as effects and counts the batches.
struct Echo(u32);

impl Core for Echo {
    type Command = Step;
    type Effect = Step;
    type Write = usize;
    type Timer = u64;
    type Snapshot = u32;

    fn handle(&mut self, _: Now, step: Step) -> Vec<Step> {
        vec![step]
    }

    fn end_batch(&mut self) -> Vec<Step> {
        self.0 += 1;
        Vec::new()
    }

    fn snapshot(&self) -> u32 {
        self.0
    }

    fn classify(step: Step) -> Output<usize, u64, Step> {
        match step {
            Store(bytes) => Output::Write(bytes, bytes),
            Wake(secs) => Output::Timer(Instant::from_secs(secs), secs),
            Emit(_) => Output::Other(step),
        }
    }

    fn timer_fired(secs: u64) -> Step {
        Emit(secs)
    }
}

fn apply(pipeline: &mut Pipeline<Echo>, steps: &[Step]) -> Vec<usize> {
    pipeline.push(steps.iter().copied());
    pipeline.apply_batch(Now::default)
}

#[test]
fn a_batch_waits_for_its_own_writes_and_for_earlier_ones() {
    let mut pipeline = Pipeline::new(Echo(0));
    assert_eq!(apply(&mut pipeline, &[Emit(1), Store(5)]), [5]);
    assert!(apply(&mut pipeline, &[Emit(2)]).is_empty());
    assert_eq!(apply(&mut pipeline, &[Store(6), Emit(3)]), [6]);
    assert_eq!(pipeline.release(), None);
    pipeline.committed();
    assert_eq!(pipeline.release(), Some(Released { snapshot: 1, effects: vec![Emit(1)] }));
    assert_eq!(pipeline.release(), Some(Released { snapshot: 2, effects: vec![Emit(2)] }));
    assert_eq!(pipeline.release(), None);
}

#[test]
fn a_batch_ends_at_its_limits() {
    let mut pipeline = Pipeline::new(Echo(0));
    assert_eq!(apply(&mut pipeline, &[Store(BATCH_BYTES / 2); 3]).len(), 2);
    assert_eq!(apply(&mut pipeline, &[Store(1); BATCH_COMMANDS]).len(), BATCH_COMMANDS);
    assert!(pipeline.has_commands());
}

#[test]
fn timers_fire_once_in_order_and_never_early() {
    let mut pipeline = Pipeline::new(Echo(0));
    apply(&mut pipeline, &[Wake(9), Wake(4), Wake(2), Wake(4)]);
    pipeline.release().unwrap();
    pipeline.fire_timers(Instant::from_secs(4));
    apply(&mut pipeline, &[]);
    assert_eq!(pipeline.release().unwrap().effects, [Emit(2), Emit(4)]);
    assert_eq!(pipeline.next_timer(), Some(Instant::from_secs(9)));
}
