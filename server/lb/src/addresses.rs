//! Computes the addresses at which a load balancer would serve an app, so that the console can show them. Does no I/O.
//!
//! Marathon does not know its balancers' flags, so this assumes a balancer that accepts every group, address and label.

use std::net::{Ipv4Addr, Ipv6Addr};

use console_data::{Addresses, PortAddresses};
use wire::routes::{App, Target};

use super::labels::Options;
use super::plan::{self, Plan, Settings};

/// How many URLs of a port are shown. Their number is that of its hosts times that of its paths.
const MAX_URLS: usize = 100;

/// The addresses of the app's ports, and the warnings about its labels.
pub fn addresses(app: &App) -> Addresses {
    let settings = Settings {
        groups: Vec::new(),
        ips: vec![Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()],
        http_port: 0,
        https_port: 0,
        admin_port: 0,
        app_id_port: 0,
        allows_raw_labels: true,
        trusted_proxies: Vec::new(),
        challenges: None,
    };
    let (mut plan, mut ports) = (Plan::default(), Vec::new());
    plan.warn_about_stray_labels(app);
    for (index, port) in app.ports.iter().enumerate() {
        let groups = plan::groups(app, index);
        let service = plan.service(&settings, app, index).unwrap_or_else(|reason| {
            // An app without labels has not asked for load balancing, so do not warn about its UDP ports.
            if !app.labels.is_empty() {
                plan.warn(&app.id, format!("port {index} is not served: {reason}"));
            }
            None
        });
        ports.push(PortAddresses {
            endpoints: port.targets.iter().take(PortAddresses::ENDPOINTS).map(endpoint).collect(),
            endpoint_count: port.targets.len(),
            service_port: service.as_ref().map(|service| service.port),
            groups: (!groups.is_empty()).then(|| groups.to_owned()),
            virtual_hosts: service.map(|service| urls(&service.options)).unwrap_or_default(),
        });
    }
    let warnings = plan.warnings.into_iter().map(|warning| warning.message).collect();
    Addresses { ports, warnings, ..Addresses::default() }
}

fn endpoint(Target { host, port, .. }: &Target) -> String {
    if host.parse::<Ipv6Addr>().is_ok() {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

fn urls(options: &Options) -> Vec<String> {
    let scheme = if options.redirects_to_https { "https" } else { "http" };
    let paths = || options.patterns().map(|path| if path.is_empty() { "/" } else { path });
    let hosts = options.vhosts.iter();
    hosts
        .flat_map(|host| paths().map(move |path| format!("{scheme}://{host}{path}")))
        .take(MAX_URLS)
        .collect()
}

#[cfg(test)]
mod tests {
    use wire::routes::Port;

    use super::*;

    fn labelled(labels: &[(&str, &str)]) -> Addresses {
        let target =
            Target { task: "t".to_owned(), host: "::1".to_owned(), port: 31000, weight: 1 };
        let port =
            Port { service_port: 10000, is_tcp: true, health_check: None, targets: vec![target] };
        let labels =
            labels.iter().map(|&(name, value)| (format!("HAPROXY_{name}"), value.to_owned()));
        addresses(&App { id: "/web".to_owned(), labels: labels.collect(), ports: vec![port] })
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
