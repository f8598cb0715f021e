//! Validates `secrets`, and the environment variables and volumes that refer to them.

use std::collections::BTreeMap;

use model::AppId;
use serde_json::Value;
use wire::marathon::{PostedApp, PostedVolume};

use super::container::is_docker;
use super::is_blank;
use crate::SecretPath;
use crate::{SecretSource, SecretUse, Secrets, Violations};

/// Maximum number of secret references per app. Each reference adds a copy of the secret's value to the task, and all
/// tasks launched on one offer must fit into a single call to the master.
const MAX_USES: usize = 50;

/// Parses the app's secrets, and adds any violations to `errors`. `app` is the app's id, or `None` if that id is
/// invalid.
pub(super) fn parse(posted: &PostedApp, app: Option<&AppId>, errors: &mut Violations) -> Secrets {
    let declared = posted.secrets.as_ref().unwrap_or(&Value::Null);
    let sources = sources(declared, app, errors);
    let used = |target: &str, name: &str| {
        let path = sources.get(name)?.path.clone();
        Some(SecretUse { target: target.to_owned(), name: name.to_owned(), path })
    };
    let mut variables = Vec::new();
    for (variable, value) in posted.env.iter().flatten() {
        let Some(name) = value["secret"].as_str() else { continue };
        let path = format!("/env/{variable}/secret");
        errors.forbid(declared.get(name).is_none(), path, "references an undefined secret");
        variables.extend(used(variable, name));
    }
    let mut files = Vec::new();
    let volumes =
        posted.container.as_ref().and_then(|it| it.volumes.as_deref()).unwrap_or_default();
    for (index, volume) in volumes.iter().enumerate() {
        let (Some(name), Some(target)) = (&volume.secret, &volume.container_path) else { continue };
        let path = format!("/container/volumes({index})");
        let name = name.as_str().filter(|name| declared.get(*name).is_some());
        errors.forbid(name.is_none(), &path, "volume.secret must refer to an existing secret");
        check_file(&path, target, volume, errors);
        files.extend(name.and_then(|name| used(target, name)));
    }
    let docker = posted.container.as_ref().and_then(|it| it.docker.as_ref());
    let pull_config = docker.and_then(|it| it.pull_config.as_ref()).and_then(|config| {
        let name = config["secret"].as_str().filter(|name| declared.get(*name).is_some());
        let error = "pullConfig.secret must refer to an existing secret";
        let is_mesos = posted.container.as_ref().is_some_and(|it| !is_docker(it));
        errors.forbid(name.is_none() && is_mesos, "/container/docker/pullConfig", error);
        used("", name?)
    });
    let secrets = Secrets { sources, variables, files, pull_config };
    check_count([&secrets].into_iter(), errors);
    secrets
}

/// Checks how often the tasks of one instance refer to secrets.
pub(crate) fn check_count<'a>(all: impl Iterator<Item = &'a Secrets>, errors: &mut Violations) {
    let count: usize = all.map(|it| it.variables.len() + it.files.len()).sum();
    let error =
        format!("at most {MAX_USES} variables and volumes may refer to secrets, got {count}");
    errors.forbid(count > MAX_USES, "/secrets", error);
}

fn sources(
    declared: &Value,
    app: Option<&AppId>,
    errors: &mut Violations,
) -> BTreeMap<String, SecretSource> {
    let error = r#"must be an object like {"db": {"source": "/team/db"}}"#;
    errors.forbid(!declared.is_object() && !is_blank(declared), "/secrets", error);
    let mut sources = BTreeMap::new();
    for (name, secret) in declared.as_object().into_iter().flatten() {
        errors.forbid(name.is_empty(), "/secrets", "a secret must have a name");
        let at = format!("/secrets/{name}/source");
        let text = secret["source"].as_str().unwrap_or_default();
        match SecretPath::parse(text) {
            Ok(path) => {
                let scope = path.scope();
                let error = format!("only apps in `{scope}` may use the secret `{path}`");
                errors.forbid(app.is_some_and(|app| !app.is_within(scope)), at, error);
                sources.insert(name.clone(), SecretSource { text: text.to_owned(), path });
            }
            Err(invalid) => errors.add(at, invalid.to_string()),
        }
    }
    sources
}

fn check_file(path: &str, target: &str, volume: &PostedVolume, errors: &mut Violations) {
    let is_folder = matches!(target.rsplit('/').next(), Some("" | "."));
    let is_writable = volume.mode.as_deref().is_some_and(|mode| mode.eq_ignore_ascii_case("RW"));
    for (is_violated, field, error) in [
        (is_folder, "containerPath", "must be the path of a file"),
        (target.contains('\0'), "containerPath", "must not contain a NUL character"),
        (volume.host_path.is_some(), "hostPath", "must not be set for a secret"),
        (is_writable, "mode", "must be RO for a secret"),
    ] {
        errors.forbid(is_violated, format!("{path}/{field}"), error);
    }
}
