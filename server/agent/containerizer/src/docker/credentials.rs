//! Finds the credentials for a registry in Docker's configuration files.
//!
//! The first source that has an entry for the image's registry wins. The sources are, in order:
//! 1. the `config` of a MESOS image
//! 2. `.docker/config.json` and `.dockercfg` in the task's sandbox (fetched through the task's URIs, as in Mesos)
//! 3. `--docker_config`
//! 4. the agent user's `.docker/config.json`
//!
//! Credential helpers (`credsStore`, `credHelpers`) are run only if the agent's own configuration names them. Without
//! this rule, a task could choose a program to run as the agent.

mod program;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use serde::{Deserialize, Serialize};

/// The name under which Docker's configuration files refer to Docker Hub.
const DOCKER_HUB: &str = "index.docker.io";

/// Maximum size of a configuration in bytes.
const MAX_CONFIG_BYTES: u64 = 1 << 20;

/// The agent's own credentials.
#[derive(Clone, Default)]
pub struct CredentialFiles {
    /// The value of `--docker_config`.
    pub given: Option<String>,
    /// `~/.docker/config.json` of the user that the agent runs as.
    pub own: Option<PathBuf>,
}

impl std::fmt::Debug for CredentialFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let given = self.given.as_ref().map(|_| "(secret)");
        f.debug_struct("CredentialFiles").field("given", &given).field("own", &self.own).finish()
    }
}

/// The result of looking for credentials.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Found {
    /// The value of `X-Registry-Auth`.
    pub(super) header: Option<String>,
    /// A note that explains why credentials may be missing. It is added to the error if the registry refuses the pull.
    pub(super) note: Option<String>,
}

/// Where a configuration comes from.
enum ConfigSource<'a> {
    /// A file that the task has fetched. Symlinks in its path are not followed.
    Sandbox(&'a Path, &'static str),
    /// The value of `--docker_config`.
    Flag(&'a str),
    /// `~/.docker/config.json` of the user that the agent runs as.
    Own(&'a Path),
}

/// The contents of a Docker configuration file, or of `--docker_config`.
struct Config {
    /// The name of the file or flag, for messages.
    source: String,
    text: String,
    /// Whether the configuration comes from the agent rather than from a task's sandbox.
    is_own: bool,
}

/// One entry of a configuration file.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Entry {
    auth: Option<String>,
    username: Option<String>,
    password: Option<String>,
    identitytoken: Option<String>,
    registrytoken: Option<String>,
}

/// Credentials in the format of the engine's API.
#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
struct Header<'a> {
    username: &'a str,
    password: &'a str,
    serveraddress: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    identitytoken: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    registrytoken: Option<&'a str>,
}

/// Looks for credentials for the registry of an image.
///
/// # Errors
/// When a file exists but cannot be read or parsed.
pub(super) async fn of_pull(
    pull: &crate::Pull<'_>,
    files: &CredentialFiles,
) -> Result<Found, String> {
    let mut notes = Vec::new();
    if let Some(text) = pull.credentials {
        let config = Config {
            source: "image.docker.config".to_owned(),
            text: text.to_owned(),
            is_own: false,
        };
        if let Some(header) = config.find(registry(pull.image), &mut notes).await? {
            return Ok(Found { header: Some(header), note: None });
        }
    }
    let found = find(pull.image, pull.sandbox, files).await?;
    Ok(Found { note: found.note.or(notes.pop().filter(|_| found.header.is_none())), ..found })
}

/// Looks in the files.
async fn find(image: &str, sandbox: &Path, files: &CredentialFiles) -> Result<Found, String> {
    let registry = registry(image);
    let mut notes = Vec::new();
    let sources = [
        Some(ConfigSource::Sandbox(sandbox, ".docker/config.json")),
        Some(ConfigSource::Sandbox(sandbox, ".dockercfg")),
        files.given.as_deref().map(ConfigSource::Flag),
        files.own.as_deref().map(ConfigSource::Own),
    ];
    for config_source in sources.into_iter().flatten() {
        let Some(config) = config_source.read().await? else { continue };
        if let Some(header) = config.find(registry, &mut notes).await? {
            return Ok(Found { header: Some(header), note: None });
        }
    }
    Ok(Found { header: None, note: (!notes.is_empty()).then(|| notes.join("; ")) })
}

