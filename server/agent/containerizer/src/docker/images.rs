//! Finds and removes images, so that the agent can clean up what it has pulled.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bollard::models::SystemInfo;
use bollard::query_parameters::{InspectImageOptions, RemoveImageOptionsBuilder};
use bytes::Bytes;
use http::{HeaderValue, Method, StatusCode};
use http_body_util::BodyExt as _;
use model::content::Digest;
use model::content::calls::{Found, ImageFacts};
use model::lifetime::ImageCheck;
use serde_json::Value;
use tokio::io::DuplexStream;

use super::exchange::{encoded, request};
use super::{Docker, credentials};
use crate::{Error, Pull};

/// A registry that takes longer counts as one without the image.
const REGISTRY_PATIENCE: Duration = Duration::from_secs(15);

/// The socket, the default data folder and the configuration file of the system's own containerd.
const CONTAINERD: &str = "/run/containerd/containerd.sock";
const CONTAINERD_DATA: &str = "/var/lib/containerd";
const CONTAINERD_CONFIG: &str = "/etc/containerd/config.toml";

/// An image that the engine has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalImage {
    /// The engine's id for the image, `sha256:…`.
    pub id: String,
    /// Names of the form `name:tag`. Empty if the image was pulled by digest, or if newer images have taken over
    /// its names.
    pub tags: Vec<String>,
}

/// The outcome of removing an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Removal {
    /// The image was removed, or did not exist.
    Removed,
    /// The image is still used by a container (running or not) or by another image, or is still tagged with another
    /// name.
    InUse,
}

impl Docker {
    /// The folder in which the engine keeps its images, on the engine's own machine.
    ///
    /// # Errors
    /// When the engine does not answer, or does not report the folder.
    pub async fn image_folder(&self) -> Result<PathBuf, Error> {
        let operation = "report its data folder";
        let limit = self.config.call_timeout;
        let info = self.call(operation, limit, async |client| client.info().await).await?;
        let config = tokio::fs::read_to_string(CONTAINERD_CONFIG).await.unwrap_or_default();
        folder_of(&info, &config).ok_or_else(|| Error::Malformed {
            operation: operation.to_owned(),
            message: "the response does not include the folder".to_owned(),
        })
    }

    /// Finds an image by name or id.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn image(&self, reference: &str) -> Result<Option<LocalImage>, Error> {
        let operation = format!("look up image `{reference}`");
        let found = self
            .call(&operation, self.config.call_timeout, async |client| {
                client.inspect_image(reference, None::<InspectImageOptions>).await
            })
            .await;
        match found {
            Ok(image) => {
                Ok(image.id.map(|id| LocalImage { id, tags: image.repo_tags.unwrap_or_default() }))
            }
            Err(Error::Refused { status: 404, .. }) => Ok(None),
            Err(other) => Err(other),
        }
    }

    /// What the engine knows of an image that it has.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn describe_image(&self, name: &str) -> Result<Option<Found>, Error> {
        let operation = format!("look up image `{name}`");
        let path = format!("/images/{}/json", encoded(name));
        match self.send_versioned(&operation, Method::GET, &path, Bytes::new()).await? {
            (StatusCode::NOT_FOUND, _) => Ok(None),
            (StatusCode::OK, body) => match serde_json::from_slice(&body) {
                Ok(image) => Ok(Some(found(name, &image))),
                Err(error) => Err(Error::Malformed { operation, message: error.to_string() }),
            },
            (status, body) => Err(self.refused(&operation, status, &body)),
        }
    }

    /// Whether the registry of `name` has `digest`. With containerd's image store, an image that was built here has a digest
    /// too, which no other engine could pull.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn is_in_registry(&self, pull: &Pull<'_>, digest: Digest) -> Result<bool, Error> {
        let name = Digest::join(super::pull::with_tag(pull.image).0, Some(digest));
        // The other store knows a digest only from a pull or a push.
        if self.image(pull.image).await?.is_none_or(|it| it.id != digest.to_string()) {
            return Ok(true);
        }
        let operation = format!("ask the registry for `{name}`");
        let version = self.api(&operation, self.config.call_timeout).await?;
        let mut request = request(
            version,
            Method::GET,
            &format!("/distribution/{}/json", encoded(&name)),
            Bytes::new(),
        );
        let login = credentials::of_pull(pull, &self.config.credentials)
            .await
            .ok()
            .and_then(|it| it.header);
        if let (Ok(request), Some(Ok(login))) = (&mut request, login.map(HeaderValue::try_from)) {
            request.headers_mut().insert("X-Registry-Auth", login);
        }
        Ok(self
            .collect(&operation, REGISTRY_PATIENCE, request)
            .await
            .is_ok_and(|it| it.0 == StatusCode::OK))
    }

    /// Hands the engine an archive as `docker save` writes it.
    ///
    /// # Errors
    /// If the engine does not have the image `name` afterwards.
    pub async fn load_image(&self, name: &str, archive: DuplexStream) -> Result<(), Error> {
        let failed = |message| Error::Pull { image: name.to_owned(), message };
        let upload = self.upload((Method::POST, "/images/load?quiet=1"), "load an image", archive);
        // The engine reports failures in an answer with the status 200.
        let answer = upload
            .await
            .map_err(failed)?
            .collect()
            .await
            .map(|it| it.to_bytes())
            .unwrap_or_default();
        self.image(name)
            .await?
            .map(drop)
            .ok_or_else(|| failed(String::from_utf8_lossy(&answer).trim().to_owned()))
    }

    /// Whether the engine has a volume with this name.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn has_volume(&self, name: &str) -> Result<bool, Error> {
        let operation = format!("look up volume `{name}`");
        let path = format!("/volumes/{}", encoded(name));
        match self.send_versioned(&operation, Method::GET, &path, Bytes::new()).await? {
            (StatusCode::NOT_FOUND, _) => Ok(false),
            (StatusCode::OK, _) => Ok(true),
            (status, body) => Err(self.refused(&operation, status, &body)),
        }
    }

    /// Removes an image unless it is in use. The engine checks for use at the moment of removal.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn remove_image(&self, id: &str) -> Result<Removal, Error> {
        let operation = format!("remove image `{id}`");
        let options = RemoveImageOptionsBuilder::new().force(false).build();
        let removed = self
            .call(&operation, self.config.call_timeout, async |client| {
                client.remove_image(id, Some(options), None).await
            })
            .await;
        match removed {
            Ok(_) | Err(Error::Refused { status: 404, .. }) => Ok(Removal::Removed),
            Err(Error::Refused { status: 409, .. }) => Ok(Removal::InUse),
            Err(other) => Err(other),
        }
    }
}

