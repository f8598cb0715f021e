//! Runs a driver on its own thread.
//!
//! A single command, such as a change to 20,000 apps, may take seconds. On a tokio worker thread it would delay
//! requests, pings and timers, and two such commands would stall a machine with two CPUs.

use std::panic::resume_unwind;

use tokio::runtime::Handle as Runtime;
use tokio::task::{JoinHandle, spawn_blocking};

use super::*;

/// A running driver. Dropping it stops the driver.
#[derive(Debug)]
pub struct Running {
    driver: JoinHandle<Ended>,
    stop: CancellationToken,
}

/// Calls [`run`] on another thread, until `stop` is cancelled or the driver ends.
pub fn start<C: Core>(
    recovered: (C, Vec<C::Effect>),
    inbox: Inbox<C>,
    handlers: impl EffectHandlers<Effect = C::Effect>,
    journal: impl Journal,
    clock: impl Fn() -> Now + Send + Sync + 'static,
    stop: &CancellationToken,
) -> Running {
    let stop = stop.child_token();
    let (runtime, stopped) = (Runtime::current(), stop.clone());
    let driver = spawn_blocking(move || {
        runtime.block_on(run(recovered, inbox, handlers, journal, clock, stopped))
    });
    Running { driver, stop }
}

impl Running {
    /// Waits until the driver has ended and returns the reason.
    pub async fn ended(&mut self) -> Ended {
        match (&mut self.driver).await {
            Ok(ended) => ended,
            Err(error) => match error.try_into_panic() {
                Ok(panic) => resume_unwind(panic),
                // The task was cancelled, because the runtime is shutting down.
                Err(_) => Ended::Stopped,
            },
        }
    }

    /// Stops the driver and waits for it to end. Once this returns, the driver releases no more effects.
    pub async fn stop(mut self) {
        self.stop.cancel();
        if !self.driver.is_finished() {
            self.ended().await;
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}
