//! The questions that the scheduler and its other parts ask.

use std::collections::BTreeSet;
use std::sync::Arc;

use matching::Mounted;
use model::content::messages::Seeded;
use model::{AgentId, AppId, InstanceId, Instant, PathId, Resources, Role, VolumeId};
use run_spec::RunSpec;

use crate::{Context, Inventory, Neighbour, Owner, VolumeSet, Volumes};

impl Volumes {
    /// The state for readers.
    pub const fn inventory(&self) -> &Inventory {
        &self.inventory
    }

    /// The roles in which there may be volumes.
    pub const fn roles(&self) -> &BTreeSet<Role> {
        self.pending.scan.roles()
    }

    /// Whether the services of `group` had a path or a shared network at the last [`Self::note_group`].
    pub fn follows_group(&self, group: &PathId) -> bool {
        self.affinities.has_group(group)
    }

    /// Whether that is so for any group.
    pub fn follows_any_group(&self) -> bool {
        !self.affinities.is_empty()
    }

    /// The services that use the namespaces of `id`.
    pub fn guests_of(&self, id: &AppId) -> Vec<AppId> {
        self.affinities.namespace_users_of(id)
    }

    /// Whether messages go to any agent. The master passes them on only for a framework with [`crate::ROLE`].
    pub fn has_channels(&self) -> bool {
        !self.copying.channels.is_empty()
    }

    /// Whether a task of `app` that was given up is still ending on `agent`.
    pub fn has_stray(&self, app: &AppId, agent: &AgentId) -> bool {
        self.apps.ending.strays_on(agent).any(|it| it == *app)
    }

    /// Whether the masters have been restored, and the agents are still being asked what they have.
    pub fn is_resyncing(&self) -> bool {
        self.resync.is_under_way()
    }

    /// Whether any set is on `agent`.
    pub fn has_sets_on(&self, agent: &AgentId) -> bool {
        !self.sets.on(agent).is_empty()
    }

    /// Whether offers are wanted although no instance may be waiting.
    pub fn is_scanning_offers(&self) -> bool {
        self.pending.scan.is_under_way()
            || !self.creation.searches.is_empty()
            || !self.inventory.cramped.is_empty()
    }

    /// Whether the last [`Self::note_group`] is still up to date for the service `id`.
    pub fn is_noted(&self, id: &AppId, now: Option<&Neighbour>) -> bool {
        self.view().is_noted(id, now)
    }

    /// Whether an instance may have been paused for a snapshot after `time`.
    pub fn was_paused_since(&self, instance: &InstanceId, time: Instant) -> bool {
        self.view().was_paused_since(instance, time)
    }

    /// The sets that an instance has or mounts.
    pub fn sets_of(&self, instance: &InstanceId) -> Vec<Arc<VolumeSet>> {
        self.view().sets_of(instance)
    }

    /// Whether data is being restored for `owner` or may yet be found. It gets no empty volumes meanwhile.
    pub fn awaits_data(&self, owner: impl Into<Owner>) -> bool {
        self.view().awaits_data(owner)
    }

    /// The apps whose data is leaving an agent, each with that agent.
    pub fn moving(&self) -> impl Iterator<Item = (&AppId, &AgentId)> {
        self.view().moving()
    }

    /// Whether `user` may start on `agent`, as far as the volumes of its paths say.
    pub fn has_paths_on(&self, cx: &Context, user: &AppId, agent: &AgentId) -> bool {
        self.view().has_paths_on(cx, user, agent)
    }

    /// The numbers of the instances of `app` that wait to start on their volumes on `agent`.
    pub fn numbers_awaited_on(&self, app: &AppId, agent: &AgentId) -> BTreeSet<u32> {
        self.view().numbers_awaited_on(app, agent)
    }

    /// The own volumes on `agent` that it has just `reported` as idle and unwritten, and whose instances are gone or cannot
    /// start there. `takes` says whether the agent takes new tasks of a definition.
    pub fn needless_sets(
        &self,
        agent: &AgentId,
        reported: &[Seeded],
        takes: impl Fn(&RunSpec) -> bool,
    ) -> Vec<Arc<VolumeSet>> {
        self.view().needless_sets(agent, reported, takes)
    }

    /// The own volumes that instances of `app` need not wait for, each with whether it is unwritten. Their agents are lost,
    /// or take no new tasks. `takes` says whether an agent does, and `has_room` whether any but that one does.
    pub fn stranded_sets(
        &self,
        app: &AppId,
        is_unwritten: impl Fn(&VolumeSet) -> bool,
        takes: impl Fn(&RunSpec, &AgentId) -> bool,
        has_room: impl Fn(&RunSpec, &AgentId) -> bool,
    ) -> Vec<(Arc<VolumeSet>, bool)> {
        self.view().stranded_sets(app, is_unwritten, takes, has_room)
    }

    /// The sets whose first volume `agent` has `offered`, and on which a waiting instance may start.
    pub fn awaited_in(
        &self,
        cx: &Context,
        agent: &AgentId,
        offered: &Resources,
    ) -> impl Iterator<Item = &Arc<VolumeSet>> {
        self.view().awaited_in(cx, agent, offered)
    }

    /// The volumes that `spec` names, and those of its instance with `number`, if a task may start on them on `agent` now.
    pub fn mounted_for(
        &self,
        cx: &Context,
        spec: &RunSpec,
        number: Option<u32>,
        agent: &AgentId,
    ) -> Option<Mounted> {
        self.view().mounted_for(cx, spec, number, agent)
    }

    /// The users that wait to start on `agent`, and can start nowhere else.
    pub fn awaiting(&self, agent: &AgentId) -> Vec<AppId> {
        self.view().awaiting(agent)
    }

    /// The volumes of `user` that may be given up now: all, if their agent is lost or being vacated and `is_unwritten` accepts all that
    /// are linked with them. `has_room` says whether an agent other than the given one suits these definitions. An agent that still
    /// answers has to have looked at its folders since it is being vacated, which `has_looked` says.
    pub fn dispensable_sets(
        &self,
        user: &AppId,
        is_unwritten: impl Fn(&AgentId, &VolumeId) -> bool,
        has_looked: impl Fn(&AgentId) -> bool,
        has_room: impl Fn(&AgentId, &[&RunSpec]) -> bool,
    ) -> Vec<Arc<VolumeSet>> {
        self.view().dispensable_sets(user, is_unwritten, has_looked, has_room)
    }

    /// The apps and jobs that mount a volume of `agent`.
    pub fn users_at(&self, agent: &AgentId) -> Vec<AppId> {
        self.view().users_at(agent)
    }

    /// Removes from `reported` what `agent` may have found before a transfer has filled the volume. That would pass for one
    /// without data. `is_looking` says whether the agent has yet to answer the request to look again.
    pub fn drop_outdated(&self, agent: &AgentId, reported: &mut Vec<Seeded>, is_looking: bool) {
        self.view().drop_outdated(agent, reported, is_looking);
    }

    /// Whether `agent` has a set that was given up, and that no task may have any more.
    pub fn has_given_up(&self, agent: &AgentId) -> bool {
        self.view().has_given_up(agent)
    }
}