impl ConfigSource<'_> {
    async fn read(&self) -> Result<Option<Config>, String> {
        let (source, bytes) = match *self {
            Self::Flag(text) => {
                let source = "--docker_config".to_owned();
                return Ok(Some(Config { source, text: text.to_owned(), is_own: true }));
            }
            Self::Sandbox(sandbox, relative) => {
                let (folder, relative) = (sandbox.to_owned(), PathBuf::from(relative));
                let source = folder.join(&relative).display().to_string();
                let read = move || executor::sandbox::read(&folder, &relative, MAX_CONFIG_BYTES);
                (source, tokio::task::spawn_blocking(read).await)
            }
            Self::Own(path) => {
                let (source, path) = (path.display().to_string(), path.to_owned());
                (source, tokio::task::spawn_blocking(move || read_own_config(&path)).await)
            }
        };
        let failed = |why: String| format!("could not read the credentials in `{source}`: {why}");
        let bytes = bytes.map_err(|error| failed(error.to_string()))?;
        let Some(bytes) = bytes.map_err(|error| failed(error.to_string()))? else {
            return Ok(None);
        };
        let text =
            String::from_utf8(bytes).map_err(|_| failed("it is not valid UTF-8".to_owned()))?;
        let is_own = matches!(self, Self::Own(_));
        Ok(Some(Config { source, text, is_own }))
    }
}

/// Reads the Docker configuration file of the user that the agent runs as. Symlinks are followed.
fn read_own_config(path: &Path) -> std::io::Result<Option<Vec<u8>>> {
    match std::fs::canonicalize(path) {
        Ok(path) => match (path.parent(), path.file_name()) {
            (Some(folder), Some(name)) => {
                executor::sandbox::read(folder, Path::new(name), MAX_CONFIG_BYTES)
            }
            _ => Ok(None),
        },
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

impl Config {
    /// Builds a registry's `X-Registry-Auth` header. Adds an entry to `notes` for each credential helper that failed or
    /// was skipped.
    async fn find(
        &self,
        registry: &str,
        notes: &mut Vec<String>,
    ) -> Result<Option<String>, String> {
        // The configuration contains secrets, so the error message does not quote it.
        let malformed =
            || format!("the credentials in `{}` are not a valid Docker configuration", self.source);
        let all: BTreeMap<String, serde_json::Value> =
            serde_json::from_str(&self.text).map_err(|_| malformed())?;
        if let Some(name) = helper_for(&all, registry) {
            if self.is_own {
                match query_helper(name, registry).await {
                    Ok(Some(header)) => return Ok(Some(header)),
                    Ok(None) => {}
                    Err(why) => notes.push(format!(
                        "{why} (this credential helper is set in `{}`)",
                        self.source
                    )),
                }
            } else {
                notes.push(format!(
                    "`docker-credential-{}` was not run, because a task may not choose a credential helper (in `{}`)",
                    name.escape_debug(),
                    self.source
                ));
            }
        }
        let entries = match all.get("auths") {
            Some(auths) => BTreeMap::deserialize(auths).map_err(|_| malformed())?,
            None => all,
        };
        let known =
            entries.into_iter().find(|(name, value)| value.is_object() && host(name) == registry);
        let Some((name, value)) = known else { return Ok(None) };
        let entry = Entry::deserialize(&value).map_err(|_| malformed())?;
        header(&name, &entry).map_err(|()| malformed())
    }
}

/// The credential helper for a registry.
fn helper_for<'a>(all: &'a BTreeMap<String, serde_json::Value>, registry: &str) -> Option<&'a str> {
    let helpers = all.get("credHelpers").and_then(serde_json::Value::as_object);
    let helpers =
        helpers.and_then(|helpers| helpers.iter().find(|(name, _)| host(name) == registry));
    let named = helpers.map(|(_, program)| program).or_else(|| all.get("credsStore"));
    named?.as_str().filter(|name| !name.is_empty())
}

