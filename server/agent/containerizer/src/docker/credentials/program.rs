//! Runs Docker's credential helpers (`docker-credential-…`) in the same way as Docker's own client.
//!
//! A helper runs as the agent's user and inherits the agent's environment, so only the agent's own configuration may
//! name a helper.
//!
//! Source: docker/docker-credential-helpers: README.md, client/client.go; docker/cli:
//! cli/config/credentials/native_store.go.

use std::process::Stdio;
use std::time::Duration;

use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

/// How long a credential helper may take.
const HELPER_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest output that is read, in bytes.
const MAX_OUTPUT_BYTES: u64 = 64 << 10;

/// What credential helpers print for a registry that they do not know.
const NOT_FOUND: &str = "credentials not found in native keychain";

/// The user name that marks the secret as an identity token instead of a password.
const TOKEN: &str = "<token>";

/// The output of a credential helper.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Credentials {
    pub(super) username: String,
    pub(super) secret: String,
}

impl Credentials {
    /// Whether the secret is an identity token.
    pub(super) fn is_token(&self) -> bool {
        self.username == TOKEN
    }
}

/// Asks the credential helper `docker-credential-{name}` for the credentials of `server`.
///
/// # Errors
/// When the helper does not exist, fails, or prints anything but credentials. The message does not quote the helper's
/// output.
pub(super) async fn query_helper(name: &str, server: &str) -> Result<Option<Credentials>, String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if name.is_empty() || !name.chars().all(is_plain) {
        return Err(format!(
            "`{}` is not a valid name for a credential helper",
            name.escape_debug()
        ));
    }
    let program = format!("docker-credential-{name}");
    let answer = tokio::time::timeout(HELPER_TIMEOUT, run(&program, server)).await;
    let (is_success, output) = answer
        .map_err(|_| format!("`{program}` did not answer within {} s", HELPER_TIMEOUT.as_secs()))?
        .map_err(|error| format!("`{program}` could not be run: {error}"))?;
    if !is_success {
        let is_unknown = String::from_utf8_lossy(&output).trim() == NOT_FOUND;
        return if is_unknown { Ok(None) } else { Err(format!("`{program}` failed")) };
    }
    let parsed = serde_json::from_slice(&output);
    parsed.map(Some).map_err(|_| format!("`{program}` did not return valid credentials"))
}

async fn run(program: &str, server: &str) -> std::io::Result<(bool, Vec<u8>)> {
    let mut child = Command::new(program)
        .arg("get")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()?;
    let (stdin, stdout) = (child.stdin.take(), child.stdout.take());
    if let Some(mut stdin) = stdin {
        // Ignore write errors: the helper's output and exit code will show what went wrong.
        let _ = stdin.write_all(format!("{server}\n").as_bytes()).await;
    }
    let mut output = Vec::new();
    if let Some(stdout) = stdout {
        stdout.take(MAX_OUTPUT_BYTES).read_to_end(&mut output).await?;
    }
    Ok((child.wait().await?.success(), output))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn invalid_helper_names_and_missing_helpers_are_reported() {
        for (name, expected) in [
            ("../../bin/sh", "is not a valid name"),
            ("", "is not a valid name"),
            ("ekiden-nobody", "`docker-credential-ekiden-nobody` could not be run"),
        ] {
            let error = query_helper(name, "a.b").await.err().unwrap();
            assert!(error.contains(expected), "{error}");
        }
    }
}
