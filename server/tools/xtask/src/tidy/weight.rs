//! Counts the lines of Rust in the whole tree.

use std::fmt;

use super::{File, Finding, layout};

/// The size that the product has to get back to.
const GOAL: usize = 315_000;
/// Until then, it may not grow. This number may only fall.
const LIMIT: usize = 327_000;
/// The simulation, the tools of developers, and what tests share. None of it is shipped.
const NOT_SHIPPED: [&str; 2] = ["server/tools/", "server/base/fixtures/"];

/// Generated code is in neither count.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Lines {
    product: usize,
    /// With the journeys, benchmarks, simulation and tools.
    tests: usize,
}

impl Lines {
    pub(super) fn of(files: &[File]) -> Self {
        let mut lines = Self::default();
        for file in files.iter().filter(|file| file.is_rust() && !file.is_generated()) {
            let text = file.text().unwrap_or_default();
            let is_shipped =
                !file.is_test() && !NOT_SHIPPED.iter().any(|it| file.path.starts_with(it));
            let product = if is_shipped { layout::non_test_lines(text) } else { 0 };
            lines.product += product;
            lines.tests += text.lines().count() - product;
        }
        lines
    }

    pub(super) fn check(&self) -> Option<Finding> {
        let (product, cure) = (self.product, "replace mechanisms rather than add them");
        if product > LIMIT {
            return Some(Finding::Violation(format!(
                "the product has {product} lines, but may have {LIMIT}; {cure}"
            )));
        }
        let warning = || format!("the product has {product} lines, but should have {GOAL}; {cure}");
        (product > GOAL).then(|| Finding::Warning(warning()))
    }
}

impl fmt::Display for Lines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} lines of product, and {} of tests and tools", self.product, self.tests)
    }
}

#[cfg(test)]
mod tests {
    use super::{super::file, *};

    #[test]
    fn only_shipped_and_handwritten_rust_counts_as_product() {
        let files = [
            file("server/src/a.rs", "one\ntwo\n#[cfg(test)]\nmod tests {\n}\n"),
            file("server/tools/sim/src/a.rs", "one\n"),
            file("end2end/src/a.rs", "one\n"),
            file("app/proto/src/a.rs", "// @generated\n"),
            file("README.md", "one\n"),
        ];
        assert_eq!(Lines::of(&files), Lines { product: 2, tests: 5 });
    }

    #[test]
    fn the_limit_is_for_the_product_of_the_whole_tree() {
        let check = |product| Lines { product, tests: 2 * LIMIT }.check();
        assert_eq!(check(GOAL), None);
        assert!(matches!(check(LIMIT), Some(Finding::Warning(_))));
        assert!(matches!(check(LIMIT + 1), Some(Finding::Violation(_))));
    }
}