async fn query_helper(name: &str, registry: &str) -> Result<Option<String>, String> {
    // Docker stores Docker Hub credentials under the registry's legacy v1 URL.
    let server = if registry == DOCKER_HUB { "https://index.docker.io/v1/" } else { registry };
    let Some(credentials) = program::query_helper(name, server).await? else { return Ok(None) };
    let entry = if credentials.is_token() {
        Entry { identitytoken: Some(credentials.secret), ..Entry::default() }
    } else {
        Entry {
            username: Some(credentials.username),
            password: Some(credentials.secret),
            ..Entry::default()
        }
    };
    header(server, &entry).map_err(|()| format!("`docker-credential-{name}` returned no user name"))
}

fn header(name: &str, entry: &Entry) -> Result<Option<String>, ()> {
    let decoded = match entry.auth.as_deref().filter(|auth| !auth.is_empty()) {
        Some(auth) => {
            let bytes = STANDARD.decode(auth.trim()).map_err(|_| ())?;
            Some(String::from_utf8(bytes).map_err(|_| ())?)
        }
        None => None,
    };
    let pair = match &decoded {
        Some(text) => Some(text.trim_end_matches('\0').split_once(':').ok_or(())?),
        None => entry.username.as_deref().zip(entry.password.as_deref()),
    };
    let (username, password) = pair.unwrap_or_default();
    let has_token = entry.identitytoken.is_some() || entry.registrytoken.is_some();
    if username.is_empty() && !has_token {
        return Ok(None);
    }
    let header = Header {
        username,
        password,
        serveraddress: name,
        identitytoken: entry.identitytoken.as_deref(),
        registrytoken: entry.registrytoken.as_deref(),
    };
    let text = serde_json::to_vec(&header).map_err(|_| ())?;
    // The engine expects URL-safe base64 and ignores credentials in any other encoding.
    Ok(Some(URL_SAFE.encode(text)))
}

/// The host of the registry that an image is pulled from.
pub(super) fn registry(image: &str) -> &str {
    match image.split_once('/') {
        Some(("docker.io" | "index.docker.io", _)) => DOCKER_HUB,
        Some((first, _)) if first == "localhost" || first.contains(['.', ':']) => first,
        Some(_) | None => DOCKER_HUB,
    }
}

