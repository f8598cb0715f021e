//! What a deployer may do with the content store.
//!
//! Invariant: a digest alone gives no access, and one of another group is refused in the same words as an unknown one.

use content_core::Change;
use model::{AppId, VolumePath};

use super::{Forbidden, Scope, require};
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

impl Scope {
    /// The items that a deployer may see and use. As with secrets, those of the groups above count too.
    pub(super) fn content(&self, state: &Snapshot) -> content_core::Snapshot {
        if !state.content.is_awake {
            return state.content.clone();
        }
        let (versions, jobs) = (self.select(&state.versions), self.select(&state.jobs.jobs));
        let apps = versions.values().flat_map(|it| it.values()).map(|it| &it.spec);
        let own = apps.chain(jobs.values().map(|it| it.definition.spec())).flat_map(RunSpec::roots);
        let mut content = state.content.limited_to(|it| self.overlaps(it), own.map(|it| it.digest));
        content.copies = self.select(&state.content.copies);
        content
    }

    /// Only for real changes, since a dry run comes before the upload.
    pub(super) fn check_roots<'a>(
        &self,
        state: &Snapshot,
        mut specs: impl Iterator<Item = &'a RunSpec>,
    ) -> Result<(), Refusal> {
        specs.try_for_each(|spec| {
            state.check_content(spec, |it| it.names.iter().any(|it| self.overlaps(&it.group)))
        })
    }

    pub(super) fn check_content(&self, state: &Snapshot, change: &Change) -> Result<(), Refusal> {
        match change {
            Change::Wake => Ok(()),
            Change::Claim { root, name, upload } => {
                self.check_id(&name.group)?;
                let is_entitled = upload.is_some() || self.content(state).items.contains_key(root);
                if is_entitled { Ok(()) } else { Err(content_core::Refusal::Unknown(*root).into()) }
            }
            Change::Remove { root, name } => {
                let content = self.content(state);
                let mut names = content.items.get(root).into_iter().flat_map(|it| &it.names);
                let pushed = names.find(|it| it.is_pushed && it.text == *name);
                self.check_id(
                    &pushed.ok_or_else(|| content_core::Refusal::NotPushed(name.clone()))?.group,
                )?;
                let is_own = state.user_of_image(name, *root).is_none_or(|it| self.contains(it));
                require(is_own, || Forbidden::ScopeTooWide(self.clone()))
            }
        }
    }

    /// Checks that a deployer may choose the files of a named volume, or without one those of the own copies of `app`.
    ///
    /// # Errors
    /// If it is outside the scope, or something that has access to an agent may run those files.
    pub fn check_folder(
        &self,
        state: &Snapshot,
        app: &AppId,
        volume: Option<&VolumePath>,
    ) -> Result<(), Refusal> {
        self.check_id(app)?;
        if let Some(path) = volume {
            return self.check_data_of(state, &path.into());
        }
        let access = state
            .present_spec(app)
            .filter(|_| !self.may_access_agents)
            .and_then(RunSpec::host_access);
        access.map_or(Ok(()), |it| Err(Forbidden::HostAccess(app.clone(), it).into()))
    }
}
