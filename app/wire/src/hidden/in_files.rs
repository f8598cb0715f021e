//! Hides what looks like a password in a config file, whose syntax is not known.

use super::HIDDEN;

/// A setting whose name ends like this holds a secret. The words for variables would also hide nginx's `proxy_pass`.
const ENDINGS: [&str; 12] = [
    "authorization",
    "password",
    "passwd",
    "pwd",
    "passphrase",
    "requirepass",
    "secret",
    "token",
    "apikey",
    "accesskey",
    "secretkey",
    "privatekey",
];

/// `text` without the values of such settings, and without private keys. A line that `other` lacks gets a fourth dot, so
/// that a comparison of the two still shows it.
pub fn masked_file(text: &str, other: Option<&str>) -> String {
    let known = other.map(|it| it.lines().collect::<std::collections::BTreeSet<_>>());
    let (mut shown, mut is_in_key) = (String::new(), false);
    // The indentation of a secret setting whose value follows on deeper lines, as after `|` in YAML.
    let mut block = None;
    for Line { whole, line, secret } in lines(text) {
        is_in_key &= !line.contains("-----END");
        let indent = line.len() - line.trim_start().len();
        block = block.filter(|outer| indent > *outer);
        match if is_in_key || block.is_some() { Some(0) } else { secret } {
            Some(start) => {
                block = block.or(line[start..].starts_with('|').then_some(indent));
                let is_new = known.as_ref().is_some_and(|it| !it.contains(line));
                shown.extend([
                    &line[..start],
                    HIDDEN,
                    if is_new { "•" } else { "" },
                    &whole[line.len()..],
                ]);
            }
            None => shown.push_str(whole),
        }
        is_in_key |= line.contains("PRIVATE KEY-----") && !line.contains("-----END");
    }
    shown
}

/// Whether `text` has lost something to [`masked_file`].
pub fn has_hidden_line(text: &str) -> bool {
    lines(text).any(|Line { line, secret, .. }| {
        let value = &line[secret.unwrap_or(0)..];
        matches!(value.strip_prefix(HIDDEN), Some("" | "•"))
    })
}

pub(super) fn names_secret(setting: &str) -> bool {
    let name = setting.to_ascii_lowercase().replace(['_', '-'], "");
    ENDINGS.iter().any(|it| name.ends_with(it))
}

struct Line<'a> {
    /// With its line break.
    whole: &'a str,
    line: &'a str,
    /// Where its first secret begins.
    secret: Option<usize>,
}

fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    // A command may go on over several lines, so its options are looked for in the whole text.
    let (inside, mut end) = (super::in_values::secrets(text), 0);
    text.split_inclusive('\n').map(move |whole| {
        let (start, line) = (end, whole.lines().next().unwrap_or_default());
        end += whole.len();
        let next = inside.get(inside.partition_point(|it| it.start < start));
        let inside = next.map(|it| it.start - start).filter(|it| *it < line.len());
        let secret = after_name(line).into_iter().chain(in_url(line)).min().or(inside);
        Line { whole, line, secret }
    })
}

/// Where the password of `scheme://user:password@host` begins, also if it is hidden already.
fn in_url(line: &str) -> Option<usize> {
    line.match_indices("://").find_map(|(at, mark)| {
        let start = at + mark.len();
        let (user, rest) = line[start..].split(['/', ' ', '"']).next()?.split_once(':')?;
        (rest.contains('@') || rest.starts_with(HIDDEN)).then_some(start + user.len() + 1)
    })
}

/// Where the value of the line's first secret setting begins. Without `=`, `:` or `>`, only a line's first word is a name,
/// since prose has these words too.
fn after_name(line: &str) -> Option<usize> {
    let is_in_name = |it: char| it.is_ascii_alphanumeric() || matches!(it, '_' | '-');
    let first = line.trim_start();
    let mut rest = first;
    loop {
        let word = &rest[rest.find(is_in_name)?..];
        let name;
        (name, rest) = word.split_at(word.find(|it| !is_in_name(it))?);
        let value = rest.trim_start_matches([' ', '\t', '"', '\'', '=', ':', '>']);
        let between = &rest[..rest.len() - value.len()];
        let is_setting =
            between.contains(['=', ':', '>']) || (word.len() == first.len() && !between.is_empty());
        if is_setting && !value.is_empty() && names_secret(name) {
            return Some(line.len() - value.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_hidden_in_the_common_syntaxes() {
        for (text, shown) in [
            ("requirepass abc\r\nport 1\r\n", "requirepass •••\r\nport 1\r\n"),
            ("  db.password = 密码", "  db.password = •••"),
            (r#"{"user": "a", "api_key": "b"}"#, r#"{"user": "a", "api_key": "•••"#),
            ("export AWS_SECRET_ACCESS_KEY=x\n", "export AWS_SECRET_ACCESS_KEY=•••\n"),
            ("url=postgres://u:p@db/x", "url=postgres://u:•••"),
            ("secret: |\n  a\n  b\nport: 1", "secret: •••\n•••\n•••\nport: 1"),
            ("<Token>x</Token>", "<Token>•••"),
            ("mysql \\\r\n  -pa db\r\nmkdir -pv b", "mysql \\\r\n  -p•••\r\nmkdir -pv b"),
            ("dsn = u:a@tcp(db)/x\r\n", "dsn = u:•••\r\n"),
            (
                "-----BEGIN PRIVATE KEY-----\nx\n-----END PRIVATE KEY-----\ny",
                "-----BEGIN PRIVATE KEY-----\n•••\n-----END PRIVATE KEY-----\ny",
            ),
        ] {
            assert_eq!(masked_file(text, None), shown);
            assert!(has_hidden_line(shown) && !has_hidden_line(text), "{text}");
        }
    }

    #[test]
    fn other_settings_and_prose_stay() {
        let text = "proxy_pass http://web:80/@a;\nssl_certificate_key /a;\n# The password is elsewhere.\npassword_file: /b\nsecret:\n";
        assert_eq!(masked_file(text, None), text);
    }

    #[test]
    fn only_the_password_that_has_changed_is_marked() {
        assert_eq!(
            masked_file("token=a\nsecret=c\n", Some("token=a\nsecret=b\n")),
            "token=•••\nsecret=••••\n"
        );
    }
}
