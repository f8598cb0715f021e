//! Renders HAProxy's configuration for a plan, without any I/O. Paths are relative to the work directory.
//!
//! After a reload, the old HAProxy worker keeps its idle connections open, because closing a connection could lose a
//! request that is in flight. However, the old worker's server list can no longer be updated. So the old worker
//! forwards any further request to the current worker through `handover.sock`, and closes the connection after the
//! response.

mod published;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::{self, Formatter};
use std::net::SocketAddr;

use super::domains::{Domain, Rule};
use super::plan::{Plan, Server, Service, Settings};
use super::published::Door;

const HEAD: &str =
    "  # Otherwise a second HAProxy on the same port would silently get a share of the connections.
  noreuseport
  fd-hard-limit 100000
  # Since 3.3, the default ends a worker after 50 reloads, whatever its connections.
  mworker-max-reloads 1000000
  set-var proc.leaving int(0)
  stats socket unix@worker.sock mode 600 level admin
  ssl-default-bind-options ssl-min-ver TLSv1.2

defaults
  mode http
  retries 5
  option redispatch 1
  option http-server-close
  option clitcpka
  hash-type consistent
  # Long enough for a lost packet to be sent again.
  timeout connect 1500ms
  timeout client 30s
  timeout server 30s
  timeout queue 30s
  timeout tunnel 1h
  timeout http-request 15s
  timeout http-keep-alive 120s

frontend stats
  bind unix@stats.sock mode 600
  http-request use-service prometheus-exporter if { path /metrics }
  stats enable

frontend from_old_workers
  bind unix@handover.sock mode 600 accept-proxy
  option idle-close-on-response
  http-request set-var(txn.backend) req.hdr(x-ekiden-backend)
  http-request del-header x-ekiden-backend
  use_backend %[var(txn.backend)]

backend current_worker
  # The current worker has the timeouts that count.
  timeout server 24d
  timeout tunnel 24d
  http-request set-header x-ekiden-backend %[var(txn.backend)]
  server current unix@handover.sock send-proxy-v2
";

/// The last lines of every public HTTP frontend. They replace the forwarding headers, unless a trusted proxy sent them.
const FORWARD: &str = "  option idle-close-on-response
  http-request del-header '^(forwarded|x.real.ip|x.forwarded.(for|host|port|proto))$' -m reg unless trusted
  http-request add-header X-Forwarded-For %[src]
  http-request set-header X-Forwarded-Port %[dst_port] unless { req.hdr(x-forwarded-port) -m found }
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)] unless { req.hdr(x-forwarded-proto) -m found }
  use_backend current_worker if { stopping } { var(proc.leaving) -m int 0 }
  use_backend %[var(txn.backend)]
";
/// Health check options for a backend server. HAProxy also marks the server as down when connections for real requests
/// fail. Otherwise retries could keep alternating between dead servers.
const CHECK: &str =
    " check inter 2s downinter 500ms fall 2 rise 1 observe layer4 error-limit 2 on-error mark-down";
/// For the backend of a service. HAProxy's longest timeout is 24 days, and keep-alive probes find the peers that are gone.
const PATIENCE: &str = "  timeout server 1d\n  timeout tunnel 24d\n  option srvtcpka\n";
/// Ends the connections of a server whose machine has been silent for four seconds.
const PROBES: &str =
    "  option srvtcpka\n  srvtcpka-idle 1s\n  srvtcpka-intvl 1s\n  srvtcpka-cnt 3\n";
/// Sends the requests that they carried to another server, if that is safe.
const REPETITION: &str =
    "  retry-on conn-failure empty-response\n  http-request disable-l7-retry unless METH_GET\n";
const CHOOSE: &str = "  http-request set-var(txn.backend)";
const UNDECIDED: &str = "!{ var(txn.backend) -m found }";
/// HAProxy reads at most 64 words from a line.
const WORDS_PER_LINE: usize = 50;

/// Renders HAProxy's configuration. `list` is the name of the file that lists the plan's certificates.
pub(super) fn text(settings: &Settings, plan: &Plan, list: &str) -> String {
    let text = fmt::from_fn(|f| {
        // A reload must not end the WebSockets of a service.
        let is_patient = plan.services.iter().any(|it| it.is_patient);
        writeln!(f, "global\n  hard-stop-after {}", if is_patient { "24d" } else { "1h" })?;
        f.write_str(HEAD)?;
        if !plan.lacks_http {
            http(f, settings, plan)?;
        }
        https(f, settings, plan, list)?;
        http_frontend(
            f,
            settings,
            "marathon_http_appid_in",
            &settings.addresses(settings.app_id_port),
            "",
        )?;
        for (app, backend) in plan.by_app_id() {
            writeln!(
                f,
                "{CHOOSE} str({backend}) if {{ req.hdr(x-marathon-app-id) -m str {app} }}"
            )?;
        }
        f.write_str(FORWARD)?;
        for service in &plan.services {
            service_port(f, settings, service)?;
            backend(f, service)?;
            for (name, to) in plan.servers.get(&service.backend).into_iter().flatten() {
                writeln!(f, "  server {name} {}", server(service, to))?;
            }
        }
        Ok(())
    });
    text.to_string()
}

