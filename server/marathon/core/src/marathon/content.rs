//! Tells the content store what apps need, and the volumes what the store's agents have found in their folders.
//!
//! A volume that an image or a folder has filled, and that nobody has written to since, is called unwritten. It can be made
//! anew on any agent, so it keeps no app on a machine that is lost or drained.

use std::collections::BTreeSet;

use content_core::{Change, Member};
use model::content::messages::{Report, Seeded};
use model::lacks::Lack;
use model::{AgentId, AppId};
use volumes_core::{User, role_within};

use super::Marathon;
use crate::roster::Agent;
use crate::run_spec::RunSpec;

/// The listed agents as the store sees them. One that has yet to be upgraded has no store.
pub(super) fn members(agents: &[(AgentId, Option<Agent>)]) -> Vec<(AgentId, Option<Member>)> {
    let member = |agent: &Agent| {
        let Agent { host, is_deactivated, attributes, .. } = agent;
        (!Lack::Upgrade.is_in(attributes))
            .then(|| Member { host: host.clone(), is_deactivated: *is_deactivated })
    };
    agents.iter().map(|(id, agent)| (id.clone(), agent.as_ref().and_then(member))).collect()
}

impl Marathon {
    pub(super) fn content_reported(&mut self, agent: &AgentId, mut report: Report) {
        self.volumes.drop_outdated(agent, &mut report.volumes, self.content.is_surveying(agent));
        self.with_content(|content, cx, _| content.reported(cx, agent, report));
    }

    pub(super) fn change_content(&mut self, change: Change) -> Result<(), content_core::Refusal> {
        if let Change::Remove { root, name } = &change
            && let Some(user) = self.state.user_of_image(name, *root)
        {
            return Err(content_core::Refusal::InUse(name.clone(), user.clone()));
        }
        self.with_content(|content, cx, needs| content.change(cx, change, needs))
    }

    pub(super) fn list_stores(
        &mut self,
        members: Vec<(AgentId, Option<Member>)>,
        is_complete: bool,
    ) {
        let lost = members.iter().filter(|(_, member)| member.is_none()).map(|(id, _)| id);
        let lost = Vec::from_iter(lost.filter(|id| self.state.content.has_unwritten(id)).cloned());
        self.with_content(|content, cx, _| content.agents_listed(cx, members, is_complete));
        lost.iter().for_each(|agent| self.review_unwritten(agent));
    }

    /// Notes that the definition or the instances of an app or a job may have changed.
    pub(super) fn review_content_of(&mut self, id: &AppId) {
        let Some(spec) = self.state.present_spec(id) else { return };
        let roots = Vec::from_iter(spec.roots().map(|root| root.digest));
        if spec.has_own_copies() || !roots.is_empty() {
            self.with_content(|content, cx, _| {
                content.wake(cx);
                roots.into_iter().for_each(|root| content.need(cx, root));
            });
        }
    }

    /// Has `agent` look at its unwritten volumes again, since a program may have written to one.
    pub(super) fn ask_for_writes(&mut self, agent: &AgentId) {
        if self.state.content.has_unwritten(agent) {
            self.with_content(|content, cx, _| content.survey(cx, agent));
        }
    }

    /// The last report may be older than the last write of a destroyed app, and the next deploy decides by it what has data.
    /// So where a task has ended, the volumes count as written until the agent has looked again.
    pub(super) fn review_last_writes(&mut self, app: &AppId, now: &User) {
        let before = self.state.volumes.users.get(app).into_iter().flat_map(|user| &user.tasks);
        let mut left = BTreeSet::from_iter(before.map(|(agent, _)| agent.clone()));
        for (agent, _) in &now.tasks {
            left.remove(agent);
        }
        let content = &self.state.content;
        left.retain(|agent| content.has_unwritten(agent) && content.agents.contains_key(agent));
        for agent in &left {
            self.with_content(|content, cx, _| {
                content.forget_unwritten(cx, agent);
                content.survey(cx, agent);
            });
        }
    }

