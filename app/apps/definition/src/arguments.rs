//! The `args` of a definition as the one line that the field for its command shows.

use serde_json::Value;

use crate::json::{remove, set, value_at};

/// With a shell's quotes, so that the words can be told apart.
pub fn line<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    shlex::Quoter::new().allow_nul(true).join(words).unwrap_or_default()
}

/// The words of such a line; `None` while a quote is open.
pub fn words(line: &str) -> Option<Vec<String>> {
    shlex::split(line)
}

/// `None` unless the definition has `args` in place of `cmd`.
pub(super) fn read(text: &str) -> Option<String> {
    let has_command = value_at(text, &["cmd"]).is_some_and(|it| it.is_string());
    let words = value_at(text, &["args"]).filter(|it| !has_command && it.get(0).is_some())?;
    Some(line(words.as_array()?.iter().filter_map(Value::as_str)))
}

pub(super) fn write(text: &str, line: &str) -> Option<String> {
    // While a quote is still open, the rest of the line is inside it.
    let words =
        ["", "'", "\"", "\\"].iter().find_map(|end| shlex::split(&format!("{line}{end}")))?;
    if words.is_empty() {
        remove(text, &["args"])
    } else {
        set(text, &["args"], &Value::from(words).to_string())
    }
}
