//! ZooKeeper clients keep working and reconnecting while masters fail. Writes and synced reads must be linearizable,
//! replies and watch events must arrive in order, and only live sessions may keep their ephemeral nodes.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use end2end::linearizability::{Operation, check};
use futures_util::FutureExt as _;
use futures_util::future::{LocalBoxFuture, try_join_all};
use tokio::time::{Instant, MissedTickBehavior, interval};
use zookeeper_client::{Acls, Client, CreateMode, Error, EventType, Stat, WatchedEvent};

use super::*;

const CLIENTS: usize = 4;
/// Number of rounds that each client must complete during each fault.
const ROUNDS: usize = 10;
const REGISTER: &str = "/register";
/// The parent of all ephemeral nodes.
const MEMBERS: &str = "/members";

struct Recorder {
    started_at: Instant,
    history: RefCell<Vec<Operation>>,
    rounds: [Cell<usize>; CLIENTS],
    /// Number of client rounds that were interrupted by a lost connection.
    interruptions: Cell<usize>,
}

/// The state of one znode as last observed by one session.
#[derive(Default)]
struct View {
    mzxid: i64,
    /// The pending watch on the znode, registered when the znode was at the `mzxid` above.
    watch: Option<LocalBoxFuture<'static, WatchedEvent>>,
}

impl View {
    fn observe(&mut self, stat: &Stat) -> Result<()> {
        let (old, new) = (std::mem::replace(&mut self.mzxid, stat.mzxid), stat.mzxid);
        ensure!(new >= old, "session order: the mzxid went back from {old:#x} to {new:#x}");
        if let Some(watch) = self.watch.take_if(|_| new > old) {
            // The event must already be available: the server must send a watch event before any reply that shows the
            // change, and the client library preserves that order.
            let event = watch.now_or_never().map(|event| event.event_type);
            ensure!(
                event == Some(EventType::NodeDataChanged),
                "watch order: a reply shows the change at {new:#x}, but the event is {event:?}"
            );
        }
        Ok(())
    }

    /// Pipelines three requests: a read, a write, and another read that sets a watch. Calls `on_stored` when the write
    /// is acknowledged.
    async fn write(
        &mut self,
        client: &Client,
        path: &str,
        value: u64,
        on_stored: impl FnOnce(),
    ) -> Result<()> {
        let data = value.to_string();
        let before = client.get_data(path);
        let write = client.set_data(path, data.as_bytes(), None);
        let after = client.get_and_watch_data(path);
        self.observe(&before.await?.1)?;
        let written = write.await?;
        on_stored();
        ensure!(written.mzxid > self.mzxid, "session order: a read saw a later write to {path}");
        self.observe(&written)?;
        let (_, stat, watcher) = after.await?;
        self.observe(&stat)?;
        self.watch = Some(watcher.changed().boxed_local());
        Ok(())
    }
}

impl Recorder {
    /// Runs one round of reads and writes. The round ends by setting a watch on the client's ephemeral node, and that
    /// watch does not fire until the next round writes to the node. This tests that watches survive a reconnect between
    /// the two rounds.
    async fn round(&self, client: &Client, [register, own]: &mut [View; 2]) -> Result<()> {
        let start = self.started_at.elapsed();
        let (sync, read) = (client.sync(REGISTER), client.get_data(REGISTER));
        sync.await?;
        let (data, stat) = read.await?;
        let (value, end) = (String::from_utf8(data)?.parse()?, self.started_at.elapsed());
        self.history.borrow_mut().push(Operation { is_write: false, value, start, end });
        register.observe(&stat)?;

        let index = self.history.borrow().len();
        let value = index as u64;
        self.history.borrow_mut().push(Operation {
            is_write: true,
            value,
            start: end,
            end: Duration::MAX,
        });
        let on_stored = || self.history.borrow_mut()[index].end = self.started_at.elapsed();
        register.write(client, REGISTER, value, on_stored).await?;
        own.write(client, &member(client), value, || ()).await
    }

