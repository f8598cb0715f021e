//! How the frontends of the ports 80 and 443 find the backend of a request.
//!
//! Domains stand in a map, which costs the same however many there are, and which changes without a reload. The virtual hosts
//! in labels can match paths in other ways and have weights, so their rules are tried one by one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Formatter};

use super::{CHOOSE, UNDECIDED, acl};
use crate::domains::{Domain, Rule};
use crate::labels::encoded;
use crate::plan::{Plan, Service, Settings};

/// The file of the map.
pub(crate) const MAP: &str = "domains.map";
/// These stand in the map in place of a backend, whose name always has a `_`.
const ALIAS: &str = "alias";
const MAINTENANCE: &str = "maintenance";
/// No backend has this name, so HAProxy answers 503.
const UNSERVED: &str = "unserved";
const HAS_ROUTE: &str = "{ var(txn.route) -m found }";
const HAS_BARE_ROUTE: &str = "{ var(txn.bare_route) -m found }";
const NOTICE_PAGE: &str = r#"<!doctype html><meta name="viewport" content="width=device-width"><meta http-equiv="refresh" content="30"><meta name="color-scheme" content="light dark"><title>%[var(txn.domain)]</title><p style="margin:30vh auto;max-width:30em;font:1.4rem system-ui;text-align:center;white-space:pre-line">%[var(txn.route),field(4,|),url_dec]</p>"#;

fn domains(plan: &Plan) -> impl Iterator<Item = (&Service, &Domain)> {
    plan.services
        .iter()
        .flat_map(|service| service.options.domains.iter().map(move |it| (service, it)))
}

fn has_map(plan: &Plan) -> bool {
    domains(plan).next().is_some() || !plan.protected.is_empty()
}

/// The entries of the map. A key ends with a slash, so that `/api` has `/api/orders`, but not `/apis`. A value is
/// `DOMAIN|BACKEND|SCHEME|NOTICE`, where nobody is sent to HTTPS before there is a certificate.
pub(crate) fn map(plan: &Plan) -> BTreeMap<String, String> {
    let certified = BTreeSet::from_iter(plan.certificates.iter().flat_map(|it| &it.filters));
    let (mut own, mut all) = (Vec::new(), BTreeMap::new());
    for (service, Domain { name, redirects, settings, .. }) in domains(plan) {
        let host = name.host();
        let wildcard = host.split_once('.').map(|(_, parent)| format!("*.{parent}"));
        let has_certificate =
            [host.to_owned()].iter().chain(&wildcard).any(|it| certified.contains(it));
        let scheme = if *redirects && has_certificate { "https" } else { "any" };
        let value = match &settings.maintenance {
            Some(notice) => {
                let html = notice.replace('&', "&amp;").replace('<', "&lt;");
                format!("{name}|{MAINTENANCE}|{scheme}|{}", encoded(&html, ""))
            }
            None => format!("{name}|{}|{scheme}", service.backend),
        };
        own.push((format!("{name}/"), value));
        all.extend(
            settings
                .aliases
                .iter()
                .map(|it| (format!("{}/", name.at(it)), format!("{name}|{ALIAS}|{scheme}"))),
        );
    }
    // Otherwise a shorter path or a wildcard would get the requests, and ask for no password.
    own.extend(plan.protected.iter().map(|it| (format!("{it}/"), format!("{it}|{UNSERVED}|any"))));
    // The first claim to a name counts.
    all.extend(own.into_iter().rev());
    all
}

/// The same as a file.
pub(crate) fn map_text(plan: &Plan) -> String {
    map(plan).iter().map(|(key, value)| format!("{key} {value}\n")).collect()
}

/// A port in a URL.
pub(super) fn port(number: u16, usual: u16) -> String {
    if number == usual { String::new() } else { format!(":{number}") }
}

