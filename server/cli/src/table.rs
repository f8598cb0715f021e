//! Prints rows in columns.

use std::io::Write as _;

use anstyle::Style;
use tabwriter::TabWriter;

use crate::output::{BOLD, PLAIN, paint};

/// A longer cell does not widen its column.
const MAX_WIDTH: usize = 200;

/// Aligns rows under a heading. Empty cells become `-`, so that scripts can split lines at spaces.
pub fn table<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) -> String {
    aligned(
        std::iter::once(heading.map(str::to_owned))
            .chain(rows)
            .map(|row| row.map(|it| (PLAIN, it))),
    )
}

/// The same with a style for each cell.
pub(crate) fn styled<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [(Style, String); N]>,
) -> String {
    aligned(std::iter::once(heading.map(|it| (BOLD, it.to_owned()))).chain(rows))
}

fn aligned<const N: usize>(rows: impl Iterator<Item = [(Style, String); N]>) -> String {
    let cell = |(style, text): (Style, String)| match text.chars().count() {
        0 => "-\t".to_owned(),
        1..=MAX_WIDTH => paint(style, &text) + "\t",
        _ => paint(style, &text) + "  ",
    };
    let mut writer = TabWriter::new(Vec::new()).minwidth(0).ansi(true);
    for row in rows {
        // Writing to memory cannot fail.
        let _ = writeln!(writer, "{}", row.map(cell).concat().trim_end());
    }
    String::from_utf8_lossy_owned(writer.into_inner().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_characters_and_styles_keep_the_columns() {
        let text =
            styled(["A", "B"], [[(PLAIN, "日志".to_owned()), (BOLD, "x".to_owned())]].into_iter());
        assert_eq!(anstream::adapter::strip_str(&text).to_string(), "A     B\n日志  x\n");
    }

    #[test]
    fn users_text_stays_in_its_cell() {
        let rows = [["a\nb\x1b[2J", ""], ["c", "d"]].map(|row| row.map(str::to_owned));
        assert_eq!(
            table(["HOST", "IP"], rows.into_iter()),
            "HOST           IP\na\\nb\\u{1b}[2J  -\nc              d\n"
        );
    }
}
