//! Looks again and again whether programs have written to their folders, and clears away what nothing needs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use agent_core::content::MOUNTS;
use content_store::folder::Folder;
use host::clock::Clock;
use host::trouble::Trouble;
use model::content::Digest;
use model::content::messages::{Seeded, Writes};
use model::{Timestamp, VolumeId};
use tokio::time::{Instant, timeout};
use tracing::warn;

use super::Content;
use super::adoption::Adoption;
use super::folders::{LEDGERS, entries};
use super::keeper::Event;
use super::launches::ROOTS;

/// The shortest pause between two looks.
const PAUSE: Duration = Duration::from_secs(3);
/// Looking may take one part in so many of a processor's time.
const SHARE: u32 = 100;
const SWEEP_EVERY: Duration = Duration::from_secs(60);
/// How long a root that is not held stays after its last use.
const CACHED_FOR: Duration = Duration::from_secs(3_600);

/// What one look has found.
#[derive(Default)]
pub(super) struct Findings {
    /// How many launches there had been when it began.
    pub(super) launches: u64,
    pub(super) volumes: Vec<Seeded>,
    pub(super) adoption: Adoption,
}

/// For each folder that was unwritten at the last look: when that began, and whether it was idle and all of it has been read.
type Unwritten = BTreeMap<PathBuf, (Timestamp, bool)>;

impl Content {
    pub(super) async fn watch(self: Arc<Self>) {
        let _none = tokio::fs::remove_dir_all(self.folder.join(super::offsite::TRANSIT)).await;
        let (mut unwritten, mut swept, mut trouble) =
            (Unwritten::new(), Instant::now(), Trouble::default());
        loop {
            let (began, mut findings) = (Instant::now(), Findings::default());
            if let Ok((adoption, look)) =
                self.blocking(move |it| Ok((it.review_slots(), it.look(&unwritten)))).await
            {
                (findings, unwritten) = (Findings { adoption, ..look.0 }, look.1);
            } else {
                unwritten = Unwritten::new();
            }
            let is_idle = findings.volumes.is_empty() && !self.has_slots();
            self.tell(Event::Found(findings));
            let pause = if is_idle {
                SWEEP_EVERY
            } else {
                PAUSE.max(began.elapsed() * SHARE).min(SWEEP_EVERY * 10)
            };
            if swept.elapsed() >= SWEEP_EVERY {
                match Box::pin(self.sweep()).await {
                    Err(error) if trouble.failed(&error) => {
                        warn!("could not sweep the content store: {error:#}")
                    }
                    Ok(()) | Err(_) => swept = Instant::now(),
                }
            }
            let _due = timeout(pause, self.stirred.notified()).await;
        }
    }

    /// The volumes that have writes at this moment.
    pub(super) fn written_volumes(&self) -> BTreeSet<VolumeId> {
        let written = self
            .look(&Unwritten::new())
            .0
            .volumes
            .into_iter()
            .filter(|volume| volume.state == Writes::Some);
        written.map(|volume| volume.id).collect()
    }

    fn look(&self, before: &Unwritten) -> (Findings, Unwritten) {
        let launches = self.launches.load(Ordering::SeqCst);
        let (state, mut after) = (self.state(), Unwritten::new());
        let mut judge = |folder: &Folder, is_idle: bool| {
            let (now, last) = (Clock.wall(), before.get(&folder.data));
            // Times can mislead, so a volume is read whole before Marathon may delete it.
            let reads_all = is_idle && last.is_some_and(|(_, is_sure)| !is_sure);
            let checked = if reads_all { Some(Timestamp::default()) } else { last.map(|it| it.0) };
            if folder.is_written(&self.store, checked).unwrap_or(true) {
                return Writes::Some;
            }
            let is_sure = is_idle && last.is_some();
            after.insert(folder.data.clone(), (now, is_sure));
            if is_sure { Writes::None } else { Writes::NoneSoFar }
        };
        // An empty volume may be about to get the data of a container.
        let (mut volumes, has_bequests) = (Vec::new(), self.has_bequests());
        for ((_, id), it) in &state.holdings.folders {
            let folder = self.volume(Path::new(&it.path(&state.settings.work_dir)));
            if folder.ledger.exists() || (it.is_of_instance() && !has_bequests) {
                volumes.push(Seeded {
                    id: id.clone(),
                    state: judge(&folder, !state.holdings.is_mounted(it)),
                });
            }
        }
        (Findings { launches, volumes, ..Findings::default() }, after)
    }

    async fn sweep(self: &Arc<Self>) -> anyhow::Result<()> {
        // Until then, a container that runs may not count as live.
        if !self.state().is_recovered() {
            return Ok(());
        }
        self.blocking(Self::sweep_store).await?;
        self.sweep_bequests().await
    }

    fn sweep_store(&self) -> std::io::Result<()> {
        // Listed first, since whatever appears later belongs to a launch or a volume that the state below may not have.
        let (mounts, ledgers) =
            (entries(&self.folder.join(MOUNTS)), entries(&self.folder.join(LEDGERS)));
        let (live, state) = (self.live_mounts(), self.state());
        mounts
            .iter()
            .filter(|it| live.binary_search(it).is_err())
            .try_for_each(fs::remove_dir_all)?;
        let volumes = BTreeSet::from_iter(state.holdings.folders.values().map(|it| it.name()));
        let is_known = |it: &Path| {
            it.file_name().and_then(|it| it.to_str()).is_some_and(|it| {
                volumes.contains(it.trim_suffix(".new").trim_suffix(".unfinished"))
            })
        };
        ledgers
            .iter()
            .filter(|it| !is_known(it))
            .try_for_each(|it| host::durable::remove_if_exists(it))?;
        let lists = live.iter().flat_map(|it| fs::read_to_string(it.join(ROOTS)));
        let in_use = lists.flat_map(|it| Vec::from_iter(it.lines().filter_map(Digest::from_hex)));
        self.store.sweep(&in_use.collect(), CACHED_FOR)
    }
}