/// Sets `txn.route` to the domain that fits a request best, and `txn.site` to such a virtual host: one with its port, one
/// without, or the longest wildcard.
pub(super) fn site(f: &mut Formatter<'_>, plan: &Plan) -> fmt::Result {
    // A slash in the header would choose the domain of another path than the app gets.
    writeln!(f, "  http-request set-var(txn.host) req.fhdr(host),field(1,:/),lower,rtrim(.)")?;
    writeln!(f, "  http-request set-var(txn.site) var(txn.host)")?;
    let look_up = |host: &str| {
        format!("  http-request set-var(txn.route) {host},concat(,txn.path,/),map_beg({MAP})")
    };
    // Servlet containers read `/admin;x/` as `/admin/`, and other apps do not. So both have to lead to one domain.
    let look_up_bare = |host: &str| {
        format!(
            "  http-request set-var(txn.bare_route) {host},concat(,txn.bare,/),map_beg({MAP}) if has_parameter"
        )
    };
    if has_map(plan) {
        // As the app will read it, or another spelling would lead around the password of a path.
        writeln!(
            f,
            "  http-request set-var(txn.path) path,url_dec,regsub(//+,/,g)
  acl has_parameter var(txn.path) -m sub ;
  http-request set-var(txn.bare) 'var(txn.path),regsub(\";[^/]*\",,g),regsub(//+,/,g)' if has_parameter
{}
{}",
            look_up("var(txn.host)"),
            look_up_bare("var(txn.host)")
        )?;
    }
    let hosts = Vec::from_iter(BTreeSet::from_iter(
        plan.services.iter().flat_map(|it| it.options.vhosts.iter().cloned()),
    ));
    let with_port: Vec<_> = hosts.iter().filter(|host| host.contains(':')).cloned().collect();
    if !with_port.is_empty() {
        acl(f, "has_port req.fhdr(host) -i -m str", &with_port)?;
        writeln!(f, "  http-request set-var(txn.site) req.fhdr(host),lower if has_port")?;
    }
    if hosts.iter().any(|it| it.starts_with('*')) {
        acl(f, "is_known var(txn.site) -m str", &hosts)?;
    }
    let names = domains(plan).map(|(_, it)| &it.name).chain(&plan.protected);
    let all = hosts.iter().map(|it| (it.as_str(), false)).chain(names.map(|it| (it.host(), true)));
    let wildcards = all.filter_map(|(host, is_domain)| {
        Some((Reverse(host.len()), host.strip_prefix('*')?, is_domain))
    });
    for (_, suffix, is_domain) in BTreeSet::from_iter(wildcards) {
        let (host, fits) =
            (format!("str(*{suffix})"), format!("{{ var(txn.host) -m end {suffix} }}"));
        if is_domain {
            writeln!(
                f,
                "{} if !{HAS_ROUTE} {fits}\n{} !{HAS_BARE_ROUTE} {fits}",
                look_up(&host),
                look_up_bare(&host)
            )?;
        } else {
            writeln!(
                f,
                "  http-request set-var(txn.site) {host} if {{ var(txn.site) -m end {suffix} }} !is_known !{HAS_ROUTE}"
            )?;
        }
    }
    if has_map(plan) {
        writeln!(
            f,
            "  http-request deny deny_status 400 if {HAS_BARE_ROUTE} !{{ var(txn.route),strcmp(txn.bare_route) -m int 0 }}"
        )?;
    }
    Ok(())
}

/// Sets `txn.backend` and `txn.domain`, after [`site`]. `txn.route` stays only if a domain has won.
pub(super) fn choose(f: &mut Formatter<'_>, plan: &Plan) -> fmt::Result {
    for Service { backend, options, .. } in &plan.services {
        acl(f, &format!("{backend} var(txn.site) -m str"), &options.vhosts)?;
    }
    let (mut earlier, mut number) = (BTreeMap::<&str, Vec<String>>::new(), 0);
    for Rule { path, service: Service { backend, options, .. }, domain } in plan.rules() {
        if let Some(Domain { name, .. }) = domain {
            earlier.entry(name.host()).or_default().push(name.to_string());
            continue;
        }
        number += 1;
        let served =
            options.vhosts.iter().filter_map(|it| earlier.get(it.as_str())).flatten().cloned();
        let protected = plan.protected.iter().filter(|it| {
            it.path().len() >= path.len().max(1)
                && options.vhosts.iter().any(|host| host == it.host())
        });
        let better =
            Vec::from_iter(BTreeSet::from_iter(served.chain(protected.map(ToString::to_string))));
        acl(f, &format!("yields{number} var(txn.route),field(1,|) -m str"), &better)?;
        write!(f, "{CHOOSE} str({backend}) if {UNDECIDED} {backend}")?;
        if !better.is_empty() {
            write!(f, " !yields{number}")?;
        }
        if !path.is_empty() {
            let case = if options.paths.ignores_case { " -i" } else { "" };
            let method = options.paths.method.as_deref().unwrap_or("beg");
            write!(f, " {{ path{case} -m {method} '{path}' }}")?;
        }
        writeln!(f)?;
    }
    writeln!(f, "  http-request set-var(txn.domain) var(txn.site) unless {UNDECIDED}")?;
    if !has_map(plan) {
        return Ok(());
    }
    writeln!(
        f,
        "  http-request unset-var(txn.route) unless {UNDECIDED}
  http-request set-var(txn.domain) var(txn.route),field(1,|)
{CHOOSE} var(txn.route),field(2,|)"
    )
}

/// Answers the requests to domains that are not for the app, after [`choose`].
pub(super) fn answer(f: &mut Formatter<'_>, settings: &Settings, plan: &Plan) -> fmt::Result {
    if !has_map(plan) {
        return Ok(());
    }
    let (http, https) = (port(settings.http_port, 80), port(settings.https_port, 443));
    let redirect = "  http-request redirect prefix";
    // No browser sends such a path, and the app could find that of another domain in it.
    writeln!(
        f,
        "  http-request deny deny_status 400 if {HAS_ROUTE} !{{ var(txn.path) -m found }} || {HAS_ROUTE} {{ var(txn.path),concat(/) -m sub /../ /./ /..; }}
  acl is_alias var(txn.backend) -m str {ALIAS}
  acl is_secure var(txn.secure) -m found
  acl wants_tls var(txn.route),field(3,|) -m str https
{redirect} https://%[var(txn.domain),field(1,/)]{https} code 308 if is_alias is_secure || is_alias wants_tls
{redirect} http://%[var(txn.domain),field(1,/)]{http} code 308 if is_alias
{redirect} https://%[var(txn.host)]{https} code 308 if !is_secure wants_tls
  http-request return status 503 content-type 'text/html; charset=utf-8' lf-string '{NOTICE_PAGE}' hdr retry-after 30 hdr cache-control no-store if {{ var(txn.backend) -m str {MAINTENANCE} }}"
    )
}
