//! `ekiden exec`: a program in a running instance.

use std::process::ExitCode;

use anyhow::Result;
use serde_json::{Value, json};
use wire::sessions::parameter::WORKDIR;

use super::Api;
use super::session::console::Console;
use super::session::{Container, running_tasks, with_parameter};
use crate::flags::ExecFlags;

pub(crate) async fn run(api: &Api, flags: &ExecFlags) -> Result<ExitCode> {
    // A mistake in the flags needs no cluster.
    Console::of(&flags.program, false)?;
    let tasks = running_tasks(api, &flags.of.id, &flags.choice).await?;
    let container = Container::of(api, &tasks[0]).await?;
    // Only compose services have numbers. Their instructions restore a dump with `exec db psql < dump.sql`.
    let console = Console::of(&flags.program, container.number.is_some())?;
    let (session, output) = container.open(launch(console, flags)).await?;
    console.connect(&session, output).await.map(ExitCode::from)
}

fn launch(console: Console, ExecFlags { command, program, .. }: &ExecFlags) -> Value {
    let variables = console.variables(program).into_iter();
    let variables = Vec::from_iter(variables.map(|(name, it)| json!({"name": name, "value": it})));
    let mut command = json!({"shell": false, "value": command[0], "arguments": command, "environment": {"variables": variables}});
    if let Some(user) = &program.user {
        command["user"] = json!(user);
    }
    let container = program.workdir.as_ref().map(|it| with_parameter(WORKDIR, it));
    json!({"command": command, "container": console.describe(container.unwrap_or_else(|| json!({"type": "MESOS"})))})
}
