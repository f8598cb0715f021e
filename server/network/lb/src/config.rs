//! Renders HAProxy's configuration for a plan, without any I/O. Paths are relative to the work directory.
//!
//! After a reload, the old HAProxy worker keeps its idle connections open, because closing a connection could lose a
//! request that is in flight. However, the old worker's server list can no longer be updated. So the old worker
//! forwards any further request to the current worker through `handover.sock`, and closes the connection after the
//! response.

mod domains;
pub(super) mod holding;
mod published;
pub(super) mod routing;

use std::collections::BTreeSet;
use std::fmt::{self, Formatter};
use std::net::{Ipv4Addr, SocketAddr};

use super::plan::{Plan, Server, Service, Settings};
use super::published::Door;
use super::requests;

const HEAD: &str =
    "  # Otherwise a second HAProxy on the same port would silently get a share of the connections.
  noreuseport
  fd-hard-limit 100000
  # Since 3.3, the default ends a worker after 50 reloads, whatever its connections.
  mworker-max-reloads 1000000
  set-var proc.leaving int(0)
  stats socket unix@worker.sock mode 600 level admin
  ssl-default-bind-options ssl-min-ver TLSv1.2
  # Room for 60 KB of headers, as the cookies of a single sign-on can have.
  tune.bufsize 65536
  tune.http.maxhdr 256
.if version_atleast(3.5-dev0)
  # Otherwise the workers move into an empty folder, and no longer find our sockets.
  set-dumpable
.endif

defaults
  mode http
  retries 5
  option redispatch 1
  http-reuse always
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
  http-request set-var(txn.domain) req.hdr(x-ekiden-domain)
  http-request set-var(txn.client) req.hdr_ip(x-ekiden-client)
  http-request del-header x-ekiden-backend
  http-request del-header x-ekiden-domain
  http-request del-header x-ekiden-client
  use_backend %[var(txn.backend)]

backend current_worker
  # The current worker has the timeouts that count.
  timeout server 24d
  timeout tunnel 24d
  http-request set-header x-ekiden-backend %[var(txn.backend)]
  http-request set-header x-ekiden-domain %[var(txn.domain)]
  http-request set-header x-ekiden-client %[var(txn.client)]
  # A kept connection could lead to a worker that has been replaced too. Only HTTP/2 carries the trailers of gRPC.
  option http-server-close
  http-reuse never
  server current unix@handover.sock send-proxy-v2 proto h2

backend rates
  stick-table type binary len 20 size 200k expire 1m store http_req_rate(1m)

backend logins
  stick-table type binary len 32 size 10k expire 10m store gpc0
";

/// Sets `txn.client` to the visitor's address. Behind a trusted proxy, that is the last one which the proxy has named.
const CLIENT: &str = "  http-request set-var(txn.client) src
  http-request set-var(txn.client) req.hdr_ip(x-forwarded-for,-1) if trusted
";
/// Replaces the forwarding headers, unless a trusted proxy sent them.
const HEADERS: &str = "  option idle-close-on-response
  http-request del-header '^(forwarded|x.real.ip|x.forwarded.(for|host|port|proto))$' -m reg unless trusted
  http-request add-header X-Forwarded-For %[src]
  http-request set-header X-Forwarded-Port %[dst_port] unless { req.hdr(x-forwarded-port) -m found }
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)] unless { req.hdr(x-forwarded-proto) -m found }
  http-request set-header X-Forwarded-Host %[req.fhdr(host)] unless { req.hdr(x-forwarded-host) -m found }
  http-request set-header X-Real-IP %[var(txn.client)] unless { req.hdr(x-real-ip) -m found }
.if version_atleast(2.9)
  # These versions end a silent stream after `timeout client`.
  http-request set-timeout client 1d if { req.hdr(content-type) -m beg application/grpc }
.endif
";
/// The last lines of every public HTTP frontend.
const FORWARD: &str = "  use_backend current_worker if { stopping } { var(proc.leaving) -m int 0 }
  use_backend %[var(txn.backend)]
";
/// Health check options for a backend server. HAProxy also marks the server as down when connections for real requests
/// fail. Otherwise retries could keep alternating between dead servers.
const CHECK: &str =
    " check inter 2s downinter 500ms fall 2 rise 1 observe layer4 error-limit 2 on-error mark-down";
/// An app may close an idle connection just as it is reused, which loses a request. None does so within a second, and with
/// this delay no connection rests longer. On 2.6, a server that is added later reuses nothing without both options.
const POOL: &str = " pool-max-conn -1 pool-purge-delay 100ms";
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
/// Stands for any server, where only the options count.
const ANY_SERVER: Server = Server {
    id: 1,
    address: SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 1),
    weight: 1,
};
/// HAProxy reads at most 64 words from a line.
const WORDS_PER_LINE: usize = 50;

/// Renders HAProxy's configuration. `list` is the name of the file that lists the plan's certificates.
pub(super) fn text(settings: &Settings, plan: &Plan, list: &str) -> String {
    render(settings, plan, list, |f, service| {
        let mut servers = plan.servers.get(&service.backend).into_iter().flatten();
        servers.try_for_each(|(name, to)| writeln!(f, "  server {name} {}", server(service, to)))
    })
}

