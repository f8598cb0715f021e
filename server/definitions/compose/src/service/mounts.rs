//! `volumes`: named ones, folders of the agent, and files of the user.

use std::collections::BTreeMap;
use std::path::Path;

use model::docker::VOLUME_PREFIX;
use serde_json::{Value, json};

use super::{Reader, slug};
use crate::context::{decoded, tidied};
use crate::load::PROJECT_NAME;
use crate::node::Node;
use crate::{Entry, Problem, Result};

/// In MiB. It is reserved, but not enforced.
const SIZE: u32 = 1_024;
/// These do not make a folder's content.
const CLUTTER: [&str; 5] = [".DS_Store", ".gitignore", ".gitkeep", ".keep", "Thumbs.db"];
/// Whoever mounts these means the machine that the container is on.
const OF_MACHINE: [&str; 7] =
    ["/dev", "/etc/localtime", "/etc/timezone", "/proc", "/run", "/sys", "/var/run"];

/// One item of `volumes`.
struct Item<'a> {
    node: &'a Node,
    kind: &'a str,
    source: &'a str,
    target: &'a str,
    is_writable: bool,
}

impl Item<'_> {
    fn json(&self) -> Value {
        json!({"containerPath": self.target, "mode": if self.is_writable { "RW" } else { "RO" }})
    }
}

