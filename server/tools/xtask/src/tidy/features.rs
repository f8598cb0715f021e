//! The rule that the tests run the program that people get.
//!
//! Cargo unites the features that the selected packages ask of a dependency. So a dependency of a test can change the
//! program under test, and each selection of packages can compile everything again.

use std::collections::BTreeSet;

use super::Finding;
use crate::{Result, Workspace, command::capture, gate::WORKSPACE};

/// Compares the features of the program's dependencies when it is built alone and when it is built with all tests.
pub(super) fn check(workspace: &Workspace) -> Result<Vec<Finding>> {
    let tree = |edges, packages: &[&str]| {
        let mut cargo = workspace.cargo();
        cargo
            .args(["tree", "--quiet", "--prefix", "none", "--format", "{p}|{f}", "--edges", edges]);
        capture(cargo.args(packages))
    };
    let compare = |shipped, tested| {
        Ok(differences(&tree(shipped, &["--package", "ekiden"])?, &tree(tested, &WORKSPACE)?))
    };
    // Alone first: a feature that a macro or a build script has would hide that the program lacks it.
    let linked: Result<_> = compare("normal,no-proc-macro", "normal,dev,no-proc-macro");
    match linked? {
        found if found.is_empty() => compare("normal,build", "normal,build,dev"),
        found => Ok(found),
    }
}

fn differences(shipped: &str, tested: &str) -> Vec<Finding> {
    let tested = packages(tested);
    let finding = |(package, features): &(&str, &str)| {
        let others =
            tested.iter().filter(|(other, _)| other == package).flat_map(|(_, all)| all.split(','));
        let more: BTreeSet<_> =
            others.filter(|it| features.split(',').all(|known| known != *it)).collect();
        Finding::Violation(format!(
            "{package} has the features {more:?} only in the tests; add them to the list in server/src/Cargo.toml"
        ))
    };
    packages(shipped).difference(&tested).map(finding).collect()
}

/// Each package with its features. One that macros use too is listed twice.
fn packages(tree: &str) -> BTreeSet<(&str, &str)> {
    tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|')).collect()
}

#[cfg(test)]
mod tests {
    use super::{super::violations, *};

    #[test]
    fn a_feature_that_only_the_tests_switch_on_is_named() {
        let shipped = "serde v1|std\nserde_json v1|std\nserde v1|std (*)\n";
        let tested = "proptest v1|std\nserde v1|std (*)\nserde_json v1|preserve_order,std\n";
        let found = violations(differences(shipped, tested));
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(
            found[0].starts_with(r#"serde_json v1 has the features {"preserve_order"}"#),
            "{found:?}"
        );
        assert_eq!(differences(tested, tested), []);
    }
}
