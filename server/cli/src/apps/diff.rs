//! Prints what a change does to an app. The differences come with their secrets hidden.

use marathon_core::difference::between;
use serde_json::{Value, json};
use wire::changes::{Difference, Kind};
use wire::hidden::file_of;
use wording::diff::{Line, lines};

use crate::output::{BOLD, DIM, GREEN, PLAIN, RED, paint};

pub(super) fn render(id: &str, kind: Kind, differences: &[Difference]) -> String {
    let verb = match kind {
        Kind::Delete => return paint(RED.bold(), &format!("destroy {id}")) + "\n",
        Kind::Create => "create",
        _ => "update",
    };
    let mut text = paint(BOLD, &format!("{verb} {id}")) + "\n";
    for Difference { path, before, after } in differences {
        if file_of(path).is_some() {
            text += &file(path, [before, after].map(|it| it.as_ref().and_then(Value::as_str)));
            continue;
        }
        let hint = if before == after { " (the hidden part changes)" } else { "" };
        for (style, sign, value, end) in [(RED, '-', before, ""), (GREEN, '+', after, hint)] {
            text.extend(
                value.iter().map(|it| paint(style, &format!("  {sign} {path}: {it}{end}")) + "\n"),
            );
        }
    }
    text
}

/// The same for any text, with its passwords hidden as in a config file.
pub(super) fn of_texts(path: &str, before: &str, after: &str) -> String {
    let [before, after] = [before, after].map(|it| json!({"configFiles": {path: it}}));
    let lines = |Difference { before, after, .. }: Difference| {
        file(path, [&before, &after].map(|it| it.as_ref().and_then(Value::as_str)))
    };
    between(&before, &after).into_iter().map(lines).collect()
}

/// The lines of a config file that change, with their numbers and neighbours.
fn file(path: &str, sides: [Option<&str>; 2]) -> String {
    let (before, after) = match sides {
        [Some(before), Some(after)] => (before, after),
        [None, _] => return paint(GREEN, &format!("  + {path}")) + "\n",
        [_, None] => return paint(RED, &format!("  - {path}")) + "\n",
    };
    if before.lines().eq(after.lines()) {
        return paint(PLAIN, &format!("  ~ {path}: only the ends of lines differ")) + "\n";
    }
    let show = |style, sign, (number, line): (usize, String)| {
        paint(style, &format!("  {sign} {number:4} {}", line.replace('\t', "    "))) + "\n"
    };
    let mut text = paint(PLAIN, &format!("  ~ {path}:")) + "\n";
    for line in lines(before, after) {
        match line {
            Line::Same(_, new) => text += &show(DIM, ' ', new),
            Line::Changed(old, new) => {
                text.extend(old.map(|it| show(RED, '-', it)));
                text.extend(new.map(|it| show(GREEN, '+', it)));
            }
            Line::Folded(_) => {}
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_files_are_compared_by_lines_without_their_passwords() {
        let before =
            json!({"configFiles": {"/a": "port 1\npassword x\nend\n", "/b": "b\n", "/c": "old"}});
        let after = json!({"configFiles": {"/a": "port 2\npassword y\nend\n", "/b": "b\r\n", "/d": "token=z"}});
        let text = render("/web", Kind::Update, &between(&before, &after));
        let expected = [
            "update /web",
            "  ~ configFiles./a:",
            "  -    1 port 1",
            "  +    1 port 2",
            "  -    2 password •••",
            "  +    2 password ••••",
            "       3 end",
            "  ~ configFiles./b: only the ends of lines differ",
            "  - configFiles./c",
            "  + configFiles./d",
        ];
        assert_eq!(
            Vec::from_iter(anstream::adapter::strip_str(&text).to_string().lines()),
            expected
        );
    }
}
