//! Reads the whole tree, and writes the definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use model::PathId;
use model::docker::SHARED_NAME_PREFIX;
use serde_json::{Value, json};
use wire::content::FolderPolicy;
use wire::marathon::additions::SERVICE;
use wire::projects::SnapshotChoice;

use crate::context::Context;
use crate::deployed::LABEL;
use crate::load::PROJECT_NAME;
use crate::node::Node;
use crate::order::{self, Services};
use crate::restarts::Restarts;
use crate::service::{Service, id_of, lay_out, slug};
use crate::{Kind, Place, Problem, Result, Wanted, folder_name, project_name, selection, unread};

/// What a compose file comes to.
#[derive(Clone)]
pub struct Project {
    pub group: PathId,
    /// Each after those that it depends on.
    pub members: Vec<Member>,
    /// The deployed services of the file that [`crate::Input::only`] leaves as they are.
    pub others: Vec<String>,
    /// The values to store first, by their paths.
    pub secrets: BTreeMap<String, Vec<u8>>,
    /// What `x-ekiden` says of writable folders, by the names that those have in the cluster.
    pub policies: BTreeMap<String, FolderPolicy>,
    /// What it says of the snapshots of volumes, by their names.
    pub snapshots: BTreeMap<String, SnapshotChoice>,
}

/// An app or a job.
#[derive(Debug, Clone)]
pub struct Member {
    pub id: PathId,
    /// As the file has it.
    pub name: String,
    pub kind: Kind,
    /// Where its service is written.
    pub place: Place,
    /// Whether it comes before some app, so that a deployment runs it if it is a job.
    pub is_awaited: bool,
    pub definition: Value,
    pub published: Vec<Published>,
    pub image: Wanted,
}

/// A port that is reached from outside.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Published {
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
}

pub(crate) fn read(root: &Node, cx: &mut Context<'_>) -> Result<Project> {
    read_head(root)?;
    let needed = selection::needed(root, cx)?;
    let nodes = selection::chosen(root, needed.as_ref(), cx)?;
    let (awaited, mut all) = (order::awaited(&nodes)?, Services::new());
    cx.layout = lay_out(&nodes, cx)?;
    let policies = policies(root, cx)?;
    for &(name, node) in &nodes {
        let mut service = Service::read((name, node), awaited.contains(name), root, cx)?;
        service.task[SERVICE]["dockerDefaults"] = true.into();
        service.own["labels"][LABEL.0] = LABEL.1.into();
        if let Some(namesake) = all.insert(service.id.clone(), service) {
            return Err(node.place.has(Problem::Twice(namesake.id)));
        }
    }
    crate::service::settle_machines(&mut all, cx)?;
    nodes.iter().try_for_each(|(name, node)| order::connect(&id_of(name), node, &mut all, cx))?;
    all.retain(|_, it| it.instances > 0 || !it.kind.is_job());
    sleep(root, &mut all)?;
    if needed.is_none() {
        name_left_domains(root, &all, cx)?;
    }
    let restarts = Restarts::read(&nodes)?;
    let snapshots = snapshots(root, cx)?;
    unread::account(root, "", cx)?;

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
    // The services that stay as they are have been read too, since they decide what a shared folder becomes.
    let is_needed = |id: &str| needed.as_ref().is_none_or(|it| it.contains(id));
    let stay =
        Vec::from_iter(members.extract_if(.., |it| !is_needed(it.id.name().unwrap_or_default())));
    if needed.is_some() {
        selection::check_part(root, &members, &stay, cx)?;
    }
    let is_used = |name: &String| {
        needed.is_none() || all.values().any(|it| is_needed(&it.id) && it.secrets.contains(name))
    };
    let secrets = std::mem::take(&mut cx.secrets).into_iter().filter(|it| is_used(&it.0));
    let secrets = secrets.map(|(name, value)| (within(&group, &name), value)).collect();
    let others = all.keys().filter(|it| !is_needed(it)).cloned().collect();
    Ok(Project { group, members, others, secrets, policies, snapshots })
}

