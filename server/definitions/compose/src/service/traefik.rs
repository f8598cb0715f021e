//! Traefik's labels of a router, which do nothing where no Traefik runs.

use std::collections::BTreeSet;

use wire::domains::Name;

use super::Reader;
use crate::node::Node;
use crate::{Problem, Result};

impl Reader<'_, '_> {
    /// Gives the lines of `x-ekiden` that take their place.
    pub(super) fn hint_at_domains(&mut self) -> Result<()> {
        let labels =
            [self.node.members_at("labels")?, self.node.members_at("deploy.labels")?].concat();
        let values = |start: &'static str, end: &'static str| {
            let own =
                labels.iter().filter(move |it| it.0.starts_with(start) && it.0.ends_with(end));
            own.filter_map(|(_, node)| Some((*node, node.text().ok()?)))
        };
        let Some((first, _)) = values("traefik.http.routers.", ".rule").next() else {
            return Ok(());
        };
        let names = BTreeSet::from_iter(
            values("traefik.http.routers.", ".rule").flat_map(|it| names(it.1)),
        );
        let is_off = values("traefik.enable", "").any(|it| it.1 == "false");
        if names.is_empty() || is_off || self.has_host()? || self.finds_traefik()? {
            return Ok(());
        }
        let port = values("traefik.http.services.", ".server.port")
            .find_map(|it| it.1.parse::<u16>().ok());
        let lines = format!(
            "x-ekiden: {{domains: [{}], port: {}}}",
            Vec::from_iter(names).join(", "),
            port.unwrap_or(80)
        );
        let has_middlewares = values("traefik.http.routers.", ".middlewares").next().is_some();
        self.cx.warn(first, Problem::NoTraefik { lines, has_middlewares });
        Ok(())
    }

    fn finds_traefik(&self) -> Result<bool> {
        let is_traefik = |it: &Node| {
            it.read("image", Node::text).is_ok_and(|it| it.is_some_and(crate::is_traefik))
        };
        Ok(self.cx.input.has_traefik
            || self.root.members_at("services")?.iter().any(|it| is_traefik(it.1)))
    }
}

/// The domains of a rule such as ``Host(`a.test`) && PathPrefix(`/api`) || Host(`b.test`)``.
fn names(rule: &str) -> Vec<String> {
    let arguments = |text: &str, matcher: &str| {
        let lists = text.split(matcher).skip(1).filter_map(|it| it.split(')').next());
        Vec::from_iter(
            lists
                .flat_map(|it| it.split(','))
                .map(|it| it.trim_matches([' ', '`', '"']).to_owned()),
        )
    };
    // In `(Host(…) || Host(…)) && PathPrefix(…)`, the path is that of both.
    let choices = if rule.trim_start().starts_with('(') && !rule.contains(") || (") {
        vec![rule]
    } else {
        rule.split("||").collect()
    };
    let all = choices.into_iter().flat_map(|choice| {
        let path = arguments(choice, "PathPrefix(")
            .into_iter()
            .next()
            .filter(|_| !choice.contains('!'))
            .unwrap_or_default();
        arguments(choice, "Host(").into_iter().filter_map(move |host| {
            Name::parse(&format!("{host}{}", path.trim_end_matches('/'))).ok()
        })
    });
    all.map(|it| it.to_string()).collect()
}
