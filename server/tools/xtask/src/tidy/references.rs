//! Rules for references in comments and documents. Every referenced document must be available to readers, and the text
//! must describe the current state, without dates of past decisions.

use std::collections::BTreeMap;

use super::{File, Finding, text::is_fixture};

/// Checks the references in the comments and documents of every handwritten file in the checkout.
pub(super) fn check(files: &[File]) -> Vec<Finding> {
    let repository = Repository(files.iter().map(|file| (file.path.as_str(), file)).collect());
    let handwritten = files.iter().filter(|file| !is_fixture(file) && !file.is_generated());
    handwritten.flat_map(|file| repository.check(file)).collect()
}

/// All files by path.
struct Repository<'a>(BTreeMap<&'a str, &'a File>);

impl Repository<'_> {
    fn check(&self, file: &File) -> Vec<Finding> {
        let mut found = Vec::new();
        // Once a paragraph names another project as `owner/name:`, the rest of the paragraph may mention files in that
        // project. Those file names are not checked.
        let mut is_external = false;
        for (at, line) in prose(file) {
            let (text, links) =
                if is_document(&file.path) { links(line) } else { (line.into(), vec![]) };
            is_external &= !text.trim().is_empty();
            let broken = links.into_iter().filter(|link| !self.link_resolves(file, link));
            found.extend(broken.map(|link| (at, format!("the link `{link}` is broken"))));
            for word in text.split(|c: char| c.is_whitespace() || "()[]<>\"'`,;".contains(c)) {
                is_external |= is_project(word);
                let name = word.trim_end_matches(['.', ':']);
                if !is_external && is_document(name) && !self.has(name) {
                    found.push((
                        at,
                        format!("`{name}` is not in the repository; state the point here instead"),
                    ));
                }
            }
            if cites_a_section(&text) {
                found.push((
                    at,
                    "cites a section of another document; state the point here instead".to_owned(),
                ));
            }
            if has_date(&text) {
                found.push((at, "has a date; give the reason without it".to_owned()));
            }
        }
        let at_line = |(at, what)| Finding::Violation(format!("{}:{}: {what}", file.path, at + 1));
        found.into_iter().map(at_line).collect()
    }

    /// Whether any file has this name or path suffix.
    fn has(&self, name: &str) -> bool {
        let name = name.trim_start_matches("../").trim_start_matches("./");
        let is_path_boundary = |rest: &str| rest.is_empty() || rest.ends_with('/');
        self.0.keys().any(|path| path.strip_suffix(name).is_some_and(is_path_boundary))
    }

    /// Whether a link in `from` points to an existing file and, if it has an anchor, to an existing heading.
    fn link_resolves(&self, from: &File, link: &str) -> bool {
        if link.contains("://") {
            return true;
        }
        let (path, heading) = link.split_once('#').unwrap_or((link, ""));
        let mut parts: Vec<&str> = from.path.split('/').collect();
        if !path.is_empty() {
            parts.pop();
        }
        for part in path.split('/').filter(|part| !part.is_empty()) {
            if part == ".." {
                parts.pop();
            } else {
                parts.push(part);
            }
        }
        self.0.get(parts.join("/").as_str()).is_some_and(|target| {
            let mut lines = target.text().unwrap_or_default().lines();
            heading.is_empty() || lines.any(|line| line.starts_with('#') && anchor(line) == heading)
        })
    }
}

/// The anchor of a heading.
fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = text.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect()
}

fn is_document(name: &str) -> bool {
    name.strip_suffix(".md").is_some_and(|stem| stem.ends_with(|c: char| c.is_alphanumeric()))
}

/// Whether the word cites an external project: `owner/name:`.
fn is_project(word: &str) -> bool {
    let is_name = |part: &str| {
        !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
    };
    let parts = word.strip_suffix(':').and_then(|name| name.split_once('/'));
    parts.is_some_and(|(owner, name)| is_name(owner) && is_name(name))
}

/// Extracts the prose from a file. In a source file, that is the comments. In a document, it is everything except code
/// examples. Lines of code count as empty.
fn prose(file: &File) -> Vec<(usize, &str)> {
    let lines = file.text().unwrap_or_default().lines().enumerate();
    let mark = match file.path.rsplit('.').next() {
        Some("md") => {
            let mut is_example = false;
            let prose = lines.filter(|(_, line)| {
                let is_fence = line.trim_start().starts_with("```");
                is_example ^= is_fence;
                !is_example && !is_fence
            });
            return prose.collect();
        }
        Some("rs" | "proto") => "//",
        Some("toml" | "py") => "#",
        Some("sql") => "--",
        Some("css") => "/*",
        _ => return Vec::new(),
    };
    lines.map(|(at, line)| (at, comment(line, mark))).collect()
}

/// The comment in a line of code; empty if there is none.
fn comment<'a>(line: &'a str, mark: &str) -> &'a str {
    let alone = line.trim_start().strip_prefix(mark);
    let trailing = || line.split_once(&format!(" {mark} ")).map(|(_, comment)| comment);
    alone.or_else(trailing).unwrap_or_default().trim_start_matches(['/', '!'])
}

