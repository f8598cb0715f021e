//! Compares the ids that a deploy names with those that the cluster has.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use marathon_core::Snapshot;
use marathon_core::command::{GroupChange, GroupUpdate};
use marathon_core::tree::within;
use model::PathId;

/// The apps, pods, groups and jobs of one deploy.
#[derive(Default)]
pub(super) struct Members {
    /// Their ids, and those of the groups above them.
    ids: BTreeSet<PathId>,
    /// Each dependency, with a member that has it.
    dependencies: BTreeMap<PathId, PathId>,
    /// The group, if the deploy describes all of it.
    whole_group: Option<PathId>,
}

impl Members {
    /// Empty for a change that has no definitions, such as a stop.
    pub(super) fn of_group(id: &PathId, change: &GroupChange) -> Self {
        let mut members = Self::default();
        if let GroupChange::IfAt(_, change) = change {
            return Self::of_group(id, change);
        } else if let GroupChange::Update(group) = change {
            members.add_group(id, group);
            members.whole_group = Some(id.clone());
        } else if let GroupChange::Up(project) = change {
            members.add_group(id, &project.group);
            for job in project.jobs.iter().flatten() {
                members.add(job.id(), &job.dependencies);
            }
            members.whole_group = (!project.is_partial).then(|| id.clone());
        }
        members
    }

    pub(super) fn add(&mut self, id: &PathId, dependencies: &BTreeSet<PathId>) {
        self.ids.extend(successors(Some(id.clone()), PathId::parent));
        self.dependencies.extend(dependencies.iter().map(|other| (other.clone(), id.clone())));
    }

    fn add_group(&mut self, id: &PathId, group: &GroupUpdate) {
        self.add(id, group.dependencies.as_ref().unwrap_or(&BTreeSet::new()));
        for spec in group.apps.iter().chain(&group.pods).flatten() {
            self.add(spec.id(), spec.dependencies());
        }
        for (id, inner) in group.groups.iter().flatten() {
            self.add_group(id, inner);
        }
    }

    /// The dependencies at which neither the deploy nor `state` has an app or a job, each with a member that has it.
    pub(super) fn unknown_dependencies(&self, state: &Snapshot) -> BTreeMap<String, String> {
        let exists = |id: &PathId| {
            self.ids.contains(id)
                || state.jobs.jobs.contains_key(id)
                || state.tree.apps_within(id).next().is_some()
        };
        let unknown = self.dependencies.iter().filter(|(dependency, _)| !exists(dependency));
        unknown.map(|(dependency, member)| (dependency.to_string(), member.to_string())).collect()
    }

    /// The jobs that `state` has in the group, and the deploy does not name.
    pub(super) fn unlisted_jobs(&self, state: &Snapshot) -> Vec<String> {
        let Some(group) = &self.whole_group else { return Vec::new() };
        within(&state.jobs.jobs, group)
            .filter(|(id, job)| !job.definition.is_one_off() && !self.ids.contains(*id))
            .map(|(id, _)| id.to_string())
            .collect()
    }
}
