//! Mounts of the user's own files and folders.

use std::path::Path;

use run_spec::{MAX_CONFIG_BYTES, MAX_CONFIG_FILES};
use serde_json::Value;

use super::Reader;
use super::mounts::Item;
use crate::context::tidied;
use crate::{Form, Mount, Problem, Result, Summary, Writable, files_name, folder_name, project};

/// How all services together mount one path.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(super) mounts: usize,
    pub(super) has_writer: bool,
}

impl<'b> Reader<'_, 'b> {
    /// `relative` is the same wherever the project is checked out.
    pub(super) fn local(&mut self, item: &Item<'_>, relative: &str) -> Result<()> {
        let Item { node, source, target, .. } = *item;
        let tree = self.cx.tree(source, None, &node.place)?;
        let is_left_out = !tree.exists && item.looks_like_file();
        if tree.is_file || is_left_out {
            self.cx.files.insert(tidied(source).to_owned());
        }
        if is_left_out {
            self.cx.warn(node, Problem::LeftOut(source.into()));
            return Ok(());
        }
        let name = folder_name(relative);
        let usage = self.cx.usage.get(&name).copied().unwrap_or_default();
        // A volume that no service writes to has got its data through an import.
        let volumes = self.deployed_volumes(&name);
        let is_imported = !volumes.is_empty() && volumes.iter().all(|(_, it)| it["mode"] == "RO");
        if item.is_writable || usage.has_writer || is_imported {
            return self.writable(item, relative, &tree, usage.mounts > 1 || !item.is_writable);
        }
        if let Some(text) = self.small_text(item, &tree)? {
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

    fn writable(
        &mut self,
        item: &Item<'_>,
        relative: &str,
        tree: &Summary,
        is_shared: bool,
    ) -> Result<()> {
        let (name, ties) = (folder_name(relative), &self.cx.input.ties);
        let is_last = |path: &str, name: &str| path.rsplit('/').next() == Some(name);
        let is_copy = |(it, _): (Mount<'_>, _)| it.form == Form::Copy && it.name == name;
        let has_copies =
            ties.iter().any(|it| it.volume.is_none() && is_last(&it.app, &self.service.id));
        // Nobody keeps track of writes to a volume that has outlived its project.
        let (input, group) = (self.cx.input, project::group(self.cx));
        let is_left = !has_copies
            && input.members().flat_map(Mount::all).all(|it| it.0.name != name)
            && input
                .volumes
                .iter()
                .any(|it| Some(it.group()) == group.as_ref() && it.name() == name);
        let writable = Writable {
            needs_name: is_shared || self.service.kind.is_job(),
            is_spread: self.is_spread(),
            // Nor to one without a tree.
            has_written_volume: is_left
                || self.deployed_volumes(&name).iter().any(|it| it.0.tree.is_none())
                || ties.iter().flat_map(|it| &it.volume).any(|it| is_last(it, &name)),
            has_written_copies: self.deployed().is_some_and(|it| Mount::all(it).any(is_copy))
                && has_copies,
        };
        // A checkout that lacks the folder, such as that of a colleague, says nothing about its files.
        let deployed = self.cx.input.members().flat_map(Mount::all);
        let mut own = deployed.filter(|(it, _)| it.form != Form::Files && it.name == name);
        let kept = own.find(|(it, _)| !tree.exists && it.tree.is_some());
        let size = kept.and_then(|(_, it)| it["persistent"]["size"].as_u64()?.try_into().ok());
        let digest = kept.map_or(Some(tree.digest), |(it, _)| it.tree);
        let mount = Mount { form: writable.form(), name: &name, tree: digest };
        if mount.form == Form::Volume && writable.has_written_copies {
            self.cx.warn(item.node, Problem::CopiesKeepData(item.source.into()));
        }
        if item.is_writable && self.deployed_at(item.target).is_none_or(|it| it.tree.is_none()) {
            self.cx.warn(item.node, Problem::Writable(item.source.into()));
        }
        self.take_name(item, &format!("./{}", tidied(relative)), &name)?;
        self.mount(item.json(), mount, size.unwrap_or_else(|| tree.volume_size()));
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

    pub(super) fn is_spread(&self) -> bool {
        self.service.instances > 1 || self.service.own.get("onEveryAgent").is_some()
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
    /// A guess for a path that is missing.
    fn looks_like_file(&self) -> bool {
        [self.source, self.target].into_iter().all(|path| {
            Path::new(path).extension().is_some_and(|it| it != "d")
                || [".env", "file"].iter().any(|it| path.ends_with(it))
        })
    }
}