/// Reads `x-ekiden: {sleep_after: 30m}`.
fn sleep(root: &Node, all: &mut Services) -> Result<()> {
    let Some(seconds) = root.read("x-ekiden.sleep_after", Node::seconds)? else { return Ok(()) };
    for service in all.values_mut() {
        match service.kind {
            Kind::Scheduled => return Err(service.place.has(Problem::ScheduleInSleep)),
            Kind::App if service.own.get("onEveryAgent").is_none() => {
                service.task[SERVICE]["sleepAfterSeconds"] = seconds.into();
            }
            Kind::App | Kind::Once | Kind::Step | Kind::Manual => {}
        }
    }
    Ok(())
}

/// An added domain stays with the id of its app, so a renamed service does not get it.
fn name_left_domains(root: &Node, all: &Services, cx: &mut Context<'_>) -> Result<()> {
    let (input, place) = (cx.input, root.at("services")?.unwrap_or(root));
    for (service, domain) in input.added_domains.iter().cloned() {
        let stays = all.get(&service).is_some_and(|it| !it.kind.is_job());
        if input.deployed.contains_key(&service) && !stays {
            cx.warn(place, Problem::LeavesDomain { service, domain });
        }
    }
    Ok(())
}

/// Reads `x-ekiden: {keep: [./data], sync: [./src]}`.
fn policies(root: &Node, cx: &mut Context<'_>) -> Result<BTreeMap<String, FolderPolicy>> {
    let mut all = BTreeMap::new();
    for policy in FolderPolicy::ALL {
        for item in root.list(&format!("x-ekiden.{}", policy.name()))? {
            let path = item.text()?;
            let Some(name) = cx.layout.at(path).map(|folder| folder_name(&folder.path)) else {
                if let Some(outer) = cx.layout.outer(path) {
                    return Err(item
                        .place
                        .has(Problem::PartOfFolder(path.to_owned(), outer.source.clone())));
                }
                cx.warn(item, Problem::NoWritableFolder(path.to_owned()));
                continue;
            };
            if all.insert(name, policy).is_some_and(|other| other != policy) {
                return Err(item.place.has(Problem::Twice(path.to_owned())));
            }
        }
    }
    Ok(all)
}

/// Reads `x-ekiden: {snapshots: {cache: never, ./tmp: never}}`, once the services have named their volumes.
fn snapshots(root: &Node, cx: &mut Context<'_>) -> Result<BTreeMap<String, SnapshotChoice>> {
    let mut all = BTreeMap::new();
    for (written, item) in root.members_at("x-ekiden.snapshots")? {
        let choice = match item.text()? {
            "auto" => SnapshotChoice::Auto,
            "never" => SnapshotChoice::Never,
            _ => {
                return Err(item.expected("x-ekiden: {snapshots: {cache: never, ./uploads: auto}}"));
            }
        };
        let folder = || cx.layout.at(written).map(|it| folder_name(&it.path));
        let declared = root.at("volumes")?.map_or(Ok(None), |it| it.member(written))?;
        let shared = declared.map_or(Ok(None), |it| it.read("name", Node::text))?;
        let mut names = [written.to_owned()]
            .into_iter()
            .chain(shared.map(|it| format!("{SHARED_NAME_PREFIX}{it}")));
        let name = names.find(|it| cx.volumes.contains_key(it)).or_else(folder);
        match name {
            Some(name) => drop(all.insert(name, choice)),
            None => cx.warn(item, Problem::NoEffect),
        }
    }
    Ok(all)
}

fn read_head(root: &Node) -> Result<()> {
    // Docker ignores this too.
    root.at("version")?;
    // Whatever is declared and not used is then named itself.
    for list in ["volumes", "configs", "secrets"] {
        root.at(list)?;
    }
    Ok(())
}

pub(crate) fn group(cx: &Context<'_>) -> Option<PathId> {
    let name = cx.variables.get(PROJECT_NAME).map(|it| slug(it)).filter(|it| !it.is_empty());
    cx.input.group.clone().or_else(|| PathId::resolve(&name?, &cx.input.parent).ok())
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
        name: service.name.clone(),
        kind: *kind,
        place: place.clone(),
        is_awaited,
        definition,
        published: published.clone(),
        image: service.wanted.clone(),
    })
}
