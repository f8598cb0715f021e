//! Computes the addresses at which load balancers serve an app, so that the console can show them. Does no I/O.

mod published;
mod serving;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use console_data::{Addresses, PortAddresses};
use wire::consumers::Balancer;
use wire::routes::{App, Target};

use self::published::State;
pub use self::serving::{Unserved, serving};
use super::labels::Options;
use super::plan::{self, Plan, Service, Settings};

/// How many URLs of a port are shown. Their number is that of its hosts times that of its paths.
const MAX_URLS: usize = 100;

/// The addresses of the app's ports, and the warnings about its labels. Each balancer comes with its machine's name.
pub fn addresses(app: &App, balancers: &[(&str, &Balancer)]) -> Addresses {
    // What the labels ask for is what a balancer would do that accepts every address and label.
    let settings = settings(&Balancer {
        ips: vec![Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()],
        allows_raw_labels: true,
        ..Balancer::default()
    });
    let (mut plan, mut ports) = (Plan::default(), Vec::new());
    plan.warn_about_stray_labels(app);
    for (index, port) in app.ports.iter().enumerate() {
        let groups = plan::groups(app, index);
        if port.undeclared.is_some() {
            if let Err(reason) = plan.service(&settings, app, index) {
                plan.warn(&app.id, format!("port {index} is not served: {reason}"));
            }
            ports.push(PortAddresses { is_undeclared: true, ..PortAddresses::default() });
            continue;
        }
        let service = plan.service(&settings, app, index).unwrap_or_else(|reason| {
            // An app without labels has not asked for load balancing, so do not warn about its UDP ports.
            if !app.labels.is_empty() {
                plan.warn(&app.id, format!("port {index} is not served: {reason}"));
            }
            None
        });
        let mut addresses = PortAddresses {
            endpoints: port.targets.iter().take(PortAddresses::ENDPOINTS).map(endpoint).collect(),
            endpoint_count: port.targets.len(),
            lacks_http: !port.is_tcp
                || service.as_ref().is_some_and(|it| it.options.is_http == Some(false)),
            service_port: service.as_ref().map(|service| service.port),
            groups: (!groups.is_empty()).then(|| groups.to_owned()),
            virtual_hosts: service.map(|it| urls(&it.options, (80, 443))).unwrap_or_default(),
            ..PortAddresses::default()
        };
        let mut notes = published::of_machines(port, &mut addresses);
        for (machine, balancer) in balancers {
            notes.extend(add_served(&mut addresses, (app, index), machine, balancer));
        }
        notes.extend(published::unserved(port, &addresses));
        notes.into_iter().for_each(|it| plan.warn(&app.id, it));
        ports.push(addresses);
    }
    let warnings = plan.warnings.into_iter().map(|warning| warning.message).collect();
    Addresses { ports, warnings, ..Addresses::default() }
}

fn settings(balancer: &Balancer) -> Settings {
    Settings {
        groups: balancer.groups.clone(),
        ips: balancer.ips.clone(),
        http_port: balancer.http_port,
        https_port: balancer.https_port,
        admin_port: 0,
        app_id_port: 0,
        allows_raw_labels: balancer.allows_raw_labels,
        trusted_proxies: Vec::new(),
        challenges: None,
    }
}

/// Adds what one balancer makes of a port of the app. Returns a warning if that is not the published port.
fn add_served(
    port: &mut PortAddresses,
    (app, index): (&App, usize),
    machine: &str,
    balancer: &Balancer,
) -> Option<String> {
    let settings = settings(balancer);
    if !settings.reaches(app, index) {
        return None;
    }
    let service = match Plan::default().service(&settings, app, index) {
        Ok(None) if app.ports[index].claim.is_some_and(|it| it.is_on_machine) => return None,
        found => found.ok().flatten(),
    };
    let Some(service) = service.filter(|it| !balancer.refused.contains(&it.backend)) else {
        port.is_blocked = true;
        return None;
    };
    if port.served_hosts.is_empty() {
        port.served_hosts = urls(&service.options, (balancer.http_port, balancer.https_port));
    }
    let ip = service.binds.first().map(SocketAddr::ip).or(balancer.ips.first().copied());
    let ip = ip.filter(|ip| !ip.is_unspecified()).or(balancer.own_ip);
    let host = ip.as_ref().map_or_else(|| machine.to_owned(), IpAddr::to_string);
    let state = service.published.as_ref().map(|it| (it, State::of(it, balancer)));
    port.awaits_balancer |= matches!(state, Some((_, State::Unknown)))
        || (matches!(state, Some((_, State::Taken))) && !service.is_on_machine);
    if let Some((published, State::Open)) = state {
        port.served_ports.push(published::address(&service, published, &settings, &host));
    } else if service.is_on_machine || service.is_unlisted {
        return None;
    } else if service.binds.is_empty() || balancer.closed.contains(&service.backend) {
        port.is_blocked = true;
    } else {
        port.served_ports.push(service_address(&service, &host, service.port));
    }
    state.and_then(|(published, state)| state.warning(published.port, &host, service.port))
}

