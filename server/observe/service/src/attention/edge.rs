//! The concerns about what stands between users and apps: balancers, their certificates, and domains.

mod domains;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use imbl::OrdMap;
use marathon_core::Snapshot;
use marathon_core::document::{Collection, Document, DocumentKey};
use model::Timestamp;
use net::certificate::names;
use net::certificate::seal::{Purpose, Seal};
use observe_core::attention::millis;
use web::consumers::Consumers;
use wire::attention::{Cause, Concern, Fix, Severity, Subject};
use wire::certificates::{Order, PATH, Record, Source};
use wire::consumers::{Consumer, Kind, SILENT};

use self::domains::Troubles;
use crate::domains::{Heard, Surroundings};
use crate::names::Names;

/// The longest time before its end at which a certificate needs attention.
const EXPIRY_NOTICE_MS: i64 = 14 * 86_400_000;

/// Reads balancers and certificates; clones share what has been decrypted.
#[derive(Clone)]
pub struct Edge {
    consumers: Consumers,
    seal: Option<Seal>,
    /// Marathon's URL, for the command that replaces a certificate.
    origin: String,
    opened: Arc<Mutex<Opened>>,
    names: Option<Names>,
    troubles: Arc<Mutex<Troubles>>,
}

#[derive(Default)]
struct Opened {
    from: OrdMap<DocumentKey, Document>,
    certificates: Arc<Certificates>,
}

/// What is public about the stored certificates.
#[derive(Debug, Default)]
pub struct Certificates {
    pub all: Vec<Validity>,
    /// By host.
    pub orders: BTreeMap<String, Order>,
}

/// One of them.
#[derive(Debug)]
pub struct Validity {
    pub name: String,
    pub hosts: Vec<String>,
    pub from_ms: i64,
    pub until_ms: i64,
    /// Why its renewal has failed.
    pub error: Option<String>,
}

impl Validity {
    /// From when on it needs attention. ACME renews while a third of the lifetime is left, so a certificate in its last
    /// quarter has not been renewed.
    pub fn due_ms(&self) -> i64 {
        self.until_ms - EXPIRY_NOTICE_MS.min((self.until_ms - self.from_ms) / 4)
    }
}

impl std::fmt::Debug for Edge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Edge").finish_non_exhaustive()
    }
}

impl Edge {
    pub fn new(consumers: Consumers, seal: Option<Seal>, origin: String) -> Self {
        Self {
            consumers,
            seal,
            origin,
            opened: Arc::default(),
            names: None,
            troubles: Arc::default(),
        }
    }

    /// Adds what looks up the names of domains.
    pub fn with_names(self, names: Names) -> Self {
        Self { names: Some(names), ..self }
    }

    pub fn names(&self) -> Option<&Names> {
        self.names.as_ref()
    }

    /// What the checks of all domains rest on. `snapshot` must not be a deployer's view.
    pub fn surroundings(&self, snapshot: &Snapshot, now: Timestamp) -> Surroundings {
        let heard = |(name, balancer): (String, Arc<_>)| Heard {
            problem: self.consumers.problem(Kind::Balancer, &name),
            name,
            balancer,
        };
        let balancers = Vec::from_iter(self.consumers.balancers().into_iter().map(heard));
        let listed = self.consumers.latest_words().into_keys();
        Surroundings {
            silent: listed.filter(|name| balancers.iter().all(|it| it.name != *name)).collect(),
            balancers,
            certificates: self.certificates(snapshot),
            settings: snapshot.domain_settings(),
            now_ms: now.as_millis(),
        }
    }

    pub fn consumers(&self) -> &Consumers {
        &self.consumers
    }

    /// `snapshot` must not be a deployer's view, which has no certificates.
    pub fn certificates(&self, snapshot: &Snapshot) -> Arc<Certificates> {
        let mut opened = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(seal) = &self.seal
            && !opened.from.ptr_eq(&snapshot.documents)
        {
            *opened = Opened {
                from: snapshot.documents.clone(),
                certificates: Arc::new(open(seal, snapshot)),
            };
        }
        Arc::clone(&opened.certificates)
    }

