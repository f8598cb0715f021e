//! The agent's table of nftables, which leads virtual addresses to ready instances.
//!
//! Only the first packet of a flow meets these rules, so changing them leaves open connections alone.

mod frame;
mod guard;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};

use model::AppId;

use self::guard::Guard;
use crate::{Endpoint, Map, NAME_SERVER_PORT, Plan, Service, Site, Transport};

/// IANA has assigned it to nothing.
const CLOSED_PORT: u16 = 4;

/// What clients address: one port, or all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Front(Ipv4Addr, Option<(Transport, u16)>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Backend {
    address: Ipv4Addr,
    /// `None` keeps the one that the client has asked for.
    port: Option<u16>,
    weight: u16,
}

/// The content of the table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rules {
    table: String,
    frame: String,
    /// Who may send into the tunnel.
    agents: BTreeSet<IpAddr>,
    fronts: BTreeMap<Front, Vec<Backend>>,
    guard: Option<Guard>,
}

impl Rules {
    /// Those of an agent. `sees_bridge` says whether they also get the packets between neighbours on its bridge.
    pub fn of(plan: &Plan, site: &Site, sees_bridge: bool) -> Self {
        let (table, guard) = (format!("inet {}", site.name), Guard::of(plan));
        let frame = frame::of(plan, site, sees_bridge, guard.is_some());
        let agents = plan.peers().into_values().filter(|_| site.tunnel.is_some()).collect();
        let mut rules = Self { table, frame, agents, fronts: BTreeMap::new(), guard };
        for (app, _, endpoint) in plan.map.endpoints() {
            if let Some((front, address)) = plan.map.address_of(app).zip(endpoint.address) {
                rules.add(
                    Front(front, None),
                    Backend { address, port: None, weight: endpoint.weight },
                );
            }
            rules.add_vips(&plan.map, endpoint);
        }
        rules.add_name_servers(plan);
        rules.close_idle_vips(plan);
        rules
    }

    fn add(&mut self, front: Front, backend: Backend) {
        if backend.weight > 0 {
            self.fronts.entry(front).or_default().push(backend);
        }
    }

    /// The frame refuses what is left of the apps' range, but these would take the default route.
    fn close_idle_vips(&mut self, plan: &Plan) {
        let closed = Backend { address: plan.subnet.gateway(), port: Some(CLOSED_PORT), weight: 1 };
        for service in plan.map.services().keys() {
            let Service::Fixed(vip) = service else { continue };
            for by in [Transport::Tcp, Transport::Udp] {
                self.fronts
                    .entry(Front(*vip.ip(), Some((by, vip.port()))))
                    .or_insert_with(|| vec![closed]);
            }
        }
    }

    fn add_vips(&mut self, map: &Map, endpoint: &Endpoint) {
        for forward in &endpoint.forwards {
            let front = map.services().get(&forward.vip.service()).copied();
            let address = match map.machines().get(&endpoint.agent).map(|it| it.address) {
                Some(IpAddr::V4(machine)) if !endpoint.is_attached => Some(machine),
                Some(_) | None => endpoint.address,
            };
            if let Some((front, address)) = front.zip(address) {
                let backend =
                    Backend { address, port: Some(forward.port), weight: endpoint.weight };
                self.add(Front(front, Some((forward.transport, forward.vip.port))), backend);
            }
        }
    }

    /// The spares are the next agents in a ring, so that each stands in for only two others. A small ring repeats,
    /// because the engine passes on an error only if the last server answers.
    fn add_name_servers(&mut self, plan: &Plan) {
        let spares = plan.spares();
        let others = spares.range(plan.subnet..).chain(spares.range(..plan.subnet)).copied();
        let ring = [plan.subnet].into_iter().chain(others).cycle();
        for (front, subnet) in plan.map.ranges().name_servers().into_iter().zip(ring) {
            let backend =
                Backend { address: subnet.gateway(), port: Some(NAME_SERVER_PORT), weight: 1 };
            self.add(Front(front, Some((Transport::Udp, 53))), backend);
            self.add(Front(front, Some((Transport::Tcp, 53))), backend);
        }
    }