/// Only a digest from the repository of `name` counts, since another engine could not pull any other by that name.
fn found(name: &str, image: &Value) -> Found {
    let known = image["RepoDigests"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let mut own = known.filter(|it| repository(it) == repository(name));
    let text = |key| image[key].as_str().unwrap_or_default();
    let volumes = image["Config"]["Volumes"].as_object().into_iter().flat_map(|it| it.keys());
    let platform = format!("{}/{}", text("Os"), text("Architecture"));
    Found {
        digest: Digest::split(name).1.or_else(|| own.find_map(|it| Digest::split(it).1)),
        check: Some(ImageCheck::of(&image["Config"]["Healthcheck"])),
        facts: ImageFacts {
            platform,
            volumes: BTreeSet::from_iter(volumes).into_iter().cloned().collect(),
        },
    }
}

/// The name of an image without its tag and its digest, spelt as the engine does for Docker Hub.
fn repository(image: &str) -> &str {
    let name = super::pull::with_tag(Digest::split(image).0).0;
    let hub = ["docker.io/", "index.docker.io/"].iter().find_map(|it| name.strip_prefix(it));
    let name = hub.unwrap_or(name);
    name.trim_prefix("library/")
}

/// The folder in which images are stored. This is the engine's data root, unless the engine uses the containerd image
/// store, as new installations of Docker 29 do. In that case it is containerd's root.
///
/// Source: moby/moby: daemon/containerd/service.go (`LayerStoreStatus`), daemon/command/daemon.go
/// (`containerdRootDir`).
fn folder_of(info: &SystemInfo, containerd_config: &str) -> Option<PathBuf> {
    let root = info.docker_root_dir.as_deref().filter(|path| !path.is_empty())?;
    let mut status = info.driver_status.iter().flatten();
    let is_in_containerd = status.any(|row| row.first().is_some_and(|name| name == "driver-type"));
    if !is_in_containerd {
        return Some(root.into());
    }
    let address = info.containerd.as_ref().and_then(|containerd| containerd.address.as_deref());
    match address {
        Some(CONTAINERD) | None => {
            Some(configured_root(containerd_config).unwrap_or_else(|| CONTAINERD_DATA.into()))
        }
        Some(_managed_by_the_engine) => Some(Path::new(root).join("containerd/daemon")),
    }
}

/// Extracts the top-level `root` key from a containerd TOML configuration. Top-level keys come before the first table.
fn configured_root(text: &str) -> Option<PathBuf> {
    let lines = text.lines().map(str::trim).take_while(|line| !line.starts_with('['));
    let value = lines.filter_map(|line| line.split_once('=')).find(|(key, _)| key.trim() == "root");
    let path = value?.1.trim();
    let quote = path.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
    Some(path[1..].split(quote).next()?.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_is_pinned_only_to_a_digest_of_its_own_repository() {
        let [ours, other] = [1, 2].map(|it| Digest([it; 32]));
        let image = serde_json::json!({"RepoDigests": [format!("a.example:5000/web@{other}"), format!("nginx@{ours}")]});
        let digests = ["docker.io/library/nginx:1.27", "a.example:5000/web", "web"]
            .map(|it| found(it, &image).digest);
        assert_eq!(digests, [Some(ours), Some(other), None]);
    }

    /// The test data are responses from different engines, reduced to the relevant fields.
    #[test]
    fn the_image_folder_depends_on_the_engines_image_store() {
        let folder = |info: &str, config: &str| {
            folder_of(&serde_json::from_str(info).unwrap(), config).unwrap().display().to_string()
        };
        let classic = r#"{"DockerRootDir":"/data/docker","DriverStatus":[["Backing Filesystem","extfs"]],
            "Containerd":{"Address":"/run/containerd/containerd.sock"}}"#;
        assert_eq!(folder(classic, "root = '/ssd/containerd'"), "/data/docker");
        let new = r#"{"DockerRootDir":"/data/docker","DriverStatus":[["driver-type","io.containerd.snapshotter.v1"]],
            "Containerd":{"Address":"/run/containerd/containerd.sock"}}"#;
        assert_eq!(folder(new, ""), "/var/lib/containerd");
        assert_eq!(
            folder(new, "version = 2\nroot = \"/ssd/containerd\" # fast\n"),
            "/ssd/containerd"
        );
        assert_eq!(
            folder(new, "version = 2\n[plugins.x]\nroot = '/other'\n"),
            "/var/lib/containerd"
        );
        let managed = new.replace("/run/containerd/", "/var/run/docker/containerd/");
        assert_eq!(folder(&managed, ""), "/data/docker/containerd/daemon");
    }
}
