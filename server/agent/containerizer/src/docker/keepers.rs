//! Keeps the volumes that the engine has made for an image's `VOLUME`s beyond the end of their container.
//!
//! The engine deletes no volume that a container has. So a second container, which never starts, mounts them too.

use bytes::Bytes;
use http::{Method, StatusCode};
use net::client;
use serde_json::{Value, json};

use super::Docker;
use super::exchange::{encoded, request};
use crate::{Containerizer as _, Error};

impl Docker {
    /// Has the new container `keeper` hold the volumes that `container` has at `paths`. Returns the paths that have one.
    ///
    /// # Errors
    /// When the engine does not answer or refuses.
    pub async fn keep_volumes(
        &self,
        container: &str,
        keeper: &str,
        paths: &[String],
    ) -> Result<Vec<String>, Error> {
        let unknown = || Error::UnknownContainer { name: container.to_owned() };
        let found = self.description(container).await?.ok_or_else(unknown)?;
        let mut kept = volumes(&found);
        kept.retain(|(path, _)| paths.iter().any(|it| it == path));
        if kept.is_empty() || self.description(keeper).await?.is_some() {
            return Ok(kept.iter().map(|(path, _)| (*path).to_owned()).collect());
        }
        let mount = |(path, name): &(&str, &str)| json!({"Type": "volume", "Source": name, "Target": path, "VolumeOptions": {"NoCopy": true}});
        let mounts = Vec::from_iter(kept.iter().map(mount));
        let body =
            json!({"Image": found["Image"], "Cmd": ["true"], "HostConfig": {"Mounts": mounts}});
        let (operation, path) = (
            format!("create container `{keeper}`"),
            format!("/containers/create?name={}", encoded(keeper)),
        );
        match self.send_versioned(&operation, Method::POST, &path, body.to_string().into()).await? {
            (StatusCode::CREATED, _) => {
                Ok(kept.iter().map(|(path, _)| (*path).to_owned()).collect())
            }
            (status, answer) => Err(self.refused(&operation, status, &answer)),
        }
    }

    /// Whether a container exists, and has not ended.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn is_running(&self, container: &str) -> Result<bool, Error> {
        Ok(self.description(container).await?.is_some_and(|it| it["State"]["Running"] == true))
    }

    /// What a keeper has at `path`, as a tar stream.
    ///
    /// # Errors
    /// When the engine does not answer or refuses.
    pub async fn read_kept(&self, keeper: &str, path: &str) -> Result<client::Body, Error> {
        let (operation, limit) =
            (format!("read `{path}` of container `{keeper}`"), self.config.call_timeout);
        let url = format!(
            "/containers/{}/archive?path={}",
            encoded(keeper),
            encoded(&format!("{path}/."))
        );
        let request = request(self.api(&operation, limit).await?, Method::GET, &url, Bytes::new());
        let read = async |response: http::Response<client::Body>| match response.status() {
            StatusCode::OK => Ok(response.into_body()),
            status => Err(self.refused(&operation, status, status.as_str().as_bytes())),
        };
        self.exchange(&operation, limit, request, read).await
    }

    /// Removes a keeper, and those of its volumes that no other container has.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn remove_keeper(&self, keeper: &str) -> Result<(), Error> {
        let Some(found) = self.description(keeper).await? else { return Ok(()) };
        self.remove(keeper).await?;
        for (_, name) in volumes(&found) {
            let path = format!("/volumes/{}", encoded(name));
            self.send_versioned("remove a volume", Method::DELETE, &path, Bytes::new()).await?;
        }
        Ok(())
    }

    pub(super) async fn description(&self, container: &str) -> Result<Option<Value>, Error> {
        let (operation, path) = (
            format!("inspect container `{container}`"),
            format!("/containers/{}/json", encoded(container)),
        );
        match self.send_versioned(&operation, Method::GET, &path, Bytes::new()).await? {
            (StatusCode::NOT_FOUND, _) => Ok(None),
            (StatusCode::OK, body) => serde_json::from_slice(&body)
                .map_err(|error| Error::Malformed { operation, message: error.to_string() }),
            (status, body) => Err(self.refused(&operation, status, &body)),
        }
    }
}

/// The path and the name of each volume that the engine has named itself, with 64 digits. Any other is somebody's own.
fn volumes(container: &Value) -> Vec<(&str, &str)> {
    let mounts = container["Mounts"].as_array().into_iter().flatten();
    let all = mounts.filter_map(|it| it["Destination"].as_str().zip(it["Name"].as_str()));
    all.filter(|(_, name)| model::content::Digest::from_hex(name).is_some()).collect()
}
