//! What a deploy has changed: one line for each service, in the words of a compose file, or JSON for scripts.

use std::collections::BTreeSet;

use anyhow::Result;
use serde::Serialize;
use wire::changes::{Difference, Kind};

use crate::flags::DeployFlags;
use crate::output::{BOLD, RED, paint, print};

/// The compose key for the paths of a definition that begin so. The first that fits counts.
const KEYS: [(&str, &str); 24] = [
    ("container.docker.image", "image"),
    ("labels.EKIDEN_IMAGE", "image"),
    ("container.volumes", "volumes"),
    ("configFiles", "files"),
    ("container.portMappings", "ports"),
    ("portDefinitions", "ports"),
    ("labels.HAPROXY", "ports"),
    ("service.domains", "x-ekiden.domains"),
    ("autoscale", "x-ekiden.autoscale"),
    ("labels", "labels"),
    ("env", "environment"),
    ("secrets", "secrets"),
    ("args", "command"),
    ("cmd", "command"),
    ("instances", "replicas"),
    ("cpus", "cpus"),
    ("resourceLimits.cpus", "cpus"),
    ("mem", "memory"),
    ("resourceLimits.mem", "memory"),
    ("healthChecks", "healthcheck"),
    ("dependencies", "depends_on"),
    ("constraints", "placement"),
    ("upgradeStrategy", "update_config"),
    ("service.restartsWith", "a job that runs before it"),
];

#[derive(Default, Serialize)]
pub(super) struct Report {
    pub(super) changes: Vec<Change>,
    pub(super) addresses: Vec<Address>,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Change {
    pub(super) id: String,
    pub(super) is_job: bool,
    pub(super) action: Action,
    /// The members of the definition that an update changes.
    pub(super) paths: Vec<String>,
    /// Whether the deploy runs this job in any case. A step of `pre_start` runs with each new version of its service.
    pub(super) runs: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Create,
    Update,
    Destroy,
    Start,
    Restart,
    Run,
}

/// Where a published port is reached.
#[derive(Serialize)]
pub(super) struct Address {
    pub(super) id: String,
    pub(super) port: String,
    pub(super) address: String,
}

impl Report {
    pub(super) fn show(&self, flags: &DeployFlags) -> Result<()> {
        if flags.json {
            return print(&(serde_json::to_string_pretty(self)? + "\n"));
        }
        let line =
            |Address { id, port, address }: &Address| print(&format!("{id} {port} -> {address}\n"));
        self.addresses.iter().try_for_each(line)
    }
}

impl Change {
    pub(super) fn new(id: &str, action: Action) -> Self {
        Self { id: id.to_owned(), is_job: false, action, paths: Vec::new(), runs: false }
    }

    pub(super) fn of(id: &str, kind: Kind, differences: &[Difference]) -> Self {
        match kind {
            Kind::Create => Self::new(id, Action::Create),
            Kind::Delete => Self::new(id, Action::Destroy),
            _ => Self {
                paths: differences.iter().map(|it| it.path.clone()).collect(),
                ..Self::new(id, Action::Update)
            },
        }
    }

    pub(super) fn line(&self) -> String {
        let (verb, style) = match self.action {
            Action::Create => ("create", BOLD),
            Action::Update => ("update", BOLD),
            Action::Destroy => ("destroy", RED.bold()),
            Action::Start => ("start", BOLD),
            Action::Restart => ("restart", BOLD),
            Action::Run => ("run", BOLD),
        };
        let runs = if self.runs && self.action != Action::Run { " and run" } else { "" };
        let head = paint(
            style,
            &format!("{verb}{runs} {}{}", if self.is_job { "job " } else { "" }, self.id),
        );
        let keys = Vec::from_iter(BTreeSet::from_iter(self.paths.iter().map(|it| key(it))));
        if keys.is_empty() { head + "\n" } else { format!("{head}: {}\n", keys.join(", ")) }
    }
}

/// The other members of a definition are named after their keys.
fn key(path: &str) -> String {
    if let Some((_, key)) = KEYS.iter().find(|it| path.starts_with(it.0)) {
        return (*key).to_owned();
    }
    let mut names = path
        .split('.')
        .filter(|it| !matches!(*it, "service" | "lifetime" | "container" | "docker"));
    let letters = names.next().unwrap_or(path).chars();
    letters
        .flat_map(|it| {
            it.is_ascii_uppercase().then_some('_').into_iter().chain([it.to_ascii_lowercase()])
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_is_one_line_in_the_words_of_the_file() {
        let paths = [
            "env.A",
            "env.B",
            "container.docker.image",
            "labels.EKIDEN_IMAGE",
            "service.lifetime.dependsOn.db",
        ];
        let update = Change {
            paths: paths.map(String::from).into(),
            ..Change::new("/shop/web", Action::Update)
        };
        let job =
            Change { is_job: true, runs: true, ..Change::new("/shop/migrate", Action::Create) };
        assert_eq!(
            anstream::adapter::strip_str(&(update.line() + &job.line())).to_string(),
            "update /shop/web: depends_on, environment, image\ncreate and run job /shop/migrate\n"
        );
    }
}
