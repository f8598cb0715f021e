//! The rule that every dependency may be distributed with a program under the Apache License.
//!
//! It reads the manifests that a build has downloaded anyway, and so needs no network.

use std::collections::BTreeSet;
use std::iter::Peekable;
use std::str::SplitWhitespace;

use super::Finding;
use crate::{Result, Workspace, command::capture};

/// These ask for no more than the notices that `cargo xtask package` gathers.
const PERMISSIVE: [&str; 13] = [
    "0BSD",
    "Apache-2.0",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSL-1.0",
    "CC0-1.0",
    "CDLA-Permissive-2.0",
    "ISC",
    "MIT",
    "Unicode-3.0",
    "Unlicense",
    "Zlib",
    "bzip2-1.0.6",
];

/// The MPL's duties end at the library's own files, which we use unchanged.
const EXCEPTIONS: [(&str, &str); 2] = [("imbl", "MPL-2.0+"), ("imbl-sized-chunks", "MPL-2.0+")];

/// Checks all that is compiled for this machine or for browsers, also for tests and macros.
pub(super) fn check(workspace: &Workspace) -> Result<Vec<Finding>> {
    let browser = ["--package=frontend", "--package=terminal", "--target=wasm32-unknown-unknown"];
    let mut listed = String::new();
    for packages in [&crate::gate::WORKSPACE, &browser] {
        let mut tree = workspace.cargo();
        tree.args(["tree", "--quiet", "--prefix", "none", "--format", "{p}|{l}"]);
        listed += &capture(tree.args(packages))?;
    }
    Ok(refused(&listed))
}

fn refused(tree: &str) -> Vec<Finding> {
    let packages: BTreeSet<_> =
        tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|')).collect();
    let is_refused = |&(package, licence): &(&str, &str)| {
        let name = package.split(' ').next().unwrap_or_default();
        !is_permissive(licence) && !EXCEPTIONS.contains(&(name, licence))
    };
    let finding = |(package, licence)| {
        Finding::Violation(format!(
            "{package} has the licence `{licence}`, but dependencies need a permissive one; use another library, or argue an exception in xtask's tidy/licences.rs"
        ))
    };
    packages.into_iter().filter(is_refused).map(finding).collect()
}

type Words<'a> = Peekable<SplitWhitespace<'a>>;

/// Whether permissive licences alone satisfy an SPDX expression. Older crates write `/` for `OR`.
fn is_permissive(expression: &str) -> bool {
    let spaced = expression.replace('/', " OR ").replace('(', " ( ").replace(')', " ) ");
    let mut words = spaced.split_whitespace().peekable();
    any(&mut words) && words.next().is_none()
}

fn any(words: &mut Words<'_>) -> bool {
    all(words) | (words.next_if_eq(&"OR").is_some() && any(words))
}

fn all(words: &mut Words<'_>) -> bool {
    one(words) & (words.next_if_eq(&"AND").is_none() || all(words))
}

fn one(words: &mut Words<'_>) -> bool {
    match words.next() {
        Some("(") => any(words) & (words.next() == Some(")")),
        // An exception to a licence only permits more.
        Some(name) => {
            PERMISSIVE.contains(&name)
                & (words.next_if_eq(&"WITH").is_none() || words.next().is_some())
        }
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dependency_is_refused_unless_permissive_licences_cover_it() {
        for (line, is_refused) in [
            ("a v1|MIT/Apache-2.0 (*)", false),
            ("a v1|GPL-3.0 OR MIT", false),
            ("a v1|Apache-2.0 WITH LLVM-exception", false),
            ("a v1|(GPL-3.0 OR MIT) AND ISC", false),
            ("a v1|MIT OR ISC AND GPL-3.0", false),
            ("a v1|(MIT OR ISC) AND GPL-3.0", true),
            ("a v1|MIT but not for profit", true),
            ("a v1|", true),
            ("a v1|MPL-2.0+", true),
            ("imbl v7|MPL-2.0+", false),
        ] {
            assert_eq!(refused(line).len(), usize::from(is_refused), "{line}");
        }
    }
}
