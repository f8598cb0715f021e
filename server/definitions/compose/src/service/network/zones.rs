//! `networks`, `links` and the further names of a service, as `service.network`.

use std::collections::{BTreeMap, BTreeSet};

use model::PathId;
use run_spec::service::{Network, Zone};
use serde_json::json;
use wire::marathon::additions::SERVICE;

use crate::load::PROJECT_NAME;
use crate::node::Node;
use crate::service::{Reader, slug};
use crate::{Problem, Result};

/// The network of the services that name none.
const DEFAULT: &str = "default";

impl Reader<'_, '_> {
    pub(super) fn zones(&mut self, name: &str) -> Result<()> {
        let node = self.node;
        let mut names = names(node.at("container_name")?)?;
        let is_its_id = name.to_ascii_lowercase().replace('_', "-") == self.service.id;
        names.extend(as_name(name).filter(|_| !is_its_id));
        let network = Network { zones: self.joined()?, names, links: links(node)? };
        self.service.task[SERVICE]["network"] = json!(network);
        Ok(())
    }

    fn joined(&mut self) -> Result<BTreeMap<String, Zone>> {
        let (node, mut all) = (self.node, BTreeMap::<_, Zone>::new());
        if let Some(mode) = node.at("network_mode")?.filter(|it| it.text() != Ok("")) {
            let name = match mode.text()? {
                "bridge" | DEFAULT => format!("{}_bridge", self.zone_prefix()),
                _ => zone_name(mode)?,
            };
            return Ok([(name, Zone::default())].into());
        }
        for (key, seat) in node.members_at("networks")? {
            let (name, internal) = self.declared_zone(key, seat)?;
            let zone = all.entry(name).or_default();
            zone.internal |= internal;
            zone.aliases.extend(names(seat.list("aliases")?)?);
        }
        if all.is_empty() {
            let (name, internal) = self.declared_zone(DEFAULT, node)?;
            all.insert(name, Zone { internal, ..Zone::default() });
        }
        Ok(all)
    }

    /// The name that Docker would give a network of the file, and whether it is internal.
    fn declared_zone(&mut self, key: &str, user: &Node) -> Result<(String, bool)> {
        let own = format!("{}_{key}", self.zone_prefix());
        let found = self.root.at("networks")?.map(|it| it.member(key)).transpose()?.flatten();
        let Some(network) = found else {
            let unknown = Problem::Unknown { name: key.to_owned(), list: "networks" };
            return if key == DEFAULT { Ok((own, false)) } else { Err(user.place.has(unknown)) };
        };
        as_name(key).ok_or_else(|| network.expected("my-network"))?;
        let is_external = network.read("external", Node::switch)? == Some(true);
        // Every zone spans the cluster, and takes any container.
        network.at("attachable")?;
        if let Some(driver) = network.at("driver")?
            && !matches!(driver.text()?, "bridge" | "overlay" | "")
        {
            self.cx.warn(driver, Problem::OtherWay(crate::Way::Networks));
        }
        let name = match network.at("name")?.filter(|it| it.text() != Ok("")) {
            Some(name) => zone_name(name)?,
            None if is_external => key.to_owned(),
            None => own,
        };
        Ok((name, network.read("internal", Node::switch)? == Some(true) && !is_external))
    }

    /// What the names of the project's networks begin with: its name as Docker has it, after the groups that it lies in.
    fn zone_prefix(&self) -> String {
        let input = self.cx.input;
        let written = self.cx.variables.get(PROJECT_NAME).map_or("", |it| it).to_ascii_lowercase();
        let group =
            input.group.clone().or_else(|| PathId::resolve(&slug(&written), &input.parent).ok());
        let mut parts = Vec::from_iter(group.iter().flat_map(PathId::segments));
        if let Some(last) = parts.last_mut().filter(|it| written.replace('_', "-") == **it) {
            *last = &written;
        }
        parts.join("/")
    }
}

fn as_name(text: &str) -> Option<String> {
    let is_name = text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    (is_name && !text.is_empty()).then(|| text.to_owned())
}

fn zone_name(node: &Node) -> Result<String> {
    node.parsed("my-network", |text| {
        text.split('/').all(|it| as_name(it).is_some()).then(|| text.to_owned())
    })
}

fn names<'a>(all: impl IntoIterator<Item = &'a Node>) -> Result<BTreeSet<String>> {
    let given = all.into_iter().filter(|it| !matches!(it.text(), Ok("" | "localhost")));
    given.map(|it| it.parsed("my-name", as_name)).collect()
}

/// By their aliases. A link without one needs nothing, since its target has that name anyway.
fn links(service: &Node) -> Result<BTreeMap<String, String>> {
    let mut all = BTreeMap::new();
    for link in service.list("links")?.iter().chain(service.list("external_links")?) {
        if let Some((name, alias)) = link.text()?.split_once(':') {
            let pair = as_name(alias).zip(as_name(name));
            all.extend([pair.ok_or_else(|| link.expected("db:my-name"))?]);
        }
    }
    Ok(all)
}
