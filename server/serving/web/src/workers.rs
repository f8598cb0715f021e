//! The threads that handle requests.
//!
//! Parsing ten thousand app definitions or rendering a page with thousands of rows keeps a thread busy for seconds.
//! Handlers therefore run on a separate runtime, whose worker threads have a lower priority. The main runtime's threads
//! are reserved for network I/O, for keeping leases and agent links alive, and for requests that must always be
//! answered promptly. Very large responses are written by a third runtime, whose sender threads have the lowest
//! priority.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Runtime};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, error};

/// Extra threads beyond one per processor, so that quick requests do not wait for slow ones.
const SPARE_THREADS: usize = 6;
/// Niceness of the worker threads.
const WORKER_NICE: i32 = 5;
/// Niceness of the sender threads. A higher value would starve them on a busy machine.
const SENDER_NICE: i32 = 10;

static WORKERS: LazyLock<Option<Runtime>> =
    LazyLock::new(|| start("ekiden-request", processors() + SPARE_THREADS, WORKER_NICE));
/// The runtime that sends large responses. It uses only half of the CPUs, regardless of the number of clients.
static SENDERS: LazyLock<Option<Runtime>> =
    LazyLock::new(|| start("ekiden-send", processors().div_ceil(2), SENDER_NICE));

fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

fn start(name: &'static str, threads: usize, nice: i32) -> Option<Runtime> {
    Builder::new_multi_thread()
        .worker_threads(threads)
        .thread_name(name)
        .on_thread_start(move || lower_priority(nice))
        .enable_all()
        .build()
        .inspect_err(|error| {
            error!(
                "cannot start the `{name}` threads, so the main threads are used instead: {error}"
            )
        })
        .ok()
}

fn lower_priority(nice: i32) {
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), nice) {
        debug!("could not lower the priority of a worker thread: {error}");
    }
}

/// A request handler has panicked.
#[derive(Debug)]
pub(super) struct Panicked;

/// Runs `work` on a worker thread. If the caller stops waiting, `work` is cancelled at its next await point.
pub(super) async fn run<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> Result<T, Panicked> {
    run_on(WORKERS.as_ref(), work).await
}

/// Like [`run`], on a sender thread.
pub(super) async fn send<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> Result<T, Panicked> {
    run_on(SENDERS.as_ref(), work).await
}

async fn run_on<T: Send + 'static>(
    runtime: Option<&Runtime>,
    work: impl Future<Output = T> + Send + 'static,
) -> Result<T, Panicked> {
    match runtime {
        Some(workers) => AbortOnDropHandle::new(workers.spawn(work)).await.map_err(|error| {
            error!("a request handler did not finish: {error}");
            Panicked
        }),
        None => Ok(work.await),
    }
}