/// The addresses on which a configuration listens.
pub(super) fn binds(text: &str) -> BTreeSet<SocketAddr> {
    let lines = text.lines().filter_map(|line| line.strip_prefix("  bind "));
    lines.filter_map(|it| it.split(' ').next()?.parse().ok()).collect()
}

/// The text that follows a backend server's name. The same text is used in the HAProxy configuration and in the runtime
/// command that adds the server.
pub(super) fn server(service: &Service, Server { id, address, weight }: &Server) -> String {
    // Marathon decides which tasks are healthy. HAProxy's own check only serves to detect dead servers sooner, and it
    // keeps working while Marathon is unreachable.
    let check = if service.is_checked { CHECK } else { "" };
    let options: String =
        service.options.server_options.iter().flat_map(|option| [" ", option]).collect();
    format!("{address} id {id} weight {weight}{check}{options}")
}

fn frontend(f: &mut Formatter<'_>, name: &str, binds: &[SocketAddr], options: &str) -> fmt::Result {
    writeln!(f, "\nfrontend {name}")?;
    binds.iter().try_for_each(|bind| {
        // Make IPv6 sockets IPv6-only. On a dual-stack socket, IPv4 clients would appear with addresses such as
        // `::ffff:10.0.0.1`.
        let family = if bind.is_ipv6() { " v6only" } else { "" };
        writeln!(f, "  bind {bind}{family}{options}")
    })
}

fn http_frontend(
    f: &mut Formatter<'_>,
    settings: &Settings,
    name: &str,
    binds: &[SocketAddr],
    options: &str,
) -> fmt::Result {
    frontend(f, name, binds, options)?;
    trusted(f, settings)
}

fn trusted(f: &mut Formatter<'_>, settings: &Settings) -> fmt::Result {
    if settings.trusted_proxies.is_empty() {
        return writeln!(f, "  acl trusted always_false");
    }
    acl(f, "trusted src", &settings.trusted_proxies)
}

/// Declares an ACL, given with its name and its way of matching, if it has any patterns.
fn acl(f: &mut Formatter<'_>, head: &str, patterns: &[String]) -> fmt::Result {
    patterns
        .chunks(WORDS_PER_LINE)
        .try_for_each(|line| writeln!(f, "  acl {head} {}", line.join(" ")))
}

fn http(f: &mut Formatter<'_>, settings: &Settings, plan: &Plan) -> fmt::Result {
    let challenges = settings.challenges.filter(|_| !plan.lacks_authority);
    if let Some(address) = challenges {
        writeln!(
            f,
            "\nbackend acme_challenges\n  http-request set-header Host {address}\n  server ekiden {address}"
        )?;
    }
    http_frontend(f, settings, "marathon_http_in", &settings.addresses(settings.http_port), "")?;
    site(f, plan)?;
    let publisher = plan.behind(&Door::Http).map(|at| &plan.services[at].backend);
    if challenges.is_some() {
        let is_ours = if publisher.is_some() { published::own_challenges(f, plan)? } else { "" };
        writeln!(
            f,
            "{CHOOSE} str(acme_challenges) if {{ path_beg /.well-known/acme-challenge/ }}{is_ours}"
        )?;
    }
    virtual_hosts(f, plan)?;
    let port = if settings.https_port == 443 {
        String::new()
    } else {
        format!(":{}", settings.https_port)
    };
    // A trusted proxy may have ended TLS already.
    writeln!(
        f,
        "  http-request set-var(txn.secure) bool(1) if trusted {{ req.hdr(x-forwarded-proto) -i https }}"
    )?;
    for Service { backend, options, .. } in
        plan.services.iter().filter(|service| service.options.redirects_to_https)
    {
        // A domain has its own say.
        let of_label =
            if options.domains.is_empty() { "" } else { " !{ var(txn.redirects) -m found }" };
        writeln!(
            f,
            "  http-request redirect prefix https://%[var(txn.host)]{port} code 301 if {{ var(txn.backend) -m str {backend} }} !{{ var(txn.secure) -m found }}{of_label}"
        )?;
    }
    if plan.services.iter().any(|it| !it.options.domains.is_empty()) {
        writeln!(
            f,
            "  http-request redirect prefix https://%[var(txn.host)]{port} code 308 if {{ var(txn.redirects) -m bool }} !{{ var(txn.secure) -m found }}"
        )?;
    }
    if let Some(backend) = publisher {
        writeln!(f, "{CHOOSE} str({backend}) if {UNDECIDED}")?;
    }
    f.write_str(FORWARD)
}

