//! Makes volumes of the paths in a plain definition that are written to, by the rules of compose files.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, ensure};
use compose::{Form, Layout, Mount, Root, Stored, Writable, files_name, folder_name};
use model::{PathId, VolumePath};
use serde_json::{Value, json};
use wire::content::Tie;
use wire::marathon::additions::SERVICE;

use super::local::{Local, LocalMount, fill, scan};
use super::{Definition, Part};
use crate::apps::Kind;
use crate::apps::content::Trees;

/// The folders that the members of one group have in the cluster.
struct Present<'a> {
    group: PathId,
    /// Each with the app or the job that mounts it, and whether that may write to it.
    mounts: Vec<(PathId, Mount<'a>, bool)>,
    ties: &'a [Tie],
}

impl Present<'_> {
    /// The mounts of `path`. The files of two apps may lie in different folders and use the same relative path, so an app that
    /// is deployed alone puts its own name in front.
    fn of(&self, path: &str) -> Vec<&(PathId, Mount<'_>, bool)> {
        let name = folder_name(path);
        let is_meant = |id: &PathId, mount: &Mount<'_>| {
            mount.name == name || mount.name == own_name(id, &name)
        };
        self.mounts.iter().filter(|(id, mount, _)| is_meant(id, mount)).collect()
    }

    fn is_written(&self, id: &PathId, mount: &Mount<'_>) -> bool {
        let path =
            VolumePath::new(self.group.clone(), mount.name).ok().map(|path| path.to_string());
        self.ties.iter().any(|tie| match mount.form {
            Form::Copy => tie.volume.is_none() && tie.app == id.as_str(),
            Form::Volume | Form::Files => tie.volume.is_some() && tie.volume == path,
        })
    }

    fn stored(&self, path: &str) -> Stored {
        let all = self.of(path);
        match all.iter().find(|(id, mount, _)| self.is_written(id, mount)) {
            Some((_, mount, _)) if mount.form == Form::Copy => Stored::Copies,
            Some(_) => Stored::Data,
            None if all.iter().all(|(_, mount, _)| mount.form == Form::Copy) => Stored::Nothing,
            None if all.iter().any(|(.., is_writable)| *is_writable) => Stored::Dispensable,
            None => Stored::Data,
        }
    }
}

fn own_name(id: &PathId, name: &str) -> String {
    format!("{}.{name}", id.name().unwrap_or_default())
}

