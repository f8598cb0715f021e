//! A named volume; or the volumes of one instance, with the CPUs, memory and ports that are reserved beside them.
//!
//! A set outlives its instance. While the app is scaled down it waits, and the instance comes back to it with the same id.
//! Once the app is destroyed or the instance wiped, its volumes are kept for a while, and can be given to an app again.
//!
//! **Invariant:** volumes are destroyed only in [`Lifecycle::Deleting`], which follows [`Lifecycle::Kept`] unless they have no writes.

use std::sync::Arc;

use matching::entropy::Entropy;
use matching::offer::Offer;
use matching::{Home, LocalVolume, disks};
use model::{AgentId, Attributes, InstanceId, Kind, Quantity, Resources, Role, Scalar, Timestamp};
use run_spec::RunSpec;
use serde::{Deserialize, Serialize};
use wire::volumes::Reason;

use crate::copies::Copies;
use crate::{Disk, HostFolder, Lineage, Owner, ROLE};

/// In the label of a part of a set that has been split, this stands between the label of the whole and a number.
pub(crate) const PART: char = '~';

fn plain_role() -> Role {
    Role::from(ROLE)
}

fn is_plain(role: &Role) -> bool {
    role.as_str() == ROLE
}

/// One set. It is stored as JSON, so the names of its fields are a format.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VolumeSet {
    /// The instance for which it was reserved. The reservation carries this for good.
    pub label: InstanceId,
    /// What has it, or had it last.
    #[serde(rename = "app")]
    pub owner: Owner,
    /// The instance of that app. For a named volume, no such instance exists.
    pub instance: InstanceId,
    /// The number of the latest run in it; 0 for a named volume that has never been used.
    pub incarnation: u64,
    /// The agent. It follows the volumes if they are offered under a new id.
    pub agent: AgentId,
    pub host: Arc<str>,
    pub attributes: Arc<Attributes>,
    /// The role that it is reserved for, whichever its app has by now.
    #[serde(default = "plain_role", skip_serializing_if = "is_plain")]
    pub role: Role,
    pub volumes: Vec<LocalVolume>,
    /// The CPUs, memory and disk that are reserved beside the volumes.
    pub footprint: [Scalar; 3],
    /// The host ports of the instance, in the order of its definition.
    pub ports: Vec<u16>,
    pub created_at: Timestamp,
    /// Grows with the time at which its instance was stopped. The last to stop is the first to come back.
    pub turn: u64,
    /// Whether its instance was running until then, or only between two runs.
    pub was_running: bool,
    /// Whether the agent is known to have it: not before it has been seen there, nor after a DESTROY.
    pub is_confirmed: bool,
    #[serde(rename = "standing")]
    pub lifecycle: Lifecycle,
    #[serde(default, skip_serializing_if = "Copies::is_empty")]
    pub copies: Arc<Copies>,
    #[serde(default, rename = "descent")]
    pub lineage: Lineage,
    #[serde(default)]
    pub disk: Disk,
    /// Whether it is kept because it had no writes, and its name has gone on elsewhere without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_given_up: bool,
    /// False for a set from before 0.33.0, whose size meant little, until that has been raised to what it uses.
    #[serde(default)]
    pub has_firm_size: bool,
    /// Where its files are, if that is a path of the machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<HostFolder>,
}

/// Whether a set belongs to its app.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lifecycle {
    /// A move or a restore is filling the set. The inventory does not show it.
    Incoming,
    /// The set belongs to its app.
    Held,
    /// The set has lost its instance. Only its volumes stay reserved.
    Kept { reason: Reason, since: Timestamp, until: Timestamp },
    /// Its volumes go with the next offer that has them. Marathon waits for that `until` then.
    Deleting { until: Timestamp },
}

