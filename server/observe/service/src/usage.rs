//! What containers really use, over the last hour, day and week.
//!
//! Every 15 seconds the leading master turns the agents' reports into one point for each container, app and agent, and
//! for the cluster. It thins these into longer steps. The other masters copy its blocks over the peer port, so every
//! master can draw the charts, and a failover loses none. Nothing goes through the raft log.

mod advice;
mod charts;
mod layout;
mod point;
mod recent;
mod sample;
mod sharing;
#[cfg(test)]
mod tests;
mod traffic;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use console_data::{UsePeriod, Used};
use host::trouble::Trouble;
use master_core::Snapshot;
use master_service::{MasterHandle, UseByLink};
use store::{Block, Blocks, BlocksError};
use tokio::sync::watch;
use tracing::{info, warn};

pub use self::advice::Asked;
pub use self::charts::Request;
use self::layout::Points;
pub use self::point::Key;
use self::point::Point;
use self::recent::Recent;
pub use self::traffic::{Meter, Traffic};

/// Tells one set of series from another.
#[derive(Clone, Copy)]
struct Kind {
    file: &'static str,
    /// Begins the queries between masters. Earlier versions answer one that they do not know with nothing.
    prefix: &'static [u8],
}

const USE: Kind = Kind { file: "use.sqlite", prefix: b"use 1\n" };
/// How much is read, or sent to another master, at a time.
const BATCH_BYTES: usize = 1 << 20;

/// The wall clock, in milliseconds since the Unix epoch.
type WallClock = Arc<dyn Fn() -> u64 + Send + Sync>;

/// This master's copy of the series; cheap to clone.
#[derive(Clone)]
pub struct Usage(Arc<Shared>);

struct Shared {
    kind: Kind,
    blocks: Blocks,
    max_bytes: u64,
    now_ms: WallClock,
    recent: Mutex<Recent>,
    /// Why the last points could not be stored.
    problem: Mutex<Option<String>>,
    /// The newest of the shortest steps among the blocks that were added last.
    added: watch::Sender<u64>,
}

