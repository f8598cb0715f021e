//! Prints rows in columns.

use host::text::inert;

/// Aligns rows under a heading. Empty cells become `-`, so that scripts can split lines at spaces.
pub(crate) fn table<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) -> String {
    let shown =
        |cell: String| if cell.is_empty() { "-".to_owned() } else { inert(&cell).into_owned() };
    let rows: Vec<_> =
        std::iter::once(heading.map(str::to_owned)).chain(rows.map(|row| row.map(shown))).collect();
    let widths: [usize; N] =
        std::array::from_fn(|at| rows.iter().map(|row| row[at].chars().count()).max().unwrap_or(0));
    let line = |row: &[String; N]| {
        let cells = row
            .iter()
            .zip(widths)
            .map(|(cell, width)| format!("{cell:width$}", width = width.min(200)));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_text_stays_in_its_cell() {
        let rows = [["a\nb\x1b[2J", ""], ["c", "d"]].map(|row| row.map(str::to_owned));
        assert_eq!(
            table(["HOST", "IP"], rows.into_iter()),
            "HOST           IP\na\\nb\\u{1b}[2J  -\nc              d\n"
        );
    }
}
