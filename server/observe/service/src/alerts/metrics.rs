//! What watching adds to Marathon's metrics: concerns, alerts, receivers, volumes and jobs.

use std::collections::BTreeMap;
use std::sync::Arc;

use marathon_core::Snapshot;
use marathon_service::MoreMetrics;
use model::Timestamp;
use observe_core::attention::volume_use::VolumeUse;
use observe_core::attention::{join, kind_of, millis};
use web::operator::prometheus::Exposition;
use web::operator::prometheus::Kind::Gauge;
use wire::attention::{Concern, Severity};
use wire::volumes::Activity;

use super::{Board, Published};

/// What the latest pass has seen.
#[derive(Debug, Default)]
pub(super) struct Figures {
    seen_ms: Option<u64>,
    concerns: BTreeMap<(Severity, String), usize>,
    measured: VolumeUse,
}

impl Figures {
    pub(super) fn new(all: Vec<Concern>, measured: VolumeUse, now_ms: u64) -> Self {
        let mut concerns = BTreeMap::new();
        for concern in join::joined(all, now_ms) {
            *concerns.entry((concern.severity, kind_of(&concern.cause))).or_default() += 1;
        }
        Self { seen_ms: Some(now_ms), concerns, measured }
    }
}

impl Board {
    /// For Marathon's configuration.
    pub fn metrics(&self) -> MoreMetrics {
        let board = self.clone();
        MoreMetrics(Arc::new(move |snapshot, now, text| {
            let published = board.0.borrow().clone().unwrap_or_default();
            add_alerts(&published, now, text);
            add_volumes(snapshot, &published.figures.measured, now, text);
            add_jobs(snapshot, now, text);
        }))
    }
}

fn age(now: Timestamp, then_ms: u64) -> u64 {
    millis(now).saturating_sub(then_ms) / 1_000
}

fn add_alerts(Published { book, figures }: &Published, now: Timestamp, text: &mut Exposition) {
    let name = |severity| match severity {
        Severity::Critical => "critical",
        Severity::Warning => "warning",
        Severity::Notice => "notice",
    };
    for ((severity, kind), count) in &figures.concerns {
        text.add(Gauge, "ekiden_concerns", &[("kind", kind), ("severity", name(*severity))], count);
    }
    if let Some(seen_ms) = figures.seen_ms {
        text.add(Gauge, "ekiden_concerns_age_seconds", &[], age(now, seen_ms));
    }
    for severity in [Severity::Critical, Severity::Warning, Severity::Notice] {
        for (muted, is_muted) in [("false", false), ("true", true)] {
            let open = book.entries.values().map(|it| &it.alert).filter(|it| {
                (it.ended_ms, it.concern.severity, it.muted_until_ms.is_some())
                    == (None, severity, is_muted)
            });
            let labels = [("muted", muted), ("severity", name(severity))];
            text.add(Gauge, "ekiden_alerts_open", &labels, open.count());
        }
    }
    text.add(Gauge, "ekiden_receivers", &[], book.receivers.len());
    text.add(Gauge, "ekiden_receivers_failing", &[], book.concerns().count());
}

fn add_volumes(snapshot: &Snapshot, measured: &VolumeUse, now: Timestamp, text: &mut Exposition) {
    for set in snapshot.volumes.all().filter(|it| it.is_held()) {
        let (copies, owner) = (snapshot.volumes.copies_of(set, now), set.owner.to_string());
        for volume in &set.volumes {
            let labels = [("owner", &*owner), ("volume", volume.uuid()), ("host", &*set.host)];
            let has_failed = copies.problems.iter().any(|it| it.of == Activity::Snapshot);
            text.add(Gauge, "ekiden_volume_snapshots", &labels, copies.snapshots);
            text.add(Gauge, "ekiden_volume_snapshot_failing", &labels, u8::from(has_failed));
            text.add(Gauge, "ekiden_volume_snapshot_overdue", &labels, u8::from(copies.is_overdue));
            if let Some(latest) = &copies.latest {
                let seconds = age(now, latest.id.unsigned_abs());
                text.add(Gauge, "ekiden_volume_snapshot_age_seconds", &labels, seconds);
            }
            if let Some(used) = measured.of(volume) {
                text.add(Gauge, "ekiden_volume_used_ratio", &labels, used / volume.size.to_f64());
            }
        }
    }
}

fn add_jobs(snapshot: &Snapshot, now: Timestamp, text: &mut Exposition) {
    for job in snapshot.jobs.jobs.values().filter(|it| !it.definition.is_one_off()) {
        // Prometheus keeps the label `job` for itself.
        let labels = [("id", job.id().as_str())];
        let is_failing = job.failure().is_some() && !job.definition.is_paused();
        text.add(Gauge, "ekiden_job_failing", &labels, u8::from(is_failing));
        if let Some(at) = job.last_success() {
            text.add(Gauge, "ekiden_job_success_age_seconds", &labels, age(now, millis(at)));
        }
    }
}
