//! Rules for file sizes, file headers and names, which keep the repository easy to browse.

use super::{File, Finding};

const WARN_LINES: usize = 500;
const MAX_LINES: usize = 600;
const MAX_BYTES: usize = 1024 * 1024;
const MAX_MEMBERS: usize = 19;

/// Names that say nothing about the content.
const BANNED_NAMES: [&str; 6] = ["utils", "util", "helpers", "common", "misc", "manager"];

/// Names that are allowed at the root.
const TOP_LEVEL: [&str; 20] = [
    ".cargo",
    ".ci",
    ".config",
    ".gitattributes",
    ".gitignore",
    "ARCHITECTURE.md",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "README.md",
    "app",
    "clippy.toml",
    "deny.toml",
    "end2end",
    "frontend",
    "migrations",
    "rust-toolchain.toml",
    "rustfmt.toml",
    "server",
    "style",
];

/// Limits the length of source files, except for test code and generated files.
pub(super) fn size(file: &File) -> Option<Finding> {
    if file.is_test() || file.is_generated() {
        return None;
    }
    let (path, lines) = (&file.path, non_test_lines(file.text()?));
    if lines > MAX_LINES {
        Some(Finding::Violation(format!(
            "{path}: {lines} lines, but the limit is {MAX_LINES}; split it by concern"
        )))
    } else if lines > WARN_LINES {
        Some(Finding::Warning(format!(
            "{path}: {lines} lines; split it before it reaches {MAX_LINES}"
        )))
    } else {
        None
    }
}

/// Number of lines, excluding test code (the trailing `tests` module and individual items marked `#[cfg(test)]`).
fn non_test_lines(text: &str) -> usize {
    let mut lines = text.lines().take_while(|line| *line != "mod tests {");
    let mut count = 0;
    while let Some(line) = lines.next() {
        if line != "#[cfg(test)]" {
            count += 1;
            continue;
        }
        // The item ends at the first unindented line that ends in `}` or `;`. Attribute lines never match.
        let closes = |line: &&str| {
            line.starts_with(|c: char| !c.is_whitespace()) && line.ends_with(['}', ';'])
        };
        let _end = lines.by_ref().find(closes);
    }
    count
}

/// Every module must start with a comment that states its purpose. A generated module must state its source instead.
/// `tests.rs` files are exempt.
pub(super) fn header(file: &File) -> Option<Finding> {
    if file.path.ends_with("/tests.rs") {
        return None;
    }
    let text = file.text()?;
    let first = text
        .lines()
        .find(|line| !line.trim().is_empty() && !line.starts_with("// ") && *line != "//");
    let is_header = |line: &str| line.strip_prefix("//!").is_some_and(|rest| rest.trim().len() > 1);
    if first.is_some_and(is_header) || file.is_generated() {
        return None;
    }
    Some(Finding::Violation(format!(
        "{}: does not start with a `//!` paragraph that says what it is for",
        file.path
    )))
}

/// Rejects file and folder names that say nothing about their content.
pub(super) fn banned_name(file: &File) -> Option<Finding> {
    let found = file.path.split('/').find(|part| {
        let stem = part.strip_suffix(".rs").unwrap_or(part);
        BANNED_NAMES.contains(&stem)
    })?;
    Some(Finding::Violation(format!(
        "{}: `{found}` is too vague; name it after what it contains",
        file.path
    )))
}

/// Rejects oversized files and `mod.rs` files (use `foo.rs` next to `foo/`).
pub(super) fn large_file(file: &File) -> Option<Finding> {
    if file.path.ends_with("/mod.rs") {
        return Some(Finding::Violation(format!(
            "{}: a module must be `name.rs` next to `name/`",
            file.path
        )));
    }
    let (path, size) = (&file.path, file.bytes.len());
    (size > MAX_BYTES)
        .then(|| Finding::Violation(format!("{path}: {size} bytes, but the limit is {MAX_BYTES}")))
}

/// Limits the number of workspace members, because each one adds a test binary and a link step.
pub(super) fn members(file: &File) -> Option<Finding> {
    if file.path != "Cargo.toml" {
        return None;
    }
    let list = file.text()?.split("members = [").nth(1)?.split(']').next()?;
    let count = list.matches('"').count() / 2;
    (count > MAX_MEMBERS).then(|| {
        Finding::Violation(format!("Cargo.toml: {count} members, but the limit is {MAX_MEMBERS}"))
    })
}

