//! The names of apps, instances and VIPs.

pub mod hosts_file;
mod members;

use std::net::Ipv4Addr;

use model::{AppId, InstanceId, PathId};

pub use self::members::{Asker, look_up_for, name_at};
use crate::{Map, NAME, Service};

/// Compat: DC/OS names the VIPs of its Marathon so.
const VIP_DOMAIN: &str = ".marathon.l4lb.thisdcos.directory";
/// Before the name of an app, this label stands for all of its instances, as in Swarm.
const ALL_INSTANCES: &str = "tasks";
/// How many apps get into a container's `/etc/hosts`, which every lookup reads.
const MAX_HOSTS: usize = 256;

/// What a name stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Meaning {
    /// These addresses.
    Found(Vec<Ipv4Addr>),
    /// Nothing.
    Missing,
    /// That depends on the asker's group, which is not known.
    Unclear,
    /// It is for other name servers to say.
    Foreign,
    /// It is not ours, and must not be passed on: the asker has servers of its own, or no way out.
    Declined,
}

/// A name as it is compared. Ids have no underscores, but the names in people's settings do.
pub fn key(name: &str) -> String {
    name.to_ascii_lowercase().replace('_', "-")
}

impl Service {
    /// What clients call it, such as `db.shop.ekiden`.
    pub fn name(&self) -> String {
        match self {
            Self::App(app) => format!("{}.{NAME}", app.hostname()),
            Self::Vip(name) => format!("{name}{VIP_DOMAIN}"),
            Self::Fixed(socket) => socket.ip().to_string(),
        }
    }
}

/// The full name of an instance.
pub fn of_instance(app: &AppId, instance: &InstanceId) -> String {
    let label = instance.as_str().rsplit('.').next().unwrap_or_default();
    format!("{label}.{}.{NAME}", app.hostname())
}

/// What an app is called within its group. An id with a dot has no such name, as it could hide one of the internet.
pub fn bare(app: &AppId) -> Option<&str> {
    app.name().filter(|name| !name.contains('.'))
}

/// Looks up a name in lower case and without a final dot, for somebody in `group`.
pub fn look_up(map: &Map, name: &str, group: Option<&PathId>) -> Meaning {
    let found = |all: Option<Vec<Ipv4Addr>>| all.map_or(Meaning::Missing, Meaning::Found);
    if let Some(vip) = name.strip_suffix(VIP_DOMAIN) {
        return found(map.services().get(&Service::Vip(vip.to_owned())).map(|it| vec![*it]));
    }
    let name = key(name);
    if let Some((path, NAME)) = name.rsplit_once('.') {
        return found(addresses(map, path, |name| by_hostname(map, &PathId::root(), name)));
    }
    let neighbour = |name: &str| child(group?, name).filter(|it| bare(it).is_some());
    match (addresses(map, &name, neighbour), group) {
        (Some(all), _) => Meaning::Found(all),
        (None, _) if name.contains('.') => Meaning::Foreign,
        (None, Some(_)) => Meaning::Missing,
        (None, None) => Meaning::Unclear,
    }
}

fn addresses(map: &Map, name: &str, find: impl Fn(&str) -> Option<AppId>) -> Option<Vec<Ipv4Addr>> {
    if let Some(address) = find(name).and_then(|app| map.address_of(&app)) {
        return Some(vec![address]);
    }
    let (label, rest) = name.split_once('.')?;
    let app = find(rest).filter(|app| map.address_of(app).is_some())?;
    if label == ALL_INSTANCES {
        return Some(map.endpoints_of(&app).filter_map(|(_, it)| it.address).collect());
    }
    let instance = InstanceId::named(&format!("{}.{label}", app.safe_path()))?;
    map.endpoint(&app, &instance).map(|it| Vec::from_iter(it.address))
}

/// A dot may separate two segments or be part of one. `/shop/db` wins over `/db.shop`.
fn by_hostname(map: &Map, group: &PathId, name: &str) -> Option<AppId> {
    let deeper = name.rmatch_indices('.').find_map(|(at, _)| {
        let inner = child(group, &name[at + 1..])?;
        within(map, &inner).next()?;
        by_hostname(map, &inner, &name[..at])
    });
    deeper.or_else(|| child(group, name).filter(|app| map.address_of(app).is_some()))
}

