//! Merges the files in `parts` into one OpenAPI document for each port.
#![expect(clippy::print_stdout, reason = "a build script talks to cargo on stdout")]

mod node;

use std::path::{Path, PathBuf};
use std::{env, fs};

use node::Node;

type Result<T> = std::result::Result<T, String>;

fn main() -> Result<()> {
    println!("cargo::rerun-if-changed=parts");
    let mut components = Node::Map(Vec::new());
    let files = fs::read_dir("parts").map_err(|error| format!("parts: {error}"))?.flatten();
    let mut files = Vec::from_iter(files.map(|it| it.path()));
    files.retain(|it| it.extension().is_some_and(|it| it == "yaml"));
    files.sort();
    let parts = files.iter().map(|it| read(it)).collect::<Result<Vec<_>>>()?;
    for (kind, named) in parts.iter().filter_map(|it| it.get("components")).flat_map(Node::members)
    {
        for (name, component) in named.members() {
            if !components.entry(kind).add(name, component.clone()) {
                return Err(format!("two parts define `{name}` among the {kind}"));
            }
        }
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    for (port, head) in read(Path::new("ports.yaml"))?.members() {
        let port_number = Node::Literal(port.clone());
        let is_served =
            |part: &&Node| part.get("x-ports").is_some_and(|it| it.items().contains(&port_number));
        let document =
            document(head.clone(), parts.iter().filter(is_served).collect(), &components)?;
        let path = out.join(format!("{port}.json"));
        fs::write(&path, document.to_string())
            .map_err(|error| format!("{}: {error}", path.display()))?;
    }
    Ok(())
}

fn read(path: &Path) -> Result<Node> {
    println!("cargo::rerun-if-changed={}", path.display());
    let text = fs::read_to_string(path).map_err(|error| error.to_string());
    let node = text.and_then(|it| Node::parse(&it));
    node.map_err(|problem| format!("{}: {problem}", path.display()))
}

/// Completes the head of a port's document.
fn document(mut document: Node, mut parts: Vec<&Node>, components: &Node) -> Result<Node> {
    let tag = |part: &Node| part.get("tags").and_then(|it| it.items().first()).cloned();
    let name = |part: &Node| tag(part).and_then(|it| it.get("name").cloned());
    let order = document.entry("tags").items().to_vec();
    let rank = |name: &Node| order.iter().position(|it| it == name).unwrap_or(order.len());
    parts.sort_by_key(|part| name(part).map(|name| (rank(&name), name.to_string())));
    let mut tags = Vec::<Node>::new();
    for part in parts {
        let (tag, name) = tag(part).zip(name(part)).ok_or("a part with `x-ports` needs a tag")?;
        if tags.last().is_none_or(|last| last.get("name") != Some(&name)) {
            tags.push(tag);
        }
        for (path, item) in part.get("paths").map(Node::members).unwrap_or_default() {
            if !document.entry("paths").add(path, completed(item.clone(), &name)?) {
                return Err(format!("two parts describe {path}"));
            }
        }
    }
    *document.entry("tags") = Node::List(tags);
    document.entry("info").add("version", Node::Text(env!("CARGO_PKG_VERSION").to_owned()));
    let used = used(document.entry("paths"), components)?;
    document.add("components", used);
    Ok(document)
}

/// Gives the operations of a path what all of them would have to repeat.
fn completed(mut item: Node, tag: &Node) -> Result<Node> {
    for (_, operation) in
        item.members_mut().iter_mut().filter(|(_, it)| it.get("responses").is_some())
    {
        operation.add("tags", Node::List(vec![tag.clone()]));
        let error = Node::parse("$ref: '#/components/responses/Error'")?;
        operation.entry("responses").add("default", error);
        if operation.get("x-role") == Some(&Node::Text("anyone".to_owned())) {
            operation.add("security", Node::parse("[{}]")?);
        }
    }
    Ok(item)
}

/// The components to which `paths` refer, directly or not.
fn used(paths: &Node, components: &Node) -> Result<Node> {
    let (mut used, mut waiting) = (Node::Map(Vec::new()), paths.references());
    used.add(
        "securitySchemes",
        components.get("securitySchemes").ok_or("no securitySchemes")?.clone(),
    );
    while let Some(target) = waiting.pop() {
        let mut steps = target.trim_start_matches("#/components/").split('/');
        let (kind, name) = (steps.next().unwrap_or_default(), steps.next().unwrap_or_default());
        let component = components.get(kind).and_then(|it| it.get(name));
        let component = component.ok_or_else(|| format!("no part defines {target}"))?;
        if used.entry(kind).add(name, component.clone()) {
            waiting.extend(component.references());
        }
    }
    Ok(used)
}
