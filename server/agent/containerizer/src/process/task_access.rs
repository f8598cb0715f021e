//! Runs an extra command, such as a check, alongside a command task: as the same user, in the same sandbox and under
//! the same limits.
//!
//! The extra command runs under the executor binary, which is connected to the agent by a socket. The executor kills the
//! extra command's process tree when the task ends or when the agent closes the socket. The socket is closed, for
//! example, when the caller drops the future that awaits the command. HTTP and TCP checks connect in the host's
//! network, or in that of the command's holder.

use std::io;
use std::net::Shutdown;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::Stdio;
use std::sync::Arc;

use agent_core::session::SessionSpec;
use executor::{ExitReport, ExtraCommand, STARTED, TaskExit};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{ChildStdout, Command};

use super::Process;
use super::task_folder::State;
use crate::{Error, Session, TaskAccess, TaskNetwork, WaitStatus};

impl TaskAccess for Process {
    fn run<'a>(
        &'a self,
        name: &'a str,
        line: &'a [String],
        environment: &'a [(String, String)],
    ) -> BoxFuture<'a, Result<i64, Error>> {
        let command = ExtraCommand {
            program: line.first().cloned().unwrap_or_default(),
            arguments: line.to_vec(),
            environment: environment.to_vec(),
            ..ExtraCommand::default()
        };
        async move {
            match self.start_alongside(name, &command, None).await?.end().await? {
                WaitStatus::Exited(status) => Ok(i64::from(status)),
                // The exit code that a shell or Docker would report.
                WaitStatus::Signaled(signal) => Ok(128 + i64::from(signal)),
            }
        }
        .boxed()
    }

    fn open<'a>(
        &'a self,
        name: &'a str,
        spec: &'a SessionSpec,
    ) -> BoxFuture<'a, Result<Session, Error>> {
        self.open_session(name, spec).boxed()
    }

    fn network<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TaskNetwork, Error>> {
        let folder = self.0.folder(name);
        self.blocking(move |_| {
            let holder = folder.network_holder().map_err(Error::io("read", folder.path()))?;
            let namespace = holder.map(|pid| format!("/proc/{pid}/ns/net").into());
            Ok(TaskNetwork { namespace, addresses: Vec::new() })
        })
        .boxed()
    }
}

/// A running extra command. Dropping it kills the command.
pub(super) struct Alongside {
    /// Takes the numbers of signals. It does not block.
    pub(super) socket: Arc<UnixStream>,
    report: ChildStdout,
}

impl Process {
    /// Starts an extra command alongside the command `name`, with these as its standard streams.
    pub(super) async fn start_alongside(
        &self,
        name: &str,
        command: &ExtraCommand,
        streams: Option<[BorrowedFd<'_>; 3]>,
    ) -> Result<Alongside, Error> {
        if !matches!(self.state(name).await?, State::Running(_)) {
            return Err(Error::UnknownContainer { name: name.to_owned() });
        }
        let start = async {
            let (ours, theirs) = UnixStream::pair()?;
            let executor = Command::new(&self.0.program)
                .arg("ask")
                .arg(self.0.folder(name).path())
                .env_clear()
                .current_dir("/")
                .stdin(OwnedFd::from(theirs))
                .stdout(Stdio::piped())
                .stderr(Stdio::null())
                .spawn()?;
            let mut report = executor.stdout.ok_or(io::ErrorKind::BrokenPipe)?;
            ours.set_nonblocking(true)?;
            let mut socket = tokio::net::UnixStream::from_std(ours)?;
            // If the executor has closed the socket, its report says why.
            if executor::send_streams(&socket, streams).is_err()
                || socket.write_all(&command.to_bytes()).await.is_err()
            {
                let _ = socket.shutdown().await;
            }
            let mut beginning = Vec::new();
            (&mut report).take(STARTED.len() as u64).read_to_end(&mut beginning).await?;
            Ok((Alongside { socket: Arc::new(socket.into_std()?), report }, beginning))
        };
        let (mut started, beginning) = start.await.map_err(Error::io("start", &self.0.program))?;
        if beginning != STARTED.as_bytes() {
            started.read_report(beginning).await?;
        }
        Ok(started)
    }
}

impl Alongside {
    /// Waits until the command and all its processes have ended.
    pub(super) async fn end(mut self) -> Result<WaitStatus, Error> {
        self.read_report(Vec::new()).await
    }

    /// Reads the rest of the report that begins with `bytes`.
    async fn read_report(&mut self, mut bytes: Vec<u8>) -> Result<WaitStatus, Error> {
        let unexpected = |error: &dyn std::fmt::Display| Error::Launch {
            message: format!("unexpected answer from the executor: {error}"),
        };
        self.report.read_to_end(&mut bytes).await.map_err(|error| unexpected(&error))?;
        match ExitReport::from_bytes(&bytes).map_err(|error| unexpected(&error))?.exit {
            TaskExit::Exited(status) => Ok(WaitStatus::Exited(status)),
            TaskExit::Signaled(signal) => Ok(WaitStatus::Signaled(signal)),
            TaskExit::Failed(message) => Err(Error::Exec { message }),
        }
    }
}

impl Drop for Alongside {
    fn drop(&mut self) {
        // Others may still hold the socket. This fails only if the executor has ended.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}
