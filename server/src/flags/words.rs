//! The command line: `--name=value`, `--name value`, and for switches `--name` and `--no-name`.
//!
//! Source: apache/mesos: 3rdparty/stout/include/stout/flags/flags.hpp (names in any case, `no-`). Marathon
//! takes the value from the next argument and turns a switch off with `disable_`.

use super::flag::{Flag, Program};

/// A flag on the command line.
#[derive(Debug)]
pub(super) struct Word {
    pub(super) group: usize,
    pub(super) flag: &'static Flag,
    /// The name as it was written, without the prefix that turns a switch off.
    pub(super) name: String,
    pub(super) text: String,
}

/// Parses all arguments; errors are added to `problems`.
pub(super) fn read(
    program: &'static Program,
    words: &[String],
    problems: &mut Vec<String>,
) -> Vec<Word> {
    let mut read: Vec<Word> = Vec::new();
    let mut words = words.iter().peekable();
    while let Some(word) = words.next() {
        let Some(body) = word.strip_prefix("--").filter(|body| !body.is_empty()) else {
            problems.push(format!("`{word}` is not a flag; write flags as `--name=value`"));
            continue;
        };
        let (written, value) = match body.split_once('=') {
            Some((name, value)) => (name, Some(value.to_owned())),
            None => (body, None),
        };
        let name = written.to_lowercase();
        let Some((group, flag, off)) = program.find(&name) else {
            problems.push(unknown(program, &name));
            // Skip the value of an unknown flag, which would otherwise be reported as a second problem.
            words.next_if(|next| value.is_none() && !next.starts_with("--"));
            continue;
        };
        let text = match (value, flag.is_switch) {
            (Some(_), true) if off => Err(format!("`--{name}` takes no value")),
            (Some(value), true) if value.is_empty() => Ok(true.to_string()),
            (Some(value), _) => Ok(value),
            (None, true) => {
                let next = words.next_if(|next| !off && matches!(next.as_str(), "true" | "false"));
                Ok(next.cloned().unwrap_or_else(|| (!off).to_string()))
            }
            (None, false) => match words.next_if(|next| !next.starts_with("--")) {
                Some(value) => Ok(value.clone()),
                None => Err(format!("`--{name}` needs a value, as in `--{name}=VALUE`")),
            },
        };
        let is_again =
            read.iter().any(|before| before.group == group && before.flag.name == flag.name);
        match text {
            Err(problem) => problems.push(problem),
            Ok(_) if is_again => problems.push(again(program, group, flag)),
            Ok(text) => {
                let name = if off { flag.name } else { written };
                read.push(Word { group, flag, name: name.to_owned(), text });
            }
        }
    }
    read
}

fn unknown(program: &Program, name: &str) -> String {
    let nearest = program.nearest(name).map(|known| format!("; did you mean `--{known}`?"));
    format!("`--{name}` is not a flag of `{}`{}", program.name, nearest.unwrap_or_default())
}

/// The error for a repeated flag. If another flag group has a flag of the same name, suggests its prefixed form.
fn again(program: &Program, group: usize, flag: &Flag) -> String {
    let name = flag.name;
    let mut others = program.groups.iter().enumerate().filter(|(at, _)| *at != group);
    let other = others.find(|(_, other)| other.find(name).is_some());
    let cure = other.map(|(_, other)| {
        format!("; to set the flag of {}, use `--{}{name}`", other.title, other.qualifier)
    });
    format!("`--{name}` is given twice{}", cure.unwrap_or_default())
}
