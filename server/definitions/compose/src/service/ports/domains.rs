//! `x-ekiden.domains`: the names under which balancers serve a service.

use serde_json::json;
use wire::domains::{Domain, Https, Name};
use wire::marathon::additions::DOMAINS;

use super::{Port, Reader};
use crate::Result;
use crate::node::Node;

const EXAMPLE: &str = "shop.example.com | {name: shop.example.com, port: 8080}";

impl Reader<'_, '_> {
    pub(super) fn domains(&mut self, mapped: &mut Vec<Port>) -> Result<()> {
        let mut all = Vec::new();
        for item in self.node.list("x-ekiden.domains")? {
            let name = if item.is_map() { item.at("name")? } else { Some(item) };
            let name = name.ok_or_else(|| item.expected(EXAMPLE))?;
            let mut domain = Domain::named(name.parsed(EXAMPLE, |it| Name::parse(it).ok())?);
            let index = self.web_port(item.detail("port")?, mapped)?;
            let index =
                index.ok_or_else(|| item.expected("{name: shop.example.com, port: 8080}"))?;
            domain.port = Some(mapped[index].inner.0);
            if let Some(https) = item.detail("https")? {
                domain.https = https.parsed("auto | own | none", Https::named)?;
            }
            let switch = |key| item.detail(key)?.map(Node::switch).transpose();
            domain.redirect = switch("redirect")?.unwrap_or(domain.redirect);
            domain.proxied = switch("proxied")?.unwrap_or(domain.proxied);
            all.push(domain);
        }
        if !all.is_empty() {
            self.service.own[DOMAINS] = json!(all);
        }
        Ok(())
    }
}