    /// The input for `nft -f`, which is one transaction. `present` is what the kernel has, if that is known.
    pub fn script(&self, present: Option<&Self>) -> String {
        let (table, none) = (&self.table, BTreeMap::new());
        let present = present.filter(|it| it.frame == self.frame);
        let (mut script, before) = match present {
            Some(present) => (String::new(), &present.fronts),
            // Adding the table first keeps the deletion from failing.
            None => (
                format!(
                    "add table {table}\ndelete table {table}\ntable {table} {{{}}}\n",
                    self.frame
                ),
                &none,
            ),
        };
        for agent in &self.agents ^ present.map_or(&BTreeSet::new(), |it| &it.agents) {
            let verb = if self.agents.contains(&agent) { "add" } else { "delete" };
            script += &format!("{verb} element {table} agents {{ {agent} }}\n");
        }
        for front in before.keys().filter(|it| !self.fronts.contains_key(it)) {
            let (map, key, chain) = front.names();
            script += &format!("delete element {table} {map} {{ {key} }}\n");
            script += &format!("flush chain {table} {chain}\ndelete chain {table} {chain}\n");
        }
        for (front, backends) in
            self.fronts.iter().filter(|(front, it)| before.get(front) != Some(it))
        {
            let (map, key, chain) = front.names();
            script += &if before.contains_key(front) {
                format!("flush chain {table} {chain}\n")
            } else {
                format!(
                    "add chain {table} {chain}\nadd element {table} {map} {{ {key} : goto {chain} }}\n"
                )
            };
            script.extend(
                front.choices(backends).map(|it| format!("add rule {table} {chain} {it}\n")),
            );
        }
        if let Some(guard) = &self.guard {
            let before = present.and_then(|it| it.guard.as_ref());
            script += &guard.script(table, before.unwrap_or(&Guard::default()));
        }
        script
    }

    /// Whether some app on the agent may not reach everything.
    pub fn are_guarded(&self) -> bool {
        self.guard.is_some()
    }

    /// Whether [`Self::script`] keeps the table of `present`, and so its counters.
    pub fn continue_from(&self, present: &Self) -> bool {
        self.frame == present.frame
    }

    /// Whether `present` knows a container of the agent that these do not.
    pub fn forget_any_of(&self, present: &Self) -> bool {
        let mut known = present.guard.iter().flat_map(|it| it.clients.keys());
        known.any(|it| self.owner_of(*it) != present.owner_of(*it))
    }

    pub(crate) fn owner_of(&self, address: Ipv4Addr) -> Option<&AppId> {
        self.guard.as_ref()?.owners.get(&address)
    }

    /// Whether a VIP leads to a host port of `ekiden local`.
    pub fn needs_loopback(&self) -> bool {
        self.fronts.values().flatten().any(|it| it.address.is_loopback())
    }

    /// Whether they lead every flow where `before` does, so that none has become stale.
    pub fn lead_as(&self, before: &Self) -> bool {
        (&self.frame, &self.fronts) == (&before.frame, &before.fronts)
    }

    /// Whether `before` leads to an instance that these do not.
    pub fn withdraw_any_of(&self, before: &Self) -> bool {
        before.fronts.iter().any(|(front, old)| {
            let new = self.fronts.get(front).map_or(&[][..], Vec::as_slice);
            old != new && old.iter().any(|old| new.iter().all(|it| it.address != old.address))
        })
    }

    /// The flows that lead to an instance which is no longer ready, each as its front and its backend. `listing` is the
    /// output of `conntrack -L` for one transport.
    pub fn stale_flows(
        &self,
        by: Transport,
        before: Option<&Self>,
        plan: &Plan,
        listing: &str,
    ) -> BTreeSet<[SocketAddrV4; 2]> {
        let stale = listing.lines().filter_map(flow).filter(|[client, to, backend]| {
            let fronts = [Some((by, to.port())), None].map(|it| Front(*to.ip(), it));
            let is_ours = plan.map.ranges().apps.contains(*to.ip())
                || before.into_iter().chain([self]).any(|it| it.fronts.contains_key(&fronts[0]));
            let mut ready = fronts.iter().filter_map(|it| self.fronts.get(it)).flatten();
            is_ours
                && plan.subnet.contains(*client.ip())
                && !ready.any(|it| {
                    SocketAddrV4::new(it.address, it.port.unwrap_or(to.port())) == *backend
                })
        });
        stale.map(|[_, to, backend]| [to, backend]).collect()
    }
}

/// Who sends, where to, and who answers. A line has each field twice, the second time for the answers.
fn flow(line: &str) -> Option<[SocketAddrV4; 3]> {
    let field = |name: &str, nth| line.split(' ').filter_map(|it| it.strip_prefix(name)).nth(nth);
    let socket = |address, port, nth| {
        Some(SocketAddrV4::new(field(address, nth)?.parse().ok()?, field(port, nth)?.parse().ok()?))
    };
    Some([socket("src=", "sport=", 0)?, socket("dst=", "dport=", 0)?, socket("src=", "sport=", 1)?])
}

impl Transport {
    /// `tcp` or `udp`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
        }
    }
}

impl Front {
    /// Its map, its key there, and its chain.
    fn names(self) -> (&'static str, String, String) {
        let (map, key) = match self {
            Self(address, None) => ("apps", address.to_string()),
            Self(address, Some((by, port))) => {
                ("ports", format!("{address} . {} . {port}", by.name()))
            }
        };
        let chain = format!("to_{}", key.replace(" . ", "_"));
        (map, key, chain)
    }