    /// Runs rounds of requests forever. Returns only if a consistency guarantee is violated.
    async fn work(&self, client: &Client, rounds: &Cell<usize>) -> Result<()> {
        let (mut pace, mut views) = (interval(Duration::from_millis(50)), <[View; 2]>::default());
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            pace.tick().await;
            match self.round(client, &mut views).await {
                Ok(()) => rounds.update(|count| count + 1),
                Err(error) => {
                    // The library reports a lost connection in several ways.
                    let error = error.downcast::<Error>()?;
                    ensure!(
                        error != Error::NoNode && !client.state().is_terminated(),
                        "a working client has lost its session or a node: {error}"
                    );
                    self.interruptions.update(|count| count + 1);
                }
            }
        }
    }

    /// Injects every fault at least once, and continues for at least `time`. The faults rotate through the masters, so
    /// every client has to reconnect.
    async fn inject_faults(&self, cluster: &mut Ensemble, time: Duration) -> Result<()> {
        for (turn, fault) in Fault::ALL.into_iter().cycle().enumerate() {
            cluster.heal().await?;
            let cycle = turn / Fault::ALL.len();
            if cycle > 0 && self.started_at.elapsed() >= time {
                break;
            }
            // Drop a client without closing its session, so that the session and its ephemeral node have to expire.
            drop(join(Duration::from_secs(4)).await?);
            cluster.inject(fault, MASTERS[(turn + cycle) % 3]).await?;
            self.rounds.iter().for_each(|rounds| rounds.set(0));
            let served = until("all clients are served", TIMEOUT, async || {
                ensure!(self.rounds.iter().all(|it| it.get() >= ROUNDS), "{:?}", self.rounds);
                Ok(())
            });
            served.await.with_context(|| format!("{fault:?}"))?;
        }
        Ok(())
    }
}

/// The path of a client's ephemeral node.
fn member(client: &Client) -> String {
    format!("{MEMBERS}/{}", client.session_id())
}

/// Opens a session and creates its nodes. Dropping the client does not close the session.
async fn join(session_timeout: Duration) -> Result<Client> {
    let servers = MASTERS.map(|master| address(master, 2181)).join(",");
    until("a client joins", TIMEOUT, async || {
        let connector = Client::connector()
            .with_session_timeout(session_timeout)
            .with_connection_timeout(Duration::from_millis(1_500))
            .with_detached();
        let client = Box::pin(connector.connect(&servers)).await?;
        let own = member(&client);
        for (path, mode) in [
            (REGISTER, CreateMode::Persistent),
            (MEMBERS, CreateMode::Persistent),
            (own.as_str(), CreateMode::Ephemeral),
        ] {
            let created =
                client.create(path, b"0", &mode.with_acls(Acls::anyone_all())).await.map(drop);
            ensure!(matches!(created, Ok(()) | Err(Error::NodeExists)), "{path}: {created:?}");
        }
        Ok(client)
    })
    .await
}

async fn only_these_are_members(clients: &[Client]) -> Result<()> {
    let mut live: Vec<_> = clients.iter().map(|client| client.session_id().to_string()).collect();
    live.sort();
    until("only live sessions have ephemeral nodes", TIMEOUT, async || {
        for client in clients {
            let mut listed = client.list_children(MEMBERS).await?;
            listed.sort();
            ensure!(listed == live, "{listed:?} instead of {live:?}");
        }
        Ok(())
    })
    .await
}

/// Set `EKIDEN_HISTORY_SECONDS` to run this test for longer.
#[tokio::test]
async fn histories_are_linearizable_and_sessions_keep_their_guarantees() -> Result<()> {
    let seconds = std::env::var("EKIDEN_HISTORY_SECONDS").map_or(Ok(0), |text| text.parse())?;
    let mut cluster = Ensemble::start("noop").await?;
    let clients = try_join_all((0..CLIENTS).map(|_| join(Duration::from_secs(40)))).await?;
    let creation =
        Operation { is_write: true, value: 0, start: Duration::ZERO, end: Duration::ZERO };
    let recorder = Recorder {
        started_at: Instant::now(),
        history: RefCell::new(vec![creation]),
        rounds: Default::default(),
        interruptions: Cell::new(0),
    };
    let work = clients.iter().zip(&recorder.rounds).map(|(it, rounds)| recorder.work(it, rounds));
    let faults = async {
        recorder.inject_faults(&mut cluster, Duration::from_secs(seconds)).await?;
        only_these_are_members(&clients).await
    };
    let outcome = tokio::select! {
        outcome = faults => outcome,
        outcome = try_join_all(work) => outcome.map(drop),
    };
    outcome.with_context(|| cluster.logs())?;
    let (history, interruptions) = (recorder.history.take(), recorder.interruptions.get());
    println!("{} operations, {interruptions} lost connections", history.len());
    ensure!(interruptions > 0, "no client had to reconnect");
    check(&history).map_err(anyhow::Error::msg)
}
