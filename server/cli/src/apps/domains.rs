//! `ekiden domain`.

mod requests;
mod route;

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use console_data::domains::{DomainRow, Domains, DomainsQuery};
use console_data::{ListQuery, list::MAX_PAGE_SIZE};
use http::Method;
use model::PathId;
use net::certificate::{authority, names, pem};
use wire::certificates;
use wire::domains::checks::{BalancerCheck, CertificateCheck, Leg, NameCheck, Verdict};
use wire::domains::{
    Addition, Authority, Https, LETS_ENCRYPT, PATH, SETTINGS_PATH, Settings, Source, covers,
};
use wording::Lang::En;
use wording::domains as say;

use super::Api;
use super::definition::decode;
use super::tables::plain;
use crate::flags::{AddFlags, AuthorityFlags, DomainCommand, SettingsFlags};
use crate::output::{DIM, GREEN, PLAIN, RED, inert_lines, note, print};
use crate::table::styled;

/// So often, and with this pause, the cluster is asked again while its resolver has not answered.
const ROUNDS: usize = 20;
const PAUSE: Duration = Duration::from_millis(500);

pub(crate) async fn run(api: &Api, command: DomainCommand) -> Result<()> {
    match command {
        DomainCommand::List { id, format } => {
            print(&format.show(&list(api, &id).await?[..], table)?)
        }
        DomainCommand::Add(flags) => Box::pin(add(api, *flags)).await,
        DomainCommand::Set(flags) => Box::pin(route::set(api, *flags)).await,
        DomainCommand::Status { subject, format } => {
            Box::pin(requests::status(api, &subject, format)).await
        }
        DomainCommand::Logs { domain, follow, format } => {
            Box::pin(requests::logs(api, &domain, follow, format)).await
        }
        DomainCommand::Check { domain, format } => {
            let row = check(api, &domain).await?;
            print(&format.show(&row, way)?)?;
            match say::obstacle(En, &row.checks) {
                Some(obstacle) => bail!("{}: {}", row.name, obstacle.to_lowercase()),
                None => Ok(()),
            }
        }
        DomainCommand::Remove { domain } => {
            api.client.call(Method::DELETE, &format!("{PATH}/{domain}"), Vec::new()).await?;
            print(&format!("Removed {domain}.\n"))
        }
        DomainCommand::Upload { files } => Upload::read(&files)?.send(api).await,
        DomainCommand::Settings(flags) => settings(api, *flags).await,
    }
}

/// The answer to `query`, once all its names have been looked up or the time is over.
async fn settled(api: &Api, mut query: DomainsQuery) -> Result<Domains> {
    for _ in 1..ROUNDS {
        let found: Domains = api.get(&query.path()).await?;
        let mut rows =
            found.page.rows.iter().filter(|_| query.domain.is_empty()).chain(&found.chosen);
        if rows.all(|it| it.checks.name != NameCheck::Asking) {
            return Ok(found);
        }
        query.is_fresh = false;
        tokio::time::sleep(PAUSE).await;
    }
    api.get(&query.path()).await
}

async fn list(api: &Api, scope: &PathId) -> Result<Vec<DomainRow>> {
    let mut rows = Vec::new();
    for page in 1.. {
        let list = ListQuery { page, size: MAX_PAGE_SIZE, ..ListQuery::default() };
        let found =
            settled(api, DomainsQuery { list, scope: scope.to_string(), ..Default::default() })
                .await?
                .page;
        let is_last = page >= found.numbers().pages;
        rows.extend(found.rows);
        if is_last {
            break;
        }
    }
    Ok(rows)
}

async fn find(api: &Api, domain: &str) -> Result<Option<DomainRow>> {
    let list = ListQuery { size: 1, ..ListQuery::default() };
    let query =
        DomainsQuery { list, domain: domain.to_owned(), is_fresh: true, ..Default::default() };
    Ok(settled(api, query).await?.chosen)
}

async fn check(api: &Api, domain: &str) -> Result<DomainRow> {
    find(api, domain).await?.with_context(|| unknown(domain))
}

fn unknown(domain: &str) -> String {
    format!("there is no domain {domain}; `ekiden domain list` shows those that you may see")
}