    /// One rule for each backend, which takes its share of what the rules before it have left. A map for each front
    /// would be shorter, but the kernel finds maps by a linear search.
    fn choices(self, backends: &[Backend]) -> impl Iterator<Item = String> {
        let mut left: u32 = backends.iter().map(|it| u32::from(it.weight)).sum();
        backends.iter().map(move |Backend { address, port, weight }| {
            let draw = format!("numgen random mod {left} < {weight} ");
            left -= u32::from(*weight);
            let draw = if left > 0 { &draw } else { "" };
            match self.1.zip(*port) {
                Some(((by, _), port)) => {
                    format!("{draw}meta l4proto {} dnat ip to {address}:{port}", by.name())
                }
                None => format!("{draw}dnat ip to {address}"),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{agent, endpoint, instance, plan, site};
    use crate::{Entry, Forward, Machine};

    fn script_for(of: &str, endpoint: Endpoint) -> String {
        script_after(instance(of, 4, Some(endpoint)))
    }

    fn script_after(change: Entry) -> String {
        let (mut plan, before) = (plan(), Rules::of(&plan(), &site(), true));
        plan.map.set(change);
        Rules::of(&plan, &site(), true)
            .script(Some(&before))
            .replace(" inet ekiden_c000020113bb", "")
    }

    #[test]
    fn a_change_rewrites_one_chain_with_the_ready_instances_by_weight() {
        assert_eq!(script_for("/shop/db", endpoint(1, 9, 0)), "");
        let wanted = "flush chain to_10.80.0.10
add rule to_10.80.0.10 numgen random mod 330 < 64 dnat ip to 10.64.1.2
add rule to_10.80.0.10 numgen random mod 266 < 256 dnat ip to 10.64.2.2
add rule to_10.80.0.10 dnat ip to 10.64.1.9
";
        assert_eq!(script_for("/shop/db", endpoint(1, 9, 10)), wanted);
    }

    #[test]
    fn a_neighbour_keeps_its_address_if_the_answers_can_be_translated() {
        let script = |sees_bridge| Rules::of(&plan(), &site(), sees_bridge).script(None);
        let hides_all = "ip saddr 10.64.1.0/24 ip daddr 10.64.1.0/24 ct status dnat snat";
        assert_eq!([true, false].map(|it| script(it).contains(hides_all)), [false, true]);
    }

    #[test]
    fn a_vip_leads_to_a_host_port() {
        let forwards = vec![Forward {
            vip: "/sql:80".parse().unwrap(),
            transport: Transport::Tcp,
            port: 31_000,
        }];
        let script = script_for(
            "/old",
            Endpoint { is_attached: false, address: None, forwards, ..endpoint(2, 0, 1) },
        );
        assert!(
            script.ends_with("to_10.80.0.20_tcp_80 meta l4proto tcp dnat ip to 192.0.2.2:31000\n")
        );
    }

    #[test]
    fn a_vip_without_any_instance_stays_on_the_machine() {
        let vip: SocketAddrV4 = "203.0.113.1:80".parse().unwrap();
        let script = script_after(Entry::Service(Service::Fixed(vip), Some(*vip.ip())));
        assert!(
            script.ends_with("to_203.0.113.1_udp_80 meta l4proto udp dnat ip to 10.64.1.1:4\n")
        );
    }

    #[test]
    fn a_new_agent_costs_one_element_and_is_a_spare_only_if_it_answers() {
        let script = |is_mute| {
            let machine = Machine {
                address: [192, 0, 2, 3].into(),
                subnet: "10.64.3.0/24".parse().ok(),
                is_mute,
            };
            script_after(Entry::Machine(agent(3), Some(machine)))
        };
        assert_eq!(script(true), "add element agents { 192.0.2.3 }\n");
        assert!(
            script(false)
                .ends_with("to_10.80.0.3_udp_53 meta l4proto udp dnat ip to 10.64.3.1:61053\n")
        );
    }

    #[test]
    fn only_own_flows_to_instances_that_are_not_ready_are_stale() {
        let flows = [
            ("10.64.1.5", "10.80.0.10", "10.64.2.3"),
            ("10.64.1.5", "10.80.0.10", "10.64.2.2"),
            ("10.64.2.5", "10.80.0.10", "10.64.2.4"),
            ("10.64.1.5", "192.0.2.1", "172.17.0.2"),
        ];
        let lines = flows.map(|(client, to, backend)| {
            format!("udp      17 29 src={client} dst={to} sport=9 dport=7 [UNREPLIED] src={backend} dst={client} sport=7 dport=9 use=1\n")
        });
        let stale = Rules::of(&plan(), &site(), true).stale_flows(
            Transport::Udp,
            None,
            &plan(),
            &lines.concat(),
        );
        assert_eq!(format!("{stale:?}"), "{[10.80.0.10:7, 10.64.2.3:7]}");
    }
}
