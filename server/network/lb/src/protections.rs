//! Keeps the passwords and allowed networks that a restore of the masters has lost. Does no I/O.
//!
//! **Invariant:** a protection that was served before a restore is served until somebody changes it after the restore.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use wire::routes::{App, Domain, Routes};

use super::labels;

/// The members of a domain's settings that keep visitors out.
const MEMBERS: [&str; 2] = ["password", "allow"];
/// How many protections of removed domains and apps are remembered.
const MAX_GONE: usize = 10_000;

/// By the name of a domain, or by the id of an app with labels.
type All = BTreeMap<String, Protection>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Protection {
    app: String,
    /// The [`MEMBERS`] of the domain, or the labels of the app.
    rules: Map<String, Value>,
    /// The domain, with the service port and the undeclared number of its port.
    domain: Option<(Domain, (u16, Option<u16>))>,
}

/// What a balancer remembers. This is stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Protections {
    generation: u64,
    served: All,
    /// What protected the domains and apps that have been removed. A restore may bring those back.
    gone: All,
    /// Those of `served` that the masters have lost, each with the rules that they have in its place, if they know it at all.
    lost: BTreeMap<String, Option<Map<String, Value>>>,
}

impl Protections {
    /// Puts the lost protections back into `routes`. Returns whether there is anything new to remember.
    pub(super) fn follow(&mut self, routes: &mut Routes) -> bool {
        let theirs = All::from_iter(routes.apps.iter().flat_map(of_app));
        let rules_of = |name: &String| theirs.get(name).map(|it| it.rules.clone());
        let (mut lost, mut known) = (self.lost.clone(), self.gone.clone());
        known.extend(self.served.clone());
        if routes.generation != self.generation {
            let differs = |(name, it): &(&String, &Protection)| {
                rules_of(name).map_or(self.served.contains_key(*name), |rules| rules != it.rules)
            };
            lost = known
                .iter()
                .filter(differs)
                .map(|(name, _)| (name.clone(), rules_of(name)))
                .collect();
        }
        lost.retain(|name, restored| {
            rules_of(name) == *restored
                && known.get(name).is_some_and(|it| it.restore(theirs.get(name), routes).is_some())
        });
        let (kept, rest): (All, All) =
            known.into_iter().partition(|(name, _)| lost.contains_key(name));
        let gone = rest
            .into_iter()
            .filter(|(name, _)| !theirs.contains_key(name))
            .take(MAX_GONE)
            .collect();
        let served =
            theirs.into_iter().filter(|(_, it)| !it.rules.is_empty()).chain(kept).collect();
        let next = Self { generation: routes.generation, served, gone, lost };
        std::mem::replace(self, next) != *self
    }

    /// The domains and apps whose protections only balancers still know.
    pub(super) fn lost(&self) -> impl Iterator<Item = &String> {
        self.lost.keys()
    }
}

impl Protection {
    /// `theirs` is what the masters have of it. `None` if nothing is served that it could protect.
    fn restore(&self, theirs: Option<&Self>, routes: &mut Routes) -> Option<()> {
        let Self { app: id, domain, .. } = theirs.unwrap_or(self);
        let app = routes.apps.iter_mut().find(|it| it.id == *id)?;
        let Some((domain, port)) = domain else {
            let all = self
                .rules
                .iter()
                .filter_map(|(label, it)| Some((label.clone(), it.as_str()?.to_owned())));
            app.labels.extend(all);
            return Some(());
        };
        // A domain that the masters lack comes back, since a wildcard or a shorter path could lead to its pages.
        let port_index =
            app.ports.iter().position(|it| (it.service_port, it.undeclared) == *port)?;
        let mut settings =
            domain.settings.as_ref().and_then(Value::as_object).cloned().unwrap_or_default();
        settings.extend(self.rules.clone());
        app.domains.retain(|it| it.name != domain.name);
        app.restricted_domains.retain(|it| it.name != domain.name);
        app.restricted_domains.push(Domain {
            port_index,
            settings: Some(settings.into()),
            ..domain.clone()
        });
        Some(())
    }
}

