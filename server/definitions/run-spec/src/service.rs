//! `service`: what an app needs to behave as it would under Docker Compose. Each module has one subject.

mod hooks;
mod identity;
mod lifetime;
mod machine;
mod mounts;
mod network;
mod ports;

use std::collections::BTreeMap;

use model::hooks::Hooks;
use model::mounting::MountOptions;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wire::marathon::PostedApp;

pub use self::identity::*;
pub use self::lifetime::*;
pub use self::machine::*;
pub use self::network::*;
pub use self::ports::*;
use crate::{Database, RunSpec, Violations};

/// The member `service` of an app, or of a job's task.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Service {
    /// Which database it is, if it is one.
    #[serde(skip_serializing_if = "is_default")]
    pub database: Option<Database>,
    /// Whether its container gets Docker's defaults in place of those of Mesos.
    #[serde(skip_serializing_if = "is_default")]
    pub docker_defaults: bool,
    /// How many words of the parameter `entrypoint` and of `args` are the entry point, which a one-off container keeps.
    #[serde(skip_serializing_if = "is_default")]
    pub entrypoint_words: Option<usize>,
    /// What runs in its container after the start and before the stop.
    #[serde(skip_serializing_if = "is_default")]
    pub hooks: Hooks,
    /// What its instances are called.
    #[serde(skip_serializing_if = "is_default")]
    pub identity: Identity,
    /// What the end of an instance and a failing check lead to.
    #[serde(skip_serializing_if = "is_default")]
    pub lifetime: Lifetime,
    /// What keeps it on a machine.
    #[serde(skip_serializing_if = "is_default")]
    pub machine: Machine,
    /// The options of its volumes, by their paths in the container.
    #[serde(skip_serializing_if = "is_default")]
    pub mounts: BTreeMap<String, MountOptions>,
    /// Whom it reaches, and by which names it is reached.
    #[serde(skip_serializing_if = "is_default")]
    pub network: Network,
    /// How it is reached from outside.
    #[serde(skip_serializing_if = "is_default")]
    pub ports: Ports,
    /// A fingerprint of each dependency whose change or restart restarts it.
    #[serde(skip_serializing_if = "is_default")]
    pub restarts_with: BTreeMap<String, String>,
}

impl Service {
    /// `None` if the definition has none, or an empty one.
    pub(crate) fn parse(posted: &PostedApp, errors: &mut Violations) -> Option<Box<Self>> {
        let given = posted.service.as_ref()?;
        if !given.is_object() {
            errors.add("/service", format!("must be an object, got {given}"));
            return None;
        }
        match serde_path_to_error::deserialize::<_, Self>(given) {
            Ok(service) => (!is_default(&service)).then(|| Box::new(service)),
            Err(error) => {
                let path =
                    error.path().to_string().replace('.', "/").replace('[', "(").replace(']', ")");
                errors.add(format!("/service/{path}"), error.inner().to_string());
                None
            }
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        serde_json::json!(self)
    }
}

impl RunSpec {
    /// The member `service`.
    pub fn service(&self) -> Option<&Service> {
        self.service.as_deref()
    }
}

pub(crate) fn check(spec: &RunSpec, errors: &mut Violations) {
    let Some(Service { hooks, identity, lifetime, machine, mounts, network, ports, .. }) =
        spec.service()
    else {
        return;
    };
    hooks::check(hooks, spec, errors);
    identity.check(spec, errors);
    lifetime.check(spec, errors);
    machine.check(spec, errors);
    mounts::check(mounts, spec, errors);
    network.check(spec, errors);
    ports.check(spec, errors);
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
