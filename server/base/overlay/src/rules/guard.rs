//! The rules that close zones and groups to each other.
//!
//! A connection is judged at its source. That agent has chosen the address of the container, so a new container is never
//! refused for being unknown on another machine.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use model::AppId;

use super::CLOSED_PORT;
use crate::feed::hash;
use crate::refusals::SET;
use crate::zones::{Circle, Reach, Rest};
use crate::{Plan, Ranges, Service, Site};

/// What an agent needs while some app on it may not reach everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Guard {
    /// The apps behind all addresses that are known.
    pub(super) owners: BTreeMap<Ipv4Addr, AppId>,
    sets: BTreeMap<String, BTreeSet<Ipv4Addr>>,
    /// The rules for each of the agent's containers.
    pub(super) clients: BTreeMap<Ipv4Addr, Vec<String>>,
}

impl Guard {
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        let map = Some(&plan.map).filter(|it| it.has_borders())?;
        let addresses = addresses(plan);
        let mut circles = BTreeMap::<_, BTreeSet<_>>::new();
        for (app, own) in &addresses {
            for circle in map.circles_of(app) {
                circles.entry(circle).or_default().extend(own.iter().copied());
            }
        }
        // An instance is in the map before it has an address.
        let here = map
            .endpoints()
            .filter(|(.., it)| it.is_attached && map.subnet_of(&it.agent) == Some(plan.subnet));
        let here = BTreeSet::from_iter(here.map(|(app, ..)| app).chain(plan.tenants.values()));
        let limited = here.into_iter().map(|app| (app, map.reach_of(app)));
        let limited = BTreeMap::from_iter(limited.filter(|(_, it)| is_limited(it, &circles)));
        if limited.is_empty() {
            return None;
        }
        let mut guard = Self::default();
        for (address, app) in &plan.tenants {
            let rules = limited.get(app).map(|it| guard.rules(it, &circles, plan));
            guard.clients.insert(*address, rules.unwrap_or_default());
        }
        for (app, own) in addresses {
            guard.owners.extend(own.into_iter().map(|it| (it, app.clone())));
        }
        guard.sets.insert("known".to_owned(), guard.owners.keys().copied().collect());
        Some(guard)
    }

    fn rules(&mut self, reach: &Reach, circles: &Circles, plan: &Plan) -> Vec<String> {
        let open = reach.open.iter().map(|it| (it, "return"));
        let closed = reach.closed.iter().filter(|it| !reach.open.contains(it));
        let mut rules = Vec::new();
        for (circle, verdict) in open.chain(closed.map(|it| (it, "goto deny"))) {
            let Some(addresses) = circles.get(circle) else { continue };
            // Users choose the names of zones and groups.
            let set = format!("circle_{:016x}", hash(circle));
            rules.push(format!("ip daddr @{set} {verdict}"));
            self.sets.entry(set).or_insert_with(|| addresses.clone());
        }
        let (Ranges { containers, apps }, gateway) = (plan.map.ranges(), plan.subnet.gateway());
        match reach.rest {
            // A new container may be in a closed circle, which its address has yet to join. The client will try again.
            Rest::Everything => rules.push(format!(
                "ip daddr != @known ip daddr {containers} ip daddr != {gateway} drop"
            )),
            Rest::Outside => rules.extend([
                format!("ip daddr {{ {containers}, {apps} }} ip daddr != {gateway} goto deny"),
                // The bridge would pass multicasts and broadcasts to all neighbours.
                "ip daddr 224.0.0.0/3 drop".to_owned(),
            ]),
            Rest::Nothing => rules.push("goto deny".to_owned()),
        }
        rules
    }

    /// The commands that turn `before` into this. Both are in a table with the same frame.
    pub(super) fn script(&self, table: &str, before: &Self) -> String {
        let (mut script, none) = (String::new(), BTreeSet::new());
        for (set, wanted) in &self.sets {
            if !before.sets.contains_key(set) {
                script += &format!("add set {table} {set} {{ type ipv4_addr; }}\n");
            }
            let present = before.sets.get(set).unwrap_or(&none);
            for (verb, all) in [("delete", present - wanted), ("add", wanted - present)] {
                let all = Vec::from_iter(all.iter().map(Ipv4Addr::to_string));
                if !all.is_empty() {
                    script += &format!("{verb} element {table} {set} {{ {} }}\n", all.join(", "));
                }
            }
        }
        for client in before.clients.keys().filter(|it| !self.clients.contains_key(it)) {
            script += &format!("delete element {table} clients {{ {client} }}\n");
            script +=
                &format!("flush chain {table} from_{client}\ndelete chain {table} from_{client}\n");
        }
        for (client, rules) in &self.clients {
            script += &match before.clients.get(client) {
                Some(present) if present == rules => continue,
                Some(_) => format!("flush chain {table} from_{client}\n"),
                None => format!(
                    "add chain {table} from_{client}\nadd element {table} clients {{ {client} : goto from_{client} }}\n"
                ),
            };
            script.extend(rules.iter().map(|it| format!("add rule {table} from_{client} {it}\n")));
        }
        let unused = before.sets.keys().filter(|it| !self.sets.contains_key(*it));
        script.extend(unused.map(|set| format!("delete set {table} {set}\n")));
        script
    }
}

type Circles = BTreeMap<Circle, BTreeSet<Ipv4Addr>>;

