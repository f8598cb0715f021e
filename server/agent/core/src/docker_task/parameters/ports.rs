//! `--publish` and `--expose`: single ports and ranges of them.
//!
//! Source: docker/go-connections: nat/nat.go (`ParsePortSpec`).

use crate::agent::widest;
use crate::container::{Protocol, PublishedPort};

const GRAMMAR: &str = "expected [[ADDRESS:]PORT:]PORT[/PROTOCOL], with ranges of the same length";

/// Parses the ports to publish. If the value names no address, they are published on `address`; for `*`, see [`widest`].
/// If it names no host port, the engine chooses one.
pub(super) fn published(value: &str, address: &str) -> Result<Vec<PublishedPort>, &'static str> {
    let (ports, protocol) = value.rsplit_once('/').unwrap_or((value, "tcp"));
    let protocol = Protocol::from_name(protocol).ok_or("the protocol must be tcp or udp")?;
    let (before, container) = match ports.rsplit_once(':') {
        Some((before, container)) => (Some(before), container),
        None => (None, ports),
    };
    let (host_ip, host) = match before.and_then(|before| before.rsplit_once(':')) {
        Some((ip, host)) => (ip.trim_start_matches('[').trim_end_matches(']'), host),
        None => ("", before.unwrap_or_default()),
    };
    let host_ip = match host_ip {
        "" => address,
        "*" => widest(address),
        "::" if address.parse().is_ok_and(|it: std::net::IpAddr| it.is_loopback()) => "::1",
        named => named,
    };
    if host_ip.parse::<std::net::IpAddr>().is_err() {
        return Err("the address must be an IP address");
    }
    let (first, last) = range(container)?;
    let (host_first, host_last) = if host.is_empty() { (0, last - first) } else { range(host)? };
    if host_last - host_first != last - first {
        return Err(GRAMMAR);
    }
    let port = |offset: u16| PublishedPort {
        host_ip: host_ip.to_owned(),
        host_port: if host.is_empty() { 0 } else { host_first + offset },
        container_port: first + offset,
        protocol,
    };
    Ok((0..=last - first).map(port).collect())
}

/// Parses the ports to expose and returns each as `port/protocol`.
pub(super) fn exposed(value: &str) -> Result<Vec<String>, &'static str> {
    const GRAMMAR: &str = "expected PORT[-PORT][/PROTOCOL]";
    let (ports, protocol) = value.split_once('/').unwrap_or((value, "tcp"));
    let (first, last) = range(ports).map_err(|_| GRAMMAR)?;
    if !["tcp", "udp", "sctp"].contains(&protocol) {
        return Err(GRAMMAR);
    }
    Ok((first..=last).map(|port| format!("{port}/{protocol}")).collect())
}

/// Parses `80` or `8000-8010`.
fn range(text: &str) -> Result<(u16, u16), &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse::<u16>(), last.parse::<u16>()) {
        (Ok(first), Ok(last)) if first > 0 && first <= last => Ok((first, last)),
        _ => Err(GRAMMAR),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_published(value: &str) -> Vec<(String, u16, u16, Protocol)> {
        let ports = published(value, "127.0.0.11").expect(value);
        let as_tuple = |port: PublishedPort| {
            (port.host_ip, port.host_port, port.container_port, port.protocol)
        };
        ports.into_iter().map(as_tuple).collect()
    }

    #[test]
    fn publish_accepts_the_docker_run_syntax() {
        let agent_ip = || "127.0.0.11".to_owned();
        assert_eq!(parse_published("80"), [(agent_ip(), 0, 80, Protocol::Tcp)]);
        assert_eq!(parse_published("8080:80"), [(agent_ip(), 8080, 80, Protocol::Tcp)]);
        assert_eq!(
            parse_published("127.0.0.12::53/udp"),
            [("127.0.0.12".to_owned(), 0, 53, Protocol::Udp)]
        );
        assert_eq!(parse_published("[::1]:81:80"), [("::1".to_owned(), 81, 80, Protocol::Tcp)]);
        let both = [(agent_ip(), 8000, 80, Protocol::Tcp), (agent_ip(), 8001, 81, Protocol::Tcp)];
        assert_eq!(parse_published("8000-8001:80-81"), both);
        for invalid in ["", "x", "0:80", "80:0", "1-2:3", "a:1:2", "2-1", "80/sctp", "70000"] {
            assert!(published(invalid, "127.0.0.11").is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_star_is_every_address_of_the_machine_unless_the_agent_keeps_to_loopback() {
        for (agent, opened) in
            [("10.0.0.1", ["0.0.0.0", "::"]), ("127.0.0.11", ["127.0.0.11", "::1"])]
        {
            assert_eq!(
                ["*:8080:80", "[::]:8080:80"]
                    .map(|it| published(it, agent).unwrap().remove(0).host_ip),
                opened
            );
        }
    }

    #[test]
    fn a_range_is_exposed_port_by_port() {
        assert_eq!(exposed("53-54/udp").unwrap(), ["53/udp", "54/udp"]);
        assert_eq!(exposed("80").unwrap(), ["80/tcp"]);
        assert!(exposed("0").is_err() && exposed("80/icmp").is_err());
    }
}
