//! The domains of one app, whatever their source, and the ports to which they lead.

use model::AppId;
use run_spec::{RunSpec, WebPort};
use wire::domains::{Domain, Https, Name, RouteSettings, Source};

/// A label has a domain for each of its hosts with each of its paths. So many are listed.
const MAX_LABELLED: usize = 1_000;

/// A request about a domain that is added.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DomainChange {
    /// Adds it, or changes it. With `force`, it is taken from another app to which it was added.
    Put {
        app: AppId,
        domain: Box<Domain>,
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
    /// HTTP 409.
    #[error("{0} is an alias of {1}; change the settings of that domain")]
    Alias(Name, Name),
}

/// A domain of an app.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub app: AppId,
    /// A [`Name`], unless it is from a label: that may also have a port, and further characters.
    pub name: String,
    pub source: Source,
    /// `None` if the app lacks its port, or does not exist.
    pub port: Option<WebPort>,
    pub https: Https,
    pub redirect: bool,
    pub proxied: bool,
    pub settings: RouteSettings,
    /// The domain to which it redirects.
    pub alias_of: Option<Name>,
}

impl Entry {
    /// Without a port or a path.
    pub fn host(&self) -> &str {
        bare_host(&self.name)
    }

    /// The refusal of a request that treats it as a domain which was added.
    pub fn refusal(self, name: Name) -> DomainRefusal {
        match (self.alias_of, self.source) {
            (Some(domain), _) => DomainRefusal::Alias(name, domain),
            (None, Source::Added) => DomainRefusal::Taken(name, self.app),
            (None, Source::Definition | Source::Label) => DomainRefusal::Declared(name, self.app),
        }
    }
}

/// A name without its port and its path.
pub fn bare_host(name: &str) -> &str {
    name.split([':', '/']).next().unwrap_or_default().trim_end_matches('.')
}

/// Those that were `added` to an app, and then those in its definition.
pub fn entries(app: &AppId, spec: Option<&RunSpec>, added: &[Domain]) -> Vec<Entry> {
    let added = added.iter().flat_map(|it| with_aliases(app, spec, it, Source::Added));
    added.chain(spec.into_iter().flat_map(declared_in)).collect()
}

/// Those in a definition: in its member `domains`, and then in its labels.
pub fn declared_in(spec: &RunSpec) -> Vec<Entry> {
    let own = spec
        .domains()
        .iter()
        .flat_map(|it| with_aliases(spec.id(), Some(spec), it, Source::Definition));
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
            port: (it.index < ports).then_some(WebPort::Declared(it.index, None)),
            https: Https::Auto,
            redirect,
            proxied: false,
            settings: RouteSettings::default(),
            alias_of: None,
        })
    });
    own.chain(labelled.take(MAX_LABELLED)).collect()
}

fn with_aliases(
    app: &AppId,
    spec: Option<&RunSpec>,
    domain: &Domain,
    source: Source,
) -> Vec<Entry> {
    let entry = |name: Name| {
        let alias_of = (name != domain.name).then(|| domain.name.clone());
        Entry {
            app: app.clone(),
            name: name.into(),
            source,
            port: spec.and_then(|it| it.port_of(domain)),
            https: domain.https,
            redirect: domain.redirects(),
            proxied: domain.proxied,
            settings: if alias_of.is_none() {
                domain.settings.clone()
            } else {
                RouteSettings::default()
            },
            alias_of,
        }
    };
    domain.names().map(entry).collect()
}

/// Adds the domains of `spec` to its routes, and returns the undeclared ports whose indexes follow those in `routes`. The
/// ports of the definition's own domains come first, so that a label finds its port whatever is `added`.
pub fn route(routes: &mut wire::routes::App, spec: &RunSpec, added: &[Domain]) -> Vec<u16> {
    let mut undeclared = Vec::new();
    for (at, domain) in spec.domains().iter().chain(added).enumerate() {
        let port_index = match spec.port_of(domain) {
            None => continue,
            Some(WebPort::Declared(index, _)) => index,
            Some(WebPort::Undeclared(number)) => {
                undeclared.extend((!undeclared.contains(&number)).then_some(number));
                routes.ports.len() + undeclared.iter().take_while(|it| **it != number).count()
            }
        };
        let Domain { name, https, settings, .. } = domain;
        if at >= spec.domains().len() || added.iter().all(|it| it.name != *name) {
            let list = if settings.restricts() {
                &mut routes.restricted_domains
            } else {
                &mut routes.domains
            };
            list.push(wire::routes::Domain {
                name: name.to_string(),
                port_index,
                https: *https,
                redirect: domain.redirects(),
                settings: (!settings.is_empty()).then(|| serde_json::json!(settings)),
            });
        }
    }
    undeclared
}
