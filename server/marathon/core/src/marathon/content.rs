//! Runs the core of the content store, so that its writes are committed with ours, and frees apps from the machines of
//! folders that they have never written to.

use std::collections::BTreeSet;

use content_core::{Change, Content, Effect, Member, Needs};
use model::content::Digest;
use model::content::messages::Report;

use model::copying::ROLE;
use model::lacks::Lack;
use model::{AgentId, AppId, Role};
use volumes_core::User;

use super::Marathon;
use crate::effect::{Call, Refusal};
use crate::roster::Agent;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

struct Definitions<'a> {
    state: &'a Snapshot,
    is_hearing: bool,
}

impl Needs for Definitions<'_> {
    fn roots(&self) -> BTreeSet<Digest> {
        self.state.stored_specs().flat_map(RunSpec::roots).map(|it| it.digest).collect()
    }

    fn is_hearing(&self) -> bool {
        self.is_hearing
    }
}

/// The listed agents as the store sees them.
pub(super) fn members(agents: &[(AgentId, Option<Agent>)]) -> Vec<(AgentId, Option<Member>)> {
    let member = |it: &Agent| {
        (!Lack::Upgrade.is_in(&it.attributes))
            .then(|| Member { host: it.host.clone(), is_deactivated: it.is_deactivated })
    };
    agents.iter().map(|(id, it)| (id.clone(), it.as_ref().and_then(member))).collect()
}

impl Marathon {
    /// Gives the store a command, and carries out the effects.
    pub(super) fn with_content<T>(
        &mut self,
        command: impl FnOnce(&mut Content, &dyn Needs) -> T,
    ) -> T {
        self.content.advance(self.clocks());
        let needs = Definitions { state: &self.state, is_hearing: self.volumes.is_resyncing() };
        let answer = command(&mut self.content, &needs);
        let effects = self.content.settle();
        self.state.content = self.content.snapshot().clone();
        effects.into_iter().for_each(|it| self.act_for_content(it));
        answer
    }

    fn act_for_content(&mut self, effect: Effect) {
        match effect {
            Effect::Persist(write) => self.persist(write),
            Effect::JoinRole => self.join(&Role::from(ROLE)),
            Effect::Tell(agent, request) => self.call(Call::Content { agent, request }),
            Effect::CopiesReported => self.adopt_copies(),
            Effect::Seeded(agent, all) => {
                self.note_writes(&agent, &all);
                // An upgrade may have to stop the old instance first after all.
                let users = self.volumes.users_at(&agent);
                users
                    .iter()
                    .filter(|it| self.state.locks.contains_key(*it))
                    .for_each(|it| self.pending.touch(it));
            }
            Effect::ReviewTies(agent) => self.review_ties(&agent),
            Effect::Surveyed(agent) => self.loosen_ties_at(&agent),
        }
    }

    pub(super) fn store_reported(&mut self, agent: &AgentId, mut report: Report) {
        self.volumes.drop_outdated(agent, &mut report.volumes, self.content.is_surveying(agent));
        self.with_content(|it, _| it.reported(agent, report));
    }

    pub(super) fn change_content(&mut self, change: Change) -> Result<(), Refusal> {
        if let Change::Remove { root, name } = &change
            && let Some(user) = self.state.user_of_image(name, *root)
        {
            return Err(content_core::Refusal::InUse(name.clone(), user.clone()).into());
        }
        Ok(self.with_content(|content, needs| content.change(change, needs))?)
    }

    pub(super) fn list_stores(
        &mut self,
        members: Vec<(AgentId, Option<Member>)>,
        is_complete: bool,
    ) {
        let lost =
            members.iter().filter(|(id, it)| it.is_none() && self.state.content.has_unwritten(id));
        let lost = Vec::from_iter(lost.map(|(id, _)| id.clone()));
        self.with_content(|it, _| it.agents_listed(members, is_complete));
        lost.iter().for_each(|it| self.review_ties(it));
    }

