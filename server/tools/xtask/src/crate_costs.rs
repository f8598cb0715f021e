//! The processor time that each crate takes to compile. Every run of the compiler appends a line to a file.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::{env, fs, process};

use crate::processor_time::Usage;

/// Names the file.
pub(crate) const VARIABLE: &str = "EKIDEN_CRATE_COSTS";
/// Other people's crates below so many seconds share a row.
const SMALL: f64 = 10.0;

/// What a crate is compiled for: the columns of the table.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose {
    Server,
    Tests,
    Browser,
}

/// Notes what the children of this process have used. A failure only leaves a gap in the table.
pub(crate) fn record(purpose: Purpose) -> Option<()> {
    let (name, usage) = (env::var("CARGO_PKG_NAME").ok()?, Usage::of(process::id())?);
    let mut file = fs::File::options().append(true).open(env::var_os(VARIABLE)?).ok()?;
    file.write_all(format!("{name} {} {}\n", purpose as usize, usage.children).as_bytes()).ok()
}

/// Adds up the lines of the file, with the most costly crate first.
pub(crate) fn table(lines: &str, ours: &[&str]) -> String {
    let mut crates = BTreeMap::<_, [f64; 3]>::new();
    for (name, column, seconds) in lines.lines().filter_map(parse) {
        crates.entry(name).or_default()[column] += seconds;
    }
    let all = |row: &[f64; 3]| row.iter().sum::<f64>();
    let sum = |rows: &[(&str, [f64; 3])]| {
        [0, 1, 2].map(|at| rows.iter().fold(0.0, |sum, it| sum + it.1[at]))
    };
    let (mut rows, small): (Vec<_>, Vec<_>) =
        crates.into_iter().partition(|(name, row)| ours.contains(name) || all(row) >= SMALL);
    rows.sort_by(|one, other| all(&other.1).total_cmp(&all(&one.1)));
    rows.push(("smaller dependencies", sum(&small)));
    rows.push(("total", sum(&rows)));
    let line = |(name, [server, tests, browser]): (&str, [f64; 3])| {
        format!("{server:>7.0}{tests:>7.0}{browser:>9.0}  {name}\n")
    };
    " server  tests  browser\n".to_owned() + &String::from_iter(rows.into_iter().map(line))
}

fn parse(line: &str) -> Option<(&str, usize, f64)> {
    let mut words = line.split(' ');
    Some((words.next()?, words.next()?.parse().ok()?, words.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_of_our_crates_and_each_large_dependency_has_a_row() {
        let table = table("lb 0 2\nsyn 0 6\nlb 1 3\nsyn 0 7\nitoa 2 1\nryu 0 4\n", &["lb"]);
        assert_eq!(
            Vec::from_iter(table.lines().skip(1)),
            [
                "     13      0        0  syn",
                "      2      3        0  lb",
                "      4      0        1  smaller dependencies",
                "     19      3        1  total",
            ]
        );
    }
}
