//! The authority's advice on when to renew (RFC 9773), which comes early if it has to revoke a certificate.
//!
//! Each balancer asks for itself and keeps the answers in memory.

use std::collections::BTreeMap;
use std::time::Duration;

use instant_acme::{Account, CertificateIdentifier, Identifier, NewOrder, Order};
use model::Timestamp;
use net::certificate::names;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use wire::certificates::{Certificate, Source, State};

/// Let's Encrypt wants to be asked twice a day.
const INTERVAL_MS: i64 = 12 * 3_600_000;
const TIMEOUT: Duration = Duration::from_secs(10);

/// By the name of the certificate.
#[derive(Debug, Default)]
pub(super) struct Advice(BTreeMap<String, Answer>);

#[derive(Debug)]
struct Answer {
    /// Tells the certificate from its successor.
    not_before_ms: i64,
    asked_ms: i64,
    renew_ms: Option<i64>,
}

impl Advice {
    fn about(&self, name: &str, certificate: &Certificate) -> Option<&Answer> {
        self.0.get(name).filter(|answer| answer.not_before_ms == certificate.not_before_ms)
    }

    /// Whether the authority wants this certificate renewed by now.
    pub(super) fn urges(&self, name: &str, certificate: &Certificate, now: Timestamp) -> bool {
        self.about(name, certificate)
            .and_then(|answer| answer.renew_ms)
            .is_some_and(|at| at <= now.as_millis())
    }

    /// An issued certificate about which the authority has not been asked lately.
    pub(super) fn next<'a>(
        &self,
        state: &'a State,
        now: Timestamp,
    ) -> Option<(&'a String, &'a Certificate)> {
        state.certificates.iter().find(|(name, certificate)| {
            let is_stale = |answer: &Answer| answer.asked_ms + INTERVAL_MS <= now.as_millis();
            names::source(name) == Some(Source::Acme)
                && now.as_millis() < certificate.not_after_ms
                && self.about(name, certificate).is_none_or(is_stale)
        })
    }

    pub(super) fn record(
        &mut self,
        name: &str,
        certificate: &Certificate,
        renew_ms: Option<i64>,
        now: Timestamp,
    ) {
        // A certificate that is due as soon as it is issued would be ordered without end.
        let earliest = certificate.not_before_ms + INTERVAL_MS;
        // A question that has failed takes nothing back.
        let known = self.about(name, certificate).and_then(|it| it.renew_ms);
        let renew_ms = renew_ms.map(|at| at.max(earliest)).or(known);
        self.0.insert(
            name.to_owned(),
            Answer {
                not_before_ms: certificate.not_before_ms,
                asked_ms: now.as_millis(),
                renew_ms,
            },
        );
    }
}

/// What the authority knows a certificate by.
fn identifier(certificate: &Certificate) -> Option<CertificateIdentifier<'static>> {
    let leaf = CertificateDer::from_pem_slice(certificate.pem.0.as_bytes()).ok()?;
    Some(CertificateIdentifier::try_from(&leaf).ok()?.into_owned())
}

/// A random time within the window that the authority suggests; `None` if it gives no advice.
pub(super) async fn ask(account: &Account, certificate: &Certificate) -> Option<i64> {
    let id = identifier(certificate)?;
    let (info, _) = tokio::time::timeout(TIMEOUT, account.renewal_info(&id)).await.ok()?.ok()?;
    let [start, end] =
        [info.suggested_window.start, info.suggested_window.end].map(|at| at.unix_timestamp());
    Some(rand::random_range(start..=end.max(start)).saturating_mul(1_000))
}

/// Let's Encrypt exempts a renewal that names its predecessor from all limits. The predecessor may be of another
/// authority or account, or have been named already, so a refusal is not the end.
pub(super) async fn new_order(
    account: &Account,
    host: &str,
    earlier: Option<&Certificate>,
) -> Result<Order, instant_acme::Error> {
    let hosts = [Identifier::Dns(host.to_owned())];
    if let Some(earlier) = earlier.and_then(identifier)
        && let Ok(order) = account.new_order(&NewOrder::new(&hosts).replaces(earlier)).await
    {
        return Ok(order);
    }
    account.new_order(&NewOrder::new(&hosts)).await
}

#[cfg(test)]
mod tests;
