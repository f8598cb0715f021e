//! `ekiden exec`: a session in a task, through a master. Its bytes pass unchanged in both directions.

mod input;

use std::io::{IsTerminal as _, Write as _, stderr, stdin};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use console_data::{InstanceRow, escape};
use http::Method;
use http_body_util::BodyExt as _;
use net::client::Body;
use proto::recordio::Decoder;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use uuid::Uuid;
use wording::format::{container_of, task_tag};

use self::input::RawMode;
use super::{Api, Interrupted};
use crate::client::request;
use crate::cluster::variable;
use crate::flags::ExecFlags;
use crate::output::{CutOff, print_bytes};

/// The output has a heartbeat every 30 s.
const SILENCE: Duration = Duration::from_secs(75);
const MAX_RECORD: usize = 16 << 20;
const BROKEN: &str = "the session has broken off, which ends the command; its instance or its master may have stopped";

pub(crate) async fn run(api: &Api, flags: &ExecFlags) -> Result<ExitCode> {
    let is_raw = flags.tty && flags.interactive;
    ensure!(
        !is_raw || stdin().is_terminal(),
        "-it needs a terminal, but standard input is none; leave out -t"
    );
    let instances = api.detail(&flags.of.id).await?.instances;
    let InstanceRow { task, agent, .. } = choose(&instances, flags)?;
    let masters = api.cluster.masters();
    let known: Value =
        masters.read(Method::GET, &format!("/tasks?task_id={}", escape(task)), Vec::new()).await?;
    let mut statuses = known["tasks"][0]["statuses"].as_array().into_iter().flatten().rev();
    let parent = statuses.find_map(|it| it.pointer("/container_status/container_id"));
    let parent = parent.with_context(|| {
        format!("the master does not know the container of {task} yet; try again")
    })?;
    let session = json!({"value": Uuid::new_v4(), "parent": parent});
    let path = format!("/ekiden/v1/agents/{}/api/v1", escape(agent));
    let launch = request(Method::POST, &path, serde_json::to_vec(&launch(&session, flags))?)?;
    let output = masters.stream(launch, SILENCE).await?;
    let raw_mode = is_raw.then(RawMode::enter).transpose()?;
    let input = async {
        let sent = Box::pin(input::attach(&masters, &path, &session, flags)).await;
        // A program that has ended refuses input too, and then the rest of its output is on the way.
        sleep(SILENCE).await;
        sent
    };
    tokio::select! {
        biased;
        // Dying of the signal would leave the terminal raw.
        Ok(signal) = host::shutdown::requested(false), if is_raw => bail!(Interrupted(format!("{signal} has ended the session."))),
        shown = show(output) => shown.map_err(CutOff::of)?,
        Err(error) = input => return Err(error.context("cannot pass the input on")),
    }
    drop(raw_mode);
    let wait = json!({"type": "WAIT_CONTAINER", "wait_container": {"container_id": session}});
    let end: Value = masters.read(Method::POST, &path, serde_json::to_vec(&wait)?).await?;
    let [signal, code, ..] =
        end["wait_container"]["exit_status"].as_u64().context(BROKEN)?.to_le_bytes();
    Ok(ExitCode::from(if signal == 0 { code } else { 128 | signal }))
}

fn choose<'a>(all: &'a [InstanceRow], flags: &ExecFlags) -> Result<&'a InstanceRow> {
    let id = &flags.of.id;
    let running = || all.iter().filter(|it| it.state == "TASK_RUNNING");
    ensure!(
        running().next().is_some(),
        "{id} has no running instance; `ekiden app status {id}` says why"
    );
    let fitting = running().filter(|it| {
        flags.instance.as_ref().is_none_or(|name| task_tag(&it.task).starts_with(name))
            && flags.container.as_deref().is_none_or(|name| container_of(&it.task) == Some(name))
    });
    fitting.min_by_key(|it| it.draining || it.condition != "Running").with_context(|| {
        let names: Vec<_> = running().take(10).map(|it| task_tag(&it.task)).collect();
        format!("{id} runs no such instance or container; it has {}", names.join(", "))
    })
}

fn launch(session: &Value, ExecFlags { command, tty, .. }: &ExecFlags) -> Value {
    let mut launch = json!({"container_id": session, "command": {"shell": false, "value": command[0], "arguments": command}});
    if *tty {
        launch["container"] = json!({"type": "MESOS", "tty_info": input::tty_info()});
        // Few images know the name of the user's own terminal.
        if variable("TERM").is_some_and(|it| it.contains("256color")) {
            launch["command"]["environment"] =
                json!({"variables": [{"name": "TERM", "value": "xterm-256color"}]});
        }
    }
    json!({"type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": launch})
}

async fn show(mut output: Body) -> Result<()> {
    let mut decoder = Decoder::new(MAX_RECORD);
    while let Some(frame) = timeout(SILENCE, output.frame()).await.ok().context(BROKEN)? {
        decoder.feed(&frame.ok().context(BROKEN)?.into_data().unwrap_or_default());
        while let Some(record) = decoder.next_frame()? {
            let record: Value = serde_json::from_slice(&record)?;
            let bytes =
                BASE64_STANDARD.decode(record["data"]["data"].as_str().unwrap_or_default())?;
            if record["data"]["type"] == "STDERR" {
                let _ = stderr().write_all(&bytes);
            } else {
                print_bytes(&bytes)?;
            }
        }
    }
    Ok(())
}