/// Everything is read and checked before anything is changed.
async fn add(api: &Api, flags: AddFlags) -> Result<()> {
    let AddFlags { domain, id, port, port_index, proxied, force, .. } = &flags;
    ensure!(
        flags.certificate.is_empty() || flags.https.is_none_or(|it| it == Https::Own),
        "--certificate means --https own; leave one of the two out"
    );
    let upload =
        (!flags.certificate.is_empty()).then(|| Upload::read(&flags.certificate)).transpose()?;
    if let Some(Upload { hosts, .. }) = &upload {
        let host = domain.host();
        ensure!(
            hosts.iter().any(|it| covers(it, host)),
            "the certificate is for {}, not for {host}",
            hosts.join(", ")
        );
    }
    let mut settings = None;
    if is_given(&flags.authority) {
        let present: Settings = api.get(SETTINGS_PATH).await?;
        let new =
            Settings { authority: Some(chosen(present.authority, &flags.authority)?), ..present };
        settings = Some(authority::check(&new).map(|()| new)?);
    }
    api.find_app(id).await?;
    let present = find(api, domain.as_str()).await?.filter(|it| it.source == Source::Added);
    let https = flags.https.or(present.as_ref().map(|it| it.https)).unwrap_or_default();
    let route = route::changed(
        present.as_ref().map(|it| it.settings.clone()).unwrap_or_default(),
        domain,
        &flags.route,
    )?;
    // The two flags have no opposites, so for the same app their absence turns them off.
    let moved = present.filter(|it| it.app != id.as_str());
    let addition = Addition {
        app: id.to_string(),
        port: *port,
        port_index: *port_index,
        https: if upload.is_some() { Https::Own } else { https },
        redirect: !flags.no_redirect
            && moved.as_ref().is_none_or(|it| it.redirect || it.https == Https::None),
        proxied: *proxied || moved.is_some_and(|it| it.proxied),
        settings: route,
    };
    api.client.send(Method::PUT, &format!("{PATH}/{domain}?force={force}"), &addition).await?;
    if let Some(settings) = settings {
        api.client.send(Method::PUT, SETTINGS_PATH, &settings).await?;
    }
    if let Some(upload) = upload {
        upload.send(api).await?;
    }
    let mut row = check(api, domain.as_str()).await?;
    for _ in 0..ROUNDS {
        if !is_opening_https(&row) {
            break;
        }
        tokio::time::sleep(PAUSE).await;
        row = check(api, domain.as_str()).await?;
    }
    print(&way(&row))?;
    if row.checks.is_pending() {
        note(&format!("`ekiden domain check {domain}` shows how far it is."));
    }
    Ok(())
}

/// A balancer opens its port for HTTPS with its first certificate, and says so a moment later. Until then the domain's
/// address would be printed with `http`.
fn is_opening_https(row: &DomainRow) -> bool {
    matches!(row.checks.certificate, CertificateCheck::Present { .. })
        && matches!(row.checks.balancers, BalancerCheck::Serving { https_port: None, .. })
}

fn is_given(flags: &AuthorityFlags) -> bool {
    flags.agree_to_terms
        || flags.email.is_some()
        || flags.directory.is_some()
        || flags.root.is_some()
}

/// What is not given stays. The agreement and the root belong to one directory.
fn chosen(present: Option<Authority>, flags: &AuthorityFlags) -> Result<Authority> {
    let email = flags.email.clone().or_else(|| present.as_ref()?.email.clone());
    let same = present.filter(|it| flags.directory.as_ref().is_none_or(|new| *new == it.directory));
    let directory = flags.directory.clone().or_else(|| Some(same.as_ref()?.directory.clone()));
    let directory = directory.unwrap_or_else(|| LETS_ENCRYPT.to_owned());
    ensure!(
        flags.agree_to_terms || same.is_some(),
        "{directory} issues nothing without your agreement to its terms of service; add --agree-to-terms"
    );
    let root = flags.root.as_deref().map(read_pem).transpose()?.or(same.and_then(|it| it.root));
    Ok(Authority {
        directory,
        email: email.filter(|it| !it.is_empty()),
        root,
        agrees_to_terms: true,
    })
}

async fn settings(api: &Api, flags: SettingsFlags) -> Result<()> {
    let present: Settings = api.get(SETTINGS_PATH).await?;
    let mut new = present.clone();
    if is_given(&flags.authority) {
        new.authority = Some(chosen(new.authority, &flags.authority)?);
    }
    new.authority.take_if(|_| flags.no_authority);
    new.public_addresses = flags.public_addresses.unwrap_or(new.public_addresses);
    if new != present {
        api.client.send(Method::PUT, SETTINGS_PATH, &new).await?;
    }
    print(&flags.format.show(&new, |Settings { authority, public_addresses }| {
        let (directory, email) =
            authority.as_ref().map(|it| (&*it.directory, it.email.as_deref())).unzip();
        let addresses = Vec::from_iter(public_addresses.iter().map(ToString::to_string)).join(",");
        let row = [directory.unwrap_or_default(), email.flatten().unwrap_or_default(), &addresses]
            .map(plain);
        styled(["AUTHORITY", "EMAIL", "PUBLIC ADDRESSES"], [row].into_iter())
    })?)
}

fn read_pem(path: &Path) -> Result<String> {
    let read = || {
        let (mut file, mut bytes) = (File::open(path)?.take(pem::MAX_BYTES as u64 + 1), Vec::new());
        file.read_to_end(&mut bytes)?;
        ensure!(file.limit() > 0, "it must have at most {} bytes", pem::MAX_BYTES);
        Ok(bytes)
    };
    let bytes = read().with_context(|| format!("cannot read {}", path.display()))?;
    decode(&bytes).ok().with_context(|| say::not_pem(En, &path.display().to_string()))
}

/// A certificate with its key, read from files.
struct Upload {
    name: String,
    hosts: Vec<String>,
    text: String,
}

