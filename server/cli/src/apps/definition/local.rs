//! `build` and `file` in plain definitions. The cluster knows neither, so they give way to names in its store.

use anyhow::{Context as _, Result, bail, ensure};
use compose::{
    Build, BuildSecret, Form, Mount, Resolved, Summary, Use, Wanted, files_name, task_of,
};
use console_data::escape;
use model::PathId;
use model::content::{Digest, FILES_PREFIX, ImageName};
use serde_json::{Value, json};
use wire::content::Listing;

use super::{Definition, Part, items};
use crate::apps::Kind;
use crate::apps::content::{Trees, Wish, own_tag, pushed};

const IMAGE: &str = "/container/docker/image";

/// What a definition has asked for from this machine.
#[derive(Debug, Default)]
pub(in crate::apps) struct Local {
    /// By the positions of their parts.
    builds: Vec<(usize, Wanted)>,
    pub(super) mounts: Vec<LocalMount>,
    /// The apps, pods and jobs that have any of it.
    pub(in crate::apps) users: Vec<(PathId, Kind)>,
    pub(in crate::apps) warnings: Vec<String>,
}

#[derive(Debug)]
pub(super) struct LocalMount {
    pub(super) part: usize,
    /// Its place in the JSON.
    pub(super) pointer: String,
    pub(super) usage: Use,
}

impl Definition {
    /// Reads the files, and takes out all that the cluster would not know. Until [`Self::settle`], each mount is read-only.
    pub(in crate::apps) fn take_local(&mut self, trees: &Trees) -> Result<Local> {
        let mut local = Local::default();
        let parts = self.parts.iter().enumerate().filter(|it| it.1.kind != Kind::Group);
        for (at, part @ Part { id, kind, .. }) in parts.filter(|_| self.foreign.is_none()) {
            let Some(task) = self.json.pointer_mut(&part.task()) else { continue };
            let before = task.clone();
            local.take(at, part, task, trees).with_context(|| id.to_string())?;
            local.users.extend((*task != before).then(|| (id.clone(), *kind)));
        }
        Ok(local)
    }

    /// A pushed image that it names without its digest.
    pub(in crate::apps) fn unpinned(&self) -> Option<ImageName> {
        let names = self.images().into_iter().filter_map(|it| self.json.pointer(&it.1)?.as_str());
        names.filter_map(ImageName::of).flatten().find(|it| it.digest.is_none())
    }

    pub(in crate::apps) fn pin_pushed(&mut self, listing: &Listing) {
        for (_, pointer) in self.images() {
            if let Some(image) = self.json.pointer_mut(&pointer)
                && let Some(found) = image.as_str().and_then(|it| pushed(listing, it))
            {
                *image = found.name.into();
            }
        }
    }

    /// The image of an app or a job.
    pub(in crate::apps) fn image_mut(&mut self, id: &PathId) -> Option<&mut Value> {
        let part = self.parts.iter().find(|it| it.id == *id && it.kind != Kind::Group)?;
        self.json.pointer_mut(&(part.task() + IMAGE))
    }

    /// The images to build, but for those that `--image` has replaced.
    pub(in crate::apps) fn wishes<'a>(
        &self,
        local: &Local,
        deployed: impl Fn(&PathId) -> Option<&'a Value>,
    ) -> Vec<Wish> {
        let wish = |(at, wanted): &(usize, Wanted)| {
            let part @ Part { id, .. } = &self.parts[*at];
            let written = wanted.name.clone().unwrap_or_else(|| own_tag(id));
            let is_kept = *self.json.pointer(&(part.task() + IMAGE))? == written;
            let name = deployed(id).and_then(|it| task_of(it).pointer(IMAGE)?.as_str());
            let before = name.filter(|it| Digest::split(it).1.is_some()).map(|name| Resolved {
                written: Digest::split(name).0.to_owned(),
                name: name.to_owned(),
                volumes: Some(Vec::new()),
                check: None,
            });
            is_kept.then(|| Wish {
                id: id.clone(),
                wanted: wanted.clone(),
                before,
                lacks_store: false,
            })
        };
        local.builds.iter().filter_map(wish).collect()
    }
}

