//! Makes one tree of all files: fills in their variables, resolves `extends`, and lays each over those before it.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use wording::format::clipped;

use crate::context::{Context, MAX_DEPTH, tidied};
use crate::interpolation::Filling;
use crate::node::{Node, Tag, Value};
use crate::{Place, Problem, Result, dotenv, run_line, yaml};

pub(crate) const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";
/// These may be a map, or a list of `name=value`.
const MAPS: [&str; 6] =
    ["annotations", "depends_on", "environment", "labels", "networks", "sysctls"];
/// A later file replaces these lists, and adds to all others.
const REPLACED: [&str; 3] = ["command", "entrypoint", "test"];
/// These add up even if they are written without a list.
const LISTS: [&str; 4] = ["dns", "dns_search", "env_file", "tmpfs"];

pub(crate) fn all(cx: &mut Context<'_>) -> Result<Node> {
    let mut variables = BTreeMap::new();
    for path in &cx.input.env_files {
        dotenv::read(path, false, &Place::default(), &mut variables, cx)?;
    }
    cx.variables = variables;
    let mut documents = Vec::new();
    for (name, text) in &cx.input.files {
        let line = run_line::as_compose(text).map_err(|it| Place::new(name, 0).has(it))?;
        documents.extend(yaml::parse(name, line.as_ref().unwrap_or(text), cx)?);
    }
    if let Some(other) = documents.iter().find(|it| !it.is_map() && !it.is_null()) {
        return Err(other.expected("services: {web: {image: nginx}} | docker run nginx"));
    }
    name_project(&documents, cx)?;
    let mut root = Node::default();
    for mut document in documents {
        prepare(&mut document, "", cx)?;
        let original = document.clone();
        if let Some(Value::Map(services)) =
            member_mut(&mut document, "services").map(|it| &mut it.value)
        {
            for service in services.values_mut() {
                extend(service, &original, 0, cx)?;
            }
        }
        merge(&mut root, document, "");
    }
    Ok(root)
}

/// The files can use the project's name as a variable.
fn name_project(documents: &[Node], cx: &mut Context<'_>) -> Result<()> {
    let mut name = cx.input.name.clone();
    for document in documents {
        if let Some(node) = document.at("name")? {
            name = Some(Filling::new(cx, &node.place, &BTreeMap::new()).fill(node.text()?)?);
        }
    }
    let chosen = cx.input.group.as_ref().and_then(|it| it.name()).map(str::to_owned);
    let name = chosen.or(cx.variable(PROJECT_NAME).cloned()).or(name);
    cx.variables.extend(name.map(|it| (PROJECT_NAME.to_owned(), it)));
    Ok(())
}

/// Gives each node its key, fills in variables, and turns the lists among [`MAPS`] into maps.
fn prepare(node: &mut Node, key: &str, cx: &mut Context<'_>) -> Result<()> {
    node.place.key = key.into();
    match &mut node.value {
        Value::Null => {}
        Value::Text(text) => {
            let none = BTreeMap::new();
            let mut filling = Filling::new(cx, &node.place, &none);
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
                    && key.starts_with("services.")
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

fn member_mut<'a>(node: &'a mut Node, name: &str) -> Option<&'a mut Node> {
    if let Value::Map(members) = &mut node.value { members.get_mut(name) } else { None }
}

fn extend(service: &mut Node, document: &Node, depth: usize, cx: &mut Context<'_>) -> Result<()> {
    let Some(link) = service.at("extends")? else { return Ok(()) };
    let name = link.detail("service")?.unwrap_or(link).text()?.to_owned();
    if depth > MAX_DEPTH {
        return Err(link.place.has(Problem::Cycle(name)));
    }
    let other = link.detail("file")?.map(|it| other_file(it, cx)).transpose()?;
    let document = other.as_ref().unwrap_or(document);
    let found = document.at("services")?.map_or(Ok(None), |it| it.member(&name))?;
    let mut base =
        found.ok_or_else(|| link.place.has(Problem::Unknown { name, list: "services" }))?.clone();
    cx.spend(base.weight(), &link.place)?;
    extend(&mut base, document, depth + 1, cx)?;
    base.place = service.place.clone();
    merge(&mut base, std::mem::take(service), "");
    *service = base;
    Ok(())
}

fn other_file(path: &Node, cx: &mut Context<'_>) -> Result<Node> {
    // The relative paths in it would start from another folder.
    if tidied(path.text()?).contains('/') {
        return Err(path.expected("a-file-in-the-same-folder.yaml"));
    }
    let text = cx.text(path.text()?, &path.place)?;
    let mut document = yaml::parse(path.text()?, &text, cx)?.pop().unwrap_or_default();
    prepare(&mut document, "", cx).map(|()| document)
}

/// Lays `over` on `base`. Both are members called `name`.
fn merge(base: &mut Node, mut over: Node, name: &str) {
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
