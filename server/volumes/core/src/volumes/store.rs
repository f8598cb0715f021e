//! Stores requests, aliases and parts of the record of a set, and tells the users of a set of its changes.

use std::sync::Arc;

use model::{AppId, InstanceId, VolumePath};
use wire::volumes::Activity;

use crate::copies::{Copies, Series};
use crate::parts::Timer;
use crate::records::{self, Path};
use crate::volumes::handlers::StoreHandler;
use crate::{Event, NewVolume, Owner, VolumeSet};

const MAX_PROBLEM_CHARS: usize = 1_000;

impl StoreHandler<'_> {
    /// Has the apps reviewed whose instances may have to follow a change of the sets of `owner`.
    pub(super) fn notify_users(&mut self, owner: &Owner) {
        let users = self.inventory.users_of(owner).into_iter();
        let apps = users.filter(|(_, user)| !user.is_job).map(|(id, _)| id);
        self.cx.emit_all(owner.app().into_iter().chain(apps).cloned().map(Event::Changed));
        self.pending.names.extend(owner.path().cloned());
    }

    pub(super) fn put_alias(&mut self, app: &AppId) {
        if self.inventory.internal.aliases.insert(app.clone()).is_none() {
            self.cx.persist(records::put_alias(app));
        }
    }

    pub(super) fn change_copies(&mut self, set: &VolumeSet, change: impl FnOnce(&mut Copies)) {
        let mut changed = set.clone();
        change(Arc::make_mut(&mut changed.copies));
        self.put(changed);
    }

    /// Like [`Self::change_copies`], and notes how a kind of work has ended.
    pub(super) fn finish_activity(
        &mut self,
        set: &VolumeSet,
        of: Activity,
        problem: Option<String>,
        change: impl FnOnce(&mut Copies),
    ) {
        let problem = problem.map(|it| it.chars().take(MAX_PROBLEM_CHARS).collect::<String>());
        if let Some(problem) = &problem {
            tracing::warn!("the volumes of {} have a problem ({of:?}): {problem}", set.instance);
        }
        self.copying.end_search(&set.label);
        let wall = self.cx.wall;
        self.change_copies(set, |copies| {
            copies.problems.remove(&of);
            copies.problems.extend(problem.map(|it| (of, (wall, it))));
            change(copies);
        });
    }

    pub(super) fn change_series(&mut self, set: &VolumeSet, change: impl FnOnce(&mut Series)) {
        self.change_copies(set, |it| it.series.iter_mut().next().map_or((), change));
    }

    /// Stores the request for a named volume, or deletes it.
    pub(super) fn put_request(&mut self, path: &VolumePath, wanted: Option<NewVolume>) {
        if let Some(wanted) = wanted {
            self.cx.persist(records::put_request(path, &wanted));
            self.inventory.requested.insert(path.clone(), wanted);
        } else if self.inventory.requested.remove(path).is_some() {
            self.cx.persist(Path::Request(path.clone()).delete());
        }
        self.index_host_volume(path);
        self.creation.searches.remove(path);
        self.pending.names.insert(path.clone());
    }

    /// Runs after each change of the sets of a name, or of the request for it.
    pub(super) fn index_host_volume(&mut self, name: &VolumePath) {
        let recorded = self.inventory.recorded_host_volume(name);
        if self.inventory.internal.host_volumes.set(name, recorded) {
            self.pending.groups.insert(name.group().clone());
        }
    }

    /// Has the description of a set written again.
    pub(super) fn renew_description(&mut self, mut set: VolumeSet) {
        if !set.disk.is_frozen() {
            set.disk.revision = self.resync.next(set.disk.revision);
        }
        self.put(set);
    }

    /// Has the tasks of apps killed that have `set` mounted. The runs of jobs go on.
    pub(super) fn evict_users(&mut self, set: &VolumeSet) {
        let users = self.inventory.users_of(&set.owner).into_iter();
        let there = users.filter(|(_, it)| !it.is_job && it.tasks_on(&set.agent).next().is_some());
        for (id, user) in there {
            self.cx.emit(Event::Evict(id.clone(), set.agent.clone(), user.number()));
        }
    }

    pub(super) fn await_reservation(&mut self, label: &InstanceId) {
        self.cx.timers.arm(
            self.cx.now + self.env.settings.reservation_timeout,
            Timer::Reservation(label.clone()),
        );
    }
}
