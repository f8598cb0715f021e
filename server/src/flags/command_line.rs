//! Parses the command line. A value is given as `--name=value` or `--name value`, and a switch as `--name` or
//! `--no-name`.
//!
//! Source: apache/mesos: 3rdparty/stout/include/stout/flags/flags.hpp (case-insensitive names, `no-`). Marathon takes
//! the value from the next argument and turns a switch off with `disable_`.

use super::flag::{Flag, Program};

/// A flag on the command line.
#[derive(Debug)]
pub(super) struct Argument {
    pub(super) group: usize,
    pub(super) flag: &'static Flag,
    /// The name as it was written, without the prefix that turns a switch off.
    pub(super) name: String,
    pub(super) text: String,
}

/// Parses all arguments; errors are added to `problems`.
pub(super) fn read(
    program: &'static Program,
    args: &[String],
    problems: &mut Vec<String>,
) -> Vec<Argument> {
    let mut parsed: Vec<Argument> = Vec::new();
    let mut args = args.iter().peekable();
    while let Some(arg) = args.next() {
        let Some(body) = arg.strip_prefix("--").filter(|body| !body.is_empty()) else {
            // A secret with a space in it arrives in two pieces.
            let arg =
                if parsed.last().is_some_and(|last| last.flag.is_secret) { "***" } else { arg };
            problems.push(format!("`{arg}` is not a flag; write flags as `--name=value`"));
            continue;
        };
        let (written, value) = match body.split_once('=') {
            Some((name, value)) => (name, Some(value.to_owned())),
            None => (body, None),
        };
        let name = written.to_lowercase();
        let Some((group, flag, is_negated)) =
            program.find(&name).or_else(|| program.find(&with_underscores(&name)))
        else {
            problems.push(unknown(program, &name));
            // Skip the unknown flag's value. Otherwise the value would be reported as a second problem.
            args.next_if(|next| value.is_none() && !next.starts_with("--"));
            continue;
        };
        let text = match (value, flag.is_switch) {
            (Some(_), true) if is_negated => Err(format!("`--{name}` takes no value")),
            (Some(value), true) if value.is_empty() => Ok(true.to_string()),
            (Some(value), _) => Ok(value),
            (None, true) => {
                let next =
                    args.next_if(|next| !is_negated && matches!(next.as_str(), "true" | "false"));
                Ok(next.cloned().unwrap_or_else(|| (!is_negated).to_string()))
            }
            (None, false) => match args.next_if(|next| !next.starts_with("--")) {
                Some(value) => Ok(value.clone()),
                None => Err(format!("`--{name}` needs a value, as in `--{name}=VALUE`")),
            },
        };
        let is_duplicate =
            parsed.iter().any(|earlier| earlier.group == group && earlier.flag.name == flag.name);
        match text {
            Err(problem) => problems.push(problem),
            Ok(_) if is_duplicate => problems.push(given_twice(program, group, flag)),
            Ok(text) => {
                let name = if is_negated { flag.name } else { written };
                parsed.push(Argument { group, flag, name: name.to_owned(), text });
            }
        }
    }
    parsed
}

/// The hyphen of `no-` is part of Mesos' spelling.
fn with_underscores(name: &str) -> String {
    match name.strip_prefix("no-") {
        Some(rest) => format!("no-{}", rest.replace('-', "_")),
        None => name.replace('-', "_"),
    }
}

fn unknown(program: &Program, name: &str) -> String {
    let nearest = program.nearest(name).map(|known| format!("; did you mean `--{known}`?"));
    format!("`--{name}` is not a flag of `{}`{}", program.name, nearest.unwrap_or_default())
}

/// The error for a repeated flag. If another flag group has a flag of the same name, the error suggests that flag,
/// written with its group's prefix.
fn given_twice(program: &Program, group: usize, flag: &Flag) -> String {
    let name = flag.name;
    let mut others = program.groups.iter().enumerate().filter(|(at, _)| *at != group);
    let other = others.find(|(_, other)| other.find(name).is_some());
    let hint = other.map(|(_, other)| {
        format!("; to set the flag of {}, use `--{}{name}`", other.title, other.qualifier)
    });
    format!("`--{name}` is given twice{}", hint.unwrap_or_default())
}
