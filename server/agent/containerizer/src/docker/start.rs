//! Creates and starts containers, each at most once. Attaches to a container's output before starting it.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::container::ContainerSpec;
use bollard::models::{ContainerCreateResponse, SystemInfoCgroupDriverEnum};
use bollard::query_parameters::StartContainerOptions;
use http::{Method, StatusCode};
use tokio::sync::OnceCell;

use super::exchange::encoded;
use super::inspect::CreatedContainer;
use super::{Docker, create, unknown_container};
use crate::Error;

/// While an earlier attempt is still creating the container, poll up to `NAME_ATTEMPTS` times, waiting `NAME_RETRY`
/// between polls.
const NAME_ATTEMPTS: u32 = 100;
const NAME_RETRY: Duration = Duration::from_millis(100);

/// Time added to a container's start timeout for each published port. The engine needs this time to start a proxy
/// process and write firewall rules for the port.
const START_TIME_PER_PORT: Duration = Duration::from_secs(2);

/// Cached engine settings. They are queried again only if the engine may have been replaced.
#[derive(Debug, Clone)]
pub(super) struct Facts {
    /// From the configuration.
    pub(super) log_limit: Option<u64>,
    /// From the configuration, and at most what the machine allows.
    pub(super) open_files: Option<u32>,
    pub(super) cgroup_driver: Option<SystemInfoCgroupDriverEnum>,
    /// The log driver of containers that do not choose one.
    pub(super) log_driver: String,
}

impl Docker {
    /// Creates the container. Also succeeds if an earlier attempt created the container but its response was lost.
    pub(super) async fn create_container(&self, spec: &ContainerSpec) -> Result<(), Error> {
        // An earlier attempt may have renamed it, so that the engine would make a second one.
        if self.config.names.has(&spec.name) {
            return Ok(());
        }
        let mut attempts = 0;
        loop {
            let refused = match self.try_to_create(spec).await {
                Ok(()) => {
                    let created = CreatedContainer {
                        has_started: false,
                        has_terminal: spec.options.has_terminal,
                        is_one_off: spec.options.is_one_off,
                        ports: u32::try_from(spec.ports.len()).unwrap_or(u32::MAX),
                    };
                    self.created().insert(spec.name.clone(), created);
                    return Ok(());
                }
                Err(refused @ Error::Refused { status: 409, .. }) => refused,
                Err(other) => return Err(other),
            };
            attempts += 1;
            match self.labels(&spec.name).await {
                // The container may have extra labels from its image, so compare only the labels in `spec`.
                Ok(labels)
                    if spec.labels.iter().all(|(key, value)| labels.get(key) == Some(value)) =>
                {
                    return Ok(());
                }
                // An earlier attempt to create the container has reserved its name, but the engine has not finished
                // creating the container yet.
                Err(Error::UnknownContainer { .. }) if attempts < NAME_ATTEMPTS => {
                    tokio::time::sleep(NAME_RETRY).await;
                }
                Ok(_) | Err(_) => return Err(refused),
            }
        }
    }

    /// Connects a created container to its further networks. Before API 1.44, a creation takes only one.
    pub(super) async fn connect_networks(&self, spec: &ContainerSpec) -> Result<(), Error> {
        for network in &spec.options.more_networks {
            let operation = format!("connect container `{}` to network `{network}`", spec.name);
            let path = format!("/networks/{}/connect", encoded(network));
            let body = serde_json::json!({"Container": spec.name}).to_string();
            let (status, answer) =
                self.send_versioned(&operation, Method::POST, &path, body.into()).await?;
            if !status.is_success() && !String::from_utf8_lossy(&answer).contains("already") {
                return Err(self.refused(&operation, status, &answer));
            }
        }
        Ok(())
    }

    async fn try_to_create(&self, spec: &ContainerSpec) -> Result<(), Error> {
        let operation = format!("create container `{}`", spec.name);
        let version = self.api(&operation, self.config.call_timeout).await?;
        let facts = self.facts().await?;
        let spec = self.config.names.within(spec.clone());
        let body = create::body(&spec, version, &facts, self.config.cgroup.as_deref()).await?;
        let platform = spec.options.platform.as_deref();
        let platform = platform.map(|platform| format!("&platform={}", encoded(platform)));
        let path = format!(
            "/containers/create?name={}{}",
            encoded(&spec.name),
            platform.unwrap_or_default()
        );
        let (status, response_body) =
            self.send_versioned(&operation, Method::POST, &path, body.into()).await?;
        if status != StatusCode::CREATED {
            return Err(self.refused(&operation, status, &response_body));
        }
        // The container was created, so an unparsable response body is not an error.
        let response: ContainerCreateResponse =
            serde_json::from_slice(&response_body).unwrap_or_default();
        for warning in response.warnings {
            tracing::warn!(container.name = %spec.name, "warning from the Docker engine about container `{}`: {warning}", spec.name);
        }
        Ok(())
    }

