//! The state machine: its state, and the commands that tell it about its surroundings.

mod adoption;
mod affinities;
mod conversion;
mod copying;
mod creation;
mod findings;
mod hearing;
mod host_paths;
mod inspections;
mod instances;
mod launches;
mod lifecycle;
mod mounting;
mod renaming;
mod requests;
mod room;
mod sizing;
mod spreading;
mod succession;
mod unwritten;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::entropy::Entropy;
use matching::offer::Offer;
use model::{
    AgentId, AppId, FrameworkId, InstanceId, Instant, RecordWrite, Role, TaskId, Timestamp,
    VolumePath,
};
use run_spec::VersionedRunSpec;
use runtime::{Deadlines, Now};

pub use self::launches::Prepared;
pub use self::renaming::Rename;
pub use self::room::Seat;
use crate::{Attachment, Effect, Inventory, Owner, Records, VolumeSet, role_within};

/// What the flags decide.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The principal that reservations name.
    pub principal: Option<String>,
    /// How long a new set waits for a reservation that its agent may not have made.
    pub reservation_timeout: Duration,
    /// How long the volumes of a destroyed or wiped instance are kept.
    pub keep_volumes_for: Duration,
    /// For how long before its maintenance an agent gets no new data.
    pub maintenance_lead: Option<Duration>,
}

/// What to check when a timer fires. A stale timer has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// Offers may no longer be needed just to see what is reserved.
    Survey,
    /// No offer may have shown the set with this label in time.
    Reservation(InstanceId),
    /// The set with this label has been kept, or has waited for its deletion, long enough.
    Expiry(InstanceId),
    /// Something about the copies of the set with this label may be due.
    Copies(InstanceId),
    /// An agent is due to be asked about its jobs and leases.
    Talk(AgentId),
    /// The disks of an agent are due to be looked at.
    Inspection(AgentId),
    /// The hearing may be over.
    Hearing,
    /// A named volume may make do with agents that it has declined.
    Placing(VolumePath),
    /// A service may make do with a machine on which not all of its co-location group fits.
    Colocation,
}

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Volumes {
    settings: Settings,
    entropy: Entropy,
    now: Instant,
    wall: Timestamp,
    timers: Deadlines<Timer>,
    effects: Vec<Effect>,
    inventory: Inventory,
    /// The framework's id, while it is subscribed.
    framework: Option<FrameworkId>,
    connected_at: Instant,
    /// The cluster's generation.
    era: u64,
    /// The era in which the agents have last been heard.
    heard_era: u64,
    /// The agents of a restored backup that have neither answered nor been marked gone, with their host names.
    awaited_agents: BTreeMap<AgentId, Arc<str>>,
    inspections: inspections::Inspections,
    /// The owners that may not hold the newest of their sets.
    unsettled: BTreeSet<Owner>,
    creation: creation::Creation,
    affinities: affinities::Affinities,
    /// The tasks without an instance that are alive, with their agents.
    strays: BTreeMap<TaskId, AgentId>,
    /// The users that have been destroyed, and whose tasks are still ending.
    destroyed_users: BTreeSet<AppId>,
    /// The offer that has just come for each app that is cramped.
    fresh_offers: BTreeMap<AppId, Offer>,
    definitions: BTreeMap<AppId, Arc<VersionedRunSpec>>,
    /// The agents that are being drained, or are due for maintenance.
    vacated: BTreeSet<AgentId>,
    /// The agents on which each app may not start yet.
    withheld: BTreeMap<AppId, BTreeSet<AgentId>>,
    /// All sets, also the incoming ones.
    by_label: BTreeMap<InstanceId, Arc<VolumeSet>>,
    /// The labels of the unconfirmed sets, which an offer may show not to exist.
    doubtful: BTreeSet<InstanceId>,
    /// For each app, the version with which its sets are known to agree.
    reviewed: BTreeMap<AppId, Option<Timestamp>>,
    /// The [`VolumeSet::turn`] of the instances that are stopped now.
    turn: u64,
    /// Until when offers are wanted just to see what is reserved.
    surveys_until: Option<Instant>,
    roles: BTreeSet<Role>,
    copying: copying::Copying,
}

impl Volumes {
    /// A core without volumes. `era` is the cluster's generation.
    pub fn new(settings: Settings, seed: u128, era: u64) -> Self {
        Self {
            settings,
            entropy: Entropy::new(seed),
            now: Instant::ZERO,
            wall: Timestamp::default(),
            timers: Deadlines::default(),
            effects: Vec::new(),
            inventory: Inventory::default(),
            framework: None,
            connected_at: Instant::ZERO,
            era,
            heard_era: 0,
            awaited_agents: BTreeMap::new(),
            inspections: inspections::Inspections::default(),
            unsettled: BTreeSet::new(),
            creation: creation::Creation::default(),
            affinities: affinities::Affinities::default(),
            strays: BTreeMap::new(),
            destroyed_users: BTreeSet::new(),
            fresh_offers: BTreeMap::new(),
            definitions: BTreeMap::new(),
            vacated: BTreeSet::new(),
            withheld: BTreeMap::new(),
            by_label: BTreeMap::new(),
            doubtful: BTreeSet::new(),
            reviewed: BTreeMap::new(),
            turn: 0,
            surveys_until: None,
            roles: BTreeSet::new(),
            copying: copying::Copying::default(),
        }
    }

    /// Sets the time for the commands that follow.
    pub fn advance(&mut self, now: Now) {
        (self.now, self.wall) = (now.instant, now.wall);
    }

