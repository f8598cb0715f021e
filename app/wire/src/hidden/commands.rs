//! Guesses the passwords in a command line: in a URL, in `password=…`, after `--password`, in JSON and in a header.

use std::ops::Range;

use super::HIDDEN;

/// An option or a setting whose name ends like this takes a password.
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
/// How far a URL's user and password are looked for. It keeps the cost in proportion to the text.
const MAX_LOGIN_BYTES: usize = 2_048;
/// A URL's user without a password is taken for a token from this length on.
const MIN_TOKEN_BYTES: usize = 20;

/// `text` without its passwords. A reference such as `$PASSWORD` stays.
pub fn masked_text(text: &str) -> String {
    let (mut shown, mut done) = (String::new(), 0);
    for secret in secrets(text) {
        shown.extend([&text[done..secret.start], HIDDEN]);
        done = secret.end;
    }
    shown + &text[done..]
}

/// A program and its arguments as one line without passwords. Quotes show where an argument with spaces ends.
pub fn masked_line(words: &[String]) -> String {
    let shown = masked_arguments(words).into_iter().map(|word| {
        if word.is_empty() || word.contains(char::is_whitespace) {
            format!("'{}'", word.replace('\'', r"'\''"))
        } else {
            word
        }
    });
    Vec::from_iter(shown).join(" ")
}

/// A program and its arguments without passwords.
pub fn masked_arguments(words: &[String]) -> Vec<String> {
    let before = |at: usize| words[..at].last().map_or("", String::as_str);
    words.iter().enumerate().map(|(at, it)| masked_argument(&words[0], before(at), it)).collect()
}

/// Whether a command line, or one of its arguments, has a mask where a password was.
pub(super) fn has_mask(text: &str) -> bool {
    let is_argument =
        |start: &str| matches!(start, "" | "-p" | "-u" | "-a") || start.ends_with('=');
    text.strip_suffix(HIDDEN).is_some_and(is_argument)
        || secrets(text).into_iter().any(|it| text[it] == *HIDDEN)
}

fn names_secret(setting: &str) -> bool {
    let name = setting.to_ascii_lowercase().replace(['_', '-'], "");
    ENDINGS.iter().any(|it| name.ends_with(it))
}

/// Whether `text` is a password, after `option` among a program's arguments.
fn is_secret_argument(option: &str, text: &str) -> bool {
    let is_option =
        option.starts_with('-') && !option.contains('=') && !option.starts_with("--no-");
    is_option && names_secret(option) && !text.starts_with(['-', '$'])
}

/// An `argument` of `program` without its passwords.
fn masked_argument(program: &str, before: &str, argument: &str) -> String {
    let program = program.rsplit('/').next().unwrap_or_default();
    let option = short_option(program).filter(|_| !argument.contains('$'));
    let named = argument.split_once('=').map(|it| it.0).filter(|it| takes_password(program, it));
    match option {
        _ if is_secret_argument(before, argument) => HIDDEN.to_owned(),
        Some(_) if takes_password(program, before) => HIDDEN.to_owned(),
        Some(it) if argument.starts_with(it) && argument != it => [it, HIDDEN].concat(),
        Some(_) if let Some(name) = named => format!("{name}={HIDDEN}"),
        _ => masked_text(argument),
    }
}

