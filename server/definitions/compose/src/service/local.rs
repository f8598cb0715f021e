//! Mounts of the user's own files and folders.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use model::mounting::{MountOptions, Subpath};
use run_spec::{MAX_CONFIG_BYTES, MAX_CONFIG_FILES};
use serde_json::Value;

use super::Reader;
use super::mounts::Item;
use crate::context::{Context, tidied};
use crate::node::Node;
use crate::{
    Form, Layout, Mount, Problem, Result, Root, Stored, Summary, Use, Writable, files_name,
    folder_name, project,
};

/// Looks at all services first, since a path has one form for all that can see it.
pub(crate) fn lay_out(services: &[(&str, &Node)], cx: &Context<'_>) -> Result<Layout> {
    let mut uses = Vec::new();
    for (_, service) in services {
        let is_global = service.at("deploy.mode")?.is_some_and(|mode| mode.text() == Ok("global"));
        uses.extend(Item::all(service)?.values().filter_map(|item| item.usage(is_global, cx)));
    }
    let stored = if uses.is_empty() { BTreeMap::new() } else { stored_folders(cx) };
    Ok(Layout::new(&uses, |path| {
        stored.get(&*folder_name(path)).copied().unwrap_or(Stored::Nothing)
    }))
}

/// What the cluster has of the project's volumes and copies, by their names.
fn stored_folders<'a>(cx: &Context<'a>) -> BTreeMap<&'a str, Stored> {
    let (input, group) = (cx.input, project::group(cx));
    // Nobody keeps track of writes to a volume that has outlived its project.
    let left = if input.members().next().is_none() { Stored::Data } else { Stored::Dispensable };
    let own = input.volumes.iter().filter(|volume| Some(volume.group()) == group.as_ref());
    let mut all = BTreeMap::from_iter(own.map(|volume| (volume.name(), left)));
    let written = BTreeSet::from_iter(
        input.ties.iter().filter_map(|tie| tie.volume.as_deref()?.rsplit('/').next()),
    );
    let mut has_writer = BTreeMap::<_, bool>::new();
    for (name, definition) in input.deployed.iter().chain(&input.deployed_jobs) {
        let has_copies =
            input.ties.iter().any(|tie| tie.volume.is_none() && is_last(&tie.app, name));
        for (mount, json) in Mount::all(definition) {
            match mount.form {
                Form::Copy if has_copies => drop(all.insert(mount.name, Stored::Copies)),
                Form::Volume => {
                    let is_known = mount.tree.is_some() && !written.contains(mount.name);
                    *has_writer.entry(mount.name).or_default() |= is_known && json["mode"] == "RW";
                }
                Form::Copy | Form::Files => {}
            }
        }
    }
    // A volume that no service writes to has got its data earlier, or through an import.
    let stored = |is_unwritten| if is_unwritten { Stored::Dispensable } else { Stored::Data };
    all.extend(has_writer.into_iter().map(|(name, is_unwritten)| (name, stored(is_unwritten))));
    all
}

fn is_last(path: &str, name: &str) -> bool {
    path.rsplit('/').next() == Some(name)
}

