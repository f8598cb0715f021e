//! The dependency rule: the pure crates do no I/O and use no clock, threads or randomness. These crates hold the
//! decision logic.

use super::{File, Finding};
use crate::crates::Crate;

/// The pure crates, which hold the decision logic.
const PURE: [&str; 23] = [
    "migrations",
    "server/base/runtime",
    "server/base/model",
    "server/master/allocator",
    "server/content/core",
    "server/definitions/compose",
    "server/jobs/core",
    "server/history/logs",
    "server/base/overlay",
    "server/master/core",
    "server/agent/core",
    "server/marathon/core",
    "server/marathon/health",
    "server/marathon/instance",
    "server/marathon/strategy",
    "server/marathon/messages",
    "server/definitions/matching",
    "server/definitions/run-spec",
    "server/definitions/task-info",
    "server/network/core",
    "server/observe/core",
    "server/volumes/core",
    "server/zookeeper/core",
];

/// What a pure crate may depend on: other pure crates, `proto`, `wire`, and crates that only compute.
const ALLOWED: [&str; 52] = [
    "agent-core",
    "allocator",
    "console-data",
    "content-core",
    "jobs-core",
    "master-core",
    "marathon-core",
    "marathon-health",
    "marathon-instance",
    "marathon-strategy",
    "matching",
    "model",
    "network-core",
    "overlay",
    "proto",
    "run-spec",
    "runtime",
    "task-info",
    "volumes-core",
    "wire",
    "wording",
    "zookeeper-core",
    "base64",
    "bytes",
    "crc32fast",
    "croner",
    "encoding_rs",
    "foldhash",
    "granit-parser",
    "hmac",
    "imbl",
    "indexmap",
    "ipnet",
    "jiff",
    "memchr",
    "percent-encoding",
    "postcard",
    "prost",
    "rangemap",
    "regex",
    "rmp-serde",
    "serde",
    "serde_json",
    "serde_path_to_error",
    "sha-crypt",
    "sha1",
    "sha2",
    "shlex",
    "strsim",
    "url",
    "thiserror",
    "tracing",
];

/// Strings that are banned in pure crates, each with the reason. The ban also applies to test code.
const BANNED: [(&str, &str); 21] = [
    ("std::fs", "file access"),
    // Addresses are plain values; sockets are not.
    ("TcpListener", "network access"),
    ("TcpStream", "network access"),
    ("UdpSocket", "network access"),
    ("ToSocketAddrs", "network access"),
    ("std::thread", "threads"),
    ("std::process", "processes"),
    ("std::env", "the environment"),
    ("Instant::now", "the machine's clock"),
    ("SystemTime", "the machine's clock"),
    ("Timestamp::now", "the machine's clock"),
    ("ZonedDateTime::now", "the machine's clock"),
    ("HashMap", "an order that differs from run to run"),
    ("HashSet", "an order that differs from run to run"),
    ("tokio::", "a runtime"),
    ("axum::", "HTTP"),
    ("openraft::", "consensus"),
    ("sqlx::", "a database"),
    ("bollard::", "Docker"),
    ("leptos::", "the user interface"),
    ("rand::", "randomness"),
];

/// The only file that may use a hash map. `model::Index` offers no iteration, so the hash order is never visible.
const INDEX: &str = "server/base/model/src/index.rs";

/// Checks one manifest. `[dev-dependencies]` are not restricted, because tests may use anything.
pub(super) fn manifest(krate: Crate<'_>) -> Vec<Finding> {
    let dependencies = krate.dependencies().filter(|_| PURE.contains(&krate.folder));
    dependencies.filter_map(|name| unless_allowed(krate.folder, name)).collect()
}

fn unless_allowed(krate: &str, name: &str) -> Option<Finding> {
    (!ALLOWED.contains(&name)).then(|| {
        Finding::Violation(format!(
            "{krate}/Cargo.toml: a pure crate may not depend on `{name}` (the list is in xtask's tidy/purity.rs)"
        ))
    })
}

/// Checks one source file for banned words, ignoring comments.
pub(super) fn source(file: &File) -> Vec<Finding> {
    if !PURE.iter().any(|krate| file.path.starts_with(&format!("{krate}/src/"))) {
        return Vec::new();
    }
    let Some(text) = file.text() else { return Vec::new() };
    let mut findings = Vec::new();
    for (at, line) in text.lines().enumerate() {
        let code = line.split("//").next().unwrap_or_default();
        for (word, what) in BANNED {
            let is_exempt = file.path == INDEX && word == "HashMap";
            if mentions(code, word) && !is_exempt {
                findings.push(Finding::Violation(format!(
                    "{}:{}: `{word}` makes a pure crate depend on {what}",
                    file.path,
                    at + 1
                )));
            }
        }
        if mentions(code, "async fn") {
            findings.push(Finding::Violation(format!(
                "{}:{}: a pure crate must not contain an `async fn`",
                file.path,
                at + 1
            )));
        }
    }
    findings
}

/// Whether `code` contains `word`. An occurrence at the end of a longer name does not count.
fn mentions(code: &str, word: &str) -> bool {
    code.match_indices(word).any(|(at, _)| {
        !code[..at]
            .chars()
            .next_back()
            .is_some_and(|before| before.is_alphanumeric() || before == '_')
    })
}

#[cfg(test)]
mod tests {
    use super::{
        super::{file, violations},
        *,
    };

    #[test]
    fn a_pure_manifest_may_only_name_listed_crates() {
        let text = "[package]\nname = \"model\"\nversion.workspace = true\n[dependencies]\nwire.workspace = true\n\nserde = { workspace = true }\ntokio.workspace = true\n\
                    [dependencies.rand]\nversion = \"1\"\n[dev-dependencies]\nproptest.workspace = true\n";
        let found =
            violations(manifest(Crate::all(&[file("server/base/model/Cargo.toml", text)])[0]));
        assert_eq!(found.len(), 2, "{found:?}");
        assert!(found[0].contains("`tokio`") && found[1].contains("`rand`"), "{found:?}");
        assert_eq!(
            manifest(Crate::all(&[file("server/agent/containerizer/Cargo.toml", text)])[0]),
            []
        );
    }

    #[test]
    fn pure_crates_may_not_use_io_clocks_hash_maps_or_async() {
        for line in [
            "use std::fs;",
            "let now = std::time::Instant::now();",
            "use std::collections::{BTreeMap, HashMap};",
            "async fn go() {}",
        ] {
            assert_eq!(
                violations(source(&file("server/master/core/src/a.rs", line))).len(),
                1,
                "{line}"
            );
        }
        assert_eq!(source(&file("server/master/service/src/a.rs", "use std::fs;")), []);
    }

    #[test]
    fn only_the_index_may_use_a_hash_map() {
        assert_eq!(source(&file(INDEX, "struct Index(HashMap<K, V>);")), []);
        assert_eq!(
            violations(source(&file("server/base/model/src/resources.rs", "HashMap<K, V>"))).len(),
            1
        );
    }

    #[test]
    fn comments_and_longer_names_are_left_alone() {
        for line in [
            "// unlike a HashMap, this is ordered",
            "let brand::X = y;",
            "use model::Instant;",
            "use std::net::Ipv4Addr;",
        ] {
            assert_eq!(source(&file("server/master/core/src/a.rs", line)), [], "{line}");
        }
    }
}
