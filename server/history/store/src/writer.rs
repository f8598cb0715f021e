//! The history database's single writer, and the handle that all other code uses.

use std::future::Future;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use sqlx::SqliteConnection;
use sqlx::sqlite::SqlitePool;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, MissedTickBehavior};
use tracing::{info, warn};

use crate::file::{self, FileError, Open};
use crate::insert::insert;
use crate::prune::{self, Step};
use crate::record::Record;

/// Maximum number of records in one transaction.
const BATCH: usize = 256;
/// Unless many records are waiting, they are collected for this long after each batch.
const PAUSE: Duration = Duration::from_millis(20);
/// Number of pruning steps between two batches.
const PRUNE_STEPS: usize = 4;
/// Delay before trying again to open the file.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The problem reported for records that arrive after the writer has ended.
const ENDED: &str = "the history writer has ended";
/// Starts a write transaction immediately, so that it never has to be upgraded from a read transaction.
const BEGIN: &str = "BEGIN IMMEDIATE";

/// Where history is kept, and how much of it.
#[derive(Clone)]
pub struct Settings {
    /// Path of the file.
    pub path: PathBuf,
    /// Records older than this are deleted.
    pub max_age: Duration,
    /// Maximum size of the content on disk; the oldest rows are deleted first.
    pub max_bytes: u64,
    /// How many records can wait for the writer; any more are skipped.
    pub queue: usize,
    /// How long a statement waits for a lock held by another connection.
    pub busy_timeout: Duration,
    /// How often the file is checked and pruned while nothing is recorded.
    pub maintenance_interval: Duration,
    /// The wall clock, in milliseconds since the Unix epoch.
    pub now_ms: Arc<dyn Fn() -> i64 + Send + Sync>,
}

impl Settings {
    /// The defaults for a file at `path`: 30 days, 256 MiB.
    pub fn new(path: impl Into<PathBuf>, now_ms: Arc<dyn Fn() -> i64 + Send + Sync>) -> Self {
        Self {
            path: path.into(),
            max_age: Duration::from_secs(30 * 24 * 60 * 60),
            max_bytes: 256 << 20,
            queue: 4_096,
            busy_timeout: Duration::from_secs(5),
            maintenance_interval: Duration::from_secs(5),
            now_ms,
        }
    }
}

impl std::fmt::Debug for Settings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Settings")
            .field("path", &self.path)
            .field("max_age", &self.max_age)
            .field("max_bytes", &self.max_bytes)
            .finish_non_exhaustive()
    }
}

/// Whether history is being recorded.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    /// Number of records that could not be stored since the process started.
    pub skipped: u64,
    /// Why records are being skipped, in one sentence; `None` while there is no problem.
    pub problem: Option<String>,
}

/// State shared by the writer and its handles.
#[derive(Debug)]
pub(crate) struct Shared {
    readers: watch::Sender<Option<SqlitePool>>,
    /// Set when a reader has found the file damaged.
    pub(crate) is_damaged: AtomicBool,
    /// The last time that the queue was empty after a batch was stored successfully. The initial value is the writer's
    /// creation time.
    pub(crate) stored_ms: AtomicI64,
    /// What `stored_ms` became with the last batch that had more than copies.
    pub(crate) own_stored_ms: AtomicI64,
    status: watch::Sender<Status>,
    /// Notified whenever the writer takes records from the queue, and once more when the writer stops.
    taken: Notify,
}

impl Shared {
    /// The read connections; `None` while the file is not open.
    pub(crate) fn readers(&self) -> Option<SqlitePool> {
        self.readers.borrow().clone()
    }

    /// Counts records that were skipped because of `problem`. Logs one warning, and no more until the problem has been
    /// resolved.
    fn skip(&self, records: usize, problem: &str) {
        self.status.send_modify(|status| {
            status.skipped += records as u64;
            if status.problem.is_none() {
                warn!("not recording history: {problem}");
                status.problem = Some(problem.to_owned());
            }
        });
    }

    fn clear_problem(&self) {
        self.status.send_if_modified(|status| {
            let had_problem = status.problem.take().is_some();
            if had_problem {
                info!(
                    "recording history again; {} records were skipped since the process started",
                    status.skipped
                );
            }
            had_problem
        });
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    Own,
    Copied,
}

/// Records and reads history; cheap to clone.
#[derive(Debug, Clone)]
pub struct History {
    queue: mpsc::Sender<(Origin, Record)>,
    pub(crate) shared: Arc<Shared>,
}

impl History {
    /// Hands a record to the writer and returns immediately. If the queue is full, the record is skipped and counted.
    pub fn record(&self, record: Record) {
        self.enqueue(Origin::Own, record);
    }

