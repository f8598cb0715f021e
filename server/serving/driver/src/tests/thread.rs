//! Tests of a driver on its own thread.

use std::future::{Ready, ready};
use std::sync::mpsc;
use std::time::Duration;

use super::*;

/// A core that blocks while it handles a command. It continues once the test signals that the runtime has run other
/// tasks.
struct Slow;

struct Work {
    started: oneshot::Sender<()>,
    resumed: mpsc::Receiver<()>,
    done: oneshot::Sender<bool>,
}

enum Nothing {}

impl runtime::Core for Slow {
    type Command = Work;
    type Effect = Nothing;
    type Write = RecordWrite;
    type Timer = !;
    type Snapshot = ();

    fn handle(&mut self, _: Now, Work { started, resumed, done }: Work) -> Vec<Nothing> {
        let _ = started.send(());
        let _ = done.send(resumed.recv_timeout(Duration::from_secs(10)).is_ok());
        Vec::new()
    }

    fn snapshot(&self) {}

    fn classify(effect: Nothing) -> Output<RecordWrite, !, Nothing> {
        match effect {}
    }

    fn timer_fired(timer: !) -> Self::Command {
        match timer {}
    }
}

struct NoPorts;

impl EffectHandlers for NoPorts {
    type Effect = Nothing;

    fn release(&mut self, effect: Nothing) {
        match effect {}
    }
}

struct NoJournal;

impl Journal for NoJournal {
    type Pending = Ready<Result<Zxid, WriteError>>;

    async fn propose(&self, _writes: Vec<RecordWrite>) -> Self::Pending {
        ready(Err(WriteError::Stopped))
    }
}

#[tokio::test]
async fn a_slow_command_does_not_block_the_runtime() {
    let (handle, inbox) = channel(&Slow, 8, Lease::always());
    let stop = CancellationToken::new();
    let driver = start((Slow, Vec::new()), inbox, NoPorts, NoJournal, Now::default, &stop);
    let (started, has_started) = oneshot::channel();
    let (resume, resumed) = mpsc::channel();
    let (done, is_done) = oneshot::channel();
    handle.send(Work { started, resumed, done }).await.unwrap();
    // The command blocks its thread until `resume` is sent. The test's runtime has only one thread, so the test can get
    // past this line only if the core runs on a different thread.
    has_started.await.unwrap();
    resume.send(()).unwrap();
    assert!(is_done.await.unwrap(), "the core blocked the runtime");
    driver.stop().await;
    assert!(!stop.is_cancelled(), "stopping the driver stopped its owner too");
    let (started, resumed, done) = (oneshot::channel().0, mpsc::channel().1, oneshot::channel().0);
    assert_eq!(handle.send(Work { started, resumed, done }).await, Err(Busy::Stopped));
}
