//! The devices and routes of an agent's machine: what is there, and the commands for what is missing.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use ipnet::Ipv4Net;
use serde::Deserialize;

use crate::encryption::{self, Stage};
use crate::plan::{BRIDGES, TUNNEL_PORT, TUNNELS};
use crate::ranges::SUBNET_PREFIX;
use crate::{NAME_SERVER_PORT, Plan, Range, Ranges, Site};

const ETHERNET_MTU: u32 = 1_500;

/// What the machine has.
#[derive(Debug, Default)]
pub struct Links {
    /// From `ip -json address`.
    pub devices: Vec<Device>,
    /// From `ip -json -4 route show table all`.
    pub routes: Vec<Route>,
    /// From `/etc/resolv.conf`.
    pub resolvers: Vec<IpAddr>,
    /// The leading master. Cut off from that, the agent could never learn of a better range.
    pub master: Option<IpAddr>,
}

/// A network device.
#[derive(Debug, Deserialize)]
pub struct Device {
    ifname: String,
    mtu: u32,
    /// The bridge of which it is a port.
    master: Option<String>,
    #[serde(default)]
    addr_info: Vec<Address>,
}

#[derive(Debug, Deserialize)]
struct Address {
    local: Option<IpAddr>,
}

/// A route.
#[derive(Debug, Deserialize)]
pub struct Route {
    dst: String,
    #[serde(default)]
    dev: String,
    /// Absent for the main one.
    table: Option<String>,
}

/// Input for `ip -batch` and then for `bridge -batch`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Commands {
    /// The devices, neighbours and routes.
    pub ip: String,
    /// The machine behind each neighbour.
    pub bridge: String,
}

impl Links {
    /// Whether there is a device of this name.
    pub fn has(&self, device: &str) -> bool {
        self.devices.iter().any(|it| it.ifname == device)
    }

    /// Whether the agent's bridge is there, with the right subnet.
    pub fn has_bridge(&self, plan: &Plan, site: &Site) -> bool {
        self.device_with(plan.subnet.gateway().into()).is_some_and(|it| it.ifname == site.bridge)
    }

    /// Whether any container is on the agent's bridge.
    pub fn has_containers(&self, site: &Site) -> bool {
        self.devices.iter().any(|it| it.master.as_ref() == Some(&site.bridge))
    }

    /// Whether both ranges already lead to an agent's bridge.
    pub fn has_ranges(&self, plan: &Plan) -> bool {
        let own = || self.routes.iter().filter(|it| it.dev.starts_with(BRIDGES));
        plan.map
            .ranges()
            .by_flag()
            .iter()
            .all(|(_, range)| own().any(|it| it.dst.parse() == Ok(*range)))
    }

    fn device_with(&self, address: IpAddr) -> Option<&Device> {
        self.devices.iter().find(|it| it.addr_info.iter().any(|it| it.local == Some(address)))
    }

    /// Checks that the network would cut the machine off from nothing.
    ///
    /// # Errors
    /// With the flag to change.
    pub fn check(&self, plan: &Plan, site: &Site) -> Result<(), String> {
        let own = plan.map.ranges().name_servers();
        for (flag, range) in plan.map.ranges().by_flag() {
            let collides = |route: &&Route| {
                let to =
                    route.dst.parse().or_else(|_| route.dst.parse::<Ipv4Addr>().map(Ipv4Net::from));
                if route.dev.starts_with(BRIDGES) || route.dev.starts_with(TUNNELS) {
                    return route.dev.starts_with(BRIDGES)
                        && route.dev != site.bridge
                        && route.dst == plan.subnet.to_string();
                }
                // Anything wider stands in for the default route, as the two halves of a VPN do.
                to.is_ok_and(|to| to.prefix_len() >= 8 && range.meets(to))
            };
            let route = self
                .routes
                .iter()
                .find(collides)
                .map(|it| format!("the machine's route to {}", it.dst));
            let is_inside = |it: &&IpAddr| matches!(it, IpAddr::V4(it) if range.contains(*it) && !own.contains(it));
            let resolver = self
                .resolvers
                .iter()
                .find(is_inside)
                .map(|it| format!("the machine's name server {it}"));
            let master = self.master.iter().find(is_inside).map(|it| format!("the master at {it}"));
            if let Some(what) = route.or(resolver).or(master) {
                return Err(format!(
                    "{range} collides with {what}; start the masters with another {flag}"
                ));
            }
        }
        Ok(())
    }