/// Its labels and each of its domains, also those without a rule.
fn of_app(app: &App) -> impl Iterator<Item = (String, Protection)> {
    let labels = app.labels.iter().filter(|(label, _)| labels::protective(label).is_some());
    let rules = labels.map(|(label, value)| (label.clone(), json!(value))).collect();
    let domains = app.all_domains().filter_map(|domain| {
        let port = app.ports.get(domain.port_index).map(|it| (it.service_port, it.undeclared))?;
        let member =
            |name: &str| Some((name.to_owned(), domain.settings.as_ref()?.get(name)?.clone()));
        let rules = MEMBERS.into_iter().filter_map(member).collect();
        Some((
            domain.name.clone(),
            Protection { app: app.id.clone(), rules, domain: Some((domain.clone(), port)) },
        ))
    });
    domains.chain([(app.id.clone(), Protection { app: app.id.clone(), rules, domain: None })])
}

#[cfg(test)]
mod tests {
    use super::*;

    const AUTH: &str = "HAPROXY_0_AUTH";

    /// Each domain has a password or none. The name [`AUTH`] stands for that label.
    fn routes(generation: u64, all: &[(&str, Option<&str>)]) -> Routes {
        let mut app =
            App { id: "/web".to_owned(), ports: vec![Default::default()], ..App::default() };
        for &(name, password) in all {
            if name == AUTH {
                app.labels.extend(password.map(|it| (AUTH.to_owned(), it.to_owned())));
            } else {
                let (https, settings) =
                    (wire::domains::Https::Auto, password.map(|it| json!({"password": it})));
                app.domains.push(Domain {
                    name: name.to_owned(),
                    port_index: 0,
                    https,
                    redirect: true,
                    settings,
                });
            }
        }
        Routes { generation, apps: vec![app], ..Routes::default() }
    }

    /// The passwords that are served, by a balancer that has restarted since the last routes.
    fn served(protections: &mut Protections, mut routes: Routes) -> Vec<String> {
        *protections = serde_json::from_value(json!(protections)).unwrap();
        protections.follow(&mut routes);
        let all = All::from_iter(of_app(&routes.apps[0])).into_values();
        all.flat_map(|it| it.rules.into_values())
            .map(|it| it.as_str().unwrap().to_owned())
            .collect()
    }

    #[test]
    fn no_restore_opens_a_domain_or_brings_back_an_earlier_password() {
        let backup = [(AUTH, None), ("a.test", None), ("b.test", Some("leaked"))];
        let later = [
            (AUTH, Some("label")),
            ("a.test", Some("a")),
            ("a.test/admin", Some("admin")),
            ("b.test", Some("b")),
        ];
        let mut protections = Protections::default();
        served(&mut protections, routes(0, &later));
        for generation in [7, 7, 9] {
            assert_eq!(
                served(&mut protections, routes(generation, &backup)),
                ["label", "a", "admin", "b"]
            );
        }
        assert!(protections.lost().eq(["/web", "a.test", "a.test/admin", "b.test"]));

        let changed =
            [(AUTH, None), ("a.test", Some("new")), ("a.test/admin", None), ("b.test", None)];
        assert_eq!(served(&mut protections, routes(9, &changed)), ["label", "new"]);
        assert_eq!(served(&mut protections, routes(9, &later)), ["label", "a", "admin", "b"]);
        assert_eq!(protections.lost().count(), 0);
    }

    #[test]
    fn a_domain_that_was_removed_comes_back_with_its_password_and_only_if_the_backup_has_it() {
        let mut protections = Protections::default();
        served(&mut protections, routes(0, &[("a.test", Some("a")), ("b.test", Some("b"))]));
        protections.follow(&mut Routes::default());
        assert_eq!(served(&mut protections, routes(7, &[("a.test", None)])), ["a"]);
    }

    #[test]
    fn without_a_restore_a_password_goes_when_it_is_removed() {
        let mut protections = Protections::default();
        assert_eq!(served(&mut protections, routes(7, &[("a.test", Some("a"))])), ["a"]);
        assert!(served(&mut protections, routes(7, &[("a.test", None)])).is_empty());
        assert!(served(&mut protections, routes(9, &[("a.test", None)])).is_empty());
        assert!(!protections.follow(&mut routes(9, &[("a.test", None), ("b.test", None)])));
    }
}