impl std::fmt::Debug for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Usage").field(&self.0.blocks).finish()
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Usage {
    /// The series in `folder`, which may take `max_bytes`.
    pub fn new(folder: &Path, max_bytes: u64, now_ms: WallClock) -> Self {
        Self::of_kind(USE, folder, max_bytes, now_ms)
    }

    fn of_kind(kind: Kind, folder: &Path, max_bytes: u64, now_ms: WallClock) -> Self {
        let clock = Arc::clone(&now_ms);
        let blocks = Blocks::new(folder.join(kind.file), Arc::new(move || clock().cast_signed()));
        let (recent, problem, added) = Default::default();
        Self(Arc::new(Shared { kind, blocks, max_bytes, now_ms, recent, problem, added }))
    }

    /// Keeps the file within its bounds, on every master. Never returns.
    pub async fn keep(self) {
        let (mut trouble, mut outcome) = (Trouble::default(), self.recall().await);
        loop {
            if let Some(error) = outcome.err().filter(|error| trouble.failed(error)) {
                warn!("cannot read or prune the series of use: {error}");
            }
            tokio::time::sleep(Duration::from_millis(UsePeriod::Hour.step_ms())).await;
            outcome = self.prune().await;
        }
    }

    /// Records while `master` leads. Never returns.
    pub async fn record(self, master: MasterHandle) {
        let (mut trouble, step) = (Trouble::default(), UsePeriod::Hour.step_ms());
        loop {
            // Early in a step, but not at its edge, where a timer that is a little fast would miss it.
            tokio::time::sleep(Duration::from_millis(step + 200 - self.now_ms() % step)).await;
            let mut problem = None;
            if let Some((snapshot, reports)) = master.use_reports() {
                problem = self.sample(snapshot, reports).await.err().map(|it| it.to_string());
            }
            match &problem {
                Some(problem) if trouble.failed(problem) => warn!("not recording use: {problem}"),
                None if trouble.ended() => info!("recording use again"),
                Some(_) | None => {}
            }
            *locked(&self.0.problem) = problem;
        }
    }

    /// Stores what the agents report as the present step.
    pub async fn sample(
        &self,
        snapshot: Arc<Snapshot>,
        reports: UseByLink,
    ) -> Result<(), BlocksError> {
        let sampling = tokio::task::spawn_blocking(move || sample::points(&snapshot, &reports));
        self.advance(sampling.await.unwrap_or_default()).await
    }

    /// Changes whenever points have been added.
    pub fn additions(&self) -> watch::Receiver<u64> {
        self.0.added.subscribe()
    }

    /// The present use of one row of a list.
    pub fn used(&self, key: Key) -> Option<Used> {
        locked(&self.0.recent).used(key, self.slot(UsePeriod::Hour))
    }

    /// The present use of CPU, in thousandths.
    pub(crate) fn millicpus(&self, key: Key) -> Option<u64> {
        locked(&self.0.recent).latest(key, point::Metric::Cpus, self.slot(UsePeriod::Hour))
    }

    /// The step of the points that have arrived last.
    pub(crate) fn newest(&self) -> u64 {
        *self.0.added.borrow()
    }

    fn now_ms(&self) -> u64 {
        (self.0.now_ms)()
    }

    /// The number of the present step.
    fn slot(&self, tier: UsePeriod) -> u64 {
        self.now_ms() / tier.step_ms()
    }

    /// Stores the points of the present step.
    async fn advance(&self, points: Points) -> Result<(), BlocksError> {
        self.add(layout::encode(UsePeriod::Hour, self.slot(UsePeriod::Hour), points)).await?;
        self.thin(UsePeriod::Hour, UsePeriod::Day).await?;
        self.thin(UsePeriod::Day, UsePeriod::Week).await
    }

    async fn add(&self, blocks: Vec<Block>) -> Result<(), BlocksError> {
        self.remember(&blocks);
        let shortest =
            blocks.iter().filter(|(id, _)| layout::tier_of(*id) == Some(UsePeriod::Hour));
        let slot = shortest.map(|(id, _)| layout::slot_of(*id)).max();
        let added = self.0.blocks.add(blocks).await;
        self.0.added.send_modify(|newest| *newest = slot.unwrap_or(*newest));
        added
    }

    fn remember(&self, blocks: &[Block]) {
        for block in blocks.iter().filter(|(id, _)| layout::tier_of(*id) == Some(UsePeriod::Hour)) {
            let points = layout::decode(block);
            locked(&self.0.recent).add(layout::slot_of(block.0), points);
        }
    }

    /// Reads the last hour, so that a restart does not empty the curves in the lists.
    async fn recall(&self) -> Result<(), BlocksError> {
        let ids =
            layout::ids(UsePeriod::Hour, layout::kept(UsePeriod::Hour, self.slot(UsePeriod::Hour)));
        self.each_batch(ids, |blocks| self.remember(blocks)).await
    }

    async fn each_batch(
        &self,
        mut ids: std::ops::Range<i64>,
        mut take: impl FnMut(&[Block]),
    ) -> Result<(), BlocksError> {
        loop {
            let blocks = self.0.blocks.first(ids.clone(), BATCH_BYTES).await?;
            let Some((last, _)) = blocks.last() else { return Ok(()) };
            ids.start = last + 1;
            take(&blocks);
        }
    }

    /// The first and the last step of a tier that have points, up to the present one.
    async fn stored(&self, tier: UsePeriod, from: u64) -> Result<Option<(u64, u64)>, BlocksError> {
        let ends = self.0.blocks.ends(layout::ids(tier, from..self.slot(tier) + 1)).await?;
        Ok(ends.map(|(first, last)| (layout::slot_of(first), layout::slot_of(last))))
    }

    /// Makes the steps of `coarse` that have ended and are missing.
    async fn thin(&self, fine: UsePeriod, coarse: UsePeriod) -> Result<(), BlocksError> {
        let ratio = coarse.step_ms() / fine.step_ms();
        let mut next = self.stored(coarse, 0).await?.map_or(0, |(_, last)| last + 1);
        while let Some((first, _)) = self.stored(fine, next * ratio).await?
            && first / ratio < self.slot(coarse)
        {
            let (slot, mut points) = (first / ratio, Points::new());
            let ids = layout::ids(fine, slot * ratio..(slot + 1) * ratio);
            self.each_batch(ids, |blocks| {
                for (key, point) in blocks.iter().flat_map(layout::decode) {
                    points.entry(key).or_default().extend(&point);
                }
            })
            .await?;
            self.0.blocks.add(layout::encode(coarse, slot, points)).await?;
            next = slot + 1;
        }
        Ok(())
    }

    /// Removes what is too old. While the file is too large, the tier with the most steps loses its oldest.
    async fn prune(&self) -> Result<(), BlocksError> {
        locked(&self.0.recent).forget(self.slot(UsePeriod::Hour));
        for tier in UsePeriod::ALL {
            let kept = layout::kept(tier, self.slot(tier));
            self.0.blocks.remove(layout::ids(tier, 0..kept.start)).await?;
        }
        while self.0.blocks.size().await? > self.0.max_bytes {
            let mut spans = Vec::new();
            for tier in UsePeriod::ALL {
                let ends = self.0.blocks.ends(layout::ids(tier, layout::ALL_SLOTS)).await?;
                spans
                    .extend(ends.map(|(first, last)| (last - first, tier, layout::slot_of(first))));
            }
            let Some((_, tier, oldest)) = spans.into_iter().max_by_key(|it| it.0) else { break };
            self.0.blocks.remove(layout::ids(tier, oldest..oldest + 1)).await?;
        }
        Ok(())
    }

    /// The points of one key in each tier, by step, from the step of `since_ms` on. Steps that have not been thinned yet
    /// come from the tier before.
    async fn series(
        &self,
        key: Key,
        since_ms: u64,
    ) -> Result<[BTreeMap<u64, Point>; 3], BlocksError> {
        let mut series: [BTreeMap<u64, Point>; 3] = Default::default();
        for (at, tier) in UsePeriod::ALL.into_iter().enumerate() {
            let mut points = BTreeMap::<u64, Point>::new();
            if let Some(fine) = at.checked_sub(1) {
                let ratio = tier.step_ms() / UsePeriod::ALL[fine].step_ms();
                for (slot, point) in &series[fine] {
                    points.entry(slot / ratio).or_default().extend(point);
                }
            }
            let kept = layout::kept(tier, self.slot(tier));
            let first = (since_ms / tier.step_ms()).clamp(kept.start, kept.end);
            let (ids, stride) = layout::ids_of(key, tier, first..kept.end);
            for block in self.0.blocks.every(ids, stride).await? {
                points.extend(layout::find(&block, key).map(|it| (layout::slot_of(block.0), it)));
            }
            series[at] = points;
        }
        Ok(series)
    }
}