impl<'a> Reader<'a, '_> {
    pub(super) fn mounts(&mut self) -> Result<()> {
        let mut by_target = BTreeMap::new();
        for node in self.node.list("volumes")? {
            let item = self.item(node)?;
            by_target.insert(item.target, item);
        }
        for item @ Item { node, source, target, .. } in by_target.values() {
            match item.kind {
                "volume" if source.is_empty() => {
                    let name = format!("{}.{}", self.service.id, slug(target));
                    self.persistent(item, target, &name, SIZE)?;
                }
                "volume" => self.named(item)?,
                "bind" if !source.is_empty() => self.bind(item)?,
                "tmpfs" => {
                    let size =
                        node.read("tmpfs.size", Node::mebibytes)?.map(|it| format!(",size={it}m"));
                    let mode = if item.is_writable { "rw" } else { "ro" };
                    self.parameter("tmpfs", format!("{target}:{mode}{}", size.unwrap_or_default()));
                }
                _ => return Err(node.place.has(Problem::Unsupported)),
            }
        }
        Ok(())
    }

    fn item(&mut self, node: &'a Node) -> Result<Item<'a>> {
        if let Some(subpath) = node.detail("volume.subpath")? {
            return Err(subpath.place.has(Problem::Unsupported));
        }
        let malformed = || node.expected("data:/var/lib/data | ./app.conf:/etc/app.conf:ro");
        let (source, target, options) = if node.is_map() {
            let part = |key| Ok(node.read(key, Node::text)?.unwrap_or_default());
            (
                part("source")?,
                part("target")?,
                if node.read("read_only", Node::switch)? == Some(true) { "ro" } else { "rw" },
            )
        } else {
            match Vec::from_iter(node.text()?.split(':'))[..] {
                // An unset variable must not turn a folder into an anonymous volume.
                ["", ..] => return Err(malformed()),
                [target] => ("", target, "rw"),
                [source, target] => (source, target, "rw"),
                [source, target, options] => (source, target, options),
                _ => return Err(malformed()),
            }
        };
        for option in options.split(',').filter(|it| !matches!(*it, "ro" | "rw")) {
            self.cx.warn(node, Problem::OptionIgnored(option.to_owned()));
        }
        let is_path = source.starts_with(['.', '~']) || source.contains('/');
        let kind =
            node.detail("type")?.map_or(Ok(if is_path { "bind" } else { "volume" }), Node::text)?;
        let target = Some(target.trim_end_matches('/'))
            .filter(|it| it.starts_with('/'))
            .ok_or_else(malformed)?;
        Ok(Item {
            node,
            kind,
            source,
            target,
            is_writable: !options.split(',').any(|it| it == "ro"),
        })
    }

    /// Mounts the volume `name`, which the file calls `written`. A name has fewer characters than a path, so two can meet.
    fn persistent(&mut self, item: &Item<'_>, written: &str, name: &str, size: u32) -> Result<()> {
        let first = self.cx.volumes.entry(name.to_owned()).or_insert_with(|| written.to_owned());
        if first != written {
            let problem = Problem::SameVolume { other: first.clone(), name: name.to_owned() };
            return Err(item.node.place.has(problem));
        }
        let mut mount = item.json();
        (mount["hostPath"], mount["persistent"]) =
            ((VOLUME_PREFIX.to_owned() + name).into(), json!({"size": size}));
        self.service.mounts.push(mount);
        Ok(())
    }

    fn named(&mut self, item: &Item<'_>) -> Result<()> {
        let (name, plain) = (item.source.to_owned(), Node::default());
        let volume = self.declared("volumes", &name)?;
        if volume.is_none() && self.root.at("volumes")?.is_some() {
            self.cx.warn(item.node, Problem::Undeclared(name.clone()));
        }
        let volume = volume.unwrap_or(&plain);
        let (driver, options) = (
            volume.read("driver", Node::text)?.unwrap_or("local"),
            volume.members_at("driver_opts")?,
        );
        let options = Vec::from_iter(options.into_iter().filter(|(_, it)| it.text() != Ok("")));
        let is_external = volume.read("external", Node::switch)? == Some(true);
        if driver == "local" && options.is_empty() && !is_external {
            let size = volume.read("x-ekiden.size", Node::mebibytes)?.unwrap_or(SIZE);
            return self.persistent(item, &name, &name, size);
        }
        if driver == "local"
            && options.iter().all(|(key, it)| *key != "type" || it.text() == Ok("none"))
        {
            self.cx.warn(volume, Problem::OnAgent(name.clone()));
        }
        let project = self.cx.variables.get(PROJECT_NAME).filter(|_| !is_external);
        let default = project.map(|it| format!("{it}_{name}")).unwrap_or(name);
        let name = volume.read("name", Node::text)?.unwrap_or(&default);
        let mut external = json!({"name": name, "provider": "dvdi", "shared": true, "options": {"dvdi/driver": driver}});
        for (key, value) in options {
            external["options"][format!("dvdi/{key}")] = value.text()?.into();
        }
        self.cx.spend(volume.weight(), &volume.place)?;
        self.outside(item, "external", external);
        Ok(())
    }

    fn outside(&mut self, item: &Item<'_>, member: &str, source: Value) {
        let mut json = item.json();
        json[member] = source;
        self.service.volumes.push(json);
        self.service.stops_first |= item.is_writable;
    }

    fn bind(&mut self, item: &Item<'_>) -> Result<()> {
        let Item { node, source, .. } = *item;
        let within = self
            .cx
            .working_directory
            .as_ref()
            .and_then(|it| Path::new(source).strip_prefix(it).ok()?.to_str());
        if within.is_some() || !source.starts_with('/') {
            return self.local(item, within.unwrap_or(source));
        }
        if !OF_MACHINE.iter().any(|it| Path::new(source).starts_with(it)) {
            self.cx.warn(node, Problem::OnAgent(source.to_owned()));
        }
        self.outside(item, "hostPath", source.into());
        Ok(())
    }

    /// A path on the user's disk. `relative` is the same wherever the project is checked out.
    fn local(&mut self, item: &Item<'_>, relative: &str) -> Result<()> {
        let Item { node, source, target, is_writable, .. } = *item;
        let mut entry = self.cx.entry(source, &node.place)?;
        if let Entry::Folder(files) = &mut entry {
            files.retain(|path, _| !CLUTTER.iter().any(|it| Path::new(path).ends_with(it)));
        }
        let is_file = |path| {
            Path::new(path).extension().is_some_and(|it| it != "d")
                || [".env", "file"].iter().any(|it| str::ends_with(path, it))
        };
        let problem = match entry {
            Entry::File(bytes) => {
                self.cx.files.insert(tidied(source).to_owned());
                self.service.task["configFiles"][target] =
                    decoded(&bytes, source, &node.place)?.into();
                is_writable.then_some(Problem::ReadOnly(source.into()))
            }
            Entry::Folder(files) if !files.is_empty() => {
                // As under Docker, the folder hides all that the image has there.
                self.parameter("tmpfs", target);
                for (path, bytes) in files {
                    if Path::new(&path).ends_with(".env") {
                        self.cx.warn(node, Problem::NotSecret(path.clone()));
                    }
                    self.cx.spend(target.len(), &node.place)?;
                    let text = decoded(&bytes, &format!("{}/{path}", tidied(source)), &node.place)?;
                    self.service.task["configFiles"][format!("{target}/{path}")] = text.into();
                }
                is_writable.then_some(Problem::ReadOnly(source.into()))
            }
            Entry::Missing if is_file(source) && is_file(target) => {
                self.cx.files.insert(tidied(source).to_owned());
                Some(Problem::LeftOut(source.into()))
            }
            Entry::Missing | Entry::Folder(_) => {
                let folder = tidied(relative);
                let name = format!("folder.{}", folder.replace('/', "."));
                self.persistent(item, &format!("./{folder}"), &name, SIZE)?;
                Some(Problem::BecomesVolume(source.into()))
            }
        };
        problem.into_iter().for_each(|it| self.cx.warn(node, it));
        Ok(())
    }
}
