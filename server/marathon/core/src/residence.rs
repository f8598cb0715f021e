//! A residence is what an agent has reserved for one instance of a resident app: volumes, CPUs, memory and ports.
//!
//! It outlives its instance. While the app is scaled down it waits, and the instance comes back to it with the same id.
//! Once the app is destroyed or the instance wiped, its volumes are kept for a while, and can be given to an app again.
//!
//! **Invariant:** volumes are destroyed only in the standing [`Standing::Deleting`], which follows [`Standing::Kept`].

pub(crate) mod operations;

use std::sync::Arc;

use imbl::OrdMap;
pub use matching::LocalVolume;
use matching::{Home, Loan, disks};
use model::identity::task_of;
use model::{
    AgentId, AppId, Attributes, InstanceId, Kind, Quantity, Resources, Role, Scalar, TaskState,
    Timestamp,
};
use serde::{Deserialize, Serialize};
use wire::volumes::{NEVER_MS, Reason, State};

use crate::copies::Copies;
use crate::health::Checks;
use crate::instance::{Condition, Goal, Instance, Run, Task};
use crate::offer::Offer;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

/// The role for which the residences of apps in `*` are reserved. Mesos reserves nothing for `*`.
pub const ROLE: &str = model::copying::ROLE;

/// The role for which the residences of apps in `role` are reserved. It is below that, and so under its quota.
pub(crate) fn role_within(role: &Role) -> Role {
    match role.as_str() {
        "*" | ROLE => Role::from(ROLE),
        other => Role::new(format!("{other}/{ROLE}")),
    }
}

/// Whether residences are reserved for `role`.
pub fn is_role(role: &Role) -> bool {
    model::copying::is_role(role.as_str())
}

fn plain_role() -> Role {
    Role::from(ROLE)
}

fn is_plain(role: &Role) -> bool {
    role.as_str() == ROLE
}

/// The residences of one app, by their instances.
pub type Residences = OrdMap<InstanceId, Arc<Residence>>;

/// One residence. It is stored as JSON, so the names of its fields are a format.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Residence {
    /// The instance for which it was reserved. The reservation carries this for good.
    pub label: InstanceId,
    /// The app that has it, or had it last.
    pub app: AppId,
    /// The instance of that app.
    pub instance: InstanceId,
    /// The number of the latest run in it.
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
    /// As in [`Run::ports`].
    pub ports: Vec<u16>,
    pub created_at: Timestamp,
    /// Grows with the time at which its instance was stopped. The last to stop is the first to come back.
    pub turn: u64,
    /// Whether its instance was running until then.
    pub was_running: bool,
    /// Whether the agent is known to have it: not before it has been seen there, nor after a DESTROY.
    pub is_confirmed: bool,
    pub standing: Standing,
    #[serde(default, skip_serializing_if = "Copies::is_empty")]
    pub copies: Arc<Copies>,
}

/// Whether a residence belongs to its app.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// Not yet: a move or a restore is filling it. Snapshots do not show it.
    Incoming,
    /// It does.
    Held,
    /// It does not. Only its volumes stay reserved.
    Kept { reason: Reason, since: Timestamp, until: Timestamp },
    /// Its volumes go with the next offer that has them. Marathon waits for that `until` then.
    Deleting { until: Timestamp },
}

impl Residence {
    /// One on the agent of `offer` that has nothing yet.
    pub(crate) fn new(app: AppId, instance: InstanceId, offer: &Offer, wall: Timestamp) -> Self {
        Self {
            label: instance.clone(),
            app,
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
            standing: Standing::Held,
            copies: Arc::default(),
        }
    }

    /// Whether it belongs to its app.
    pub fn is_held(&self) -> bool {
        self.standing == Standing::Held
    }

    /// Whether tasks of other apps may start on its volumes.
    pub(crate) fn can_lend(&self) -> bool {
        self.is_held() && self.is_confirmed && !self.copies.is_halted()
    }

    pub(crate) fn home(&self) -> Home<'_> {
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

    /// What is reserved beside the volumes, as if it were not.
    pub(crate) fn room(&self) -> Resources {
        matching::resources(self.footprint, &self.ports)
    }

    /// The offer as its instance sees it: what nobody has reserved, and all that it has itself.
    pub fn share_of(&self, offer: &Offer) -> Offer {
        let own = self.room().reported_with(&Resources::new().with_scalar("disk", self.size()));
        Offer { resources: offer.resources.unreserved().reported_with(&own), ..offer.clone() }
    }

    /// Sorts first those that come back first: the last to stop, and of those that stopped together the oldest that ran.
    pub(crate) fn order(&self) -> impl Ord + use<> {
        (std::cmp::Reverse(self.turn), !self.was_running, self.created_at)
    }

