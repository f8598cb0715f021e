//! Answers the requests that HAProxy holds: has their apps woken, and says when it is time to look for a server again.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use super::admin::Status;

/// So often a request looks whether its worker has been replaced, and its app is asked for again.
const REPEAT: Duration = Duration::from_millis(500);

/// Calls `wake` with the id of each app for which a request waits. Never returns.
pub(super) async fn answer<F: Future<Output = ()>>(
    listener: &UnixListener,
    status: &watch::Receiver<Status>,
    wake: impl Fn(String) -> F,
) {
    let (sender, mut wanted) = tokio::sync::mpsc::unbounded_channel();
    let asked = Mutex::new(BTreeMap::<String, Instant>::new());
    let ask = |backend: &str| {
        let mut asked = asked.lock().unwrap_or_else(PoisonError::into_inner);
        if asked.get(backend).is_none_or(|at| at.elapsed() >= REPEAT) {
            asked.retain(|_, at| at.elapsed() < REPEAT);
            asked.insert(backend.to_owned(), Instant::now());
            let app = status
                .borrow()
                .plan
                .services
                .iter()
                .find(|it| it.backend == backend)
                .map(|it| it.app.clone());
            let _open = app.map(|it| sender.send(it));
        }
    };
    let (mut held, mut wakes) = (FuturesUnordered::new(), FuturesUnordered::new());
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((worker, _)) => held.push(hold(worker, status.clone(), &ask)),
                Err(error) => {
                    warn!("cannot hear which apps have to wake: {error}");
                    sleep(REPEAT).await;
                }
            },
            Some(app) = wanted.recv() => wakes.push(wake(app)),
            Some(_) = held.next() => {}
            Some(()) = wakes.next() => {}
        }
    }
}

async fn hold(
    worker: UnixStream,
    mut status: watch::Receiver<Status>,
    ask: &(impl Fn(&str) + Sync),
) -> Option<()> {
    let (mut worker, mut line) = (BufReader::with_capacity(256, worker), String::new());
    timeout(REPEAT, worker.read_line(&mut line)).await.ok()?.ok()?;
    let backend = line.trim_end();
    let has_server = |it: &Status| it.plan.servers.get(backend).is_some_and(|it| !it.is_empty());
    if has_server(&status.borrow()) {
        // The server has only just come or gone, or HAProxy takes it for down. The worker asks again after a pause.
        return None;
    }
    ask(backend);
    drop(timeout(REPEAT, status.wait_for(has_server)).await);
    worker.write_all(b"\n").await.ok()
}
