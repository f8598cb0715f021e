//! `configs` and `secrets`.

use std::collections::BTreeMap;

use serde_json::json;

use super::Reader;
use crate::node::Node;
use crate::{Problem, Result};

impl<'a> Reader<'a, '_> {
    pub(super) fn configs(&mut self) -> Result<()> {
        for (target, (_, source)) in self.granted("configs", "")? {
            let text = if let Some(path) = source.read("file", Node::text)? {
                self.cx.text(path, &source.place)?
            } else if let Some(content) = source.read("content", Node::text)? {
                content.to_owned()
            } else {
                self.variable_of(source)?
            };
            self.cx.spend(text.len(), &source.place)?;
            self.service.task["configFiles"][target] = text.into();
        }
        Ok(())
    }

    pub(super) fn secrets(&mut self) -> Result<()> {
        for (target, (key, source)) in self.granted("secrets", "/run/secrets")? {
            let name = source.read("name", Node::text)?.unwrap_or(key);
            if source.read("external", Node::switch)? == Some(true) {
                self.service.secrets.insert(name.to_owned());
            } else {
                let value = match source.read("file", Node::text)? {
                    Some(path) => self.cx.bytes(path, &source.place)?,
                    None => self.variable_of(source)?.into(),
                };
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

    /// The name and the declaration of each item of `list`, by its path in the container.
    fn granted(
        &self,
        list: &'static str,
        folder: &str,
    ) -> Result<BTreeMap<String, (&'a str, &'a Node)>> {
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
            Ok((target, (name, source)))
        };
        self.node.list(list)?.iter().map(grant).collect()
    }

    pub(super) fn declared(&self, list: &str, name: &str) -> Result<Option<&'a Node>> {
        self.root.at(list)?.map_or(Ok(None), |it| it.member(name))
    }

    fn variable_of(&mut self, source: &Node) -> Result<String> {
        let name = source
            .read("environment", Node::text)?
            .ok_or_else(|| source.expected("file: ./path"))?;
        let lack = || {
            source
                .place
                .has(Problem::Required { variable: name.to_owned(), message: String::new() })
        };
        self.cx.ask(name, &source.place).ok_or_else(lack)
    }
}
