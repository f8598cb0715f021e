//! What the cluster runs of a project.

use model::VolumePath;
use serde_json::Value;
use wire::projects::Deployed;

use crate::{Input, Mount, image_volumes};

/// Every member has this label and value. A definition with other labels restarts its service, so neither may change.
pub(crate) const LABEL: (&str, &str) = ("EKIDEN_COMPOSE", "2");

impl Input<'_> {
    /// Adds what the cluster has of the project's group. Without it, the translation is that for an empty cluster.
    #[must_use]
    pub fn with_deployed(self, deployed: &Deployed) -> Self {
        let volumes = deployed.volumes.iter().filter_map(|path| VolumePath::parse(path).ok());
        let domains = deployed.added_domains.iter();
        Self {
            deployed: deployed.apps.clone(),
            deployed_jobs: deployed.jobs.clone(),
            volumes: volumes.collect(),
            teams: deployed.teams.clone(),
            ties: deployed.ties.clone(),
            added_domains: domains.map(|(domain, app)| (app.clone(), domain.clone())).collect(),
            has_traefik: deployed.has_traefik,
            reaches_containers: deployed.reaches_containers,
            ..self
        }
    }

    /// The definition that the cluster has of a service, by the last part of its id.
    pub fn member(&self, name: &str) -> Option<&Value> {
        self.deployed.get(name).or(self.deployed_jobs.get(name))
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Value> {
        self.deployed.values().chain(self.deployed_jobs.values())
    }
}

/// The members that say what runs: those of an app, or of the task of a job.
pub fn task_of(definition: &Value) -> &Value {
    definition.get("task").unwrap_or(definition)
}

/// Whether an earlier release has deployed this service, and has left the data in its image's `VOLUME`s to its container.
pub fn has_unkept_volumes(definition: &Value) -> bool {
    definition["labels"][LABEL.0].is_null()
}

/// The `VOLUME`s whose data a deploy of `new` takes out of the containers of `old`.
pub fn carried_volumes<'a>(old: &Value, new: &'a Value) -> Vec<(&'a str, Mount<'a>)> {
    let all = image_volumes(new).into_iter().filter(|_| has_unkept_volumes(old));
    all.filter(|(path, _)| Mount::at(old, path).is_none()).collect()
}
