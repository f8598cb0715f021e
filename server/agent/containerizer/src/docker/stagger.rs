//! Staggers the calls that stop containers, to avoid a deadlock in Docker 20.10 and earlier.
//!
//! When two containers leave the same network at the same moment, these engines can take two locks in opposite order.
//! The engine then cannot start or stop any container until it is restarted. Debian 12 ships such an engine.
//!
//! Source: moby/moby: libnetwork/store.go (`processEndpointDelete`), libnetwork/network.go (`getSvcRecords`).

use std::pin::pin;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::timeout;

use super::Docker;
use super::version::ApiVersion;
use crate::Error;

/// The API version of Docker 23.0, which fixed the deadlock.
const FIRST_SAFE: ApiVersion = ApiVersion(1, 42);

/// The longest time that one call to the engine may delay the next call. Without this limit, a container that ignores
/// SIGTERM would delay the stopping of all other containers by its whole grace period.
const HEAD_START: Duration = Duration::from_millis(250);

/// Starts calls in order. Each call starts when the previous one has finished or has run for [`HEAD_START`].
#[derive(Debug, Default)]
pub(super) struct Stagger(Mutex<()>);

impl Stagger {
    /// Runs `call`. If an engine with this API version can deadlock on simultaneous calls, `call` first waits for its
    /// turn. Otherwise it runs at once.
    async fn run<T>(&self, engine: ApiVersion, call: impl Future<Output = T>) -> T {
        if engine >= FIRST_SAFE {
            return call.await;
        }
        let mut call = pin!(call);
        let turn = self.0.lock().await;
        if let Ok(result) = timeout(HEAD_START, &mut call).await {
            return result;
        }
        drop(turn);
        call.await
    }
}

impl Docker {
    /// Like [`Self::call`], but for a call that stops a container. Such a call may first have to wait behind other stop
    /// calls. That wait does not count towards the time limit.
    pub(super) async fn staggered_call<F>(
        &self,
        operation: &str,
        limit: Duration,
        call: impl FnOnce(bollard::Docker) -> F,
    ) -> Result<(), Error>
    where
        F: Future<Output = Result<(), bollard::errors::Error>>,
    {
        let engine = self.api(operation, self.config.call_timeout).await?;
        self.stagger.run(engine, self.call(operation, limit, call)).await
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    /// Submits calls with these durations all at once, and returns when each one started. Times are in milliseconds.
    async fn start_times(engine: ApiVersion, durations: &[u64]) -> Vec<u128> {
        let (stagger, submitted) = (Stagger::default(), Instant::now());
        let calls = durations.iter().map(|&duration| {
            stagger.run(engine, async move {
                let started = submitted.elapsed().as_millis();
                sleep(Duration::from_millis(duration)).await;
                started
            })
        });
        join_all(calls).await
    }

    #[tokio::test(start_paused = true)]
    async fn quick_stops_do_not_overlap_on_docker_20_10() {
        assert_eq!(start_times(ApiVersion(1, 41), &[100, 40, 100]).await, [0, 100, 140]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_stop_delays_the_next_one_only_briefly() {
        assert_eq!(start_times(ApiVersion(1, 41), &[60_000, 60_000, 10]).await, [0, 250, 500]);
    }

    #[tokio::test(start_paused = true)]
    async fn stops_run_concurrently_from_docker_23_on() {
        assert_eq!(start_times(ApiVersion(1, 42), &[100, 60_000, 100]).await, [0, 0, 0]);
    }
}
