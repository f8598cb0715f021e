//! `image` and `pull_policy`, and the `VOLUME`s of the image.

use std::collections::{BTreeMap, BTreeSet};

use model::content::{Digest, ImageName};
use run_spec::cleaned_path;
use serde_json::{Value, json};
use wire::projects::IMAGE_VOLUMES_LABEL;

use super::{Reader, slug};
use crate::folders::{MAX_NAME, SIZE};
use crate::image::{NAME_LABEL, recorded_volumes};
use crate::lending::ImageVolume;
use crate::node::Node;
use crate::units::fnv;
use crate::{Form, Mount, Policy, Problem, Resolved, Result, Wanted, folder_name};

impl Reader<'_, '_> {
    /// The members of `container.docker` that concern the image.
    pub(super) fn image(&mut self) -> Result<Value> {
        let (node, input) = (self.node, self.cx.input);
        let name = node.read("image", Node::text)?.filter(|it| !it.is_empty());
        let resolved = input.images.get(&self.service.id);
        let seen = resolved.filter(|it| it.volumes.is_some());
        let build = node.at("build")?.map(|it| self.build(it)).transpose()?;
        if name.is_none() && build.is_none() {
            return Err(node.place.has(Problem::NoImage));
        }
        // Until it is built, the service's own name stands in for an image without one.
        let image = resolved.map(|it| &*it.name).or(name).unwrap_or(&self.service.id).to_owned();
        let is_pinned = seen.is_some() && Digest::split(&image).1.is_some();
        let (mut docker, mut policy) = (json!({"image": image}), Policy::Missing);
        if let Some(given) = node.at("pull_policy")? {
            let text = given.text()?;
            policy = policy_of(text).unwrap_or_default();
            match text {
                "always" if !is_pinned => docker["forcePullImage"] = true.into(),
                "never" if ImageName::of(&image).is_none() => self.parameter("pull", "never"),
                "always" | "never" | "missing" | "if_not_present" => {}
                _ if policy_of(text).is_some() => {}
                _ => self.cx.warn(given, Problem::NoEffect),
            }
        }
        if let Some(seen) = seen {
            self.service.own["labels"][NAME_LABEL] = seen.written.as_str().into();
        }
        let platform = node.read("platform", Node::text)?.filter(|it| !it.is_empty());
        let [name, platform] = [name, platform].map(|it| it.map(str::to_owned));
        self.service.wanted = Wanted { name, build, policy, platform };
        Ok(docker)
    }

    /// Gives each `VOLUME` at which nothing is mounted a lasting place. An image that nobody has seen is taken to have
    /// those of its predecessor, so that the service stays with its data.
    pub(super) fn image_volumes(&mut self) -> Result<()> {
        let seen = self.cx.input.images.get(&self.service.id).and_then(|it| it.volumes.clone());
        let before = self.deployed().map(recorded_volumes);
        let is_seen = seen.is_some() || self.deployed().and_then(Resolved::recorded).is_some();
        let paths = seen.or(before).unwrap_or_default();
        if !paths.is_empty() {
            self.service.own["labels"][IMAGE_VOLUMES_LABEL] = json!(paths).to_string().into();
        }
        let is_lender = self.cx.lending.lenders.contains(&self.service.id);
        let mut all = self.borrowed_volumes();
        if is_lender || !self.service.kind.is_job() {
            all.extend(self.own_volumes(&paths, is_lender)?);
        }
        if is_lender {
            if !is_seen {
                self.cx.warn(self.node, Problem::UnseenVolumes(self.service.id.clone()));
            }
            self.cx.lending.of_images.insert(self.service.id.clone(), all);
        }
        Ok(())
    }