impl Definition {
    /// Makes a volume, or a copy for each instance, of each path that is written to.
    pub(in crate::apps) fn settle<'a>(
        &mut self,
        local: &Local,
        trees: &Trees,
        deployed: impl Fn(&PathId) -> Option<&'a Value>,
        ties: &'a [Tie],
    ) -> Result<()> {
        let mut by_group = BTreeMap::<_, Vec<&LocalMount>>::new();
        for mount in &local.mounts {
            by_group
                .entry(self.parts[mount.part].id.parent().unwrap_or_else(PathId::root))
                .or_default()
                .push(mount);
        }
        for (group, mounts) in by_group {
            let folders = mounts.iter().flat_map(|mount| {
                let id = &self.parts[mount.part].id;
                let all = deployed(id)
                    .into_iter()
                    .flat_map(Mount::all)
                    .filter(|it| it.0.form != Form::Files);
                all.map(|(mount, json)| (id.clone(), mount, json["mode"] == "RW"))
            });
            let present = Present { group, mounts: folders.collect(), ties };
            let uses = Vec::from_iter(mounts.iter().map(|mount| mount.usage.clone()));
            let layout = Layout::new(&uses, |path| present.stored(path));
            let mut names = BTreeMap::new();
            for root in layout.roots() {
                let name = folder_name(&root.path);
                let other = names.insert(name.clone(), &root.path);
                ensure!(
                    other.is_none(),
                    "{} would share the volume `{name}` with another path; rename one of them",
                    root.path
                );
            }
            mounts
                .iter()
                .try_for_each(|mount| self.settle_mount(mount, &layout, &present, trees))?;
        }
        Ok(())
    }

    fn settle_mount(
        &mut self,
        mount: &LocalMount,
        layout: &Layout,
        present: &Present<'_>,
        trees: &Trees,
    ) -> Result<()> {
        let LocalMount { part, pointer, usage } = mount;
        let mut item = self.json.pointer(pointer).cloned().unwrap_or_default();
        let target = item["containerPath"].as_str().unwrap_or_default().to_owned();
        let (list, _) = pointer.rsplit_once('/').unwrap_or_default();
        let others = self.json.pointer(list).and_then(Value::as_array).cloned().unwrap_or_default();
        let mut inner = layout.within(usage);
        // Another mount of the app may cover that part.
        inner.retain(|(_, at)| {
            let inside = Path::new(&target).join(at);
            let mut targets = others.iter().filter_map(|other| other["containerPath"].as_str());
            !targets
                .any(|other| inside.starts_with(other) && !Path::new(&target).starts_with(other))
        });
        let mut added = Vec::new();
        for (root, at) in &inner {
            let mut json =
                json!({"containerPath": Path::new(&target).join(at), "mode": item["mode"]});
            self.write_folder(&mut json, *part, root, present, trees)?;
            added.push(json);
        }
        if let Some((root, subpath)) = layout.home(usage) {
            self.write_folder(&mut item, *part, root, present, trees)?;
            let task = self.parts[*part].task();
            if let Some(task) = self.json.pointer_mut(&task).filter(|_| !subpath.is_empty()) {
                fill(task, SERVICE, json!({}));
                fill(&mut task[SERVICE], "mounts", json!({}));
                if let Some(options) = task[SERVICE].get_mut("mounts") {
                    fill(options, &target, json!({"subpath": subpath, "createSubpath": true}));
                }
            }
        } else if !inner.is_empty() {
            let points = Vec::from_iter(inner.into_iter().map(|(_, at)| at));
            let tree = Some(trees.scan_around(&usage.source, &points)?.digest);
            item["hostPath"] = Mount { form: Form::Files, name: &files_name(&usage.path), tree }
                .host_path()
                .into();
        } else {
            scan(trees, &usage.source, true)?;
        }
        self.json.pointer_mut(pointer).into_iter().for_each(|json| *json = item.clone());
        self.json
            .pointer_mut(list)
            .and_then(Value::as_array_mut)
            .into_iter()
            .for_each(|all| all.append(&mut added));
        Ok(())
    }

    /// Makes `item` a mount of all of `root`.
    fn write_folder(
        &mut self,
        item: &mut Value,
        part: usize,
        root: &Root,
        present: &Present<'_>,
        trees: &Trees,
    ) -> Result<()> {
        let (Part { id, kind, pointer }, tree) =
            (&self.parts[part], scan(trees, &root.source, false)?);
        let (plain, before) = (folder_name(&root.path), present.of(&root.path));
        let new = if self.parts.len() == 1 { own_name(id, &plain) } else { plain };
        // An app that was deployed alone keeps its own volume when it joins a group's file.
        let own = before.iter().find(|(user, ..)| user == id).or(before.first());
        let name = own.map_or(&*new, |(_, mount, _)| mount.name);
        let is_written = |form| {
            own.is_some_and(|(user, mount, _)| {
                mount.form == form && present.is_written(user, mount)
            })
        };
        let app = self.json_of(&self.parts[part]);
        let instances = app["autoscale"]["max"].as_u64().or(app["instances"].as_u64()).unwrap_or(1);
        let is_global = app["onEveryAgent"] == true;
        let writable = Writable {
            needs_name: root.mounts > 1 || *kind == Kind::Job || item["mode"] == "RO",
            is_spread: instances > 1 || is_global,
            has_written_volume: present
                .is_written(id, &Mount { form: Form::Volume, name, tree: None }),
            has_written_copies: is_written(Form::Copy),
        };
        VolumePath::new(present.group.clone(), name)?;
        let form = writable.form();
        item["hostPath"] = Mount { form, name, tree: Some(tree.digest) }.host_path().into();
        if form == Form::Volume {
            fill(&mut item["persistent"], "size", tree.volume_size().into());
            return Ok(());
        }
        item.as_object_mut().map(|members| members.remove("persistent"));
        if let Some(app) = self.json.pointer_mut(pointer).filter(|_| !is_global) {
            // A successor takes over the copy of an instance that has ended.
            let strategy = &mut app["upgradeStrategy"];
            fill(strategy, "maximumOverCapacity", 0.into());
            fill(strategy, "minimumHealthCapacity", if instances > 1 { 0.5 } else { 0.0 }.into());
        }
        Ok(())
    }
}