/// A URL, unless a label says that the port does not speak HTTP. A port that is balanced as TCP passes HTTP too.
fn service_address(service: &Service, host: &str, port: u16) -> String {
    let address = with_port(host, port);
    match service.options.is_http {
        Some(false) => address,
        _ if service.options.certificates.is_empty() => format!("http://{address}/"),
        _ => format!("https://{address}/"),
    }
}

fn endpoint(Target { host, port, .. }: &Target) -> String {
    with_port(host, *port)
}

fn with_port(host: &str, port: u16) -> String {
    if host.parse::<Ipv6Addr>().is_ok() {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

fn urls(options: &Options, (http_port, https_port): (u16, u16)) -> Vec<String> {
    let (scheme, port, usual) = if options.redirects_to_https {
        ("https", https_port, 443)
    } else {
        ("http", http_port, 80)
    };
    let paths = || options.patterns().map(|path| if path.is_empty() { "/" } else { path });
    let urls = options.vhosts.iter().flat_map(|host| {
        let host =
            if port == usual || host.contains(':') { host.clone() } else { with_port(host, port) };
        paths().map(move |path| format!("{scheme}://{host}{path}"))
    });
    urls.take(MAX_URLS).collect()
}

#[cfg(test)]
mod tests {
    use wire::routes::Port;

    use super::*;

    fn labelled(labels: &[(&str, &str)]) -> Addresses {
        through(&[], labels)
    }

    fn through(balancers: &[(&str, &Balancer)], labels: &[(&str, &str)]) -> Addresses {
        let target = Target {
            task: "t".to_owned(),
            host: "::1".to_owned(),
            port: 31000,
            weight: 1,
            inside: None,
            alias: None,
        };
        let port =
            Port { service_port: 10000, is_tcp: true, targets: vec![target], ..Port::default() };
        let labels =
            labels.iter().map(|&(name, value)| (format!("HAPROXY_{name}"), value.to_owned()));
        let (id, labels) = ("/web".to_owned(), labels.collect());
        addresses(&App { id, labels, ports: vec![port], ..App::default() }, balancers)
    }

    fn balancer(ip: &str, group: &str) -> Balancer {
        let (ips, groups) = (vec![ip.parse().unwrap()], vec![group.to_owned()]);
        Balancer { ips, groups, http_port: 8000, https_port: 443, ..Balancer::default() }
    }

    #[test]
    fn each_balancer_of_the_apps_group_gives_an_address_that_works() {
        let routed = Balancer { own_ip: "2001:db8::1".parse().ok(), ..balancer("::", "*") };
        let balancers = [
            ("a", &balancer("192.0.2.1", "external")),
            ("b", &balancer("192.0.2.2", "internal")),
            ("c", &routed),
            ("d", &balancer("0.0.0.0", "*")),
        ];
        let port =
            through(&balancers, &[("GROUP", "external"), ("0_VHOST", "a.test")]).ports.remove(0);
        assert_eq!(
            port.served_ports,
            ["http://192.0.2.1:10000/", "http://[2001:db8::1]:10000/", "http://d:10000/"]
        );
        assert_eq!(port.served_hosts, ["http://a.test:8000/"]);
        let plain = through(&balancers[3..], &[("0_MODE", "tcp")]).ports.remove(0);
        assert_eq!(plain.served_ports, ["d:10000"]);
        assert!(plain.lacks_http && !port.lacks_http);
    }

    #[test]
    fn a_port_that_a_balancer_has_closed_or_refused_is_not_offered() {
        let backends = || ["web_10000".to_owned()].into();
        let closed = Balancer { closed: backends(), ..balancer("192.0.2.1", "*") };
        let refused = Balancer { refused: backends(), ..balancer("192.0.2.1", "*") };
        for (balancer, hosts) in [(closed, 1), (refused, 0)] {
            let port = through(&[("a", &balancer)], &[("0_VHOST", "a.test")]).ports.remove(0);
            assert!(port.is_blocked && port.served_ports.is_empty(), "{port:?}");
            assert_eq!(port.served_hosts.len(), hosts);
        }
    }

    #[test]
    fn labels_decide_the_addresses() {
        let found = labelled(&[
            ("GROUP", "external"),
            ("0_PORT", "81"),
            ("0_VHOST", "A.test,b.test"),
            ("0_PATH", "/api"),
            ("0_REDIRECT_TO_HTTPS", "true"),
        ]);
        let port = &found.ports[0];
        assert_eq!(port.endpoints, ["[::1]:31000"]);
        assert_eq!((port.service_port, port.groups.as_deref()), (Some(81), Some("external")));
        assert_eq!(port.virtual_hosts, ["https://a.test/api", "https://b.test/api"]);
    }

    #[test]
    fn a_port_that_is_not_served_has_no_balanced_address() {
        for (label, warnings) in [(("0_ENABLED", "false"), 0), (("0_MODE", "maybe"), 1)] {
            let found = labelled(&[("0_VHOST", "a.test"), label]);
            let port = &found.ports[0];
            assert!(port.service_port.is_none() && port.virtual_hosts.is_empty(), "{found:?}");
            assert_eq!(found.warnings.len(), warnings, "{found:?}");
        }
    }
}