/// Reports files and folders in the repository's root that are not listed in `TOP_LEVEL`.
pub(super) fn top_level(files: &[File]) -> Vec<Finding> {
    let mut names: Vec<&str> =
        files.iter().filter_map(|file| file.path.split('/').next()).collect();
    names.sort_unstable();
    names.dedup();
    let unknown = names.into_iter().filter(|name| !TOP_LEVEL.contains(name));
    unknown.map(|name| Finding::Violation(format!("{name}: not allowed at the root"))).collect()
}

#[cfg(test)]
mod tests {
    use super::{
        super::{file, violations},
        *,
    };

    #[test]
    fn files_over_600_lines_are_rejected_except_tests_and_generated_code() {
        let long = "line\n".repeat(601);
        assert_eq!(violations(size(&file("server/src/a.rs", &long))).len(), 1);
        assert_eq!(size(&file("server/src/a/tests.rs", &long)), None);
        assert_eq!(size(&file("server/tests/it/main.rs", &long)), None);
        assert_eq!(size(&file("app/wire/src/v1.rs", &format!("// @generated by x\n{long}"))), None);
    }

    #[test]
    fn tests_at_the_end_of_a_file_do_not_count() {
        let text = format!(
            "{}#[cfg(test)]\nmod tests {{\n{}}}\n",
            "line\n".repeat(400),
            "line\n".repeat(400)
        );
        assert_eq!(size(&file("server/src/a.rs", &text)), None);
    }

    #[test]
    fn test_code_near_the_top_does_not_hide_what_follows() {
        let items = [
            "mod tests;",
            "pub(crate) use writer::{\n    Request,\n};",
            "#[derive(Debug)]\nimpl Inbox {\n    fn a() {}\n}",
        ];
        for item in items {
            let text = format!("#[cfg(test)]\n{item}\n{}", "line\n".repeat(601));
            assert_eq!(violations(size(&file("server/src/a.rs", &text))).len(), 1, "{item}");
        }
    }

    #[test]
    fn files_over_500_lines_get_a_warning() {
        let finding = size(&file("server/src/a.rs", &"line\n".repeat(501)));
        assert!(matches!(finding, Some(Finding::Warning(_))), "{finding:?}");
    }

    #[test]
    fn a_module_without_a_header_is_rejected() {
        assert_eq!(violations(header(&file("a.rs", "use std::fs;\n"))).len(), 1);
        assert_eq!(violations(header(&file("a.rs", ""))).len(), 1);
        assert_eq!(violations(header(&file("a.rs", "//!\nuse std::fs;\n"))).len(), 1);
        assert_eq!(header(&file("a/tests.rs", "use super::*;\n")), None);
        assert_eq!(header(&file("a.rs", "//! Says what it is for.\n")), None);
        assert_eq!(header(&file("a.rs", "// @generated by x\nuse std::fs;\n")), None);
    }

    #[test]
    fn vague_file_and_folder_names_are_rejected() {
        assert_eq!(violations(banned_name(&file("server/src/utils.rs", ""))).len(), 1);
        assert_eq!(violations(banned_name(&file("server/src/common/a.rs", ""))).len(), 1);
        assert_eq!(banned_name(&file("server/src/offer_manager.rs", "")), None);
    }

    #[test]
    fn files_over_one_mebibyte_and_mod_rs_files_are_rejected() {
        let heavy = File { path: "end2end/evidence/a.png".into(), bytes: vec![1; MAX_BYTES + 1] };
        assert_eq!(violations(large_file(&heavy)).len(), 1);
        assert_eq!(violations(large_file(&file("server/src/a/mod.rs", ""))).len(), 1);
    }

    #[test]
    fn the_number_of_workspace_members_is_limited() {
        let list =
            |count: usize| format!("[workspace]\nmembers = [\n{}]\n", "    \"x\",\n".repeat(count));
        assert_eq!(violations(members(&file("Cargo.toml", &list(MAX_MEMBERS + 1)))).len(), 1);
        assert_eq!(members(&file("Cargo.toml", &list(MAX_MEMBERS))), None);
    }

    #[test]
    fn unknown_names_at_the_root_are_rejected() {
        let files =
            [file("server/src/main.rs", ""), file("scripts/a.sh", ""), file("notes.md", "")];
        assert_eq!(violations(top_level(&files)).len(), 2);
    }
}