    /// `agent` has said which of its volumes have writes.
    pub(super) fn note_writes(&mut self, agent: &AgentId, reported: &[Seeded]) {
        self.with_volumes(|volumes, cx| volumes.note_writes(cx, agent, reported));
        let may_run_here = |spec: &RunSpec| self.view().may_run_on(spec, agent);
        for set in self.volumes.needless_sets(agent, reported, may_run_here) {
            self.with_volumes(|volumes, cx| volumes.delete_needless(cx, &set));
        }
        // An upgrade may have to stop the old instance first after all.
        for user in self.volumes.users_at(agent) {
            if self.state.locks.contains_key(&user) {
                self.touch(&user);
            }
        }
    }

    /// Checks whether the unwritten volumes of `agent` are still needed there.
    pub(super) fn review_unwritten(&mut self, agent: &AgentId) {
        self.free_users_at(agent);
        if self.volumes.has_given_up(agent) {
            // Only a report from after the end of the last task counts.
            self.with_content(|content, cx, _| content.survey(cx, agent));
        } else if !self.volumes.has_sets_on(agent) {
            self.with_content(|content, cx, _| content.forget_unwritten(cx, agent));
        }
    }

    pub(super) fn free_users_at(&mut self, agent: &AgentId) {
        self.volumes.users_at(agent).iter().for_each(|user| self.free_user(user));
    }

    /// Has the volumes of `user` made anew elsewhere, if they are unwritten and their agent is lost or being vacated.
    pub(super) fn free_user(&mut self, user: &AppId) {
        let (content, view) = (&self.state.content, self.view());
        let has_unwritten = |spec| {
            let sets = self.state.volumes.sets_named_in(spec);
            sets.iter().any(|set| content.has_unwritten(&set.agent))
        };
        let knows_agents = content.is_awake && self.state.roster.is_complete;
        if !(knows_agents && self.state.present_spec(user).is_some_and(has_unwritten)) {
            return;
        }
        let has_room = |home: &AgentId, specs: &[&RunSpec]| {
            let mut others = content.agents.keys().filter(|agent| *agent != home);
            others.any(|agent| specs.iter().all(|spec| view.may_run_on(spec, agent)))
        };
        let sets = self.volumes.dispensable_sets(
            user,
            |agent, volume| content.is_unwritten(agent, volume),
            |agent| !self.content.is_surveying(agent),
            has_room,
        );
        for set in &sets {
            self.with_volumes(|volumes, cx| volumes.give_up(cx, set));
        }
    }

    /// Compat: makes volumes of the folders that instances have had since before 0.33.0, as agents report them.
    pub(super) fn adopt_copies(&mut self) {
        let content = self.state.content.clone();
        for (app, reports) in content.copies.iter().filter(|_| !content.is_calling) {
            // An agent that cannot tell yet may have a newer slot with the number of an idle one.
            let is_complete = reports.values().all(|report| !report.slots.is_empty());
            let mut slots = Vec::new();
            for (agent, report) in reports {
                let Some(agent) = content.agents.get(agent) else { continue };
                let usable = report.slots.iter().filter(|slot| is_complete || slot.task.is_some());
                slots.extend(usable.map(|slot| (&*agent.host, slot)));
            }
            let role = role_within(&self.state.tree.default_role(app));
            let held = self.view().with_tasks(app).filter_map(|it| it.number()).collect();
            let numbers =
                self.with_volumes(|volumes, cx| volumes.adopt_slots(cx, app, &role, slots, &held));
            self.with_apps(|apps| apps.placement().give_numbers(app, &numbers));
        }
        for (app, user) in &self.state.volumes.users.clone() {
            if user.replicas.awaits_adoption || content.copies.contains_key(app) {
                self.touch(app);
            }
        }
    }
}
