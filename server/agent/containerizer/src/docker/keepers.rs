//! Keeps the volumes that the engine has made for an image's `VOLUME`s beyond the end of their container.
//!
//! The engine deletes no volume that a container has. So a second container, which never starts, mounts them too.

use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use agent_core::container::DISPOSABLE_LABEL;
use bytes::Bytes;
use http::{Method, StatusCode};
use model::identity::{app_of, instance_of};
use model::{AppId, TaskId, Timestamp};
use net::client;
use serde_json::{Value, json};
use walkdir::WalkDir;

use super::Docker;
use super::exchange::{encoded, request};
use crate::{Containerizer as _, Error};

/// A program that fails within so many milliseconds has only set up its folder. A crash loop would fill the disk with those.
const SETUP_MS: i64 = 60_000;

impl Docker {
    /// Runs before a container is removed. If it is an app's, the volumes that it has written to outlast it.
    pub(super) async fn keep_written_volumes(&self, container: &str) -> Result<(), Error> {
        let Some(found) = self.description(container).await? else { return Ok(()) };
        let Some(app) = app_with_data(&found).filter(|_| !volumes(&found).is_empty()) else {
            return Ok(());
        };
        let keeper =
            format!("kept-{}-{:.12}", app.safe_path(), found["Id"].as_str().unwrap_or_default());
        let written = tokio::task::spawn_blocking(move || written_paths(&found)).await;
        let written = written.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        if !written.is_empty() {
            let paths = self.keep_volumes(container, &keeper, &written).await?.join(", ");
            tracing::warn!(
                "what {app} has written to {paths} is in no volume of the cluster; the container `{keeper}` keeps it"
            );
        }
        Ok(())
    }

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

fn time_of(container: &Value, member: &str) -> Option<i64> {
    let time = Timestamp::parse(container["State"][member].as_str()?).ok()?;
    Some(time.as_millis()).filter(|it| *it > 0)
}

/// `None` for the container of a job or of another framework, and for one whose writes are of no use.
fn app_with_data(container: &Value) -> Option<AppId> {
    let (labels, started) = (&container["Config"]["Labels"], time_of(container, "StartedAt")?);
    // The agent stops a container with these signals.
    let has_failed = !matches!(container["State"]["ExitCode"].as_i64(), Some(0 | 143))
        && (container["State"]["ExitCode"] != 137 || container["State"]["OOMKilled"] == true);
    let is_brief = time_of(container, "FinishedAt").is_some_and(|it| it - started < SETUP_MS);
    let task = TaskId::named(labels["ekiden.task"].as_str()?)?;
    app_of(&instance_of(&task)?.0)
        .filter(|_| labels[DISPOSABLE_LABEL].is_null() && !(has_failed && is_brief))
}

/// The engine copies the image's files before the start. A volume that the agent cannot read counts as written.
fn written_paths(container: &Value) -> Vec<String> {
    let started = time_of(container, "StartedAt").and_then(|it| u64::try_from(it).ok());
    let started = UNIX_EPOCH + Duration::from_millis(started.unwrap_or(0));
    let is_newer = |entry: walkdir::DirEntry| {
        !entry.file_type().is_dir()
            && entry
                .metadata()
                .ok()
                .and_then(|it| it.modified().ok())
                .is_none_or(|it| it >= started)
    };
    let is_written = |path: &str| {
        let mut mounts = container["Mounts"].as_array().into_iter().flatten();
        let source =
            mounts.find(|it| it["Destination"] == path).and_then(|it| it["Source"].as_str());
        source.is_none_or(|it| {
            WalkDir::new(Path::new(it)).into_iter().any(|entry| entry.ok().is_none_or(is_newer))
        })
    };
    volumes(container)
        .into_iter()
        .filter(|(path, _)| is_written(path))
        .map(|(path, _)| path.to_owned())
        .collect()
}

/// The path and the name of each volume that the engine has named itself, with 64 digits. Any other is somebody's own.
fn volumes(container: &Value) -> Vec<(&str, &str)> {
    let mounts = container["Mounts"].as_array().into_iter().flatten();
    let all = mounts.filter_map(|it| it["Destination"].as_str().zip(it["Name"].as_str()));
    all.filter(|(_, name)| model::content::Digest::from_hex(name).is_some()).collect()
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::*;

    fn container(state: &Value, mounts: &Value) -> Value {
        let task = "shop_db.instance-c0caec0a-927a-11e9-a7a2-0242ac110002._app.1";
        let mut found = json!({"Config": {"Labels": {"ekiden.task": task}}, "Mounts": mounts,
            "State": {"StartedAt": "2020-01-01T00:00:00.123456789Z", "FinishedAt": "2020-01-01T00:00:05Z", "ExitCode": 0}});
        found["State"].as_object_mut().unwrap().extend(state.as_object().unwrap().clone());
        found
    }

    #[test]
    fn only_a_failure_at_the_start_and_rm_make_an_apps_writes_needless() {
        let has_data = |state: Value| app_with_data(&container(&state, &Value::Null)).is_some();
        let later = json!({"ExitCode": 1, "FinishedAt": "2020-01-01T00:02:00Z"});
        assert!([json!({}), json!({"ExitCode": 137}), later].into_iter().all(has_data));
        let never = json!({"StartedAt": "0001-01-01T00:00:00Z"});
        assert!(
            ![json!({"ExitCode": 1}), json!({"ExitCode": 137, "OOMKilled": true}), never]
                .into_iter()
                .any(has_data)
        );
        let mut disposable = container(&json!({}), &Value::Null);
        disposable["Config"]["Labels"][DISPOSABLE_LABEL] = "".into();
        assert_eq!(app_with_data(&disposable), None);
    }

    #[test]
    fn a_volume_is_written_if_it_has_a_file_from_after_the_start_or_cannot_be_read() {
        let root = tempfile::tempdir().unwrap();
        for name in ["image", "written"] {
            std::fs::create_dir(root.path().join(name)).unwrap();
        }
        File::create(root.path().join("image/a")).unwrap().set_modified(UNIX_EPOCH).unwrap();
        File::create(root.path().join("written/a")).unwrap();
        let mount = |name| json!({"Destination": name, "Name": "1".repeat(64), "Source": root.path().join(name)});
        let mounts = json!(["image", "written", "unreadable"].map(mount));
        assert_eq!(written_paths(&container(&json!({}), &mounts)), ["written", "unreadable"]);
    }
}
