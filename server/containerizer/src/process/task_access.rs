//! Runs an extra command, such as a check, alongside a command task: as the same user, in the same sandbox and under
//! the same limits.
//!
//! The extra command runs under the executor binary, which is connected to the agent by a pipe. The executor kills the
//! extra command's process tree when the task ends or when the agent closes the pipe. The pipe is closed, for example,
//! when the caller drops the future that awaits the command. HTTP and TCP checks connect through the host's network,
//! because all command tasks use that network.

use std::process::Stdio;

use executor::{ExitReport, ExtraCommand, TaskExit};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Command;

use super::Process;
use super::task_folder::State;
use crate::Error;
use crate::task_access::TaskAccess;

impl TaskAccess for Process {
    fn run<'a>(
        &'a self,
        name: &'a str,
        line: &'a [String],
        environment: &'a [(String, String)],
    ) -> BoxFuture<'a, Result<i64, Error>> {
        let extra_command = ExtraCommand { line: line.to_vec(), environment: environment.to_vec() };
        self.run_alongside(name, extra_command).boxed()
    }
}

impl Process {
    /// Runs an extra command alongside the command `name` and returns its exit code. The caller must set a time limit.
    async fn run_alongside(&self, name: &str, extra_command: ExtraCommand) -> Result<i64, Error> {
        if !matches!(self.state(name).await?, State::Running(_)) {
            return Err(Error::UnknownContainer { name: name.to_owned() });
        }
        let folder = self.0.folder(name);
        let mut executor = Command::new(&self.0.program)
            .arg("ask")
            .arg(folder.path())
            .env_clear()
            .current_dir("/")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .map_err(Error::io("start", &self.0.program))?;
        let (Some(mut request_pipe), Some(mut result_pipe)) =
            (executor.stdin.take(), executor.stdout.take())
        else {
            return Err(Error::Launch {
                message: "could not open pipes to the executor".to_owned(),
            });
        };
        let mut bytes = Vec::new();
        let exchange = async {
            request_pipe.write_all(&extra_command.to_bytes()).await?;
            result_pipe.read_to_end(&mut bytes).await
        };
        exchange.await.map_err(Error::io("communicate with", &self.0.program))?;
        // Keep the pipe open until here, because closing it kills the command.
        drop(request_pipe);
        let exit_report = ExitReport::from_bytes(&bytes).map_err(|error| Error::Launch {
            message: format!("unexpected answer from the executor: {error}"),
        })?;
        match exit_report.exit {
            TaskExit::Exited(status) => Ok(i64::from(status)),
            // The exit code that a shell or Docker would report.
            TaskExit::Signaled(signal) => Ok(128 + i64::from(signal)),
            TaskExit::Failed(message) => Err(Error::Exec { message }),
        }
    }
}