    /// The largest packet that still fits the machine's own device when it is wrapped. A larger one would hang, unseen.
    ///
    /// Containers from before the encryption keep their larger one, and learn WireGuard's from its ICMP messages.
    pub fn mtu(&self, site: &Site, is_encrypted: bool) -> u32 {
        let default = self.routes.iter().find(|it| it.dst == "default");
        let default =
            default.and_then(|route| self.devices.iter().find(|it| it.ifname == route.dev));
        let uplink = self.device_with(site.address).filter(|it| it.ifname != "lo").or(default);
        let wrapping = match site.address {
            _ if is_encrypted => encryption::WRAPPING,
            IpAddr::V4(_) => 50,
            IpAddr::V6(_) => 70,
        };
        uplink.map_or(ETHERNET_MTU, |it| it.mtu).saturating_sub(wrapping)
    }

    /// What is missing, given the bridge, and WireGuard's device if the stage sends by it. `before` is the plan that was last
    /// carried out, if that is known.
    pub fn commands(&self, plan: &Plan, site: &Site, before: Option<&Plan>) -> Commands {
        let mut commands = Commands::default();
        let Ranges { containers, apps } = plan.map.ranges();
        commands.ip += &self.other_routes(&site.bridge, [plan.subnet, containers, apps]);
        commands.ip += &range_routes(plan, site);
        let Some((tunnel, wireguard)) = site.tunnel.as_ref().zip(site.wireguard.as_ref()) else {
            return commands;
        };
        let stage = plan.map.stage();
        let reached = match stage.encrypts() {
            true => BTreeSet::from_iter(plan.keyed_peers().into_keys()),
            false => plan.peers().into_keys().collect(),
        };
        // The other routes are replaced, which leaves no moment without one.
        commands.ip.extend(site.tunnels().map(|it| self.other_routes(it, reached.iter().copied())));
        if stage != Stage::Encrypted {
            commands.ip += &self.vxlan(plan, site, tunnel);
        }
        if stage.encrypts() {
            let (own, missing) = (plan.subnet.gateway(), &reached - &self.routes_of(wireguard));
            commands.ip.extend(
                missing.iter().map(|it| format!("route replace {it} dev {wireguard} src {own}\n")),
            );
        } else {
            self.route_by_vxlan(plan, tunnel, before, &mut commands);
        }
        let unused = [(Stage::Plain, wireguard), (Stage::Encrypted, tunnel)];
        let unused = unused.into_iter().filter(|(when, it)| *when == stage && self.has(it));
        commands.ip.extend(unused.map(|(_, it)| format!("link delete {it}\n")));
        commands
    }

    fn vxlan(&self, plan: &Plan, site: &Site, tunnel: &str) -> String {
        let mut lines = String::new();
        if !self.has(tunnel) {
            lines += &format!(
                "link add {tunnel} address {} mtu {} type vxlan id {} local {} dstport {TUNNEL_PORT} nolearning\n",
                mac(plan.subnet),
                self.mtu(site, false),
                plan.tunnel_id(),
                site.address
            );
        }
        if plan.map.stage() != Stage::Plain {
            lines += &format!("address replace {}/32 dev {tunnel}\n", plan.tunnel_address());
        }
        lines + &format!("link set {tunnel} up\n")
    }

