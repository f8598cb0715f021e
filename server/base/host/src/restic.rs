//! What agents and masters have in common when they run restic: its settings, and its messages.

mod output;

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use model::copying::Remote;

pub use self::output::{Reader, complaint, follow};
use crate::settings_file;

const MAX_COMPLAINT_CHARS: usize = 400;
const KINDS: [&str; 8] = ["sftp", "rest", "s3", "swift", "b2", "azure", "gs", "rclone"];
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// How the names of the variables for restic's back ends begin. Other variables can make it run programs.
const CREDENTIALS: [&str; 11] = [
    "AWS_",
    "AZURE_",
    "B2_",
    "GOOGLE_",
    "OS_",
    "ST_",
    "RESTIC_REST_",
    "RESTIC_CACERT",
    "HTTP_PROXY",
    "HTTPS_PROXY",
    "NO_PROXY",
];

/// # Errors
/// If restic could not use `location`. The message calls it `what`, and quotes nothing of it.
pub fn check_location(what: &str, location: &str) -> Result<()> {
    let has_kind = location.split_once(':').is_some_and(|(kind, _)| KINDS.contains(&kind));
    ensure!(
        location.starts_with('/') || has_kind,
        "{what} must be an absolute path, or begin with one of {}:",
        KINDS.join(":, ")
    );
    ensure!(!location.contains('\n'), "{what} must be a single line");
    Ok(())
}

/// Checks settings that have come over the network.
///
/// # Errors
/// If they could do more than reach a repository.
pub fn check_remote(Remote { location, variables }: &Remote) -> Result<()> {
    check_location("the location", location)?;
    let is_plain =
        |name: &str| name.starts_with(char::is_alphanumeric) && !name.contains([',', '%']);
    let has_options = match location.split_once(':') {
        Some(("rclone", rest)) => !rest.split(':').next().is_some_and(is_plain),
        Some(("sftp", rest)) => {
            rest.contains("@-") || !is_plain(rest.trim_start_matches(['/', '[', ':']))
        }
        _ => false,
    };
    ensure!(
        !has_options,
        "the location must name a host or a remote without options; put those into the settings of ssh or rclone on each machine"
    );
    for (name, _) in variables {
        ensure!(
            CREDENTIALS.iter().any(|it| name.to_ascii_uppercase().starts_with(it))
                && !name.contains('='),
            "the variable `{:.40}` is no credential of a repository; remove it, and keep those that begin with {}",
            crate::text::inert(name),
            CREDENTIALS.join(", ")
        );
    }
    Ok(())
}

/// Reads a file with lines like `NAME=VALUE`.
///
/// # Errors
/// If it has another line, or none. The message quotes nothing of the file.
pub fn read_variables(path: &Path) -> Result<Vec<(String, String)>> {
    let text =
        settings_file::read(path).with_context(|| format!("could not read {}", path.display()))?;
    let lines = text
        .lines()
        .map(str::trim)
        .zip(1..)
        .filter(|(it, _)| !it.is_empty() && !it.starts_with('#'));
    let assignment = |(line, number): (&str, u32)| {
        let pair = line.trim_prefix("export ").split_once('=');
        let pair = pair.filter(|_| !line.contains(char::REPLACEMENT_CHARACTER));
        let (name, value) = pair.with_context(|| {
            format!("line {number} of {} must be NAME=VALUE, in UTF-8", path.display())
        })?;
        let value = value.trim();
        let quoted = ['"', '\''].into_iter().find_map(|it| value.strip_circumfix(it, it));
        Ok((name.trim().to_owned(), quoted.unwrap_or(value).to_owned()))
    };
    let variables: Vec<_> = lines.map(assignment).collect::<Result<_>>()?;
    ensure!(
        !variables.is_empty(),
        "{} is empty; write lines like NAME=VALUE into it",
        path.display()
    );
    Ok(variables)
}

/// The beginning of `text`, without the password that `location` may contain.
pub fn redact(location: &str, text: &str) -> String {
    let login = location.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@'));
    let password = login
        .and_then(|(login, _)| login.split_once(':'))
        .map(|(_, it)| it)
        .filter(|it| !it.is_empty());
    let text = password.map_or_else(|| text.to_owned(), |it| text.replace(it, "***"));
    text.chars().take(MAX_COMPLAINT_CHARS).collect()
}

/// Whether `program` is a file, or the name of one on the [`search_path`].
pub fn is_installed(program: &Path) -> bool {
    program.is_file() || search_path().split(':').any(|it| Path::new(it).join(program).is_file())
}

/// The process's own folders come first. A relative one is left out, since restic starts among the files of a volume.
pub fn search_path() -> String {
    let own = std::env::var("PATH").unwrap_or_default();
    Vec::from_iter(own.split(':').filter(|it| it.starts_with('/')).chain([PATH])).join(":")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_from_the_network_can_only_name_a_repository() {
        let is_good = |location: &str, name: &str| {
            check_remote(&Remote {
                location: location.into(),
                variables: vec![(name.into(), "x".into())],
            })
            .is_ok()
        };
        for location in [
            "/mnt/备份",
            "s3:https://a.example/b",
            "sftp:ann@a.example:/b",
            "sftp://[::1]:22//b",
            "rclone:box:a,b",
        ] {
            assert!(is_good(location, "AWS_ACCESS_KEY_ID"), "{location}");
        }
        for location in [
            "mnt",
            "https://a.example",
            "sftp:-oX=y:/b",
            "sftp:a@-oX:/b",
            "rclone::sftp:",
            "rclone:box,ssh=x:",
        ] {
            assert!(!is_good(location, "AWS_ACCESS_KEY_ID"), "{location}");
        }
        for name in ["LD_PRELOAD", "PATH", "RESTIC_PASSWORD_COMMAND", "RCLONE_SFTP_SSH"] {
            assert!(!is_good("/mnt", name), "{name}");
        }
    }
}
