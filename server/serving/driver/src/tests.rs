//! Tests of the driver. They run a core that adds numbers, on a real node in a single-voter cluster.

use std::future::Future;
use std::pin::Pin;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::Poll;
use std::time::Duration;

use coordination::{Config, Election, Leadership, Node, NodeId};
use model::{Instant, RecordWrite, Timestamp};
use runtime::Output;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::*;

mod forward;
mod full;
mod thread;
use host::clock::Clock;

/// Longest wait for a condition.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A core that adds up numbers, persists the sum on request, and replies with the sum.
#[derive(Debug, Default)]
struct Adder {
    sum: u64,
}

#[derive(Debug)]
enum Add {
    Durably(u64, oneshot::Sender<u64>),
    /// Adds the amount, and also writes a 1 MiB record under a unique path.
    Bulky(u64, oneshot::Sender<u64>),
    InMemory(u64, oneshot::Sender<u64>),
}

#[derive(Debug)]
enum AdderEffect {
    Persist(RecordWrite),
    Answer(oneshot::Sender<u64>, u64),
}

impl runtime::Core for Adder {
    type Command = Add;
    type Effect = AdderEffect;
    type Write = RecordWrite;
    type Timer = !;
    type Snapshot = u64;

    fn handle(&mut self, _: Now, command: Add) -> Vec<AdderEffect> {
        let sum = |core: &mut Self, amount| {
            core.sum += amount;
            core.sum
        };
        let (write, reply_to) = match command {
            Add::Durably(amount, reply_to) => {
                let sum = sum(self, amount);
                (Some(RecordWrite::put("/adder/sum", sum.to_string())), reply_to)
            }
            Add::Bulky(amount, reply_to) => {
                let path = format!("/adder/{}", sum(self, amount));
                (Some(RecordWrite::put(path, vec![0; 1 << 20])), reply_to)
            }
            Add::InMemory(amount, reply_to) => {
                sum(self, amount);
                (None, reply_to)
            }
        };
        let persist = write.map(AdderEffect::Persist);
        persist.into_iter().chain([AdderEffect::Answer(reply_to, self.sum)]).collect()
    }

    fn snapshot(&self) -> u64 {
        self.sum
    }

    fn classify(effect: AdderEffect) -> Output<RecordWrite, !, AdderEffect> {
        match effect {
            AdderEffect::Persist(write) => write.into(),
            answer @ AdderEffect::Answer(..) => Output::Other(answer),
        }
    }

    fn timer_fired(timer: !) -> Self::Command {
        match timer {}
    }
}

/// Sends the answers and records their order.
struct Answers(mpsc::UnboundedSender<u64>);

impl EffectHandlers for Answers {
    type Effect = AdderEffect;

    fn release(&mut self, effect: AdderEffect) {
        if let AdderEffect::Answer(reply_to, sum) = effect {
            let _ = self.0.send(sum);
            let _ = reply_to.send(sum);
        }
    }
}

struct TestDriver {
    folder: tempfile::TempDir,
    node: Node,
    leadership: Leadership,
}

impl TestDriver {
    async fn start() -> Self {
        Self::start_with(|| Clock.now()).await
    }

    async fn start_with(boot_clock: impl Fn() -> Instant + Send + Sync + 'static) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = Config::new(NodeId(1), folder.path(), || Timestamp::from_millis(0));
        let boot_clock = Arc::new(boot_clock);
        let config = Config { segment_bytes: 8 << 20, boot_clock, ..config };
        let node = Node::start(config).await.unwrap();
        let session = node.session();
        let leadership = session.campaign(Election::Mesos, bytes::Bytes::new()).await.unwrap();
        Self { folder, node, leadership }
    }

    fn journal(&self) -> Fenced {
        Fenced::new(self.node.session(), &self.leadership)
    }

    fn stored_sum(&self) -> Option<String> {
        let loaded = self.node.session().load("/adder");
        loaded.iter().next().map(|(_, value)| String::from_utf8(value.to_vec()).unwrap())
    }
}

struct Running {
    handle: Handle<Adder>,
    answers: mpsc::UnboundedReceiver<u64>,
    ended: tokio::task::JoinHandle<Ended>,
    stop: CancellationToken,
    polls: mpsc::UnboundedSender<oneshot::Sender<()>>,
}

impl Running {
    /// Waits until the driver has done all it can without further input. Call this before asserting that an effect is
    /// being held back; otherwise the driver may simply not have reached that effect yet.
    async fn settle(&self) {
        let (done, is_done) = oneshot::channel();
        self.polls.send(done).expect("the driver has ended");
        is_done.await.expect("the driver has ended");
    }
}