fn is_limited(reach: &Reach, circles: &Circles) -> bool {
    let open = Vec::from_iter(reach.open.iter().filter_map(|it| circles.get(it)));
    let mut closed = reach.closed.iter().filter_map(|it| circles.get(it)).flatten();
    reach.rest != Rest::Everything || closed.any(|it| !open.iter().any(|all| all.contains(it)))
}

/// The addresses that lead to each app: its own, its named VIPs, and those of its containers.
fn addresses(plan: &Plan) -> BTreeMap<&AppId, BTreeSet<Ipv4Addr>> {
    let (map, mut all) = (&plan.map, BTreeMap::<_, BTreeSet<_>>::new());
    for (service, address) in map.services() {
        if let Service::App(app) = service {
            all.entry(app).or_default().insert(*address);
        }
    }
    for (app, _, endpoint) in map.endpoints() {
        let is_certain = |it: &Ipv4Addr| !plan.subnet.contains(*it) && map.tenant_of(*it).is_some();
        let vips = endpoint.forwards.iter().filter_map(|it| map.services().get(&it.vip.service()));
        let named = vips.copied().filter(|it| map.ranges().contains(*it));
        all.entry(app).or_default().extend(named.chain(endpoint.address.filter(is_certain)));
    }
    for (address, app) in &plan.tenants {
        all.entry(app).or_default().insert(*address);
    }
    all
}

/// The part that does not depend on the apps. Only the first packet of a flow meets `judge`, before it is translated.
pub(super) fn frame(plan: &Plan, site: &Site) -> String {
    let Ranges { containers, apps } = plan.map.ranges();
    let (gateway, bridge) = (plan.subnet.gateway(), &site.bridge);
    let [first, second, third] = plan.map.ranges().name_servers();
    format!(
        r#"map clients {{ type ipv4_addr : verdict; }}
set known {{ type ipv4_addr; }}
set {SET} {{ type ipv4_addr . ipv4_addr; flags dynamic, timeout; timeout 5m; size 65535; }}
chain deny {{
    # It may be a new container of which this agent has not heard yet. The client will try again.
    ip daddr {containers} ip daddr != {gateway} ip daddr != @known drop
    ip daddr @known update @{SET} {{ ip saddr . ip daddr counter }}
    ip daddr != {apps} ip daddr != @known update @{SET} {{ ip saddr . ip saddr counter }}
    # Kernels before 5.9 cannot reject here.
    meta l4proto tcp dnat ip to {gateway}:{CLOSED_PORT}
    drop
}}
chain judge {{
    ip daddr {{ {first}, {second}, {third} }} return
    ip saddr vmap @clients
    drop
}}
chain link_local {{
    type filter hook prerouting priority -300;
    iifname "{bridge}" meta nfproto ipv6 drop
}}
"#
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{app, endpoint, instance, plan};
    use crate::zones::tests::projects;
    use crate::{Entry, Member, Seat};

    /// What the kernel would do.
    fn admits(guard: &Guard, from: Ipv4Addr, to: Ipv4Addr) -> bool {
        let applies = |rule: &&String| match rule.split(' ').nth(2) {
            Some("{") => Ranges::default().contains(to),
            Some("!=") => {
                Ranges::default().containers.contains(to) && !guard.sets["known"].contains(&to)
            }
            Some(word) => word.strip_prefix('@').is_some_and(|it| guard.sets[it].contains(&to)),
            None => true,
        };
        guard.clients[&from].iter().find(applies).is_none_or(|it| it.ends_with("return"))
    }

    #[test]
    fn the_rules_admit_what_the_map_allows() {
        for is_isolated in [false, true] {
            let mut plan = projects();
            plan.map.set(Entry::Isolation(is_isolated));
            let guard = Guard::of(&plan).unwrap();
            for (from, client) in &plan.tenants {
                for (to, server) in &guard.owners {
                    let wanted = plan.map.may_reach(client, server);
                    assert_eq!(admits(&guard, *from, *to), wanted, "{client} to {server} at {to}");
                }
                let has_way_out = admits(&guard, *from, [192, 0, 2, 2].into());
                assert_eq!(has_way_out, *client != app("/s/cache"), "{client}");
            }
        }
    }

    #[test]
    fn a_new_container_of_a_closed_zone_is_not_reached_before_the_map_has_its_address() {
        let (proxy, new_db) = ([10, 64, 1, 10].into(), [10, 64, 2, 99].into());
        assert!(!admits(&Guard::of(&projects()).unwrap(), proxy, new_db));
    }

    #[test]
    fn a_project_with_one_zone_needs_no_rules_until_the_cluster_is_isolated() {
        let mut plan = plan();
        for id in ["/shop/db", "/shop/my-web"] {
            let zones = [("shop_default".to_owned(), Seat::default())].into();
            plan.map.set(Entry::Member(app(id), Some(Member { zones, ..Member::default() })));
        }
        assert_eq!(Guard::of(&plan), None);
        plan.map.set(Entry::Isolation(true));
        assert!(Guard::of(&plan).is_some());
    }

    #[test]
    fn a_new_instance_costs_one_element_in_each_of_its_sets() {
        let (mut plan, before) = (projects(), Guard::of(&projects()).unwrap());
        plan.map.set(instance("/s/db", 2, Some(endpoint(2, 99, 0))));
        let script = Guard::of(&plan).unwrap().script("t", &before);
        let is_element = |it: &str| it.starts_with("add element") && it.ends_with("{ 10.64.2.99 }");
        assert!(script.lines().count() == 3 && script.lines().all(is_element), "{script}");
    }
}
