//! Files that do nothing until a list elsewhere names them, and whose absence from it no compiler notices.

use super::{File, Finding};
use crate::crates::Crate;

/// A folder, the ending of its files, and where each of those must be named.
const LISTED: [(&str, &str, &str); 3] = [
    ("migrations/", ".sql", "server/history/store/src/"),
    ("style/", ".css", "style/main.css"),
    ("app/proto/proto/", ".proto", "server/tools/xtask/proto/src/main.rs"),
];

const LOGGERS: &str = "server/base/host/src/log/names.rs";
/// The libraries that log under their own module paths, as the cores do.
const OWN_LOGGERS: [&str; 3] = ["containerizer", "coordination", "store"];

pub(super) fn check(files: &[File]) -> Vec<Finding> {
    let names = |place: &str, text: &str| {
        let there = files.iter().filter(|it| it.path.starts_with(place));
        there.filter_map(File::text).any(|it| it.contains(text))
    };
    let mut found = Vec::new();
    for (folder, ending, list) in LISTED {
        let paths =
            files.iter().map(|it| &it.path).filter(|it| it.ends_with(ending) && *it != list);
        let missing = paths.filter_map(|it| it.strip_prefix(folder)).filter(|it| !names(list, it));
        found.extend(missing.map(|it| format!("{folder}{it} has no effect; name it in {list}")));
    }
    for krate @ Crate { name, .. } in Crate::all(files) {
        let is_named = name.ends_with("-core")
            || OWN_LOGGERS.contains(&name)
            || names(LOGGERS, &format!("(\"{}\",", name.replace('-', "_")));
        if !is_named && krate.dependencies().any(|it| it == "tracing") {
            found.push(format!("`{name}` logs, but its logger has no name; add it to {LOGGERS}"));
        }
    }
    found.into_iter().map(Finding::Violation).collect()
}

#[cfg(test)]
mod tests {
    use super::{super::file, *};

    #[test]
    fn a_migration_and_a_crate_that_logs_must_be_in_their_lists() {
        let manifest = "name = \"a-b\"\nversion.workspace = true\n[dependencies]\ntracing = \"1\"";
        let mut files = vec![file("migrations/sqlite/2.sql", ""), file("a/Cargo.toml", manifest)];
        assert_eq!(check(&files).len(), 2);
        files.push(file("server/history/store/src/file.rs", "migrations/sqlite/2.sql"));
        files.push(file(LOGGERS, "(\"a_b\", \"ekiden::a\")"));
        assert_eq!(check(&files), []);
    }
}