    /// The instances that are stopped from now until the next call count as stopped together.
    pub fn begin_turn(&mut self) {
        self.turn += 1;
    }

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, records: Records) {
        records.sets.into_iter().for_each(|it| self.restore_set(it));
        for (agent, name, discard) in records.discards {
            self.restore_discard(&agent, name, discard);
        }
        self.inventory.protections = records.protections;
        self.inventory.default_protection = records.default_protection;
        self.creation.due.extend(records.requested.keys().cloned());
        (self.inventory.requested, self.inventory.aliases) = (records.requested, records.aliases);
        self.inventory.requested.clone().keys().for_each(|it| self.index_host_volume(it));
        (self.heard_era, self.awaited_agents) = (records.era, records.awaited);
    }

    /// The master has accepted the subscription.
    pub fn subscribed(&mut self, framework: FrameworkId) {
        (self.framework, self.connected_at) = (Some(framework), self.now);
        (self.inspections.agents, self.inspections.is_complete) = Default::default();
        self.strays.clear();
        self.resume_talks();
        self.review_hearing();
    }

    /// The connection to the master has ended.
    pub fn disconnected(&mut self) {
        self.framework = None;
    }

    /// An app has this definition now, or has been destroyed.
    pub fn define(&mut self, app: &AppId, definition: Option<&Arc<VersionedRunSpec>>) {
        let resident = definition.filter(|it| it.spec.is_resident());
        self.roles.extend(resident.map(|it| role_within(it.spec.role())));
        match definition {
            Some(definition) => self.definitions.insert(app.clone(), Arc::clone(definition)),
            None => self.definitions.remove(app),
        };
    }

    /// An instance with volumes has changed, or is gone.
    pub fn attach(&mut self, instance: &InstanceId, attachment: Option<Attachment>) {
        match attachment {
            Some(attachment) => self.inventory.attachments.insert(instance.clone(), attachment),
            None => self.inventory.attachments.remove(instance),
        };
        if attachment.is_some_and(Attachment::waits_for_launch)
            && let Some(set) = self.set_of(instance)
        {
            self.inspect(&set.agent, Some(&set.label));
        }
    }

    /// The instances on `agent` have to leave it, or no longer have to.
    pub fn set_vacated(&mut self, agent: &AgentId, is_vacated: bool) {
        if is_vacated {
            self.vacated.insert(agent.clone());
        } else {
            self.vacated.remove(agent);
        }
    }

    /// Does what is due.
    pub fn tick(&mut self) {
        while let Some(timer) = self.timers.take_due(self.now) {
            match timer {
                Timer::Survey => self.surveys_until = None,
                Timer::Reservation(label) => self.check_reservation(&label),
                Timer::Expiry(label) => self.expire(&label),
                Timer::Copies(label) => self.copying.wake(label),
                Timer::Talk(agent) => self.talk_is_due(&agent),
                Timer::Inspection(agent) => self.inspect_again(&agent),
                Timer::Hearing => self.review_hearing(),
                Timer::Placing(path) => self.widen_search(path),
                Timer::Colocation => self.effects.push(Effect::WantOffers),
            }
        }
    }

    /// When [`Self::tick`] has something to do.
    pub fn next_timer(&self) -> Option<Instant> {
        self.timers.next()
    }

    /// The effects of the commands since the last call.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// The state for readers.
    pub const fn inventory(&self) -> &Inventory {
        &self.inventory
    }

    /// The roles in which there may be volumes.
    pub const fn roles(&self) -> &BTreeSet<Role> {
        &self.roles
    }

    fn is_connected(&self) -> bool {
        self.framework.is_some()
    }

    /// Whether no new data may go to the agent of `offer`.
    fn avoids(&self, offer: &Offer) -> bool {
        self.vacated.contains(&offer.agent)
            || offer.is_avoided(self.settings.maintenance_lead, self.wall)
    }

    fn persist(&mut self, write: RecordWrite) {
        self.effects.push(Effect::Persist(write));
    }

    /// Has the apps reviewed whose instances may have to follow a change of the sets of `owner`.
    fn announce(&mut self, owner: &Owner) {
        let users = self
            .inventory
            .users_of(owner)
            .into_iter()
            .filter(|(_, it)| !it.is_job)
            .map(|(it, _)| it);
        self.effects.extend(owner.app().into_iter().chain(users).cloned().map(Effect::Changed));
        self.creation.due.extend(owner.path().cloned());
    }

    /// Whether `owner` could go on with the volumes of `set`.
    fn can_take(&self, owner: &Owner, set: &VolumeSet) -> bool {
        match owner {
            Owner::App(app) => self.definitions.get(app).is_some_and(|it| set.can_serve(&it.spec)),
            Owner::Name(_) => set.volumes.len() == 1,
        }
    }

    /// Whether `owner` can take a set without giving one up.
    fn has_vacancy(&self, owner: &Owner) -> bool {
        match owner {
            Owner::App(app) => {
                self.definitions.get(app).is_some_and(|it| self.inventory.has_vacancy(&it.spec))
            }
            Owner::Name(path) => self.inventory.held_by(path).is_none(),
        }
    }

    fn new_label(&mut self, owner: &Owner) -> InstanceId {
        self.entropy.instance_id(owner.place(), self.wall)
    }

    fn wall_after(&self, time: Duration) -> Timestamp {
        let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        Timestamp::from_millis(self.wall.as_millis().saturating_add(millis))
    }
}