fn child(group: &PathId, name: &str) -> Option<PathId> {
    PathId::resolve(name, group).ok()
}

/// The apps below `group`, with their addresses.
fn within<'a>(map: &'a Map, group: &'a PathId) -> impl Iterator<Item = (&'a AppId, Ipv4Addr)> {
    // No segment sorts before this one.
    let first = child(group, "0").map(Service::App);
    let from = first.into_iter().flat_map(|first| map.services().range(first..));
    from.map_while(|(service, address)| match service {
        Service::App(app) if app.is_within(group) => Some((app, *address)),
        Service::App(_) | Service::Vip(_) | Service::Fixed(_) => None,
    })
}

/// Resolves a line `name:app` for the `/etc/hosts` of an instance of `own`. Its own app stands for its own `address`,
/// to which it can bind, and which it reaches before it is ready. `None` if there is no such app in its group.
pub fn aliased(map: &Map, line: &str, (own, address): (&AppId, Ipv4Addr)) -> Option<String> {
    let (name, target) = line.split_once(':')?;
    if target.contains(['.', ':']) || target == "host-gateway" {
        return Some(line.to_owned());
    }
    let app = child(&own.parent()?, target)?;
    Some(format!("{name}:{}", if app == *own { address } else { map.address_of(&app)? }))
}

/// The lines for the `/etc/hosts` of an app's container, as `name:address`. They work while no agent answers.
///
/// Members neither get a line nor have one, since these never change. They have [`hosts_file`].
pub fn hosts(map: &Map, app: &AppId) -> Vec<String> {
    let group = app.parent().unwrap_or_else(PathId::root);
    let neighbours = within(map, &group).filter(|(it, _)| {
        it.parent().as_ref() == Some(&group) && map.member(it).or(map.member(app)).is_none()
    });
    let lines = neighbours.filter_map(|(it, address)| {
        let names =
            [bare(it).filter(|it| *it != "localhost")?.to_owned(), Service::App(it.clone()).name()];
        Some(names.map(|name| format!("{name}:{address}")))
    });
    lines.take(MAX_HOSTS).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{app, plan};

    #[test]
    fn bare_names_mean_the_askers_group_and_full_names_the_same_everywhere() {
        let cases = [
            ("db", "/shop", "Found([10.80.0.10])"),
            ("db", "/blog", "Found([10.80.0.12])"),
            ("db", "/shop/inner", "Missing"),
            ("db", "", "Unclear"),
            ("my_web", "/shop", "Found([10.80.0.11])"),
            ("db.shop.ekiden", "", "Found([10.80.0.10])"),
            ("example.org.shop.ekiden", "/blog", "Found([10.80.0.14])"),
            ("tasks.db", "/shop", "Found([10.64.1.2, 10.64.2.2, 10.64.2.3])"),
            ("tasks.db.blog.ekiden", "/shop", "Found([])"),
            ("instance-3.db.shop.ekiden", "/blog", "Found([10.64.2.3])"),
            ("instance-4.db.shop.ekiden", "/blog", "Missing"),
            ("sql.marathon.l4lb.thisdcos.directory", "", "Found([10.80.0.20])"),
            ("db.marathon.l4lb.thisdcos.directory", "/shop", "Missing"),
            ("?.ekiden", "/", "Missing"),
            ("example.org", "/shop", "Foreign"),
            ("www.db", "/shop", "Foreign"),
            ("db.shop", "/", "Foreign"),
        ];
        for (name, group, wanted) in cases {
            let found = look_up(&plan().map, name, PathId::parse(group).ok().as_ref());
            assert_eq!(format!("{found:?}"), wanted, "{name} in {group}");
        }
    }

    #[test]
    fn the_hosts_file_has_only_the_own_group() {
        assert_eq!(
            hosts(&plan().map, &app("/blog/web")),
            ["db:10.80.0.12", "db.blog.ekiden:10.80.0.12"]
        );
        assert!(hosts(&plan().map, &app("/web")).is_empty());
    }
}
