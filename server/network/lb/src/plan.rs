//! Decides which ports of which apps are served, on which addresses, and by which backend servers. Does no I/O.
//!
//! A port with an invalid label is not served at all, because that label may have been meant to restrict access.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use serde::Serialize;
use wire::domains::{DEFAULT_GROUP, Name};
use wire::routes::{App, Claim, Routes};

use super::certificates::Served;
use super::colours;
use super::domains::{self, Rule, rules};
use super::labels::{self, Options};
use super::published::Published;

/// The settings that come from flags.
#[derive(Debug, Clone)]
pub struct Settings {
    pub groups: Vec<String>,
    pub ips: Vec<IpAddr>,
    pub http_port: u16,
    pub https_port: u16,
    pub admin_port: u16,
    pub app_id_port: u16,
    pub allows_raw_labels: bool,
    /// Networks whose forwarding headers are kept.
    pub trusted_proxies: Vec<String>,
    /// The server that answers ACME challenges.
    pub challenges: Option<SocketAddr>,
}

impl Settings {
    pub(super) fn addresses(&self, port: u16) -> Vec<SocketAddr> {
        self.ips.iter().map(|ip| SocketAddr::new(*ip, port)).collect()
    }

    /// Whether this port of the app is in one of this balancer's groups.
    pub(super) fn serves(&self, app: &App, index: usize) -> bool {
        let groups = groups(app, index);
        self.groups
            .iter()
            .any(|ours| ours == "*" || groups.split(',').any(|group| group.trim() == ours))
    }

    /// Whether the port has no group, and this balancer serves its domains all the same.
    pub(super) fn serves_only_domains(&self, app: &App, index: usize) -> bool {
        app.all_domains().any(|it| it.port_index == index)
            && groups(app, index).is_empty()
            && self.groups.iter().any(|it| it == DEFAULT_GROUP)
            && !self.serves(app, index)
    }

    /// Whether this balancer sends any request to the port.
    pub(super) fn reaches(&self, app: &App, index: usize) -> bool {
        self.serves(app, index) || self.serves_only_domains(app, index)
    }
}

/// Returns the comma-separated load balancer groups of the app's port at `index`.
pub(super) fn groups(app: &App, index: usize) -> &str {
    let own = app.labels.get(&format!("HAPROXY_{index}_GROUP"));
    own.or_else(|| app.labels.get("HAPROXY_GROUP")).map_or("", String::as_str)
}

/// Removes each address that a wildcard address already covers, so that the remaining addresses can all be bound. If
/// the list contains the IPv6 wildcard `::`, the IPv4 wildcard `0.0.0.0` is added as well.
pub(super) fn without_overlap(ips: &[IpAddr]) -> Vec<IpAddr> {
    let mut all: BTreeSet<IpAddr> = ips.iter().copied().collect();
    if all.contains(&Ipv6Addr::UNSPECIFIED.into()) {
        all.insert(Ipv4Addr::UNSPECIFIED.into());
    }
    all.iter()
        .copied()
        .filter(|ip| !all.iter().any(|other| other != ip && covers(*other, *ip)))
        .collect()
}

fn covers(wide: IpAddr, ip: IpAddr) -> bool {
    wide == ip || (wide.is_unspecified() && wide.is_ipv4() == ip.is_ipv4())
}

/// An app's port that this balancer serves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Service {
    pub(super) app: String,
    pub(super) backend: String,
    pub(super) port: u16,
    /// Addresses to bind for the service port; empty if the port is already in use.
    pub(super) binds: Vec<SocketAddr>,
    pub(super) published: Option<Published>,
    /// Whether its tasks' machines have the service port, so that only its virtual hosts are served.
    pub(super) is_on_machine: bool,
    /// Whether it is reached by nothing but its domains.
    pub(super) is_unlisted: bool,
    /// Whether slow answers and quiet connections are awaited as without a balancer.
    pub(super) is_patient: bool,
    pub(super) is_http: bool,
    pub(super) is_checked: bool,
    /// Whether its app sleeps when it is idle.
    pub(super) sleeps: bool,
    pub(super) options: Options,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Server {
    /// The server's place in the ring of `balance source` and `uri`.
    pub(super) id: u32,
    pub(super) address: SocketAddr,
    pub(super) weight: u16,
}

/// Servers, keyed by backend name and then by server name.
pub(super) type Servers = BTreeMap<String, BTreeMap<String, Server>>;

/// A warning that something is not served as requested.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Warning {
    /// The id of an app, `http`, `https` or `network`.
    pub(super) subject: String,
    pub(super) message: String,
}

