//! Parses the variables in a file such as `/etc/default/mesos`, which a shell or systemd reads.
//!
//! Nothing is run, because a line for systemd, such as `MESOS_RESOURCES=cpus:4;mem:8192`, would be two commands to a
//! shell. Quotes, earlier variables and `$(cat FILE)` cover what packages and configuration tools write.

use std::iter::Peekable;
use std::str::Chars;

/// An assignment, or a command with whatever follows it on its line.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Line {
    /// Counted from 1.
    pub(super) number: usize,
    /// The variable that it sets, if it has the form of an assignment.
    pub(super) name: Option<String>,
    /// `None` if only a shell could tell.
    pub(super) value: Option<String>,
    /// As it was written, from its start to the end of the line.
    pub(super) text: String,
}

/// What a value can refer to.
pub(super) trait Surroundings {
    fn variable(&self, name: &str) -> Option<String>;
    fn file(&self, path: &str) -> Option<String>;
}

pub(super) fn parse(text: &str, outside: &impl Surroundings) -> Vec<Line> {
    let (mut lines, mut parsed) = (text.lines().zip(1..), Vec::<Line>::new());
    let mut following: Option<(String, usize)> = None;
    while let Some((line, number)) =
        following.take().or_else(|| lines.next().map(|(line, number)| (line.to_owned(), number)))
    {
        let line = line.trim();
        let bare = line.trim_prefix("export ").trim_start();
        if line.is_empty() || line.starts_with(['#', ';']) || (bare != line && !bare.contains('='))
        {
            continue;
        }
        let Some((name, rest)) = bare.split_once('=').filter(|(name, _)| is_name(name.trim_end()))
        else {
            parsed.push(Line { number, name: None, value: None, text: line.to_owned() });
            continue;
        };
        let variable =
            |name: &str| match parsed.iter().rfind(|line| line.name.as_deref() == Some(name)) {
                Some(earlier) => earlier.value.clone(),
                None => outside.variable(name),
            };
        let mut rest = rest.trim_start().to_owned();
        let outcome = loop {
            match (evaluate(&rest, &variable, outside), lines.clone().next()) {
                (Err(Gap::Unfinished), Some((next, _))) => rest = format!("{rest}\n{next}"),
                (outcome, _) => break outcome.ok(),
            }
            lines.next();
        };
        let (value, more) = outcome.unzip();
        following = more.map(|more| (more, number));
        let name = name.trim_end().to_owned();
        parsed.push(Line { number, value, text: format!("{name}={rest}"), name: Some(name) });
    }
    parsed
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(is_in_name)
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Why a value is not known.
enum Gap {
    /// It goes on in the next line.
    Unfinished,
    NeedsShell,
}

/// The value at the start of `text`, and what follows it on the line.
fn evaluate(
    text: &str,
    variable: &dyn Fn(&str) -> Option<String>,
    outside: &impl Surroundings,
) -> Result<(String, String), Gap> {
    let output = |command: String| {
        let words: Vec<_> = command.split_whitespace().collect();
        let ["cat" | "<", path] = words[..] else { return None };
        outside.file(path.trim_matches(['"', '\'']))
    };
    let (mut chars, mut value, mut is_quoted) = (text.chars().peekable(), String::new(), false);
    // Whitespace outside of quotes counts only if something follows it.
    let mut spaces = String::new();
    while let Some(c) = chars.next() {
        if !is_quoted && matches!(c, ' ' | '\t' | ';') {
            let rest: String = chars.clone().collect();
            let is_assignment =
                rest.split_once('=').is_some_and(|(name, _)| is_name(name.trim_prefix("export ")));
            if is_assignment || (c == ';' && rest.chars().next().is_none_or(char::is_whitespace)) {
                return Ok((value, rest));
            }
        }
        let part = match c {
            ' ' | '\t' if !is_quoted => {
                spaces.push(c);
                continue;
            }
            '#' if !spaces.is_empty() => break,
            '"' => {
                is_quoted = !is_quoted;
                Some(String::new())
            }
            '\'' if !is_quoted => Some(until(&mut chars, '\'')?),
            '\\' => Some(match chars.next().ok_or(Gap::Unfinished)? {
                '\n' => String::new(),
                next if !is_quoted || "$`\"\\".contains(next) => next.into(),
                next => format!("\\{next}"),
            }),
            '`' => output(until(&mut chars, '`')?),
            '$' if chars.next_if_eq(&'(').is_some() => output(until(&mut chars, ')')?),
            '$' if chars.next_if_eq(&'{').is_some() => variable(&until(&mut chars, '}')?),
            '$' if chars.peek().copied().is_some_and(is_in_name) => variable(
                &std::iter::from_fn(|| chars.next_if(|c| is_in_name(*c))).collect::<String>(),
            ),
            other => Some(other.into()),
        };
        value.extend([std::mem::take(&mut spaces), part.ok_or(Gap::NeedsShell)?]);
    }
    if is_quoted { Err(Gap::Unfinished) } else { Ok((value, String::new())) }
}

fn until(chars: &mut Peekable<Chars<'_>>, end: char) -> Result<String, Gap> {
    let text = std::iter::from_fn(|| chars.next_if(|c| *c != end)).collect();
    chars.next().map(|_| text).ok_or(Gap::Unfinished)
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Example;

    impl Surroundings for Example {
        fn variable(&self, name: &str) -> Option<String> {
            (name == "HOME").then(|| "/root".to_owned())
        }

        fn file(&self, path: &str) -> Option<String> {
            (path == "/etc/mesos/zk").then(|| "zk://a/mesos".to_owned())
        }
    }

    #[test]
    fn values_are_those_that_a_shell_or_systemd_would_give() {
        for (text, expected) in [
            ("A=1", Some("1")),
            ("export A=\"Rack #1\"  # name", Some("Rack #1")),
            ("A='$HOME \"'", Some("$HOME \"")),
            ("A=cpus:4;mem:8192", Some("cpus:4;mem:8192")),
            ("A = two words ", Some("two words")),
            ("A=`cat /etc/mesos/zk`", Some("zk://a/mesos")),
            ("A=\"$(cat /etc/mesos/zk)\"", Some("zk://a/mesos")),
            ("B=b\nexport B\nA=$B-${HOME}\\$", Some("b-/root$")),
            ("A='{\n}'", Some("{\n}")),
            ("A=one\\\ntwo", Some("onetwo")),
            ("A=$(hostname -i)", None),
            ("A=${B:-b}", None),
            ("B=1; export A=2;", Some("2")),
            ("export B=1  A='2 C=3'", Some("2 C=3")),
            ("A=\"open", None),
        ] {
            let line = parse(text, &Example).pop().unwrap();
            assert_eq!(
                (line.name.as_deref(), line.value.as_deref()),
                (Some("A"), expected),
                "{text}"
            );
        }
    }

    #[test]
    fn lines_keep_their_numbers() {
        let lines = parse("\n# a\nA='\n'\nulimit -n 9\n", &Example);
        assert_eq!(lines.iter().map(|line| line.number).collect::<Vec<_>>(), [3, 5]);
    }
}