fn https(f: &mut Formatter<'_>, settings: &Settings, plan: &Plan, list: &str) -> fmt::Result {
    let publisher = plan.behind(&Door::Https).map(|at| &plan.services[at]);
    let (binds, tls) = (settings.addresses(settings.https_port), format!(" ssl crt-list {list}"));
    if let Some(publisher) = publisher {
        published::pass_through(f, &binds, plan, publisher)?;
    }
    if plan.certificates.is_empty() {
        return Ok(());
    }
    frontend(f, "marathon_https_in", if publisher.is_some() { &[] } else { &binds[..] }, &tls)?;
    if publisher.is_some() {
        writeln!(f, "  bind {} mode 600 accept-proxy{tls}", published::OWN_TLS)?;
    }
    trusted(f, settings)?;
    site(f, plan)?;
    virtual_hosts(f, plan)?;
    f.write_str(FORWARD)
}

/// Chooses the backend, after [`site`].
fn virtual_hosts(f: &mut Formatter<'_>, plan: &Plan) -> fmt::Result {
    for Service { backend, options, .. } in &plan.services {
        acl(f, &format!("{backend} var(txn.site) -m str"), &options.vhosts)?;
    }
    for Rule { path, service: Service { backend, options, .. }, domain } in plan.rules() {
        if let Some(domain) = domain {
            domain_rule(f, plan, backend, domain)?;
            continue;
        }
        write!(f, "{CHOOSE} str({backend}) if {UNDECIDED} {backend}")?;
        if !path.is_empty() {
            let case = if options.paths.ignores_case { " -i" } else { "" };
            let method = options.paths.method.as_deref().unwrap_or("beg");
            write!(f, " {{ path{case} -m {method} '{path}' }}")?;
        }
        writeln!(f)?;
    }
    Ok(())
}

/// Also sets `txn.redirects`. Nobody is sent to HTTPS before there is a certificate.
fn domain_rule(f: &mut Formatter<'_>, plan: &Plan, backend: &str, domain: &Domain) -> fmt::Result {
    let (host, path) = (domain.name.host(), domain.name.path());
    let mut fits = format!("{UNDECIDED} {{ var(txn.site) -m str {host} }}");
    if !path.is_empty() {
        // `/api` has `/api/orders`, but not `/apis`.
        fits += &format!(" {{ path,concat(/) -m beg {path}/ }}");
    }
    let redirects = u8::from(domain.redirects && plan.has_certificate(host));
    writeln!(f, "  http-request set-var(txn.redirects) bool({redirects}) if {fits}")?;
    writeln!(f, "{CHOOSE} str({backend}) if {fits}")
}

/// Sets `txn.site` to the virtual host that fits a request best: one with its port, one without, or the longest wildcard.
fn site(f: &mut Formatter<'_>, plan: &Plan) -> fmt::Result {
    writeln!(f, "  http-request set-var(txn.host) req.fhdr(host),field(1,:),lower,rtrim(.)")?;
    writeln!(f, "  http-request set-var(txn.site) var(txn.host)")?;
    let hosts = Vec::from_iter(BTreeSet::from_iter(
        plan.services.iter().flat_map(|it| it.options.hosts()).map(str::to_owned),
    ));
    let with_port: Vec<_> = hosts.iter().filter(|host| host.contains(':')).cloned().collect();
    if !with_port.is_empty() {
        acl(f, "has_port req.fhdr(host) -i -m str", &with_port)?;
        writeln!(f, "  http-request set-var(txn.site) req.fhdr(host),lower if has_port")?;
    }
    let mut suffixes: Vec<_> = hosts.iter().filter_map(|host| host.strip_prefix('*')).collect();
    suffixes.sort_by_key(|suffix| Reverse(suffix.len()));
    if !suffixes.is_empty() {
        acl(f, "is_known var(txn.site) -m str", &hosts)?;
    }
    suffixes.into_iter().try_for_each(|suffix| {
        writeln!(f, "  http-request set-var(txn.site) str(*{suffix}) if {{ var(txn.site) -m end {suffix} }} !is_known")
    })
}

