//! `ekiden alert receiver`.

use std::io::{IsTerminal as _, Read as _, stdin};
use std::path::Path;

use anyhow::{Context as _, Error, Result, bail, ensure};
use console_data::escape;
use host::settings_file;
use host::text::inert;
use http::Method;
use wire::alerts::{Answer, Kind, RECEIVERS_PATH, Receiver, Receivers, Settings};
use wire::machines::Secret;
use wording::Lang::En;
use wording::alerts::severity;

use super::{Api, time, warn_unless_known};
use crate::flags::{ReceiverCommand, ReceiverFlags};
use crate::table::table;

/// More than the masters take for an address or a secret, so that they refuse what is cut here.
const MAX_INPUT: u64 = 16 << 10;

pub(super) async fn run(api: &Api, command: ReceiverCommand) -> Result<String> {
    let path = |name: &str| format!("{RECEIVERS_PATH}/{}", escape(name));
    match command {
        ReceiverCommand::List(format) => {
            format.show(&api.get::<Receivers>(RECEIVERS_PATH).await?.receivers[..], listed)
        }
        ReceiverCommand::Set(flags) => {
            let (path, settings) = (path(&flags.name), settings(*flags)?);
            let Receiver { name, kind, host, groups, .. } =
                serde_json::from_slice(&api.client.send(Method::PUT, &path, &settings).await?)?;
            for group in &groups {
                warn_unless_known(api, group).await;
            }
            let (name, quoted) = (inert(&name), shlex::try_quote(&name)?);
            Ok(format!(
                "Stored {name}: {} at {host}. Try it with: ekiden alert receiver test {quoted}\n",
                kind.name()
            ))
        }
        ReceiverCommand::Test(flags) => {
            let (path, settings) = (path(&flags.name) + "/test", settings(*flags)?);
            let Answer { is_delivered, answer, problem } =
                serde_json::from_slice(&api.client.send(Method::POST, &path, &settings).await?)?;
            ensure!(is_delivered, "the test has not arrived: {answer}");
            if let Some(problem) = problem {
                bail!("the test has arrived only in part: {problem}");
            }
            Ok(format!("The test has arrived: {}\n", inert(&answer)))
        }
        ReceiverCommand::Remove { name } => {
            api.client.call(Method::DELETE, &path(&name), Vec::new()).await?;
            Ok(format!("Removed {}.\n", inert(&name)))
        }
    }
}

fn settings(flags: ReceiverFlags) -> Result<Settings> {
    let is_piped = flags.address.as_deref() == Some("-");
    ensure!(
        !is_piped || flags.secret_file.as_deref() != Some(Path::new("-")),
        "only one of the address and the secret can come from standard input"
    );
    let address = if is_piped { Some(ask("Address")?) } else { flags.address };
    Ok(Settings {
        address: address.map(Secret),
        kind: flags.kind,
        secret: flags.secret_file.as_deref().map(secret).transpose()?,
        headers: flags.header.map(headers).transpose()?,
        ca: flags.receiver_ca.map(|it| settings_file::text(&it).map_err(Error::msg)).transpose()?,
        from: flags.from,
        to: flags.to,
        groups: flags.group,
        severity: flags.severity,
        language: flags.language,
        logs: flags.logs,
        console_url: flags.console_url,
    })
}

/// As for `curl`, `@FILE` stands for the lines of that file.
fn headers(given: Vec<String>) -> Result<Secret<Vec<String>>> {
    let mut all = Vec::new();
    for line in given {
        match line.strip_prefix('@') {
            Some(file) => {
                let text = settings_file::text(Path::new(file)).map_err(Error::msg)?;
                all.extend(text.lines().map(str::to_owned));
            }
            None => all.push(line),
        }
    }
    Ok(Secret(all))
}

/// What is typed, or piped in.
fn ask(prompt: &str) -> Result<String> {
    if stdin().is_terminal() {
        return Ok(rpassword::prompt_password(format!("{prompt}: "))?);
    }
    let text = std::io::read_to_string(stdin().take(MAX_INPUT));
    text.context("cannot read standard input")
}

fn secret(file: &Path) -> Result<Secret<String>> {
    match file.to_str() {
        Some("-") => ask("Secret"),
        _ => settings_file::secret(file).map_err(Error::msg),
    }
    .map(Secret)
}

fn listed(all: &[Receiver]) -> String {
    if all.is_empty() {
        return "Nobody is told of alerts. Add a receiver with: ekiden alert receiver set NAME URL\n".to_owned();
    }
    let row = |it: &Receiver| {
        let is_beat = it.kind == Kind::Heartbeat;
        let groups = if it.groups.is_empty() { "/".to_owned() } else { it.groups.join(",") };
        let logs = if it.logs { "yes" } else { "no" }.to_owned();
        let [severity, groups, language, logs] =
            [severity(En, it.severity).to_lowercase(), groups, it.language.clone(), logs]
                .map(|it| if is_beat { String::new() } else { it });
        let place = if it.to.is_empty() { it.host.clone() } else { it.to.join(",") };
        let delivered = it.delivered_ms.map(time).unwrap_or_default();
        let (name, kind) = (it.name.clone(), it.kind.name().to_owned());
        let problem = it.problem.clone().unwrap_or_default();
        [name, kind, place, severity, groups, language, logs, delivered, problem]
    };
    let heading =
        ["NAME", "KIND", "TO", "SEVERITY", "GROUPS", "LANGUAGE", "LOGS", "DELIVERED", "PROBLEM"];
    table(heading, all.iter().map(row))
}
