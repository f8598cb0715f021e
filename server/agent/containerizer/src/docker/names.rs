//! Lets a container have a name that people know, while the agent goes on calling it by its own.
//!
//! The engine has one name for each container. So such a container has the agent's name in a label, and requests for it go to
//! its id. A listing restores that knowledge, and a restarted agent lists its containers before it concludes anything about one.
//!
//! **Invariant:** a container is renamed only once its id is known. A name is taken only from a task of the same app, or from
//! one that has ended.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use agent_core::container::{ContainerName, ContainerSpec, FoundContainer, NAME_LABEL, Network};
use bytes::Bytes;
use http::{Method, StatusCode, Uri};
use model::TaskId;
use model::identity::{app_of, instance_of};
use serde_json::Value;

use super::Docker;
use super::exchange::encoded;
use crate::Error;

const CONTAINERS: &str = "/containers/";

/// The ids of the containers that may have another name than the agent's. All clients of one agent share them.
#[derive(Debug, Clone, Default)]
pub struct Names(Arc<Mutex<BTreeMap<String, String>>>);

impl Names {
    fn all(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.all().contains_key(name)
    }

    pub(super) fn forget(&self, name: &str) {
        self.all().remove(name);
    }

    /// Puts their ids in the place of the containers whose namespaces `spec` uses.
    pub(super) fn within(&self, mut spec: ContainerSpec) -> ContainerSpec {
        let network = if let Network::Named(mode) = &mut spec.network { Some(mode) } else { None };
        for mode in network.into_iter().chain(&mut spec.options.pid).chain(&mut spec.options.ipc) {
            let id = mode.strip_prefix("container:").and_then(|it| self.all().get(it).cloned());
            if let Some(id) = id {
                *mode = format!("container:{id}");
            }
        }
        spec
    }

    /// Leads a request for a container to its id.
    pub(super) fn redirect(&self, uri: &mut Uri) {
        let redirected = || {
            let (start, rest) = uri.path_and_query()?.as_str().split_once(CONTAINERS)?;
            let (name, end) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
            let path = format!("{start}{CONTAINERS}{}{end}", self.all().get(name)?);
            let mut parts = uri.clone().into_parts();
            parts.path_and_query = Some(path.parse().ok()?);
            Uri::from_parts(parts).ok()
        };
        if let Some(new) = redirected() {
            *uri = new;
        }
    }

    /// Gives a listed container the agent's name. A task could set the label too, so it counts only after a renaming.
    pub(super) fn recognise(
        &self,
        mut found: FoundContainer,
        id: Option<String>,
    ) -> FoundContainer {
        let is_renamed = ContainerName::parse(&found.name).is_none();
        let own = found.labels.get(NAME_LABEL).filter(|it| is_renamed || **it == found.name);
        if let Some((own, id)) = own.cloned().zip(id) {
            self.all().insert(own.clone(), id);
            found.name = own;
        }
        found
    }
}

impl Docker {
    /// What this client shares with the others of its agent.
    #[must_use]
    pub fn names(&self) -> Names {
        self.config.names.clone()
    }

    /// Gives a created container the name that it asks for. If somebody else has that, it runs without.
    pub(super) async fn claim_name(&self, spec: &ContainerSpec) -> Result<(), Error> {
        let Some(wanted) = &spec.options.known_name else { return Ok(()) };
        let own = self.description(&spec.name).await?.unwrap_or_default();
        let unknown = || Error::UnknownContainer { name: spec.name.clone() };
        let id = own["Id"].as_str().ok_or_else(unknown)?;
        self.config.names.all().insert(spec.name.clone(), id.to_owned());
        // The engine also answers for the beginning of an id.
        let has_it =
            |it: &Value| it["Name"].as_str().and_then(|it| it.strip_prefix('/')) == Some(wanted);
        if let Some(holder) = self.description(wanted).await?.filter(has_it) {
            if holder["Id"] == own["Id"] {
                return Ok(());
            }
            let yields = holder["State"]["Status"] == "exited" || is_same_app(&holder, &own);
            let former = holder["Config"]["Labels"][NAME_LABEL].as_str().filter(|_| yields);
            if let Some((former, id)) = former.zip(holder["Id"].as_str()) {
                self.rename(id, former).await?;
            }
        }
        if !self.rename(id, wanted).await? {
            tracing::warn!(container.name = %spec.name, "container `{}` does not get the name `{wanted}`, because another one has it", spec.name);
        }
        Ok(())
    }

    /// An ended container stays for hours, and must not keep its name from others.
    pub(super) async fn return_name(&self, name: &str) {
        if self.config.names.has(name) {
            // Whoever wants the name next takes it anyway.
            let _as_it_is = self.rename(name, name).await;
        }
    }

    /// Returns whether the engine has agreed.
    async fn rename(&self, container: &str, name: &str) -> Result<bool, Error> {
        let operation = format!("rename container `{container}`");
        let path = format!("{CONTAINERS}{container}/rename?name={}", encoded(name));
        let (status, _) =
            self.send_versioned(&operation, Method::POST, &path, Bytes::new()).await?;
        Ok(status == StatusCode::NO_CONTENT)
    }
}

fn is_same_app(one: &Value, other: &Value) -> bool {
    let app = |container: &Value| {
        let labels = &container["Config"]["Labels"];
        let task = TaskId::named(labels["ekiden.task"].as_str()?)?;
        Some((labels["ekiden.cluster"].clone(), app_of(&instance_of(&task)?.0)?))
    };
    app(one).is_some() && app(one) == app(other)
}