    async fn facts(&self) -> Result<Facts, Error> {
        let known = self.known_facts();
        let loading = known.get_or_try_init(|| async {
            let limit = self.config.call_timeout;
            let operation = "report its cgroup driver and log driver";
            let info = self.call(operation, limit, async |client| client.info().await).await?;
            Ok(Facts {
                log_limit: self.config.log_limit,
                open_files: self.open_files().await,
                cgroup_driver: info.cgroup_driver,
                log_driver: info.logging_driver.unwrap_or_default(),
            })
        });
        loading.await.cloned()
    }

    /// An engine inside a container or a sandbox starts no container that asks for more than the engine has itself.
    async fn open_files(&self) -> Option<u32> {
        let wanted = self.config.open_files?;
        let engine = tokio::net::UnixStream::connect(&self.config.socket)
            .await
            .ok()?
            .peer_cred()
            .ok()?
            .pid()?;
        let limits = tokio::fs::read_to_string(format!("/proc/{engine}/limits")).await.ok()?;
        let line = limits.lines().find_map(|it| it.strip_prefix("Max open files"))?;
        Some(wanted.min(line.split_whitespace().nth(1)?.parse().ok()?))
    }

    fn known_facts(&self) -> Arc<OnceCell<Facts>> {
        Arc::clone(&self.facts.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(super) fn forget_facts(&self) {
        *self.facts.lock().unwrap_or_else(PoisonError::into_inner) = Arc::default();
    }

    /// Starts a container that has never run. Attaches to the container's output before starting it, so that no output
    /// is missed.
    pub(super) async fn start_container(&self, name: &str) -> Result<(), Error> {
        // Starting an exited container would run it again, so first find out whether it has already been started. An
        // earlier agent process may have sent a start request and exited before the response arrived.
        let known = self.created().remove(name);
        let created = match known {
            Some(created) => created,
            None => self.inspect_created(name).await?,
        };
        if created.has_started {
            return Ok(());
        }
        if created.is_one_off {
            return self.start_one_off(name).await;
        }
        match self.attach(name, created.has_terminal).await {
            Ok(live) => self.keep_live(name, live),
            Err(error) if error.is_engine_response() => {
                tracing::debug!(container.name = %name, "could not attach to `{name}`, its output will be read from its log: {error}");
            }
            Err(error) => return Err(error),
        }
        // The agent may have sent a start request before it restarted, and that request may have taken effect just now.
        // In that case we attached too late to see the container's first output. So discard the attached stream, and
        // read all output from the engine's log instead.
        if known.is_none() && self.inspect_created(name).await?.has_started {
            self.take_live(name);
            return Ok(());
        }
        let limit = self
            .config
            .call_timeout
            .saturating_add(START_TIME_PER_PORT.saturating_mul(created.ports));
        let operation = format!("start container `{name}`");
        let started = self
            .call(&operation, limit, async |client| {
                client.start_container(name, None::<StartContainerOptions>).await.map(drop)
            })
            .await;
        if started.is_err() {
            self.take_live(name);
        }
        started.map_err(unknown_container(name))
    }

    /// Drops all cached state for a removed container.
    pub(super) fn forget(&self, name: &str) {
        self.created().remove(name);
        self.take_live(name);
    }

    fn created(&self) -> MutexGuard<'_, BTreeMap<String, CreatedContainer>> {
        self.created.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DockerConfig;

    #[tokio::test]
    async fn cached_drivers_are_queried_again_after_an_engine_error() {
        let socket = "/nonexistent/docker.sock".into();
        let docker = Docker::new(DockerConfig { socket, ..DockerConfig::default() });
        let cache_driver = |log_driver: &str| {
            let facts = Facts {
                log_limit: None,
                open_files: None,
                cgroup_driver: None,
                log_driver: log_driver.to_owned(),
            };
            docker.known_facts().set(facts).unwrap();
        };
        cache_driver("json-file");
        assert_eq!(docker.facts().await.unwrap().log_driver, "json-file");
        // There is no engine, so the next call fails.
        docker.kill("a").await.unwrap_err();
        cache_driver("journald");
        assert_eq!(docker.facts().await.unwrap().log_driver, "journald");
        docker.handle_version_error(400, "client version 1.53 is too new");
        assert!(docker.known_facts().get().is_none());
    }
}
