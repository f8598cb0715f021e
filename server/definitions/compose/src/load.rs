//! Makes one tree of all files: fills in their variables, resolves `include` and `extends`, and lays each over those before it.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use wording::format::clipped;

use crate::context::{Context, MAX_DEPTH, tidied};
use crate::interpolation::Filling;
use crate::node::{Node, Tag, Value};
use crate::{
    Place, Problem, Result, dotenv, include, lending, paths, project_name, run_line, shorthands,
    unread, yaml,
};

pub(crate) const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";
/// These may be a map, or a list of `name=value`.
const MAPS: [&str; 6] =
    ["annotations", "depends_on", "environment", "labels", "networks", "sysctls"];
/// A later file replaces these lists, and adds to all others.
const REPLACED: [&str; 3] = ["command", "entrypoint", "test"];
/// These add up even if they are written without a list.
const LISTS: [&str; 5] = ["dns", "dns_search", "env_file", "label_file", "tmpfs"];
/// These of `build` may be a map or a list too.
const MAPS_OF_BUILD: [&str; 4] = ["additional_contexts", "args", "labels", "ssh"];

/// How some documents have come into the project.
#[derive(Default)]
pub(crate) struct Origin {
    /// Where their relative paths start, from the project's folder.
    pub(crate) folder: String,
    /// The first file of each `include` that has led to them.
    pub(crate) chain: Vec<String>,
}

/// Reads `.env`, or the files in its place.
pub(crate) fn variables(cx: &mut Context<'_>) -> Result<()> {
    let mut variables = BTreeMap::new();
    for path in &cx.input.env_files {
        dotenv::read(path, false, &Place::default(), &mut variables, cx)?;
    }
    cx.variables = variables;
    Ok(())
}

pub(crate) fn all(cx: &mut Context<'_>) -> Result<Node> {
    variables(cx)?;
    let mut documents = Vec::new();
    for (name, text) in &cx.input.files {
        let line = run_line::as_compose(text).map_err(|it| Place::new(name, 0).has(it))?;
        documents.extend(yaml::parse(name, line.as_ref().unwrap_or(text), cx)?);
    }
    if let Some(other) = documents.iter().find(|it| !it.is_map() && !it.is_null()) {
        return Err(other.expected("services: {web: {image: nginx}} | docker run nginx"));
    }
    name_project(&documents, cx)?;
    let mut root = stack(documents, &Origin::default(), cx)?;
    shorthands::bind_folders(&mut root);
    shorthands::name_externals(&mut root);
    shorthands::add_steps(&mut root, cx)?;
    lending::resolve(&mut root, cx)?;
    Ok(root)
}

/// One tree of the documents of one project.
pub(crate) fn stack(documents: Vec<Node>, origin: &Origin, cx: &mut Context<'_>) -> Result<Node> {
    let mut root = Node::default();
    for mut document in documents {
        prepare_document(&mut document, &origin.folder, cx)?;
        include::import(&mut document, origin, cx)?;
        let original = document.clone();
        for service in document.each_mut("services") {
            extend(service, &original, 0, cx)?;
        }
        merge(&mut root, document, "");
    }
    Ok(root)
}

/// Reads a compose file that another one names. Only [`crate::Disk`] is asked for it.
pub(crate) fn documents_of(path: &Node, cx: &mut Context<'_>) -> Result<Vec<Node>> {
    let name = tidied(path.text()?);
    if paths::is_remote(name) {
        return Err(path.place.has(Problem::Remote));
    }
    cx.compose_files.insert(name.to_owned());
    let text = cx.text(path.text()?, &path.place)?;
    let documents = yaml::parse(name, &text, cx)?;
    match documents.iter().find(|it| !it.is_map() && !it.is_null()) {
        Some(other) => Err(other.expected("services: {web: {image: nginx}}")),
        None => Ok(documents),
    }
}

fn prepare_document(document: &mut Node, folder: &str, cx: &mut Context<'_>) -> Result<()> {
    prepare(document, "", cx)?;
    shorthands::join_jobs(document)?;
    for build in document.each_mut("services").filter_map(|it| it.member_mut("build")) {
        spell_out_build(build)?;
    }
    paths::rebase(document, folder);
    Ok(())
}

/// In the long form, a later file adds to a build instead of replacing it.
fn spell_out_build(build: &mut Node) -> Result<()> {
    if matches!(build.value, Value::Text(_)) {
        let context = Node::new(std::mem::take(&mut build.value), build.place.clone());
        build.value = Value::Map(IndexMap::from([("context".to_owned(), context)]));
    }
    for key in MAPS_OF_BUILD {
        if let Some(member) = build.member_mut(key)
            && let Value::List(items) = &member.value
        {
            member.value = Value::Map(items.iter().map(pair).collect::<Result<_>>()?);
        }
    }
    Ok(())
}