impl Local {
    fn take(&mut self, at: usize, part: &Part, task: &mut Value, trees: &Trees) -> Result<()> {
        if let Some(build) =
            task.as_object_mut().and_then(|it| it.remove("build")).filter(|it| !it.is_null())
        {
            ensure!(
                part.kind != Kind::Pod,
                "a pod cannot have `build`; upload its images with `ekiden image push`"
            );
            let name = task
                .pointer(IMAGE)
                .and_then(Value::as_str)
                .filter(|it| !it.is_empty())
                .map(str::to_owned);
            fill(task, "container", json!({"type": "DOCKER"}));
            fill(&mut task["container"], "docker", json!({}));
            let docker = task.pointer_mut("/container/docker").and_then(Value::as_object_mut);
            let image = name.clone().unwrap_or_else(|| own_tag(&part.id));
            docker
                .context("`container` and its `docker` must be objects")?
                .insert("image".to_owned(), image.into());
            self.builds
                .push((at, Wanted { name, build: Some(build_of(&build)?), ..Wanted::default() }));
        }
        let is_global = task["onEveryAgent"] == true;
        let volumes = task.get_mut("container").into_iter().flat_map(|it| items(it, "volumes"));
        for (index, json) in volumes.enumerate() {
            let Some(path) = take_file(json, "hostPath")? else { continue };
            fill(json, "mode", "RO".into());
            let is_writable = json["mode"].as_str().is_some_and(|it| it.eq_ignore_ascii_case("RW"));
            let tree = scan(trees, &path, false)?;
            json["hostPath"] =
                Mount { form: Form::Files, name: &files_name(&path), tree: Some(tree.digest) }
                    .host_path()
                    .into();
            let pointer = format!("{}/container/volumes/{index}", part.task());
            self.mounts.push(LocalMount {
                part: at,
                pointer,
                usage: Use { source: path.clone(), path, is_writable, is_global },
            });
        }
        let mut uris = Vec::from_iter(items(task, "uris").map(|it| it.clone()));
        let fetched = match part.kind {
            Kind::Pod => {
                Vec::from_iter(items(task, "containers").flat_map(|it| items(it, "artifacts")))
            }
            _ => Vec::from_iter(items(task, "fetch")),
        };
        for json in fetched {
            uris.push(json["uri"].clone());
            fetch(json, trees)?;
        }
        let uris = uris.iter().filter_map(Value::as_str);
        let local = uris.filter(|it| it.starts_with('.') && trees.locate(it).exists());
        self.warnings.extend(local.map(|it| {
            format!("{}: the URI {it} is looked for on the agent; to upload it from here, write `file` for `uri` in `fetch`", part.id)
        }));
        Ok(())
    }
}

fn fetch(json: &mut Value, trees: &Trees) -> Result<()> {
    let Some(path) = take_file(json, "uri")? else { return Ok(()) };
    let (tree, located) = (scan(trees, &path, true)?, trees.locate(&path));
    let whole = if located.file_name().is_some() { located } else { located.canonicalize()? };
    let name = whole.file_name().unwrap_or_default().to_string_lossy();
    json["uri"] = format!("{FILES_PREFIX}{}@{}", escape(&name), tree.digest).into();
    // The fetcher does not extract what is executable.
    if tree.is_file && tree.permissions.mode & 0o100 != 0 && json["extract"] != true {
        fill(json, "executable", true.into());
    }
    Ok(())
}

/// Takes out the `file` that stands in the place of `other`.
fn take_file(json: &mut Value, other: &str) -> Result<Option<String>> {
    match json.as_object_mut().and_then(|it| it.remove("file")) {
        None | Some(Value::Null) => Ok(None),
        Some(_) if !json[other].is_null() => {
            bail!("`file` takes the place of `{other}`; remove one of them")
        }
        Some(Value::String(path)) if !path.is_empty() => Ok(Some(path)),
        Some(_) => bail!("`file` must be a path, such as ./site"),
    }
}

