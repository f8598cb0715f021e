//! The domains of apps, from all three sources, and what holds for all of them.
//!
//! Those that are added are kept in one document for each app. It outlasts the app, so that a project that is taken down
//! and deployed again has them again, and no other group can take them in between.

use bytes::Bytes;
use model::AppId;
use serde::Serialize;
use wire::domains::{Domain, Https, Name, Settings, Source};

use crate::document::{Collection, Document, DocumentKey};
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

/// A label has a domain for each of its hosts with each of its paths. So many are listed.
const MAX_LABELLED: usize = 1_000;

/// A request about a domain that is added.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DomainChange {
    /// Adds it, or changes it. With `force`, it is taken from another app to which it was added.
    Put {
        app: AppId,
        domain: Domain,
        force: bool,
    },
    Remove(Name),
}

/// Why a domain cannot be added, declared or removed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DomainRefusal {
    /// HTTP 422.
    #[error("{0}")]
    Invalid(String),
    /// HTTP 404.
    #[error("there is no domain {0}; `ekiden domain list` shows those that you may see")]
    Unknown(Name),
    /// HTTP 409.
    #[error(
        "the domain {0} leads to '{1}' already; move it with Change on the Domains page, or with `ekiden domain add --force`"
    )]
    Taken(Name, AppId),
    /// HTTP 409.
    #[error("the domain {0} is in the definition of '{1}'; change it there")]
    Declared(Name, AppId),
}

/// A domain of an app.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub app: AppId,
    /// A [`Name`], unless it is from a label: that may also have a port, and further characters.
    pub name: String,
    pub source: Source,
    /// The index of its port; `None` if the app lacks that, or does not exist.
    pub port: Option<usize>,
    pub https: Https,
    pub redirect: bool,
    pub proxied: bool,
}

impl Entry {
    /// Without a port or a path.
    pub fn host(&self) -> &str {
        bare_host(&self.name)
    }
}

pub(crate) fn bare_host(name: &str) -> &str {
    name.split([':', '/']).next().unwrap_or_default().trim_end_matches('.')
}

pub(crate) fn encode<T: Serialize>(value: T) -> Bytes {
    serde_json::to_vec(&value).expect("domains serialise to JSON").into()
}

fn decode<T: serde::de::DeserializeOwned + Default>(document: Option<&Document>) -> T {
    document.and_then(|it| serde_json::from_slice(&it.value).ok()).unwrap_or_default()
}

pub(crate) fn key_of(app: &AppId) -> DocumentKey {
    DocumentKey { collection: Collection::Domains, name: app.to_string() }
}

/// The document with the settings, and its value for these.
pub fn settings_document(settings: &Settings) -> (DocumentKey, Bytes) {
    (settings_key(), encode(settings))
}

fn settings_key() -> DocumentKey {
    DocumentKey { collection: Collection::DomainSettings, name: "all".to_owned() }
}

/// Those in a definition: in its member `domains`, and then in its labels.
pub fn declared_in(spec: &RunSpec) -> Vec<Entry> {
    let own = spec.domains().iter().map(|it| entry(spec.id(), Some(spec), it, Source::Definition));
    let ports = spec.service_ports().len();
    let labelled = spec.virtual_hosts().flat_map(|it| {
        let label = |name| spec.labels().get(&format!("HAPROXY_{}_{name}", it.index));
        let paths = label("PATH").into_iter().flat_map(|it| it.split([',', ' ', '\t']));
        let mut paths = Vec::from_iter(paths.filter(|it| it.starts_with('/')));
        paths.extend(paths.is_empty().then_some(""));
        let redirect = label("REDIRECT_TO_HTTPS").is_some_and(|it| {
            matches!(&*it.trim().to_ascii_lowercase(), "true" | "t" | "yes" | "y")
        });
        paths.into_iter().map(move |path| Entry {
            app: spec.id().clone(),
            name: format!("{}{}", it.host, path.trim_end_matches('/')),
            source: Source::Label,
            port: (it.index < ports).then_some(it.index),
            https: Https::Auto,
            redirect,
            proxied: false,
        })
    });
    own.chain(labelled.take(MAX_LABELLED)).collect()
}

fn entry(app: &AppId, spec: Option<&RunSpec>, domain: &Domain, source: Source) -> Entry {
    Entry {
        app: app.clone(),
        name: domain.name.to_string(),
        source,
        port: spec.and_then(|it| it.port_of(domain)).map(|(index, _)| index),
        https: domain.https,
        redirect: domain.redirects(),
        proxied: domain.proxied,
    }
}

impl Snapshot {
    /// What holds for all domains.
    pub fn domain_settings(&self) -> Settings {
        decode(self.documents.get(&settings_key()))
    }

    /// The domains that have been added to `app`.
    pub fn added_domains(&self, app: &AppId) -> Vec<Domain> {
        decode(self.documents.get(&key_of(app)))
    }

    /// The same of every app, also of one that no longer exists.
    pub(crate) fn all_added_domains(&self) -> impl Iterator<Item = (AppId, Vec<Domain>)> {
        let all = self.documents_in(Collection::Domains);
        all.filter_map(|(app, it)| Some((AppId::parse(app).ok()?, decode(Some(it)))))
    }

    /// The app to which a domain was added.
    pub fn holder_of(&self, name: &Name) -> Option<AppId> {
        let mut all = self.all_added_domains();
        all.find(|(_, own)| own.iter().any(|it| it.name == *name)).map(|(app, _)| app)
    }

    /// The domains of an app or a pod, in the order of their [`Source`].
    pub fn domains_of(&self, app: &AppId) -> Vec<Entry> {
        let spec = self.tree.get(app).map(|it| &it.spec);
        let added = self.added_domains(app);
        let added = added.iter().map(|it| entry(app, spec, it, Source::Added));
        added.chain(spec.into_iter().flat_map(declared_in)).collect()
    }

    /// All domains, by name.
    pub fn all_domains(&self) -> Vec<Entry> {
        let gone = self.all_added_domains().map(|it| it.0).filter(|it| !self.apps.contains_key(it));
        let apps = self.apps.keys().cloned().chain(gone);
        let mut all = Vec::from_iter(apps.flat_map(|it| self.domains_of(&it)));
        all.sort_by(|a, b| (&a.name, a.source, &a.app).cmp(&(&b.name, b.source, &b.app)));
        all
    }
}
