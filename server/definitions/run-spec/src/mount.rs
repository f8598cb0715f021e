//! Mounts of volumes that a definition only names.

use model::content::Digest;
use model::docker::{HOLDER_IMAGE, VOLUME_PREFIX};
use model::{AppId, PathId, VolumePath};

use crate::{Body, Disk, Persistent, RunSpec, Storage, UnreachableStrategy, Volume};

/// A volume of the definition's own group, or one that it names by its id.
#[derive(Debug, Clone, PartialEq)]
pub struct Mount {
    /// An id begins with `/`.
    pub name: String,
    /// The last part of the id of the app that has the volume, if it is written `volume:APP/NAME`.
    pub app: Option<String>,
    /// With this, the volume is created if it does not exist, and grows if it is smaller.
    pub demand: Option<Persistent>,
    /// What has changed in this tree is copied into the volume before each launch.
    pub tree: Option<Digest>,
}

impl Mount {
    pub(crate) fn host_path(&self) -> String {
        let app = self.app.as_ref().map(|it| format!("{it}/")).unwrap_or_default();
        format!("{VOLUME_PREFIX}{app}{}", Digest::join(&self.name, self.tree))
    }

    /// The volume that it names in a definition of `user`.
    pub fn path(&self, user: &AppId) -> Option<VolumePath> {
        if self.name.starts_with('/') {
            return VolumePath::parse(&self.name).ok();
        }
        VolumePath::new(user.parent()?, &self.name).ok()
    }

    /// The app that it names in a definition of `user`.
    pub fn app(&self, user: &AppId) -> Option<AppId> {
        PathId::resolve(self.app.as_ref()?, &user.parent()?).ok()
    }
}

impl RunSpec {
    /// The volumes that it mounts by name.
    pub fn mounts(&self) -> impl Iterator<Item = &Mount> + Clone {
        self.volumes().filter_map(|it| {
            if let Storage::Named(mount) = &it.storage { Some(mount) } else { None }
        })
    }

    /// Whether it runs where the volumes are that it names.
    pub fn has_mounts(&self) -> bool {
        self.mounts().next().is_some()
    }

    /// Whether it mounts the volume `name` of its group.
    pub fn mounts_by_name(&self, name: &str) -> bool {
        self.mounts().any(|it| it.app.is_none() && it.name == name)
    }

    /// Whether it mounts a named volume, and not only those of other apps.
    pub fn has_named_mounts(&self) -> bool {
        self.mounts().any(|it| it.app.is_none() || self.is_pod())
    }

    /// Compat: before 0.25.0, a compose file could become an app that did nothing but have volumes.
    pub fn is_volume_holder(&self) -> bool {
        self.has_docker_defaults()
            && !self.is_pod()
            && self.workload().image().is_some_and(|it| it.image == HOLDER_IMAGE)
    }

    /// Compat: before 0.25.0, one app of a compose project had its volumes. Returns such a definition with mounts in
    /// their place, and `None` for any other.
    pub fn with_named_volumes(&self) -> Option<Self> {
        let group = self.id().parent().filter(|it| !it.is_root())?;
        let is_from_compose = self.is_resident()
            && self.has_docker_defaults()
            && self.instances() <= 1
            && (self.is_volume_holder()
                || self.workloads().iter().all(|it| it.kill_grace_period.is_some()))
            && self.persistent_volumes().all(|(name, it)| {
                it.disk == Disk::Root && VolumePath::new(group.clone(), name).is_ok()
            });
        let mut converted = is_from_compose.then(|| self.clone())?;
        let volumes = converted.volumes_of_app()?;
        volumes.retain(|it| !matches!(it.storage, Storage::Persistent(_)));
        for (name, demand) in self.persistent_volumes() {
            let mount = Mount {
                name: name.to_owned(),
                app: None,
                demand: Some(demand.clone()),
                tree: None,
            };
            for alias in
                volumes.iter_mut().filter(|it| it.storage == Storage::Host(name.to_owned()))
            {
                alias.storage = Storage::Named(mount.clone());
            }
        }
        Some(converted)
    }

    /// Compat: the other services of such a project borrowed those volumes, and depended on a holder. Returns a borrower
    /// of `lender` as its compose file is translated today, and `None` for any other definition.
    pub fn without_loans_from(&self, lender: &Self) -> Option<Self> {
        let lent = |mount: &Mount| {
            mount.app(self.id()).filter(|it| it == lender.id())?;
            let (_, demand) = lender.persistent_volumes().find(|(name, _)| *name == mount.name)?;
            Some(Mount { app: None, demand: Some(demand.clone()), ..mount.clone() })
        };
        let is_borrower = self.has_docker_defaults() && self.mounts().any(|it| lent(it).is_some());
        let mut converted = is_borrower.then(|| self.clone())?;
        if lender.is_volume_holder() {
            converted.dependencies.remove(lender.id());
        }
        if converted.unreachable_strategy == UnreachableStrategy::default() {
            // That is the default beside a mount with a size.
            converted.unreachable_strategy = UnreachableStrategy::Disabled;
        }
        converted.with_mounts(|it| lent(it).unwrap_or_else(|| it.clone()))
    }

    /// The same app with other volumes in place of those that it names; `None` for a pod.
    pub fn with_mounts(mut self, replace: impl Fn(&Mount) -> Mount) -> Option<Self> {
        for volume in self.volumes_of_app()? {
            if let Storage::Named(mount) = &mut volume.storage {
                *mount = replace(mount);
            }
        }
        Some(self)
    }

    pub(crate) fn volumes_of_app(&mut self) -> Option<&mut Vec<Volume>> {
        let Body::App { workload, .. } = &mut self.body else { return None };
        Some(&mut workload.container.as_mut()?.volumes)
    }
}
