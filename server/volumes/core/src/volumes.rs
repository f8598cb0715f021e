//! The state machine: the commands that tell it about its surroundings. Its state is in [`crate::parts`], and the modules
//! here have the steps that concern several of those.

mod adoption;
mod affinities;
mod conversion;
mod copying;
mod creation;
mod disk_reports;
mod host_paths;
mod inspections;
mod instances;
mod launches;
mod leaving;
mod lifecycle;
mod mounting;
mod promotion;
mod renaming;
mod requests;
mod resync;
mod room;
mod sizing;
mod spreading;
mod unwritten;
mod upkeep;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use model::{AgentId, AppId, FrameworkId, InstanceId, Role};
use run_spec::VersionedRunSpec;
use runtime::Part;

pub use self::launches::Prepared;
pub use self::renaming::Rename;
pub use self::room::Seat;
use crate::parts::{
    AgentRules, Apps, EndingTasks, Environment, OfferScan, Resync, SetIndex, Timer,
};
use crate::{Attachment, Context, Event, Inventory, Owner, Records, VolumeSet, role_within};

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

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Volumes {
    env: Environment,
    inventory: Inventory,
    sets: SetIndex,
    apps: Apps,
    agents: AgentRules,
    ending: EndingTasks,
    scan: OfferScan,
    resync: Resync,
    inspections: inspections::Inspections,
    creation: creation::Creation,
    affinities: affinities::Affinities,
    copying: copying::Copying,
}

impl Part for Volumes {
    type Timer = Timer;
    type Message = model::copying::Request;
    type Event = Event;
}

impl Volumes {
    /// A core without volumes. `generation` is that of the cluster.
    pub fn new(settings: Settings, seed: u128, generation: u64) -> Self {
        Self {
            env: Environment::new(settings, seed),
            inventory: Inventory::default(),
            sets: SetIndex::default(),
            apps: Apps::default(),
            agents: AgentRules::default(),
            ending: EndingTasks::default(),
            scan: OfferScan::default(),
            resync: Resync::new(generation),
            inspections: inspections::Inspections::default(),
            creation: creation::Creation::default(),
            affinities: affinities::Affinities::default(),
            copying: copying::Copying::default(),
        }
    }

    /// The instances that are stopped from now until the next call count as stopped together.
    pub fn begin_turn(&mut self) {
        self.sets.begin_turn();
    }

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, records: Records) {
        records.sets.into_iter().for_each(|it| self.restore_set(cx, it));
        for (agent, name, discard) in records.discards {
            self.restore_discard(cx, &agent, name, discard);
        }
        self.inventory.protections = records.protections;
        self.inventory.default_protection = records.default_protection;
        self.creation.due.extend(records.requested.keys().cloned());
        (self.inventory.requested, self.inventory.aliases) = (records.requested, records.aliases);
        self.inventory.requested.clone().keys().for_each(|it| self.index_host_volume(it));
        self.resync.restore(records.generation, records.awaited);
    }

    /// The master has accepted the subscription.
    pub fn subscribed(&mut self, cx: &mut Context, framework: FrameworkId) {
        (self.env.framework, self.env.connected_at) = (Some(framework), cx.now);
        (self.inspections.agents, self.inspections.is_complete) = Default::default();
        self.ending.forget_strays();
        self.resume_channels(cx);
        self.review_resync(cx);
    }

    /// The connection to the master has ended.
    pub fn disconnected(&mut self) {
        self.env.framework = None;
    }

    /// An app has this definition now, or has been destroyed.
    pub fn define(&mut self, app: &AppId, definition: Option<&Arc<VersionedRunSpec>>) {
        let resident = definition.filter(|it| it.spec.is_resident());
        self.scan.add_roles(resident.map(|it| role_within(it.spec.role())));
        self.apps.define(app, definition);
    }

    /// An instance with volumes has changed, or is gone.
    pub fn attach(&mut self, cx: &Context, instance: &InstanceId, attachment: Option<Attachment>) {
        match attachment {
            Some(attachment) => self.inventory.attachments.insert(instance.clone(), attachment),
            None => self.inventory.attachments.remove(instance),
        };
        if attachment.is_some_and(Attachment::waits_for_launch)
            && let Some(set) = self.set_of(instance)
        {
            self.inspect(cx, &set.agent, Some(&set.label));
        }
    }

    /// The instances on `agent` have to leave it, or no longer have to.
    pub fn set_vacated(&mut self, agent: &AgentId, is_vacated: bool) {
        self.agents.set_vacated(agent, is_vacated);
    }

    /// Does what is due.
    pub fn tick(&mut self, cx: &mut Context) {
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Scan => self.scan.end(),
                Timer::Reservation(label) => self.check_reservation(cx, &label),
                Timer::Expiry(label) => self.expire(cx, &label),
                Timer::Copies(label) => self.copying.wake(label),
                Timer::Channel(agent) => self.channel_is_due(&agent),
                Timer::Inspection(agent) => self.inspect_again(cx, &agent),
                Timer::Resync => self.review_resync(cx),
                Timer::Placing(path) => self.widen_search(cx, path),
                Timer::Colocation => cx.want_offers(),
            }
        }
    }

    /// The state for readers.
    pub const fn inventory(&self) -> &Inventory {
        &self.inventory
    }

    /// The roles in which there may be volumes.
    pub const fn roles(&self) -> &BTreeSet<Role> {
        self.scan.roles()
    }

    /// Whether no new data may go to the agent of `offer`.
    fn avoids(&self, cx: &Context, offer: &Offer) -> bool {
        self.agents.is_vacated(&offer.agent)
            || offer.is_avoided(self.env.settings.maintenance_lead, cx.wall)
    }

    /// Has the apps reviewed whose instances may have to follow a change of the sets of `owner`.
    fn announce(&mut self, cx: &mut Context, owner: &Owner) {
        let users = self
            .inventory
            .users_of(owner)
            .into_iter()
            .filter(|(_, it)| !it.is_job)
            .map(|(it, _)| it);
        cx.emit_all(owner.app().into_iter().chain(users).cloned().map(Event::Changed));
        self.creation.due.extend(owner.path().cloned());
    }

    /// Whether `owner` could go on with the volumes of `set`.
    fn can_take(&self, owner: &Owner, set: &VolumeSet) -> bool {
        match owner {
            Owner::App(app) => self.apps.get(app).is_some_and(|it| set.can_serve(&it.spec)),
            Owner::Name(_) => set.volumes.len() == 1,
        }
    }

    /// Whether `owner` can take a set without giving one up.
    fn has_vacancy(&self, owner: &Owner) -> bool {
        match owner {
            Owner::App(app) => {
                self.apps.get(app).is_some_and(|it| self.inventory.has_vacancy(&it.spec))
            }
            Owner::Name(path) => self.inventory.held_by(path).is_none(),
        }
    }

    fn new_label(&mut self, cx: &Context, owner: &Owner) -> InstanceId {
        self.env.entropy.instance_id(owner.place(), cx.wall)
    }
}