impl VolumeSet {
    /// One on the agent of `offer` that has nothing yet.
    pub(crate) fn new(owner: Owner, instance: InstanceId, offer: &Offer, wall: Timestamp) -> Self {
        Self {
            label: instance.clone(),
            owner,
            instance,
            incarnation: 1,
            agent: offer.agent.clone(),
            host: Arc::clone(&offer.host),
            attributes: Arc::clone(&offer.attributes),
            role: offer.role.clone(),
            volumes: Vec::new(),
            footprint: [Scalar::ZERO; 3],
            ports: Vec::new(),
            created_at: wall,
            turn: 0,
            was_running: false,
            is_confirmed: false,
            lifecycle: Lifecycle::Held,
            copies: Arc::default(),
            lineage: Lineage::default(),
            disk: Disk::default(),
            is_given_up: false,
            has_firm_size: true,
            folder: None,
        }
    }

    /// Whether it belongs to its app.
    pub fn is_held(&self) -> bool {
        self.lifecycle == Lifecycle::Held
    }

    /// Whether users may start on its volumes, as far as its record says.
    pub(crate) fn is_mountable(&self) -> bool {
        self.is_held() && self.is_confirmed && !self.copies.is_halted() && self.doubt().is_none()
    }

    /// The label that its reservation carries. The parts of a set that has been split share that.
    pub(crate) fn reserved_as(&self) -> &str {
        self.label.as_str().split(PART).next().unwrap_or_default()
    }

    /// What decides whether its instance fits again.
    pub fn home(&self) -> Home<'_> {
        Home { volumes: &self.volumes, ports: &self.ports }
    }

    pub(crate) fn volume(&self, name: &str) -> Option<&LocalVolume> {
        self.volumes.iter().find(|it| it.name == name)
    }

    /// Whether `spec` names exactly its volumes.
    pub fn suits(&self, spec: &RunSpec) -> bool {
        spec.persistent_volumes().count() == self.volumes.len()
            && spec.persistent_volumes().all(|(name, _)| self.volume(name).is_some())
    }

    /// Whether it can be given to `spec`. A single volume takes the name that the app has for it.
    pub fn can_serve(&self, spec: &RunSpec) -> bool {
        self.suits(spec) || (self.volumes.len(), spec.persistent_volumes().count()) == (1, 1)
    }

    /// The size of all its volumes.
    pub fn size(&self) -> Scalar {
        self.volumes.iter().map(|it| it.size).fold(Scalar::ZERO, Scalar::saturating_add)
    }

    /// The same in whole MiB.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the cast saturates"
    )]
    pub fn whole_size(&self) -> u32 {
        self.size().to_f64().ceil() as u32
    }

    /// What is reserved beside the volumes, as if it were not.
    pub fn room(&self) -> Resources {
        matching::resources(self.footprint, &self.ports)
    }

    /// The offer as its instance sees it: what nobody has reserved, and all that it has itself.
    pub fn share_of(&self, offer: &Offer) -> Offer {
        let own = self.room().reported_with(&Resources::new().with_scalar("disk", self.size()));
        Offer { resources: offer.resources.unreserved().reported_with(&own), ..offer.clone() }
    }

    /// Sorts first those that come back first: the last to stop, and of those that stopped together the oldest that ran.
    pub fn order(&self) -> impl Ord + use<> {
        (std::cmp::Reverse(self.turn), !self.was_running, self.created_at)
    }
}

/// A new label for a set of `owner`, or the id of an instance for it.
pub(crate) fn new_label(entropy: &mut Entropy, wall: Timestamp, owner: &Owner) -> InstanceId {
    entropy.instance_id(owner.place(), wall)
}

/// Whether `offer` would have the disk for an instance of `spec` if the volumes of `kept` were deleted.
pub fn has_disk_without(
    spec: &RunSpec,
    set: Option<&VolumeSet>,
    offer: &Offer,
    kept: &[&VolumeSet],
) -> bool {
    let volumes = kept.iter().flat_map(|it| &it.volumes);
    let freed =
        volumes.map(|it| Resources::of(Kind::disk(it.source.clone()), Quantity::Scalar(it.size)));
    let more = freed.chain(set.map(VolumeSet::room));
    let free = more.fold(offer.resources.unreserved(), |all, it| all.reported_with(&it));
    let [_, _, sandbox] = spec.footprint();
    disks::choose(spec, set.map(VolumeSet::home), &free)
        .is_some_and(|(_, rest)| rest.filter(Kind::is_fungible).disk() >= sandbox)
}