    fn route_by_vxlan(
        &self,
        plan: &Plan,
        tunnel: &str,
        before: Option<&Plan>,
        commands: &mut Commands,
    ) {
        let (routed, known) = (self.routes_of(tunnel), before.map(Plan::peers).unwrap_or_default());
        for (subnet, machine) in plan.peers() {
            if known.get(&subnet) != Some(&machine) || !routed.contains(&subnet) {
                let (hop, mac, own) = (subnet.nth(0), mac(subnet), plan.subnet.gateway());
                commands.ip +=
                    &format!("neighbour replace {hop} lladdr {mac} dev {tunnel} nud permanent\n");
                commands.ip +=
                    &format!("route replace {subnet} via {hop} dev {tunnel} onlink src {own}\n");
                commands.bridge +=
                    &format!("fdb replace {mac} dev {tunnel} dst {machine} permanent\n");
            }
        }
    }

    fn routes_of(&self, device: &str) -> BTreeSet<Range> {
        let own = self.routes.iter().filter(|it| it.dev == device && it.table.is_none());
        own.filter_map(|it| it.dst.parse().ok()).collect()
    }

    /// The commands that delete the routes of a device, except for some.
    fn other_routes(&self, device: &str, wanted: impl IntoIterator<Item = Range>) -> String {
        let others = &self.routes_of(device) - &BTreeSet::from_iter(wanted);
        others.iter().map(|it| format!("route delete {it} dev {device}\n")).collect()
    }
}

/// The input for `ip -batch` that keeps both ranges from the default route, and gives the machine's own programs this
/// agent's rules. Of several agents on a machine the last one wins, which is never one that has died.
pub fn range_routes(plan: &Plan, site: &Site) -> String {
    let ranges = plan.map.ranges().by_flag();
    let (bridge, own) = (&site.bridge, plan.subnet.gateway());
    ranges.map(|(_, range)| format!("route replace {range} dev {bridge} src {own}\n")).concat()
}

/// The input for `ip -batch` that makes the bridge on a machine without an engine.
pub fn bare_bridge(plan: &Plan, site: &Site) -> String {
    let (bridge, own) = (&site.bridge, plan.subnet.gateway());
    format!("link add {bridge} up type bridge\naddress add {own}/{SUBNET_PREFIX} dev {bridge}\n")
}

