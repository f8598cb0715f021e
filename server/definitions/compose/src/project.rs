//! Reads the whole tree, and writes the definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use model::PathId;
use model::protocol::OwnLabel;
use serde_json::{Value, json};
use wire::marathon::additions::{FILE_PERMISSIONS, SERVICE};

use crate::context::{Context, MAX_SERVICES};
use crate::generation::GENERATION;
use crate::load::PROJECT_NAME;
use crate::node::Node;
use crate::order::{self, Services};
use crate::restarts::Restarts;
use crate::service::{OF_BALANCERS, Service, count_mounts, id_of, slug};
use crate::{
    Difference, GENERATION_LABEL, Kind, Place, Problem, Result, Store, Wanted, project_name,
};

const PROFILES: &str = "COMPOSE_PROFILES";

/// What a compose file comes to.
#[derive(Clone)]
pub struct Project {
    pub group: PathId,
    /// Each after those that it depends on.
    pub members: Vec<Member>,
    /// The values to store first, by their paths.
    pub secrets: BTreeMap<String, Vec<u8>>,
}

/// An app or a job.
#[derive(Debug, Clone)]
pub struct Member {
    pub id: PathId,
    pub kind: Kind,
    /// Where its service is written.
    pub place: Place,
    /// Whether it comes before some app, so that a deployment runs it if it is a job.
    pub is_awaited: bool,
    pub definition: Value,
    pub published: Vec<Published>,
    pub image: Wanted,
    /// The `VOLUME`s of its image that have got a lasting place.
    pub image_volumes: Vec<String>,
    /// Empty if it has the present behaviour.
    pub differences: BTreeSet<Difference>,
}

/// A port that is reached from outside.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Published {
    /// Through the load balancers. `index` counts the ports of the app.
    Balanced { index: usize, inner: u16, outer: Option<u16> },
    /// Wherever the cluster decides, for the port of the app that `index` counts.
    Claimed { index: usize, inner: String, outer: Option<u16> },
    /// On the agent of each instance, perhaps only at one address. The ports may be ranges.
    Direct { address: Option<IpAddr>, inner: String, outer: String },
}

impl fmt::Debug for Project {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Project").field("group", &self.group).finish_non_exhaustive()
    }
}

impl Project {
    /// The group as a file for `ekiden deploy`.
    pub fn definition(&self) -> Value {
        let list = |are_jobs| {
            Vec::from_iter(
                self.members
                    .iter()
                    .filter(|it| it.kind.is_job() == are_jobs)
                    .map(|it| &it.definition),
            )
        };
        json!({"id": self.group.as_str(), "apps": list(false), "jobs": list(true)})
    }

    /// Marathon lets two apps have one service port, and a load balancer then serves only one of them.
    ///
    /// # Errors
    /// If a port is published twice, or is among those `taken` by other apps.
    pub fn check_ports(&self, mut taken: BTreeMap<u16, String>) -> Result<()> {
        for Member { id, place, published, .. } in &self.members {
            for it in published {
                if let Published::Balanced { outer: Some(port), .. } = *it
                    && !OF_BALANCERS.contains(&port)
                    && let Some(app) = taken.insert(port, id.to_string())
                {
                    return Err(place.has(Problem::PortTaken { port, app }));
                }
            }
        }
        Ok(())
    }

    /// Takes out every use of a secret, so that the cluster can check the rest before that is stored.
    pub fn forgo_secret(&mut self, path: &str) {
        let name = path.rsplit('/').next().unwrap_or_default();
        for Member { kind, definition, .. } in &mut self.members {
            let task = if kind.is_job() { &mut definition["task"] } else { definition };
            let volumes = task["container"]["volumes"].as_array().into_iter().flatten();
            let files = volumes.filter(|it| it["secret"] == name);
            let files = Vec::from_iter(files.map(|it| it["containerPath"].clone()));
            if let Some(Value::Object(all)) = task.get_mut(FILE_PERMISSIONS) {
                all.retain(|path, _| files.iter().all(|it| it != path));
            }
            for list in ["/secrets", "/env", "/container/volumes"] {
                match task.pointer_mut(list) {
                    Some(Value::Object(all)) => {
                        all.retain(|_, it| it["secret"] != name && it["source"] != path)
                    }
                    Some(Value::Array(all)) => all.retain(|it| it["secret"] != name),
                    _ => {}
                }
            }
        }
    }
}

pub(crate) fn read(root: &Node, cx: &mut Context<'_>) -> Result<Project> {
    read_head(root, cx)?;
    let nodes = chosen(root, cx)?;
    let (awaited, mut all) = (order::awaited(&nodes)?, Services::new());
    if cx.input.store != Store::Unused {
        nodes.iter().try_for_each(|(_, node)| count_mounts(node, cx))?;
    }
    for &(name, node) in &nodes {
        let mut service = Service::read((name, node), awaited.contains(name), root, cx)?;
        if cx.is_like_docker {
            service.task[SERVICE]["dockerDefaults"] = true.into();
        } else {
            service.own["labels"][OwnLabel::DockerDefaults.key()] = "true".into();
        }
        if cx.is_current {
            service.own["labels"][GENERATION_LABEL] = GENERATION.into();
        }
        if let Some(namesake) = all.insert(service.id.clone(), service) {
            return Err(node.place.has(Problem::Twice(namesake.id)));
        }
    }
    crate::service::settle_machines(&mut all, cx)?;
    nodes.iter().try_for_each(|(name, node)| order::connect(&id_of(name), node, &mut all, cx))?;
    all.retain(|_, it| it.instances > 0 || !it.kind.is_job());
    if !cx.is_like_docker {
        spread_aliases(&mut all, cx)?;
    }
    let restarts = Restarts::read(&nodes, &mut all, cx)?;
    if cx.is_like_docker {
        nodes.iter().try_for_each(|(_, node)| crate::spelling::check(node))?;
    }
    root.unread().into_iter().for_each(|it| cx.warn(it, Problem::NoEffect));

    let group = group(cx).ok_or_else(|| root.place.has(Problem::NoName))?;
    project_name::check(&group, cx)?;
    let apps = all.values().filter(|it| !it.kind.is_job());
    let awaited = BTreeSet::from_iter(apps.flat_map(|it| order::before(&it.id, &all)));
    let mut in_order = Vec::from_iter(all.values());
    in_order.sort_by_cached_key(|it| order::before(&it.id, &all).len());
    let mut members = in_order
        .iter()
        .map(|it| member(it, &group, awaited.contains(&*it.id)))
        .collect::<Result<Vec<_>>>()?;
    restarts.mark(&mut members);
    let secrets = std::mem::take(&mut cx.secrets)
        .into_iter()
        .map(|(name, value)| (within(&group, &name), value))
        .collect();
    Ok(Project { group, members, secrets })
}

