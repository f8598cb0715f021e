//! The commands that the scheduler gives. Each only sets a value, or passes the command on to its handler.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use matching::{Placement, RejectReason};
use model::content::messages::{Seeded, Slot};
use model::copying::Report;
use model::{
    AgentId, AppId, FrameworkId, InstanceId, OfferId, PathId, Resources, Role, TaskId, Timestamp,
};
use proto::mesos::v1::offer::Operation;
use run_spec::{RunSpec, VersionedRunSpec};
use wire::volumes::{Protection, Reason};

use super::launches::place_in_set;
use crate::{
    Attachment, Context, Neighbour, Owner, Prepared, Records, Refusal, Rename, Seat, Site, User,
    VolumeChange, VolumeRefusal, VolumeSet, Volumes, role_within,
};

impl Volumes {
    /// The instances that are stopped from now until the next call count as stopped together.
    pub fn begin_turn(&mut self) {
        self.sets.begin_turn();
    }

    /// The connection to the master has ended.
    pub fn disconnected(&mut self) {
        self.env.framework = None;
    }

    /// An app has this definition now, or has been destroyed.
    pub fn define(&mut self, app: &AppId, definition: Option<&Arc<VersionedRunSpec>>) {
        let resident = definition.filter(|it| it.spec.is_resident());
        self.pending.scan.add_roles(resident.map(|it| role_within(it.spec.role())));
        self.apps.define(app, definition);
    }

    /// The instances on `agent` have to leave it, or no longer have to.
    pub fn set_vacated(&mut self, agent: &AgentId, is_vacated: bool) {
        self.env.agents.set_vacated(agent, is_vacated);
    }

    /// Whether the cluster has an off-site repository, which then gets the snapshots of all volumes.
    pub fn set_offsite(&mut self, has_offsite: bool) {
        if std::mem::replace(&mut self.inventory.internal.has_offsite, has_offsite) != has_offsite {
            self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
        }
    }

    /// Begins or ends the time in which the off-site repository may only be read.
    pub fn rehearse(&mut self, cx: &mut Context, is_on: bool) {
        self.inventory.internal.is_offsite_read_only = is_on;
        self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
        cx.want_offers();
    }

    /// Keeps the new volumes of these apps off these agents, for the offers that come next.
    pub fn withhold(&mut self, agents: BTreeMap<AppId, BTreeSet<AgentId>>) {
        self.env.agents.withhold(agents);
    }

    /// The upgrade of `app` waits no longer.
    pub fn stop_sparing(&mut self, app: &AppId) {
        self.inventory.cramped.remove(app);
        self.pending.scan.take_for(app);
    }

    /// An agent reports on its jobs and leases.
    pub fn reported(&mut self, cx: &mut Context, agent: &AgentId, report: Report) {
        self.disks(cx).reported(agent, report);
    }

    /// Sends the requests that are due. Runs at the end of each of the scheduler's commands.
    pub fn send_requests(&mut self, cx: &mut Context) {
        self.disks(cx).send_requests();
    }

    /// The master has listed these agents with their host names, or without one as lost.
    pub fn agents_listed(
        &mut self,
        cx: &mut Context,
        agents: Vec<(AgentId, Option<Arc<str>>)>,
        is_complete: bool,
    ) {
        self.disks(cx).agents_listed(agents, is_complete);
    }

    /// Resumes work on the loaded records. If the masters have been restored from a backup, it marks all sets as unverified.
    pub fn resume(&mut self, cx: &mut Context) {
        self.disks(cx).resume();
    }

