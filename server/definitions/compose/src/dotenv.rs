//! Reads `.env` and the files of `env_file`. Their values are interpolated as Compose does it, which no crate offers.

use std::collections::BTreeMap;

use crate::context::Context;
use crate::interpolation::Filling;
use crate::{Place, Problem, Result};

/// Adds the variables of the file at `path` to `all`. In a raw file, quotes and `$` mean nothing.
pub(crate) fn read(
    path: &str,
    is_raw: bool,
    named_at: &Place,
    all: &mut BTreeMap<String, String>,
    cx: &mut Context<'_>,
) -> Result<()> {
    let text = cx.text(path, named_at)?.replace("\r\n", "\n");
    let mut lines = (1..).zip(text.split(['\n', '\r']));
    while let Some((number, line)) = lines.next() {
        let line = line.trim_start().trim_start_matches("export ");
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let place = Place::new(path, number);
        let malformed = || place.has(Problem::Expected("NAME=\"value\""));
        let (name, written) = line.split_once(['=', ':']).unzip();
        let name = name.unwrap_or(line).trim();
        if name.is_empty() || name.contains(char::is_whitespace) {
            return Err(malformed());
        }
        let value = match written {
            None => cx.variable(name).cloned(),
            Some(written) if is_raw => Some(written.to_owned()),
            Some(written) => {
                let template =
                    unquoted(written, lines.by_ref().map(|(_, it)| it)).ok_or_else(malformed)?;
                Some(Filling::new(cx, &place, all).fill(&template)?)
            }
        };
        cx.spend(size_of::<(String, String)>() + value.as_ref().map_or(0, String::len), &place)?;
        all.extend(value.map(|it| (name.to_owned(), it)));
    }
    Ok(())
}

/// The value that begins with `first`, with `$$` for each literal `$`. `None` if its quote is never closed.
fn unquoted<'a>(first: &'a str, more: impl Iterator<Item = &'a str>) -> Option<String> {
    let mut rest =
        first.trim_start().chars().chain(more.flat_map(|it| "\n".chars().chain(it.chars())));
    if !first.trim_start().starts_with(['"', '\'']) {
        return Some(first.split(" #").next()?.trim().to_owned());
    }
    let (quote, mut value) = (rest.next()?, String::new());
    loop {
        match rest.next()? {
            end if end == quote => return Some(value),
            '$' if quote == '\'' => value += "$$",
            '\\' => match (quote, rest.next()?) {
                ('"', 'n') => value.push('\n'),
                ('"', 'r') => value.push('\r'),
                ('"', 't') => value.push('\t'),
                ('"', '$') => value += "$$",
                (_, '$') => value += "\\$$",
                ('"', escaped @ ('"' | '\\')) | ('\'', escaped @ '\'') => value.push(escaped),
                (_, other) => value.extend(['\\', other]),
            },
            other => value.push(other),
        }
    }
}
