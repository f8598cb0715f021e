//! Splits a line into words as Compose does, which is not quite as a shell would.
//!
//! Source: mattn/go-shellwords: shellwords.go, as Compose 5.5.1 uses it.

/// The words, and the rest of the line from the first sign of the shell on. `None` if a quote is not closed.
pub(crate) fn split(line: &str) -> Option<(Vec<String>, &str)> {
    let (mut words, mut word, mut rest) = (Vec::new(), None::<String>, "");
    // Between backticks and in `$(…)`, only spaces and signs lose their meaning.
    let (mut quote, mut is_in_backticks, mut is_in_brackets) = (None, false, false);
    let mut all = line.char_indices();
    while let Some((at, c)) = all.next() {
        let is_bare = quote.is_none() && !is_in_backticks && !is_in_brackets;
        match c {
            '\\' if quote != Some('\'') => word.get_or_insert_default().push(match all.next()?.1 {
                'n' => '\n',
                't' => '\t',
                other => other,
            }),
            ' ' | '\t' | '\r' | '\n' if is_bare => words.extend(word.take()),
            ';' | '&' | '|' | '<' | '>' if is_bare => {
                // The number of a stream belongs to its redirection.
                word.take_if(|it| c == '>' && it.starts_with(|c: char| c.is_ascii_digit()));
                rest = &line[at..];
                break;
            }
            '"' | '\'' if !is_in_brackets && quote.is_none_or(|it| it == c) => {
                quote = quote.xor(Some(c));
                word.get_or_insert_default();
            }
            _ => {
                let word = word.get_or_insert_default();
                match c {
                    '`' if quote.is_none() && !is_in_brackets => is_in_backticks ^= true,
                    '(' if is_bare && word.ends_with('$') => is_in_brackets = true,
                    ')' => is_in_brackets = false,
                    _ => {}
                }
                word.push(c);
            }
        }
    }
    words.extend(word);
    (quote.is_none() && !is_in_backticks && !is_in_brackets).then_some((words, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_ends_at_the_first_sign_of_the_shell_outside_of_quotes() {
        for (line, words, rest) in [
            ("mount remote &", &["mount", "remote"][..], "&"),
            ("a 2>&1", &["a"], ">&1"),
            ("sh -c 'a && b' '' #1", &["sh", "-c", "a && b", "", "#1"], ""),
            (r#"a "b\"\c" 'd\e' f\ \;"#, &["a", "b\"c", r"d\e", "f ;"], ""),
            (r#"a\tb "c\nd" 'e\nf' \r"#, &["a\tb", "c\nd", r"e\nf", "r"], ""),
            ("a $(b | 'c') `d e`;f", &["a", "$(b | 'c')", "`d e`"], ";f"),
        ] {
            let (found, left) = split(line).unwrap();
            assert_eq!(
                (Vec::from_iter(found.iter().map(String::as_str)), left),
                (words.to_vec(), rest)
            );
        }
        assert_eq!(["'a", "a\\", "$(a"].map(split), [None, None, None]);
    }
}
