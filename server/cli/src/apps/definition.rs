//! The definition of an app, a pod, a group or a job on its way to a cluster. It stays JSON: only the cluster validates it.

mod file;
mod folders;
mod local;
mod yaml;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use host::clock::Clock;
use jobs_core::dialect::{self, Dialect};
use model::PathId;
use serde_json::Value;
use wire::hidden::{HIDDEN, first_mask};
use wire::jobs::Job;
use wire::marathon::additions::{CONFIG_FILES, spell_out, workloads};
use wording::unknown::{dropped, members, unknown, unknown_in_group};

pub(super) use self::file::{Source, decode};
use super::{Api, Kind};

const LISTS: [(&str, Kind); 4] =
    [("apps", Kind::App), ("pods", Kind::Pod), ("groups", Kind::Group), ("jobs", Kind::Job)];

#[derive(Debug)]
pub(super) struct Definition {
    /// With absolute ids throughout.
    pub(super) json: Value,
    /// The whole first, and then all that is in it.
    pub(super) parts: Vec<Part>,
    /// The file of Metronome or Chronos from which `json` was translated.
    foreign: Option<Value>,
}

#[derive(Debug)]
pub(super) struct Part {
    pub(super) id: PathId,
    pub(super) kind: Kind,
    /// Its place in the JSON.
    pointer: String,
}

impl Part {
    /// The place of the members that say what runs.
    fn task(&self) -> String {
        self.pointer.clone() + if self.kind == Kind::Job { "/task" } else { "" }
    }
}

impl Definition {
    pub(super) fn read(source @ Source { path, name, .. }: &Source<'_>) -> Result<Self> {
        let read = || {
            let mut definition = Self::new(source.json()?)?;
            definition.include_files(path.parent().unwrap_or(path))?;
            anyhow::Ok(definition)
        };
        read().with_context(|| format!("cannot read {name}"))
    }

    pub(super) fn new(mut json: Value) -> Result<Self> {
        ensure!(
            json.is_object(),
            "it must be one object with an `id`; several apps go into the `apps` of a group"
        );
        let foreign = translated(&json, None)?.map(|it| std::mem::replace(&mut json, it));
        let kind = if Dialect::of(&json).is_some() {
            Kind::Job
        } else if LISTS.iter().any(|(list, _)| json.get(list).is_some()) {
            Kind::Group
        } else if console_data::is_pod(&json) {
            Kind::Pod
        } else {
            Kind::App
        };
        if let Some(pointer) = first_mask(&json) {
            bail!(
                "{pointer} is `{HIDDEN}`, which stands for a value that a viewer may not read; write the real value there"
            );
        }
        let mut parts = Vec::new();
        collect(&mut json, kind, &PathId::root(), "", &mut parts)?;
        let mut jobs = BTreeMap::new();
        for Part { id, pointer, .. } in parts.iter().filter(|it| it.kind == Kind::Job) {
            if let Some(other) = jobs.insert(id, pointer) {
                bail!("{other} and {pointer} are both the job {id}; give each its own id");
            }
        }
        Ok(Self { json, parts, foreign })
    }

    /// Applies a file of Metronome or Chronos to the job that the cluster has, as their APIs do.
    pub(super) async fn merge_with_stored(&mut self, api: &Api) -> Result<()> {
        let (Some(file), id) = (&self.foreign, &self.parts[0].id) else { return Ok(()) };
        let merged = translated(file, api.find_job(id).await?.as_ref());
        if let Some(json) = merged.with_context(|| format!("cannot deploy {id}"))? {
            self.json = json;
        }
        Ok(())
    }

    /// Replaces each config file of the form `{"file": PATH}` with the text of that file. Relative paths start from `folder`.
    fn include_files(&mut self, folder: &Path) -> Result<()> {
        for part @ Part { id, .. } in self.parts.iter().filter(|it| it.kind != Kind::Group) {
            let all = self.json.pointer_mut(&part.task()).into_iter().flat_map(workloads);
            let files = all.filter_map(|it| it.get_mut(CONFIG_FILES)?.as_object_mut()).flatten();
            for (target, content) in files.filter(|it| !it.1.is_string()) {
                let source = content
                    .as_object()
                    .filter(|it| it.len() == 1)
                    .and_then(|it| it.get("file")?.as_str());
                let source = folder.join(source.with_context(|| {
                    format!("{id}: the config file {target} must be text, or {{file: PATH}}")
                })?);
                *content = file::read_text(&source)
                    .with_context(|| {
                        format!("{id}: the config file {target} from {}", source.display())
                    })?
                    .into();
            }
        }
        Ok(())
    }

    /// What to send, so that the cluster keeps nothing that the file lacks.
    pub(super) fn body(&self) -> Value {
        let mut body = self.json.clone();
        for part in self.apps() {
            body.pointer_mut(&part.pointer).into_iter().for_each(spell_out);
        }
        body
    }

    pub(super) fn json_of(&self, part: &Part) -> &Value {
        self.json.pointer(&part.pointer).unwrap_or(&Value::Null)
    }

