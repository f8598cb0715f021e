//! The volumes as readers see them.

use std::sync::Arc;

use imbl::OrdMap;
use matching::Loan;
use model::{AppId, InstanceId, Scalar};
use run_spec::RunSpec;
use wire::volumes::{NEVER_MS, Protection, State};

use crate::copies::Observation;
use crate::{Attachment, Lifecycle, VolumeSet};

/// All volumes. A copy is cheap, because the maps are shared.
#[derive(Debug, Clone, Default)]
pub struct Inventory {
    /// By the app and the instance that have a set, or had it last.
    pub sets: OrdMap<AppId, OrdMap<InstanceId, Arc<VolumeSet>>>,
    /// The protection of each app that does not have the default. It lasts as long as the app's volumes do.
    pub protections: OrdMap<AppId, Protection>,
    /// What an app gets with its first volume.
    pub default_protection: Protection,
    /// By instance. Kept in memory only.
    pub attachments: OrdMap<InstanceId, Attachment>,
    /// What the leader has seen of sets, by their labels. Kept in memory only.
    pub observations: OrdMap<InstanceId, Observation>,
}

impl Inventory {
    /// The sets that `app` has or had last.
    pub fn of(&self, app: &AppId) -> impl Iterator<Item = &Arc<VolumeSet>> + use<'_> {
        self.sets.get(app).into_iter().flat_map(OrdMap::values)
    }

    /// The set of an instance of `app`.
    pub fn of_instance(&self, app: &AppId, instance: &InstanceId) -> Option<&Arc<VolumeSet>> {
        self.sets.get(app)?.get(instance)
    }

    /// All sets, in the order of their apps.
    pub fn all(&self) -> impl Iterator<Item = &Arc<VolumeSet>> {
        self.sets.values().flat_map(OrdMap::values)
    }

    /// The sets that `app` holds for instances which have been stopped and have ended.
    pub fn suspended(&self, app: &AppId) -> impl Iterator<Item = &Arc<VolumeSet>> + use<'_> {
        self.of(app).filter(|it| it.is_held() && self.attachment(it).is_none())
    }

    /// The set in which the only instance of `lender` is, or to which it would come back.
    pub fn lent_by(&self, lender: &AppId) -> Option<&Arc<VolumeSet>> {
        let held = self.of(lender).filter(|it| it.is_held());
        held.min_by_key(|it| (!self.attachment(it).is_some_and(|it| it.is_wanted), it.order()))
    }

    /// The volumes that other apps may borrow from `lender` now.
    pub fn loan_of(&self, lender: &AppId) -> Option<Loan> {
        let set = self.lent_by(lender).filter(|it| it.can_lend())?;
        Some(Loan { agent: set.agent.clone(), volumes: set.volumes.clone() })
    }

    /// The set that has the volume with this uuid.
    pub fn with_uuid(&self, uuid: &str) -> Option<&Arc<VolumeSet>> {
        self.all().find(|it| it.volumes.iter().any(|volume| volume.uuid() == uuid))
    }

    /// The size of the largest volume with this name that `app` has. A growth that has not happened yet does not count.
    pub fn largest_volume(&self, app: &AppId, name: &str) -> Scalar {
        let held = self.of(app).filter(|it| it.is_held());
        held.filter_map(|it| Some(it.volume(name)?.size)).max().unwrap_or(Scalar::ZERO)
    }

    /// Whether an app can take a set without giving one up. An app without instances has room for its first.
    pub fn has_vacancy(&self, spec: &RunSpec) -> bool {
        self.of(spec.id()).filter(|it| it.is_held()).count() < spec.instances().max(1) as usize
    }

    /// The instance of a set, unless that has been stopped and has ended.
    pub fn attachment(&self, set: &VolumeSet) -> Option<Attachment> {
        self.attachments.get(&set.instance).copied()
    }

    /// What the volumes of a set are doing.
    pub fn state_of(&self, set: &VolumeSet) -> State {
        match (set.lifecycle, self.attachment(set)) {
            (Lifecycle::Incoming, _) => State::Waiting,
            (Lifecycle::Held, None) => State::Suspended,
            (Lifecycle::Held, Some(it)) if it.waits_for_launch() || it.is_unreachable() => {
                State::Waiting
            }
            (Lifecycle::Held, Some(_)) => State::InUse,
            (Lifecycle::Kept { reason, since, until }, _) => {
                let until_ms = if reason.expires() { until.as_millis() } else { NEVER_MS };
                State::Kept { reason, since_ms: since.as_millis(), until_ms }
            }
            (Lifecycle::Deleting { .. }, _) => State::Deleting,
        }
    }
}