    /// Mounts those of the services in `volumes_from`.
    fn borrowed_volumes(&mut self) -> BTreeMap<String, ImageVolume> {
        let (lending, taken, mut all) = (&self.cx.lending, self.targets(), BTreeMap::new());
        for loan in lending.loans.get(&self.service.id).into_iter().flatten() {
            for (path, it) in lending.of_images.get(&loan.lender).into_iter().flatten() {
                let is_writable = it.is_writable && !loan.is_read_only;
                all.insert(path.clone(), ImageVolume { name: it.name.clone(), is_writable });
            }
        }
        all.retain(|path, _| !taken.contains(path));
        for (path, ImageVolume { name, is_writable }) in &all {
            let json =
                json!({"containerPath": path, "mode": if *is_writable { "RW" } else { "RO" }});
            self.mount(json, Mount { form: Form::Volume, name, tree: None }, SIZE);
        }
        all
    }

    /// What is lent has to be one volume, also for replicas.
    fn own_volumes(
        &mut self,
        paths: &[String],
        is_lender: bool,
    ) -> Result<Vec<(String, ImageVolume)>> {
        let mut all = Vec::new();
        let (taken, group) = (self.targets(), crate::project::group(self.cx));
        let paths = BTreeSet::from_iter(paths.iter().map(|it| cleaned_path(it)));
        for path in paths.into_iter().filter(|it| !it.is_empty() && !taken.contains(it)) {
            let own = format!("{}.", self.service.id);
            let before =
                self.deployed_at(&path).filter(|it| it.tree.is_none() && it.name.starts_with(&own));
            let name = self.volume_name(&path, before)?;
            let was = |form| before.is_some_and(|it| it.form == form);
            let has_left_copies =
                self.deployed().is_none()
                    && self.has_written_copies()
                    && !self.cx.input.volumes.iter().any(|volume| {
                        Some(volume.group()) == group.as_ref() && volume.name() == name
                    });
            let spreads = !is_lender && (self.is_spread() || was(Form::Copy) || has_left_copies);
            let form = if spreads { Form::Copy } else { Form::Volume };
            let json = json!({"containerPath": path, "mode": "RW"});
            self.mount(json, Mount { form, name: &name, tree: None }, SIZE);
            self.cx.volumes.insert(name.clone(), path.clone());
            all.push((path, ImageVolume { name, is_writable: true }));
        }
        Ok(all)
    }

    /// That of an anonymous volume at `path`, unless something else has it. The user cannot rename a `VOLUME`.
    fn volume_name(&self, path: &str, before: Option<Mount<'_>>) -> Result<String> {
        let is_free = |name: &str| {
            let mut deployed = self.deployed().into_iter().flat_map(Mount::all);
            Ok(!self.cx.volumes.contains_key(name)
                && !self
                    .cx
                    .layout
                    .roots()
                    .any(|root| name.starts_with("folder.") && folder_name(&root.path) == name)
                && !deployed.any(|(it, json)| it.name == name && json["containerPath"] != path)
                && self.root.at("volumes")?.is_none_or(|it| !it.has(name)))
        };
        let plain = format!("{}.{}", self.service.id, slug(path));
        let is_plain = plain.len() <= MAX_NAME && !plain.ends_with('.');
        for name in before.map(|it| it.name).into_iter().chain(is_plain.then_some(&*plain)) {
            if is_free(name)? {
                return Ok(name.to_owned());
            }
        }
        Ok(format!("{}.{:016x}", format!("{plain:.MAX_NAME$}").trim_end_matches('.'), fnv(path)))
    }

    /// The paths at which the service mounts something.
    fn targets(&self) -> BTreeSet<String> {
        let service = &self.service;
        let volumes = service.volumes.iter().chain(&service.mounts);
        let files = service.task["configFiles"].as_object().into_iter().flatten();
        let in_memory = service.parameters.iter().filter(|it| it.0 == "tmpfs");
        let all = volumes
            .filter_map(|it| it["containerPath"].as_str())
            .chain(files.map(|it| it.0.as_str()))
            .chain(in_memory.filter_map(|it| it.1.split(':').next()));
        all.map(cleaned_path).collect()
    }
}

fn policy_of(text: &str) -> Option<Policy> {
    match text {
        "missing" | "if_not_present" => Some(Policy::Missing),
        "never" => Some(Policy::Never),
        "build" => Some(Policy::Build),
        "always" | "daily" | "weekly" => Some(Policy::Always),
        _ => text.starts_with("every_").then_some(Policy::Always),
    }
}