    pub fn concerns(&self, snapshot: &Snapshot, now: Timestamp) -> Vec<Concern> {
        let certificates = self.certificates(snapshot);
        let expiring = certificates.all.iter().filter_map(|it| expiring(it, now, &self.origin));
        let lost = self.consumers.balancers().into_iter().filter_map(lost_protections);
        self.consumers
            .failing(Kind::Balancer)
            .into_iter()
            .map(balancer)
            .chain(lost)
            .chain(expiring)
            .collect()
    }
}

fn open(seal: &Seal, snapshot: &Snapshot) -> Certificates {
    let documents = snapshot
        .documents_in(Collection::Certificates)
        .chain(snapshot.documents_in(Collection::Acme));
    let records: BTreeMap<&str, Record> = documents
        .filter_map(|(name, it)| Some((name, seal.open(Purpose::Record(name), &it.value)?)))
        .collect();
    let certificates = records.iter().filter_map(|(name, record)| {
        let Record::Certificate(certificate) = record else { return None };
        let order = names::acme_host(name).and_then(|host| records.get(&*names::of_order(host)));
        Some(Validity {
            name: (*name).to_owned(),
            hosts: certificate.hosts.clone(),
            from_ms: certificate.not_before_ms,
            until_ms: certificate.not_after_ms,
            error: if let Some(Record::Order(order)) = order { order.error.clone() } else { None },
        })
    });
    let orders = records.iter().filter_map(|(name, record)| {
        let Record::Order(order) = record else { return None };
        Some((names::acme_host(name)?.to_owned(), order.clone()))
    });
    Certificates { all: certificates.collect(), orders: orders.collect() }
}

pub(super) fn expiring(certificate: &Validity, now: Timestamp, origin: &str) -> Option<Concern> {
    let (Validity { name, until_ms, error, .. }, since) = (certificate, certificate.due_ms());
    if now.as_millis() < since {
        return None;
    }
    let severity = if now.as_millis() < *until_ms { Severity::Warning } else { Severity::Critical };
    let command = match names::source(name) {
        Some(Source::Upload) => format!("curl -T {name}.pem {origin}{PATH}/{name}"),
        Some(Source::File | Source::Acme) | None => format!("curl {origin}{PATH}/{name}"),
    };
    let cause =
        Cause::CertificateExpiring { expires_ms: millis(Timestamp::from_millis(*until_ms)) };
    Some(Concern {
        since_ms: Some(millis(Timestamp::from_millis(since))),
        fixes: vec![Fix::Run { command }],
        raw: error.clone(),
        ..Concern::new(severity, Subject::Certificate { name: name.clone() }, cause)
    })
}

fn lost_protections((name, balancer): (String, Arc<wire::consumers::Balancer>)) -> Option<Concern> {
    let names = Vec::from_iter(balancer.lost_protections.iter().take(10).cloned());
    (!names.is_empty()).then(|| {
        Concern::new(
            Severity::Warning,
            Subject::Balancer { name },
            Cause::ProtectionsLost { names },
        )
    })
}

fn balancer(Consumer { name, problem, since, .. }: Consumer) -> Concern {
    let (cause, command, raw) = if problem.as_deref() == Some(SILENT) {
        (Cause::BalancerSilent, format!("ekiden consumers forget {name}"), None)
    } else {
        (Cause::BalancerFailing, "journalctl -u ekiden-lb -n 50".to_owned(), problem)
    };
    Concern {
        since_ms: Timestamp::parse(&since).ok().map(millis),
        fixes: vec![Fix::Run { command }],
        raw,
        ..Concern::new(Severity::Warning, Subject::Balancer { name }, cause)
    }
}