/// Runs `driver`. Whenever a request arrives on `polls`, polls the driver once more and then acknowledges the request.
async fn poll_on_request(
    driver: impl Future<Output = Ended>,
    mut polls: mpsc::UnboundedReceiver<oneshot::Sender<()>>,
) -> Ended {
    // Disable tokio's cooperative budget, which can force a busy task to yield. The driver then returns `Pending` only
    // when it has nothing left to do.
    let mut driver = Box::pin(tokio::task::coop::unconstrained(driver));
    loop {
        let done = tokio::select! {
            ended = &mut driver => return ended,
            Some(done) = polls.recv() => done,
        };
        if let Poll::Ready(ended) = futures_util::poll!(&mut driver) {
            return ended;
        }
        let _ = done.send(());
    }
}

fn run_adder(journal: impl Journal) -> Running {
    let core = Adder::default();
    let (handle, inbox) = channel(&core, 2_048, journal.lease());
    let (sender, answers) = mpsc::unbounded_channel();
    let stop = CancellationToken::new();
    let driver =
        run((core, Vec::new()), inbox, Answers(sender), journal, Now::default, stop.clone());
    let (polls, requests) = mpsc::unbounded_channel();
    Running { handle, answers, ended: tokio::spawn(poll_on_request(driver, requests)), stop, polls }
}

/// A test journal that lets proposals through one at a time. The proposal numbered `fails_from` fails, and so do all
/// later proposals.
struct Gate {
    inner: Fenced,
    open: Arc<Semaphore>,
    proposed: Arc<AtomicUsize>,
    fails_from: usize,
    waiting: Arc<Mutex<usize>>,
}

impl Journal for Gate {
    type Pending = Pin<Box<dyn Future<Output = Result<Zxid, WriteError>> + Send>>;

    fn lease(&self) -> Lease {
        self.inner.lease()
    }

    async fn propose(&self, writes: Vec<RecordWrite>) -> Self::Pending {
        let number = self.proposed.fetch_add(1, Ordering::SeqCst);
        *self.waiting.lock().unwrap() += 1;
        let (open, waiting) = (Arc::clone(&self.open), Arc::clone(&self.waiting));
        let fails = number >= self.fails_from;
        let write = if fails { None } else { Some(self.inner.propose(writes).await) };
        Box::pin(async move {
            open.acquire().await.unwrap().forget();
            *waiting.lock().unwrap() -= 1;
            match write {
                Some(write) => write.await,
                None => Err(WriteError::Stopped),
            }
        })
    }
}

fn gate(cluster: &TestDriver, fails_from: usize) -> (Gate, Arc<Semaphore>, Arc<AtomicUsize>) {
    let (open, proposed) = (Arc::new(Semaphore::new(0)), Arc::new(AtomicUsize::new(0)));
    let gate = Gate {
        inner: cluster.journal(),
        open: Arc::clone(&open),
        proposed: Arc::clone(&proposed),
        fails_from,
        waiting: Arc::default(),
    };
    (gate, open, proposed)
}

async fn add(
    handle: &Handle<Adder>,
    add: fn(u64, oneshot::Sender<u64>) -> Add,
) -> oneshot::Receiver<u64> {
    let (reply_to, answer) = oneshot::channel();
    handle.send(add(1, reply_to)).await.unwrap();
    answer
}

