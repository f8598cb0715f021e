//! The domains of apps, from all three sources, and what holds for all of them.
//!
//! Those that are added are kept in one document for each app. It outlasts the app, so that a project that is taken down
//! and deployed again has them again, and no other group can take them in between.

use bytes::Bytes;
use model::AppId;
use network_core::domains::entries;
pub use network_core::domains::{DomainChange, DomainRefusal, Entry, bare_host, declared_in};
use serde::Serialize;
use wire::domains::{Domain, Name, Settings};

use crate::document::{Collection, Document, DocumentKey};
use crate::instance::Instance;
use crate::snapshot::Snapshot;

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

    /// The domains of an app or a pod, in the order of their sources.
    pub fn domains_of(&self, app: &AppId) -> Vec<Entry> {
        entries(app, self.tree.get(app).map(|it| &it.spec), &self.added_domains(app))
    }

    /// Whether a domain leads to `instance`, or did until its app was changed or destroyed.
    pub(crate) fn may_have_domain(&self, instance: &Instance) -> bool {
        self.definition_of(instance).is_some_and(|it| !it.spec.domains().is_empty())
            || !self.domains_of(&instance.app).is_empty()
    }

    /// Whether every balancer reaches the containers on the cluster's network, so that a domain needs no host port.
    pub fn balancers_reach_containers(&self) -> bool {
        let count = self.documents_in(Collection::Balancers).count();
        self.network.reaches_containers(count, &network_core::Apps::agents(self))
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
