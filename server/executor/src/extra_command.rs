//! An extra command, which runs alongside a running task.

use std::io::{self, Read};

use crate::pairs::{Malformed, Pairs};

/// Maximum size of an encoded extra command. A program's arguments and environment cannot exceed this size anyway.
const MAX_BYTES: u32 = 2 << 20;

/// An extra command to run alongside a task. It uses the task's user, sandbox, environment and cgroups.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ExtraCommand {
    /// The program and its arguments. The program is looked up in `PATH` if it contains no slash.
    pub line: Vec<String>,
    /// Environment variables in addition to the task's own.
    pub environment: Vec<(String, String)>,
}

impl ExtraCommand {
    /// Encodes the command. The encoding starts with a length prefix, because the pipe stays open after the command is
    /// sent.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut pairs = Pairs::default();
        for argument in &self.line {
            pairs.push("argument", argument);
        }
        for (name, value) in &self.environment {
            pairs.push("variable", format!("{name}={value}"));
        }
        let bytes = pairs.to_bytes();
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        [length.to_le_bytes().as_slice(), &bytes].concat()
    }

    /// Reads and decodes one command that [`ExtraCommand::to_bytes`] has encoded. Leaves any further bytes in the pipe.
    ///
    /// # Errors
    /// If the pipe ends early, or the bytes are not an encoded command.
    pub fn read(pipe: &mut impl Read) -> io::Result<Self> {
        let mut length = [0; 4];
        pipe.read_exact(&mut length)?;
        let length = u32::from_le_bytes(length);
        if length > MAX_BYTES {
            return Err(io::Error::other(format!("the extra command is too long: {length} bytes")));
        }
        let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
        pipe.read_exact(&mut bytes)?;
        Self::from_pairs(&bytes).map_err(io::Error::other)
    }

    fn from_pairs(bytes: &[u8]) -> Result<Self, Malformed> {
        let mut extra_command = Self::default();
        for (name, value) in Pairs::from_bytes(bytes)?.iter() {
            match (name, value.split_once('=')) {
                ("argument", _) => extra_command.line.push(value.to_owned()),
                ("variable", Some((name, value))) => {
                    extra_command.environment.push((name.to_owned(), value.to_owned()));
                }
                _ => return Err(Malformed(format!("unknown entry `{name}`"))),
            }
        }
        Ok(extra_command)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_extra_command_round_trips_without_reading_past_its_end() {
        let extra_command = ExtraCommand {
            line: vec!["/bin/sh".to_owned(), "-c".to_owned(), "a\nb = c".to_owned()],
            environment: vec![("A".to_owned(), "b=c".to_owned())],
        };
        let mut bytes = extra_command.to_bytes();
        bytes.extend(b"more");
        let mut rest = bytes.as_slice();
        assert_eq!(ExtraCommand::read(&mut rest).unwrap(), extra_command);
        assert_eq!(rest, b"more");
    }

    #[test]
    fn the_encoding_of_an_extra_command_is_stable() {
        let extra_command = ExtraCommand {
            line: vec!["sh".to_owned(), "-c".to_owned()],
            environment: vec![("A".to_owned(), "b=c".to_owned())],
        };
        let bytes = b"\x27\0\0\0argument\0sh\0argument\0-c\0variable\0A=b=c\0";
        assert_eq!(
            extra_command.to_bytes().escape_ascii().to_string(),
            bytes.escape_ascii().to_string()
        );
    }

    #[test]
    fn a_truncated_or_overlong_extra_command_is_refused() {
        let whole =
            ExtraCommand { line: vec!["x".to_owned()], ..ExtraCommand::default() }.to_bytes();
        assert!(ExtraCommand::read(&mut &whole[..whole.len() - 1]).is_err());
        assert!(ExtraCommand::read(&mut u32::MAX.to_le_bytes().as_slice()).is_err());
    }
}
