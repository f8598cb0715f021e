//! Tells the volumes who uses them and where those run, and has the apps follow the machines that the volumes choose.

use std::path::PathBuf;
use std::sync::Arc;

use matching::Mounted;
use model::standing::Standing;
use model::{AgentId, AppId, InstanceId, PathId, VolumePath};
use volumes_core::{Site, VolumeChange, VolumeRefusal, VolumeSet};
use wire::volumes::Reason;

use super::Marathon;
use crate::offer::Offer;
use crate::roster::Agent;
use crate::run_spec::{RunSpec, VersionedRunSpec};

impl Marathon {
    /// Has the persistent volumes of `app` follow its definition.
    pub(super) fn review_volumes(&mut self, app: &AppId) {
        let changes = self.state.changes.clone();
        let removal = || {
            let change = changes.values().rfind(|change| change.removes(app))?;
            let reason =
                if change.project.keeps_data { Reason::Omitted } else { Reason::Destroyed };
            Some((change.version, reason))
        };
        self.with_volumes(|volumes, cx| volumes.review(cx, app, &removal));
    }

    /// Notes what the app or job `id` mounts, and where. It runs before an app is reconciled, while its instances still show
    /// where it has run.
    pub(super) fn review_volume_user(&mut self, id: &AppId) {
        self.review_affinity(id);
        let Some(mut user) = self.view().volume_user(id) else { return };
        if user.definition.is_none() {
            self.review_last_writes(id, &user);
        }
        let has_own_volumes =
            user.definition.iter().chain(&user.earlier).any(|it| it.spec.has_own_copies());
        if has_own_volumes {
            if !self.state.content.copies.contains_key(id) {
                self.with_apps(|apps| apps.placement().number_by_place(id));
            }
            user.replicas = self.view().replicas_of(id);
        }
        self.with_volumes(|volumes, cx| volumes.note_user(cx, id, user));
        self.free_user(id);
        if has_own_volumes && self.state.roster.is_complete {
            self.leave_stranded_volumes(id);
        }
        self.with_apps(|apps| apps.placement().give_up_left_behind(id));
    }

    /// Frees the instances of `app` from lost or closed agents, where their volumes are unwritten or their owner wants that.
    fn leave_stranded_volumes(&mut self, app: &AppId) {
        let may_run_on = |spec: &RunSpec, agent: &AgentId| self.view().may_run_on(spec, agent);
        let has_room = |spec: &RunSpec, home: &AgentId| {
            self.state.roster.agents.keys().any(|agent| agent != home && may_run_on(spec, agent))
        };
        let is_unwritten = |set: &VolumeSet| self.state.is_unwritten_set(set);
        for (set, is_unwritten) in
            self.volumes.stranded_sets(app, is_unwritten, may_run_on, has_room)
        {
            self.with_volumes(|volumes, cx| volumes.leave_behind(cx, &set, is_unwritten));
        }
    }

    /// Keeps the instances in `stopping` running in whose place `target` could not start beside its volumes.
    pub(super) fn spare(&mut self, target: &VersionedRunSpec, stopping: &mut Vec<InstanceId>) {
        if !target.spec.is_resident() && !target.spec.has_mounts() {
            return self.volumes.get_mut().stop_sparing(target.spec.id());
        }
        let seats = self.view().seats_to_free(target, stopping);
        let spared = self.with_volumes(|volumes, cx| volumes.spare(cx, target, seats));
        stopping.retain(|instance| !spared.contains(instance));
    }

    /// Begins the days of grace of a volume whose project has been taken down.
    pub(super) fn delete_volume(&mut self, path: &VolumePath) {
        let outcome = self.with_volumes(|volumes, cx| {
            volumes.change(cx, &path.to_string(), VolumeChange::Delete)
        });
        if let Err(refusal) = outcome {
            tracing::warn!("the volume {path} is not deleted with its project: {refusal}");
        }
    }

    /// The named volumes with which a task of `spec` may start on `agent` now.
    pub(super) fn mounted_for(
        &self,
        spec: &RunSpec,
        number: Option<u32>,
        agent: &AgentId,
    ) -> Option<Mounted> {
        self.volumes.mounted_for(self.volumes.context(), spec, number, agent)
    }