fn secrets(text: &str) -> Vec<Range<usize>> {
    // The last name needs an end too.
    let (size, text) = (text.len(), &[text, "\n"].concat());
    let (mut all, mut at) = (Vec::new(), 0);
    let mut note = |from: usize, Range { start, end }: Range<usize>| {
        let secret = size.min(from + start)..size.min(from + end);
        let value = &text[secret.clone()];
        all.extend((!value.is_empty() && !value.starts_with('$')).then_some(secret));
        from + end
    };
    let mut program = "";
    let is_in_name = |it: char| it.is_ascii_alphanumeric() || matches!(it, '_' | '-');
    while let Some((length, mark)) = text[at..].char_indices().find(|(_, it)| !is_in_name(*it)) {
        let (before, name) = (&text[..at], &text[at..at + length]);
        at += length + mark.len_utf8();
        let rest = &text[at..];
        program = program_at(before, name).unwrap_or(program);
        let (option, takes_password) = (short_option(program), takes_password(program, name));
        let is_continued = name.is_empty() && (before.ends_with('\\') || before.ends_with("\\\r"));
        if matches!(mark, ';' | '|' | '&') || (mark == '\n' && !is_continued) {
            program = "";
        }
        // MySQL's clients take the password without a space.
        if let Some(joined) =
            option.and_then(|it| name.strip_prefix(it)).filter(|it| !it.is_empty() || mark != ' ')
        {
            let start = at - mark.len_utf8() - joined.len();
            at = at.max(note(start, word(&text[start..])));
            continue;
        }
        let found = match mark {
            ':' if rest.starts_with("//") => in_url(rest).or_else(|| token_in_url(rest)),
            ':' if matches!(name, "thin" | "oci") => in_oracle_address(rest),
            ':' | '"' | '\\' if names_secret(name) => after_colon(mark, rest),
            '"' | '\\' if name == "pass" => after_colon(mark, rest),
            ':' => before_go_address(rest),
            '>' if before.ends_with('<') && names_secret(name) => in_element(rest),
            '=' if names_secret(name) => Some(word(rest)),
            ' ' if is_secret_argument(name, rest) => Some(word(rest)),
            ' ' if is_keyword(before, name) => Some(word(rest)),
            ' ' | '=' if takes_password => Some(word(rest)),
            _ => None,
        };
        at = found.map_or(at, |it| note(at, it));
    }
    all
}

/// The well-known program that the word `name` starts. The folder `/var/lib/mysql` is none.
fn program_at<'a>(before: &str, name: &'a str) -> Option<&'a str> {
    if name == "login" && before.ends_with("docker ") {
        return Some("docker login");
    }
    let is_folder = before.ends_with('/') && !before.ends_with("bin/") && !before.ends_with("./");
    short_option(name).filter(|_| !is_folder).map(|_| name)
}

/// Whether `program` takes a password as the value of `option`. With MySQL's clients, a word after `-p` is a database.
fn takes_password(program: &str, option: &str) -> bool {
    let is_cluster = |letters: &str| letters.bytes().all(|it| b"fiIkLsSv".contains(&it));
    match option.strip_circumfix('-', 'u') {
        Some(letters) if program == "curl" => is_cluster(letters),
        _ if program == "curl" => option == "--user",
        _ => short_option(program) == Some(option) && !is_mysql(program),
    }
}

/// Redis' configuration and SQL have a password after a plain word.
fn is_keyword(before: &str, name: &str) -> bool {
    let is_identified = before.ends_with("IDENTIFIED ") || before.ends_with("identified ");
    name == "requirepass" || (is_identified && name.eq_ignore_ascii_case("by"))
}

/// The text in `<password>…</password>`.
fn in_element(text: &str) -> Option<Range<usize>> {
    text.find(['<', '\n']).filter(|end| text[*end..].starts_with("</")).map(|end| 0..end)
}

/// The option with which a well-known program takes a password, or for `curl` a user with one.
fn short_option(program: &str) -> Option<&'static str> {
    match program {
        "curl" => Some("-u"),
        "redis-cli" | "valkey-cli" => Some("-a"),
        "mongo" | "mongosh" | "mongodump" | "mongorestore" => Some("-p"),
        "sshpass" | "docker login" => Some("-p"),
        _ => is_mysql(program).then_some("-p"),
    }
}

fn is_mysql(program: &str) -> bool {
    program.starts_with("mysql") || program.starts_with("mariadb")
}

/// The value in `"password": "…"` or `Authorization: …`. `mark` has ended the name.
fn after_colon(mark: char, text: &str) -> Option<Range<usize>> {
    let value = match mark {
        // Without the space, this is an image and its tag.
        ':' => text.strip_prefix(' ')?,
        _ => text.trim_start_matches('"').strip_prefix(':')?.trim_start(),
    };
    let value = value.trim_start_matches([' ', '\\']);
    let value = ["Bearer ", "Basic ", "Token ", "token "]
        .iter()
        .find_map(|it| value.strip_prefix(it))
        .unwrap_or(value);
    let (skipped, found) = (text.len() - value.len(), word(value));
    Some(skipped + found.start..skipped + found.end)
}

/// The password in `user:…@tcp(db:3306)/name`.
fn before_go_address(text: &str) -> Option<Range<usize>> {
    let rest = text.split([' ', ':', '\r', '\n']).next()?;
    Some(0..rest.find("@tcp(")?)
}

