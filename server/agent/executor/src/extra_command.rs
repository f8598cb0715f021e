//! An extra command, which runs alongside a running task: a check, or the program of a session.

use std::io::{self, IoSlice, IoSliceMut, Read};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};

use crate::pairs::{Malformed, Pairs};
use crate::spec;

/// Maximum size of an encoded extra command. A program's arguments and environment cannot exceed this size anyway.
const MAX_BYTES: u32 = 2 << 20;

/// A command to run alongside a task, in the task's sandbox and cgroups.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ExtraCommand {
    /// The program, which is looked up in `PATH` if it contains no slash.
    pub program: String,
    /// Its arguments, beginning with its name.
    pub arguments: Vec<String>,
    /// Environment variables in addition to the task's own.
    pub environment: Vec<(String, String)>,
    /// The user to run as, in place of the task's.
    pub user: Option<String>,
    /// The ids of that user, as in [`crate::Spec::account`].
    pub account: Option<(u32, u32, Vec<u32>)>,
}

impl ExtraCommand {
    /// Encodes the command. The encoding starts with a length prefix, because the socket stays open after the command
    /// is sent.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut pairs = Pairs::default();
        spec::push_program(&mut pairs, &self.program, &self.arguments, &self.environment);
        spec::push_user(&mut pairs, self.user.as_deref(), self.account.as_ref());
        let bytes = pairs.to_bytes();
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        [length.to_le_bytes().as_slice(), &bytes].concat()
    }

    /// Reads and decodes one command that [`ExtraCommand::to_bytes`] has encoded. Leaves any further bytes unread.
    ///
    /// # Errors
    /// If the socket ends early, or the bytes are not an encoded command.
    pub fn read(socket: &mut impl Read) -> io::Result<Self> {
        let mut length = [0; 4];
        socket.read_exact(&mut length)?;
        let length = u32::from_le_bytes(length);
        if length > MAX_BYTES {
            return Err(io::Error::other(format!("the command is too long: {length} bytes")));
        }
        let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
        socket.read_exact(&mut bytes)?;
        Self::from_pairs(&bytes).map_err(io::Error::other)
    }

    fn from_pairs(bytes: &[u8]) -> Result<Self, Malformed> {
        let mut command = Self::default();
        for (name, value) in Pairs::from_bytes(bytes)?.iter() {
            match (name, value.split_once('=')) {
                ("program", _) => value.clone_into(&mut command.program),
                ("argument", _) => command.arguments.push(value.to_owned()),
                ("variable", Some((name, value))) => {
                    command.environment.push((name.to_owned(), value.to_owned()));
                }
                ("user", _) => command.user = Some(value.to_owned()),
                ("account", _) => command.account = Some(spec::account(value)?),
                _ => return Err(Malformed(format!("unknown entry `{name}`"))),
            }
        }
        Ok(command)
    }
}

/// Sends the standard input, output and error of an extra command, if it has any. They precede the command.
///
/// # Errors
/// If the socket does not take them.
pub fn send_streams(socket: impl AsFd, streams: Option<[BorrowedFd<'_>; 3]>) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(3))];
    let mut attached = SendAncillaryBuffer::new(&mut space);
    if let Some(streams) = &streams {
        attached.push(SendAncillaryMessage::ScmRights(streams));
    }
    // Descriptors cannot travel without a byte.
    let count = [if streams.is_some() { 3 } else { 0 }];
    sendmsg(socket, &[IoSlice::new(&count)], &mut attached, SendFlags::NOSIGNAL)?;
    Ok(())
}

/// Receives what [`send_streams`] has sent.
///
/// # Errors
/// If the socket fails, or descriptors were lost on the way.
pub fn receive_streams(socket: impl AsFd) -> io::Result<Option<[OwnedFd; 3]>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(3))];
    let (mut attached, mut count) = (RecvAncillaryBuffer::new(&mut space), [0]);
    recvmsg(socket, &mut [IoSliceMut::new(&mut count)], &mut attached, RecvFlags::CMSG_CLOEXEC)?;
    let streams: Vec<_> = match attached.drain().next() {
        Some(RecvAncillaryMessage::ScmRights(streams)) => streams.collect(),
        _ => Vec::new(),
    };
    if streams.len() != usize::from(count[0]) {
        return Err(io::Error::other("some of its streams did not arrive"));
    }
    Ok(streams.try_into().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_extra_command_round_trips_without_reading_past_its_end() {
        let command = ExtraCommand {
            program: "/bin/sh".to_owned(),
            arguments: vec!["sh".to_owned(), "-c".to_owned(), "a\nb = c".to_owned()],
            environment: vec![("A".to_owned(), "b=c".to_owned())],
            user: Some("ann".to_owned()),
            account: Some((7, 8, vec![8, 9])),
        };
        let mut bytes = command.to_bytes();
        bytes.extend(b"more");
        let mut rest = bytes.as_slice();
        assert_eq!(ExtraCommand::read(&mut rest).unwrap(), command);
        assert_eq!(rest, b"more");
    }

    #[test]
    fn a_truncated_or_overlong_extra_command_is_refused() {
        let whole = ExtraCommand { program: "x".to_owned(), ..ExtraCommand::default() }.to_bytes();
        assert!(ExtraCommand::read(&mut &whole[..whole.len() - 1]).is_err());
        assert!(ExtraCommand::read(&mut u32::MAX.to_le_bytes().as_slice()).is_err());
    }
}
