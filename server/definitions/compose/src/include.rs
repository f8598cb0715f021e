//! `include`: other projects become part of this one. Each keeps its own folder and its own `.env`.
//!
//! Source: compose-spec/compose-go: loader/include.go.

use std::collections::BTreeMap;

use indexmap::IndexMap;

use crate::context::{Context, MAX_DEPTH, tidied};
use crate::load::{self, Origin};
use crate::node::{Node, Tag, Value};
use crate::paths::{folder_of, joined, spelt};
use crate::{Problem, Result, dotenv};

/// What a project passes on.
const LISTS: [&str; 6] = ["services", "volumes", "networks", "secrets", "configs", "models"];

/// Lays `document` over all that it includes. Of two includes, the earlier one wins.
pub(crate) fn import(document: &mut Node, origin: &Origin, cx: &mut Context<'_>) -> Result<()> {
    let Some(list) = document.map_mut().and_then(|it| it.shift_remove("include")) else {
        return Ok(());
    };
    if !matches!(list.value, Value::List(_) | Value::Null) {
        return Err(list.expected("[db/compose.yaml]"));
    }
    for item in list.items().iter().filter(|it| !it.is_null()) {
        let mut project = included(item, origin, cx)?;
        for name in LISTS {
            if let Some(theirs) = project.map_mut().and_then(|it| it.shift_remove(name)) {
                take_over(document, name, theirs)?;
            }
        }
        // Docker ignores these too.
        project.at("name")?;
        project.at("version")?;
        crate::unread::account(item, "include", cx)?;
        crate::unread::account(&project, "", cx)?;
    }
    Ok(())
}

fn included(item: &Node, outer: &Origin, cx: &mut Context<'_>) -> Result<Node> {
    let files = item.detail("path")?.unwrap_or(item).items();
    let first = files.first().and_then(|it| it.text().ok()).filter(|it| !it.is_empty());
    let first = first.ok_or_else(|| item.expected("- path: db/compose.yaml"))?;
    let folder = match item.detail("project_directory")? {
        Some(chosen) => joined("", chosen.text()?),
        None => folder_of(first),
    };
    let (mut chain, path) = (outer.chain.clone(), joined("", first));
    if chain.contains(&path) {
        return Err(item.place.has(Problem::Cycle(path)));
    }
    chain.push(path);
    if chain.len() > MAX_DEPTH {
        return Err(item.place.has(Problem::TooDeep(chain.len())));
    }
    let mut documents = Vec::new();
    for file in files {
        documents.extend(load::documents_of(file, cx)?);
    }
    let mut own = variables(item, &folder, cx)?;
    own.retain(|name, _| cx.variable(name).is_none());
    cx.variables.extend(own.clone());
    let origin = Origin { folder, chain };
    let project = load::stack(documents, &origin, cx);
    own.keys().for_each(|name| _ = cx.variables.remove(name));
    let mut project = project?;
    settle(&mut project, &origin.folder, &own, cx)?;
    Ok(project)
}

fn variables(item: &Node, folder: &str, cx: &mut Context<'_>) -> Result<BTreeMap<String, String>> {
    let named = item.detail("env_file")?.map_or(&[][..], Node::items);
    let (mut all, default) = (BTreeMap::new(), joined(folder, ".env"));
    for file in named.iter().filter(|it| it.text() != Ok("/dev/null")) {
        dotenv::read(file.text()?, false, &file.place, &mut all, cx)?;
    }
    // A Python environment is often a folder of that name, and too large to read.
    if named.is_empty() && matches!(cx.input.disk.read(tidied(&default)), Ok(Some(_))) {
        dotenv::read(&default, false, &item.place, &mut all, cx)?;
    }
    Ok(all)
}

/// Writes out what would later be looked up in the wrong folder, or without the project's `own` variables.
fn settle(
    project: &mut Node,
    folder: &str,
    own: &BTreeMap<String, String>,
    cx: &mut Context<'_>,
) -> Result<()> {
    for service in project.each_mut("services") {
        if let Some(build) = service.member_mut("build") {
            build.member_or("context", Value::Text(spelt(folder)));
        }
        let environment = service.member_mut("environment").and_then(Node::map_mut);
        for (name, node) in environment.into_iter().flatten().filter(|it| it.1.is_null()) {
            if let Some(value) = own.get(name) {
                cx.spend(value.len(), &node.place)?;
                node.value = Value::Text(value.clone());
            }
        }
    }
    for list in ["configs", "secrets"] {
        for node in project.each_mut(list).filter_map(|it| it.member_mut("environment")) {
            if let Some(value) = own.get(node.text()?) {
                cx.spend(value.len(), &node.place)?;
                cx.included_values.insert(node.place.clone(), value.clone());
            }
        }
    }
    Ok(())
}

fn take_over(document: &mut Node, list: &str, mut theirs: Node) -> Result<()> {
    let malformed = theirs.expected("key: value");
    if theirs.is_null() {
        return Ok(());
    }
    let own = document.member_or(list, Value::Map(IndexMap::new())).and_then(Node::map_mut);
    let (own, theirs) = own.zip(theirs.map_mut()).ok_or(malformed)?;
    for (name, mut base) in theirs.drain(..) {
        match own.get_mut(&name) {
            None => _ = own.insert(name, base),
            // Two includes often share a third.
            Some(over) if over.tag == Some(Tag::Reset) || over.is_like(&base) => {}
            Some(over) => {
                load::merge(&mut base, std::mem::take(over), "");
                *over = base;
            }
        }
    }
    Ok(())
}