async fn until(what: &str, is_met: impl Fn() -> bool) {
    let met = async {
        while !is_met() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    assert!(tokio::time::timeout(TIMEOUT, met).await.is_ok(), "timed out waiting for {what}");
}

/// Waits until the driver has made `count` proposals.
async fn wait_for_proposals(proposed: &AtomicUsize, count: usize) {
    until("a proposal", || proposed.load(Ordering::SeqCst) >= count).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_arrive_in_order_and_a_client_reads_its_own_writes() {
    let cluster = TestDriver::start().await;
    let mut running = run_adder(cluster.journal());
    for round in 0..50 {
        let kind = if round % 3 == 0 { Add::InMemory } else { Add::Durably };
        let sum = add(&running.handle, kind).await.await.unwrap();
        assert_eq!(sum, round + 1);
        assert!(*running.handle.snapshot() >= sum);
    }
    assert_eq!(cluster.stored_sum().as_deref(), Some("50"));
    let mut last = 0;
    while let Ok(sum) = running.answers.try_recv() {
        assert_eq!(sum, last + 1);
        last = sum;
    }
    running.stop.cancel();
    assert_eq!(running.ended.await.unwrap(), Ended::Stopped);
}

#[tokio::test(flavor = "multi_thread")]
async fn effects_and_snapshots_wait_for_all_earlier_writes_to_commit() {
    let cluster = TestDriver::start().await;
    let (gate, open, proposed) = gate(&cluster, usize::MAX);
    let mut running = run_adder(gate);
    let first = add(&running.handle, Add::Durably).await;
    wait_for_proposals(&proposed, 1).await;
    // The second command needs no write. However, it depends on the first command, so it must not be answered until the
    // first command's write has committed.
    let mut second = add(&running.handle, Add::InMemory).await;
    running.settle().await;
    assert!(second.try_recv().is_err());
    assert!(running.answers.try_recv().is_err());
    assert_eq!(*running.handle.snapshot(), 0);
    open.add_permits(1);
    assert_eq!((first.await.unwrap(), second.await.unwrap()), (1, 2));
    assert_eq!(*running.handle.snapshot(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn at_most_eight_batches_are_in_flight_and_waiting_commands_are_batched() {
    let cluster = TestDriver::start().await;
    let (gate, open, proposed) = gate(&cluster, usize::MAX);
    let running = run_adder(gate);
    let mut answers = Vec::new();
    for count in 1..=8 {
        answers.push(add(&running.handle, Add::Durably).await);
        wait_for_proposals(&proposed, count).await;
    }
    for _ in 0..20 {
        answers.push(add(&running.handle, Add::Durably).await);
    }
    running.settle().await;
    assert_eq!(proposed.load(Ordering::SeqCst), 8);
    open.add_permits(100);
    for (sum, answer) in (1..).zip(answers) {
        assert_eq!(answer.await.unwrap(), sum);
    }
    // The first eight commands took one proposal each. The other twenty were queued together, so they were batched into
    // one or two more proposals.
    assert!(proposed.load(Ordering::SeqCst) <= 10);
    assert_eq!(cluster.stored_sum().as_deref(), Some("28"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_write_ends_the_driver_without_releasing_its_effects() {
    let cluster = TestDriver::start().await;
    let (gate, open, proposed) = gate(&cluster, 1);
    let mut running = run_adder(gate);
    open.add_permits(1);
    assert_eq!(add(&running.handle, Add::Durably).await.await.unwrap(), 1);
    let second = add(&running.handle, Add::Durably).await;
    wait_for_proposals(&proposed, 2).await;
    let third = add(&running.handle, Add::InMemory).await;
    open.add_permits(1);
    assert_eq!(running.ended.await.unwrap(), Ended::WriteFailed(WriteError::Stopped));
    assert!(second.await.is_err() && third.await.is_err());
    assert_eq!(*running.handle.snapshot(), 1);
    assert_eq!(running.answers.recv().await, Some(1));
    assert_eq!(running.answers.recv().await, None);
    let (reply_to, _) = oneshot::channel();
    assert_eq!(running.handle.send(Add::InMemory(1, reply_to)).await, Err(Busy::Stopped));
}

/// A leader's journal that always reports its lease as held.
struct IgnoresLease(Fenced);

impl Journal for IgnoresLease {
    type Pending = PendingWrite;

    async fn propose(&self, writes: Vec<RecordWrite>) -> Self::Pending {
        self.0.propose(writes).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_driver_of_a_deposed_leader_releases_no_effects() {
    let cluster = TestDriver::start().await;
    let mut running = run_adder(cluster.journal());
    let TestDriver { folder: _folder, node: _node, leadership } = cluster;
    leadership.resign().await;
    let answer = add(&running.handle, Add::InMemory).await;
    assert!(futures_util::poll!(&mut Box::pin(running.handle.lease().held())).is_pending());
    running.settle().await;
    assert!(running.answers.try_recv().is_err());
    running.ended.abort();
    assert!(answer.await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_driver_ends_when_the_fence_rejects_a_write() {
    let cluster = TestDriver::start().await;
    let running = run_adder(IgnoresLease(cluster.journal()));
    let TestDriver { folder: _folder, node, leadership } = cluster;
    leadership.resign().await;
    let answer = add(&running.handle, Add::Durably).await;
    assert!(answer.await.is_err());
    assert!(matches!(running.ended.await.unwrap(), Ended::WriteFailed(WriteError::Refused(_))));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thousand_writes_are_batched_into_a_few_commits() {
    let cluster = TestDriver::start().await;
    let (gate, open, proposed) = gate(&cluster, usize::MAX);
    let running = run_adder(gate);
    let mut answers = Vec::new();
    for _ in 0..1_000 {
        answers.push(add(&running.handle, Add::Durably).await);
    }
    open.add_permits(1_000);
    for (sum, answer) in (1..).zip(answers) {
        assert_eq!(answer.await.unwrap(), sum);
    }
    let commits = proposed.load(Ordering::SeqCst);
    assert!(commits <= 20, "{commits} commits");
    assert_eq!(cluster.stored_sum().as_deref(), Some("1000"));
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_are_capped_in_size_and_each_is_a_single_proposal() {
    let cluster = TestDriver::start().await;
    let (gate, open, proposed) = gate(&cluster, usize::MAX);
    open.add_permits(1_000);
    let core = Adder::default();
    let (handle, inbox) = channel(&core, 64, gate.lease());
    let mut answers = Vec::new();
    for _ in 0..40 {
        let (reply_to, answer) = oneshot::channel();
        handle.send(Add::Bulky(1, reply_to)).await.unwrap();
        answers.push(answer);
    }
    let (sender, _released) = mpsc::unbounded_channel();
    let stop = CancellationToken::new();
    let driver = run((core, Vec::new()), inbox, Answers(sender), gate, Now::default, stop.clone());
    let running = tokio::spawn(driver);
    for (sum, answer) in (1..).zip(answers) {
        assert_eq!(answer.await.unwrap(), sum);
    }
    // The 40 MiB of writes are split into three batches of up to 16 MiB. Each batch counts as one proposal, even though
    // a batch is too large for a single log entry.
    assert_eq!(proposed.load(Ordering::SeqCst), 3);
    assert_eq!(cluster.node.session().load("/adder").iter().count(), 40);
    stop.cancel();
    assert_eq!(running.await.unwrap(), Ended::Stopped);
}

/// A boot-time clock that can jump ahead by one second each time it is read, so that every lease expires.
#[derive(Debug, Default)]
struct RacingClock {
    millis: AtomicU64,
    is_racing: AtomicBool,
}

impl RacingClock {
    fn read(&self) -> Instant {
        let step = if self.is_racing.load(Ordering::SeqCst) { 1_000 } else { 0 };
        Instant::from_millis(self.millis.fetch_add(step, Ordering::SeqCst) + step)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_driver_pauses_without_its_lease_and_resumes_with_the_same_core() {
    let clock = Arc::new(RacingClock::default());
    let shared_clock = Arc::clone(&clock);
    let cluster = TestDriver::start_with(move || shared_clock.read()).await;
    let (gate, open, _) = gate(&cluster, usize::MAX);
    let mut running = run_adder(gate);
    open.add_permits(1);
    assert_eq!(add(&running.handle, Add::Durably).await.await.unwrap(), 1);
    assert_eq!(running.answers.recv().await, Some(1));
    // The second write commits, but the lease expires before the driver learns of the commit. The third command then
    // has to wait for that write.
    let mut second = add(&running.handle, Add::Durably).await;
    until("the second write", || cluster.stored_sum().as_deref() == Some("2")).await;
    clock.is_racing.store(true, Ordering::SeqCst);
    open.add_permits(100);
    let mut third = add(&running.handle, Add::InMemory).await;
    running.settle().await;
    assert!(!running.handle.lease().is_held());
    assert!(second.try_recv().is_err() && third.try_recv().is_err());
    assert!(running.answers.try_recv().is_err());
    assert_eq!(*running.handle.snapshot(), 1);
    clock.is_racing.store(false, Ordering::SeqCst);
    assert_eq!((second.await.unwrap(), third.await.unwrap()), (2, 3));
    assert_eq!(cluster.stored_sum().as_deref(), Some("2"));
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_lease_even_commands_that_need_no_write_are_not_answered() {
    let clock = Arc::new(RacingClock::default());
    let shared_clock = Arc::clone(&clock);
    let cluster = TestDriver::start_with(move || shared_clock.read()).await;
    let running = run_adder(cluster.journal());
    assert_eq!(add(&running.handle, Add::InMemory).await.await.unwrap(), 1);
    clock.is_racing.store(true, Ordering::SeqCst);
    // The lease has now expired, so another process may be the leader. The driver's state may be stale, so the driver
    // must not answer.
    let mut answer = add(&running.handle, Add::InMemory).await;
    running.settle().await;
    assert!(answer.try_recv().is_err());
    clock.is_racing.store(false, Ordering::SeqCst);
    assert_eq!(answer.await.unwrap(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspended_driver_can_be_stopped() {
    let clock = Arc::new(RacingClock::default());
    let shared_clock = Arc::clone(&clock);
    let cluster = TestDriver::start_with(move || shared_clock.read()).await;
    let running = run_adder(cluster.journal());
    clock.is_racing.store(true, Ordering::SeqCst);
    let answer = add(&running.handle, Add::Durably).await;
    running.stop.cancel();
    assert_eq!(running.ended.await.unwrap(), Ended::Stopped);
    assert!(answer.await.is_err());
}
