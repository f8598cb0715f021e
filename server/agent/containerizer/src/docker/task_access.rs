//! Access to running containers. Runs commands in a container through `exec`, and opens connections from inside a
//! container's network namespace.

use std::path::PathBuf;

use agent_core::session::{Purpose, SessionSpec};
use bollard::exec::{StartExecOptions, StartExecResults};
use bollard::models::{ExecConfig, ExecInspectResponse};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt};
use model::hooks::Hook;

use super::hung::ExecGuard;
use super::{Backoff, Docker, unknown_container};
use crate::{Error, Session, TaskAccess, TaskNetwork};

impl TaskAccess for Docker {
    fn run<'a>(
        &'a self,
        name: &'a str,
        line: &'a [String],
        environment: &'a [(String, String)],
    ) -> BoxFuture<'a, Result<i64, Error>> {
        self.exec(name, exec_config(line.to_vec(), environment)).boxed()
    }

    fn open<'a>(
        &'a self,
        name: &'a str,
        spec: &'a SessionSpec,
    ) -> BoxFuture<'a, Result<Session, Error>> {
        match &spec.purpose {
            Purpose::Program => self.open_session(name, spec).boxed(),
            Purpose::Attach => self.attach_to_one_off(name, spec.terminal).boxed(),
            Purpose::Copy(transfer) => self.open_transfer(name, transfer).boxed(),
            &Purpose::Connect(port) => {
                async move { self.network(name).await?.open(port).await }.boxed()
            }
        }
    }

    fn is_held_up(&self, name: &str) -> bool {
        self.copies.has(name)
    }

    fn network<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TaskNetwork, Error>> {
        async move {
            let addresses = self.addresses(name).await?;
            let pid = self.process(name).await?;
            let namespace = pid.map(|pid| PathBuf::from(format!("/proc/{pid}/ns/net")));
            Ok(TaskNetwork { namespace, addresses })
        }
        .boxed()
    }
}

impl Docker {
    /// Waits until the command has ended; the caller must set a time limit. Dropping the future kills the command.
    pub(super) async fn exec(&self, name: &str, config: ExecConfig) -> Result<i64, Error> {
        let operation = format!("run a command in container `{name}`");
        let id = self.create_exec(&operation, name, config).await?;
        // From now on the command may be running.
        let guard = ExecGuard::new(self, name, &id);
        let options = StartExecOptions::default();
        let started = self
            .call(&operation, self.config.call_timeout, async |client| {
                client.start_exec(&id, Some(options)).await
            })
            .await?;
        // The output itself is not needed, but the end of the stream shows that the command has ended.
        if let StartExecResults::Attached { mut output, input: _input } = started {
            while let Some(Ok(_line)) = output.next().await {}
        }
        let code = self.exit_code(&operation, &id).await?;
        guard.disarm();
        Ok(code)
    }

    /// Prepares a command, and returns its id.
    pub(super) async fn create_exec(
        &self,
        operation: &str,
        name: &str,
        config: ExecConfig,
    ) -> Result<String, Error> {
        let create = async |client: bollard::Docker| client.create_exec(name, config).await;
        let created = self.call(operation, self.config.call_timeout, create).await;
        created.map(|created| created.id).map_err(unknown_container(name))
    }

    pub(super) async fn inspect_exec(
        &self,
        operation: &str,
        id: &str,
    ) -> Result<ExecInspectResponse, Error> {
        self.call(operation, self.config.call_timeout, async |client| client.inspect_exec(id).await)
            .await
    }

    /// Polls until the engine reports that the command has ended. The end of the output stream is not enough: the
    /// command may still be running, or the engine may not have recorded the exit code yet.
    pub(super) async fn exit_code(&self, operation: &str, id: &str) -> Result<i64, Error> {
        let mut backoff = Backoff::up_to(self.config.retry_pause);
        loop {
            let attempt_start = tokio::time::Instant::now();
            let found = self.inspect_exec(operation, id).await?;
            if found.running != Some(true) {
                return found.exit_code.ok_or_else(|| Error::Malformed {
                    operation: operation.to_owned(),
                    message: "the command ended without an exit code".to_owned(),
                });
            }
            backoff.next(attempt_start.elapsed()).await;
        }
    }
}

pub(super) fn hook_config(hook: &Hook) -> ExecConfig {
    let Hook { command, user, working_dir, env } = hook.clone();
    ExecConfig { user, working_dir, ..exec_config(command, &Vec::from_iter(env)) }
}

/// A command whose output is sent to us.
pub(super) fn exec_config(line: Vec<String>, environment: &[(String, String)]) -> ExecConfig {
    ExecConfig {
        attach_stdout: Some(true),
        attach_stderr: Some(true),
        cmd: Some(line),
        env: Some(environment.iter().map(|(name, value)| format!("{name}={value}")).collect()),
        ..ExecConfig::default()
    }
}
