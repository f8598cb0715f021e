//! The tokio task that owns the agent's state: it receives commands, writes the journal and then carries out effects.
//!
//! All records of a batch are journalled before any other effect of the batch begins. The driver contains no business
//! logic. If the disk is too full to journal a batch, the driver pauses and retries until there is space.

use std::sync::Arc;
use std::time::Duration;

use agent_core::{Agent, Command, Effect, Entry, Record, Snapshot};
use host::clock::Clock;
use runtime::{Pipeline, Released};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::effects::EffectRunner;
use super::journal::{self, Journal};
use super::volumes::NewFolders;
use super::volumes::descriptions::Described;
use super::work_dir::{self, WorkDir};

/// Pause between attempts to write to a full disk.
const RETRY: Duration = Duration::from_secs(1);

/// Why the driver stopped.
#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error(transparent)]
    Journal(#[from] journal::Error),
    #[error(transparent)]
    WorkDir(#[from] work_dir::Error),
}

impl Error {
    fn is_disk_full(&self) -> bool {
        match self {
            Self::Journal(error) => error.is_disk_full(),
            Self::WorkDir(error) => error.is_disk_full(),
        }
    }
}

/// The driver and the state that it owns.
pub(super) struct Driver {
    pub(super) pipeline: Pipeline<Agent>,
    pub(super) clock: Clock,
    pub(super) journal: Journal,
    pub(super) work_dir: WorkDir,
    pub(super) new_folders: NewFolders,
    pub(super) described: Described,
    pub(super) runner: EffectRunner,
    pub(super) commands: mpsc::Receiver<Command>,
    pub(super) publisher: watch::Sender<Arc<Snapshot>>,
    pub(super) stop: CancellationToken,
    /// Startup records that are not in the journal yet.
    pub(super) first_records: Vec<Record>,
    /// Whether there was disk space, as last reported to the core.
    pub(super) has_space: bool,
}

impl Driver {
    /// Runs until `stop` is cancelled.
    pub(super) async fn run(&mut self) -> Result<(), Error> {
        let records = std::mem::take(&mut self.first_records).into_iter().map(Effect::Journal);
        let mut records =
            self.pipeline.begin_with(records.chain(self.pipeline.core().start()).collect());
        self.describe_volumes().await;
        let clock = self.clock;
        // `write_records` returns false if the agent is stopped before the batch is journalled. The loop then ends,
        // because none of that batch's effects may begin.
        while self.write_records(&records).await? {
            self.pipeline.committed();
            self.compact_journal().await?;
            if let Some(Released { snapshot, effects }) = self.pipeline.release() {
                self.publisher.send_replace(Arc::new(snapshot));
                effects.into_iter().for_each(|effect| self.runner.release(effect));
            }
            let received = driver::receive(&mut self.pipeline, &mut self.commands, || clock.read());
            if self.stop.run_until_cancelled(received).await != Some(true) {
                break;
            }
            if let Some(command) = self.check_disk_space() {
                self.pipeline.push_front(command);
            }
            records = self.pipeline.apply_batch(|| clock.read());
        }
        Ok(())
    }

    /// Checks whether the disk has filled up or has regained space since the last check. If so, returns a command that
    /// informs the core. The core must handle that command before the rest of the batch.
    fn check_disk_space(&mut self) -> Option<Command> {
        let has_space = self.journal.has_space();
        if has_space == std::mem::replace(&mut self.has_space, has_space) {
            return None;
        }
        let disk = self.work_dir.path().display();
        if has_space {
            info!("there is disk space for `{disk}` again; accepting new tasks");
        } else {
            warn!(
                "the disk that holds `{disk}` is full; refusing new tasks, but existing tasks keep running"
            );
        }
        Some(Command::DiskChanged { is_full: !has_space })
    }

    /// Writes the records, waiting for disk space if necessary. Returns false if `stop` was cancelled first.
    async fn write_records(&mut self, records: &[Record]) -> Result<bool, Error> {
        let mut has_warned = false;
        loop {
            match self.write(records).await {
                Err(error) if error.is_disk_full() => {
                    if !std::mem::replace(&mut has_warned, true) {
                        warn!(
                            "the agent is paused until there is disk space; its containers keep running: {error}"
                        );
                    }
                }
                written => return written.map(|()| true),
            }
            tokio::select! {
                biased;
                () = self.stop.cancelled() => return Ok(false),
                () = tokio::time::sleep(RETRY) => {}
            }
        }
    }

    async fn write(&mut self, records: &[Record]) -> Result<(), Error> {
        for Record { entry } in records {
            if let Entry::Admitted { agent } = entry {
                self.work_dir.admit(agent.as_str())?;
            }
        }
        self.new_folders.create_for(records, self.work_dir.path()).await;
        self.journal.append(records).await?;
        if records
            .iter()
            .any(|Record { entry: it }| matches!(it, Entry::Converted(_) | Entry::Mounts { .. }))
        {
            self.describe_volumes().await;
        }
        Ok(())
    }

    async fn describe_volumes(&mut self) {
        let (state, mut described) =
            (self.pipeline.core().snapshot(), std::mem::take(&mut self.described));
        let update = move || {
            described.update(&state.holdings, &state.settings.work_dir);
            described
        };
        self.described = tokio::task::spawn_blocking(update).await.unwrap_or_default();
    }

    /// Compacts the journal if it has grown too large. If the disk is full, the journal is left unchanged.
    async fn compact_journal(&mut self) -> Result<(), Error> {
        if !self.journal.is_long() || !self.has_space {
            return Ok(());
        }
        match self.journal.rewrite(&self.pipeline.core().checkpoint()).await {
            Err(error) if error.is_disk_full() => {
                debug!("could not compact the journal: {error}");
                Ok(())
            }
            written => Ok(written?),
        }
    }
}