/// The part of the configuration that only a reload can change.
pub(super) fn frame(settings: &Settings, plan: &Plan) -> String {
    render(settings, plan, "", |f, service| writeln!(f, "{}", server(service, &ANY_SERVER)))
}

fn render(
    settings: &Settings,
    plan: &Plan,
    list: &str,
    servers: impl Fn(&mut Formatter<'_>, &Service) -> fmt::Result,
) -> String {
    let text = fmt::from_fn(|f| {
        // A reload must not end the WebSockets of a service.
        let is_patient = plan.services.iter().any(|it| it.is_patient);
        writeln!(f, "global\n  hard-stop-after {}", if is_patient { "24d" } else { "1h" })?;
        f.write_str(if plan.services.iter().any(|it| it.sleeps) { holding::LOAD } else { "" })?;
        write!(f, "{HEAD}{}", requests::RING)?;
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
        write!(f, "{HEADERS}{FORWARD}")?;
        for service in &plan.services {
            service_port(f, settings, service)?;
            backend(f, service)?;
            holding::server(f, service)?;
            servers(f, service)?;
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
    let pool = if service.is_http && !service.options.closes_connections { POOL } else { "" };
    let protocol = if service.is_http && service.options.speaks_h2c { " proto h2" } else { "" };
    format!("{address} id {id} weight {weight}{check}{pool}{protocol}{options}")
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
        writeln!(f, "  acl trusted always_false")?;
    }
    acl(f, "trusted src", &settings.trusted_proxies)?;
    f.write_str(CLIENT)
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
    f.write_str(requests::LOG)?;
    routing::site(f, plan)?;
    let publisher = plan.behind(&Door::Http).map(|at| &plan.services[at].backend);
    if challenges.is_some() {
        let is_ours = if publisher.is_some() { published::own_challenges(f, plan)? } else { "" };
        writeln!(
            f,
            "{CHOOSE} str(acme_challenges) if {{ path_beg /.well-known/acme-challenge/ }}{is_ours}"
        )?;
    }
    routing::choose(f, plan)?;
    let port = routing::port(settings.https_port, 443);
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
            if options.domains.is_empty() { "" } else { " !{ var(txn.route) -m found }" };
        writeln!(
            f,
            "  http-request redirect prefix https://%[var(txn.host)]{port} code 301 if {{ var(txn.backend) -m str {backend} }} !{{ var(txn.secure) -m found }}{of_label}"
        )?;
    }
    routing::answer(f, settings, plan)?;
    let Some(backend) = publisher else { return write!(f, "{HEADERS}{FORWARD}") };
    // Under Docker, the service would get this header from the user's own proxy.
    writeln!(f, "  http-request set-var(txn.proto) req.hdr(x-forwarded-proto) if {UNDECIDED}")?;
    write!(f, "{CHOOSE} str({backend}) if {UNDECIDED}\n{HEADERS}")?;
    writeln!(
        f,
        "  http-request set-header X-Forwarded-Proto %[var(txn.proto)] if {{ var(txn.proto) -m found }}"
    )?;
    f.write_str(FORWARD)
}

fn https(f: &mut Formatter<'_>, settings: &Settings, plan: &Plan, list: &str) -> fmt::Result {
    let publisher = plan.behind(&Door::Https).map(|at| &plan.services[at]);
    let (binds, tls) =
        (settings.addresses(settings.https_port), format!(" ssl crt-list {list} alpn h2,http/1.1"));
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
    writeln!(f, "{}  http-request set-var(txn.secure) bool(1)", requests::LOG)?;
    routing::site(f, plan)?;
    routing::choose(f, plan)?;
    routing::answer(f, settings, plan)?;
    if publisher.is_some() {
        // A browser shares a connection among the names of a certificate, and this makes it open another for the service.
        writeln!(f, "  http-request return status 421 if {UNDECIDED}")?;
    }
    write!(f, "{HEADERS}{FORWARD}")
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
        write!(f, "{CHOOSE} str({backend})\n{HEADERS}{FORWARD}")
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
    domains::users(f, service)?;
    let head = raw(service, "BACKEND_HEAD").unwrap_or_else(|| {
        format!("backend {backend}\n  balance {}\n  mode {}", balance(service), mode(service))
    });
    writeln!(f, "\n{head}")?;
    f.write_str(if service.is_patient { PATIENCE } else { "" })?;
    if options.closes_connections && service.is_http {
        writeln!(f, "  option http-server-close\n  http-reuse never")?;
    }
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
    domains::refusals(f, service)?;
    holding::rules(f, service)?;
    domains::rewrites(f, service)?;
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
        writeln!(f, "{}", without_prefix(path))?;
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

/// The rule that removes `prefix` from the path of a request.
fn without_prefix(prefix: &str) -> String {
    format!(r"  http-request replace-path '^{}/?(.*)' '/\1'", escaped(prefix.trim_end_matches('/')))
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