/// Extracts the registry host from the key of a credentials entry, which may be a URL.
fn host(name: &str) -> &str {
    let name =
        name.strip_prefix("https://").or_else(|| name.strip_prefix("http://")).unwrap_or(name);
    let host = name.split('/').next().unwrap_or(name);
    if host == "docker.io" { DOCKER_HUB } else { host }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(header: Option<String>) -> serde_json::Value {
        serde_json::from_slice(&URL_SAFE.decode(header.unwrap()).unwrap()).unwrap()
    }

    async fn find_in_text(text: &str, registry: &str) -> Result<Option<String>, String> {
        let (source, text) = ("/x/config.json".to_owned(), text.to_owned());
        Config { source, text, is_own: true }.find(registry, &mut Vec::new()).await
    }

    #[tokio::test]
    async fn the_config_of_an_image_comes_before_the_agents_own() {
        let config = |user| {
            format!(r#"{{"auths": {{"quay.io": {{"username": "{user}", "password": "p"}}}}}}"#)
        };
        let (text, files) =
            (config("task"), CredentialFiles { given: Some(config("agent")), own: None });
        let pull = crate::Pull {
            credentials: Some(&text),
            ..crate::Pull::quiet("quay.io/a", false, Path::new("/none"))
        };
        assert_eq!(decoded(of_pull(&pull, &files).await.unwrap().header)["username"], "task");
    }

    #[test]
    fn the_registry_is_derived_from_the_image_name() {
        for (image, host) in [
            ("nginx", "index.docker.io"),
            ("docker.io/nginx", "index.docker.io"),
            ("team/app:1", "index.docker.io"),
            ("localhost/app", "localhost"),
            ("127.0.0.1:5000/app:1", "127.0.0.1:5000"),
            ("quay.io/team/app@sha256:00", "quay.io"),
        ] {
            assert_eq!(registry(image), host, "{image}");
        }
    }

    #[tokio::test]
    async fn entries_are_found_in_both_file_formats_under_any_registry_alias() {
        let auth = STANDARD.encode("me:se:cret?~");
        for (text, registry) in [
            (format!(r#"{{"auths": {{"quay.io": {{"auth": "{auth}"}}}}}}"#), "quay.io"),
            (format!(r#"{{"auths": {{"https://quay.io/v1/": {{"auth": "{auth}"}}}}}}"#), "quay.io"),
            (format!(r#"{{"https://index.docker.io/v1/": {{"auth": "{auth}"}}}}"#), DOCKER_HUB),
            (
                r#"{"auths": {"docker.io": {"username": "me", "password": "se:cret?~"}}}"#
                    .to_owned(),
                DOCKER_HUB,
            ),
        ] {
            let found = decoded(find_in_text(&text, registry).await.unwrap());
            assert_eq!(
                (&found["username"], &found["password"]),
                (&"me".into(), &"se:cret?~".into())
            );
        }
        let other =
            format!(r#"{{"auths": {{"quay.io": {{"auth": "{auth}"}}}}, "credsStore": "../x"}}"#);
        assert_eq!(find_in_text(&other, "ghcr.io").await.unwrap(), None);
        assert_eq!(find_in_text(r#"{"auths": {"quay.io": {}}}"#, "quay.io").await.unwrap(), None);
    }

    #[tokio::test]
    async fn errors_name_the_invalid_file_without_quoting_its_secrets() {
        for text in
            ["secret", r#"{"auths": {"a.b": {"auth": "secret"}}}"#, r#"{"auths": ["secret"]}"#]
        {
            let error = find_in_text(text, "a.b").await.unwrap_err();
            assert!(error.contains("/x/config.json") && !error.contains("secret"), "{error}");
        }
    }

    #[tokio::test]
    async fn credentials_in_the_sandbox_take_precedence_over_the_agents() {
        let folder = tempfile::TempDir::new().unwrap();
        let text = |user: &str| {
            format!(r#"{{"auths": {{"a.b": {{"username": "{user}", "password": "p"}}}}}}"#)
        };
        let files = CredentialFiles { given: Some(text("given")), own: None };
        let user = async || {
            decoded(find("a.b/c", folder.path(), &files).await.unwrap().header)["username"].clone()
        };
        assert_eq!(user().await, "given");
        std::fs::create_dir(folder.path().join(".docker")).unwrap();
        std::fs::write(folder.path().join(".docker/config.json"), text("fetched")).unwrap();
        assert_eq!(user().await, "fetched");
        assert_eq!(find("c.d/c", folder.path(), &files).await.unwrap(), Found::default());
    }

    #[tokio::test]
    async fn a_credential_helper_named_by_a_task_is_reported_but_not_run() {
        let (folder, elsewhere) =
            (tempfile::TempDir::new().unwrap(), tempfile::TempDir::new().unwrap());
        let files = CredentialFiles::default();
        let config = folder.path().join(".dockercfg");
        std::fs::write(&config, r#"{"credHelpers": {"a.b": "ekiden-nobody"}}"#).unwrap();
        let found = find("a.b/c", folder.path(), &files).await.unwrap();
        let note = found.note.unwrap();
        assert!(
            found.header.is_none()
                && note.contains("was not run, because a task may not choose a credential helper"),
            "{note}"
        );
        assert_eq!(find("c.d/c", folder.path(), &files).await.unwrap(), Found::default());

        let own = CredentialFiles { given: None, own: Some(config.clone()) };
        let note = find("a.b/c", elsewhere.path(), &own).await.unwrap().note.unwrap();
        assert!(note.contains("could not be run"), "{note}");

        // Symlinks to files outside the sandbox are not followed either.
        std::os::unix::fs::symlink(&config, elsewhere.path().join(".dockercfg")).unwrap();
        let error = find("a.b/c", elsewhere.path(), &files).await.unwrap_err();
        assert!(error.contains("it is not a regular file"), "{error}");
        let linked = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink(folder.path(), linked.path().join(".docker")).unwrap();
        let error = find("a.b/c", linked.path(), &files).await.unwrap_err();
        assert!(error.contains("it is not a regular file"), "{error}");
    }
}
