//! What jobs and apps must agree on: ids, secrets, roles, and the order of deployments.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobs_core::{Definition, JobId, Request};
use model::{PathId, Timestamp};

use crate::deployment::Intent;
use crate::effect::Refusal;
use crate::plan::{self, CyclicDependencies};
use crate::project::ProjectEdit;
use crate::snapshot::Snapshot;
use crate::tree::{Tree, ancestors};

impl Snapshot {
    /// Checks a request about a job without carrying it out.
    ///
    /// # Errors
    /// If it would be refused at `now`.
    pub fn check_job(&self, request: &Request, now: Timestamp) -> Result<(), Refusal> {
        self.jobs.check(request, now)?;
        match request {
            Request::Put { definition, .. } => self.check_job_definition(definition),
            Request::Remove { job, .. } => match self.tree.first_waiting_for(job) {
                Some(other) => Err(jobs_core::Refusal::Needed(job.clone(), other.clone()).into()),
                None => Ok(()),
            },
            Request::Run { .. } | Request::Stop { .. } | Request::MarkSucceeded { .. } => Ok(()),
        }
    }

    fn check_job_definition(&self, definition: &Definition) -> Result<(), Refusal> {
        let id = definition.id();
        if self.apps.contains_key(id) || self.locks.contains_key(id) {
            return Err(jobs_core::Refusal::IsApp(id.clone()).into());
        }
        self.check_secrets_of(definition.spec(), &ProjectEdit::default())?;
        self.check_task_of_job(self.jobs.jobs.get(id).map(|it| &*it.definition), definition)?;
        let mut tree = self.tree.clone();
        tree.jobs.insert(id.clone(), definition.dependencies.clone());
        plan::check_groups([id].into_iter(), &tree)
            .map_err(|CyclicDependencies(all)| Refusal::CyclicDependencies(all))
    }

    /// Checks the volumes and the role of a job.
    pub(crate) fn check_task_of_job(
        &self,
        old: Option<&Definition>,
        new: &Definition,
    ) -> Result<(), Refusal> {
        if old.is_none_or(|old| !old.spec().mounts().eq(new.spec().mounts())) {
            self.volumes.check_together(new.spec())?;
        }
        self.tree.check_role(&Intent {
            app: new.id().clone(),
            original: old.map(|it| Arc::clone(&it.task)),
            target: Some(Arc::clone(&new.task)),
        })
    }
}

impl Tree {
    /// The jobs that must succeed before these apps get new definitions. Scaling and restarting need none.
    pub(crate) fn jobs_before<'a>(
        &'a self,
        intents: impl Iterator<Item = &'a Intent>,
    ) -> BTreeSet<JobId> {
        let (mut open, mut groups, mut found) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for Intent { app, original, target } in intents.take_while(|_| !self.jobs.is_empty()) {
            if let Some(new) = target
                && original.as_ref().is_none_or(|old| new.spec.is_upgrade_from(&old.spec))
            {
                open.extend(new.spec.dependencies());
                groups.extend(ancestors(app));
            }
        }
        open.extend(groups.iter().filter_map(|it| self.group(it)).flat_map(|it| &it.dependencies));
        while let Some(id) = open.pop() {
            open.extend(
                self.jobs.get(id).filter(|_| found.insert(id.clone())).into_iter().flatten(),
            );
        }
        found
    }

    /// An app, a group or a job that has `job` among its dependencies.
    pub(crate) fn first_waiting_for(&self, job: &JobId) -> Option<&PathId> {
        let apps = self.apps_within(&PathId::root()).map(|(id, it)| (id, it.spec.dependencies()));
        let groups = self.groups_within(&PathId::root()).map(|(id, it)| (id, &it.dependencies));
        apps.chain(groups).chain(&self.jobs).find(|(_, all)| all.contains(job)).map(|(id, _)| id)
    }
}
