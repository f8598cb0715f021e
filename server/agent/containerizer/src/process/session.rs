//! A session beside a command task: an extra command whose streams are pipes or a terminal of the agent.

use std::io::{self, Write as _};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::Arc;

use agent_core::session::{Purpose, SessionSpec, WindowSize};
use bytes::Bytes;
use executor::ExtraCommand;
use futures_util::future::{BoxFuture, ready};
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _};
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::termios::{InputModes, OptionalActions, Winsize, tcgetattr, tcsetattr, tcsetwinsize};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio_util::io::ReaderStream;

use super::{Process, directory_account};
use crate::{Error, Output, Session, SessionControl, Signal, TaskAccess as _};

/// The most bytes in one piece of output.
const PIECE: usize = 32 << 10;

impl Process {
    pub(super) async fn open_session(
        &self,
        name: &str,
        spec: &SessionSpec,
    ) -> Result<Session, Error> {
        if let Purpose::Connect(port) = spec.purpose {
            return self.network(name).await?.open(port).await;
        } else if spec.purpose != Purpose::Program {
            let message = "this task is a command without an image, so it has no container to copy from or to; use a session with `tar`";
            return Err(Error::Exec { message: message.to_owned() });
        }
        let (program, arguments) = line_of(spec);
        let command = ExtraCommand {
            program,
            arguments,
            environment: spec.environment.clone(),
            user: spec.user.clone(),
            account: directory_account(spec.user.as_deref()).await?,
        };
        let streams = spec.terminal.map_or_else(Streams::pipes, Streams::terminal);
        let Streams { theirs, input, output, terminal } =
            streams.map_err(failed("open the streams of the session"))?;
        let theirs = Some(theirs.each_ref().map(AsFd::as_fd));
        let running = self.start_alongside(name, &command, theirs).await?;
        let control = Control { socket: Arc::clone(&running.socket), terminal };
        Ok(Session {
            input: Box::new(input),
            output,
            control: Box::new(control),
            end: running.end().boxed(),
        })
    }
}

/// A shell changes the folder, since the task's executor may be from before sessions had one.
fn line_of(spec: &SessionSpec) -> (String, Vec<String>) {
    let Some(folder) = &spec.workdir else { return (spec.program.clone(), spec.arguments.clone()) };
    let start = ["sh", "-c", r#"cd "$1" && shift && exec "$@""#, "sh", folder, &spec.program];
    let rest = spec.arguments.iter().skip(1).cloned();
    ("/bin/sh".to_owned(), start.map(str::to_owned).into_iter().chain(rest).collect())
}

/// Both ends of a session's streams.
struct Streams {
    /// The program's standard input, output and error.
    theirs: [OwnedFd; 3],
    input: Sender,
    output: BoxStream<'static, Output>,
    /// Our end of the terminal.
    terminal: Option<OwnedFd>,
}

impl Streams {
    fn pipes() -> io::Result<Self> {
        let [(stdin, input), (out, stdout), (errors, stderr)] =
            [io::pipe()?, io::pipe()?, io::pipe()?];
        let out = pieces(Receiver::from_owned_fd(out.into())?, Output::Stdout);
        let errors = pieces(Receiver::from_owned_fd(errors.into())?, Output::Stderr);
        Ok(Self {
            theirs: [stdin.into(), stdout.into(), stderr.into()],
            input: Sender::from_owned_fd(input.into())?,
            output: stream::select(out, errors).boxed(),
            terminal: None,
        })
    }

    fn terminal(size: WindowSize) -> io::Result<Self> {
        // `CLOEXEC` must be set from the first moment, or a task that starts just now would inherit the terminal. The
        // crate `pty-process` sets it afterwards.
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let ours = openpt(flags)?;
        unlockpt(&ours)?;
        let theirs = ioctl_tiocgptpeer(&ours, flags)?;
        let mut modes = tcgetattr(&theirs)?;
        // Backspace then erases a whole character, not its last byte.
        modes.input_modes |= InputModes::IUTF8;
        tcsetattr(&theirs, OptionalActions::Now, &modes)?;
        set_size(&ours, size)?;
        rustix::io::ioctl_fionbio(&ours, true)?;
        Ok(Self {
            theirs: [theirs.try_clone()?, theirs.try_clone()?, theirs],
            input: Sender::from_owned_fd_unchecked(ours.try_clone()?)?,
            output: pieces(Receiver::from_owned_fd_unchecked(ours.try_clone()?)?, Output::Stdout),
            terminal: Some(ours),
        })
    }
}

/// An error is the end, because that is how a terminal says that its last user has closed it.
fn pieces(source: Receiver, kind: fn(Bytes) -> Output) -> BoxStream<'static, Output> {
    let pieces = ReaderStream::with_capacity(source, PIECE);
    pieces.filter_map(move |piece| ready(piece.ok().map(kind))).boxed()
}

fn set_size(terminal: &OwnedFd, WindowSize { rows, columns }: WindowSize) -> io::Result<()> {
    Ok(tcsetwinsize(
        terminal,
        Winsize { ws_row: rows, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 },
    )?)
}

struct Control {
    socket: Arc<UnixStream>,
    terminal: Option<OwnedFd>,
}

impl SessionControl for Control {
    fn resize(&self, size: WindowSize) -> BoxFuture<'_, Result<(), Error>> {
        let resized = self.terminal.as_ref().map_or(Ok(()), |terminal| set_size(terminal, size));
        ready(resized.map_err(failed("resize the terminal of the session"))).boxed()
    }

    fn signal(&self, signal: Signal) -> BoxFuture<'_, Result<(), Error>> {
        let sent = match (&*self.socket).write_all(&signal.as_raw().to_le_bytes()[..1]) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            other => other.map_err(failed("send a signal to the session")),
        };
        ready(sent).boxed()
    }
}

fn failed(operation: &'static str) -> impl FnOnce(io::Error) -> Error {
    move |source| Error::Session { operation, source }
}
