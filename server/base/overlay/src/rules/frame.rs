//! The part of the table that does not depend on the apps.

use std::net::IpAddr;

use super::{Front, guard};
use crate::plan::{BRIDGES, TUNNEL_PORT, TUNNELS};
use crate::{Plan, Ranges, Site, Transport};

/// Matches the address that a machine has in its own subnet.
const IS_GATEWAY: &str = "& 0.0.0.255 == 0.0.0.1";

/// The chains for translation run just before Docker's, which have the priorities -100 and 100.
pub(super) fn of(plan: &Plan, site: &Site, sees_bridge: bool, is_guarded: bool) -> String {
    let Ranges { containers, apps } = plan.map.ranges();
    let (subnet, gateway, bridge) = (plan.subnet, plan.subnet.gateway(), &site.bridge);
    let [own, spare, _] = plan.map.ranges().name_servers();
    let (.., to_spare) = Front(spare, Some((Transport::Udp, 53))).names();
    let tunnel = if site.tunnel.is_some() {
        of_tunnel(plan, site) + &of_alias(plan, site)
    } else {
        String::new()
    };
    let (guard, judge) = if is_guarded {
        (guard::frame(plan, site), format!(r#"iifname "{bridge}" meta nfproto ipv4 jump judge"#))
    } else {
        Default::default()
    };
    let unanswerable = unanswerable(plan, sees_bridge);
    let to_balancer = format!(
        r#"iifname != "{BRIDGES}*" iifname != "{TUNNELS}*" iifname != "lo" ip daddr {containers} ip daddr != {subnet} ip daddr {IS_GATEWAY}"#
    );
    format!(
        r#"
map apps {{ type ipv4_addr : verdict; }}
map ports {{ type ipv4_addr . inet_proto . inet_service : verdict; }}
# While the agent is down, a refusal sends a client on to its next name server. But the kernel refuses only once a second,
# so each refusal also diverts the lookups that follow it.
set down {{ type ipv4_addr; flags dynamic, timeout; timeout 3s; size 4; }}
chain {to_spare} {{ }}
chain translate {{
    ip daddr @down udp dport 53 goto {to_spare}
    ip daddr . meta l4proto . th dport vmap @ports
    ip daddr vmap @apps
}}
chain refuse {{
    meta l4proto tcp reject with tcp reset
    reject
}}
chain admit {{
    type filter hook prerouting priority -300;
    {to_balancer} accept
    iifname != "{BRIDGES}*" iifname != "{TUNNELS}*" iifname != "lo" ip daddr {{ {containers}, {apps} }} drop
    iifname != "lo" ip daddr {containers} ip saddr != {containers} drop
    iifname "{bridge}" ip saddr != {subnet} drop
    iifname "{bridge}" ip daddr 127.0.0.0/8 drop
}}
# A container on Docker's bridge may answer a balancer, but only conntrack knows what is an answer.
chain admit_answers {{
    type filter hook prerouting priority -190;
    {to_balancer} ct state established,related accept
    {to_balancer} drop
}}
{guard}chain from_containers {{
    type nat hook prerouting priority -110;
    {judge}
    iifname "{bridge}" jump translate
}}
chain from_machine {{
    type nat hook output priority -110;
    oifname "{bridge}" jump translate
}}
chain sources {{
    type nat hook postrouting priority 90;
    {unanswerable} ct status dnat snat ip to {gateway}
    # Docker would hide the client.
    ip saddr {subnet} ip daddr {containers} snat ip to ip saddr
}}
chain unserved {{
    type filter hook forward priority -10;
    # An open connection outlasts a tunnel that is missing for a moment.
    oifname "{bridge}" ip daddr {{ {containers}, {apps} }} ip daddr != {subnet} ct state new goto refuse
}}
chain unserved_here {{
    type filter hook output priority -10;
    ip daddr {apps} goto refuse
    oifname "{bridge}" icmp type redirect drop
    oifname "{bridge}" icmp type destination-unreachable ct original ip daddr {own} add @down {{ ct original ip daddr }}
}}
{tunnel}"#
    )
}

/// Matches the packets whose answers would not be translated back, and so would come from an address that the client has
/// not asked. A container answers itself without any device, and a neighbour directly over the bridge.
fn unanswerable(plan: &Plan, sees_bridge: bool) -> String {
    let subnet = plan.subnet;
    if !sees_bridge {
        return format!("ip saddr {subnet} ip daddr {subnet}");
    }
    // A rule cannot compare two fields.
    let selves = Vec::from_iter(subnet.hosts().map(|it| format!("{it} . {it}")));
    format!("ip saddr . ip daddr {{ {} }}", selves.join(", "))
}

/// Leads other machines, and so their balancers, from the alias to this machine's ports. The addresses are rewritten outside
/// of conntrack, which allows one translation for each connection, and Docker needs that for its bridge.
fn of_alias(plan: &Plan, site: &Site) -> String {
    let (Some(device), IpAddr::V4(machine)) = (&site.wireguard, site.address) else {
        return String::new();
    };
    let alias = plan.subnet.alias();
    format!(
        r#"chain from_balancers {{
    type filter hook prerouting priority -320;
    iifname "{device}" ip daddr {alias} ip saddr {IS_GATEWAY} ip daddr set {machine}
}}
chain to_balancers {{
    type filter hook postrouting priority 320;
    oifname "{device}" ip saddr {machine} ip saddr set {alias}
}}
"#
    )
}

/// VXLAN proves nothing about its sender. So it is taken only from agents, and no container may send it in an agent's name.
fn of_tunnel(plan: &Plan, site: &Site) -> String {
    let (family, kind) =
        if site.address.is_ipv4() { ("ip", "ipv4_addr") } else { ("ip6", "ipv6_addr") };
    let is_ours = format!("udp dport {TUNNEL_PORT} @th,96,24 {}", plan.tunnel_id());
    format!(
        "set agents {{ type {kind}; }}
chain from_agents {{
    type filter hook prerouting priority -310;
    {is_ours} {family} saddr @agents accept
    {is_ours} drop
}}
"
    )
}
