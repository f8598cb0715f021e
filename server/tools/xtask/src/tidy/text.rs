//! Rules for file contents: no trailing whitespace and no forbidden words.

use super::{File, Finding};

/// Suffixes of files that are exempt from the whitespace rules.
const VERBATIM: [&str; 4] = [".md", "Cargo.lock", "LICENSE", ".png"];

/// Rejects lines with trailing whitespace, and text files that do not end with a newline.
pub(super) fn trailing_whitespace(file: &File) -> Vec<Finding> {
    let Some(text) = file.text() else { return Vec::new() };
    if is_fixture(file) || VERBATIM.iter().any(|end| file.path.ends_with(end)) {
        return Vec::new();
    }
    let mut findings: Vec<Finding> = text
        .lines()
        .enumerate()
        .filter(|(_, line)| line.ends_with([' ', '\t']))
        .map(|(at, _)| {
            Finding::Violation(format!("{}:{}: ends with whitespace", file.path, at + 1))
        })
        .collect();
    if !text.is_empty() && !text.ends_with('\n') {
        findings.push(Finding::Violation(format!("{}: ends without a line break", file.path)));
    }
    findings
}

/// Rejects machine-specific paths and registry host names, because a clone must build anywhere.
pub(super) fn forbidden_words(file: &File) -> Vec<Finding> {
    let Some(text) = file.text() else { return Vec::new() };
    // Lock files are exempt from this check. They do contain the package registry's host name, but that name is the
    // same for every build.
    if file.path.ends_with("Cargo.lock") {
        return Vec::new();
    }
    let words = forbidden();
    let lines = text.lines().enumerate();
    let hits = lines.flat_map(|(at, line)| {
        words.iter().filter(|word| line.contains(*word)).map(move |word| (at, word))
    });
    hits.map(|(at, word)| {
        Finding::Violation(format!("{}:{}: contains `{word}`", file.path, at + 1))
    })
    .collect()
}

/// Rejects the consoles' routes in the command line, which may use only public ones. One file has them for earlier clusters.
pub(super) fn console_routes(file: &File) -> Vec<Finding> {
    let applies =
        file.path.starts_with("server/cli/") && file.path != "server/cli/src/cluster/routes.rs";
    let text = file.text().filter(|_| applies && file.is_rust()).unwrap_or_default();
    let lines = text.lines().take_while(|line| *line != "mod tests {").enumerate();
    let hits = lines.filter(|(_, line)| line.contains("/ui/") || line.contains("CONSOLE_PATH"));
    hits.map(|(at, _)| {
        let cure = "give it a public one below /ekiden/v1";
        Finding::Violation(format!("{}:{}: names a route of a console; {cure}", file.path, at + 1))
    })
    .collect()
}

/// Keeps the two pages that everybody reads short.
pub(super) fn word_budget(file: &File) -> Option<Finding> {
    let (path, budget) = [("README.md", 1_000), ("ARCHITECTURE.md", 2_500)]
        .into_iter()
        .find(|it| file.path == it.0)?;
    let count =
        file.text()?.split_whitespace().filter(|it| it.contains(char::is_alphanumeric)).count();
    (count > budget).then(|| {
        Finding::Violation(format!(
            "{path}: has {count} words, but may have {budget}; move some to the manual"
        ))
    })
}

/// The forbidden words. They are built from pieces, so that this file does not violate its own rule.
fn forbidden() -> Vec<String> {
    let folders = ["work", "farm", "home"].map(|folder| format!("/{folder}/"));
    let hosts = [
        ("crates", "io"),
        ("pypi", "org"),
        ("deb.debian", "org"),
        ("npmjs", "org"),
        ("static.rust-lang", "org"),
    ];
    let jobs = format!("/tmp/{}", "bash");
    folders
        .into_iter()
        .chain(hosts.map(|(name, end)| format!("{name}.{end}")))
        .chain([jobs])
        .collect()
}

/// Whether the file is test data, which is kept as it is.
pub(super) fn is_fixture(file: &File) -> bool {
    file.path.contains("/fixtures/") || file.path.contains("/golden/")
}

#[cfg(test)]
mod tests {
    use super::{
        super::{file, violations},
        *,
    };

    #[test]
    fn the_command_line_may_not_name_a_route_of_a_console() {
        let found = |path| console_routes(&file(path, "get(\"/ui/api/v1/apps\")\n")).len();
        let paths =
            ["server/cli/src/apps.rs", "server/cli/src/cluster/routes.rs", "app/src/lib.rs"];
        assert_eq!(paths.map(found), [1, 0, 0]);
    }

    #[test]
    fn trailing_whitespace_is_reported_with_its_line() {
        assert_eq!(
            violations(trailing_whitespace(&file("a.rs", "one\ntwo \n"))),
            ["a.rs:2: ends with whitespace"]
        );
        assert_eq!(
            violations(trailing_whitespace(&file("a.rs", "one"))),
            ["a.rs: ends without a line break"]
        );
        assert_eq!(trailing_whitespace(&file("end2end/fixtures/a.json", "one")), []);
    }

    #[test]
    fn machine_folders_and_registry_hosts_are_refused() {
        for word in forbidden() {
            let found = violations(forbidden_words(&file("a.rs", &format!("see {word}x\n"))));
            assert_eq!(found, [format!("a.rs:1: contains `{word}`")]);
        }
        assert_eq!(forbidden_words(&file("a.rs", "docker.io/nginx\n")), []);
    }
}
