//! Which containers may be writing to which volumes.
//!
//! The master frees a volume when its task ends, and a container can outlast that: its framework was removed, it runs a
//! custom executor, the engine has not answered its start, or it belongs to an earlier agent id.
//!
//! **Invariant:** a mount is journalled before its container is created, and dropped only once that cannot run any more.

use std::collections::BTreeMap;

use model::content::Digest;
use model::docker::VOLUME_PREFIX;
use model::identity::{app_of, instance_of};
use model::protocol::OwnLabel;
use model::standing::Standing;
use model::v1::resources_from_v1;
use model::{AppId, Instant, TaskId, TaskState, VolumeId};
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{Resource, TaskInfo};

use crate::container::{ContainerName, FoundState, Kind};
use crate::docker_task::Unrunnable;
use crate::effect::Effect;
use crate::holdings::Folder;
use crate::record::Entry;
use crate::task::StatusChange;
use crate::{Agent, Launch, Snapshot};

pub(crate) fn app_of_task(task: &str) -> Option<AppId> {
    app_of(&instance_of(&TaskId::named(task)?)?.0)
}

impl Snapshot {
    /// Whether another container of the app that `launch` yields to may have one of its volumes.
    #[must_use]
    pub fn has_predecessor(&self, launch: &Launch) -> bool {
        let is_shared = |it: &Folder| launch.volumes.contains(&it.path(&self.settings.work_dir));
        let mut others = self
            .holdings
            .mounts
            .iter()
            .filter(|(name, all)| **name != launch.name && all.iter().any(is_shared));
        launch.yields_to.as_ref().is_some_and(|own| {
            others.any(|(name, _)| {
                self.executors
                    .get(name)
                    .and_then(|it| app_of_task(it.id.as_str()))
                    .is_none_or(|it| it == *own)
            })
        })
    }
}

impl Agent {
    /// Claims the volumes among `resources` and the `lent` ones for a container, or else returns the update that ends its launch.
    pub(super) fn mount(
        &mut self,
        now: Instant,
        name: &ContainerName,
        resources: &[Resource],
        lent: Vec<Folder>,
    ) -> Result<Vec<Effect>, Box<StatusChange>> {
        let exclusive = self.folders_of(resources.iter().filter(|it| it.shared.is_none()));
        let parent_of = |name| self.executors.get(name)?.parent.as_ref();
        let is_sibling = |other| parent_of(name).is_some_and(|it| parent_of(other) == Some(it));
        let is_rival = |other, folder: &Folder| {
            if lent.contains(folder) {
                self.may_precede(other, name, folder)
            } else {
                !self.is_borrower(other)
            }
        };
        for folder in exclusive.iter().chain(&lent) {
            if let Some((other, _)) = self.holdings.mounts.iter().find(|(other, all)| {
                *other != name
                    && all.contains(folder)
                    && !is_sibling(*other)
                    && is_rival(*other, folder)
            }) {
                let text = format!(
                    "Container {other} has not ended yet, and may be using the task's persistent volume; launch the task again afterwards"
                );
                return Err(StatusChange::from_agent(
                    TaskState::Failed,
                    Reason::ContainerLaunchFailed,
                    text,
                )
                .into());
            }
        }
        let folders = [self.folders_of(resources.iter()), lent].concat();
        let busy = self.is_transferring(&folders).then(|| {
            "The task's persistent volume is still being copied; launch the task again afterwards".to_owned()
        });
        if let Some(text) = busy.or_else(|| self.lease_problem(now, &folders)) {
            return Err(StatusChange::from_agent(
                TaskState::Failed,
                Reason::ContainerLaunchFailed,
                text,
            )
            .into());
        }
        let mut effects = self.disturb(name, &folders);
        effects.extend((!folders.is_empty()).then(|| self.set_mounts(name.clone(), folders)));
        Ok(effects)
    }

