//! The process of one master: its runtime, its clocks and its disk.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use coordination::{Clients, Config, Execution, Node, StartError, Stepped};
use futures_util::FutureExt as _;
use model::Instant;
use tokio::io::{DuplexStream, duplex};
use tokio::runtime::{Builder, RngSeed, Runtime};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use zookeeper_core::sessions::{self, Settings};

use super::Host;
use super::network::Port;

/// How many bytes a client connection buffers in each direction.
const SOCKET_BYTES: usize = 4 << 10;

#[derive(Debug)]
pub(super) struct Process {
    phase: Phase,
    /// The ZooKeeper server. It starts on the first connection, so that it does not slow down runs without clients.
    clients: Option<Arc<Clients>>,
    runtime: Runtime,
    port: Arc<Port>,
    /// The boot-time clock in nanoseconds.
    boot_clock: Arc<AtomicU64>,
    /// The process has been run up to this reading of the boot-time clock. The runtime's own clock lags behind, and
    /// must still be advanced by the time that has passed since this reading.
    ran_until: Instant,
    asleep_until: Instant,
    disk: Arc<Notify>,
}

#[derive(Debug)]
enum Phase {
    Starting(Task<Result<Node, StartError>>),
    Running(Node),
    Refused(String),
    Stopping(Task<()>),
    Exited,
}

/// An async task in a simulated process. The simulation collects its result between ticks.
#[derive(Debug)]
pub(crate) struct Task<T>(JoinHandle<T>);

impl<T> Task<T> {
    /// Whether the task has finished or its process has died.
    pub(crate) fn is_over(&self) -> bool {
        self.0.is_finished()
    }

    /// Takes the task's result, if there is one. If the task has finished, it must not be used again after this call.
    pub(crate) fn take(&mut self) -> Option<T> {
        match self.is_over().then(|| (&mut self.0).now_or_never())?? {
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            result => result.ok(),
        }
    }
}

impl Process {
    pub(super) fn start(host: &Host, port: Arc<Port>, seed: u64) -> Self {
        let mut builder = Builder::new_current_thread();
        builder.enable_time().start_paused(true).rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()));
        builder.unhandled_panic(tokio::runtime::UnhandledPanic::ShutdownRuntime);
        let runtime = builder.build().expect("a runtime without I/O always starts");
        let (boot_clock, disk) =
            (Arc::new(AtomicU64::new(host.clock.as_nanos())), Arc::new(Notify::new()));
        let (clock, disk_signal) = (Arc::clone(&boot_clock), Arc::clone(&disk));
        let config = Config {
            network: Some(Arc::clone(&port) as _),
            boot_clock: Arc::new(move || Instant::from_nanos(clock.load(Ordering::Relaxed))),
            execution: Execution::Stepped(Stepped {
                seed,
                disk_step: Arc::new(move || Arc::clone(&disk_signal).notified_owned().boxed()),
            }),
            ..host.config.clone()
        };
        let phase = Phase::Starting(Task(runtime.spawn(Node::start(config))));
        Self {
            phase,
            clients: None,
            runtime,
            port,
            boot_clock,
            ran_until: host.clock,
            asleep_until: Instant::ZERO,
            disk,
        }
    }

    /// Sets the process's boot-time clock to `clock`. If `may_run` is true, also runs the process up to that time.
    pub(super) fn advance(
        &mut self,
        now: Instant,
        clock: Instant,
        may_run: bool,
        disk_works: bool,
    ) {
        self.boot_clock.store(clock.as_nanos(), Ordering::Relaxed);
        if now < self.asleep_until {
            self.ran_until = clock;
        }
        // Tokio's timers count whole milliseconds.
        let due = Duration::from_millis(clock.as_millis() - self.ran_until.as_millis());
        if !may_run || due.is_zero() {
            return;
        }
        self.ran_until = clock;
        if disk_works {
            self.disk.notify_waiters();
        }
        self.runtime.block_on(async {
            // Tokio auto-advances a paused clock only when all tasks are idle, so this sleep returns only after every
            // task has run until it blocks.
            let last = Duration::from_millis(1);
            tokio::time::advance(due - last).await;
            tokio::time::sleep(last).await;
        });
        self.phase = match &mut self.phase {
            Phase::Starting(task) => match task.take() {
                Some(Ok(node)) => Phase::Running(node),
                Some(Err(error)) => Phase::Refused(format!("{error} ({error:?})")),
                None => return,
            },
            Phase::Stopping(task) if task.is_over() => Phase::Exited,
            _ => return,
        };
    }

    /// Suspends the simulated machine, which stops the clock of the process's async runtime. In contrast, that clock
    /// keeps running if only the process is paused.
    pub(super) fn sleep(&mut self, until: Instant) {
        self.asleep_until = until;
    }

    pub(super) fn stop(&mut self) {
        if let Phase::Running(node) = std::mem::replace(&mut self.phase, Phase::Exited) {
            self.phase = Phase::Stopping(self.spawn(node.shutdown()));
        }
    }

    pub(super) fn has_exited(&self) -> bool {
        matches!(self.phase, Phase::Exited)
    }

    pub(super) fn node(&self) -> Option<&Node> {
        if let Phase::Running(node) = &self.phase { Some(node) } else { None }
    }

    pub(super) fn failure(&self) -> Option<String> {
        if let Phase::Refused(reason) = &self.phase {
            Some(reason.clone())
        } else {
            self.node()?.failure()
        }
    }

    pub(super) fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Task<T> {
        Task(self.runtime.spawn(work))
    }

    pub(super) fn connect(&mut self) -> Option<DuplexStream> {
        let Phase::Running(node) = &self.phase else { return None };
        let clients = Arc::clone(self.clients.get_or_insert_with(|| {
            let clients = node.clients(Settings::default(), sessions::Host::default);
            self.runtime.spawn(Arc::clone(&clients).run());
            clients
        }));
        let (client_end, server_end) = duplex(SOCKET_BYTES);
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        self.runtime.spawn(async move { clients.serve(server_end, address).await });
        Some(client_end)
    }

    pub(super) fn endpoint(&self) -> (&Runtime, &Port) {
        (&self.runtime, &self.port)
    }
}