    /// Keeps a service on the machine of its paths, and beside the services with which it shares a network namespace.
    fn review_affinity(&mut self, id: &AppId) {
        let Some(group) = id.parent() else { return };
        let needs_machine = |spec: &RunSpec| spec.guest_of().is_some() || spec.follows_paths();
        if !self.volumes.follows_group(&group)
            && !self.state.present_spec(id).is_some_and(needs_machine)
        {
            return;
        }
        // A deployment has every member reviewed, and the first has all of them noted.
        if !self.volumes.is_noted(id, self.view().neighbour(id).as_ref()) {
            self.note_group(&group);
        }
        for sharer in self.volumes.guests_of(id) {
            if self.state.jobs.jobs.contains_key(&sharer) {
                self.jobs.get_mut().revive();
            } else {
                self.with_apps(|apps| apps.placement().follow_network(&sharer));
            }
        }
        self.with_apps(|apps| apps.placement().follow_affinity(id));
    }

    fn note_group(&mut self, group: &PathId) {
        let members = self.view().neighbours_in(group);
        self.with_volumes(|volumes, cx| volumes.note_group(cx, group, members));
    }

    /// Gives machines to the services and jobs that wait for their first.
    pub(super) fn place_waiting(&mut self, offers: &[Offer]) {
        if !self.volumes.follows_any_group() {
            return;
        }
        let jobs = self.jobs.waiting().map(|job| job.id().clone());
        let waiting = Vec::from_iter(self.apps.tracking.launches.apps().cloned().chain(jobs));
        let usable = self.view().usable_sites();
        self.with_volumes(|volumes, cx| volumes.place_waiting(cx, waiting, offers, &usable));
    }

    /// What a task of `spec` would have on the agent of `offer`, apart from its number. `None` if it may not start there.
    pub(super) fn standing_on(&self, spec: &RunSpec, offer: &Offer) -> Option<Standing> {
        if let Some(affinity) = self.state.volumes.affinity_of(spec.id())
            && (affinity.host() != Some(&*offer.host)
                || !self.volumes.has_paths_on(self.volumes.context(), spec.id(), &offer.agent)
                || self.volumes.has_stray(spec.id(), &offer.agent))
        {
            return None;
        }
        self.view().network_standing(spec, &offer.agent)
    }

    /// An operator says that `path` of the services within `id` is on the machine of `agent`.
    pub(super) fn bind_to_machine(
        &mut self,
        id: &PathId,
        agent: &AgentId,
        path: PathBuf,
    ) -> Result<(), VolumeRefusal> {
        let unknown = || VolumeRefusal::NoMachine(agent.to_string());
        let Agent { host, attributes, .. } =
            self.state.roster.agents.get(agent).ok_or_else(unknown)?;
        let site = Site { host: Arc::clone(host), attributes: Arc::clone(attributes) };
        self.with_volumes(|volumes, cx| volumes.bind(cx, id, &site, path));
        Ok(())
    }

    /// An operator lets the services within `id` leave their machine, perhaps for the host `to`.
    pub(super) fn release_machine(
        &mut self,
        id: &PathId,
        to: Option<&str>,
    ) -> Result<(), VolumeRefusal> {
        if !self.state.roster.is_complete {
            // Every machine would pass for lost.
            return Err(VolumeRefusal::MachinesUnknown);
        }
        // A drain or a loss may have come since the groups were noted.
        let groups =
            self.state.tree.groups_within(id).map(|(group, _)| group.clone()).chain(id.parent());
        for group in Vec::from_iter(groups.filter(|group| self.volumes.follows_group(group))) {
            self.note_group(&group);
        }
        let (usable, before) = (self.view().usable_sites()(), self.state.volumes.clone());
        self.with_volumes(|volumes, cx| volumes.release(cx, id, to, &usable))?;
        let has_left =
            |app: &&AppId| before.affinity_of(app) != self.state.volumes.affinity_of(app);
        for app in Vec::from_iter(self.state.instances.keys().filter(has_left).cloned()) {
            self.with_apps(|apps| apps.placement().give_up_unreachable(&app));
        }
        Ok(())
    }
}