    /// An operator has removed these agents for good.
    pub fn agents_gone(&mut self, cx: &mut Context, gone: &[AgentId]) {
        self.disks(cx).agents_gone(gone);
    }

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, records: Records) {
        self.disks(cx).restore(records);
    }

    /// These are all services of `group` now.
    pub fn note_group(&mut self, cx: &mut Context, group: &PathId, neighbours: Vec<Neighbour>) {
        self.users(cx).note_group(group, neighbours);
    }

    /// Finds machines among `offers` for those of `waiting` that need one. `usable` are all machines that take tasks.
    pub fn place_waiting(
        &mut self,
        cx: &mut Context,
        waiting: Vec<AppId>,
        offers: &[Offer],
        usable: &dyn Fn() -> Vec<Site>,
    ) {
        self.users(cx).place_waiting(waiting, offers, usable);
    }

    /// Lets go of the paths of the services within `id`, and of those that share them. They begin anew on `to`. Without
    /// that they go anywhere, but only from a machine that is not `usable`.
    ///
    /// # Errors
    /// If `to` is not usable, or there is no such path.
    pub fn release(
        &mut self,
        cx: &mut Context,
        id: &PathId,
        to: Option<&str>,
        usable: &[Site],
    ) -> Result<(), VolumeRefusal> {
        self.users(cx).release(id, to, usable)
    }

    /// An app or a job is like this now. It may have no mounts any more.
    pub fn note_user(&mut self, cx: &mut Context, id: &AppId, user: User) {
        self.users(cx).note_user(id, user);
    }

    /// A task without an instance is alive on `agent`, or no longer. Nobody knows which volumes of its group it has.
    pub fn note_stray(&mut self, cx: &mut Context, task: &TaskId, agent: Option<&AgentId>) {
        self.users(cx).note_stray(task, agent);
    }

    /// Stores the set of an instance as `placement` makes it, for the run with the number `incarnation`.
    pub fn prepare(
        &mut self,
        cx: &mut Context,
        (instance, incarnation): (&InstanceId, u64),
        spec: &RunSpec,
        offer: &Offer,
        placement: &Placement,
    ) -> Option<Prepared> {
        self.placement(cx).prepare((instance, incarnation), spec, offer, placement)
    }

    /// Returns the instances in `seats` that have to keep running, because `target` is not known to fit in their place. Their app is
    /// reviewed again with the next offer of their agent.
    pub fn spare(
        &mut self,
        cx: &mut Context,
        target: &VersionedRunSpec,
        seats: Vec<Seat>,
    ) -> BTreeSet<InstanceId> {
        self.placement(cx).spare(target, seats)
    }

    /// Takes the offers of a role of volumes before any launch does. Returns the operations for each, and leaves in
    /// `offers` what those leave.
    pub fn offered(
        &mut self,
        cx: &mut Context,
        role: &Role,
        offers: &mut [Offer],
    ) -> BTreeMap<OfferId, Vec<Operation>> {
        self.placement(cx).offered(role, offers)
    }

    /// Gives each of `slots`, which come with their hosts, the number of an instance of `app`. The tasks of the app have the
    /// numbers in `held`. Returns the number of each task that has a slot.
    pub fn adopt_slots(
        &mut self,
        cx: &mut Context,
        app: &AppId,
        role: &Role,
        slots: Vec<(&str, &Slot)>,
        held: &BTreeSet<u32>,
    ) -> BTreeMap<TaskId, u32> {
        self.ownership(cx).adopt_slots(app, role, slots, held)
    }

    /// Keeps `id` on the machine on which it has been found to have data at `path`, unless its group has that already.
    pub fn bind(&mut self, cx: &mut Context, id: &AppId, site: &Site, path: PathBuf) {
        self.ownership(cx).bind(id, site, path);
    }

    /// Deletes a set from [`Self::needless_sets`]. Its instance gets a new one, if it needs any.
    pub fn delete_needless(&mut self, cx: &mut Context, set: &VolumeSet) {
        self.ownership(cx).delete_needless(set);
    }

    /// Takes a set from [`Self::stranded_sets`] away from its instance.
    pub fn leave_behind(&mut self, cx: &mut Context, set: &VolumeSet, is_unwritten: bool) {
        self.ownership(cx).leave_behind(set, is_unwritten);
    }

    /// Follows the apps and jobs of one change, each before and after it.
    pub fn note_change(&mut self, cx: &mut Context, pairs: &[[Option<RunSpec>; 2]]) {
        self.ownership(cx).note_change(pairs);
    }

    /// Carries out a rename that [`Inventory::can_rename`] has accepted, or what is left of it.
    pub fn rename(&mut self, cx: &mut Context, rename: &Rename) {
        self.ownership(cx).rename(rename);
    }

    /// Changes the volume with this uuid, and the others of its set.
    ///
    /// # Errors
    /// If that is refused; nothing has changed then.
    pub fn change(
        &mut self,
        cx: &mut Context,
        uuid: &str,
        change: VolumeChange,
    ) -> Result<(), Refusal> {
        self.ownership(cx).change(uuid, change)
    }

    /// Ends an instance for good, and keeps its volumes.
    pub fn wipe(&mut self, cx: &mut Context, instance: &InstanceId) {
        self.ownership(cx).wipe(instance);
    }

    /// Gives an app its volumes back when a rollback undoes its destruction at `end`. A namesake that has come and gone
    /// before or since has left other ones.
    pub fn reclaim(&mut self, cx: &mut Context, spec: &RunSpec, end: Timestamp) {
        self.ownership(cx).reclaim(spec, end);
    }

    /// Keeps a set from [`Self::dispensable_sets`], which evicts its users and has its name made anew.
    pub fn give_up(&mut self, cx: &mut Context, set: &VolumeSet) {
        self.ownership(cx).give_up(set);
    }

    /// The off-site repository has a new location, which has none of the snapshots so far.
    pub fn offsite_moved(&mut self, cx: &mut Context) {
        self.snapshots(cx).offsite_moved();
    }

    /// Sets how the volumes of an app are protected. That of the root group is the default for new apps.
    ///
    /// # Errors
    /// If the app does not exist, or has no volumes.
    pub fn protect(
        &mut self,
        cx: &mut Context,
        app: &AppId,
        protection: Protection,
    ) -> Result<(), Refusal> {
        self.store(cx).protect(app, protection)
    }

    /// Drops the protection of a destroyed app or a deleted name, unless its data could still come back.
    pub fn forget_owner(&mut self, cx: &mut Context, owner: &Owner) {
        self.store(cx).forget_owner(owner);
    }

    /// Notes that an instance is about to be stopped.
    pub fn stopping(&mut self, cx: &mut Context, instance: &InstanceId) {
        self.store(cx).stopping(instance);
    }

    /// Looks at the offers of `roles` too, in which there may be reservations without a record.
    pub fn scan_roles(&mut self, cx: &mut Context, roles: BTreeSet<Role>) {
        self.store(cx).scan_roles(roles);
    }

    /// An agent handles the master's orders in turn, so it has made the set if it has started the task.
    pub fn task_started(&mut self, cx: &mut Context, instance: &InstanceId) {
        self.store(cx).task_started(instance);
    }

    /// Notes that the task of an instance has ended, so that its set is offered again.
    pub fn task_ended(&mut self, cx: &mut Context, instance: &InstanceId) {
        self.store(cx).task_ended(instance);
    }

    /// The master has accepted the subscription.
    pub fn subscribed(&mut self, cx: &mut Context, framework: FrameworkId) {
        (self.env.framework, self.env.connected_at) = (Some(framework), cx.now);
        (self.inspections.agents, self.inspections.is_complete) = Default::default();
        self.apps.ending.forget_strays();
        self.copying.resume_channels(cx.now);
        self.disks(cx).review_resync();
    }

    /// An instance with volumes has changed, or is gone.
    pub fn attach(&mut self, cx: &Context, instance: &InstanceId, attachment: Option<Attachment>) {
        let attachments = &mut self.inventory.internal.attachments;
        match attachment {
            Some(attachment) => attachments.insert(instance.clone(), attachment),
            None => attachments.remove(instance),
        };
        if attachment.is_some_and(Attachment::waits_for_launch)
            && let Some(set) = self.inventory.set_of(instance)
        {
            self.inspections.request(&mut self.copying, cx.now, &set.agent, Some(&set.label));
        }
    }

    /// Runs before an app is reconciled. It also completes a destruction or a wipe that a failover has interrupted.
    ///
    /// A rollback tells destructions apart by the time from `removal`, so that must not depend on which leader gets here.
    pub fn review(
        &mut self,
        cx: &mut Context,
        app: &AppId,
        removal: &dyn Fn() -> Option<(Timestamp, Reason)>,
    ) {
        let has_conflict = self.ownership(cx).review_app(app, removal);
        if has_conflict {
            self.disks(cx).resolve_conflicts(app);
        }
    }

    /// Runs after an app has been reconciled.
    pub fn review_copies(&mut self, app: &AppId) {
        self.copying.wake_sets_of(&self.inventory, &self.env.agents, app);
    }

    /// `agent` has said which of its volumes with trees a program has written to.
    pub fn note_writes(&mut self, cx: &mut Context, agent: &AgentId, reported: &[Seeded]) {
        self.snapshots(cx).note_unwritten(agent, reported);
        self.ownership(cx).clean_up_given_up(agent, reported);
    }

    /// Fits an instance into its set, and into as much more of `left` as a changed definition needs. `None` if a volume of
    /// the set is not in `left`.
    pub fn place(
        &mut self,
        set: &VolumeSet,
        definition: &VersionedRunSpec,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placement, Vec<RejectReason>>> {
        place_in_set(&mut self.entropy, set, definition, offer, left)
    }

    /// An offer of `agent` has not suited `app`. Returns whether that is news for an instance that could have started there.
    pub fn note_refusal(&mut self, cx: &Context, app: &RunSpec, agent: &AgentId) -> bool {
        let ready = self.view().numbers_ready_on(cx, app.id(), agent);
        let known = self.creation.refused.len();
        self.creation.refused.extend(ready.into_iter().map(|number| (app.id().clone(), number)));
        self.creation.refused.len() > known
    }

    /// Asks for offers for `time` longer than it takes to see them all.
    pub fn scan_offers_for(&mut self, cx: &mut Context, time: Duration) {
        self.pending.scan_offers_for(cx, time);
    }
}