    /// That of an app.
    pub(super) fn json_mut(&mut self, id: &PathId) -> Option<&mut Value> {
        let part = self.parts.iter().find(|it| it.id == *id && it.kind == Kind::App)?;
        self.json.pointer_mut(&part.pointer)
    }

    /// The apps and pods.
    pub(super) fn apps(&self) -> impl Iterator<Item = &Part> {
        self.parts.iter().filter(|it| matches!(it.kind, Kind::App | Kind::Pod))
    }

    /// The apps, pods and jobs.
    pub(super) fn runnables(&self) -> impl Iterator<Item = (&PathId, &Value)> {
        self.parts.iter().filter(|it| it.kind != Kind::Group).map(|it| (&it.id, self.json_of(it)))
    }

    pub(super) fn jobs(&self) -> Vec<(&PathId, &Value)> {
        self.parts
            .iter()
            .filter(|it| it.kind == Kind::Job)
            .map(|it| (&it.id, self.json_of(it)))
            .collect()
    }

    /// A sentence for each script that cannot start, because the kernel takes the CR for a part of its interpreter's name.
    pub(super) fn broken_scripts(&self) -> Vec<String> {
        let (mut json, mut all) = (self.json.clone(), Vec::new());
        let is_broken = |text: &str| {
            text.starts_with("#!") && text.split('\n').next().is_some_and(|it| it.ends_with('\r'))
        };
        for part @ Part { id, .. } in &self.parts {
            let workloads = json.pointer_mut(&part.task()).into_iter().flat_map(workloads);
            let files =
                workloads.filter_map(|it| it.get_mut(CONFIG_FILES)?.as_object_mut()).flatten();
            all.extend(files.filter(|(_, it)| it.as_str().is_some_and(is_broken)).map(|(path, _)| {
                format!("{id}: the script {path} has CRLF line ends, so it will be \"not found\"; save it with LF")
            }));
        }
        all
    }

    /// A sentence for each member that the cluster would ignore. One that seems misspelt is refused, unless it `is_allowed`.
    pub(super) fn warnings(&self, is_allowed: bool) -> Result<Vec<String>> {
        let mut all = self.foreign.as_ref().map(dialect::warnings).unwrap_or_default();
        for part @ Part { id, kind, .. } in self.parts.iter().filter(|it| it.kind != Kind::Job) {
            let json = self.json_of(part);
            let found = if *kind == Kind::Group {
                unknown_in_group(json, members)
            } else {
                unknown(json, members)
            };
            for it in found.iter().filter(|it| *kind != Kind::Group || it.path != "jobs") {
                let meant =
                    it.meant.map(|it| format!("; did you mean `{it}`?")).unwrap_or_default();
                ensure!(
                    is_allowed || it.meant.is_none(),
                    "{id}: `{}` is unknown{meant} Correct it, or deploy with --allow-unknown-keys",
                    it.path
                );
                all.push(format!("{id}: `{}` is unknown and has no effect{meant}", it.path));
            }
            all.extend(
                dropped(&json["container"])
                    .iter()
                    .map(|it| format!("{id}: `{it}` has no effect in a container of type MESOS")),
            );
        }
        Ok(all)
    }

    /// Applies `IMAGE` or `NAME=IMAGE`, where the name is the end of an app's id, or of a pod's id with a container.
    pub(super) fn set_image(&mut self, choice: &str) -> Result<()> {
        let (name, image) = choice.split_once('=').unwrap_or(("", choice));
        ensure!(!image.is_empty(), "--image is empty; give one such as nginx:1.27");
        let all = self.images();
        ensure!(!all.is_empty(), "--image replaces an image, but the definition has none; add one");
        let fits = |it: &str| name.is_empty() || it == name || it.ends_with(&format!("/{name}"));
        let found: Vec<_> = all.iter().filter(|it| fits(&it.0)).collect();
        let [(_, pointer)] = found[..] else {
            let names: Vec<_> = all.iter().map(|it| it.0.as_str()).collect();
            bail!(
                "--image {choice} must fit one image, but fits {}; write NAME={image} with one of {}",
                found.len(),
                names.join(", ")
            );
        };
        if let Some(place) = self.json.pointer_mut(pointer) {
            *place = image.into();
        }
        Ok(())
    }

    /// The name and the place of each image.
    fn images(&self) -> Vec<(String, String)> {
        let mut all = Vec::new();
        for part @ Part { id, .. } in self.parts.iter().filter(|it| it.kind != Kind::Group) {
            let pointer = part.task();
            all.push((id.to_string(), format!("{pointer}/container/docker/image")));
            for (at, it) in
                self.json_of(part)["containers"].as_array().into_iter().flatten().enumerate()
            {
                let name = it["name"].as_str().unwrap_or_default();
                all.push((format!("{id}/{name}"), format!("{pointer}/containers/{at}/image/id")));
            }
        }
        all.retain(|(_, pointer)| self.json.pointer(pointer).is_some());
        all
    }
}

