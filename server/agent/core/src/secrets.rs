//! Turns the secrets of a task into variables and files.
//!
//! Invariant: secret values pass only from the master's launch request to the steps of that launch. They never appear
//! in the agent's snapshot, its journal or any message.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use model::content::Permissions;
use model::protocol::OwnLabel;
use proto::mesos::v1::environment::{Variable, variable};
use proto::mesos::v1::volume::{Mode, Source, source};
use proto::mesos::v1::{Secret, TaskInfo};
use serde_json::Value;

use crate::docker_task::Unrunnable;
use crate::engine_options::Credentials;

const PERMISSIONS_KEY: &str = OwnLabel::FilePermissions.key();

/// The folder in the work directory that holds secret files. Each container has a subfolder, named after the container.
pub const FOLDER: &str = "secrets";

/// A file to write before a container is created.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretFile {
    /// Absolute path on the host.
    pub path: String,
    /// Where the task sees it.
    pub target: String,
    /// The value of the secret.
    pub content: Bytes,
    /// Those that its task asks for.
    pub permissions: Option<Permissions>,
}

impl fmt::Debug for SecretFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecretFile").field("path", &self.path).finish_non_exhaustive()
    }
}

/// Replaces the task's secret volumes with read-only mounts of files in `folder`, and returns those files.
///
/// Compat: Mesos skips the secret volumes of Docker tasks.
pub(crate) fn take_files(task: &mut TaskInfo, folder: &str) -> Result<Vec<SecretFile>, Unrunnable> {
    let is_secret = |it: &Source| it.secret.is_some() || it.r#type() == source::Type::Secret;
    let (mut files, asked) = (Vec::new(), permissions_of(task)?);
    for volume in task.container.iter_mut().flat_map(|container| &mut container.volumes) {
        let Some(source) = volume.source.take_if(|it| is_secret(it)) else { continue };
        let what = format!("volume `{}`", volume.container_path);
        if volume.mode != Mode::Ro as i32 {
            return Err(Unrunnable::Unsupported(format!("secret {what} must have mode RO")));
        }
        let content = data(source.secret.as_ref(), &what)?;
        let path = format!("{folder}/{}", files.len());
        volume.host_path = Some(path.clone());
        let target = volume.container_path.clone();
        let permissions = asked.get(&target).map(|it| Permissions { mode: it.mode & 0o777, ..*it });
        files.push(SecretFile { path, target, content, permissions });
    }
    Ok(files)
}

fn permissions_of(task: &TaskInfo) -> Result<BTreeMap<String, Permissions>, Unrunnable> {
    let label = OwnLabel::FilePermissions.value_in(task.labels.as_ref());
    serde_json::from_str(label.unwrap_or("{}")).map_err(|error| {
        Unrunnable::Unsupported(format!(
            "the label {PERMISSIONS_KEY} must have `mode`, `uid` and `gid` by path: {error}"
        ))
    })
}

/// The value of a variable, whether it is secret or not.
pub(crate) fn value_of(variable: &Variable) -> Result<String, Unrunnable> {
    if variable.secret.is_none() && variable.r#type() != variable::Type::Secret {
        return Ok(variable.value.clone().unwrap_or_default());
    }
    let what = format!("environment variable `{}`", variable.name);
    if variable.value.is_some() {
        return Err(Unrunnable::Unsupported(format!(
            "secret {what} must not have a plain `value`"
        )));
    }
    let text = String::from_utf8(data(variable.secret.as_ref(), &what)?.into());
    text.ok().filter(|text| !text.contains('\0')).ok_or_else(|| {
        Unrunnable::Unsupported(format!(
            "the secret of {what} must be UTF-8 text without a NUL; use a volume for binary data"
        ))
    })
}

/// The registry credentials in the `config` of an image.
pub(crate) fn credentials(config: &Secret) -> Result<Credentials, Unrunnable> {
    let text = String::from_utf8(data(Some(config), "the image's `config`")?.into());
    text.map(Credentials).map_err(|_| {
        let text = "the secret of the image's `config` must be the text of a Docker `config.json`";
        Unrunnable::Unsupported(text.to_owned())
    })
}

fn data(secret: Option<&Secret>, what: &str) -> Result<Bytes, Unrunnable> {
    match secret {
        Some(Secret { reference: Some(reference), .. }) => Err(Unrunnable::Unsupported(format!(
            "the framework sent no value for the secret `{}` of {what}, and agents do not look up references; for an app, `ekiden secret list` shows what is wrong",
            reference.name
        ))),
        Some(Secret { value: Some(value), .. }) => Ok(value.data.clone()),
        Some(_) | None => {
            Err(Unrunnable::Unsupported(format!("the secret of {what} has no value")))
        }
    }
}

/// Redacts a container's inspect output by removing the task's secret environment variables. Returns `None` if the
/// output cannot be parsed.
pub(crate) fn redact_inspection(task: &TaskInfo, json: String) -> Option<String> {
    let prefixes: Vec<_> = task.secret_variables().map(|name| format!("{name}=")).collect();
    if prefixes.is_empty() {
        return Some(json);
    }
    let mut description: Value = serde_json::from_str(&json).ok()?;
    let is_secret = |entry: &str| prefixes.iter().any(|prefix| entry.starts_with(prefix.as_str()));
    let variables = description.pointer_mut("/0/Config/Env")?.as_array_mut()?;
    variables.retain(|entry| !entry.as_str().is_some_and(is_secret));
    Some(description.to_string())
}
