//! The threads that handle requests.
//!
//! Parsing ten thousand definitions or rendering a page with thousands of rows keeps a thread busy for seconds. So this
//! happens on a separate runtime, whose threads have a lower priority. The threads of the main runtime only move bytes,
//! keep leases and links alive, and handle the requests that must always be answered promptly.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Runtime};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, error};

/// Extra threads beyond one per processor, so that quick requests do not wait for slow ones.
const SPARE_THREADS: usize = 6;
/// Niceness of the worker threads.
const NICE: i32 = 5;

static WORKERS: LazyLock<Option<Runtime>> = LazyLock::new(|| {
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    Builder::new_multi_thread()
        .worker_threads(processors + SPARE_THREADS)
        .thread_name("ekiden-request")
        .on_thread_start(stand_back)
        .enable_all()
        .build()
        .inspect_err(|error| error!("cannot start request threads, using the main ones: {error}"))
        .ok()
});

fn stand_back() {
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE) {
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
    match &*WORKERS {
        Some(workers) => AbortOnDropHandle::new(workers.spawn(work)).await.map_err(|error| {
            error!("a request handler did not finish: {error}");
            Panicked
        }),
        None => Ok(work.await),
    }
}