fn service_port(f: &mut Formatter<'_>, settings: &Settings, service: &Service) -> fmt::Result {
    let Service { backend, binds, options, .. } = service;
    let published = service.published_binds().iter().filter(|it| !binds.contains(it));
    let binds = &Vec::from_iter(binds.iter().chain(published).copied());
    if binds.is_empty() {
        return Ok(());
    }
    let tls = options.certificates.iter().map(|file| format!(" ssl crt '{file}'"));
    let bind_options: String =
        tls.chain(raw(service, "BIND_OPTIONS").map(|extra| format!(" {extra}"))).collect();
    // Since 3.3, HAProxy refuses a frontend that has the name of a backend.
    let name = format!("{backend}_in");
    if service.is_http {
        http_frontend(f, settings, &name, binds, &bind_options)?;
        write!(f, "{CHOOSE} str({backend})\n{FORWARD}")
    } else {
        frontend(f, &name, binds, &bind_options)?;
        writeln!(f, "  mode tcp\n  default_backend {backend}")
    }
}

fn backend(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    let Service { backend, options, .. } = service;
    if let Some([_, user, hash]) = &options.auth {
        writeln!(f, "\nuserlist user_{backend}\n  user '{user}' password '{hash}'")?;
    }
    let head = raw(service, "BACKEND_HEAD").unwrap_or_else(|| {
        format!("backend {backend}\n  balance {}\n  mode {}", balance(service), mode(service))
    });
    writeln!(f, "\n{head}")?;
    f.write_str(if service.is_patient { PATIENCE } else { "" })?;
    if options.retries_lost {
        write!(f, "{PROBES}{}", if service.is_http { REPETITION } else { "" })?;
    }
    acl(f, "network_allowed src", &options.allowed_networks)?;
    if !options.allowed_networks.is_empty() {
        let refusal =
            if service.is_http { "http-request deny" } else { "tcp-request content reject" };
        writeln!(f, "  {refusal} unless network_allowed")?;
    }
    if let Some([realm, ..]) = &options.auth {
        writeln!(f, "  http-request auth realm '{realm}' unless {{ http_auth(user_{backend}) }}")?;
    }
    if options.is_sticky {
        // With `dynamic`, HAProxy derives the cookie from the server's address, so all balancers recognise the same
        // cookie.
        let own = raw(service, "BACKEND_STICKY_OPTIONS");
        let cookie =
            own.as_deref().unwrap_or("cookie mesosphere_server_id insert indirect nocache");
        for line in cookie.lines().map(str::trim) {
            writeln!(f, "  {line}{}", if line.starts_with("cookie ") { " dynamic" } else { "" })?;
        }
        writeln!(f, "  dynamic-cookie-key {backend}")?;
    }
    rewrites(f, service)
}

fn rewrites(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    let options = &service.options;
    if let Some(path) = &options.root_redirect {
        let path = literal(path);
        writeln!(f, "  http-request redirect location '{path}' code 301 if {{ path / }}")?;
    }
    if let Some(path) = &options.stripped_path {
        let prefix = escaped(path.trim_end_matches('/'));
        writeln!(f, r"  http-request replace-path '^{prefix}/?(.*)' '/\1'")?;
    }
    if let Some(path) = &options.location_path {
        let prefix = literal(path.trim_end_matches('/'));
        let hosts =
            Vec::from_iter(options.hosts()).join("|").replace('.', "[.]").replace('*', "[^/]+");
        writeln!(
            f,
            r"  http-response replace-header Location '^(https?://({hosts})(:[0-9]+)?)?(/([^/].*)?)$' '{prefix}\4'"
        )?;
    }
    if options.uses_hsts {
        writeln!(f, "  http-response set-header Strict-Transport-Security max-age=15768000")?;
    }
    raw(service, "BACKEND_HTTP_OPTIONS").map_or(Ok(()), |lines| writeln!(f, "  {lines}"))
}

/// `text` in a place where HAProxy expands `%`.
fn literal(text: &str) -> String {
    text.replace('%', "%%")
}

/// `text` in a regular expression.
fn escaped(text: &str) -> String {
    let is_special = |c: char| c.is_ascii_punctuation() && !"/-_".contains(c);
    text.chars().flat_map(|c| is_special(c).then_some('\\').into_iter().chain([c])).collect()
}

fn balance(service: &Service) -> &str {
    service.options.balance.as_deref().unwrap_or("roundrobin")
}

fn mode(service: &Service) -> &'static str {
    if service.is_http { "http" } else { "tcp" }
}

/// The value of a label that contains raw HAProxy configuration, with its placeholders filled in.
fn raw(service: &Service, name: &str) -> Option<String> {
    let text = service.options.raw.get(name)?.replace("{backend}", &service.backend);
    let text = text.replace("{balance}", balance(service)).replace("{mode}", mode(service));
    Some(text.replace("{{", "{").replace("}}", "}"))
}
