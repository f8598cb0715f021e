//! A driver that the program's threads share with two of its own: one for the server, and one for callbacks.
//!
//! Invariant: the lock is never held during a callback or any I/O, so callbacks may call the driver. A panic on either
//! thread aborts the driver and nothing else.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, thread};

use tokio::sync::Notify;

use crate::driver::{Driver, Role, Status};
use crate::endpoint::Endpoint;
use crate::link;

/// How long each of the last calls of a driver may take. Programs tend to exit as soon as `stop` or `join` has returned.
pub(crate) const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);
/// Callbacks run the program's own code, which expects the stack of a main thread.
const STACK_BYTES: usize = 8 << 20;

pub(crate) struct Shared<R: Role> {
    driver: Mutex<Driver<R>>,
    wakes_threads: Condvar,
    wakes_link: Notify,
}

impl<R: Role> Shared<R> {
    pub(crate) fn new(role: R) -> Arc<Self> {
        let driver = Mutex::new(Driver::new(role));
        Arc::new(Self { driver, wakes_threads: Condvar::new(), wakes_link: Notify::new() })
    }

    /// Starts the threads of a driver that has just been started. `deliver` is called whenever callbacks are due, and
    /// must call [`Self::run_callbacks`].
    pub(crate) fn spawn(
        self: &Arc<Self>,
        endpoint: Endpoint,
        deliver: impl Fn(&Self) + Send + 'static,
    ) -> io::Result<()> {
        let shared = Arc::clone(self);
        thread::Builder::new().name("mesos-link".into()).spawn(move || {
            shared.contain_panic(|| {
                match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                    Ok(runtime) => runtime.block_on(Box::pin(link::run(&shared, endpoint))),
                    Err(error) => shared.update(|it| it.fail(format!("cannot start: {error}"))),
                }
            });
            shared.contain_panic(|| shared.update(Driver::disconnected));
        })?;
        let shared = Arc::clone(self);
        thread::Builder::new().name("mesos-callbacks".into()).stack_size(STACK_BYTES).spawn(
            move || {
                while shared.wait(|it| it.has_callback() || !it.is_running()).has_callback() {
                    if shared.contain_panic(|| deliver(&shared)).is_none() {
                        // They would be due for ever.
                        shared.run_callbacks(|_| false);
                    }
                }
            },
        )?;
        Ok(())
    }

    /// Runs the callbacks that are due, one at a time. `run` returns whether the program has handled one.
    pub(crate) fn run_callbacks(&self, mut run: impl FnMut(&R::Callback) -> bool) {
        while let Some(callback) = self.update(Driver::next_callback) {
            let is_handled = self.contain_panic(|| run(&callback)).unwrap_or(false);
            self.update(|driver| driver.returned(callback, !is_handled));
        }
    }

    pub(crate) fn stop(&self, failover: bool) -> Status {
        let status = self.update(|driver| driver.stop(failover));
        self.flush();
        status
    }

    /// Blocks until the driver has been aborted or stopped, and its last callback has returned.
    pub(crate) fn join(&self) -> Status {
        drop(self.wait(Driver::is_silent));
        self.flush()
    }

    pub(crate) fn read<T>(&self, look: impl FnOnce(&Driver<R>) -> T) -> T {
        look(&self.lock())
    }

    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut Driver<R>) -> T) -> T {
        let result = change(&mut self.lock());
        self.wakes_threads.notify_all();
        self.wakes_link.notify_waiters();
        result
    }

    pub(crate) async fn until(&self, is_met: impl Fn(&Driver<R>) -> bool) {
        loop {
            let changed = self.wakes_link.notified();
            if self.read(&is_met) {
                return;
            }
            changed.await;
        }
    }

    fn wait(&self, is_met: impl Fn(&Driver<R>) -> bool) -> MutexGuard<'_, Driver<R>> {
        let mut driver = self.lock();
        while !is_met(&driver) {
            driver = self.wakes_threads.wait(driver).unwrap_or_else(PoisonError::into_inner);
        }
        driver
    }

    fn flush(&self) -> Status {
        let (mut driver, mut before) = (self.lock(), usize::MAX);
        while (1..before).contains(&driver.backlog()) {
            before = driver.backlog();
            let waited = self
                .wakes_threads
                .wait_timeout_while(driver, FLUSH_TIMEOUT, |it| it.backlog() >= before);
            driver = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        driver.status()
    }

    /// After a panic the driver is still good enough to be aborted.
    fn lock(&self) -> MutexGuard<'_, Driver<R>> {
        self.driver.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn contain_panic<T>(&self, work: impl FnOnce() -> T) -> Option<T> {
        let message = "libmesos has hit a bug; standard error has the details";
        let outcome = catch_unwind(AssertUnwindSafe(work));
        outcome.inspect_err(|_| self.update(|driver| driver.fail(message.into()))).ok()
    }
}