/// Everything that HAProxy should do.
#[derive(Debug, Clone, Default)]
pub(super) struct Plan {
    pub(super) services: Vec<Service>,
    pub(super) servers: Servers,
    /// The certificates of the virtual hosts, with paths that are relative to the work directory.
    pub(super) certificates: Vec<Served>,
    /// The domains with a password or with allowed networks, whether or not they are served.
    pub(super) protected: BTreeSet<Name>,
    pub(super) warnings: BTreeSet<Warning>,
    /// The backends that were taken out because HAProxy does not accept them.
    pub(super) refused: BTreeSet<String>,
    /// Whether something else has the port for HTTP.
    pub(super) lacks_http: bool,
    /// Whether nobody orders certificates, so that challenges belong to the apps.
    pub(super) lacks_authority: bool,
    /// Whether some ports are reached only on the cluster's network, and this machine is not on that.
    pub(super) is_detached: bool,
}

impl Plan {
    /// Builds the plan. `hosts` maps the host name of each target to its IP address.
    pub(super) fn new(
        settings: &Settings,
        routes: &Routes,
        hosts: &BTreeMap<String, IpAddr>,
    ) -> Self {
        let restricted =
            routes.apps.iter().flat_map(|it| &it.restricted_domains).map(|it| &it.name);
        let protected = routes
            .protected
            .iter()
            .chain(restricted)
            .filter_map(|it| Name::try_from(it.clone()).ok());
        let mut plan = Self { protected: protected.collect(), ..Self::default() };
        for app in &colours::merged(&routes.apps) {
            let served: Vec<_> =
                (0..app.ports.len()).filter(|index| settings.reaches(app, *index)).collect();
            if !served.is_empty() {
                plan.warn_about_stray_labels(app);
            }
            for index in served {
                match plan.service(settings, app, index) {
                    Ok(Some(service)) => plan.add(service, app, index, hosts),
                    Ok(None) => {}
                    Err(reason) => {
                        plan.warn(&app.id, format!("port {index} is not served: {reason}"))
                    }
                }
            }
        }
        plan.assign_ports(settings);
        plan.warn_about_shadowed_rules();
        plan
    }

    pub(super) fn warn(&mut self, subject: &str, message: String) {
        self.warnings.insert(Warning { subject: subject.to_owned(), message });
    }

    /// Closes the service port of the service at index `at`. Its virtual hosts keep working.
    pub(super) fn close_port(&mut self, at: usize, reason: &str) {
        let service = &mut self.services[at];
        service.binds.clear();
        let message = format!("service port {} is not open: {reason}", service.port);
        self.warnings.insert(Warning { subject: service.app.clone(), message });
    }

