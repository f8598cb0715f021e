//! The concerns about an app's data: volumes that fill up, kept ones that are in its way, and a `hostPath` that it may leave.

use std::collections::{BTreeMap, BTreeSet};

use marathon_core::Snapshot;
use marathon_core::queue::{QueueEntry, RejectReason};
use marathon_core::snapshot::App;
use model::AgentId;
use volumes_core::{Lifecycle, LocalVolume, VolumeSet};
use wire::attention::{Cause, Concern, Fix, NEARLY_FULL, Severity, Shortage};

use super::{Diagnosis, subject};
use crate::attention::volume_use::VolumeUse;

/// The kept sets of each agent.
pub(super) type Kept<'a> = BTreeMap<&'a AgentId, Vec<&'a VolumeSet>>;

fn kept(snapshot: &Snapshot) -> Kept<'_> {
    let (all, mut kept) = (snapshot.volumes.all(), Kept::new());
    for set in all.filter(|it| matches!(it.lifecycle, Lifecycle::Kept { .. })) {
        kept.entry(&set.agent).or_default().push(set);
    }
    kept
}

impl Diagnosis<'_> {
    /// The fullest of the app's volumes, if it is nearly full. One whose users are paused comes first.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the casts saturate"
    )]
    pub fn full_volume(&self, app: &App, measured: &VolumeUse) -> Option<Concern> {
        let is_paused = |it: &LocalVolume| self.snapshot.volumes.paused.contains(&it.id);
        // The size of an instance's own volume follows what it uses.
        let has_size =
            |it: &&VolumeSet| it.owner.instance().is_none() || it.volumes.iter().any(is_paused);
        let homes = self.homes(app).into_iter().map(|(it, _)| it).filter(has_size);
        let all = homes.flat_map(|home| home.volumes.iter().map(move |it| (home, it)));
        let all = all.filter_map(|(home, it)| {
            Some(((100.0 * measured.of(it)? / it.size.to_f64()) as u32, home, it))
        });
        let fullest = all.max_by_key(|it| (is_paused(it.2), it.0));
        let (used_percent, home, volume) = fullest.filter(|it| it.0 >= NEARLY_FULL)?;
        let is_paused = is_paused(volume);
        let (name, size) = (volume.name.clone(), volume.size.to_f64());
        let to = (size as u32).saturating_mul(2 * used_percent.div_ceil(150));
        let can_grow =
            volume.source.as_ref().is_none_or(|it| !it.is_mount) && home.owner.instance().is_none();
        let fixes = Vec::from_iter(can_grow.then(|| Fix::Grow { volume: name.clone(), to }));
        let cause = Cause::VolumeNearlyFull {
            volume: name,
            host: home.host.to_string(),
            size,
            used_percent,
            is_paused,
        };
        let severity = if is_paused { Severity::Critical } else { Severity::Warning };
        Some(Concern { fixes, ..Concern::new(severity, subject(app), cause) })
    }

    pub fn movable(&self, app: &App) -> Option<Concern> {
        let spec = &app.definition.spec;
        let cause = Cause::MayLeaveData { path: spec.movable_host_path()?.to_owned() };
        let hosts: BTreeSet<_> =
            self.snapshot.instances_of(spec.id()).filter_map(|it| it.host()).collect();
        let pin = hosts
            .first()
            .filter(|_| hosts.len() == 1)
            .map(|it| Fix::Pin { host: (*it).to_owned() });
        let fixes = pin.into_iter().chain([Fix::Edit]).collect();
        Some(Concern { fixes, ..Concern::new(Severity::Warning, subject(app), cause) })
    }

    /// The first agent that lacks nothing but the disk of its kept volumes.
    pub(super) fn kept_in_the_way(&self, app: &App, entry: &QueueEntry) -> Option<(Shortage, Fix)> {
        let spec = &app.definition.spec;
        let offers = entry.offers.last_unused.values();
        offers.filter(|it| it.reasons == [RejectReason::InsufficientDisk]).find_map(|unused| {
            let offer = &unused.offer;
            let kept = self.kept.get_or_init(|| kept(self.snapshot)).get(&offer.agent)?;
            let waiting = self.snapshot.instances_of(spec.id()).filter(|it| it.waits_for_launch());
            let home = waiting
                .filter_map(|it| self.snapshot.volumes_of(it))
                .find(|it| it.agent == offer.agent);
            let (host, size) =
                (offer.host.to_string(), kept.iter().map(|it| it.size().to_f64()).sum());
            let shortage = Shortage::KeptVolumes { host: host.clone(), size };
            volumes_core::has_disk_without(spec, home.map(|it| &**it), offer, kept)
                .then_some((shortage, Fix::SeeKeptVolumes { host }))
        })
    }
}
