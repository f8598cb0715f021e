//! `service.network`: whom an app reaches, and by which names it is reached.

use std::collections::{BTreeMap, BTreeSet};

use model::PathId;
use overlay::names::key;
use overlay::{Member, Seat};
use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// Every agent on the network gets them all.
const MAX_ZONES: usize = 64;
const MAX_NAMES: usize = 256;
/// That of a DNS name.
const MAX_LENGTH: usize = 253;

/// The member `network`. Changing it replaces no instance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Network {
    /// What Docker calls networks, by their names. A name means the same zone in the whole cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub zones: BTreeMap<String, Zone>,
    /// What it is called in all of them, besides the last part of its id.
    #[serde(skip_serializing_if = "is_default")]
    pub names: BTreeSet<String>,
    /// Names that only it uses, and those that they stand for.
    #[serde(skip_serializing_if = "is_default")]
    pub links: BTreeMap<String, String>,
}

/// An app's place in one zone.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Zone {
    /// What it is called only there.
    #[serde(skip_serializing_if = "is_default")]
    pub aliases: BTreeSet<String>,
    /// Whether the zone has no way out.
    #[serde(skip_serializing_if = "is_default")]
    pub internal: bool,
}

impl Zone {
    /// The groups that a zone is named after: `/shop` for `shop_default`, and `/my` and `/my-shop` for `my_shop_back`.
    pub fn namesakes(name: &str) -> impl Iterator<Item = PathId> {
        name.match_indices('_').filter_map(|(at, _)| PathId::parse(&key(&name[..at])).ok())
    }
}

impl Network {
    /// Its names and its aliases in any zone.
    pub fn all_names(&self) -> BTreeSet<&str> {
        let aliases = self.zones.values().flat_map(|it| &it.aliases);
        self.names.iter().chain(aliases).map(String::as_str).collect()
    }

    /// The same zones and links, for a container that must not get the connections of this app.
    #[must_use]
    pub fn without_names(&self) -> Self {
        let zone = |it: &Zone| Zone { internal: it.internal, ..Zone::default() };
        let zones = self.zones.iter().map(|(name, it)| (name.clone(), zone(it))).collect();
        Self { zones, names: BTreeSet::new(), links: self.links.clone() }
    }

    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        if is_default(self) {
            return;
        }
        let path = |member: &str| format!("/service/network/{member}");
        errors.forbid(!spec.is_attached(), "/service/network", "needs the network ekiden");
        let count = self.zones.len();
        let error = format!("must have from 1 to {MAX_ZONES} zones, got {count}");
        errors.forbid(!(1..=MAX_ZONES).contains(&count), path("zones"), error);
        let aliases = self.zones.values().flat_map(|it| &it.aliases);
        let names = Vec::from_iter(aliases.chain(&self.names).chain(self.links.keys()));
        let error = format!("can have at most {MAX_NAMES} names and links, got {}", names.len());
        errors.forbid(names.len() > MAX_NAMES, "/service/network", error);
        let wrong = |name: &str, signs: &str| {
            let is_valid = (1..=MAX_LENGTH).contains(&name.len())
                && name.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it));
            (!is_valid).then(|| {
                format!("a name has 1 to {MAX_LENGTH} letters, digits or any of {signs}, got '{name:.80}'")
            })
        };
        if let Some(error) = self.zones.keys().find_map(|it| wrong(it, "_-./")) {
            errors.add(path("zones"), error);
        }
        let mut names = names.into_iter().chain(self.links.values());
        if let Some(error) = names.find_map(|it| wrong(it, "_-.")) {
            errors.add("/service/network", error);
        }
    }
}

impl RunSpec {
    /// What the map of the cluster's network has of `service.network`.
    pub fn membership(&self) -> Option<Member> {
        let Network { zones, names, links } = self.zoned()?;
        let keys = |all: &BTreeSet<String>| all.iter().map(|it| key(it)).collect();
        let seat = |it: &Zone| Seat { aliases: keys(&it.aliases), is_internal: it.internal };
        let mut parameters = self.workload().image().into_iter().flat_map(|it| &it.parameters);
        Some(Member {
            zones: zones.iter().map(|(name, it)| (name.clone(), seat(it))).collect(),
            names: keys(names),
            links: links.iter().map(|(alias, name)| (key(alias), key(name))).collect(),
            has_resolvers: parameters.any(|it| it.key == "dns"),
        })
    }

    /// `service.network`, if it has any zone.
    pub fn zoned(&self) -> Option<&Network> {
        self.service().map(|it| &it.network).filter(|it| !it.zones.is_empty())
    }

    /// The same with the zones and names of `other`, which agents apply to running containers. A container that starts
    /// without any zone looks names up in another way, so the first zone and the last one do count.
    pub(crate) fn with_zones_of(mut self, other: &Self) -> Self {
        if let Some(network) = self.zoned().and(other.zoned())
            && let Some(service) = &mut self.service
        {
            service.network = network.clone();
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::InvalidDefinition;

    fn parse(network: &Value) -> Result<RunSpec, InvalidDefinition> {
        let service = json!({"dockerDefaults": true, "network": network});
        let app =
            json!({"id": "/a", "cmd": "a", "networks": [{"name": "ekiden"}], "service": service});
        RunSpec::parse(from_value(app).unwrap())
    }

    #[test]
    fn other_zones_and_names_replace_no_instance_but_the_first_zone_does() {
        let [none, one, other] = [
            json!({}),
            json!({"zones": {"a": {}}}),
            json!({"zones": {"b": {"aliases": ["c"]}}, "names": ["d"], "links": {"e": "f"}}),
        ]
        .map(|it| parse(&it).unwrap());
        assert!(one != other && !other.is_upgrade_from(&one));
        assert!(one.is_upgrade_from(&none) && none.is_upgrade_from(&one));
    }

    #[test]
    fn what_cannot_be_served_is_refused() {
        let many = Vec::from_iter((0..=MAX_NAMES).map(|it| format!("n{it}")));
        for (network, words) in [
            (json!({"names": ["a"]}), "from 1 to 64 zones"),
            (json!({"zones": {"a b": {}}}), "got 'a b'"),
            (json!({"zones": {"a": {"aliases": ["b/c"]}}}), "got 'b/c'"),
            (json!({"zones": {"a": {}}, "links": {"b": ""}}), "got ''"),
            (json!({"zones": {"a": {}}, "names": many}), "at most 256"),
        ] {
            let error = format!("{:?}", parse(&network).unwrap_err());
            assert!(error.contains(words), "{error}");
        }
    }
}
