//! `ekiden secret`: sets, lists, removes and rolls back secrets through Marathon's API.

use std::fs::File;
use std::io::{IsTerminal as _, Read, stdin};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use http::Method;
use wire::secrets::{List, MAX_BYTES, PATH, Summary};

use crate::cluster::Prefer;
use crate::flags::{SecretCommand, SecretFlags};

/// Runs the command and returns what to print.
pub(crate) async fn run(SecretFlags { command, target }: SecretFlags) -> Result<String> {
    let client = target.target.cluster(Prefer::Settings, target.http_port)?.marathon();
    match command {
        SecretCommand::Set { path, file, restart, force, shared } => {
            let shared = shared.map(|it| format!("&shared={it}")).unwrap_or_default();
            let url = format!("{PATH}{path}?restart={restart}&force={force}{shared}");
            let value = value(file.as_deref())?;
            stored(&client.call(Method::PUT, &url, value).await?, restart)
        }
        SecretCommand::Rollback { path, steps, restart } => {
            let url = format!("{PATH}{path}?restart={restart}&steps={steps}");
            stored(&client.call(Method::POST, &url, Vec::new()).await?, restart)
        }
        SecretCommand::List(format) => {
            format.show(client.get::<List>(PATH).await?.secrets.as_slice(), table)
        }
        SecretCommand::Remove { path, forever } => {
            client
                .call(Method::DELETE, &format!("{PATH}{path}?forever={forever}"), Vec::new())
                .await?;
            Ok(format!("Removed {path}.\n"))
        }
    }
}

fn stored(answer: &[u8], restart: bool) -> Result<String> {
    let Summary { path, used_by, .. } = serde_json::from_slice(answer)?;
    Ok(match (used_by.join(", ").as_str(), restart) {
        ("", _) => format!("Stored {path}.\n"),
        (apps, true) => format!("Stored {path}. Restarting {apps}.\n"),
        (apps, false) => format!(
            "Stored {path}. Running instances of {apps} keep the old value until they are restarted.\n"
        ),
    })
}

fn value(file: Option<&Path>) -> Result<Vec<u8>> {
    if let Some(file) = file {
        return read(File::open(file).with_context(|| format!("cannot open {}", file.display()))?);
    }
    if stdin().is_terminal() {
        return Ok(rpassword::prompt_password("Value: ")
            .context("cannot prompt for the secret's value")?
            .into_bytes());
    }
    let piped = read(stdin())?;
    Ok(piped.trim_suffix(b"\n").to_vec())
}

fn read(source: impl Read) -> Result<Vec<u8>> {
    let mut value = Vec::new();
    source.take(MAX_BYTES as u64 + 1).read_to_end(&mut value).context("cannot read the value")?;
    ensure!(value.len() <= MAX_BYTES, "the value is longer than the limit of {MAX_BYTES} bytes");
    Ok(value)
}

fn table(secrets: &[Summary]) -> String {
    let width = secrets.iter().map(|secret| secret.path.len()).fold("PATH".len(), usize::max);
    let row =
        |path: &str, changed: &str, apps: &str| format!("{path:width$}  {changed:24}  {apps}\n");
    let mut text = row("PATH", "CHANGED", "USED BY");
    for Summary { path, changed_at, used_by, error, shared, .. } in secrets {
        text += &row(path, changed_at.as_deref().unwrap_or("unknown"), &used_by.join(", "));
        text.extend(shared.then_some("  shared with the deployers of the groups below\n"));
        text.extend(error.iter().map(|error| format!("  error: {error}\n")));
    }
    text
}
