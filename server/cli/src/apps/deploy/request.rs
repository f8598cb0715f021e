//! What a deploy sends to the cluster, and the dry run that plans it there.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::Method;
use model::PathId;
use serde_json::{Value, json};
use wire::projects::{DeployKind, PLAN_PATH, Plan, Posted, SnapshotChoice, Source};

use super::explain_missing_route;
use crate::apps::definition::Definition;
use crate::apps::{Api, Kind};

/// What a project has beside the definition of its group.
#[derive(Default)]
pub(in crate::apps) struct Extras {
    /// The jobs that run after the apps.
    pub(in crate::apps) run: Vec<String>,
    /// Those of them that apps wait for.
    pub(in crate::apps) migrations: Vec<String>,
    pub(in crate::apps) secrets: BTreeMap<String, Vec<u8>>,
    pub(in crate::apps) snapshots: BTreeMap<String, SnapshotChoice>,
    pub(in crate::apps) source: Option<Source>,
    /// Whether the apps and jobs that the definition lacks stay.
    pub(in crate::apps) is_partial: bool,
    /// Whether each service gets one line, in place of its diff.
    pub(in crate::apps) is_brief: bool,
}

pub(in crate::apps) struct Request<'a> {
    pub(super) definition: &'a Definition,
    pub(super) kind: DeployKind,
    /// The body of the dry run. A project is deployed with the same one.
    pub(super) body: Value,
    pub(super) migrations: Vec<String>,
    pub(super) is_brief: bool,
}

impl<'a> Request<'a> {
    /// For Marathon's API and that of jobs.
    pub(in crate::apps) fn plain(definition: &'a Definition) -> Self {
        let body = definition.body();
        let (kind, body) = match definition.parts[0].kind {
            Kind::App => (DeployKind::App, body),
            Kind::Pod => (DeployKind::Pod, body),
            Kind::Job => (DeployKind::Job, body),
            Kind::Group => (DeployKind::Group, json!({"group": body, "jobs": jobs(definition)})),
        };
        Self { definition, kind, body, migrations: Vec::new(), is_brief: false }
    }

    /// For a group that changes as one, with its jobs, secrets and files.
    pub(in crate::apps) fn project(definition: &'a Definition, extras: Extras) -> Self {
        let Extras { run, migrations, secrets, snapshots, source, is_partial, is_brief } = extras;
        // As with `apps`, a file without the list leaves what there is.
        let lists_jobs =
            definition.parts.iter().any(|part| definition.json_of(part)["jobs"].is_array());
        let encoded = |(path, value): (String, Vec<u8>)| (path, BASE64_STANDARD.encode(value));
        let posted = Posted {
            group: definition.body(),
            jobs: lists_jobs.then(|| jobs(definition)),
            run,
            secrets: secrets.into_iter().map(encoded).collect(),
            snapshots,
            source,
            partial: is_partial,
            ..Posted::default()
        };
        Self { definition, kind: DeployKind::Project, body: json!(posted), migrations, is_brief }
    }

    pub(super) fn id(&self) -> &'a PathId {
        &self.definition.parts[0].id
    }

    /// Has the cluster check the deploy, and say what it would change.
    pub(super) async fn plan(&self, api: &Api, shows_values: bool) -> Result<Plan> {
        let path = format!("{PLAN_PATH}/{}{}?values={shows_values}", self.kind.name(), self.id());
        let plan = api.client.read(Method::POST, &path, serde_json::to_vec(&self.body)?).await;
        plan.map_err(explain_missing_route).with_context(|| format!("cannot deploy {}", self.id()))
    }
}

fn jobs(definition: &Definition) -> Vec<Value> {
    definition.jobs().into_iter().map(|(_, json)| json.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_with_a_list_of_jobs_decides_which_there_are() {
        let jobs = |json| {
            let definition = Definition::new(json).unwrap();
            Request::project(&definition, Extras::default()).body.get("jobs").cloned()
        };
        assert_eq!(jobs(json!({"id": "shop", "apps": []})), None);
        assert_eq!(jobs(json!({"id": "shop", "jobs": []})), Some(json!([])));
        assert_eq!(
            jobs(json!({"id": "shop", "groups": [{"id": "eu", "jobs": [{"id": "a"}]}]})),
            Some(json!([{"id": "/shop/eu/a"}]))
        );
    }
}