    /// Turns the borrowed volumes of `program` into host paths, and returns their folders.
    pub(super) fn lend(&self, program: &mut TaskInfo) -> Result<Vec<Folder>, Unrunnable> {
        let mut folders = Vec::new();
        for volume in program.container.iter_mut().flat_map(|it| &mut it.volumes) {
            let Some(id) = volume.host_path().strip_prefix(VOLUME_PREFIX) else { continue };
            let (id, tree) = Digest::split(id);
            let unknown = || Unrunnable::Unsupported(format!("this agent has no volume `{id}`"));
            let folder =
                VolumeId::named(id).and_then(|it| self.folder_of(&it)).ok_or_else(unknown)?;
            let path = folder.path(&self.settings.work_dir);
            volume.host_path = Some(match tree {
                Some(tree) => format!("{VOLUME_PREFIX}{path}@{tree}"),
                None => path,
            });
            folders.push(folder.clone());
        }
        Ok(folders)
    }

    /// Whether `name` is meant to be the only task of its app with `folder`, and `other` may be an earlier one.
    fn may_precede(&self, other: &ContainerName, name: &ContainerName, folder: &Folder) -> bool {
        let mut labels = self
            .own_task(name)
            .into_iter()
            .flat_map(|it| &it.info.labels)
            .flat_map(|it| &it.labels);
        let app = |name| app_of_task(&self.own_task(name)?.info.task_id.value);
        // A folder keeps its name when the volume of an instance becomes one that all instances share.
        let number = |name| Standing::of(&self.own_task(name)?.info)?.number;
        let is_same_instance = number(name).zip(number(other)).is_none_or(|(own, it)| own == it);
        ((folder.is_of_instance() && is_same_instance)
            || labels.any(|it| it.key == OwnLabel::SoleWriter.key()))
            && app(other).is_none_or(|it| Some(it) == app(name))
    }

    fn is_borrower(&self, name: &ContainerName) -> bool {
        let container = self.own_task(name).and_then(|it| it.info.container.as_ref());
        container
            .is_some_and(|it| it.volumes.iter().any(|it| it.host_path().starts_with(VOLUME_PREFIX)))
    }

    /// Whether a container has all the volumes among `resources`.
    pub(super) fn has_mounted(&self, name: &ContainerName, resources: &[Resource]) -> bool {
        let mounted = self.holdings.mounts.get(name);
        self.folders_of(resources.iter())
            .iter()
            .all(|folder| mounted.is_some_and(|all| all.contains(folder)))
    }

    /// A folder that the container `name` has mounted has become the volume in `folder`.
    pub(super) fn note_mount(&mut self, name: ContainerName, folder: Folder) -> Option<Effect> {
        let mut folders = self.holdings.mounts.get(&name).cloned().unwrap_or_default();
        let is_news = self.live(&name).is_some() && !folders.contains(&folder);
        folders.push(folder);
        is_news.then(|| self.set_mounts(name, folders))
    }

    pub(super) fn unmount(&mut self, name: &ContainerName) -> Option<Effect> {
        self.holdings.mounts.contains_key(name).then(|| self.set_mounts(name.clone(), Vec::new()))
    }

    pub(super) fn set_mounts(&mut self, name: ContainerName, folders: Vec<Folder>) -> Effect {
        if folders.is_empty() {
            self.holdings.mounts.remove(&name);
        } else {
            self.holdings.mounts.insert(name.clone(), folders.clone());
        }
        Self::journal(Entry::Mounts { name, folders })
    }

    /// The containers that have volumes but no live executor. Only a listing tells when they have ended.
    pub(super) fn strays(&self) -> impl Iterator<Item = &ContainerName> {
        self.holdings.mounts.keys().filter(|name| self.live(name).is_none())
    }

    pub(super) fn unmount_ended_strays(
        &mut self,
        kind: Kind,
        found: &BTreeMap<ContainerName, FoundState>,
    ) -> Vec<Effect> {
        let has_ended = |name: &&ContainerName| {
            name.kind() == kind && found.get(name).is_none_or(|it| *it == FoundState::Exited)
        };
        let ended: Vec<_> = self.strays().filter(has_ended).cloned().collect();
        ended.iter().filter_map(|name| self.unmount(name)).collect()
    }

    fn folders_of<'a>(&self, resources: impl Iterator<Item = &'a Resource>) -> Vec<Folder> {
        let disks = resources
            .filter(|it| it.disk.is_some())
            .flat_map(|it| resources_from_v1(std::slice::from_ref(it)));
        disks.filter_map(|disk| self.holdings.folder(disk.kinds().next()?).cloned()).collect()
    }
}
