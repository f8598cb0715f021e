//! `watch`: one line for each change, from a persistent watch.
//!
//! Every connection gets a new session, because `zookeeper-client` 0.11 does not restore persistent watches when it
//! resumes one. Nothing is lost that way: servers do not replay the events of such watches.

use std::time::Duration;

use anyhow::Result;
use zookeeper_client::{AddWatchMode, Client, Error, EventType, PersistentWatcher};

use super::failure::failure;
use super::stdio;

/// Pause before each attempt to reconnect.
const PAUSE: Duration = Duration::from_millis(250);

pub(super) async fn run(
    mut open: impl AsyncFnMut() -> Result<Client>,
    path: &str,
    recursive: bool,
) -> Result<()> {
    let mode = if recursive { AddWatchMode::PersistentRecursive } else { AddWatchMode::Persistent };
    let mut subscribe = async || {
        let client = open().await?;
        let watcher = client.watch(path, mode).await;
        let watcher = watcher.map_err(|error| failure("watch", path, &error))?;
        // Servers accept the watch, but recent ones then withhold its events.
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
        print_changes(watcher).await?;
        drop(client);
        stdio::note("the connection was lost; changes are not shown until it is back");
        (client, watcher) = loop {
            tokio::time::sleep(PAUSE).await;
            if let Ok(subscription) = subscribe().await {
                break subscription;
            }
        };
        stdio::print(format!("reconnected {path}\n")).await?;
    }
}

/// Returns when the connection is lost.
async fn print_changes(mut watcher: PersistentWatcher) -> Result<()> {
    loop {
        let event = watcher.changed().await;
        let word = match event.event_type {
            EventType::NodeCreated => "created",
            EventType::NodeDeleted => "deleted",
            EventType::NodeDataChanged => "changed",
            EventType::NodeChildrenChanged => "children",
            EventType::Session => return Ok(()),
        };
        stdio::print(format!("{word} {}\n", event.path)).await?;
    }
}
