//! `depends_on` and `links`: what has to be there before a service starts.

use std::collections::BTreeSet;

use indexmap::IndexMap;
use run_spec::service::Need;
use serde_json::json;

use crate::context::{Context, MAX_DEPENDENCIES};
use crate::node::Node;
use crate::service::{Service, id_of};
use crate::{Kind, Place, Problem, Result};

/// By their ids, in the order of the file.
pub(crate) type Services = IndexMap<String, Service>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Started,
    Healthy,
    Completed,
}

fn condition(dependency: &Node) -> Result<Condition> {
    let Some(node) = dependency.at("condition")? else { return Ok(Condition::Started) };
    node.parsed("service_started | service_healthy | service_completed_successfully", |text| {
        match text {
            "service_started" => Some(Condition::Started),
            "service_healthy" => Some(Condition::Healthy),
            "service_completed_successfully" => Some(Condition::Completed),
            _ => None,
        }
    })
}

/// The names of the services for whose end another one waits.
pub(crate) fn awaited<'a>(services: &[(&str, &'a Node)]) -> Result<BTreeSet<&'a str>> {
    let mut all = BTreeSet::new();
    for (_, service) in services {
        for (name, dependency) in service.members_at("depends_on")? {
            all.extend((condition(dependency)? == Condition::Completed).then_some(name));
        }
    }
    Ok(all)
}

/// Reads the dependencies of the service `id`.
pub(crate) fn connect(
    id: &str,
    node: &Node,
    all: &mut Services,
    cx: &mut Context<'_>,
) -> Result<()> {
    let mut wanted = Vec::new();
    for (name, it) in node.members_at("depends_on")? {
        if it.read("required", Node::switch)? != Some(false) || all.contains_key(&id_of(name)) {
            wanted.push((name, it, condition(it)?));
        }
    }
    for link in node.list("links")? {
        let name = link.text()?.split_once(':').map(|(name, _)| name);
        wanted.push((name.unwrap_or(link.text()?), link, Condition::Started));
    }
    for (name, at, condition) in wanted {
        let other = all.get(&id_of(name)).ok_or_else(|| {
            at.place.has(Problem::Unknown { name: name.to_owned(), list: "services" })
        })?;
        // Such a job is known to end, and that is the only sign of its start that a deployment can wait for.
        let ends = condition == Condition::Completed || other.kind == Kind::Once;
        if other.kind.is_job() && (!ends || other.instances == 0 || other.kind == Kind::Manual) {
            // Waiting for its end instead could take for ever.
            cx.warn(at, Problem::OptionIgnored(name.to_owned()));
            continue;
        }
        if condition == Condition::Healthy && other.own.get("healthChecks").is_none() {
            cx.warn(at, Problem::NoHealthCheck(name.to_owned()));
        }
        if !other.kind.is_job() && all[id].kind != Kind::Scheduled {
            let need = match condition {
                Condition::Healthy if at.read("required", Node::switch)? == Some(false) => {
                    Need::Checked
                }
                Condition::Healthy => Need::Healthy,
                Condition::Started | Condition::Completed => Need::Started,
            };
            // A link comes after `depends_on`, and asks for less.
            let entry = &mut all[id].task["service"]["lifetime"]["dependsOn"][id_of(name)];
            if entry.is_null() {
                *entry = json!(need);
            }
        }
        all[id].dependencies.insert(id_of(name));
    }
    check_size(all)?;
    if before(id, all).contains(id) {
        return Err(node
            .at("depends_on")?
            .unwrap_or(node)
            .place
            .has(Problem::Cycle(id.to_owned())));
    }
    Ok(())
}

fn check_size(all: &Services) -> Result<()> {
    let count: usize = all.values().map(|it| it.dependencies.len()).sum();
    let refusal = || Place::default().has(Problem::TooManyDependencies(count));
    if count > MAX_DEPENDENCIES { Err(refusal()) } else { Ok(()) }
}

/// All that `id` depends on, directly or not.
pub(crate) fn before<'a>(id: &'a str, all: &'a Services) -> BTreeSet<&'a str> {
    let (mut open, mut found) = (vec![id], BTreeSet::new());
    while let Some(next) = open.pop() {
        open.extend(
            all[next].dependencies.iter().map(String::as_str).filter(|it| found.insert(*it)),
        );
    }
    found
}