pub(super) fn scan(trees: &Trees, path: &str, must_exist: bool) -> Result<Summary> {
    let tree = trees.scan(path, None).with_context(|| format!("cannot read {path}"))?;
    ensure!(
        tree.exists || !must_exist,
        "there is no file or folder {}",
        trees.locate(path).display()
    );
    Ok(tree)
}

/// Sets a member that is absent. What is no object is left for the cluster to refuse.
pub(super) fn fill(json: &mut Value, name: &str, value: Value) {
    if (json.is_object() || json.is_null()) && json[name].is_null() {
        json[name] = value;
    }
}

fn build_of(json: &Value) -> Result<Build> {
    let mut build = Build { context: json.as_str().unwrap_or(".").to_owned(), ..Build::default() };
    ensure!(json.is_string() || json.is_object(), "`build` must be a folder, or have a `context`");
    for (name, value) in json.as_object().into_iter().flatten().filter(|it| !it.1.is_null()) {
        let text = || {
            value
                .as_str()
                .map(str::to_owned)
                .with_context(|| format!("`build.{name}` must be text"))
        };
        match &**name {
            "context" => build.context = text()?,
            "dockerfile" => build.dockerfile = Some(text()?),
            "target" => build.options.push(format!("--target={}", text()?)),
            "args" => build.options.extend(
                arguments(value)
                    .context("`build.args` must be like {VERSION: 2} or [VERSION=2, TOKEN]")?,
            ),
            "secrets" => {
                let all = value
                    .as_object()
                    .context("`build.secrets` must be like {token: {file: PATH}}")?;
                build.secrets = all
                    .iter()
                    .map(|(id, it)| Ok((id.clone(), secret(id, it)?)))
                    .collect::<Result<_>>()?;
            }
            _ => bail!(
                "`build.{name}` is unknown; there are context, dockerfile, args, target and secrets"
            ),
        }
    }
    Ok(build)
}

/// `docker` takes the value of a bare name from its environment.
fn arguments(json: &Value) -> Option<Vec<String>> {
    let pair = |(name, value): (&String, &Value)| match value {
        Value::Null => Some(name.clone()),
        Value::String(text) => Some(format!("{name}={text}")),
        Value::Bool(_) | Value::Number(_) => Some(format!("{name}={value}")),
        Value::Array(_) | Value::Object(_) => None,
    };
    let all: Option<Vec<String>> = match json {
        Value::Object(all) => all.iter().map(pair).collect(),
        _ => json.as_array()?.iter().map(|it| it.as_str().map(str::to_owned)).collect(),
    };
    Some(all?.iter().map(|it| format!("--build-arg={it}")).collect())
}

