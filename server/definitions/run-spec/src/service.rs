//! `service`: what an app needs to behave as it would under Docker Compose. Each module has one subject.

mod hooks;
mod identity;
mod lifetime;
mod machine;
mod mounts;
mod network;
mod ports;

use std::collections::{BTreeMap, BTreeSet};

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
    /// It sleeps, together with the apps of its group that have this too, once none of them has had a request for so long.
    #[serde(skip_serializing_if = "is_default")]
    pub sleep_after_seconds: Option<u32>,
    /// Whether an upgrade starts a new instance beside the old one, although both mount the same volumes.
    #[serde(skip_serializing_if = "is_default")]
    pub starts_first: Option<StartsFirst>,
}

/// When an old and a new instance may share their volumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum StartsFirst {
    Always,
    /// Only while no program has written to any of them.
    WhileUnwritten,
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

    /// Its `service.startsFirst`, unless its data or its ports rule that out.
    pub fn starts_first(&self) -> Option<StartsFirst> {
        self.service()?
            .starts_first
            .filter(|_| self.machine_ports().next().is_none() && self.may_share_volumes())
    }

    /// The same for an upgrade from `old`. Data that gets another name or form has to be left by the old instance first.
    pub fn starts_first_after(&self, old: &Self) -> Option<StartsFirst> {
        let names = |spec: &Self| {
            BTreeSet::from_iter(spec.mounts().map(|it| (it.app.clone(), it.name.clone())))
        };
        self.starts_first().filter(|_| old.may_share_volumes() && names(old) == names(self))
    }

    fn may_share_volumes(&self) -> bool {
        let has_own = self.is_resident()
            || self.has_own_copies()
            || self.external_volumes().any(|it| !it.is_shared);
        self.has_mounts()
            && !has_own
            && !self.is_on_every_agent
            && self.single_writer_volumes().is_empty()
    }

    /// The same without the members that change nothing in a container.
    pub(crate) fn without_policies(mut self) -> Self {
        if let Some(service) = &mut self.service {
            (service.database, service.sleep_after_seconds, service.starts_first) =
                (None, None, None);
        }
        self.service.take_if(|service| is_default(&**service));
        self
    }
}

pub(crate) fn check(spec: &RunSpec, errors: &mut Violations) {
    let Some(Service {
        hooks,
        identity,
        lifetime,
        machine,
        mounts,
        network,
        ports,
        starts_first,
        ..
    }) = spec.service()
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
    errors.forbid(
        starts_first.is_some() && !spec.may_share_volumes(),
        "/service/startsFirst",
        "is only for an app whose volumes are all named ones that several instances may have; leave it out",
    );
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