impl<'b> Reader<'_, 'b> {
    /// Mounts a path of the user, and the volumes inside it. `items` are all mounts of the service.
    pub(super) fn local(
        &mut self,
        item: &Item<'_>,
        usage: &Use,
        items: &BTreeMap<&str, Item<'_>>,
        options: &mut MountOptions,
    ) -> Result<()> {
        let mut inner = Vec::from_iter(
            self.cx.layout.within(usage).into_iter().map(|(root, at)| (root.clone(), at)),
        );
        // Another mount of the service may cover that part.
        inner.retain(|(_, at)| {
            let target = Path::new(item.target).join(at);
            let mut between =
                target.ancestors().take_while(|folder| *folder != Path::new(item.target));
            !between.any(|folder| items.contains_key(&*folder.to_string_lossy()))
        });
        match self.cx.layout.home(usage).map(|(root, subpath)| (root.clone(), subpath)) {
            Some((root, subpath)) => {
                self.writable(item, item.target, &root)?;
                if !subpath.is_empty() {
                    let too_long = |_| item.node.expected("./a/shorter/path:/data");
                    options.subpath = Some(Subpath::try_from(subpath).map_err(too_long)?);
                    options.create_subpath = true;
                }
            }
            None if inner.is_empty() => self.read_only(item, &usage.path)?,
            None => {
                let points = Vec::from_iter(inner.iter().map(|(_, at)| at.clone()));
                let tree = self.cx.tree_around(item.source, &points, &item.node.place)?;
                self.files(item.target, &usage.path, &tree);
            }
        }
        inner
            .iter()
            .try_for_each(|(root, at)| self.writable(item, &format!("{}/{at}", item.target), root))
    }

    fn read_only(&mut self, item: &Item<'_>, relative: &str) -> Result<()> {
        let Item { node, source, target, .. } = *item;
        let tree = self.cx.tree(source, None, &node.place)?;
        let is_left_out = !tree.exists && item.looks_like_file();
        if tree.is_file || is_left_out {
            self.cx.files.insert(tidied(source).to_owned());
        }
        if is_left_out {
            self.cx.warn(node, Problem::LeftOut(source.into()));
        } else if let Some(text) = self.small_text(item, &tree)? {
            self.permit(target, tree.permissions, text.as_bytes());
            self.service.task["configFiles"][target] = text.into();
        } else {
            if !tree.exists {
                self.cx.warn(node, Problem::EmptyFolder(source.into()));
            }
            self.files(target, relative, &tree);
        }
        Ok(())
    }

    /// The text of a file that arrives unchanged as a config file.
    fn small_text(&mut self, item: &Item<'_>, tree: &Summary) -> Result<Option<String>> {
        if !tree.is_file || !self.has_room(1, tree.bytes.try_into().unwrap_or(usize::MAX)) {
            return Ok(None);
        }
        let text = String::from_utf8(self.cx.bytes(item.source, &item.node.place)?).ok();
        Ok(text.filter(|it| !it.starts_with('\u{feff}') && !it.contains('\0')))
    }

    /// Mounts all of `root` at `target`, with the mode of `item`.
    fn writable(&mut self, item: &Item<'_>, target: &str, root: &Root) -> Result<()> {
        let (name, ties) = (folder_name(&root.path), &self.cx.input.ties);
        let tree = self.cx.tree(&root.source, None, &item.node.place)?;
        let is_copy = |(it, _): (Mount<'_>, _)| it.form == Form::Copy && it.name == name;
        let has_copies = self.has_written_copies();
        // Nobody keeps track of writes to a volume that has outlived its project.
        let (input, group) = (self.cx.input, project::group(self.cx));
        let is_left = !has_copies
            && input.members().flat_map(Mount::all).all(|it| it.0.name != name)
            && input
                .volumes
                .iter()
                .any(|it| Some(it.group()) == group.as_ref() && it.name() == name);
        let writable = Writable {
            needs_name: root.mounts > 1 || !item.is_writable || self.service.kind.is_job(),
            is_spread: self.is_spread(),
            // Nor to one without a tree.
            has_written_volume: is_left
                || self.deployed_volumes(&name).iter().any(|it| it.0.tree.is_none())
                || ties.iter().flat_map(|it| &it.volume).any(|it| is_last(it, &name)),
            has_written_copies: self.deployed().is_none_or(|it| Mount::all(it).any(is_copy))
                && has_copies,
        };
        // A checkout that lacks the folder, such as that of a colleague, says nothing about its files.
        let deployed = self.cx.input.members().flat_map(Mount::all);
        let mut own = deployed.filter(|(it, _)| it.form != Form::Files && it.name == name);
        let kept = own.find(|(it, _)| !tree.exists && it.tree.is_some());
        let size = kept.and_then(|(_, it)| it["persistent"]["size"].as_u64()?.try_into().ok());
        let digest = kept.map_or(Some(tree.digest), |(it, _)| it.tree);
        let mount = Mount { form: writable.form(), name: &name, tree: digest };
        let is_whole = target == item.target && tidied(item.source) == tidied(&root.source);
        let lacks_file = is_whole && !tree.exists && item.looks_like_file();
        if tree.is_file || lacks_file {
            self.cx.files.insert(tidied(&root.source).to_owned());
        }
        if lacks_file && kept.is_none() {
            self.cx.warn(item.node, Problem::BecomesFolder(item.source.into()));
        } else if is_whole
            && item.is_writable
            && self.deployed_at(target).is_none_or(|it| it.tree.is_none())
        {
            self.cx.warn(item.node, Problem::Writable(item.source.into()));
        }
        self.take_name(item, &format!("./{}", tidied(&root.path)), &name)?;
        let mut json = item.json();
        json["containerPath"] = target.into();
        self.mount(json, mount, size.unwrap_or_else(|| tree.volume_size()));
        Ok(())
    }

    /// Mounts a tree read-only.
    pub(super) fn files(&mut self, target: &str, path: &str, tree: &Summary) {
        let mount = Mount { form: Form::Files, name: &files_name(path), tree: Some(tree.digest) };
        self.mount(serde_json::json!({"containerPath": target, "mode": "RO"}), mount, 0);
    }

    /// Whether the service can have so many more config files.
    pub(super) fn has_room(&self, count: usize, bytes: usize) -> bool {
        let all = || self.service.task["configFiles"].as_object().into_iter().flatten();
        let taken: usize = all().filter_map(|it| it.1.as_str()).map(str::len).sum();
        all().count() + count <= MAX_CONFIG_FILES && taken.saturating_add(bytes) <= MAX_CONFIG_BYTES
    }

    /// They outlast their project.
    pub(super) fn has_written_copies(&self) -> bool {
        let mut ties = self.cx.input.ties.iter();
        ties.any(|tie| tie.volume.is_none() && is_last(&tie.app, &self.service.id))
    }

    pub(super) fn is_spread(&self) -> bool {
        self.service.instances > 1 || self.is_global()
    }

    pub(super) fn is_global(&self) -> bool {
        self.service.own.get("onEveryAgent").is_some()
    }

    pub(super) fn deployed(&self) -> Option<&'b Value> {
        self.cx.input.member(&self.service.id)
    }

    pub(super) fn deployed_at(&self, target: &str) -> Option<Mount<'b>> {
        Mount::at(self.deployed()?, target)
    }

    /// Where the members in the cluster mount the named volume `name`.
    fn deployed_volumes(&self, name: &str) -> Vec<(Mount<'b>, &'b Value)> {
        let all = self.cx.input.members().flat_map(Mount::all);
        all.filter(|(it, _)| it.form == Form::Volume && it.name == name).collect()
    }
}

impl Item<'_> {
    /// A guess for a path that is missing. It never decides whether writes last.
    fn looks_like_file(&self) -> bool {
        [self.source, self.target].into_iter().all(|path| {
            Path::new(path).extension().is_some_and(|it| it != "d")
                || [".env", "file"].iter().any(|it| path.ends_with(it))
        })
    }
}
