//! `service.identity`: what the instances are called.

use model::standing::is_container_name;
use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// The longest label of a domain name.
const MAX_LABEL: usize = 63;
/// The longest host name that Linux takes.
const MAX_HOSTNAME: usize = 64;
/// Leaves room for a number within the 253 characters of a domain name.
const MAX_NAME: usize = 240;

/// The member `identity`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Identity {
    /// With `shop-web`, the instances are `shop-web-1`, `shop-web-2` and so on.
    #[serde(skip_serializing_if = "is_default")]
    pub name: Option<String>,
    /// The host name of every instance, in place of its own name.
    #[serde(skip_serializing_if = "is_default")]
    pub hostname: Option<String>,
    /// The name of the first instance's container in its engine.
    #[serde(skip_serializing_if = "is_default")]
    pub container_name: Option<String>,
    /// The project that Compose's label names.
    #[serde(skip_serializing_if = "is_default")]
    pub project: Option<String>,
    /// The service that Compose's label names.
    #[serde(skip_serializing_if = "is_default")]
    pub service: Option<String>,
}

impl Identity {
    /// The names of the instance with this number, in lower case and each once. Its host name is among them.
    pub fn names(&self, number: u32) -> Vec<String> {
        let own = self.name.iter().map(|it| format!("{it}-{number}"));
        let mut all = Vec::from_iter(own.chain(self.host(number)).map(|it| it.to_lowercase()));
        all.dedup();
        all
    }

    /// The host name of the instance with this number.
    pub fn host(&self, number: u32) -> Option<String> {
        self.hostname.clone().or_else(|| Some(label(self.name.as_ref()?, number)))
    }

    /// Whether `text` will do as `hostname`.
    pub fn is_hostname(text: &str) -> bool {
        is_name(text, MAX_HOSTNAME)
    }

    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        if is_default(self) {
            return;
        }
        let Self { name, hostname, container_name, project, service } = self;
        errors.forbid(
            container_name.as_ref().is_some_and(|it| !is_container_name(it)),
            "/service/identity/containerName",
            "must be a name that Docker takes, and must not begin with `mesos-`, `process-` or `kept-`",
        );
        let texts = [
            ("name", name, MAX_NAME),
            ("hostname", hostname, MAX_HOSTNAME),
            ("project", project, MAX_NAME),
            ("service", service, MAX_NAME),
        ];
        for (member, text, most) in texts {
            if let Some(text) = text.as_ref().filter(|it| !is_name(it, most)) {
                errors.add(
                    format!("/service/identity/{member}"),
                    format!("must be at most {most} letters, digits, `_`, `-` and `.`, with a letter or a digit among them, got `{text}`"),
                );
            }
        }
        let rules = [
            (!spec.is_docker(), "needs a container of type DOCKER"),
            (name.is_none(), "needs a `name`"),
            (project.is_some() != service.is_some(), "needs `project` and `service` together"),
            (
                spec.is_resident(),
                "does not go with a persistent volume for each instance; mount a named volume or a copy",
            ),
        ];
        for (is_broken, rule) in rules {
            errors.forbid(is_broken, "/service/identity", rule);
        }
    }
}

impl RunSpec {
    /// What its instances are called, if they have numbers.
    pub fn identity(&self) -> Option<&Identity> {
        self.service().map(|it| &it.identity).filter(|it| it.name.is_some())
    }

    pub(super) fn is_docker(&self) -> bool {
        let container = self.workload().container.as_ref();
        container.is_some_and(|it| it.containerizer == crate::Containerizer::Docker)
    }
}

fn is_name(text: &str, most: usize) -> bool {
    text.len() <= most
        && text.contains(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
}

/// `name` and `number` as one label of a domain name. Programs name their data after it, so it must never change.
fn label(name: &str, number: u32) -> String {
    let plain = name.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let plain = plain.trim_matches('-');
    let whole = format!("{plain}-{number}");
    if whole.len() <= MAX_LABEL {
        return whole;
    }
    // The services of a project differ at their ends, which are cut off. FNV-1a keeps them apart.
    let hash = plain
        .bytes()
        .fold(0x811c_9dc5_u32, |sum, it| (sum ^ u32::from(it)).wrapping_mul(0x0100_0193));
    let end = format!("-{hash:08x}-{number}");
    format!("{}{end}", &plain[..MAX_LABEL - end.len()])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn named(name: &str) -> Identity {
        Identity { name: Some(name.to_owned()), ..Identity::default() }
    }

    #[test]
    fn an_instance_has_the_name_that_compose_gives_it_and_a_valid_host_name() {
        assert_eq!(named("shop-web").names(2), ["shop-web-2"]);
        assert_eq!(named("my_shop-Web.a").names(1), ["my_shop-web.a-1", "my-shop-web-a-1"]);
        let own = Identity { hostname: Some("Rabbit".to_owned()), ..named("shop-mq") };
        assert_eq!(own.names(1), ["shop-mq-1", "rabbit"]);
        assert_eq!(own.host(1).unwrap(), "Rabbit");
        assert!(Identity::default().names(1).is_empty());
    }

    #[test]
    fn long_names_are_cut_and_stay_apart() {
        let host = |end: &str, number| named(&("a".repeat(70) + end)).host(number).unwrap();
        assert_ne!(host("x", 1), host("y", 1));
        assert!(host("x", 12).ends_with("-12"));
        assert_eq!([1, u32::MAX].map(|it| host("x", it).len()), [MAX_LABEL; 2]);
    }

    #[test]
    fn an_identity_that_no_container_could_have_is_refused() {
        let parse = |identity| {
            let container = json!({"type": "DOCKER", "docker": {"image": "i"}});
            let app =
                json!({"id": "/a", "container": container, "service": {"identity": identity}});
            RunSpec::parse(serde_json::from_value(app).unwrap())
        };
        assert!(parse(json!({"name": "a", "project": "p", "service": "s"})).is_ok());
        for wrong in [
            json!({"name": "a b"}),
            json!({"name": "-"}),
            json!({"hostname": "a"}),
            json!({"name": "a", "containerName": "mesos-S1.a"}),
            json!({"name": "a", "hostname": "h".repeat(65)}),
            json!({"name": "a", "project": "p"}),
        ] {
            assert!(parse(wrong.clone()).is_err(), "{wrong}");
        }
    }
}
