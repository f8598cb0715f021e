//! The rules by which a backend obeys the settings of its domains. They cost the requests to other backends nothing.

use std::fmt::{self, Formatter};

use super::{acl, without_prefix};
use crate::domains::Domain;
use crate::plan::Service;

/// Those that need rules, each with a name for its ACLs. So any other comes and goes without a reload.
fn with_rules(service: &Service) -> impl Iterator<Item = (String, &Domain)> {
    let needs_rules = |Domain { settings, .. }: &&Domain| {
        settings.restricts() || settings.rate_limit.is_some() || settings.strip_prefix
    };
    let all = service.options.domains.iter().filter(needs_rules).enumerate();
    all.map(|(number, it)| (format!("{}_domain{number}", service.backend), it))
}

/// The sections that have to stand outside of the backend.
pub(super) fn users(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    let mut logins = with_rules(service).filter_map(|(id, it)| Some((id, it.settings.login()?)));
    logins.try_for_each(|(id, (user, hash))| {
        writeln!(f, "\nuserlist {id}\n  user '{user}' password '{hash}'")
    })
}

pub(super) fn refusals(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    for (id, Domain { name, settings, .. }) in with_rules(service) {
        writeln!(f, "  acl {id} var(txn.domain) -m str {name}")?;
        if !settings.allow.is_empty() {
            acl(f, &format!("{id}_allowed var(txn.client) -m ip"), &settings.allow)?;
            writeln!(f, "  http-request deny if {id} !{id}_allowed")?;
        }
        if let Some(limit) = settings.rate_limit {
            // A host can choose any IPv6 address in its /64.
            writeln!(
                f,
                "  http-request track-sc0 var(txn.client),ipmask(32,64),concat(|,txn.domain),sha1 table rates if {id}"
            )?;
            writeln!(
                f,
                "  http-request deny deny_status 429 hdr retry-after 60 if {id} {{ sc0_http_req_rate gt {limit} }}"
            )?;
        }
        if settings.password.is_some() {
            // The hash takes milliseconds, so credentials that have passed are remembered. Unlike `auth`, `deny` is counted apart.
            writeln!(
                f,
                "  http-request track-sc1 req.fhdr(authorization,1),concat(|,txn.domain),sha2 table logins if {id}
  http-request deny deny_status 401 hdr www-authenticate 'Basic realm=\"%[var(txn.domain)]\"' content-type text/plain string Unauthorized if {id} !{{ sc1_get_gpc0 gt 0 }} !{{ http_auth({id}) }}
  http-request sc-inc-gpc0(1) if {id}"
            )?;
        }
    }
    Ok(())
}

/// For the requests that have passed [`refusals`].
pub(super) fn rewrites(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    for (id, Domain { name, settings, .. }) in with_rules(service) {
        if settings.password.is_some() {
            writeln!(f, "  http-request del-header authorization if {id}")?;
        }
        if settings.strip_prefix {
            writeln!(f, "{} if {id}", without_prefix(name.path()))?;
            writeln!(f, "  http-request set-header X-Forwarded-Prefix {} if {id}", name.path())?;
        }
    }
    Ok(())
}
