//! Parses the arguments of commands whose flags all take a value.

use crate::{Failure, Result};

/// Returns the value of each flag in `known`, which are written as in the usage: `--out DIR`.
pub(crate) fn parse<const N: usize>(
    command: &str,
    known: [&str; N],
    arguments: &[String],
) -> Result<[Option<String>; N]> {
    let mut values = [const { None }; N];
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        let (flag, value) = match argument.split_once('=') {
            Some((flag, value)) => (flag, Some(value.to_owned())),
            None => (argument.as_str(), None),
        };
        let Some(place) = known.iter().position(|it| it.split(' ').next() == Some(flag)) else {
            return Err(Failure::new(format!(
                "`cargo xtask {command}` has no option `{flag}`; it takes {}",
                known.join(", ")
            )));
        };
        let value = value.or_else(|| rest.next().cloned());
        let missing = || Failure::new(format!("`{flag}` needs a value: {}", known[place]));
        values[place] = Some(value.ok_or_else(missing)?);
    }
    Ok(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_known_flags_are_accepted_and_each_needs_a_value() {
        let parse = |line: &str| {
            let arguments = Vec::from_iter(line.split_whitespace().map(str::to_owned));
            parse("package", ["--out DIR", "--program FILE"], &arguments)
        };
        let wanted = [Some("there".to_owned()), Some("here".to_owned())];
        assert_eq!(parse("--program=here --out there").unwrap(), wanted);
        assert_eq!(parse("").unwrap(), [None, None]);
        assert_eq!(parse("--out").unwrap_err().to_string(), "`--out` needs a value: --out DIR");
        assert!(parse("--version 2").unwrap_err().to_string().contains("--program FILE"));
    }
}