    /// Its instance after it has been stopped.
    pub(crate) fn stopped_instance(&self) -> Instance {
        let id = task_of(&self.instance, self.incarnation);
        let run = Run {
            agent: self.agent.clone(),
            host: Arc::clone(&self.host),
            attributes: Arc::clone(&self.attributes),
            role: self.role.clone(),
            staged_at: self.created_at,
            started_at: None,
            ports: Vec::new(),
            addresses: Vec::new(),
            tasks: vec![Task::new(id, Condition::Killed, Some(TaskState::Killed), self.created_at)],
        };
        Instance {
            id: self.instance.clone(),
            app: self.app.clone(),
            version: self.created_at,
            goal: Goal::Decommissioned,
            condition: Condition::Killed,
            since: self.created_at,
            incarnation: self.incarnation,
            run: Some(run),
            healthy: None,
            checks: Checks::default(),
            volumes: self.volumes.clone(),
        }
    }
}

impl Snapshot {
    /// The residences that `app` has or had last.
    pub fn residences_of(&self, app: &AppId) -> impl Iterator<Item = &Arc<Residence>> + use<'_> {
        self.residences.get(app).into_iter().flat_map(OrdMap::values)
    }

    /// The residence of an instance.
    pub fn residence_of(&self, instance: &Instance) -> Option<&Arc<Residence>> {
        self.residences.get(&instance.app)?.get(&instance.id)
    }

    /// The residence in which the only instance of `lender` is, or to which it would come back.
    pub fn lent_residence(&self, lender: &AppId) -> Option<&Arc<Residence>> {
        let held = self.residences_of(lender).filter(|it| it.is_held());
        held.min_by_key(|it| (!self.tenant(it).is_some_and(|it| it.is_wanted()), it.order()))
    }

    pub(crate) fn loan_of(&self, lender: &AppId) -> Option<Loan> {
        let home = self.lent_residence(lender).filter(|it| it.can_lend())?;
        Some(Loan { agent: home.agent.clone(), volumes: home.volumes.clone() })
    }

    /// The residence that has the volume with this uuid.
    pub fn residence_with(&self, uuid: &str) -> Option<&Arc<Residence>> {
        let mut all = self.residences.values().flat_map(OrdMap::values);
        all.find(|it| it.volumes.iter().any(|volume| volume.uuid() == uuid))
    }

    /// The size of the largest volume with this name that `app` has. A growth that has not happened yet does not count.
    pub fn largest_volume(&self, app: &AppId, name: &str) -> Scalar {
        let held = self.residences_of(app).filter(|it| it.is_held());
        held.filter_map(|it| Some(it.volume(name)?.size)).max().unwrap_or(Scalar::ZERO)
    }

    /// Whether an app can take a residence without giving one up. An app without instances has room for its first.
    pub fn has_vacancy(&self, spec: &RunSpec) -> bool {
        self.residences_of(spec.id()).filter(|it| it.is_held()).count()
            < spec.instances().max(1) as usize
    }

    /// The instance of a residence, unless that has been stopped and has ended.
    pub(crate) fn tenant(&self, residence: &Residence) -> Option<&Arc<Instance>> {
        self.instances.get(&residence.app)?.get(&residence.instance)
    }

    /// Compat: the API lists suspended instances too, with their last tasks. Clients wipe them by those.
    pub fn listed_instances(&self, app: &AppId) -> impl Iterator<Item = Arc<Instance>> {
        self.instances_of(app).cloned().chain(self.suspended_instances(app))
    }

    pub(crate) fn suspended_instances(
        &self,
        app: &AppId,
    ) -> impl Iterator<Item = Arc<Instance>> + use<'_> {
        let suspended =
            self.residences_of(app).filter(|it| it.is_held() && self.tenant(it).is_none());
        suspended.map(|it| Arc::new(it.stopped_instance()))
    }

    /// What the volumes of a residence are doing.
    pub fn state_of(&self, residence: &Residence) -> State {
        match (residence.standing, self.tenant(residence)) {
            (Standing::Incoming, _) => State::Waiting,
            (Standing::Held, None) => State::Suspended,
            (Standing::Held, Some(it))
                if it.waits_for_launch() || it.condition.is_unreachable() =>
            {
                State::Waiting
            }
            (Standing::Held, Some(_)) => State::InUse,
            (Standing::Kept { reason, since, until }, _) => {
                let until_ms = if reason == Reason::Found { NEVER_MS } else { until.as_millis() };
                State::Kept { reason, since_ms: since.as_millis(), until_ms }
            }
            (Standing::Deleting { .. }, _) => State::Deleting,
        }
    }
}

/// Whether `offer` would have the disk for an instance of `spec` if the volumes of `kept` were deleted.
pub fn has_disk_without(
    spec: &RunSpec,
    home: Option<&Residence>,
    offer: &Offer,
    kept: &[&Residence],
) -> bool {
    let volumes = kept.iter().flat_map(|it| &it.volumes);
    let freed =
        volumes.map(|it| Resources::of(Kind::disk(it.source.clone()), Quantity::Scalar(it.size)));
    let more = freed.chain(home.map(Residence::room));
    let free = more.fold(offer.resources.unreserved(), |all, it| all.reported_with(&it));
    let [_, _, sandbox] = spec.footprint();
    disks::choose(spec, home.map(Residence::home), &free)
        .is_some_and(|(_, rest)| rest.filter(Kind::is_fungible).disk() >= sandbox)
}