/// The files can use the project's name as a variable.
fn name_project(documents: &[Node], cx: &mut Context<'_>) -> Result<()> {
    let mut name = cx.input.name.clone();
    for document in documents {
        if let Some(node) = document.at("name")? {
            name = Some(Filling::new(cx, &node.place, [&BTreeMap::new(); 2]).fill(node.text()?)?);
        }
    }
    let chosen = cx.input.group.as_ref().and_then(|it| it.name()).map(str::to_owned);
    let given = cx.variable(PROJECT_NAME).filter(|it| !it.is_empty()).cloned();
    let name = chosen.or(given).or(name);
    cx.variables.extend(name.map(|it| (PROJECT_NAME.to_owned(), it)));
    let deployed = project_name::deployed(cx).map(str::to_owned);
    cx.project_name = Some(deployed.unwrap_or_else(|| project_name::written(cx)));
    Ok(())
}

/// Gives each node its key, fills in variables, and turns the lists among [`MAPS`] into maps.
fn prepare(node: &mut Node, key: &str, cx: &mut Context<'_>) -> Result<()> {
    node.place.key = key.into();
    match &mut node.value {
        Value::Null => {}
        Value::Text(text) => {
            let none = BTreeMap::new();
            let mut filling = Filling::new(cx, &node.place, [&none; 2]);
            *text = filling.fill(text)?;
            node.is_secret = filling.has_secret;
        }
        Value::List(items) => items.iter_mut().try_for_each(|it| prepare(it, key, cx))?,
        Value::Map(members) => {
            for (name, member) in members {
                prepare(
                    member,
                    &clipped(format!("{key}.{name}").trim_start_matches('.'), 120),
                    cx,
                )?;
                if let Value::List(items) = &member.value
                    && MAPS.contains(&&**name)
                    && ["services.", "jobs."].iter().any(|it| key.starts_with(it))
                {
                    member.value = Value::Map(items.iter().map(pair).collect::<Result<_>>()?);
                }
            }
        }
    }
    Ok(())
}

fn pair(item: &Node) -> Result<(String, Node)> {
    let (text, mut node) =
        (item.text().map_err(|_| item.expected("- \"NAME=value\""))?, item.clone());
    let (name, value) = text.split_once('=').unzip();
    node.value = value.map_or(Value::Null, |it| Value::Text(it.to_owned()));
    Ok((name.unwrap_or(text).to_owned(), node))
}

fn extend(service: &mut Node, document: &Node, depth: usize, cx: &mut Context<'_>) -> Result<()> {
    // It is taken out, since a file that includes this one must not resolve it again.
    let link = service.map_mut().and_then(|it| it.shift_remove("extends"));
    let Some(link) = link.filter(|it| !it.is_null()) else { return Ok(()) };
    let name = link.detail("service")?.unwrap_or(&link).text()?.to_owned();
    if depth > MAX_DEPTH {
        return Err(link.place.has(Problem::Cycle(name)));
    }
    let other = link.detail("file")?.map(|it| other_file(it, cx)).transpose()?;
    unread::account(&link, "services.*.extends", cx)?;
    let document = other.as_ref().unwrap_or(document);
    let found = document.at("services")?.map_or(Ok(None), |it| it.member(&name))?;
    let mut base =
        found.ok_or_else(|| link.place.has(Problem::Unknown { name, list: "services" }))?.clone();
    cx.spend(base.weight(), &link.place)?;
    extend(&mut base, document, depth + 1, cx)?;
    (base.place, base.part) = (service.place.clone(), service.part);
    merge(&mut base, std::mem::take(service), "");
    *service = base;
    Ok(())
}

fn other_file(path: &Node, cx: &mut Context<'_>) -> Result<Node> {
    let mut document = documents_of(path, cx)?.pop().unwrap_or_default();
    prepare_document(&mut document, &paths::folder_of(path.text()?), cx).map(|()| document)
}

/// Lays `over` on `base`. Both are members called `name`.
pub(crate) fn merge(base: &mut Node, mut over: Node, name: &str) {
    if over.tag == Some(Tag::Override) || REPLACED.contains(&name) && !over.is_map() {
        *base = Node::default();
    }
    if over.is_map() && !base.is_map() {
        let members = std::mem::replace(&mut over.value, Value::Map(IndexMap::new()));
        (*base, over.value) = (over.clone(), members);
    }
    match (&mut base.value, &mut over.value) {
        (Value::Map(members), Value::Map(more)) => {
            for (name, member) in more.drain(..) {
                if member.tag == Some(Tag::Reset) {
                    members.shift_remove(&name);
                } else {
                    merge(members.entry(name.clone()).or_default(), member, &name);
                }
            }
        }
        (Value::List(items), Value::List(more)) => items.append(more),
        (Value::Map(_) | Value::List(_), Value::Null) => {}
        (Value::Text(_) | Value::List(_), _)
            if LISTS.contains(&name) && !over.place.key.contains(".environment.") =>
        {
            base.value = Value::List([base.items(), over.items()].concat());
        }
        _ => *base = over,
    }
}
