//! Runs the core's errands: snapshots of volumes, moves and restores. restic does the copying between machines.
//!
//! Each volume has a workshop, `volumes/workshops/NAME` on its own disk, with what these need on the way.

mod filling;
mod fingerprint;
mod gateway;
mod guarding;
mod host_paths;
mod mirror;
mod of_content;
mod overflow;
mod reading;
mod repositories;
mod restic;
mod streams;
mod taking;
mod unchanged;
mod workshop;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use agent_core::errand::{Errand, ErrandId, Inspect, News};
use agent_core::holdings::Folder;
use agent_core::{Agent, Command, Snapshot};
use anyhow::Context as _;
use containerizer::Warden;
use model::copying::{Findings, Fitness, Order, Outcome, Place};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, info, warn};

pub(crate) use self::guarding::Guards;
pub(crate) use self::repositories::Repositories;
pub use self::restic::{Offsite, SnapshotConfig};
use self::restic::{Restic, Run};
use self::workshop::Workshop;
pub(crate) use self::workshop::Workshops;
use crate::room::{Disks, check_room};
use crate::{AgentConfig, until_stopped};

/// How many snapshots are taken, thinned, listed or checked at a time. Moves and restores do not wait, since somebody waits for them.
const MAX_BACKGROUND: usize = 2;

/// The errands of one agent.
pub(crate) struct Copier {
    config: SnapshotConfig,
    warden: Arc<Warden>,
    disks: Disks,
    /// Whether the log has said that volumes cannot be copied.
    has_warned: AtomicBool,
    pub(crate) guards: Guards,
    pub(crate) repositories: Arc<Repositories>,
    pub(crate) workshops: Arc<Workshops>,
    /// `host:port` of this agent.
    pub(crate) address: String,
    inbox: mpsc::Sender<Command>,
    background: Semaphore,
    /// One container may have two volumes, and the end of one pause would end the other too.
    pausing: tokio::sync::Mutex<()>,
    running: Mutex<BTreeMap<ErrandId, CancellationToken>>,
    tracker: TaskTracker,
    stop: CancellationToken,
}

/// An errand that is under way. It looks at `cancel` itself, so that nothing is still at work once it has ended.
struct Work<'a> {
    copier: &'a Copier,
    errand: &'a Errand,
    workshops: Vec<Workshop>,
    cancel: CancellationToken,
}

impl Copier {
    /// Resumes what an earlier process has left paused, and starts the work that goes on in the background.
    pub(crate) fn start(
        config: &AgentConfig,
        core: &Agent,
        (snapshots, disks): (watch::Receiver<Arc<Snapshot>>, Disks),
        inbox: mpsc::Sender<Command>,
        (tracker, stop): (TaskTracker, CancellationToken),
    ) -> Arc<Self> {
        let (work_dir, leased) = (core.snapshot().settings.work_dir.clone(), core.leased_folders());
        let leased: Vec<_> = leased.iter().map(Folder::name).collect();
        let warden = Arc::new(Warden::open(Path::new(&work_dir).join("meta/warden"), &leased));
        let (guards, guarding) = Guards::new(Arc::clone(&warden), inbox.clone());
        let (repositories, workshops) =
            (Arc::new(Repositories::open(disks.clone())), Workshops::new(work_dir));
        tracker.spawn(until_stopped(guarding, stop.clone()));
        tracker.spawn(until_stopped(
            Arc::clone(&workshops).keep_tidy(snapshots.clone(), disks.clone()),
            stop.clone(),
        ));
        let copier = Arc::new(Self {
            config: config.snapshots.clone(),
            address: host::address::authority(&config.advertised_ip.to_string(), config.port),
            warden,
            disks,
            has_warned: AtomicBool::new(false),
            guards,
            repositories,
            workshops,
            inbox,
            background: Semaphore::new(MAX_BACKGROUND),
            pausing: tokio::sync::Mutex::default(),
            running: Mutex::default(),
            tracker: tracker.clone(),
            stop: stop.clone(),
        });
        tracker.spawn(until_stopped(Box::pin(Arc::clone(&copier).guard_room(snapshots)), stop));
        copier
    }

    /// Starts an errand, and reports its end.
    pub(crate) fn run(self: &Arc<Self>, errand: Arc<Errand>) {
        let (copier, cancel) = (Arc::clone(self), self.stop.child_token());
        self.running().insert(errand.id, cancel.clone());
        self.tracker.spawn(async move {
            let workshops = copier.workshops.enter(&errand).await;
            let mut work = Work { copier: &copier, errand: &errand, workshops, cancel };
            let outcome = Box::pin(work.carry_out()).await.map_err(|error| format!("{error:#}"));
            match &outcome {
                Err(_) if work.cancel.is_cancelled() => info!("job {} is cancelled", errand.job.id),
                Err(problem) => warn!("job {} has failed: {problem}", errand.job.id),
                Ok(Outcome::Fingerprints(_)) => debug!("job {} is done", errand.job.id),
                Ok(_) => info!("job {} is done", errand.job.id),
            }
            copier.running().remove(&errand.id);
            // The next process does the job again.
            if !copier.stop.is_cancelled() {
                work.tell(News::Ended(outcome)).await;
            }
        });
    }