fn secret(id: &str, json: &Value) -> Result<BuildSecret> {
    match (json["file"].as_str(), json["environment"].as_str()) {
        (Some(path), None) => Ok(BuildSecret::File(path.to_owned())),
        (None, Some(name)) => std::env::var(name)
            .ok()
            .map(BuildSecret::Value)
            .with_context(|| format!("`build.secrets.{id}` needs the variable {name}; set it")),
        _ => bail!("`build.secrets.{id}` must be {{file: PATH}} or {{environment: NAME}}"),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    /// Reads YAML in a folder that has the program `my tool`, and `site`.
    fn read(text: &str) -> Result<(Definition, Local)> {
        let top = tempfile::tempdir()?;
        fs::create_dir(top.path().join("site"))?;
        fs::write(top.path().join("my tool"), "x")?;
        fs::set_permissions(top.path().join("my tool"), fs::Permissions::from_mode(0o755))?;
        let mut definition = Definition::new(super::super::yaml::documents(text)?.remove(0))?;
        let trees = Trees::new(top.path().into());
        let local = definition.take_local(&trees)?;
        definition.settle(&local, &trees, |_| None, &[])?;
        Ok((definition, local))
    }

    fn mounts(json: &Value) -> Vec<(Form, &str)> {
        Mount::all(json).map(|(it, _)| (it.form, it.name)).collect()
    }

    #[test]
    fn files_and_builds_leave_nothing_that_the_cluster_does_not_know() {
        let (mut app, local) = read(
            "{id: /shop/web, instances: 2, build: {args: {V: 1.10}, target: 1}, fetch: [{file: ./my tool}, {uri: ./site}],
              container: {volumes: [{containerPath: /s, file: site}, {containerPath: /d, file: data, mode: RW}]}}",
        )
        .unwrap();
        assert_eq!(app.warnings(false).unwrap(), [""; 0]);
        assert_eq!(mounts(&app.json), [(Form::Files, "site"), (Form::Copy, "web.folder.data")]);
        assert_eq!(app.json["upgradeStrategy"]["maximumOverCapacity"], 0);
        assert!(
            app.json["fetch"][0]["uri"].as_str().unwrap().starts_with("files:my%20tool@sha256:")
        );
        assert_eq!(app.json["fetch"][0]["executable"], true);
        assert!(local.warnings[0].contains("write `file`"));
        let options = app.wishes(&local, |_| None).remove(0).wanted.build.unwrap().options;
        assert_eq!(options, ["--build-arg=V=1.10", "--target=1"]);
        app.set_image("nginx").unwrap();
        assert!(app.wishes(&local, |_| None).is_empty());

        let (again, local) = read(&app.json.to_string()).unwrap();
        assert_eq!((again.json, local.users.len()), (app.json, 0));
    }

    #[test]
    fn a_path_that_one_member_of_a_group_writes_to_is_a_volume_for_all() {
        let (group, _) = read(
            "{id: shop, apps: [{id: web, instances: 2, container: {volumes: [{containerPath: /s, file: site}]}}],
              jobs: [{id: fill, task: {container: {volumes: [{containerPath: /s, file: ./site/, mode: RW}]}}}]}",
        )
        .unwrap();
        for (_, json) in group.runnables() {
            assert_eq!(mounts(json), [(Form::Volume, "folder.site")]);
        }
    }

    #[test]
    fn paths_within_or_around_a_writable_one_show_its_volume() {
        let app = |id: &str, file: &str, mode: &str| {
            format!(
                "{{id: {id}, container: {{docker: {{image: i}}, volumes: [{{containerPath: /d, file: {file}, mode: {mode}}}]}}}}"
            )
        };
        let apps =
            [app("web", "site", "RW"), app("inner", "site/a", "RW"), app("outer", ".", "RO")];
        let (group, _) = read(&format!("{{id: shop, apps: [{}]}}", apps.join(", "))).unwrap();
        let [_, inner, outer] = [0, 1, 2].map(|at| &group.json["apps"][at]);
        assert_eq!(mounts(inner), [(Form::Volume, "folder.site")]);
        assert_eq!(
            inner["service"]["mounts"]["/d"],
            json!({"subpath": "a", "createSubpath": true})
        );
        assert_eq!(mounts(outer), [(Form::Files, "project"), (Form::Volume, "folder.site")]);
        assert_eq!(outer["container"]["volumes"][1]["containerPath"], "/d/site");
    }

    #[test]
    fn a_mistake_is_named_with_its_cure() {
        for (members, words) in [
            ("fetch: [{file: gone}]", "there is no file"),
            ("fetch: [{file: site, uri: x}]", "remove one"),
            ("build: {contxt: .}", "`build.contxt` is unknown"),
            ("build: ., container: 1", "must be objects"),
            ("build: {secrets: {a: b}}", "{file: PATH}"),
        ] {
            let error = format!("{:#}", read(&format!("{{id: a, {members}}}")).unwrap_err());
            assert!(error.contains(words), "{error}");
        }
    }
}
