//! Reads environment files, label files and seccomp profiles from the host. With `docker run`, the client reads these
//! files; the engine does not.
//!
//! Source: docker/cli: pkg/kvfile/kvfile.go; cli/command/container/opts.go (`parseSecurityOpts`).

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::OpenOptionsExt as _;

use agent_core::engine_options::EngineOptions;
use rustix::fs::OFlags;

use crate::Error;

/// Maximum size of a file in bytes.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Container options that are read from files on the host: environment variables, labels and security options. If a
/// security option names a seccomp profile, the profile's content replaces the file name.
#[derive(Debug, Default)]
pub(super) struct FileOptions {
    /// Environment variables in the form `NAME=VALUE`.
    pub(super) environment: Vec<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) security_options: Vec<String>,
}

impl FileOptions {
    pub(super) async fn read(options: &EngineOptions) -> Result<Self, Error> {
        let mut parsed = Self::default();
        for path in &options.environment_files {
            let lines = lines("env-file", path, text("env-file", path).await?)?;
            // Skip lines without `=`. For such a line, `docker run` would take the value from its own environment, but
            // the agent does not expose its environment to tasks.
            parsed.environment.extend(lines.into_iter().filter(|line| line.contains('=')));
        }
        for path in &options.label_files {
            for line in lines("label-file", path, text("label-file", path).await?)? {
                let (name, value) = line.split_once('=').unwrap_or((&line, ""));
                parsed.labels.insert(name.to_owned(), value.to_owned());
            }
        }
        for option in &options.security_options {
            parsed.security_options.push(match option.strip_prefix("seccomp=") {
                None | Some("unconfined" | "builtin") => option.clone(),
                Some(path) => format!("seccomp={}", text("security-opt", path).await?),
            });
        }
        Ok(parsed)
    }
}

async fn text(option: &str, path: &str) -> Result<String, Error> {
    let file = path.to_owned();
    let read = tokio::task::spawn_blocking(move || read_regular_file(&file)).await;
    let read = read.map_err(io::Error::other).and_then(|read| read);
    read.map_err(|error| read_error(option, path, &error))
}

/// Reads a regular file of limited size. Pipes, devices and oversized files are rejected, because they could block the
/// agent.
fn read_regular_file(path: &str) -> io::Result<String> {
    let flags = (OFlags::NONBLOCK | OFlags::NOCTTY).bits().cast_signed();
    let file = File::options().read(true).custom_flags(flags).open(path)?;
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut text = String::new();
    file.take(MAX_FILE_BYTES + 1).read_to_string(&mut text)?;
    if text.len() as u64 > MAX_FILE_BYTES {
        return Err(io::Error::other(format!("it is larger than {MAX_FILE_BYTES} bytes")));
    }
    Ok(text)
}

/// The lines that are neither empty nor comments.
fn lines(option: &str, path: &str, text: String) -> Result<Vec<String>, Error> {
    let text = text.trim_prefix('\u{feff}');
    let mut found = Vec::new();
    for line in text.lines().map(str::trim_start) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let name = line.split('=').next().unwrap_or_default();
        if name.is_empty() || name.contains(char::is_whitespace) {
            let why = format!("`{name}` is not a valid name, in the line `{line}`");
            return Err(read_error(option, path, &io::Error::other(why)));
        }
        found.push(line.to_owned());
    }
    Ok(found)
}

fn read_error(option: &str, path: &str, error: &io::Error) -> Error {
    Error::Launch { message: format!("could not read `{path}` for --{option}: {error}") }
}

#[cfg(test)]
mod tests {
    use rustix::fs::{CWD, Mode, mkfifoat};

    use super::*;

    #[tokio::test]
    async fn variables_labels_and_profiles_come_from_files() {
        let folder = tempfile::TempDir::new().unwrap();
        let file = |name: &str, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).unwrap();
            path.display().to_string()
        };
        let mut options = EngineOptions {
            environment_files: vec![file("env", "# ours\n\nA=1 # 2\n  B=x=y\nPATH\n")],
            label_files: vec![file("labels", "team=blue\nbare\n")],
            security_options: vec![
                "no-new-privileges".to_owned(),
                format!("seccomp={}", file("profile", "{}")),
            ],
            ..EngineOptions::default()
        };
        let parsed = FileOptions::read(&options).await.unwrap();
        assert_eq!(parsed.environment, ["A=1 # 2", "B=x=y"]);
        assert_eq!((parsed.labels["team"].as_str(), parsed.labels["bare"].as_str()), ("blue", ""));
        assert_eq!(parsed.security_options, ["no-new-privileges", "seccomp={}"]);
        options.environment_files = vec![file("bad", "a b=1")];
        let message = FileOptions::read(&options).await.unwrap_err().to_string();
        assert!(
            message.ends_with("for --env-file: `a b` is not a valid name, in the line `a b=1`"),
            "{message}"
        );
        // Nobody ever writes to this pipe.
        let pipe = folder.path().join("pipe");
        mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).unwrap();
        options.environment_files = vec![pipe.display().to_string()];
        let message = FileOptions::read(&options).await.unwrap_err().to_string();
        assert!(message.ends_with("/pipe` for --env-file: it is not a regular file"), "{message}");
    }
}
