//! The notation of `.env` files and of `${NAME}`, as Docker Compose reads them. No crate offers it.
//!
//! Compose files and the consoles' forms both read it here, so a file means the same wherever it is given.

/// How deeply `${…}` may be nested.
const MAX_DEPTH: usize = 32;

/// One assignment of a `.env` file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    /// Where it begins, from 1.
    pub line: usize,
    pub name: String,
    /// A template for [`fill`]; `None` if the line has only a name.
    pub value: Option<String>,
}

/// The assignments of a file, or the number of the first line that is none. In a raw file, quotes and `$` mean nothing.
pub fn assignments(text: &str, is_raw: bool) -> Result<Vec<Assignment>, usize> {
    let text = text.replace("\r\n", "\n");
    let (mut lines, mut all) = ((1..).zip(text.split(['\n', '\r'])), Vec::new());
    while let Some((number, line)) = lines.next() {
        let line = line.trim_start().trim_start_matches("export ");
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (name, written) = line.split_once(['=', ':']).unzip();
        let name = name.unwrap_or(line).trim();
        if name.is_empty() || name.contains(char::is_whitespace) {
            return Err(number);
        }
        let value = match written {
            None => None,
            Some(written) if is_raw => Some(written.replace('$', "$$")),
            Some(written) => {
                Some(unquoted(written, lines.by_ref().map(|(_, it)| it)).ok_or(number)?)
            }
        };
        all.push(Assignment { line: number, name: name.to_owned(), value });
    }
    Ok(all)
}

/// The value that begins with `first`, with `$$` for each literal `$`. `None` if its quote is never closed, or if more than a
/// comment follows that.
fn unquoted<'a>(first: &'a str, mut more: impl Iterator<Item = &'a str>) -> Option<String> {
    let mut rest = first.trim_start().chars();
    let Some(quote) = rest.next().filter(|it| matches!(it, '"' | '\'')) else {
        return Some(first.split(" #").next()?.trim().to_owned());
    };
    let mut value = String::new();
    loop {
        match rest.next() {
            None => {
                value.push('\n');
                rest = more.next()?.chars();
            }
            Some(end) if end == quote => {
                return rest
                    .find(|it| !it.is_whitespace())
                    .is_none_or(|it| it == '#')
                    .then_some(value);
            }
            Some('$') if quote == '\'' => value += "$$",
            Some('\\') => match (quote, rest.next()) {
                ('"', Some('n')) => value.push('\n'),
                ('"', Some('r')) => value.push('\r'),
                ('"', Some('t')) => value.push('\t'),
                ('"', Some('$')) => value += "$$",
                (_, Some('$')) => value += "\\$$",
                ('"', Some(escaped @ ('"' | '\\'))) | ('\'', Some(escaped @ '\'')) => {
                    value.push(escaped)
                }
                (_, other) => value.extend(['\\'].into_iter().chain(other)),
            },
            Some(other) => value.push(other),
        }
    }
}

/// Where the variables of a template come from.
pub trait Scope {
    type Error;

    /// The value of a variable. `is_needed` if the template has nothing to take in its place.
    fn value(&mut self, name: &str, is_needed: bool) -> Result<Option<String>, Self::Error>;
    /// `${NAME:?message}` has found no value.
    fn lacks(&mut self, name: &str, message: &str) -> Result<(), Self::Error>;
    /// Counts what has been filled in, since a short text can double itself many times.
    fn spend(&mut self, bytes: usize) -> Result<(), Self::Error>;
    /// The error for a `${` that is followed by none of the known forms.
    fn malformed(&self) -> Self::Error;
}

/// Fills in `$NAME`, `${NAME}` and their forms with `-`, `+` and `?`.
pub fn fill<S: Scope>(scope: &mut S, mut rest: &str) -> Result<String, S::Error> {
    let mut filled = String::new();
    while let Some((before, after)) = rest.split_once('$') {
        let value;
        (value, rest) = if let Some(inside) = after.strip_prefix('{') {
            let end = closing_brace(inside).ok_or_else(|| scope.malformed())?;
            (evaluate(scope, &inside[..end])?, &inside[end + 1..])
        } else if let Some((name, after)) = leading_name(after) {
            (evaluate(scope, name)?, after)
        } else {
            ("$".to_owned(), after.trim_prefix('$'))
        };
        scope.spend(value.len())?;
        filled.extend([before, &value]);
    }
    Ok(filled + rest)
}

fn evaluate<S: Scope>(scope: &mut S, expression: &str) -> Result<String, S::Error> {
    let (name, rest) = leading_name(expression).ok_or_else(|| scope.malformed())?;
    let strict = rest.strip_prefix(':');
    let mut word = strict.unwrap_or(rest).chars();
    let operator = word.next();
    let value = scope.value(name, matches!(operator, None | Some('?')))?;
    match (operator, value.filter(|it| strict.is_none() || !it.is_empty())) {
        (None, value) if strict.is_none() => Ok(value.unwrap_or_default()),
        (Some('-' | '?'), Some(value)) => Ok(value),
        (Some('-'), None) | (Some('+'), Some(_)) => fill(scope, word.as_str()),
        (Some('+'), None) => Ok(String::new()),
        (Some('?'), None) => scope.lacks(name, word.as_str()).map(|()| String::new()),
        _ => Err(scope.malformed()),
    }
}

fn leading_name(text: &str) -> Option<(&str, &str)> {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
    let name = text.strip_suffix(rest)?;
    name.starts_with(|c: char| !c.is_ascii_digit()).then_some((name, rest))
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 0;
    for (at, brace) in text.match_indices(['{', '}']) {
        match (brace, depth) {
            ("}", 0) => return Some(at),
            ("}", _) => depth -= 1,
            (_, MAX_DEPTH) => return None,
            _ => depth += 1,
        }
    }
    // As in Compose, a default may have a brace that it does not close.
    text.find('}').filter(|at| !text[..*at].replace("$$", "").contains("${"))
}
