//! Access to running containers. Runs commands in a container through `exec`, and opens connections from inside a
//! container's network namespace.

use std::path::PathBuf;

use bollard::exec::{StartExecOptions, StartExecResults};
use bollard::models::ExecConfig;
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt};

use super::hung::ExecGuard;
use super::{Backoff, Docker, unknown_container};
use crate::task_access::{TaskAccess, TaskNetwork};
use crate::{Containerizer, Error};

impl TaskAccess for Docker {
    fn run<'a>(
        &'a self,
        name: &'a str,
        line: &'a [String],
        environment: &'a [(String, String)],
    ) -> BoxFuture<'a, Result<i64, Error>> {
        self.exec(name, line, environment).boxed()
    }

    fn network<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TaskNetwork, Error>> {
        async move {
            let addresses = self.inspect(name).await?.addresses;
            let pid = self.process(name).await?;
            let namespace = pid.map(|pid| PathBuf::from(format!("/proc/{pid}/ns/net")));
            Ok(TaskNetwork { namespace, addresses })
        }
        .boxed()
    }
}

impl Docker {
    /// Waits until the command has ended; the caller must set a time limit. Dropping the future kills the command.
    async fn exec(
        &self,
        name: &str,
        line: &[String],
        environment: &[(String, String)],
    ) -> Result<i64, Error> {
        let operation = format!("run a command in container `{name}`");
        let limit = self.config.call_timeout;
        let environment = environment.iter().map(|(name, value)| format!("{name}={value}"));
        let config = ExecConfig {
            // The output itself is not needed, but the end of the stream shows that the command has ended.
            attach_stdout: Some(true),
            attach_stderr: Some(true),
            cmd: Some(line.to_vec()),
            env: Some(environment.collect()),
            ..ExecConfig::default()
        };
        let created = self
            .call(&operation, limit, async |client| client.create_exec(name, config).await)
            .await
            .map_err(unknown_container(name))?;
        // From now on the command may be running.
        let guard = ExecGuard::new(self, name, &created.id);
        let options = StartExecOptions::default();
        let started = self
            .call(&operation, limit, async |client| {
                client.start_exec(&created.id, Some(options)).await
            })
            .await?;
        if let StartExecResults::Attached { mut output, input: _input } = started {
            while let Some(Ok(_line)) = output.next().await {}
        }
        // Poll until the engine reports that the command has ended. The end of the output stream is not enough: the
        // command may still be running, or the engine may not have recorded the exit code yet.
        let mut backoff = Backoff::up_to(self.config.retry_pause);
        let ended = loop {
            let attempt_start = tokio::time::Instant::now();
            let found = self
                .call(&operation, limit, async |client| client.inspect_exec(&created.id).await)
                .await?;
            if found.running != Some(true) {
                break found;
            }
            backoff.next(attempt_start.elapsed()).await;
        };
        guard.disarm();
        ended.exit_code.ok_or_else(|| Error::Malformed {
            operation,
            message: "the command ended without an exit code".to_owned(),
        })
    }
}
