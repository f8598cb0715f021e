//! `build`.

use super::Reader;
use crate::node::Node;
use crate::{Build, BuildSecret, Problem, Result};

impl Reader<'_, '_> {
    pub(super) fn build(&mut self, node: &Node) -> Result<Build> {
        if !node.is_map() {
            return Ok(Build { context: node.text()?.to_owned(), ..Build::default() });
        }
        let text = |key| Ok(node.read(key, Node::text)?.filter(|it| !it.is_empty()));
        let (mut options, mut bases) = (Vec::new(), Vec::new());
        for (name, value) in pairs(node.at("args")?)? {
            let value = value.or(self.cx.variable(name).map(String::as_str));
            options.extend(value.map(|it| format!("--build-arg={name}={it}")));
        }
        for (key, option, separator) in [
            ("labels", "label", '='),
            ("ssh", "ssh", '='),
            ("additional_contexts", "build-context", '='),
            ("extra_hosts", "add-host", ':'),
        ] {
            for (name, value) in pairs(node.at(key)?)? {
                let base = value.and_then(|it| it.strip_prefix("service:"));
                match (base.filter(|_| key == "additional_contexts"), value) {
                    (Some(base), _) => bases.push((name.to_owned(), self.base(base, node)?)),
                    (None, Some(value)) => {
                        options.push(format!("--{option}={name}{separator}{value}"))
                    }
                    (None, None) => options.push(format!("--{option}={name}")),
                }
            }
        }
        for (key, option) in [
            ("cache_from", "cache-from"),
            ("cache_to", "cache-to"),
            ("entitlements", "allow"),
            ("no_cache_filter", "no-cache-filter"),
            ("tags", "tag"),
        ] {
            for item in node.list(key)? {
                options.push(format!("--{option}={}", item.text()?));
            }
        }
        let limits = node.at("ulimits")?.map(super::options::pairs).transpose()?;
        options.extend(limits.into_iter().flatten().map(|it| format!("--ulimit={it}")));
        for key in ["target", "network", "shm_size"] {
            options.extend(text(key)?.map(|it| format!("--{}={it}", key.replace('_', "-"))));
        }
        for (key, option) in [
            ("no_cache", "--no-cache"),
            ("pull", "--pull"),
            ("privileged", "--allow=security.insecure"),
        ] {
            options
                .extend((node.read(key, Node::switch)? == Some(true)).then(|| option.to_owned()));
        }
        let secrets = node.list("secrets")?.iter().map(|it| self.build_secret(it));
        Ok(Build {
            bases,
            platforms: node.read("platforms", Node::words)?.unwrap_or_default(),
            secrets: secrets.collect::<Result<_>>()?,
            context: text("context")?.unwrap_or(".").to_owned(),
            dockerfile: text("dockerfile")?.map(str::to_owned),
            inline: text("dockerfile_inline")?.map(str::to_owned),
            options,
        })
    }

    /// The build of the service `name`, which need not run: such a service often has no replicas, or a profile.
    fn base(&mut self, name: &str, at: &Node) -> Result<Build> {
        let service = self.root.at("services")?.map_or(Ok(None), |it| it.member(name))?;
        let build = service.map_or(Ok(None), |it| it.at("build"))?;
        let unknown = || {
            at.place.has(Problem::Unknown { name: name.to_owned(), list: "services with a build" })
        };
        if self.cx.bases.iter().any(|it| it == name) {
            return Err(at.place.has(Problem::Cycle(name.to_owned())));
        }
        self.cx.spend(at.weight(), &at.place)?;
        self.cx.bases.push(name.to_owned());
        let build = self.build(build.ok_or_else(unknown)?);
        self.cx.bases.pop();
        build
    }

    fn build_secret(&mut self, item: &Node) -> Result<(String, BuildSecret)> {
        let (name, list) = (item.detail("source")?.unwrap_or(item).text()?, "secrets");
        let source = self
            .declared(list, name)?
            .ok_or_else(|| item.place.has(Problem::Unknown { name: name.to_owned(), list }))?;
        let secret = match source.read("file", Node::text)? {
            Some(path) => BuildSecret::File(path.to_owned()),
            None => BuildSecret::Value(self.variable_of(source)?),
        };
        Ok((item.detail("target")?.map_or(Ok(name), Node::text)?.to_owned(), secret))
    }
}

/// A map, or a list of `name=value`. A name may stand alone.
fn pairs(node: Option<&Node>) -> Result<Vec<(&str, Option<&str>)>> {
    let mut all = Vec::new();
    match node {
        Some(map) if map.is_map() => {
            for (name, value) in map.members()? {
                all.push((name, (!value.is_null()).then(|| value.text()).transpose()?));
            }
        }
        _ => {
            for item in node.into_iter().flat_map(Node::items) {
                let text = item.text()?;
                all.push(text.split_once('=').map_or((text, None), |it| (it.0, Some(it.1))));
            }
        }
    }
    Ok(all)
}