/// What a file of Metronome or Chronos makes of the job `old`, in our form; `None` for any other file.
fn translated(json: &Value, old: Option<&Job>) -> Result<Option<Value>> {
    if matches!(Dialect::of(json), None | Some(Dialect::Own)) {
        return Ok(None);
    }
    let read = dialect::read(json, old.and_then(jobs_core::Job::seen_as).as_ref(), Clock.wall());
    read.map(|job| Some(serde_json::json!(job))).map_err(|error| anyhow!(error.explained()))
}

fn collect(
    json: &mut Value,
    kind: Kind,
    base: &PathId,
    pointer: &str,
    parts: &mut Vec<Part>,
) -> Result<()> {
    unwrap_status(json);
    // Marathon takes a group without an id for the root, and would destroy every app that is not in it.
    let id = json["id"].as_str().filter(|it| !it.trim().is_empty());
    let id = id.with_context(|| {
        format!("{pointer}/id must be the id of the {}, such as \"/shop\"", kind.name())
    })?;
    let id = PathId::resolve(id, base).with_context(|| format!("{pointer}/id"))?;
    json["id"] = id.as_str().into();
    parts.push(Part { id: id.clone(), kind, pointer: pointer.to_owned() });
    for (list, inner) in LISTS.into_iter().filter(|_| kind == Kind::Group) {
        for (at, item) in items(json, list).enumerate() {
            collect(item, inner, &id, &format!("{pointer}/{list}/{at}"), parts)?;
        }
    }
    Ok(())
}

/// A group that was read from the API has the status of each pod, with the definition inside.
fn unwrap_status(json: &mut Value) {
    if console_data::is_pod(&json["spec"]) {
        *json = json["spec"].take();
    }
}

fn items<'a>(json: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> {
    json.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten()
}

/// Removes what ties a definition to the moment at which it was read.
pub(super) fn drop_state(json: &mut Value) {
    unwrap_status(json);
    if let Some(members) = json.as_object_mut() {
        members.retain(|name, _| !matches!(name.as_str(), "version" | "versionInfo"));
    }
    for (list, _) in LISTS {
        items(json, list).for_each(drop_state);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn shop() -> Definition {
        let app = json!({"id": "web", "cpu": 1, "container": {"docker": {"image": "a"}}});
        let pod = json!({"id": "site", "containers": [{"name": "web", "image": {"id": "b"}}]});
        Definition::new(json!({"id": "shop", "apps": [app], "groups": [{"id": "eu", "app": [], "pods": [pod]}]})).unwrap()
    }

    #[test]
    fn an_image_replaces_exactly_one() {
        let mut shop = shop();
        for (choice, problem) in
            [("new", "fits 2"), ("web=new", "fits 2"), ("eb=new", "fits 0"), ("", "empty")]
        {
            assert!(shop.set_image(choice).unwrap_err().to_string().contains(problem), "{choice}");
        }
        shop.set_image("site/web=new").unwrap();
        assert_eq!(shop.json["groups"][0]["pods"][0]["containers"][0]["image"]["id"], "new");
        let mut app = Definition::new(shop.json["apps"][0].take()).unwrap();
        app.set_image("c:1").unwrap();
        assert_eq!(app.json["container"]["docker"]["image"], "c:1");
    }

    #[test]
    fn misspelt_members_are_named_at_any_depth() {
        let expected = [
            "/shop/web: `cpu` is unknown and has no effect; did you mean `cpus`?",
            "/shop/eu: `app` is unknown and has no effect; did you mean `apps`?",
        ];
        assert_eq!(shop().warnings(true).unwrap(), expected);
    }

    #[test]
    fn a_viewers_copy_does_not_overwrite_passwords() {
        let app = json!({"id": "a", "env": {"DB_PASSWORD": "hunter2"}});
        let group = json!({"id": "shop", "apps": [wire::hidden::without_values(&app)]});
        let problem = Definition::new(group).unwrap_err().to_string();
        assert!(problem.starts_with("/apps/0/env/DB_PASSWORD is"), "{problem}");
    }

    #[test]
    fn a_group_without_an_id_is_not_the_root() {
        for json in
            [json!({"apps": []}), json!({"id": "", "apps": []}), json!({"id": "a", "apps": [1]})]
        {
            assert!(Definition::new(json).unwrap_err().to_string().contains("/id must be"));
        }
    }

    #[test]
    fn a_script_from_windows_gets_a_warning() {
        let files =
            json!({"/a.sh": "#!/bin/sh\r\ndate\r\n", "/b.sh": "#!/bin/sh\n", "/c": "x\r\n"});
        let said = Definition::new(json!({"id": "j", "task": {"configFiles": files}}))
            .unwrap()
            .broken_scripts();
        assert!(matches!(&said[..], [only] if only.contains("/a.sh has CRLF")), "{said:?}");
    }

    #[test]
    fn two_jobs_of_a_file_do_not_become_one() {
        let group = json!({"id": "shop", "jobs": [{"id": "a"}, {"id": "/shop/a"}]});
        assert!(Definition::new(group).unwrap_err().to_string().contains("both the job /shop/a"));
    }
}
