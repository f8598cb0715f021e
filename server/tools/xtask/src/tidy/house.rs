//! The rules between crates: which may use which.

use std::collections::BTreeSet;

use super::{File, Finding};
use crate::crates::Crate;

/// Each of our crates, with those that it may use. It may also use whatever they may.
const MAY_USE: [(&str, &[&str]); 73] = [
    // What crosses a process boundary.
    ("proto", &[]),
    ("wire", &[]),
    ("console-data", &["wire"]),
    ("wording", &["wire"]),
    // The pages. They know nothing of the server.
    ("kit", &["console-data", "wording"]),
    ("account-pages", &["kit"]),
    ("alert-pages", &["kit"]),
    ("sandbox-pages", &["kit"]),
    ("app-definition", &["console-data", "wording"]),
    ("apps-kit", &["app-definition", "kit"]),
    ("domain-pages", &["apps-kit"]),
    ("editor-pages", &["apps-kit"]),
    ("log-pages", &["apps-kit"]),
    ("job-pages", &["editor-pages", "log-pages"]),
    ("project-pages", &["log-pages"]),
    ("secret-pages", &["apps-kit"]),
    ("volume-pages", &["apps-kit"]),
    (
        "apps-pages",
        &[
            "account-pages",
            "alert-pages",
            "domain-pages",
            "job-pages",
            "project-pages",
            "sandbox-pages",
            "secret-pages",
            "volume-pages",
        ],
    ),
    ("cluster-pages", &["account-pages", "sandbox-pages"]),
    ("app", &["apps-pages", "cluster-pages"]),
    ("frontend", &["apps-pages", "cluster-pages"]),
    ("terminal", &["wire"]),
    // The pure crates. No core knows another, but Marathon's runs those of jobs, volumes, content and the network, and the
    // watching ones read their snapshots.
    ("model", &["proto"]),
    ("runtime", &["model"]),
    ("allocator", &["model"]),
    ("logs", &["wire"]),
    ("overlay", &["model"]),
    ("zookeeper-core", &["model"]),
    ("agent-core", &["overlay", "runtime", "wire"]),
    ("run-spec", &["overlay", "wire"]),
    ("matching", &["run-spec", "runtime"]),
    ("task-info", &["matching"]),
    ("jobs-core", &["task-info", "wording"]),
    ("migrations", &["jobs-core"]),
    ("compose", &["task-info", "wording"]),
    ("network-core", &["run-spec", "runtime"]),
    ("volumes-core", &["matching"]),
    ("content-core", &["runtime", "wire"]),
    ("marathon-health", &["run-spec"]),
    ("marathon-instance", &["marathon-health", "volumes-core"]),
    ("marathon-strategy", &["model", "wire"]),
    (
        "marathon-core",
        &["content-core", "jobs-core", "marathon-instance", "marathon-strategy", "network-core"],
    ),
    ("marathon-messages", &["marathon-core"]),
    ("master-core", &["allocator", "runtime", "wire"]),
    ("observe-core", &["console-data", "marathon-core", "master-core"]),
    // What the services share.
    ("trimming", &[]),
    ("executor", &["trimming"]),
    ("store", &[]),
    ("notation", &[]),
    ("openapi", &[]),
    ("host", &["notation", "runtime"]),
    ("coordination", &["host", "zookeeper-core"]),
    ("content-store", &["host"]),
    ("nameserver", &["host"]),
    ("net", &["coordination", "wire"]),
    ("containerizer", &["agent-core", "executor", "net"]),
    ("web", &["console-data", "logs", "net", "openapi", "store", "trimming"]),
    ("driver", &["web"]),
    // The services. None knows another, except through its port, but Marathon's serves the routes of jobs.
    ("agent-service", &["containerizer", "content-store", "driver", "migrations", "nameserver"]),
    ("jobs-service", &["jobs-core", "web"]),
    ("marathon-service", &["driver", "jobs-service", "marathon-messages", "migrations"]),
    ("master-service", &["driver", "master-core", "migrations"]),
    ("dns", &["nameserver", "web"]),
    ("lb", &["nameserver", "web"]),
    ("cli", &["compose", "content-store", "marathon-core", "web", "wording"]),
    // It watches the services, which do not know it.
    ("observe", &["lb", "marathon-service", "master-service", "observe-core"]),
    ("console", &["app", "compose", "content-store", "dns", "observe"]),
    ("program", &["agent-service", "cli", "console"]),
    ("ekiden", &["program"]),
    // It runs in other people's processes.
    ("libmesos", &["notation", "proto"]),
    // Tests and tools. Those that are not listed may use none of ours.
    ("sim", &["agent-core", "coordination", "marathon-messages", "observe-core"]),
    ("xtask", &[]),
    ("end2end", &["openapi", "wire", "xtask"]),
];

