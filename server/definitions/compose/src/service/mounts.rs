//! `volumes`: named ones, folders of the agent, and files of the user.

mod details;
mod sharing;

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

use super::{Reader, slug};
use crate::context::Context;
use crate::folders::SIZE;
use crate::load::PROJECT_NAME;
use crate::node::Node;
use crate::{Form, Mount, Problem, Result, Use};

/// Whoever mounts these means the machine that the container is on.
const OF_MACHINE: [&str; 7] =
    ["/dev", "/etc/localtime", "/etc/timezone", "/proc", "/run", "/sys", "/var/run"];

/// One item of `volumes`.
pub(super) struct Item<'a> {
    pub(super) node: &'a Node,
    kind: &'a str,
    pub(super) source: &'a str,
    pub(super) target: &'a str,
    pub(super) is_writable: bool,
    /// The options of its short form, with commas.
    words: &'a str,
}

impl<'a> Item<'a> {
    /// The last for each path in the container.
    pub(super) fn all(service: &'a Node) -> Result<BTreeMap<&'a str, Self>> {
        let all = service.list("volumes")?.iter();
        all.map(|it| Self::read(it).map(|it| (it.target, it))).collect()
    }

    fn read(node: &'a Node) -> Result<Self> {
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
        let is_path = source.starts_with(['.', '~']) || source.contains('/');
        let kind =
            node.detail("type")?.map_or(Ok(if is_path { "bind" } else { "volume" }), Node::text)?;
        let target = Some(target.trim_end_matches('/'))
            .filter(|it| it.starts_with('/'))
            .ok_or_else(malformed)?;
        Ok(Self {
            node,
            kind,
            source,
            target,
            is_writable: !options.split(',').any(|it| it == "ro")
                && node.loan.as_ref().is_none_or(|it| !it.is_read_only),
            words: options,
        })
    }

    /// Its source from the project's folder; `None` for a path of the agent.
    fn relative(&self, cx: &Context<'_>) -> Option<&'a str> {
        let (source, folder) = (self.source, cx.working_directory.as_ref());
        let within = folder.and_then(|it| Path::new(source).strip_prefix(it).ok()?.to_str());
        within.or((self.node.was_relative || !source.starts_with('/')).then_some(source))
    }

    /// `None` unless it mounts a path of the user.
    pub(super) fn usage(&self, is_global: bool, cx: &Context<'_>) -> Option<Use> {
        let path = self.relative(cx).filter(|_| self.kind == "bind")?.to_owned();
        Some(Use { path, source: self.source.to_owned(), is_writable: self.is_writable, is_global })
    }

    pub(super) fn json(&self) -> Value {
        json!({"containerPath": self.target, "mode": if self.is_writable { "RW" } else { "RO" }})
    }
}

impl Reader<'_, '_> {
    pub(super) fn mounts(&mut self) -> Result<()> {
        let by_target = Item::all(self.node)?;
        for item @ Item { node, source, target, .. } in by_target.values() {
            if item.kind == "tmpfs" {
                self.tmpfs(item)?;
                continue;
            }
            let mut options = self.mount_options(item)?;
            match item.kind {
                "volume" if source.is_empty() => {
                    let owner = node.loan.as_ref().map_or(&self.service.id, |it| &it.lender);
                    let name = format!("{owner}.{}", slug(target));
                    self.persistent(item, target, &name, SIZE)?;
                }
                "volume" => self.named(item)?,
                "bind" if !source.is_empty() => match item.usage(self.is_global(), self.cx) {
                    Some(usage) => self.local(item, &usage, &by_target, &mut options)?,
                    None => self.bind(item),
                },
                _ => return Err(node.place.has(Problem::Unsupported)),
            }
            self.note_options(target, &options);
        }
        Ok(())
    }

    /// Mounts the volume `name`, which the file calls `written`.
    fn persistent(&mut self, item: &Item<'_>, written: &str, name: &str, size: u32) -> Result<()> {
        self.take_name(item, written, name)?;
        self.mount(item.json(), Mount { form: Form::Volume, name, tree: None }, size);
        Ok(())
    }

    /// A name has fewer characters than a path, so two can meet.
    pub(super) fn take_name(&mut self, item: &Item<'_>, written: &str, name: &str) -> Result<()> {
        let first = self.cx.volumes.entry(name.to_owned()).or_insert_with(|| written.to_owned());
        if first != written {
            let problem = Problem::SameVolume { other: first.clone(), name: name.to_owned() };
            return Err(item.node.place.has(problem));
        }
        Ok(())
    }

    /// Completes an item of the container's `volumes`. Only a named volume has a size.
    pub(super) fn mount(&mut self, mut json: Value, mount: Mount<'_>, size: u32) {
        json["hostPath"] = mount.host_path().into();
        self.service.has_copies |= mount.form == Form::Copy;
        if mount.form == Form::Volume {
            json["persistent"] = json!({"size": size});
            self.service.mounts.push(json);
        } else {
            self.service.volumes.push(json);
        }
    }

    fn named(&mut self, item: &Item<'_>) -> Result<()> {
        let (name, plain) = (item.source.to_owned(), Node::default());
        let volume = self.declared("volumes", &name)?;
        let present = self.present_volume(item);
        if volume.is_none() && self.root.at("volumes")?.is_some() {
            if let Some(present) = present.clone().filter(|it| *it != name) {
                return Err(item.node.place.has(Problem::UndeclaredInPlaceOf { name, present }));
            }
            self.cx.warn(item.node, Problem::Undeclared(name.clone()));
        }
        let volume = volume.unwrap_or(&plain);
        let (driver, options) = (
            volume.read("driver", Node::text)?.unwrap_or("local"),
            volume.members_at("driver_opts")?,
        );
        let options = Vec::from_iter(options.into_iter().filter(|(_, it)| it.text() != Ok("")));
        let is_external = volume.read("external", Node::switch)? == Some(true);
        let is_plain = driver == "local" && options.is_empty();
        if is_plain && self.shared(item, volume, is_external)? {
            return Ok(());
        } else if is_plain && !is_external {
            return self.own(item, volume, &name, &name);
        } else if is_plain && present.as_ref() == Some(&name) && !volume.has("name") {
            let own = format!("{}_{name}", self.cx.project_name.as_deref().unwrap_or_default());
            return Err(volume.place.has(Problem::ExternalInPlaceOf { name, own }));
        }
        // The cluster finds the engine that has a plain one.
        if driver == "local"
            && !is_plain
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

    /// The named volume that the deployed service has at the item's path.
    fn present_volume(&self, item: &Item<'_>) -> Option<String> {
        let mount = self.deployed_at(item.target).filter(|it| it.form == Form::Volume);
        mount.map(|it| it.name.to_owned())
    }

    /// Mounts the project's volume `name`, which `volume` declares.
    fn own(&mut self, item: &Item<'_>, volume: &Node, written: &str, name: &str) -> Result<()> {
        let size = volume.read("x-ekiden.size", Node::mebibytes)?.unwrap_or(SIZE);
        self.persistent(item, written, name, size)
    }

    fn outside(&mut self, item: &Item<'_>, member: &str, source: Value) {
        let mut json = item.json();
        json[member] = source;
        self.service.volumes.push(json);
        self.service.stops_first |= item.is_writable;
    }

    /// Mounts a path of the machine.
    fn bind(&mut self, item: &Item<'_>) {
        let Item { node, source, .. } = *item;
        if !OF_MACHINE.iter().any(|it| Path::new(source).starts_with(it)) {
            self.cx.warn(node, Problem::OnAgent(source.to_owned()));
        }
        self.outside(item, "hostPath", source.into());
    }
}