    /// Notes that the definition or the instances of an app or a job may have changed.
    pub(super) fn review_content_of(&mut self, id: &AppId) {
        let Some(spec) = self.state.present_spec(id) else { return };
        let (roots, has_copies) =
            (Vec::from_iter(spec.roots().map(|it| it.digest)), spec.has_own_copies());
        if has_copies || !roots.is_empty() {
            self.with_content(|content, _| {
                content.wake();
                roots.into_iter().for_each(|it| content.need(it));
            });
        }
    }

    /// A program may have written to a folder of `agent` since its last report.
    pub(super) fn ask_for_writes(&mut self, agent: &AgentId) {
        if self.state.content.has_unwritten(agent) {
            self.with_content(|content, _| content.survey(agent));
        }
    }

    /// The last report may be older than the last write of a destroyed app, and the next deploy decides by it what has data.
    /// So where a task has ended, the volumes count as written until the agent has looked again.
    pub(super) fn review_last_writes(&mut self, app: &AppId, now: &User) {
        let before = self.state.volumes.users.get(app).into_iter().flat_map(|it| &it.tasks);
        let mut left = BTreeSet::from_iter(before.map(|(agent, _)| agent.clone()));
        for (agent, _) in &now.tasks {
            left.remove(agent);
        }
        left.retain(|it| {
            self.state.content.has_unwritten(it) && self.state.content.agents.contains_key(it)
        });
        for agent in &left {
            self.with_content(|content, _| {
                content.forget_unwritten(agent);
                content.survey(agent);
            });
        }
    }

    fn loosen_ties_at(&mut self, agent: &AgentId) {
        self.volumes.users_at(agent).iter().for_each(|it| self.loosen_tie(it));
    }

    fn review_ties(&mut self, agent: &AgentId) {
        self.loosen_ties_at(agent);
        if self.volumes.has_given_up(agent) {
            // Only a report from after the end of the last task counts.
            self.with_content(|it, _| it.survey(agent));
        } else if !self.volumes.has_sets_on(agent) {
            self.with_content(|it, _| it.forget_unwritten(agent));
        }
    }

    /// Whether `agent` takes new tasks, and is of the right kind for `spec`.
    pub(super) fn may_run_on(&self, spec: &RunSpec, agent: &AgentId) -> bool {
        self.state.roster.agents.get(agent).is_some_and(|it| {
            let window =
                it.unavailability.and_then(|it| it.avoided(self.settings.maintenance_lead));
            !(it.is_deactivated
                || self.vacating.includes(agent)
                || window.is_some_and(|it| it.contains(&self.wall())))
                && self.state.content.agents.contains_key(agent)
                && self.state.volumes.tied_host(spec.id()).is_none_or(|host| host == &*it.host)
                && matching::belongs_on(spec, &it.host, &it.attributes)
        })
    }

    /// Has the volumes of `user` made anew elsewhere, if they have no writes and their agent is lost or being vacated.
    pub(super) fn loosen_tie(&mut self, user: &AppId) {
        let (content, volumes) = (&self.state.content, &self.state.volumes);
        let is_candidate =
            |spec| volumes.sets_named_in(spec).iter().any(|it| content.has_unwritten(&it.agent));
        if !(content.is_awake
            && self.state.roster.is_complete
            && self.state.present_spec(user).is_some_and(is_candidate))
        {
            return;
        }
        let has_room = |home: &AgentId, specs: &[&RunSpec]| {
            let mut others = content.agents.keys().filter(|it| *it != home);
            others.any(|agent| specs.iter().all(|it| self.may_run_on(it, agent)))
        };
        let sets = self.volumes.dispensable_sets(
            user,
            |agent, id| content.is_unwritten(agent, id),
            |agent| !self.content.is_surveying(agent),
            has_room,
        );
        sets.iter().for_each(|set| self.with_volumes(|it| it.give_up(set)));
    }
}