/// Separates the text of a line from the targets of its links.
fn links(line: &str) -> (String, Vec<&str>) {
    let mut parts = line.split("](");
    let mut text = parts.next().unwrap_or_default().to_owned();
    let mut targets = Vec::new();
    for part in parts {
        let (target, rest) = part.split_once(')').unwrap_or((part, ""));
        targets.push(target);
        text.push_str(rest);
    }
    (text, targets)
}

/// Whether the text cites a numbered section or decision of another document.
fn cites_a_section(text: &str) -> bool {
    let text = text.to_lowercase();
    let mut decisions = text.split("design d").skip(1);
    text.contains('§') || decisions.any(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// Whether the text contains an ISO date. A date that has a time of day or is quoted as code is a sample value and does
/// not count.
fn has_date(text: &str) -> bool {
    let is_like = |text: &str, form: &str| {
        text.len() >= form.len()
            && text.bytes().zip(form.bytes()).all(|(byte, form)| match form {
                b'0' => byte.is_ascii_digit(),
                form => byte == form,
            })
    };
    let outside_code = text.split('`').step_by(2);
    outside_code.flat_map(|text| text.char_indices().map(move |(at, _)| &text[at..])).any(|text| {
        is_like(text, "0000-00-00")
            && !["0000-00-00T00", "0000-00-00 00:"].iter().any(|form| is_like(text, form))
    })
}

#[cfg(test)]
mod tests {
    use super::{
        super::{file, violations},
        *,
    };

    /// Checks a file with the given `path` and `text`, and returns the violations. The only other file in the test
    /// repository is `docs/flags.md`.
    fn found(path: &str, text: &str) -> Vec<String> {
        let flags = file("docs/flags.md", "# Flags\n\n## Where values come from\n");
        violations(check(&[flags, file(path, text)]))
    }

    #[test]
    fn a_document_that_does_not_exist_is_reported_with_its_line() {
        assert_eq!(
            found("a.rs", "//! Flags.\n//! See `notes/design.md`.\n"),
            ["a.rs:2: `notes/design.md` is not in the repository; state the point here instead"]
        );
        assert_eq!(found("README.md", "See design.md.\n").len(), 1);
        assert_eq!(found("a.toml", "x = 1 # see design.md\n").len(), 1);
        for fine in ["// See docs/flags.md.\n", "// See `flags.md`.\n", "let x = \"design.md\";\n"]
        {
            assert_eq!(found("a.rs", fine), [""; 0], "{fine}");
        }
    }

    #[test]
    fn files_of_other_projects_are_named_with_the_project() {
        let source = "/// Source: moby/moby: api/swagger.yaml,\n/// api/docs/CHANGELOG.md.\n";
        assert_eq!(found("a.rs", source), [""; 0]);
        assert_eq!(found("a.rs", "/// Source: systemd: docs/CGROUPS.md.\n").len(), 1);
        assert_eq!(found("a.rs", &format!("{source}///\n/// See notes.md.\n")).len(), 1);
    }

    #[test]
    fn links_must_lead_to_a_file_and_its_heading() {
        let page = "[a](flags.md) [b](../docs/flags.md#where-values-come-from) [c](https://a.example/b.md)\n";
        assert_eq!(found("docs/a.md", page), [""; 0]);
        assert_eq!(found("docs/a.md", "# Own\n[a](#own)\n"), [""; 0]);
        for broken in ["[a](docs/flags.md)", "[a](flags.md#flag)", "![a](a.png)", "[a](#own)"] {
            assert_eq!(found("docs/a.md", broken).len(), 1, "{broken}");
        }
    }

    #[test]
    fn sections_and_decisions_of_other_documents_are_refused() {
        for text in ["// As design D6 says.\n", "// Design d13: sync.\n", "// RFC 9562 §6.10.\n"] {
            assert_eq!(found("a.rs", text).len(), 1, "{text}");
        }
        assert_eq!(
            found("a.rs", "// RFC 9562, section 6.10; a design does not matter.\n"),
            [""; 0]
        );
    }

    #[test]
    fn dates_are_refused_except_in_samples() {
        assert_eq!(found("ARCHITECTURE.md", "* 2026-11-24: the log has groups.\n").len(), 1);
        assert_eq!(found("a.toml", "x = 1 # since 2026-11-24\n").len(), 1);
        for sample in [
            "/// 2026-11-22T14:02:11.000Z\n",
            "/// A time such as 2023-11-14 00:00:00.\n",
            "/// `rustc 1.95.0 (59807616e 2026-04-14)` is 1.95.\n",
            "let day = \"2026-11-24\";\n",
        ] {
            assert_eq!(found("a.rs", sample), [""; 0], "{sample}");
        }
        assert_eq!(found("a.md", "```\n2026-11-24 see design.md\n```\n"), [""; 0]);
    }
}