/// What `iptables` has to accept, by chain. No other table can overrule Docker's isolation or the machine's firewall.
pub fn exceptions(site: &Site) -> [(&'static str, Vec<String>); 2] {
    let sources = [&site.bridge].into_iter().chain(site.tunnels());
    let passing = sources.map(|from| format!("-i {from} -o {BRIDGES}+ -j ACCEPT"));
    let translated = format!("-i {} -m conntrack --ctstate DNAT -j ACCEPT", site.bridge);
    let asking = site.tunnels().flat_map(|from| {
        ["udp", "tcp"]
            .map(|by| format!("-i {from} -p {by} -m {by} --dport {NAME_SERVER_PORT} -j ACCEPT"))
    });
    // A balancer comes from its machine's own address in a subnet.
    let balanced = site
        .wireguard
        .iter()
        .map(|from| format!("-s 0.0.0.1/0.0.0.255 -d {}/32 -i {from} -j ACCEPT", site.address));
    let balanced = balanced.filter(|_| site.address.is_ipv4());
    [
        ("DOCKER-USER", passing.collect()),
        ("INPUT", asking.chain(balanced).chain([translated]).collect()),
    ]
}

/// The address of a tunnel's end. It follows from the subnet, so that nobody has to learn it.
fn mac(subnet: Range) -> String {
    let [a, b, c, _] = subnet.nth(0).octets();
    format!("02:65:6b:{a:02x}:{b:02x}:{c:02x}")
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::fixtures::{agent, encrypted, plan, site};

    fn links(routes: &[(&str, &str)]) -> Links {
        let uplink =
            json!([{"ifname": "eth0", "mtu": 1400, "addr_info": [{"local": "192.0.2.1"}]}]);
        let routes = routes.iter().map(|(dst, dev)| json!({"dst": dst, "dev": dev})).collect();
        Links {
            devices: from_value(uplink).unwrap(),
            routes: from_value(routes).unwrap(),
            ..Links::default()
        }
    }

    #[test]
    fn a_collision_names_the_route_and_the_flag() {
        let check = |to, device| links(&[(to, device)]).check(&plan(), &site());
        for (to, device) in [
            ("default", "eth0"),
            ("0.0.0.0/1", "tun0"),
            ("10.81.0.0/16", "eth0"),
            ("10.64.2.0/24", "ekb2"),
        ] {
            assert_eq!(check(to, device), Ok(()));
        }
        for (to, device, flag) in [
            ("10.0.0.0/8", "", "container"),
            ("10.80.3.4", "eth0", "app"),
            ("10.64.1.0/24", "ekb2", "container"),
        ] {
            let words =
                format!("route to {to}; start the masters with another --network_{flag}_range");
            assert!(check(to, device).unwrap_err().ends_with(&words), "{to}");
        }
        let links = Links { resolvers: vec![[10, 64, 0, 2].into()], ..Links::default() };
        assert!(links.check(&plan(), &site()).unwrap_err().contains("name server 10.64.0.2"));
        let links = Links { master: Some([10, 70, 0, 1].into()), ..Links::default() };
        assert!(links.check(&plan(), &site()).unwrap_err().contains("master at 10.70.0.1"));
    }

    #[test]
    fn each_stage_moves_one_thing_and_a_peer_without_a_key_gets_no_route() {
        let (vxlan, wireguard) = (site().tunnel.unwrap(), site().wireguard.unwrap());
        assert!(wireguard.len() <= 15 && wireguard.starts_with(TUNNELS), "{wireguard}");
        let commands = |plan: &Plan, routed: &str| {
            let mut links = links(&[("10.64.2.0/24", routed)]);
            let devices = [&vxlan, &wireguard].map(|it| json!({"ifname": it, "mtu": 1}));
            links.devices.extend(devices.map(|it| from_value(it).unwrap()));
            let text = links.commands(plan, &site(), Some(plan)).ip;
            let text = text.replace(&vxlan, "VXLAN").replace(&wireguard, "WG");
            let changes =
                text.lines().filter(|it| it.contains("delete") || it.contains("10.64.2.0/24"));
            Vec::from_iter(changes).join("; ")
        };
        for (stage, routed, wanted) in [
            (Stage::Preparing, &vxlan, ""),
            (Stage::Moving, &vxlan, "route replace 10.64.2.0/24 dev WG src 10.64.1.1"),
            (Stage::Encrypted, &wireguard, "link delete VXLAN"),
            (Stage::Moving, &wireguard, ""),
            (
                Stage::Preparing,
                &wireguard,
                "route replace 10.64.2.0/24 via 10.64.2.0 dev VXLAN onlink src 10.64.1.1",
            ),
            (Stage::Plain, &vxlan, "link delete WG"),
        ] {
            assert_eq!(commands(&encrypted(stage), routed), wanted, "{stage:?}");
        }
        let mut keyless = encrypted(Stage::Moving);
        keyless.map.set(crate::Entry::PublicKey(agent(2), None));
        assert_eq!(commands(&keyless, &vxlan), "route delete 10.64.2.0/24 dev VXLAN");
    }

    #[test]
    fn routes_follow_the_peers_and_the_tunnel_fits_the_uplink() {
        let tunnel = site().tunnel.unwrap();
        let commands = |to, before| links(&[(to, &tunnel)]).commands(&plan(), &site(), before);
        let before = plan();
        let lost = commands("10.64.9.0/24", Some(&before)).ip;
        for words in ["mtu 1350 ", "route delete 10.64.9.0/24", "route replace 10.64.2.0/24"] {
            assert!(lost.contains(words), "{lost}");
        }
        assert_eq!(commands("10.64.2.0/24", Some(&before)).bridge, "");
        assert!(commands("10.64.2.0/24", None).bridge.contains("dst 192.0.2.2 "));
    }
}
