//! The names that depend on who asks: those in zones, and the lasting names of instances.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use model::AppId;
use model::identity::app_of;

use super::{ALL_INSTANCES, Meaning, VIP_DOMAIN, bare, child, key, look_up, of_instance};
use crate::zones::group_of;
use crate::{Map, Member, NAME};

/// A container that asks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Asker {
    /// Its app.
    pub app: AppId,
    /// Its address.
    pub address: Ipv4Addr,
}

/// Like [`look_up`], with all that this container may know.
pub fn look_up_for(map: &Map, name: &str, asker: &Asker) -> Meaning {
    if name.ends_with(VIP_DOMAIN) || name.rsplit_once('.').is_some_and(|it| it.1 == NAME) {
        return look_up(map, name, None);
    }
    let (name, member) = (key(name), map.member(&asker.app));
    if let Some(all) = member.and_then(|it| in_zones(map, &name, asker, it)) {
        return Meaning::Found(all);
    }
    if let Some(all) = in_group(map, &name, asker) {
        return Meaning::Found(all);
    }
    match member {
        Some(it) if it.has_resolvers => Meaning::Declined,
        _ if !name.contains('.') => Meaning::Missing,
        Some(it) if map.is_shut_in(it) => Meaning::Declined,
        Some(_) | None => Meaning::Foreign,
    }
}

/// The name of the instance at an address, by which `asker` finds it again.
pub fn name_at(map: &Map, address: Ipv4Addr, asker: &Asker) -> Option<String> {
    let instance = map.tenant_of(address)?;
    let app = app_of(instance)?;
    let lasting = map.names().get(&app).and_then(|it| it.get(instance)?.first());
    let known = lasting.filter(|it| look_up_for(map, it, asker) == Meaning::Found(vec![address]));
    Some(known.cloned().unwrap_or_else(|| of_instance(&app, instance)))
}

fn in_zones(map: &Map, name: &str, asker: &Asker, own: &Member) -> Option<Vec<Ipv4Addr>> {
    let name = own.links.get(name).map_or(name, |it| it);
    let peers = || own.zones.keys().flat_map(|zone| peers_in(map, zone));
    let with_zone = || {
        own.zones.keys().find_map(|zone| {
            let name = name.strip_suffix(&key(zone))?.strip_suffix('.')?;
            among(map, name, asker, &Vec::from_iter(peers_in(map, zone)))
        })
    };
    let all_instances = || {
        let name = name.strip_prefix(ALL_INSTANCES)?.strip_prefix('.')?;
        let apps = BTreeSet::from_iter(peers().filter(|it| it.is_called(name)).map(|it| it.app));
        let all = apps.iter().flat_map(|it| map.endpoints_of(it)).filter_map(|(_, it)| it.address);
        (!apps.is_empty()).then(|| all.collect())
    };
    among(map, name, asker, &Vec::from_iter(peers())).or_else(with_zone).or_else(all_instances)
}

/// A member, as those in one of its zones see it.
struct Peer<'a> {
    app: &'a AppId,
    member: &'a Member,
    zone: &'a str,
}

impl Peer<'_> {
    fn is_called(&self, name: &str) -> bool {
        bare(self.app) == Some(name)
            || self.member.names.contains(name)
            || self.member.zones.get(self.zone).is_some_and(|it| it.aliases.contains(name))
    }
}

fn peers_in<'a>(map: &'a Map, zone: &'a str) -> impl Iterator<Item = Peer<'a>> {
    map.members_of(zone).map(move |(app, member)| Peer { app, member, zone })
}

/// The asker's own project comes first, so that no other on a shared zone can take a name away from it.
fn among(map: &Map, name: &str, asker: &Asker, peers: &[Peer<'_>]) -> Option<Vec<Ipv4Addr>> {
    let project = group_of(&asker.app);
    let (own, others): (Vec<_>, Vec<_>) = peers.iter().partition(|it| it.app.is_within(&project));
    [own, others].into_iter().find_map(|peers| {
        let called =
            BTreeSet::from_iter(peers.iter().filter(|it| it.is_called(name)).map(|it| it.app));
        // A program binds to its own name, and calls it before it is ready.
        if called.contains(&asker.app) {
            return Some(vec![asker.address]);
        }
        let is_ready = |app| map.endpoints_of(app).any(|(_, it)| it.weight > 0);
        let apps = called.into_iter().filter_map(|it| Some((map.address_of(it)?, is_ready(it))));
        best(apps).or_else(|| instances(map, name, asker, peers.iter().map(|it| it.app)))
    })
}

/// Where one of the two has no zones, the group takes their place.
fn in_group(map: &Map, name: &str, asker: &Asker) -> Option<Vec<Ipv4Addr>> {
    let group = group_of(&asker.app);
    let is_known = |app: &AppId| map.member(&asker.app).and(map.member(app)).is_none();
    let last = name.rsplit('.').next().and_then(|it| child(&group, it));
    if last.is_some_and(|it| is_known(&it))
        && let Meaning::Found(all) = look_up(map, name, Some(&group))
    {
        return Some(all);
    }
    // No segment sorts before this one.
    let below = map.names().range(child(&group, "0")?..).map(|(app, _)| app);
    let neighbours = below
        .take_while(|it| it.is_within(&group))
        .filter(|it| is_known(it) && group_of(it) == group);
    instances(map, name, asker, neighbours)
}

fn instances<'a>(
    map: &Map,
    name: &str,
    asker: &Asker,
    apps: impl Iterator<Item = &'a AppId>,
) -> Option<Vec<Ipv4Addr>> {
    let mut found = BTreeSet::new();
    for app in apps {
        for (id, names) in map.names().get(app).into_iter().flatten() {
            let endpoint = map.endpoint(app, id).filter(|_| names.iter().any(|it| it == name));
            found.extend(endpoint.and_then(|it| Some((it.address?, it.weight > 0))));
        }
    }
    if found.iter().any(|(address, _)| *address == asker.address) {
        return Some(vec![asker.address]);
    }
    best(found.into_iter())
}