    /// Like [`Self::record`], for what another master has exported.
    pub fn record_copy(&self, record: Record) {
        self.enqueue(Origin::Copied, record);
    }

    fn enqueue(&self, origin: Origin, record: Record) {
        match self.queue.try_send((origin, record)) {
            Ok(()) => {}
            Err(mpsc::error::TrySendError::Full(_)) => {
                let capacity_limit = self.queue.max_capacity();
                self.shared
                    .skip(1, &format!("{capacity_limit} records are already waiting for the disk"));
            }
            Err(mpsc::error::TrySendError::Closed(_)) => self.shared.skip(1, ENDED),
        }
    }

    /// Waits until at least half of the queue is free. Call this before adding records that are not urgent.
    pub async fn wait_for_capacity(&self) {
        // Only observe the queue's free capacity, without reserving any slots. Reserved slots would be unavailable to
        // urgent records.
        let wanted = self.queue.max_capacity().div_ceil(2);
        loop {
            let taken = self.shared.taken.notified();
            if self.queue.capacity() >= wanted || self.queue.is_closed() {
                return;
            }
            taken.await;
        }
    }

    /// Waits until the file is open for reading, or the writer has ended. Callers should apply a time-out, because the
    /// file may stay unusable for a long time.
    pub async fn opened(&self) {
        let mut readers = self.shared.readers.subscribe();
        tokio::select! {
            // Never an error: `shared` keeps the sender alive.
            _ = readers.wait_for(Option::is_some) => {}
            () = self.queue.closed() => {}
        }
    }

    /// Counts records that were lost before they could be queued.
    pub fn missed(&self, records: u64) {
        if records > 0 {
            self.shared.status.send_modify(|status| status.skipped += records);
        }
    }

    /// Subscribes to changes of the [`Status`].
    pub fn status(&self) -> watch::Receiver<Status> {
        self.shared.status.subscribe()
    }
}

/// Stores records; owns the file.
#[derive(Debug)]
pub struct Writer {
    settings: Settings,
    queue: mpsc::Receiver<(Origin, Record)>,
    shared: Arc<Shared>,
    open: Option<Open>,
    next_attempt: Option<Instant>,
    /// Whether the last batch could not be stored. If so, the store keeps reporting a problem until a later batch
    /// succeeds.
    last_batch_failed: bool,
}

/// Creates the handle and the writer for one file. The file is not opened until [`Writer::run`] is called.
pub fn open(settings: Settings) -> (History, Writer) {
    let (sender, queue) = mpsc::channel(settings.queue.max(1));
    let now_ms = (settings.now_ms)();
    let shared = Arc::new(Shared {
        readers: watch::Sender::new(None),
        is_damaged: AtomicBool::new(false),
        stored_ms: AtomicI64::new(now_ms),
        own_stored_ms: AtomicI64::new(now_ms),
        status: watch::Sender::new(Status::default()),
        taken: Notify::new(),
    });
    let history = History { queue: sender, shared: Arc::clone(&shared) };
    (
        history,
        Writer {
            settings,
            queue,
            shared,
            open: None,
            next_attempt: None,
            last_batch_failed: false,
        },
    )
}

impl Writer {
    /// Stores records until `stop` resolves, then flushes the queue and closes the file.
    pub async fn run(mut self, stop: impl Future<Output = ()> + Send) {
        let mut stop = pin!(stop);
        let mut ticker = tokio::time::interval(self.settings.maintenance_interval);
        ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut batch = Vec::new();
        loop {
            tokio::select! {
                biased;
                () = &mut stop => break,
                taken = self.queue.recv_many(&mut batch, BATCH) => {
                    if taken == 0 {
                        break;
                    }
                    self.shared.taken.notify_waiters();
                    self.store(&mut batch).await;
                    if self.queue.len() < BATCH.min(self.settings.queue / 2) {
                        tokio::time::sleep(PAUSE).await;
                    }
                }
                _ = ticker.tick() => self.maintain().await,
            }
        }
        self.queue.close();
        self.shared.taken.notify_waiters();
        while self.queue.recv_many(&mut batch, BATCH).await > 0 {
            self.store(&mut batch).await;
        }
        self.close().await;
    }

