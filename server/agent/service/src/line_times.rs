//! Notes when the output of each running task grows, so that its lines have times although its files stay as they are.
//!
//! The files are watched with inotify, which works alike for commands, containers and custom executors, and costs nothing
//! while a task is quiet. Each watch fires once, so a task that writes without end causes only a few events a second.

pub(crate) mod marks_file;
mod watches;

use std::future::pending;
use std::io::{self, ErrorKind};
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::time::Duration;

use host::clock::Clock;
use rustix::fs::inotify::{self, CreateFlags};
use tokio::net::unix::pipe::Receiver;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};
use tracing::warn;
use wire::logs::LineId;

use self::watches::Watches;

/// Senders wait while so many requests do.
const QUEUE: usize = 1_024;
/// Waking up costs more than looking at a file. So after a burst, events are collected for this long. They keep their order.
const PACE: Duration = Duration::from_millis(50);
const BURST: Duration = Duration::from_secs(1);

enum Request {
    Watch(PathBuf),
    Finish(PathBuf, oneshot::Sender<()>),
    Settle(oneshot::Sender<LineId>),
}

/// The handle of the task that notes the times. Its calls do nothing once the agent is stopping.
#[derive(Clone)]
pub(crate) struct LineTimes(mpsc::Sender<Request>);

impl LineTimes {
    /// Returns the handle, and the work to spawn.
    pub(crate) fn new(clock: Clock) -> (Self, impl Future<Output = ()>) {
        let (sender, requests) = mpsc::channel(QUEUE);
        (Self(sender), run(requests, clock))
    }

    /// Watches a sandbox, unless it is watched already.
    pub(crate) async fn watch(&self, sandbox: &str) {
        let _stopping = self.0.send(Request::Watch(sandbox.into())).await;
    }

    /// Notes the last output of a sandbox, and that no more will come.
    pub(crate) async fn finish(&self, sandbox: &str) {
        self.ask(|done| Request::Finish(sandbox.into(), done)).await;
    }

    /// An id that is after all marks so far, and before all later ones.
    pub(crate) async fn settled(&self) -> Option<LineId> {
        self.ask(Request::Settle).await
    }

    async fn ask<T>(&self, request: impl FnOnce(oneshot::Sender<T>) -> Request) -> Option<T> {
        let (sender, answer) = oneshot::channel();
        self.0.send(request(sender)).await.ok()?;
        answer.await.ok()
    }
}

async fn run(mut inbox: mpsc::Receiver<Request>, clock: Clock) {
    let opened = open_inotify().inspect_err(|error| {
        warn!("cannot watch the output of tasks, so its times are coarse: {error}; raise fs.inotify.max_user_instances");
    });
    let (events, inotify) = opened.ok().unzip();
    let mut watches = Watches::new(inotify, clock);
    let mut rested_at = Instant::now();
    loop {
        let (mut requests, due) = (Vec::new(), watches.next_due());
        tokio::select! {
            count = inbox.recv_many(&mut requests, QUEUE) => if count == 0 { return },
            () = event(events.as_ref(), rested_at - BURST) => rested_at = rested_at.max(Instant::now()) + PACE,
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
        }
        let pass = tokio::task::spawn_blocking(move || {
            watches.note_growth();
            for request in requests {
                match request {
                    Request::Watch(sandbox) => watches.add(&sandbox),
                    Request::Finish(sandbox, done) => {
                        watches.finish(&sandbox);
                        let _gone = done.send(());
                    }
                    Request::Settle(answer) => {
                        let _gone = answer.send(LineId::at(watches.tick()));
                    }
                }
            }
            watches
        });
        let Ok(returned) = pass.await else { return };
        watches = returned;
    }
}

/// Returns one handle to wait on, and one to use. Tokio has no safe way to wait for a descriptor, except as a pipe.
fn open_inotify() -> io::Result<(Receiver, OwnedFd)> {
    let inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
    Ok((Receiver::from_owned_fd_unchecked(inotify.try_clone()?)?, inotify))
}

/// Waits for new events. The caller must then read them all.
async fn event(events: Option<&Receiver>, earliest: Instant) {
    if Instant::now() < earliest {
        sleep_until(earliest).await;
    }
    match events {
        Some(events) if events.readable().await.is_ok() => {
            let _no_longer_ready = events.try_io(|| Err::<(), _>(ErrorKind::WouldBlock.into()));
        }
        _ => pending().await,
    }
}
