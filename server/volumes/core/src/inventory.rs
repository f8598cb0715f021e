//! The volumes as readers see them.

use std::cmp::Reverse;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use matching::RejectReason;
use matching::offer::Offer;
use model::{AgentId, AppId, InstanceId, PathId, Scalar, VolumeId, VolumePath};
use run_spec::RunSpec;
use wire::volumes::{NEVER_MS, Protection, State};

use crate::copies::Observation;
use crate::host_paths::HostVolumes;
use crate::{Affinity, Attachment, Lifecycle, NewVolume, Owner, User, VolumeSet};

/// All volumes. A copy is cheap, because the maps are shared.
#[derive(Debug, Clone, Default)]
pub struct Inventory {
    /// By the owner and the instance that have a set, or had it last.
    pub sets: OrdMap<Owner, OrdMap<InstanceId, Arc<VolumeSet>>>,
    /// The protection of each owner that does not have the default. It lasts as long as the owner's volumes do.
    pub protections: OrdMap<Owner, Protection>,
    /// What an app gets with its first volume.
    pub default_protection: Protection,
    /// The named volumes that a person wants made or grown, until that has happened.
    pub requested: OrdMap<VolumePath, NewVolume>,
    /// What the leader has seen of sets, by their labels. This and the public fields below are kept in memory only.
    pub observations: OrdMap<InstanceId, Observation>,
    /// The apps and jobs that mount volumes.
    pub users: OrdMap<AppId, Arc<User>>,
    /// The apps whose upgrade waits for room beside their data: what the agent has, and why that will not do.
    pub cramped: OrdMap<AppId, (Arc<Offer>, Vec<RejectReason>)>,
    /// The latest export of each set, by its label.
    pub exports: OrdMap<InstanceId, Export>,
    /// `host:port` of the agents that can import and export.
    pub addresses: OrdMap<AgentId, String>,
    /// The volumes whose users their agents have paused for lack of room.
    pub paused: OrdSet<VolumeId>,
    /// Why each of these agents cannot copy its volumes.
    pub obstacles: OrdMap<AgentId, String>,
    pub(crate) internal: Internal,
}

/// What other crates read only through the methods of [`Inventory`]. Of this, only `aliases` is stored.
#[derive(Debug, Clone, Default)]
pub(crate) struct Internal {
    /// By instance.
    pub(crate) attachments: OrdMap<InstanceId, Attachment>,
    /// The apps for which `volume:APP/NAME` means the named volume NAME.
    pub(crate) aliases: OrdSet<AppId>,
    /// For each app whose instances have volumes of their own, a user for each instance, by its number.
    pub(crate) instance_users: OrdMap<AppId, OrdMap<u32, Arc<User>>>,
    pub(crate) host_volumes: HostVolumes,
    /// Of the services that are restricted to one machine.
    pub(crate) affinities: OrdMap<AppId, Affinity>,
    /// The users with a mount of each name, whichever app it names besides.
    pub(crate) by_name: OrdMap<VolumePath, OrdSet<AppId>>,
    /// Whether the cluster has an off-site repository.
    pub(crate) has_offsite: bool,
    /// Whether that may only be read, because the cluster from which this one was restored may still write to it.
    pub(crate) is_offsite_read_only: bool,
}

/// A clone of a volume that a client wants to download.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Export {
    /// Its name at the agent.
    pub stream: String,
    pub(crate) volume: VolumeId,
    /// `None` while it is being made.
    pub outcome: Option<Result<(), String>>,
}

impl Inventory {
    /// What a deployer of the places that `shows` accepts may see. The other maps are only ever looked up for a set.
    #[must_use]
    pub fn limited_to(&self, shows: impl Fn(&PathId) -> bool) -> Self {
        fn select<K: Ord + Clone, V: Clone>(
            all: &OrdMap<K, V>,
            shows: impl Fn(&K) -> bool,
        ) -> OrdMap<K, V> {
            all.iter()
                .filter(|(key, _)| shows(key))
                .map(|(key, it)| (key.clone(), it.clone()))
                .collect()
        }
        Self {
            sets: select(&self.sets, |it| shows(it.place())),
            protections: select(&self.protections, |it| shows(it.place())),
            requested: select(&self.requested, |it| shows(it.group())),
            users: select(&self.users, &shows),
            internal: Internal {
                by_name: select(&self.internal.by_name, |it| shows(it.group())),
                instance_users: select(&self.internal.instance_users, &shows),
                ..self.internal.clone()
            },
            ..self.clone()
        }
    }

    /// The sets that `owner` has or had last.
    pub fn of<O: Into<Owner>>(
        &self,
        owner: O,
    ) -> impl Iterator<Item = &Arc<VolumeSet>> + use<'_, O> {
        self.sets.get(&owner.into()).into_iter().flat_map(OrdMap::values)
    }

    /// The set of an instance of `app`.
    pub fn of_instance(&self, app: &AppId, instance: &InstanceId) -> Option<&Arc<VolumeSet>> {
        self.sets.get(&Owner::from(app))?.get(instance)
    }

    /// All sets, in the order of their apps.
    pub fn all(&self) -> impl Iterator<Item = &Arc<VolumeSet>> {
        self.sets.values().flat_map(OrdMap::values)
    }

    /// The sets that `app` holds for instances which have been stopped and have ended.
    pub fn suspended(&self, app: &AppId) -> impl Iterator<Item = &Arc<VolumeSet>> + use<'_> {
        self.of(Owner::from(app)).filter(|it| it.is_held() && self.attachment(it).is_none())
    }

    /// The set of a named volume; or that in which the only instance of an app is, or to which it would come back.
    pub fn held_by(&self, owner: impl Into<Owner>) -> Option<&Arc<VolumeSet>> {
        let is_wanted = |it: &VolumeSet| {
            self.internal.attachments.get(&it.instance).is_some_and(|it| it.is_wanted)
        };
        let held = self.of(owner.into()).filter(|it| it.is_held());
        held.min_by_key(|it| {
            (Reverse(it.owner.path().map(|_| it.lineage.generation)), !is_wanted(it), it.order())
        })
    }

    /// The set that has the volume with this uuid. A path stands for the present set of that named volume.
    pub fn with_uuid(&self, uuid: &str) -> Option<&Arc<VolumeSet>> {
        if let Ok(path) = VolumePath::parse(uuid) {
            return self.held_by(&path);
        }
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

    /// The instance of a set, unless that has been stopped and has ended; or all users of a named volume as one.
    pub fn attachment(&self, set: &VolumeSet) -> Option<Attachment> {
        match set.owner {
            Owner::App(_) => self.internal.attachments.get(&set.instance).copied(),
            Owner::Name(_) => self.attachment_of_users(set),
        }
    }

    /// What the volumes of a set are doing.
    pub fn state_of(&self, set: &VolumeSet) -> State {
        match (set.lifecycle, self.attachment(set)) {
            (Lifecycle::Incoming, _) => State::Waiting,
            (Lifecycle::Held, None) if set.owner.is_name() && !set.is_confirmed => State::Waiting,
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

    pub(crate) fn set_of(&self, instance: &InstanceId) -> Option<Arc<VolumeSet>> {
        self.of_instance(&model::identity::app_of(instance)?, instance).cloned()
    }

    pub(crate) fn has_task(&self, set: &VolumeSet) -> bool {
        self.attachment(set).is_some_and(Attachment::has_task)
    }
}