fn read_head(root: &Node, cx: &mut Context<'_>) -> Result<()> {
    // Docker ignores this too.
    root.at("version")?;
    // It is still there only with the former behaviour.
    root.at("include")?.iter().for_each(|it| cx.skip(it, Problem::NotIncluded));
    // Whatever is declared and not used is then named itself.
    for list in ["volumes", "configs", "secrets"] {
        root.at(list)?;
    }
    if let Some(networks) = root.at("networks")?.filter(|it| it.depth() > 0 && !cx.is_like_docker) {
        cx.skip(networks, Problem::NotIsolated);
    }
    Ok(())
}

/// The services of the chosen profiles, those without any, and those that run already.
fn chosen<'a>(root: &'a Node, cx: &mut Context<'_>) -> Result<Vec<(&'a str, &'a Node)>> {
    let listed = cx.variable(PROFILES).filter(|_| cx.input.profiles.is_empty());
    let mut active = BTreeSet::from_iter(cx.input.profiles.iter().cloned());
    active.extend(listed.iter().flat_map(|it| it.split(',')).map(|it| it.trim().to_owned()));
    let mut all = Vec::new();
    for (name, node) in root.members_at("services")? {
        let profiles = node.read("profiles", Node::words)?.unwrap_or_default();
        cx.asked.extend((!profiles.is_empty()).then(|| PROFILES.to_owned()));
        if profiles.is_empty()
            || cx.input.deployed.contains_key(&id_of(name))
            // A job that leaves the project is removed.
            || (cx.input.knows_services && cx.input.deployed_jobs.contains_key(&id_of(name)))
            || active.contains("*")
            || profiles.iter().any(|it| active.contains(it))
        {
            all.push((name, node));
        } else {
            cx.skip(node, Problem::OtherProfile);
        }
    }
    match all.len() {
        0 => Err(root.place.has(Problem::NoServices)),
        1..=MAX_SERVICES => Ok(all),
        count => Err(root.place.has(Problem::TooManyServices(count))),
    }
}

pub(crate) fn group(cx: &Context<'_>) -> Option<PathId> {
    let name = cx.variables.get(PROJECT_NAME).map(|it| slug(it)).filter(|it| !it.is_empty());
    cx.input.group.clone().or_else(|| PathId::resolve(&name?, &cx.input.parent).ok())
}

/// Puts into each service's `/etc/hosts` its own names, and those of the others that the name server does not know.
fn spread_aliases(all: &mut Services, cx: &mut Context<'_>) -> Result<()> {
    let of = |it: &Service| {
        Vec::from_iter(it.aliases.iter().flatten().map(|name| (name.clone(), it.id.clone())))
    };
    let mut shared = Vec::from_iter(all.values().flat_map(of));
    shared.retain(|(name, _)| !all.contains_key(&name.to_ascii_lowercase().replace('_', "-")));
    for service in all.values_mut().filter(|it| it.aliases.is_some()) {
        for (name, id) in BTreeMap::from_iter(
            shared.iter().cloned().chain(of(service)).chain(service.links.clone()),
        ) {
            cx.spend(size_of::<Value>() * 3 + name.len() + id.len(), &service.place)?;
            service.parameters.insert(("add-host", format!("{name}:{id}")));
        }
    }
    Ok(())
}

fn within(group: &PathId, name: &str) -> String {
    format!("{}/{name}", group.as_str().trim_end_matches('/'))
}

fn member(service: &Service, group: &PathId, is_awaited: bool) -> Result<Member> {
    let Service { kind, place, published, .. } = service;
    let id = PathId::resolve(&service.id, group).map_err(|_| place.has(Problem::NoName))?;
    let (mut task, mut definition) = (service.task.clone(), service.own.clone());
    task["container"]["docker"]["parameters"] =
        service.parameters.iter().map(|(key, value)| json!({"key": key, "value": value})).collect();
    task["container"]["volumes"] = service.volumes.iter().chain(&service.mounts).cloned().collect();
    task["constraints"] = json!(service.constraints);
    for name in &service.secrets {
        task["secrets"][name] = json!({"source": within(group, name)});
    }
    definition["id"] = id.as_str().into();
    definition["dependencies"] = service.dependencies.iter().map(|it| within(group, it)).collect();
    match task {
        Value::Object(members) if !kind.is_job() => {
            members.into_iter().for_each(|(name, it)| definition[name] = it)
        }
        task => definition["task"] = task,
    }
    Ok(Member {
        id,
        kind: *kind,
        place: place.clone(),
        is_awaited,
        definition,
        published: published.clone(),
        image: service.wanted.clone(),
        image_volumes: service.image_volumes.clone(),
        differences: service.differences.clone(),
    })
}
