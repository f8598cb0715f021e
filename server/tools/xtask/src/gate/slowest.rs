//! Reads the ten slowest tests from the reports of nextest.

use std::{
    fs,
    path::PathBuf,
    time::{Duration, SystemTime},
};

/// Number of tests to show.
const SHOWN: usize = 10;

/// A test and its duration.
#[derive(Debug, PartialEq)]
pub(crate) struct Test {
    pub(crate) name: String,
    pub(crate) seconds: f64,
}

/// The slowest tests in these JUnit reports. A report that predates the current run, which started `age` ago, is
/// skipped.
pub(crate) fn read(reports: &[PathBuf], age: Duration) -> Vec<Test> {
    let is_current = |path: &&PathBuf| {
        fs::metadata(path)
            .and_then(|metadata| metadata.modified())
            .is_ok_and(|written| SystemTime::elapsed(&written).is_ok_and(|since| since <= age))
    };
    let texts = reports.iter().filter(is_current).flat_map(fs::read_to_string);
    parse(&texts.collect::<String>())
}

fn parse(report: &str) -> Vec<Test> {
    let mut tests: Vec<Test> = report.split("<testcase ").skip(1).filter_map(test).collect();
    tests.sort_by(|one, other| other.seconds.total_cmp(&one.seconds));
    tests.truncate(SHOWN);
    tests
}

fn test(text: &str) -> Option<Test> {
    let tag = text.split('>').next()?;
    let name = format!("{} {}", attribute(tag, "classname")?, attribute(tag, "name")?);
    Some(Test { name, seconds: attribute(tag, "time")?.parse().ok()? })
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let start = format!("{name}=\"");
    // Match only at the start of the tag or after a space, so that `name` does not match `classname`.
    let at = if tag.starts_with(&start) { 0 } else { tag.find(&format!(" {start}"))? + 1 };
    tag[at + start.len()..].split('"').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ten_slowest_tests_are_listed_in_order() {
        let cases: String = (0..12)
            .map(|n| format!("<testcase name=\"a::test_{n}\" classname=\"model\" timestamp=\"x\" time=\"{n}.250\">\n</testcase>"))
            .collect();
        let tests = parse(&format!(
            "<testsuites><testsuite name=\"model\" time=\"99\">{cases}</testsuite></testsuites>"
        ));
        assert_eq!(tests.len(), SHOWN);
        assert_eq!(tests[0], Test { name: "model a::test_11".into(), seconds: 11.25 });
        assert_eq!(tests[9].name, "model a::test_2");
    }

    #[test]
    fn a_missing_report_yields_no_tests() {
        assert_eq!(read(&["/nowhere/junit.xml".into()], Duration::MAX), []);
    }
}
