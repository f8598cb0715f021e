//! Prints what a change does to an app.

use marathon_core::difference;
use serde_json::Value;
use wire::changes::{Difference, Kind};
use wire::hidden::{HIDDEN, file_of};
use wording::diff::{Line, lines};

use crate::flags::DeployFlags;
use crate::output::{BOLD, DIM, GREEN, PLAIN, RED, paint};

/// The differences, with values only if the user has asked for them.
pub(super) fn between(flags: &DeployFlags, before: &Value, after: &Value) -> Vec<Difference> {
    if flags.show_values {
        difference::with_values(before, after)
    } else {
        difference::between(before, after)
    }
}

pub(super) fn render(id: &str, kind: Kind, differences: &[Difference]) -> String {
    let verb = match kind {
        Kind::Delete => return paint(RED.bold(), &format!("destroy {id}")) + "\n",
        Kind::Create => "create",
        _ => "update",
    };
    let mut text = paint(BOLD, &format!("{verb} {id}")) + "\n";
    for Difference { path, before, after } in differences {
        if file_of(path).is_some() || before.iter().chain(after).all(|it| it == HIDDEN) {
            text += &of_texts(path, [before, after].map(|it| it.as_ref().and_then(Value::as_str)));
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

/// The lines of a text that change, with their numbers and neighbours. Of a hidden one, only its name is shown.
pub(super) fn of_texts(path: &str, sides: [Option<&str>; 2]) -> String {
    let (before, after) = match sides {
        [Some(HIDDEN), Some(HIDDEN)] => {
            return paint(PLAIN, &format!("  ~ {path}: changed")) + "\n";
        }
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
    use serde_json::json;

    use super::*;

    fn printed(compare: difference::Compare) -> Vec<String> {
        let files = json!({"/a": "port 1\nend\n", "/b": "b\n", "/c": "old"});
        let before = json!({"env": {"A": "1", "B": "2"}, "configFiles": files});
        let files = json!({"/a": "port 2\nend\n", "/b": "b\r\n", "/d": "new"});
        let after = json!({"env": {"A": "3", "C": "4"}, "configFiles": files});
        let text = render("/web", Kind::Update, &compare(&before, &after));
        let text = anstream::adapter::strip_str(&text).to_string();
        text.lines().skip(1).map(|it| it.trim().to_owned()).collect()
    }

    #[test]
    fn only_names_are_printed_by_default() {
        let expected = [
            "~ env.A: changed",
            "- env.B",
            "+ env.C",
            "~ configFiles./a: changed",
            "~ configFiles./b: changed",
            "- configFiles./c",
            "+ configFiles./d",
        ];
        assert_eq!(printed(difference::between), expected);
    }

    #[test]
    fn on_request_values_are_printed_and_files_are_compared_by_lines() {
        let expected = [
            "- env.A: \"1\"",
            "+ env.A: \"3\"",
            "- env.B: \"2\"",
            "+ env.C: \"4\"",
            "~ configFiles./a:",
            "-    1 port 1",
            "+    1 port 2",
            "2 end",
            "~ configFiles./b: only the ends of lines differ",
            "- configFiles./c",
            "+ configFiles./d",
        ];
        assert_eq!(printed(difference::with_values), expected);
    }
}
