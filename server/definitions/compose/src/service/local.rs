//! Mounts of the user's own files and folders, in the former way and in the present one.

use std::path::Path;

use run_spec::{MAX_CONFIG_BYTES, MAX_CONFIG_FILES};
use serde_json::Value;

use super::Reader;
use super::mounts::Item;
use crate::context::{decoded, tidied};
use crate::folders::SIZE;
use crate::{
    CLUTTER, Difference, Entry, Form, Mount, Problem, Result, Store, Summary, Writable, files_name,
    folder_name,
};

/// How all services together mount one path.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(super) mounts: usize,
    pub(super) has_writer: bool,
}

/// What the former way makes of a path.
enum Former {
    Text(String),
    Texts(Vec<(String, String)>),
    LeftOut,
    EmptyVolume,
}

impl<'b> Reader<'_, 'b> {
    /// `relative` is the same wherever the project is checked out.
    pub(super) fn local(&mut self, item: &Item<'_>, relative: &str) -> Result<()> {
        let has_store = self.cx.input.store != Store::Unused;
        let volumes = self.deployed_volumes(&folder_name(relative));
        let is_in_store = self.deployed_at(item.target).is_some_and(|it| it.tree.is_some())
            || volumes.iter().any(|(it, _)| it.tree.is_some());
        if self.cx.is_current || (has_store && is_in_store) {
            return self.as_it_is(item, relative);
        }
        let former = self.former(item);
        let serves = match &former {
            Ok(Former::Text(text)) => self.has_room(1, text.len()),
            // Config files would hide the data of the volume.
            Ok(Former::Texts(all)) => volumes.is_empty() && self.has_room_for(all),
            Ok(Former::LeftOut | Former::EmptyVolume) => true,
            Err(_) => false,
        };
        if has_store && !serves {
            return self.as_it_is(item, relative);
        }
        self.as_before(item, relative, former?)
    }

    fn former(&mut self, item: &Item<'_>) -> Result<Former> {
        let (source, place) = (item.source, &item.node.place);
        let mut files = match self.cx.entry(source, place)? {
            Entry::File(bytes) => {
                self.cx.files.insert(tidied(source).to_owned());
                return decoded(&bytes, source, place).map(Former::Text);
            }
            Entry::Missing if item.looks_like_file() => return Ok(Former::LeftOut),
            Entry::Missing => return Ok(Former::EmptyVolume),
            Entry::Folder(files) => files,
        };
        files.retain(|path, _| !CLUTTER.iter().any(|it| Path::new(path).ends_with(it)));
        let mut all = Vec::new();
        for (path, bytes) in files {
            self.cx.spend(item.target.len(), place)?;
            let text = decoded(&bytes, &format!("{}/{path}", tidied(source)), place)?;
            all.push((path, text));
        }
        Ok(if all.is_empty() { Former::EmptyVolume } else { Former::Texts(all) })
    }

    fn as_before(&mut self, item: &Item<'_>, relative: &str, former: Former) -> Result<()> {
        let Item { node, source, target, is_writable, .. } = *item;
        let read_only = is_writable.then(|| Problem::ReadOnly(source.into()));
        let problem = match former {
            Former::LeftOut => {
                self.leave_out(item);
                return Ok(());
            }
            Former::Text(text) => {
                self.service.task["configFiles"][target] = text.into();
                read_only
            }
            Former::Texts(all) => {
                // As under Docker, the folder hides all that the image has there.
                self.parameter("tmpfs", target);
                for (path, text) in all {
                    if Path::new(&path).ends_with(".env") {
                        self.cx.warn(node, Problem::NotSecret(path.clone()));
                    }
                    self.service.task["configFiles"][format!("{target}/{path}")] = text.into();
                }
                read_only
            }
            Former::EmptyVolume => {
                let (written, name) = (format!("./{}", tidied(relative)), folder_name(relative));
                self.persistent(item, &written, &name, SIZE)?;
                Some(Problem::BecomesVolume(source.into()))
            }
        };
        problem.into_iter().for_each(|it| self.cx.warn(node, it));
        let difference = if is_writable { Difference::Writable } else { Difference::AsItIs };
        self.service.differences.insert(difference(source.into()));
        Ok(())
    }

    fn as_it_is(&mut self, item: &Item<'_>, relative: &str) -> Result<()> {
        let Item { node, source, target, .. } = *item;
        let tree = self.cx.tree(source, None, &node.place)?;
        if !tree.exists && item.looks_like_file() {
            self.leave_out(item);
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
        } else if let Some(texts) = self.texts_without_store(item, &tree) {
            return self.as_before(item, relative, texts);
        } else {
            if !tree.exists {
                self.cx.warn(node, Problem::EmptyFolder(source.into()));
            }
            self.files(target, relative, &tree);
        }
        Ok(())
    }

    /// While no agent takes an upload, what fits into config files still deploys.
    fn texts_without_store(&mut self, item: &Item<'_>, tree: &Summary) -> Option<Former> {
        let is_held = self.deployed_at(item.target).is_some_and(|it| it.tree == Some(tree.digest));
        if is_held || self.cx.input.store != Store::Unavailable {
            return None;
        }
        let former = self.former(item).ok()?;
        match &former {
            Former::Text(text) => self.has_room(1, text.len()),
            Former::Texts(all) => self.has_room_for(all),
            Former::LeftOut | Former::EmptyVolume => false,
        }
        .then_some(former)
    }

    fn has_room_for(&self, texts: &[(String, String)]) -> bool {
        self.has_room(texts.len(), texts.iter().map(|it| it.1.len()).sum())
    }

    /// The text of a file that arrives unchanged as a config file.
    fn small_text(&mut self, item: &Item<'_>, tree: &Summary) -> Result<Option<String>> {
        // In a former project, the next deploy would not know that it is meant to keep its permissions.
        if !self.cx.is_current
            || !tree.is_file
            || !self.has_room(1, tree.bytes.try_into().unwrap_or(usize::MAX))
        {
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
        let writable = Writable {
            needs_name: is_shared || self.service.kind.is_job(),
            is_spread: self.is_spread(),
            // Without a tree, nobody keeps track of writes.
            has_written_volume: self.deployed_volumes(&name).iter().any(|it| it.0.tree.is_none())
                || ties.iter().flat_map(|it| &it.volume).any(|it| is_last(it, &name)),
            has_written_copies: self.deployed().is_some_and(|it| Mount::all(it).any(is_copy))
                && ties.iter().any(|it| it.volume.is_none() && is_last(&it.app, &self.service.id)),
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

    fn leave_out(&mut self, item: &Item<'_>) {
        self.cx.files.insert(tidied(item.source).to_owned());
        self.cx.warn(item.node, Problem::LeftOut(item.source.into()));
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
