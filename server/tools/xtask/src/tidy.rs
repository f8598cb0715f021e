//! `cargo xtask tidy`: checks the project's rules that no compiler enforces.
//!
//! Each rule is a function that takes the checkout's files as input, and each has its own tests. Rules report every
//! violation, so that one run shows everything that needs to be fixed.

use std::{fs, process::Command};

use crate::{Failure, Result, Workspace, command::capture, crates::Crate};

mod features;
mod house;
mod layout;
mod lazy_pages;
mod licences;
mod lists;
mod purity;
mod references;
mod tasks;
mod text;
mod weight;

/// A file in the checkout: its path relative to the root, and its content.
#[derive(Debug, Clone)]
pub(crate) struct File {
    pub(crate) path: String,
    pub(crate) bytes: Vec<u8>,
}

impl File {
    /// The content, if it is text.
    pub(crate) fn text(&self) -> Option<&str> {
        std::str::from_utf8(&self.bytes).ok().filter(|text| !text.contains('\0'))
    }

    pub(crate) fn is_rust(&self) -> bool {
        self.path.ends_with(".rs")
    }

    /// Tests have their own rules: they have no size limit and may unwrap.
    fn is_test(&self) -> bool {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        self.path.starts_with("end2end/")
            || self.path.split('/').any(|part| matches!(part, "tests" | "benches"))
            || name == "tests.rs"
            || name.ends_with("_tests.rs")
    }

    fn is_generated(&self) -> bool {
        self.text().is_some_and(|text| text.lines().take(3).any(|line| line.contains("@generated")))
    }
}

/// What a rule found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Finding {
    /// Should be fixed soon.
    Warning(String),
    /// Violates a rule.
    Violation(String),
}

/// Applies all rules to the files that git tracks or would add.
pub(crate) fn run(workspace: &Workspace) -> Result<()> {
    let files = read(workspace)?;
    println!("{}", weight::Lines::of(&files));
    let mut violations = 0_usize;
    for finding in
        [check(&files), features::check(workspace)?, licences::check(workspace)?].concat()
    {
        match finding {
            Finding::Warning(message) => println!("warning: {message}"),
            Finding::Violation(message) => {
                violations += 1;
                println!("{message}");
            }
        }
    }
    if violations == 0 {
        println!("{} files are tidy", files.len());
        return Ok(());
    }
    Err(Failure::new(format!("{violations} rule violation(s)")))
}

fn check(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files {
        findings.extend(text::trailing_whitespace(file));
        findings.extend(text::forbidden_words(file));
        findings.extend(text::console_routes(file));
        findings.extend(text::word_budget(file));
        findings.extend(layout::large_file(file));
        findings.extend(layout::banned_name(file));
        if file.is_rust() {
            findings.extend(layout::size(file));
            findings.extend(layout::header(file));
            findings.extend(lazy_pages::eager_routes(file));
            findings.extend(purity::source(file));
            findings.extend(tasks::bare_spawns(file));
        }
    }
    findings.extend(Crate::all(files).into_iter().flat_map(purity::manifest));
    findings.extend(house::check(files));
    findings.extend(weight::Lines::of(files).check());
    findings.extend(lists::check(files));
    findings.extend(layout::top_level(files));
    findings.extend(references::check(files));
    findings
}

/// The files that git tracks or would add.
pub(crate) fn read(workspace: &Workspace) -> Result<Vec<File>> {
    let listed = capture(Command::new("git").current_dir(workspace.root()).args([
        "ls-files",
        "-z",
        "--cached",
        "--others",
        "--exclude-standard",
    ]))?;
    let mut files = Vec::new();
    for path in listed.split('\0').filter(|path| !path.is_empty()) {
        let full = workspace.root().join(path);
        // A deleted file is still listed until its deletion is committed.
        if full.is_file() {
            let bytes = fs::read(&full).map_err(|error| Failure::file("read", &full, &error))?;
            files.push(File { path: path.to_owned(), bytes });
        }
    }
    Ok(files)
}

#[cfg(test)]
pub(crate) fn file(path: &str, text: &str) -> File {
    File { path: path.to_owned(), bytes: text.as_bytes().to_vec() }
}

#[cfg(test)]
fn violations(findings: impl IntoIterator<Item = Finding>) -> Vec<String> {
    findings
        .into_iter()
        .filter_map(|finding| match finding {
            Finding::Violation(message) => Some(message),
            Finding::Warning(_) => None,
        })
        .collect()
}
