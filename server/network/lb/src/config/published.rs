//! The configuration that shares the ports 80 and 443 between the virtual hosts and a service that publishes them.

use std::collections::BTreeSet;
use std::fmt::{self, Formatter};
use std::net::SocketAddr;

use super::{acl, frontend};
use crate::plan::{Plan, Service};

/// Where TLS is ended for the virtual hosts while a service has the rest of port 443.
pub(super) const OWN_TLS: &str = "unix@https.sock";

/// Returns the condition under which an ACME challenge is the balancer's: it orders certificates only for virtual hosts.
pub(super) fn own_challenges(
    f: &mut Formatter<'_>,
    plan: &Plan,
) -> Result<&'static str, fmt::Error> {
    let (names, _) = hosts(plan.services.iter());
    writeln!(f, "  acl is_own_host always_false")?;
    acl(f, "is_own_host var(txn.host) -m str", &names)?;
    Ok(" is_own_host")
}

/// Sorts the connections by the name in their TLS greeting. Without a certificate, those for the virtual hosts of other
/// apps are refused, as they would be if nobody published the port.
pub(super) fn pass_through(
    f: &mut Formatter<'_>,
    binds: &[SocketAddr],
    plan: &Plan,
    publisher: &Service,
) -> fmt::Result {
    let has_tls = !plan.certificates.is_empty();
    let (names, suffixes) =
        hosts(plan.services.iter().filter(|it| has_tls || it.app != publisher.app));
    frontend(f, "published_https_in", binds, "")?;
    writeln!(f, "  mode tcp\n  default_backend {}", publisher.backend)?;
    if names.is_empty() && suffixes.is_empty() {
        return Ok(());
    }
    acl(f, "is_vhost req.ssl_sni -i -m str", &names)?;
    acl(f, "is_vhost req.ssl_sni -i -m end", &suffixes)?;
    writeln!(f, "  tcp-request inspect-delay 10s")?;
    if !has_tls {
        return writeln!(f, "  tcp-request content reject if is_vhost");
    }
    // The rule waits for the greeting. The frontend behind the socket has the timeouts that count.
    writeln!(
        f,
        "  tcp-request content accept if is_vhost
  use_backend own_tls if is_vhost

backend own_tls
  mode tcp
  timeout tunnel 24d
  server own {OWN_TLS} send-proxy-v2"
    )
}

/// The names of the virtual hosts without their ports, and the endings that their wildcards stand for.
fn hosts<'a>(services: impl Iterator<Item = &'a Service>) -> (Vec<String>, Vec<String>) {
    let all = services.flat_map(|it| it.options.hosts()).filter_map(|it| it.split(':').next());
    let (wildcards, names): (BTreeSet<_>, BTreeSet<_>) = all.partition(|it| it.starts_with('*'));
    let suffixes = wildcards.into_iter().map(|it| it.trim_start_matches('*').to_owned());
    (names.into_iter().map(str::to_owned).collect(), suffixes.collect())
}
