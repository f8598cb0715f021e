//! `watch`: sets a persistent watch and prints one line per change.
//!
//! Every reconnect opens a new session, because `zookeeper-client` 0.11 does not restore persistent watches when it
//! resumes a session. Events that occur while the client is disconnected are lost. Resuming the session would not
//! prevent that, because servers never replay events for persistent watches.

use std::time::Duration;

use anyhow::Result;
use zookeeper_client::{AddWatchMode, Client, Error, EventType, PersistentWatcher};

use super::failure::failure;
use super::stdio;
use crate::flags::Format;
use crate::output::json_line;

/// Pause before each attempt to reconnect.
const PAUSE: Duration = Duration::from_millis(250);

pub(super) async fn run(
    mut open: impl AsyncFnMut() -> Result<Client>,
    path: &str,
    recursive: bool,
    format: Format,
) -> Result<()> {
    let mode = if recursive { AddWatchMode::PersistentRecursive } else { AddWatchMode::Persistent };
    let mut subscribe = async || {
        let client = open().await?;
        let watcher = client.watch(path, mode).await;
        let watcher = watcher.map_err(|error| failure("watch", path, &error))?;
        // Warn if the node is unreadable. A ZooKeeper server accepts a watch on such a node, but recent server versions
        // do not deliver the watch's events.
        if client.get_data(path).await == Err(Error::NoAuth) {
            stdio::note(&format!(
                "warning: {path} is not readable, so some changes may be missed; use --digest"
            ));
        }
        stdio::note(&format!("watching {path}"));
        anyhow::Ok((client, watcher))
    };
    let (mut client, mut watcher) = subscribe().await?;
    loop {
        print_changes(watcher, format).await?;
        drop(client);
        stdio::note("the connection was lost; changes are not shown until it is restored");
        (client, watcher) = loop {
            tokio::time::sleep(PAUSE).await;
            if let Ok(subscription) = subscribe().await {
                break subscription;
            }
        };
        print("reconnected", path, format).await?;
    }
}

/// Prints changes until the connection is lost.
async fn print_changes(mut watcher: PersistentWatcher, format: Format) -> Result<()> {
    loop {
        let event = watcher.changed().await;
        let word = match event.event_type {
            EventType::NodeCreated => "created",
            EventType::NodeDeleted => "deleted",
            EventType::NodeDataChanged => "changed",
            EventType::NodeChildrenChanged => "children",
            EventType::Session => return Ok(()),
        };
        print(word, &event.path, format).await?;
    }
}

async fn print(event: &str, path: &str, format: Format) -> Result<()> {
    let json = serde_json::json!({"event": event, "path": path});
    stdio::print(if format.json { json_line(&json)? } else { format!("{event} {path}\n") }).await
}