    /// The rules for virtual hosts and domains, in the order in which they are tried.
    pub(super) fn rules(&self) -> Vec<Rule<'_>> {
        rules(self.services.iter())
    }

    /// The backend of each app's first HTTP port.
    pub(super) fn by_app_id(&self) -> BTreeMap<&str, &str> {
        let mut backends = BTreeMap::new();
        for service in self.services.iter().filter(|it| it.is_http && !it.is_unlisted) {
            backends.entry(service.app.as_str()).or_insert(service.backend.as_str());
        }
        backends
    }

    pub(super) fn warn_about_stray_labels(&mut self, app: &App) {
        if let Some(warning) = colours::doubt(app) {
            self.warn(&app.id, warning);
        }
        for label in app.labels.keys().filter(|label| *label != "HAPROXY_GROUP") {
            let reason = match labels::split(label) {
                Some((index, _)) if index < app.ports.len() => continue,
                _ if labels::protective(label).is_some() && app.all_domains().next().is_some() => {
                    continue;
                }
                Some((index, _)) => {
                    format!("the app has no port {index}; ports are counted from 0")
                }
                None if colours::LABELS.contains(&label.as_str()) => continue,
                None => "this label is not supported".to_owned(),
            };
            self.warn(&app.id, format!("{} has no effect: {reason}", label.escape_debug()));
        }
    }

    fn options(&mut self, settings: &Settings, app: &App, index: usize) -> Result<Options, String> {
        let mut options = Options::default();
        for (label, value) in &app.labels {
            let Some((_, name)) = labels::split(label).filter(|(at, _)| *at == index) else {
                continue;
            };
            let warning = options.take(name, value, settings.allows_raw_labels);
            if let Some(warning) = warning.map_err(|reason| format!("{label} {reason}"))? {
                self.warn(&app.id, format!("{} {warning}", label.escape_debug()));
            }
        }
        for domain in domains::of_port(app, index) {
            match domain {
                Ok(domain) => options.domains.push(domain),
                Err(reason) => {
                    self.warn(&app.id, format!("a domain is not served: {}", reason.escape_debug()))
                }
            }
        }
        options.speaks_h2c |= options.domains.iter().any(|it| it.settings.h2c);
        if !options.domains.is_empty() {
            self.adopt_protections(settings, (app, index), &mut options)?;
        }
        Ok(options)
    }

    /// A domain's port may have another index than its user thinks. So a label that would protect nothing protects that.
    fn adopt_protections(
        &mut self,
        settings: &Settings,
        (app, index): (&App, usize),
        options: &mut Options,
    ) -> Result<(), String> {
        let is_read = |at: usize| {
            let is_passed_by =
                |it: Claim| it.address.is_some() || it.is_on_machine || it.port == 443;
            app.all_domains().any(|it| it.port_index == at)
                || app
                    .ports
                    .get(at)
                    .is_some_and(|it| it.is_tcp && !it.claim.is_some_and(is_passed_by))
        };
        for (label, value) in &app.labels {
            let Some((at, name)) = labels::protective(label) else { continue };
            if !at.is_some_and(is_read)
                && !app.labels.contains_key(&format!("HAPROXY_{index}_{name}"))
            {
                options
                    .take(name, value, settings.allows_raw_labels)
                    .map_err(|reason| format!("{label} {reason}"))?;
                self.warn(&app.id, format!("{label} names no port whose requests balancers read, so it protects the domains; move it into their settings"));
            }
        }
        Ok(())
    }

    pub(super) fn service(
        &mut self,
        settings: &Settings,
        app: &App,
        index: usize,
    ) -> Result<Option<Service>, String> {
        let (declared, mut options) = (&app.ports[index], self.options(settings, app, index)?);
        let is_unlisted = declared.undeclared.is_some() || settings.serves_only_domains(app, index);
        let published =
            Published::of(settings, declared, options.bind_address).filter(|_| !is_unlisted);
        if settings.serves_only_domains(app, index) {
            options = options.without_virtual_hosts();
        }
        let is_on_machine = declared.claim.is_some_and(|it| it.is_on_machine);
        if options.is_disabled
            || (is_on_machine && published.is_none() && options.hosts().next().is_none())
        {
            return Ok(None);
        }
        let prefix = format!("HAPROXY_{index}_");
        if let Some(address) = declared.claim.and_then(|it| it.address) {
            return Err(format!(
                "it is open only on {address}; give {prefix}VHOST to another port"
            ));
        }
        if published.as_ref().is_some_and(|it| it.impose_mode(&mut options)) {
            self.warn(&app.id, format!("{prefix}MODE has no effect on the ports 80 and 443"));
        }
        if !declared.is_tcp {
            return Err(format!("HAProxy does not balance UDP; set {prefix}ENABLED to false"));
        }
        for (name, other) in options.incomplete() {
            self.warn(&app.id, format!("{prefix}{name} has no effect without {prefix}{other}"));
        }
        let lent =
            options.checked_port.and_then(|index| app.ports.get(index)?.health_check.as_deref());
        if options.checked_port.is_some() && lent.is_none() {
            self.warn(&app.id, format!("{prefix}BACKEND_HEALTHCHECK_PORT_INDEX has no effect: that port has no health check"));
        }
        let check = declared.health_check.as_deref().or(lent);
        let is_http = options.is_http.unwrap_or_else(|| {
            options.needs_http() || matches!(check, Some("HTTP" | "MESOS_HTTP"))
        });
        if !is_http && options.auth.is_some() {
            return Err(format!("{prefix}AUTH needs HTTP, but {prefix}MODE is tcp"));
        }
        for name in if is_http { Vec::new() } else { options.remove_http() } {
            self.warn(&app.id, format!("{prefix}{name} has no effect while {prefix}MODE is tcp"));
        }
        if !is_http && !std::mem::take(&mut options.domains).is_empty() {
            self.warn(
                &app.id,
                format!("the domains of port {index} are not served while {prefix}MODE is tcp"),
            );
        }
        let port = options.port.unwrap_or(declared.service_port);
        let binds = match options.bind_address {
            _ if is_on_machine || is_unlisted => Vec::new(),
            None => settings.addresses(port),
            Some(ip) if settings.ips.iter().any(|ours| covers(*ours, ip)) => {
                vec![SocketAddr::new(ip, port)]
            }
            Some(ip) => {
                return Err(format!(
                    "{prefix}BIND_ADDR must be an address of the balancer's `--ip`, not {ip}"
                ));
            }
        };
        let number = declared.undeclared.map_or(port.to_string(), |it| format!("port{it}"));
        let backend = format!("{}_{number}", identifier(app.id.trim_start_matches('/')));
        if (port == 0 && !is_unlisted) || self.servers.contains_key(&backend) {
            return Err(format!(
                "it needs a service port of its own, not {port}; set {prefix}PORT"
            ));
        }
        let is_checked = check.is_some();
        options.port.take_if(|port| *port == declared.service_port);
        Ok(Some(Service {
            app: app.id.clone(),
            backend,
            port,
            binds,
            published,
            is_on_machine,
            is_unlisted,
            is_patient: declared.is_of_service,
            is_http,
            is_checked,
            sleeps: app.sleeps,
            options,
        }))
    }

    fn add(&mut self, service: Service, app: &App, index: usize, hosts: &BTreeMap<String, IpAddr>) {
        let mut servers = BTreeMap::new();
        for target in &app.ports[index].targets {
            let Some(ip) = hosts.get(&target.host) else {
                self.warn(
                    &app.id,
                    format!(
                        "the tasks on {:?} get no requests: this machine cannot resolve that name",
                        target.host
                    ),
                );
                continue;
            };
            let server =
                Server { id: 0, address: SocketAddr::new(*ip, target.port), weight: target.weight };
            servers.insert(identifier(&target.task), server);
        }
        let mut taken = BTreeSet::new();
        for (name, server) in &mut servers {
            server.id = (server_id(name)..).find(|id| taken.insert(*id)).unwrap_or_default();
        }
        self.servers.insert(service.backend.clone(), servers);
        self.services.push(service);
    }

    /// Assigns each listen address to one service. A published port wins, then one assigned by Marathon, then one
    /// requested by a label.
    fn assign_ports(&mut self, settings: &Settings) {
        let own =
            [settings.http_port, settings.https_port, settings.admin_port, settings.app_id_port];
        let published = self.assign_published(&own);
        let mut order = Vec::from_iter(0..self.services.len());
        order.retain(|at| !self.services[*at].is_on_machine && !self.services[*at].is_unlisted);
        order.sort_by_key(|at| self.services[*at].options.port.is_some());
        let mut owners: BTreeMap<u16, Vec<(IpAddr, usize)>> = BTreeMap::new();
        for at in order {
            let Service { port, binds, .. } = &self.services[at];
            let owners = owners.entry(*port).or_default();
            let overlaps =
                |ip| binds.iter().any(|bind| covers(ip, bind.ip()) || covers(bind.ip(), ip));
            let publisher = published.get(port).copied().filter(|it| *it != at);
            let owner = publisher.or_else(|| Some(owners.iter().find(|(ip, _)| overlaps(*ip))?.1));
            if own.contains(port) {
                self.close_port(at, "the balancer itself uses it; choose another port");
            } else if let Some(owner) = owner {
                let reason = format!("{} uses it; choose another port", self.services[owner].app);
                self.close_port(at, &reason);
            } else {
                owners.extend(binds.iter().map(|bind| (bind.ip(), at)));
            }
        }
    }

    fn warn_about_shadowed_rules(&mut self) {
        let mut claims = BTreeMap::<_, BTreeSet<_>>::new();
        for (at, service) in self.services.iter().enumerate() {
            for host in service.options.hosts() {
                claims.entry(host).or_default().insert(at);
            }
        }
        // Hosts that the same services claim have the same conflicts, so one stands for all.
        let contested: BTreeMap<_, _> =
            claims.into_iter().rev().map(|(host, rivals)| (rivals, host)).collect();
        let mut warnings = BTreeMap::new();
        for (rivals, host) in contested.into_iter().filter(|(rivals, _)| rivals.len() > 1) {
            let mut owners = BTreeMap::new();
            let rules = rules(rivals.iter().map(|at| &self.services[*at])).into_iter();
            for Rule { path, service, .. } in rules.filter(|it| it.hosts().any(|it| it == host)) {
                let owner = *owners.entry(path).or_insert(service);
                if owner.backend != service.backend {
                    warnings.entry((&service.backend, &owner.backend)).or_insert_with(|| Warning {
                        subject: service.app.clone(),
                        message: format!(
                            "requests for {host}{path} go to {}, which claims the same route",
                            owner.app
                        ),
                    });
                }
            }
        }
        self.warnings.extend(warnings.into_values());
    }
}

/// An id that is the same on all balancers and after every reload. HAProxy's ring uses only its lowest 20 bits.
fn server_id(name: &str) -> u32 {
    1 + u32::from_str_radix(&net::certificate::digest(name.as_bytes())[..5], 16).unwrap_or_default()
}

/// Converts an app or task id to a valid HAProxy identifier.
pub(super) fn identifier(id: &str) -> String {
    id.replace(|c: char| !c.is_ascii_alphanumeric() && !"-.".contains(c), "_")
}
