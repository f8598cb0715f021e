//! Gives orders to `pymesos_scheduler.py`, and keeps the events that it reports.

use std::{collections::BTreeMap, process::Stdio, time::Duration};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines},
    process::{Child, ChildStdin, ChildStdout, Command},
};

use crate::foreign_clients::Client;

/// Longer than the longest pause that pymesos makes before it connects again, which is 15 s.
const TIMEOUT: Duration = Duration::from_secs(40);

/// A running scheduler. It is killed on drop, and writes its errors to those of the test.
pub(super) struct Scheduler {
    _process: Child,
    orders: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    events: Vec<Value>,
}

impl Scheduler {
    /// `master` is `host:port`.
    pub(super) async fn start(master: &str) -> Result<Self> {
        let client = Client::install("pymesos", "pymesos_scheduler.py").await?;
        let mut command = Command::new(client.python);
        command.arg(client.script).arg(master).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.kill_on_drop(true).spawn()?;
        let orders = process.stdin.take().context("no standard input")?;
        let output = BufReader::new(process.stdout.take().context("no standard output")?).lines();
        Ok(Self { _process: process, orders, output, events: Vec::new() })
    }

    pub(super) async fn order(&mut self, order: Value) -> Result<()> {
        Ok(self.orders.write_all(format!("{order}\n").as_bytes()).await?)
    }

    /// Returns the first event, past or future, that has all members of `wanted`.
    pub(super) async fn event(&mut self, wanted: Value) -> Result<Value> {
        let members = wanted.as_object().context("not an object")?;
        let is_wanted = |event: &&Value| members.iter().all(|(key, value)| event[key] == *value);
        loop {
            if let Some(event) = self.events.iter().find(is_wanted) {
                return Ok(event.clone());
            }
            let line = tokio::time::timeout(TIMEOUT, self.output.next_line()).await;
            let line = line.unwrap_or(Ok(None))?;
            let line = line.with_context(|| format!("no {wanted} in {:#}", json!(self.events)))?;
            self.events.push(serde_json::from_str(&line)?);
        }
    }

    /// Waits for an update, and returns it.
    pub(super) async fn update(&mut self, task: &str, state: &str) -> Result<Value> {
        self.event(json!({"event": "update", "task": task, "state": state})).await
    }

    /// The events of one kind so far.
    pub(super) fn all(&self, kind: &str) -> Vec<&Value> {
        self.events.iter().filter(|event| event["event"] == kind).collect()
    }

    /// The states of each task so far. An update that was delivered again, with the same uuid, counts once.
    pub(super) fn histories(&self) -> Value {
        let mut histories: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
        let mut seen = Vec::new();
        for update in self.all("update") {
            let uuid = &update["status"]["uuid"];
            if uuid.is_null() || !seen.contains(&uuid) {
                seen.push(uuid);
                let task = update["task"].as_str().unwrap_or_default();
                histories.entry(task).or_default().push(&update["state"]);
            }
        }
        json!(histories)
    }
}
