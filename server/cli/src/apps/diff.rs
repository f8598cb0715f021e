//! Prints what a change does to an app. The differences come with their secrets hidden.

use wire::changes::{Difference, Kind};

use crate::output::{BOLD, GREEN, RED, paint};

pub(super) fn render(id: &str, kind: Kind, differences: &[Difference]) -> String {
    let verb = match kind {
        Kind::Delete => return paint(RED.bold(), &format!("destroy {id}")) + "\n",
        Kind::Create => "create",
        _ => "update",
    };
    let mut text = paint(BOLD, &format!("{verb} {id}")) + "\n";
    for Difference { path, before, after } in differences {
        for (style, sign, value) in [(RED, '-', before), (GREEN, '+', after)] {
            text.extend(
                value.iter().map(|it| paint(style, &format!("  {sign} {path}: {it}")) + "\n"),
            );
        }
    }
    text
}
