//! Looks at all concerns every few seconds, beside the task that stores and sends, because the other leader may be slow.

use std::collections::BTreeMap;
use std::time::Duration;

use host::clock::Clock;
use marathon_core::Snapshot;
use observe_core::alerts::{Failures, PASS_MS, Sighting};
use observe_core::attention::{About, millis};
use tokio::sync::mpsc;
use tokio::time::MissedTickBehavior;
use wire::attention::Concern;

use super::metrics::Figures;
use crate::Observer;
use crate::attention::{Reader, location};
use crate::output::LastLines;

/// How many lines an alert keeps, which is enough for the end of a stack trace.
const LINES: usize = 20;
/// So many sandboxes are read in a pass. The others have their turn in the next ones.
const READS_IN_A_PASS: usize = 200;
/// A sandbox that has not answered in so many passes is gone.
const MAX_READS: u8 = 12;

/// Ends when nobody listens.
pub(super) async fn look(observer: Observer, seen: mpsc::Sender<(Sighting, Figures)>) {
    let mut passes = tokio::time::interval(Duration::from_millis(PASS_MS));
    passes.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut failures = Failures::since(Clock.wall());
    let mut evidence = Evidence { lines: LastLines::keeping(LINES), reads: BTreeMap::new() };
    loop {
        passes.tick().await;
        let Ok((snapshot, now)) = observer.state() else {
            passes.reset_after(Duration::from_millis(500));
            continue;
        };
        let of_mesos = async { observer.mesos.as_ref()?.ask(Reader::Script).await };
        let own = observer.diagnose(&snapshot, now, &About::Cluster, Reader::Script);
        let (mut concerns, of_mesos) = tokio::join!(own, of_mesos);
        evidence.add(&observer, &snapshot, &mut concerns).await;
        concerns.extend(observer.masters.iter().flat_map(|it| it.concerns()));
        concerns.extend(of_mesos.iter().flat_map(|it| it.iter().cloned()));
        let (wall, measured) =
            (snapshot.wall(now), observer.volume_use(&snapshot, Reader::Page).await);
        let figures = Figures::new(concerns.clone(), measured, millis(wall));
        let failures = failures.count(&snapshot, &concerns, wall);
        let mut sighting = Sighting { concerns, knows_agents: of_mesos.is_some(), failures };
        sighting.add_losses(&snapshot);
        if seen.send((sighting, figures)).await.is_err() {
            return;
        }
    }
}

/// Reads the last lines of each failed task once. The core keeps them from then on.
struct Evidence {
    lines: LastLines,
    /// How often each executor's sandbox has been asked.
    reads: BTreeMap<String, u8>,
}

impl Evidence {
    async fn add(&mut self, observer: &Observer, snapshot: &Snapshot, concerns: &mut [Concern]) {
        let before = std::mem::take(&mut self.reads);
        let mut unread = Vec::new();
        for concern in concerns {
            let Some(place) = location(snapshot, concern) else { continue };
            let reads = before.get(&place.executor).copied().unwrap_or(0);
            self.reads.insert(place.executor.clone(), reads);
            unread.extend((reads < MAX_READS).then_some((reads, (place, concern))));
        }
        unread.sort_by_key(|(reads, _)| *reads);
        let (places, concerns): (Vec<_>, Vec<_>) =
            unread.into_iter().take(READS_IN_A_PASS).map(|(_, it)| it).unzip();
        let outputs = self.lines.of(&observer.files, &places).await;
        for ((place, concern), output) in places.into_iter().zip(concerns).zip(outputs) {
            let reads = self.reads.entry(place.executor).or_default();
            *reads = if output.is_some() { MAX_READS } else { *reads + 1 };
            if let Some(task) = &mut concern.task {
                task.output = output;
            }
        }
    }
}
