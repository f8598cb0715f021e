//! `environment` and `env_file`.

use std::collections::BTreeMap;

use serde_json::json;

use super::{Reader, slug};
use crate::node::Node;
use crate::{Problem, Result, dotenv};

impl Reader<'_, '_> {
    pub(super) fn environment(&mut self) -> Result<()> {
        let (mut from_files, mut own) = (BTreeMap::new(), BTreeMap::new());
        for (name, node) in self.node.members_at("environment")? {
            // A password that was typed must not get into a plain variable.
            if !node.is_null() && !node.is_secret {
                own.insert(name.to_owned(), node.text()?.to_owned());
            }
        }
        for item in self.node.list("env_file")? {
            let path = item.detail("path")?.unwrap_or(item).text()?;
            let is_raw = item
                .detail("format")?
                .map_or(Ok(false), |it| it.parsed("raw", |it| (it == "raw").then_some(true)))?;
            if item.detail("required")?.map_or(Ok(true), Node::switch)?
                || self.cx.file(path, &item.place)?.is_some()
            {
                dotenv::read_beside(&own, (path, is_raw), &item.place, &mut from_files, self.cx)?;
            }
        }
        let environment = self.node.at("environment")?;
        from_files.retain(|name, _| environment.is_none_or(|it| !it.has(name)));
        for (name, value) in from_files {
            self.service.task["env"][name] = value.into();
        }
        for (name, node) in self.node.members_at("environment")? {
            let (value, is_secret) = if node.is_null() {
                (self.cx.ask(name, &node.place), self.cx.is_typed_password(name))
            } else {
                (Some(node.text()?.to_owned()), node.is_secret)
            };
            let Some(value) = value else {
                // A name alone takes the image's own value away too.
                self.parameter("env", name);
                continue;
            };
            if !is_secret
                && self
                    .cx
                    .input
                    .deployed
                    .get(&self.service.id)
                    .is_some_and(|it| it["env"][name].is_object())
            {
                self.cx.warn(node, Problem::NotSecret(name.to_owned()));
            }
            self.cx.spend(value.len(), &node.place)?;
            self.service.task["env"][name] = if is_secret {
                // A value that only contains the password, such as a URL, is a secret of its own.
                let typed = self
                    .cx
                    .input
                    .answers
                    .iter()
                    .find(|(name, it)| **it == value && self.cx.is_typed_password(name));
                let secret = typed
                    .map_or_else(|| format!("{}.{}", self.service.id, slug(name)), |it| slug(it.0));
                self.store_secret(&secret, value.into(), node)?;
                json!({"secret": secret})
            } else {
                value.into()
            };
        }
        Ok(())
    }
}
