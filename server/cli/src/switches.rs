//! The commands `ekiden agents`, `ekiden maintenance` and `ekiden roles`. Each command returns the text to print.

mod agents;
mod maintenance;
mod roles;

use anyhow::Result;

use crate::Client;
use crate::flags::SwitchCommand;

pub(crate) async fn run(command: SwitchCommand) -> Result<String> {
    match command {
        SwitchCommand::Agents { command, target } => {
            Box::pin(agents::run(&Client::masters(&target.masters()?)?, command)).await
        }
        SwitchCommand::Maintenance { command, target } => {
            Box::pin(maintenance::run(&Client::masters(&target.masters()?)?, command)).await
        }
        SwitchCommand::Roles { command, target } => {
            Box::pin(roles::run(&Client::masters(&target.masters()?)?, command)).await
        }
    }
}

/// Aligns rows under a heading. Empty cells become `-`, so that scripts can split lines at spaces.
fn table<const N: usize>(heading: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let rows = rows.map(|row| row.map(|cell| if cell.is_empty() { "-".to_owned() } else { cell }));
    let rows: Vec<_> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] =
        std::array::from_fn(|at| rows.iter().map(|row| row[at].len()).max().unwrap_or(0));
    let line = |row: &[String; N]| {
        let cells = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}