/// The crates that may name Leptos.
const CONSOLES: [&str; 17] = [
    "kit",
    "account-pages",
    "alert-pages",
    "apps-kit",
    "apps-pages",
    "cluster-pages",
    "domain-pages",
    "editor-pages",
    "job-pages",
    "log-pages",
    "project-pages",
    "secret-pages",
    "volume-pages",
    "sandbox-pages",
    "app",
    "frontend",
    "console",
];

pub(super) fn check(files: &[File]) -> Vec<Finding> {
    let crates = Crate::all(files);
    let mut found = mutual_folders(&crates);
    for krate in &crates {
        let Crate { name, folder, .. } = krate;
        for used in krate.dependencies() {
            if crates.iter().any(|it| it.name == used) && !may_use(name, used) {
                found.push(format!("{folder}/Cargo.toml: `{name}` may not use `{used}`; move what they share into a crate that both may use, or change the table in xtask's tidy/house.rs"));
            } else if used.starts_with("leptos") && !CONSOLES.contains(name) {
                found.push(format!(
                    "{folder}/Cargo.toml: only the consoles' crates may use `{used}`"
                ));
            }
        }
    }
    found.into_iter().map(Finding::Violation).collect()
}

/// The folders of `server` show the architecture only while no two of them use each other.
fn mutual_folders<'a>(crates: &[Crate<'a>]) -> Vec<String> {
    let folder = |it: &Crate<'a>| it.folder.strip_prefix("server/")?.split('/').next();
    let mut uses = BTreeSet::new();
    for user in crates {
        let used = crates.iter().filter(|it| user.dependencies().any(|name| name == it.name));
        uses.extend(used.filter_map(|it| folder(user).zip(folder(it))));
    }
    let mutual = uses.iter().filter(|(one, other)| one < other && uses.contains(&(*other, *one)));
    mutual.map(|(one, other)| format!("server/{one} and server/{other} use each other; move what they share into a folder that both may use")).collect()
}

fn may_use(name: &str, used: &str) -> bool {
    let mut below =
        MAY_USE.iter().filter(|(known, _)| *known == name).flat_map(|(_, below)| *below);
    below.any(|next| *next == used || may_use(next, used))
}

#[cfg(test)]
mod tests {
    use super::{
        super::{file, violations},
        *,
    };

    fn manifest(folder: &str, name: &str, rest: &str) -> File {
        let text = format!("[package]\nname = \"{name}\"\nversion.workspace = true\n{rest}");
        file(&format!("{folder}/Cargo.toml"), &text)
    }

    #[test]
    fn a_crate_may_use_only_what_is_below_it_and_only_consoles_may_use_leptos() {
        let uses = "[dependencies]\nhost.workspace = true\ndns = { workspace = true }\nleptos_axum = \"1\"\nserde = \"1\"\n\
                    [dev-dependencies]\nfixtures.workspace = true\n";
        let files = |name| {
            [
                manifest("a", name, uses),
                manifest("b", "host", ""),
                manifest("c", "dns", ""),
                manifest("d", "fixtures", ""),
            ]
        };
        let found = violations(check(&files("lb")));
        assert_eq!(found.len(), 2, "{found:?}");
        assert!(
            found[0].contains("`lb` may not use `dns`") && found[1].contains("`leptos_axum`"),
            "{found:?}"
        );
        assert_eq!(check(&files("console")), []);
    }

    #[test]
    fn two_folders_may_not_use_each_other() {
        let files = |folder| {
            [
                manifest("server/base/host", "host", ""),
                manifest("server/serving/web", "web", "[dependencies]\nhost.workspace = true"),
                manifest(folder, "lb", "[dependencies]\nweb.workspace = true"),
            ]
        };
        assert_eq!(check(&files("server/network/lb")), []);
        let found = violations(check(&files("server/base/lb")));
        assert!(found[0].starts_with("server/base and server/serving use each other"), "{found:?}");
    }

    #[test]
    fn the_table_has_no_cycle() {
        for (at, (name, below)) in MAY_USE.iter().enumerate() {
            let is_earlier = |used: &&str| MAY_USE[..at].iter().any(|(known, _)| known == used);
            assert!(below.iter().all(is_earlier), "{name}");
        }
    }
}