/// The password in `jdbc:oracle:thin:user/…@db`.
fn in_oracle_address(text: &str) -> Option<Range<usize>> {
    let (user, password) = text.split(['@', ' ', ':', '\n']).next()?.split_once('/')?;
    Some(user.len() + 1..user.len() + 1 + password.len())
}

/// The user in `https://…@host`, which is how Git's hosts take a token.
fn token_in_url(text: &str) -> Option<Range<usize>> {
    let user = text[2..].split(['@', '/', ':', ' ', '\r', '\n']).next()?;
    let is_token = user.len() >= MIN_TOKEN_BYTES && text[2 + user.len()..].starts_with('@');
    (is_token || user == HIDDEN).then_some(2..2 + user.len())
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

/// The value at the start of `text`. Only a key spans lines, since a mask must not hide commands from a reviewer.
fn word(text: &str) -> Range<usize> {
    match text.chars().next() {
        Some(quote @ ('"' | '\'')) => {
            let inside = &text[1..];
            // This quote closes a text, such as "Enter password: ".
            if inside.starts_with(char::is_whitespace) || inside.starts_with("; ") {
                return 0..0;
            }
            let ends = if inside.starts_with("-----BEGIN") { [quote; 2] } else { [quote, '\n'] };
            1..inside.find(ends).map_or(text.len(), |it| it + 1)
        }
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
            (
                "mysqldump -p a -uroot -pa.b; mkdir -pv a",
                "mysqldump -p a -uroot -p•••; mkdir -pv a",
            ),
            (
                "mysql -p'a b' | redis-cli -a c | mariadb -pd",
                "mysql -p'•••' | redis-cli -a ••• | mariadb -p•••",
            ),
            (
                "curl -u a:b -H 'Authorization: Bearer c'",
                "curl -u ••• -H 'Authorization: Bearer •••'",
            ),
            (r#"{"password":"a b","user":"c"}"#, r#"{"password":"•••","user":"c"}"#),
            ("Uid=a;Pwd=b; u:c@tcp(db:1)/x", "Uid=a;Pwd=•••; u:•••@tcp(db:1)/x"),
            ("jdbc:oracle:thin:scott/a@db:1/x", "jdbc:oracle:thin:scott/•••@db:1/x"),
            ("https://0123456789abcdefghij@git/x", "https://•••@git/x"),
            ("--token 'a", "--token '•••"),
            ("--token 'a\nrm 'b'", "--token '•••\nrm 'b'"),
            ("A_SECRET='-----BEGIN\na' b", "A_SECRET='•••' b"),
            ("curl -sSu a:b; curl --user=c:d", "curl -sSu •••; curl --user=•••"),
            ("/usr/bin/curl \\\n --user 'a:b'", "/usr/bin/curl \\\n --user '•••'"),
            ("curl a\ndocker login -u b -p c", "curl a\ndocker login -u b -p •••"),
            ("{\"pass\":\"a\",\"token\":\n \"b\"}", "{\"pass\":\"•••\",\"token\":\n \"•••\"}"),
            (
                "<password>a b</password>\nrequirepass c",
                "<password>•••</password>\nrequirepass •••",
            ),
            ("CREATE USER a IDENTIFIED BY 'b';", "CREATE USER a IDENTIFIED BY '•••';"),
            ("run --db-password 'a b' --api_key=c -v", "run --db-password '•••' --api_key=••• -v"),
        ] {
            assert_eq!(masked_text(text), shown);
            assert!(has_mask(shown), "{shown}");
        }
        for text in [
            "http://web:80/@a",
            "acme/token:1.2",
            "docker run -u 1:1 -p80:80 mysql",
            "curl -H \"Authorization: Bearer $T\"",
            "echo \"Enter password: \"\nrm -r /old\necho \"done\"",
            "grep 'token=' a; rm -r /old; echo 'done'",
            "mysql -e x\nssh -p2222 h\ncurl a\r\ndocker run -u 1:1 b",
            "find /var/lib/mysql -print",
            "usage: a <token> b",
            "ssh://git@host:22",
            "db://u:$PW@db",
            "a --no-password db --token \"$T\"",
        ] {
            assert_eq!(masked_text(text), text);
        }
    }

    #[test]
    fn a_line_keeps_the_bounds_of_its_arguments() {
        let words = ["run", "--password", "a b", "it's c", ""].map(str::to_owned);
        assert_eq!(masked_line(&words), r"run --password ••• 'it'\''s c' ''");
    }
}