    /// Stores a batch in one transaction, or skips it.
    async fn store(&mut self, taken: &mut Vec<(Origin, Record)>) {
        let (origins, batch): (Vec<_>, Vec<_>) = taken.drain(..).unzip();
        let caught_up_ms = self.queue.is_empty().then(|| (self.settings.now_ms)());
        let mut outcome = self.try_store(&batch).await;
        if outcome.as_ref().is_err_and(is_damage) {
            // The damaged file was set aside, so retry the batch with a new file.
            outcome = self.try_store(&batch).await;
        }
        match outcome {
            Ok(()) => {
                // `stored_ms` must change with every batch, because an export takes an unchanged value to mean that
                // there are no new records.
                let before = self.shared.stored_ms.load(Ordering::Relaxed);
                let stored_ms = caught_up_ms.filter(|ms| *ms != before).unwrap_or(before + 1);
                if origins.contains(&Origin::Own) {
                    self.shared.own_stored_ms.store(stored_ms, Ordering::Relaxed);
                }
                self.shared.stored_ms.store(stored_ms, Ordering::Release);
                self.last_batch_failed = false;
                self.shared.clear_problem();
                self.prune().await;
            }
            Err(error) => {
                self.last_batch_failed = true;
                self.shared.skip(batch.len(), &error.to_string());
            }
        }
    }

    async fn try_store(&mut self, batch: &[Record]) -> Result<(), FileError> {
        let open = self.opened().await?;
        let written = write(&mut open.writer, batch).await;
        self.check(written).await
    }

    /// Closes the file after an error, and sets it aside if it is damaged.
    async fn check<T>(&mut self, outcome: Result<T, sqlx::Error>) -> Result<T, FileError> {
        let error = match outcome {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        self.close().await;
        if file::is_damage(&error) {
            let now = (self.settings.now_ms)();
            file::set_aside(&self.settings.path, now, &error.to_string()).await?;
        }
        Err(error.into())
    }

    /// Returns the open database. If the database file has been deleted or found to be damaged, creates a new database.
    async fn opened(&mut self) -> Result<&mut Open, FileError> {
        let (path, now) = (self.settings.path.clone(), (self.settings.now_ms)());
        if let Some(open) = &self.open {
            let is_damaged = self.shared.is_damaged.swap(false, Ordering::Relaxed);
            if is_damaged {
                self.close().await;
                file::set_aside(&path, now, "a query found it damaged").await?;
            } else if !open.is_still_at(&path).await {
                warn!("the history file {} was deleted; creating a new one", path.display());
                self.close().await;
            }
        }
        let open = match self.open.take() {
            Some(open) => open,
            None => {
                let open =
                    file::open(&path, &file::HISTORY, self.settings.busy_timeout, now).await?;
                self.shared.readers.send_replace(Some(open.readers.clone()));
                open
            }
        };
        Ok(self.open.insert(open))
    }

    /// Opens the file if necessary, and prunes it. Runs periodically, even while nothing is recorded.
    async fn maintain(&mut self) {
        if self.open.is_none() && self.next_attempt.is_some_and(|at| Instant::now() < at) {
            return;
        }
        match self.opened().await {
            Ok(_) => {
                if !self.last_batch_failed {
                    self.shared.clear_problem();
                }
                self.prune().await;
            }
            Err(error) => {
                self.next_attempt = Some(Instant::now() + RETRY_DELAY);
                self.shared.skip(0, &error.to_string());
            }
        }
    }

    /// Runs a few steps of pruning. Any remaining work is done after the next batch has been stored.
    async fn prune(&mut self) {
        let Some(open) = &mut self.open else { return };
        let max_age = i64::try_from(self.settings.max_age.as_millis()).unwrap_or(i64::MAX);
        let oldest_ms = (self.settings.now_ms)().saturating_sub(max_age);
        let max_bytes = i64::try_from(self.settings.max_bytes).unwrap_or(i64::MAX);
        for _ in 0..PRUNE_STEPS {
            let step = prune::step(&mut open.writer, oldest_ms, max_bytes).await;
            match step {
                Ok(Step::Again) => {}
                Ok(Step::Done) => return,
                Err(error) => {
                    warn!(%error, "could not prune the history: {error}");
                    // This closes the file; the next batch opens it again.
                    let _ = self.check::<()>(Err(error)).await;
                    return;
                }
            }
        }
    }

    async fn close(&mut self) {
        self.shared.readers.send_replace(None);
        if let Some(open) = self.open.take() {
            open.close().await;
        }
    }
}

/// Stores a batch in one transaction. After an error, the connection must be closed, which rolls the transaction back.
async fn write(connection: &mut SqliteConnection, batch: &[Record]) -> Result<(), sqlx::Error> {
    sqlx::query(BEGIN).execute(&mut *connection).await?;
    insert(&mut *connection, batch).await?;
    sqlx::query("COMMIT").execute(&mut *connection).await?;
    Ok(())
}

fn is_damage(error: &FileError) -> bool {
    matches!(error, FileError::Sql(error) if file::is_damage(error))
}
