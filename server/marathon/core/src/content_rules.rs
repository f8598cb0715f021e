//! What definitions and the content store must agree on.

use content_core::Refusal as Content;
use jobs_core::Request;
use model::AppId;
use model::content::{Digest, ImageName};

use crate::deployment::DeploymentPlan;
use crate::edit::Planned;
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

impl DeploymentPlan {
    /// The definitions that it brings about.
    pub(crate) fn targets(&self) -> impl Iterator<Item = &RunSpec> {
        self.intents.iter().filter_map(|it| Some(&it.target.as_ref()?.spec))
    }
}

impl Planned {
    /// The definitions of apps and jobs that it brings about.
    pub(crate) fn targets(&self) -> impl Iterator<Item = &RunSpec> {
        let jobs = self.project.jobs.values().filter_map(|it| Some(it.after.as_ref()?.spec()));
        self.plan.targets().chain(jobs)
    }
}

impl Snapshot {
    /// The present definition of an app, a pod or a job.
    pub fn present_spec(&self, id: &AppId) -> Option<&RunSpec> {
        self.tree
            .get(id)
            .map(|it| &it.spec)
            .or_else(|| Some(self.jobs.jobs.get(id)?.definition.spec()))
    }

    /// The present definitions of all apps, pods and jobs.
    pub fn present_specs(&self) -> impl Iterator<Item = &RunSpec> {
        self.apps.values().map(|it| &it.definition.spec).chain(self.job_specs())
    }

    /// Those, and all earlier ones that an instance or a rollback may need.
    pub(crate) fn stored_specs(&self) -> impl Iterator<Item = &RunSpec> {
        let apps = self.versions.values().flat_map(|it| it.values()).map(|it| &it.spec);
        let recorded = self.changes.values().flat_map(|it| it.project.definitions());
        apps.chain(self.job_specs()).chain(recorded.map(|it| it.spec()))
    }

    fn job_specs(&self) -> impl Iterator<Item = &RunSpec> {
        self.jobs.jobs.values().map(|it| it.definition.spec())
    }

    /// An app or a job whose present definition has the image `root` under this name.
    pub(crate) fn user_of_image(&self, name: &str, root: Digest) -> Option<&AppId> {
        let has_it = |spec: &&RunSpec| spec.roots().any(|it| it.digest == root && it.name == name);
        self.present_specs().find(has_it).map(RunSpec::id)
    }

    /// Checks that the store has all that is new in `spec`, and that `may_use` accepts it. The refusal is the same for both.
    /// What the app has had before passes, so that neither scaling nor a rollback depends on the store.
    pub(crate) fn check_content(
        &self,
        spec: &RunSpec,
        may_use: impl Fn(&content_core::Item) -> bool,
    ) -> Result<(), Refusal> {
        let id = spec.id();
        let earlier = || {
            let versions = self.versions.get(id).into_iter().flat_map(|it| it.values().rev());
            let recorded = self.changes.values().filter_map(|it| it.project.jobs.get(id));
            let jobs = recorded.flat_map(|it| it.before.iter().chain(&it.after));
            let jobs = jobs.chain(self.jobs.jobs.get(id).map(|it| &it.definition));
            versions.map(|it| &it.spec).chain(jobs.map(|it| it.spec()))
        };
        let is_new =
            |image: &ImageName| earlier().flat_map(RunSpec::stored_images).all(|it| it != *image);
        if let Some(unpinned) = spec.stored_images().find(|it| it.digest.is_none() && is_new(it)) {
            return Err(Content::Missing(id.clone(), unpinned.to_string()).into());
        }
        for root in spec.roots() {
            let mut before = earlier().flat_map(RunSpec::roots);
            if before.any(|it| (it.digest, it.is_image) == (root.digest, root.is_image)) {
                continue;
            }
            let name = Digest::join(&root.name, Some(root.digest));
            match self.content.items.get(&root.digest).filter(|it| may_use(it)) {
                None => return Err(Content::Missing(id.clone(), name).into()),
                Some(it) if it.kind.contradicts(root.is_image) => {
                    return Err(Content::wrong_kind(&name, root.is_image).into());
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    pub(crate) fn check_content_of_job(&self, request: &Request) -> Result<(), Refusal> {
        let Request::Put { definition, .. } = request else { return Ok(()) };
        self.check_content(definition.spec(), |_| true)
    }
}