/// The addresses that are ready, or else all of them.
fn best(all: impl Iterator<Item = (Ipv4Addr, bool)>) -> Option<Vec<Ipv4Addr>> {
    let (ready, others): (Vec<_>, Vec<_>) = all.partition(|(_, is_ready)| *is_ready);
    let chosen = [ready, others].into_iter().find(|it| !it.is_empty())?;
    Some(chosen.into_iter().map(|(address, _)| address).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Entry;
    use crate::fixtures::app;
    use crate::names::hosts;
    use crate::zones::tests::projects;

    fn map() -> Map {
        let mut map = projects().map;
        let names = vec!["s-db-1".to_owned(), "pg.example.org".to_owned()];
        map.set(Entry::Names(app("/s/db"), "s_db.instance-1".parse().unwrap(), names));
        let mut web = map.member(&app("/s/web")).unwrap().clone();
        web.names.insert("my-site".to_owned());
        web.links.insert("sql".to_owned(), "db".to_owned());
        map.set(Entry::Member(app("/s/web"), Some(web)));
        let own = Member { has_resolvers: true, ..map.member(&app("/b/web")).unwrap().clone() };
        map.set(Entry::Member(app("/b/web"), Some(own)));
        map
    }

    fn asker(id: &str) -> Asker {
        Asker { app: app(id), address: [10, 64, 9, 9].into() }
    }

    #[test]
    fn a_member_finds_what_is_in_its_zones() {
        let cases = [
            ("db", "/s/web", "Found([10.80.1.12])"),
            ("db.s_back", "/s/web", "Found([10.80.1.12])"),
            ("db.s_front", "/s/web", "Foreign"),
            ("tasks.db", "/s/web", "Found([10.64.2.12])"),
            ("sql", "/s/web", "Found([10.80.1.12])"),
            ("sql", "/s/cache", "Missing"),
            ("cache", "/s/proxy", "Missing"),
            ("tasks.cache", "/s/proxy", "Foreign"),
            ("web-in-back", "/s/db", "Found([10.80.1.11])"),
            ("web-in-back", "/s/proxy", "Missing"),
            ("My_Site", "/s/proxy", "Found([10.80.1.11])"),
            ("my-site", "/s/web", "Found([10.64.9.9])"),
            ("web", "/s/web", "Found([10.64.9.9])"),
            ("s-db-1", "/s/cache", "Found([10.64.2.12])"),
            ("pg.example.org", "/s/web", "Found([10.64.2.12])"),
            ("s-db-1", "/s/proxy", "Missing"),
            ("db", "/s/proxy", "Found([10.80.1.14])"),
            ("proxy", "/b/db", "Found([10.80.1.10])"),
            ("plain", "/s/web", "Found([10.80.1.16])"),
            ("db", "/s/plain", "Found([10.80.1.12])"),
            ("s-db-1", "/s/plain", "Found([10.64.2.12])"),
            ("s-db-1", "/plain", "Missing"),
            ("web.b.ekiden", "/s/db", "Found([10.80.1.15])"),
            ("example.org", "/s/web", "Foreign"),
            ("example.org", "/s/cache", "Declined"),
            ("example.org", "/b/web", "Declined"),
            ("db", "/b/web", "Found([10.80.1.14])"),
        ];
        for (name, from, wanted) in cases {
            let found = look_up_for(&map(), name, &asker(from));
            assert_eq!(format!("{found:?}"), wanted, "{name} from {from}");
        }
    }

    #[test]
    fn the_own_project_keeps_its_names_on_a_shared_zone() {
        let mut map = map();
        let mut other = map.member(&app("/b/db")).unwrap().clone();
        other.names.insert("web".to_owned());
        map.set(Entry::Member(app("/b/db"), Some(other)));
        let found = look_up_for(&map, "web", &asker("/s/proxy"));
        assert_eq!(found, Meaning::Found(vec![[10, 80, 1, 11].into()]));
    }

    #[test]
    fn an_address_has_a_name_that_leads_back_to_it() {
        let name = |from| name_at(&map(), [10, 64, 2, 12].into(), &asker(from)).unwrap();
        assert_eq!([name("/s/web"), name("/b/db")], ["s-db-1", "instance-1.db.s.ekiden"]);
    }

    #[test]
    fn no_hosts_file_has_a_member() {
        assert!(hosts(&map(), &app("/s/web")).is_empty());
        let plain = ["plain:10.80.1.16", "plain.s.ekiden:10.80.1.16"];
        assert_eq!(hosts(&map(), &app("/s/plain")), plain);
    }
}
