//! `configs` and `secrets`.

use std::collections::BTreeMap;

use model::content::Permissions;
use serde_json::json;
use wire::marathon::additions::FILE_PERMISSIONS;

use super::Reader;
use crate::node::Node;
use crate::{Problem, Result};

/// An item of a service's `configs` or `secrets`.
#[derive(Clone, Copy)]
struct Grant<'a> {
    name: &'a str,
    item: &'a Node,
    /// Its declaration.
    source: &'a Node,
}

impl<'a> Reader<'a, '_> {
    pub(super) fn configs(&mut self) -> Result<()> {
        for (target, grant @ Grant { source, .. }) in self.granted("configs", "")? {
            // Only Swarm has a use for it, and Compose ignores it too.
            source.at("name")?;
            let file = source.read("file", Node::text)?;
            let text = if let Some(path) = file {
                let Some(text) = self.config_file(&target, grant, path)? else { continue };
                text
            } else if let Some(content) = source.read("content", Node::text)? {
                content.to_owned()
            } else {
                self.variable_of(source)?
            };
            self.cx.spend(text.len(), &source.place)?;
            self.grant(&target, grant, file, text.as_bytes())?;
            self.service.task["configFiles"][target] = text.into();
        }
        Ok(())
    }

    /// Its text; or `None`, if it has been mounted from the store instead.
    fn config_file(
        &mut self,
        target: &str,
        grant: Grant<'_>,
        path: &str,
    ) -> Result<Option<String>> {
        let place = &grant.source.place;
        let text = self.cx.text(path, place);
        if text.as_ref().is_ok_and(|it| self.has_room(1, it.len())) {
            return text.map(Some);
        }
        let own = self.cx.tree(path, None, place)?;
        if !own.exists {
            return Err(place.has(Problem::MissingFile(path.to_owned())));
        }
        let tree = self.cx.tree(path, Some(overridden(own.permissions, grant.item)?), place)?;
        self.files(target, grant.name, &tree);
        Ok(None)
    }

    /// Gives a config or a secret the permissions of its file, and those that its item states.
    fn grant(
        &mut self,
        target: &str,
        grant: Grant<'_>,
        file: Option<&str>,
        content: &[u8],
    ) -> Result<()> {
        let own = file.map(|it| self.cx.tree(it, None, &grant.source.place)).transpose()?;
        let own = own.map_or(Permissions::default_for(content), |it| it.permissions);
        self.permit(target, overridden(own, grant.item)?, content);
        Ok(())
    }

    /// States what differs from the default for a config or secret file with this content.
    pub(super) fn permit(&mut self, target: &str, wanted: Permissions, content: &[u8]) {
        let (default, mode) = (Permissions::default_for(content), wanted.mode & 0o777);
        let all = [
            ("mode", mode != default.mode, json!(format!("{mode:03o}"))),
            ("uid", wanted.uid != default.uid, json!(wanted.uid)),
            ("gid", wanted.gid != default.gid, json!(wanted.gid)),
        ];
        for (key, _, value) in all.into_iter().filter(|it| it.1) {
            self.service.task[FILE_PERMISSIONS][target][key] = value;
        }
    }

    pub(super) fn secrets(&mut self) -> Result<()> {
        for (target, grant @ Grant { source, .. }) in self.granted("secrets", "/run/secrets")? {
            let name = source.read("name", Node::text)?.unwrap_or(grant.name);
            if source.read("external", Node::switch)? == Some(true) {
                self.service.secrets.insert(name.to_owned());
                self.grant(&target, grant, None, &[])?;
            } else {
                let file = source.read("file", Node::text)?;
                let value = match file {
                    Some(path) => self.cx.bytes(path, &source.place)?,
                    None => self.variable_of(source)?.into(),
                };
                // A secret file is not executable by default, whatever it begins with.
                self.grant(&target, grant, file, &[])?;
                self.store_secret(name, value, source)?;
            }
            self.service.volumes.push(json!({"containerPath": target, "secret": name}));
        }
        Ok(())
    }

    pub(super) fn store_secret(&mut self, name: &str, value: Vec<u8>, at: &Node) -> Result<()> {
        // The name becomes part of a URL.
        if name.is_empty()
            || name.trim_matches('.') != name
            || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
        {
            return Err(at.expected("db_password"));
        }
        if !(1..=wire::secrets::MAX_BYTES).contains(&value.len()) {
            return Err(at.place.has(Problem::SecretSize));
        }
        self.cx.spend(value.len(), &at.place)?;
        if *self.cx.secrets.entry(name.to_owned()).or_insert_with(|| value.clone()) != value {
            return Err(at.place.has(Problem::Twice(name.to_owned())));
        }
        self.service.secrets.insert(name.to_owned());
        Ok(())
    }

    /// The items of `list`, by their paths in the container.
    fn granted(&self, list: &'static str, folder: &str) -> Result<BTreeMap<String, Grant<'a>>> {
        let grant = |item: &'a Node| {
            let name = item.detail("source")?.unwrap_or(item).text()?;
            let source = self
                .declared(list, name)?
                .ok_or_else(|| item.place.has(Problem::Unknown { name: name.to_owned(), list }))?;
            let target = item.detail("target")?.map_or(Ok(name), Node::text)?;
            let target = if target.starts_with('/') {
                target.to_owned()
            } else {
                format!("{folder}/{target}")
            };
            Ok((target, Grant { name, item, source }))
        };
        self.node.list(list)?.iter().map(grant).collect()
    }

    pub(super) fn declared(&self, list: &str, name: &str) -> Result<Option<&'a Node>> {
        self.root.at(list)?.map_or(Ok(None), |it| it.member(name))
    }

    pub(super) fn variable_of(&mut self, source: &Node) -> Result<String> {
        let name = source
            .read("environment", Node::text)?
            .ok_or_else(|| source.expected("file: ./path"))?;
        let lack = || {
            source
                .place
                .has(Problem::Required { variable: name.to_owned(), message: String::new() })
        };
        let included =
            source.at("environment")?.and_then(|it| self.cx.included_values.get(&it.place));
        included.cloned().or_else(|| self.cx.ask(name, &source.place)).ok_or_else(lack)
    }
}

fn overridden(own: Permissions, item: &Node) -> Result<Permissions> {
    Ok(Permissions {
        mode: item.detail("mode")?.map_or(Ok(own.mode), Node::mode)?,
        uid: item.detail("uid")?.map_or(Ok(own.uid), Node::owner)?,
        gid: item.detail("gid")?.map_or(Ok(own.gid), Node::owner)?,
    })
}
