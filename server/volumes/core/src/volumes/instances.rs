//! Follows the instances that have volumes of their own, and lets go of the volumes that would hold one back for nothing.
//!
//! **Invariant:** such a volume is deleted unasked only once its agent reports no writes and no container.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::content::messages::{Seeded, Writes};
use model::{AgentId, AppId};
use run_spec::RunSpec;

use crate::own::Share;
use crate::volumes::handlers::{UserHandler, View};
use crate::{Context, User, VolumeSet};

impl UserHandler<'_> {
    /// Brings the users that stand for the instances of `app` up to date. `is_redefined` if all of them have changed.
    pub(super) fn note_instances(&mut self, app: &AppId, user: &User, is_redefined: bool) {
        let (before, now) = (
            self.inventory.internal.instance_users.get(app).cloned().unwrap_or_default(),
            self.inventory.shares(app, user),
        );
        for (number, old) in before.iter().filter(|(number, _)| !now.contains_key(*number)) {
            self.change_user(app, old, User::default().instance(app, *number, Share::default()));
        }
        for (number, share) in now {
            let old = before.get(&number);
            if is_redefined || old.is_none_or(|it| !share.is_that_of(it)) {
                self.change_user(
                    app,
                    &old.cloned().unwrap_or_default(),
                    user.instance(app, number, share),
                );
            }
        }
    }

    pub(super) fn index_instance(&mut self, app: &AppId, number: u32, user: User) {
        if user.waiting == 0 {
            self.creation.refused.remove(&(app.clone(), number));
        }
        let all = self.inventory.internal.instance_users.entry(app.clone()).or_default();
        if user.has_mounts() {
            all.insert(number, Arc::new(user));
        } else {
            all.remove(&number);
        }
        if all.is_empty() {
            self.inventory.internal.instance_users.remove(app);
        }
    }
}

impl View<'_> {
    /// See [`crate::Volumes::numbers_awaited_on`].
    pub(super) fn numbers_awaited_on(&self, app: &AppId, agent: &AgentId) -> BTreeSet<u32> {
        let sets = self.sets.on(agent);
        let held = sets.iter().filter(|set| set.is_held() && set.agent == *agent);
        let users = held.filter_map(|set| self.inventory.instance_user(set.owner.path()?));
        users
            .filter(|(id, user)| *id == app && user.waiting > 0)
            .filter_map(|(_, user)| user.number())
            .collect()
    }

    /// See [`crate::Volumes::needless_sets`].
    pub(super) fn needless_sets(
        &self,
        agent: &AgentId,
        reported: &[Seeded],
        takes: impl Fn(&RunSpec) -> bool,
    ) -> Vec<Arc<VolumeSet>> {
        let idle = BTreeSet::from_iter(
            reported.iter().filter(|it| it.state == Writes::None).map(|it| &it.id),
        );
        let is_blank = |set: &VolumeSet| {
            set.agent == *agent
                && self.is_settled(set)
                && set.copies.series.is_none()
                && set.volumes.iter().all(|it| idle.contains(&it.id))
        };
        let is_needless = |set: &VolumeSet| {
            let (app, number) = set.owner.instance()?;
            let users = self.inventory.users_of(&set.owner);
            let user = match users[..] {
                // One that nothing has used yet may have been made for an instance that is about to come.
                [] => return Some(set.incarnation > 0),
                [(_, user)] if user.own.is_some() && user.waiting > 0 => user,
                _ => return None,
            };
            let spec = &user.definition.as_ref().filter(|it| !it.spec.is_on_every_agent())?.spec;
            let is_stuck = if spec.has_mounts() {
                self.inventory.sets_named_in(spec).iter().any(|it| it.agent != *agent)
            } else {
                !takes(spec)
                    || self.env.agents.withholds(&app, agent)
                    || self.creation.refused.contains(&(app.clone(), number))
            };
            Some(is_stuck && self.inventory.own_sets_of(&app, number).iter().all(|it| is_blank(it)))
        };
        let mut sets = if idle.is_empty() { Vec::new() } else { self.sets.on(agent) };
        sets.retain(|set| is_blank(set) && is_needless(set) == Some(true));
        sets
    }

    /// See [`crate::Volumes::stranded_sets`].
    pub(super) fn stranded_sets(
        &self,
        app: &AppId,
        is_unwritten: impl Fn(&VolumeSet) -> bool,
        takes: impl Fn(&RunSpec, &AgentId) -> bool,
        has_room: impl Fn(&RunSpec, &AgentId) -> bool,
    ) -> Vec<(Arc<VolumeSet>, bool)> {
        // The volumes of an app with named ones go with those.
        if self.inventory.users.get(app).is_some_and(|it| it.has_mounts()) {
            return Vec::new();
        }
        let mut by_number = BTreeMap::<u32, Vec<_>>::new();
        for (number, set) in self.inventory.own_sets(app) {
            by_number.entry(number).or_default().push(set);
        }
        let is_stranded = |number: &u32, sets: &[&Arc<VolumeSet>]| {
            let user =
                self.inventory.internal.instance_users.get(app).and_then(|it| it.get(number));
            let spec = user
                .and_then(|it| it.definition.as_ref())
                .map(|it| &it.spec)
                .filter(|it| !it.is_on_every_agent());
            let is_chosen = spec.is_some_and(RunSpec::may_start_empty);
            let waits = user.is_some_and(|it| it.waiting > 0);
            sets.iter().all(|set| {
                let is_closed =
                    || is_chosen && waits && spec.is_some_and(|it| !takes(it, &set.agent));
                (self.is_out_of_reach(set) || is_closed())
                    && (is_chosen || is_unwritten(set))
                    && self.is_settled(set)
                    && spec.is_none_or(|it| has_room(it, &set.agent))
            })
        };
        let stranded = by_number
            .iter()
            .filter(|(number, sets)| is_stranded(number, sets))
            .flat_map(|(_, sets)| sets);
        stranded.map(|set| (Arc::clone(set), is_unwritten(set))).collect()
    }

    /// Whether `set` is held, and nothing is about to change that.
    fn is_settled(&self, set: &VolumeSet) -> bool {
        set.is_held()
            && set.is_confirmed
            && set.copies.transfer.is_none()
            && set.doubt().is_none()
            && !self.resync.is_under_way()
    }

    /// The numbers of the instances of `app` that wait for `agent`, and whose volumes are ready.
    pub(super) fn numbers_ready_on(&self, cx: &Context, app: &AppId, agent: &AgentId) -> Vec<u32> {
        let is_ready = |number: &u32| {
            let sets = self.inventory.own_sets_of(app, *number);
            sets.iter().all(|set| set.is_mountable() && self.is_ready(cx, set))
        };
        self.numbers_awaited_on(app, agent).into_iter().filter(is_ready).collect()
    }
}
