//! Hides the passwords inside a value: in a URL, in `password=…`, and after `--password`.

use std::ops::Range;

use super::HIDDEN;
use super::in_files::names_secret;

/// How far a URL's user and password are looked for. It keeps the cost in proportion to the text.
const MAX_LOGIN_BYTES: usize = 2_048;

/// `text` without its passwords. A reference such as `$PASSWORD` stays.
pub fn masked_text(text: &str) -> String {
    let (mut shown, mut done) = (String::new(), 0);
    for secret in secrets(text) {
        shown.extend([&text[done..secret.start], HIDDEN]);
        done = secret.end;
    }
    shown + &text[done..]
}

pub(super) fn has_mask(text: &str) -> bool {
    secrets(text).into_iter().any(|it| text[it] == *HIDDEN)
}

/// Whether `text` is a password, after `option` among a program's arguments.
pub(super) fn is_secret_argument(option: &str, text: &str) -> bool {
    let is_option =
        option.starts_with('-') && !option.contains('=') && !option.starts_with("--no-");
    is_option && names_secret(option) && !text.starts_with(['-', '$'])
}

fn secrets(text: &str) -> Vec<Range<usize>> {
    let (mut all, mut at) = (Vec::new(), 0);
    let is_in_name = |it: char| it.is_ascii_alphanumeric() || matches!(it, '_' | '-');
    while let Some((length, mark)) = text[at..].char_indices().find(|(_, it)| !is_in_name(*it)) {
        let name = &text[at..at + length];
        at += length + mark.len_utf8();
        let rest = &text[at..];
        let found = match mark {
            ':' if rest.starts_with("//") => in_url(rest),
            '=' if names_secret(name) => Some(word(rest)),
            ' ' if is_secret_argument(name, rest) => Some(word(rest)),
            _ => None,
        };
        if let Some(Range { start, end }) = found {
            all.extend(
                (start < end && !rest[start..].starts_with('$')).then_some(at + start..at + end),
            );
            at += end;
        }
    }
    all
}

/// People leave `/` and `@` in a password unescaped.
fn in_url(text: &str) -> Option<Range<usize>> {
    let url = text[..text.floor_char_boundary(MAX_LOGIN_BYTES)].split([' ', '\n', '"']).next()?;
    let (user, rest) = url[2..].split_once(':').filter(|(user, _)| !user.contains(['/', '[']))?;
    let after_digits = rest.trim_start_matches(|it: char| it.is_ascii_digit());
    let is_port = after_digits.len() < rest.len() && after_digits.starts_with(['/', '?', ',', ';']);
    let first = rest.find('@').filter(|_| !is_port)?;
    let length = first + rest[first..].split(['/', '?', ',']).next()?.rfind('@')?;
    let start = user.len() + 3;
    Some(start..start + length)
}

fn word(text: &str) -> Range<usize> {
    match text.chars().next() {
        Some(quote @ ('"' | '\'')) => 1..text[1..].find(quote).map_or(text.len(), |it| it + 1),
        _ => 0..text.find([' ', '\n', '\t', '&', ';', '"', '\'']).unwrap_or(text.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_password_is_hidden() {
        for (text, shown) in [
            ("postgres://site:a/b@c@db:1/x?to=a@b", "postgres://site:•••@db:1/x?to=a@b"),
            ("redis://:密码@a,redis://:1@b", "redis://:•••@a,redis://:•••@b"),
            (
                "jdbc:mysql://db:3306/x?password=a&ssl=1",
                "jdbc:mysql://db:3306/x?password=•••&ssl=1",
            ),
            ("run --db-password 'a b' --api_key=c -v", "run --db-password '•••' --api_key=••• -v"),
        ] {
            assert_eq!(masked_text(text), shown);
        }
        for text in [
            "http://web:80/@a",
            "ssh://git@host:22",
            "db://u:$PW@db",
            "a --no-password db --token \"$T\"",
        ] {
            assert_eq!(masked_text(text), text);
        }
    }
}