    /// Carries out an inspection, and reports its findings.
    pub(crate) fn inspect(self: &Arc<Self>, order: Inspect) {
        let copier = Arc::clone(self);
        self.tracker.spawn_blocking(move || {
            let mut volumes =
                crate::volumes::descriptions::inspect(&order, &copier.workshops.work_dir);
            for (volume, (folder, _)) in volumes.iter_mut().zip(&order.volumes) {
                let pressure = copier.disks.pressure.borrow();
                (volume.used_bytes, volume.is_paused) =
                    (pressure.used.get(folder).copied(), pressure.paused.contains(folder));
            }
            let findings = Findings {
                id: order.inspection.id,
                volumes,
                has_streams: true,
                fitness: Some(copier.fitness(!order.volumes.is_empty())),
                repositories: copier.repositories.names(),
                place: Place::Agent(copier.address.clone()),
            };
            let _stopping =
                copier.inbox.blocking_send(Command::Inspected(order.framework, findings));
        });
    }

    fn fitness(&self, has_volumes: bool) -> Fitness {
        let obstacle = if rustix::process::geteuid().is_root() {
            self.config.check().err().map(|it| it.to_string())
        } else {
            Some(
                "the agent may not pause its tasks and read all their files; run it as root"
                    .to_owned(),
            )
        };
        if let Some(obstacle) = obstacle.as_ref().filter(|_| has_volumes)
            && !self.has_warned.swap(true, Ordering::Relaxed)
        {
            warn!("the volumes of this agent get no automatic snapshots: {obstacle}");
        }
        let room = self.disks.of(&self.disks.work_dir).map(|it| it.room()).unwrap_or_default();
        Fitness { obstacle, room }
    }

    pub(crate) fn cancel(&self, id: ErrandId) {
        self.running().get(&id).into_iter().for_each(CancellationToken::cancel);
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<ErrandId, CancellationToken>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'a> Work<'a> {
    async fn carry_out(&mut self) -> anyhow::Result<Outcome> {
        let (copier, job) = (self.copier, &self.errand.job);
        let _turn = match job.order {
            Order::Take { .. } | Order::Thin { .. } | Order::Check { .. } | Order::List { .. } => {
                Some(
                    self.cancel
                        .run_until_cancelled(copier.background.acquire())
                        .await
                        .context("cancelled")??,
                )
            }
            _ => None,
        };
        if matches!(job.order, Order::Take { .. } | Order::Fingerprint) {
            // The masters pace automatic snapshots by the time from here on.
            self.tell(News::Progress(0)).await;
        }
        if !matches!(job.order, Order::Fill { .. } | Order::Import) {
            self.open_host_paths().await?;
        }
        let repositories = Arc::clone(&copier.repositories);
        let (name, token) = (job.repository.clone(), job.keys.token.clone());
        match &job.order {
            Order::Hold => {
                let at = self.workshops.first().map(Workshop::repository);
                let bytes = job.automatic_bytes;
                blocking(move || repositories.hold(&name, &token, at.as_deref(), bytes)).await?;
                return Ok(Outcome::Held(Place::Agent(copier.address.clone())));
            }
            Order::Discard => {
                let known = job.known_parts.clone();
                blocking(move || repositories.discard(&name, &token, known.as_deref())).await?;
            }
            Order::Take { to, snapshot, max_pause_seconds, next_in_seconds, tags, .. } => {
                let tags = reading::options(*snapshot, tags);
                return self.take(to, &tags, *max_pause_seconds, *next_in_seconds).await;
            }
            Order::Fingerprint => return self.fingerprints().await,
            Order::Thin { at, forget, .. } => self.thin(at, forget).await?,
            Order::List { at, parts } => return Ok(self.list(at, *parts).await),
            Order::Check { at, slice } => self.check(at, *slice).await?,
            Order::Send { to, after } => return self.send(to, after.as_deref()).await,
            Order::Fill { from, is_final } => self.fill(from, *is_final).await?,
            Order::Import => self.import().await?,
            Order::Export { max_pause_seconds } => self.export(*max_pause_seconds).await?,
            Order::AwaitIdle => anyhow::bail!("only the core knows whether a volume is idle"),
        }
        Ok(Outcome::Done)
    }

    /// Has the errand read the paths of the machine in place of the volumes' own folders.
    async fn open_host_paths(&mut self) -> anyhow::Result<()> {
        for workshop in &mut self.workshops {
            let Some(path) = workshop.host_path.as_ref().map(|it| it.path.clone()) else {
                continue;
            };
            let work_dir = PathBuf::from(&self.copier.workshops.work_dir);
            workshop.volume = blocking(move || host_paths::source(&path, &work_dir)).await?;
        }
        Ok(())
    }

    /// Opens the job's repository in one place.
    async fn restic(&self, place: &Place) -> anyhow::Result<Restic<'a>> {
        let cache = self.workshops.first().map(Workshop::cache);
        let Copier { config, warden, .. } = self.copier;
        Restic::open(
            Run { config, warden, job: &self.errand.job, cache, cancel: self.cancel.clone() },
            place,
        )
        .await
    }

    async fn tell(&self, news: News) {
        let _stopping = self.copier.inbox.send(Command::ErrandNews(self.errand.id, news)).await;
    }

    /// Returns what reports the progress of step `at` of `steps`, given its share that is done.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the cast saturates"
    )]
    fn progress(&self, at: usize, steps: usize) -> impl Fn(f64) + Send + Sync + use<'a> {
        let (inbox, id) = (&self.copier.inbox, self.errand.id);
        move |share| {
            let percent = (100.0 * (at as f64 + share.clamp(0.0, 1.0)) / steps as f64) as u8;
            let _busy = inbox.try_send(Command::ErrandNews(id, News::Progress(percent)));
        }
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    tokio::task::spawn_blocking(work).await?
}

fn remove_all(folder: PathBuf) -> anyhow::Result<()> {
    match std::fs::remove_dir_all(&folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("could not delete `{}`", folder.display()))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}
