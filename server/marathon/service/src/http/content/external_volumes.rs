//! Finds the engines that have the volumes which a compose file calls `external`.
//!
//! Invariant: no service starts on such a volume that its engine has only just created. Compose refuses that too, and people
//! write `external` for this refusal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use marathon_core::Snapshot;
use marathon_core::command::{Command, GroupChange};
use marathon_core::run_spec::RunSpec;
use marathon_core::run_spec::service::ENGINE_VOLUMES;
use model::content::calls::VOLUMES;
use model::lacks::Lack;
use model::{AgentId, AppId};

use super::agents::SHORT_CALL;
use crate::http::Api;
use crate::http::error::ApiError;

/// How many agents are asked at the same time.
const AT_ONCE: usize = 64;

/// A service that has to run where its volume is.
pub(in crate::http) struct Binding {
    service: AppId,
    agent: AgentId,
    path: PathBuf,
}

/// For each agent with an engine, which of the names it has; `None` if it has not answered.
type Engines = BTreeMap<AgentId, Option<BTreeSet<String>>>;

impl Api {
    /// Refuses a project with a volume of the engine that no agent has.
    pub(in crate::http) async fn find_external_volumes(
        &self,
        change: &GroupChange,
    ) -> Result<Vec<Binding>, ApiError> {
        let GroupChange::Up(project) = change else { return Ok(Vec::new()) };
        let state = self.unfiltered_snapshot().await?;
        let jobs = project.jobs.iter().flatten().map(|job| job.spec());
        let specs = project.group.apps.iter().flatten().chain(jobs);
        // A deployer who may not mount such a volume is told so by the change itself.
        let specs = specs.filter(|spec| {
            spec.has_docker_defaults()
                && engine_volumes(spec).next().is_some()
                && self.scope.as_ref().is_none_or(|it| it.check_definition(&state, spec).is_ok())
        });
        let wanted = Vec::from_iter(
            specs
                .map(|spec| (spec, new_names(&state, spec)))
                .filter(|(_, names)| !names.is_empty()),
        );
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let state = self.awake().await?;
        let names = BTreeSet::from_iter(wanted.iter().flat_map(|(_, names)| names));
        let engines = self.ask_engines(&state, &names).await;
        let mut bindings = Vec::new();
        for (spec, names) in &wanted {
            let Some(agent) = home(&state, spec, names, &engines)? else { continue };
            bindings.extend(names.iter().map(|name| Binding {
                service: spec.id().clone(),
                agent: agent.clone(),
                path: Path::new(ENGINE_VOLUMES).join(name),
            }));
        }
        Ok(bindings)
    }

    pub(in crate::http) async fn bind(&self, bindings: Vec<Binding>) -> Result<(), ApiError> {
        // The right to mount these volumes has been checked with the change.
        let unlimited = Self { scope: None, ..self.clone() };
        for Binding { service: id, agent, path } in bindings {
            let command = move |request| Command::BindToMachine { request, id, agent, path };
            unlimited.perform(Box::new(command)).await?;
        }
        Ok(())
    }

    async fn ask_engines(&self, state: &Snapshot, names: &BTreeSet<&String>) -> Engines {
        let has_engine =
            |id| state.roster.agents.get(id).is_some_and(|it| !Lack::Docker.is_in(&it.attributes));
        let agents = Vec::from_iter(state.content.agents.iter().filter(|(id, _)| has_engine(*id)));
        let mut engines = Engines::new();
        for some in agents.chunks(AT_ONCE) {
            let asking = Vec::from_iter(
                some.iter().map(|(_, agent)| self.call(agent, (VOLUMES, SHORT_CALL), names)),
            );
            let answers = join_all(asking).await.into_iter().map(Result::ok);
            engines.extend(some.iter().map(|(id, _)| (*id).clone()).zip(answers));
        }
        engines
    }
}

/// A volume with a driver or with options says how it is made, so an engine may make it.
fn engine_volumes(spec: &RunSpec) -> impl Iterator<Item = &String> {
    let plain = spec.external_volumes().filter(|it| it.driver == "local" && it.options.is_empty());
    plain.map(|volume| &volume.name)
}

/// Those that the service does not have yet. Its machine may be down during a later deploy.
fn new_names(state: &Snapshot, spec: &RunSpec) -> BTreeSet<String> {
    let present =
        BTreeSet::from_iter(state.present_spec(spec.id()).into_iter().flat_map(engine_volumes));
    engine_volumes(spec).filter(|name| !present.contains(name)).cloned().collect()
}

/// The agent that a service has to run on; `None` if all that suit it have its volumes.
fn home<'a>(
    state: &Snapshot,
    spec: &RunSpec,
    names: &BTreeSet<String>,
    engines: &'a Engines,
) -> Result<Option<&'a AgentId>, ApiError> {
    let suits = |id| {
        state
            .roster
            .agents
            .get(id)
            .is_some_and(|it| matching::belongs_on(spec, &it.host, &it.attributes))
    };
    let suitable = engines.iter().filter(|(id, _)| suits(*id));
    let (having, lacking): (Vec<_>, Vec<_>) = suitable
        .partition(|(_, found)| found.as_ref().is_some_and(|found| found.is_superset(names)));
    let (id, group) = (spec.id(), spec.id().parent().map(|it| it.to_string()).unwrap_or_default());
    let is_missing = |name: &&String| {
        lacking.iter().all(|(_, found)| found.as_ref().is_none_or(|it| !it.contains(*name)))
    };
    let name = names.iter().find(is_missing).or(names.first()).map_or("", String::as_str);
    let problem = match having.first() {
        Some(_) if lacking.is_empty() => return Ok(None),
        Some((agent, _)) if spec.stays() => return Ok(Some(agent)),
        Some(_) => format!(
            "only {} of the {} agents that it may run on have it; limit it to those with a constraint",
            having.len(),
            having.len() + lacking.len()
        ),
        None => {
            let silent = lacking.iter().filter(|(_, found)| found.is_none()).count();
            let silent =
                if silent > 0 { format!(" ({silent} did not answer)") } else { String::new() };
            let group = group.trim_end_matches('/');
            format!(
                "no project and no agent that it may run on has it{silent}; on the machine that has it, run `ekiden volume import {group}/name.{name} --docker {name}`, or remove `external` to start empty"
            )
        }
    };
    Err(ApiError::unprocessable(format!(
        "'{id}' mounts the external volume `{name}`, but {problem}"
    )))
}