impl Upload {
    fn read(files: &[PathBuf]) -> Result<Self> {
        let texts = files.iter().map(|it| read_pem(it)).collect::<Result<Vec<_>>>()?;
        let certificate =
            pem::parse(texts.join("\n").as_bytes()).context("cannot use the certificate")?;
        ensure!(
            certificate.not_after_ms > host::clock::Clock.wall().as_millis(),
            "the certificate has expired"
        );
        Ok(Self {
            name: names::of_upload(&certificate),
            hosts: certificate.hosts,
            text: certificate.pem.0,
        })
    }

    async fn send(self, api: &Api) -> Result<()> {
        let Self { name, hosts, text } = self;
        api.client
            .call(Method::PUT, &format!("{}/{name}", certificates::PATH), text.into_bytes())
            .await?;
        note(&inert_lines(&format!("Stored the certificate {name} for {}.", hosts.join(", "))));
        Ok(())
    }
}

fn table(rows: &[DomainRow]) -> String {
    let row = |it: &DomainRow| {
        let port = it
            .target
            .as_ref()
            .map(|it| it.port.map_or(format!("$PORT{}", it.port_index), |it| it.to_string()));
        let source = match it.source {
            _ if it.alias_of.is_some() => "alias",
            Source::Added => "added",
            Source::Definition => "definition",
            Source::Label => "label",
        };
        [
            plain(&it.name),
            plain(&it.app),
            plain(port.unwrap_or_default()),
            plain(source),
            plain(say::https(En, &it.checks.certificate)),
            (RED, say::obstacle(En, &it.checks).unwrap_or_default()),
        ]
    };
    styled(["DOMAIN", "APP", "PORT", "FROM", "HTTPS", "PROBLEM"], rows.iter().map(row))
}

/// The legs, and then what mends those that are broken.
fn way(row: &DomainRow) -> String {
    let leg = |leg: Leg| {
        let (style, word) = match row.checks.verdict(leg) {
            Verdict::Good => (GREEN, "ok"),
            Verdict::Skipped => (DIM, "skipped"),
            Verdict::Pending => (PLAIN, "pending"),
            Verdict::Warning => (PLAIN, "warning"),
            Verdict::Broken => (RED, "broken"),
        };
        [plain(leg.name()), (style, word.to_owned()), plain(say::finding(En, &row.checks, leg))]
    };
    let mut hints = Vec::new();
    if matches!(row.checks.name, NameCheck::Unknown | NameCheck::Elsewhere { .. }) {
        let host = row.name.split([':', '/']).next().unwrap_or_default();
        hints.extend(row.records.iter().map(|it| {
            format!(
                "Set the record: {host} {} {}",
                if it.address.is_ipv4() { "A" } else { "AAAA" },
                it.address
            )
        }));
    }
    if row.checks.balancers == BalancerCheck::Missing {
        hints.push(
            "`ekiden init --lb` adds a balancer to the machine that has founded the cluster."
                .to_owned(),
        );
    }
    match &row.checks.certificate {
        CertificateCheck::NoAuthority => hints.push(
            "For Let's Encrypt, an operator runs `ekiden domain settings --agree-to-terms --email ADDRESS`.".to_owned(),
        ),
        CertificateCheck::NotUploaded => hints.push("An operator runs `ekiden domain upload FILE...`.".to_owned()),
        CertificateCheck::Failed { error, .. } | CertificateCheck::Present { error: Some(error), .. } => {
            hints.push(error.clone());
        }
        _ => {}
    }
    let head = format!(
        "{} -> {}\n",
        row.url.as_ref().unwrap_or(&row.name),
        row.alias_of.as_ref().unwrap_or(&row.app)
    ) + &route::lines(&row.settings);
    let hints: String = hints.into_iter().map(|it| it + "\n").collect();
    inert_lines(&head)
        + &styled(["LEG", "STATE", "FINDING"], Leg::ALL.into_iter().map(leg))
        + &inert_lines(&hints)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agreement_holds_for_one_authority() {
        let flags = |agree_to_terms, email: Option<&str>, directory: Option<&str>| {
            let (email, directory) = (email.map(str::to_owned), directory.map(str::to_owned));
            AuthorityFlags { agree_to_terms, email, directory, root: None }
        };
        assert!(chosen(None, &flags(false, Some("a@b"), None)).is_err());
        let first = chosen(None, &flags(true, None, Some("https://ca.test"))).unwrap();
        let first = Authority { root: Some("root".to_owned()), ..first };
        let with_email = chosen(Some(first.clone()), &flags(false, Some("a@b"), None)).unwrap();
        assert_eq!(with_email, Authority { email: Some("a@b".to_owned()), ..first });
        assert!(
            chosen(Some(with_email.clone()), &flags(false, None, Some("https://b.test"))).is_err()
        );
        let other = chosen(Some(with_email), &flags(true, None, Some("https://b.test"))).unwrap();
        assert_eq!((other.email.as_deref(), other.root), (Some("a@b"), None));
    }
}
