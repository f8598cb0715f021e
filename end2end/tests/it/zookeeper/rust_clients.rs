//! Compatibility tests with the crates `zookeeper-client` and `tokio-zookeeper`.

use std::iter::once;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Result, anyhow};
use end2end::zookeeper::TIMEOUT;
use futures_util::StreamExt as _;
use zookeeper_client::{
    Acl, Acls, AddWatchMode, AuthId, Client, CreateMode, CreateOptions, EnsembleUpdate, LockPrefix,
    MultiWriteResult, Permission, WatchedEvent,
};

use super::transcript::{Transcript, compare};

const OPEN: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());

/// Adds an expression and its value to the transcript.
macro_rules! note {
    ($transcript:ident, $step:expr) => {{
        let value = $step;
        $transcript.note(&format!("{} => {value:?}", stringify!($step).replace('\n', " ")));
    }};
}

#[tokio::test]
async fn zookeeper_client_sees_no_difference() -> Result<()> {
    compare("zookeeper_client", async |address, seen| {
        let connector = || Client::connector().with_session_timeout(TIMEOUT);
        let client = connector().with_detached().connect(&address.to_string()).await?;
        note!(seen, client.session_timeout());
        nodes(&client, seen).await;
        transactions(&client, seen).await?;
        watches(&client, seen).await?;
        acls(&client, seen).await;

        let mut state = client.state_watcher();
        let session = client.into_session();
        note!(seen, state.changed().await);
        let resumed = connector().with_session(session).connect(&address.to_string()).await?;
        note!(seen, resumed.list_ephemerals("/").await.map(sorted));
        let other = connector().connect(&format!("{address}/n")).await?;
        let (_, watcher) = other.check_and_watch_stat("/Ephemeral").await?;
        drop(resumed);
        note!(seen, event(watcher.changed().await));
        let lock = other
            .lock(LockPrefix::new_curator("/Persistent", "lock-")?, b"", Acls::anyone_all())
            .await?;
        note!(seen, lock.set_data("/Persistent", b"locked", None).await);
        Ok(())
    })
    .await
}

async fn nodes(client: &Client, seen: &mut Transcript) {
    use CreateMode::{Container, Ephemeral, EphemeralSequential, Persistent, PersistentSequential};
    note!(seen, client.create("/n", b"hello", &OPEN).await);
    for mode in [Persistent, PersistentSequential, Ephemeral, EphemeralSequential, Container] {
        let options = mode.with_acls(Acls::anyone_all());
        note!(seen, client.create(&format!("/n/{mode:?}"), b"x", &options).await);
    }
    for mode in [Persistent, PersistentSequential] {
        let options = mode.with_acls(Acls::anyone_all()).with_ttl(Duration::from_secs(600));
        note!(seen, client.create("/n/ttl", b"x", &options).await);
    }
    for path in ["/n", "/none/child", "/n/Ephemeral/child"] {
        note!(seen, client.create(path, b"", &OPEN).await);
    }
    for path in ["/n", "/n/ttl", "/none"] {
        note!(seen, client.set_data(path, b"new", Some(0)).await);
        note!(seen, client.set_data(path, b"stale", Some(0)).await);
        note!(seen, client.sync(path).await);
        note!(seen, client.get_data(path).await);
        note!(seen, client.list_children(path).await.map(sorted));
        note!(seen, client.get_children(path).await.map(|(names, stat)| (sorted(names), stat)));
        note!(seen, client.count_descendants_number(path).await);
        note!(seen, client.delete(path, Some(0)).await);
        note!(seen, client.delete(path, Some(1)).await);
        note!(seen, client.check_stat(path).await);
    }
    note!(seen, client.get_config().await);
    let update = EnsembleUpdate::Incremental { joinings: once(""), leavings: once("1") };
    note!(seen, client.update_ensemble(update, None).await);
}

async fn transactions(client: &Client, seen: &mut Transcript) -> Result<()> {
    // Compare only the path of a created node. Apache ZooKeeper 3.8 omits the node's stat if the node was created by a
    // multi request.
    let describe = |result| match result {
        MultiWriteResult::Create { path, .. } => path,
        other => format!("{other:?}"),
    };
    for version in [7, 1] {
        let mut writer = client.new_multi_writer();
        writer.add_create("/m", b"", &OPEN)?;
        writer.add_create("/m/a", b"", &OPEN)?;
        writer.add_set_data("/m", b"x", Some(0))?;
        writer.add_check_version("/m", version)?;
        writer.add_delete("/m/a", None)?;
        note!(seen, writer.commit().await.map(|it| Vec::from_iter(it.into_iter().map(describe))));
        let mut reader = client.new_multi_reader();
        reader.add_get_data("/m")?;
        reader.add_get_data("/m/a")?;
        reader.add_get_children("/m")?;
        note!(seen, reader.commit().await);
    }
    Ok(())
}

async fn watches(client: &Client, seen: &mut Transcript) -> Result<()> {
    let (_, created) = client.check_and_watch_stat("/w").await?;
    client.create("/w", b"", &OPEN).await?;
    let (_, _, data) = client.get_and_watch_data("/w").await?;
    let (_, children) = client.list_and_watch_children("/w").await?;
    client.set_data("/w", b"x", None).await?;
    client.create("/w/a", b"", &OPEN).await?;
    let (_, _, deleted) = client.get_and_watch_children("/w/a").await?;
    client.delete("/w/a", None).await?;
    for watcher in [created, data, children, deleted] {
        note!(seen, event(watcher.changed().await));
    }
    for mode in [AddWatchMode::Persistent, AddWatchMode::PersistentRecursive] {
        let (path, child) = (format!("/w/{mode:?}"), format!("/w/{mode:?}/a"));
        let mut watcher = client.watch(&path, mode).await?;
        client.create(&path, b"", &OPEN).await?;
        client.create(&child, b"", &OPEN).await?;
        client.set_data(&path, b"y", None).await?;
        client.delete(&child, None).await?;
        for _ in 0..4 {
            note!(seen, event(watcher.changed().await));
        }
    }
    Ok(())
}

async fn acls(client: &Client, seen: &mut Transcript) {
    let own = CreateMode::Persistent.with_acls(Acls::creator_all());
    note!(seen, client.list_auth_users().await);
    note!(seen, client.create("/acl", b"", &own).await);
    note!(seen, client.auth("digest", b"ann:secret").await);
    note!(seen, client.create("/acl", b"", &own).await);
    note!(seen, client.get_acl("/acl").await);
    let far = [Acl::new(Permission::ALL, AuthId::new("ip", "192.0.2.0/24"))];
    note!(seen, client.set_acl("/acl", &far, Some(1)).await);
    note!(seen, client.set_acl("/acl", &far, Some(0)).await);
    note!(seen, client.get_data("/acl").await);
    note!(seen, client.auth("digest", b"super:admin").await);
    note!(seen, client.get_data("/acl").await);
}

#[tokio::test]
async fn tokio_zookeeper_sees_no_difference() -> Result<()> {
    compare("tokio_zookeeper", tokio_zookeeper_conversation).await
}

async fn tokio_zookeeper_conversation(address: SocketAddr, seen: &mut Transcript) -> Result<()> {
    use tokio_zookeeper::CreateMode::{
        Container, Ephemeral, EphemeralSequential, Persistent, PersistentSequential,
    };
    use tokio_zookeeper::{Acl, ZooKeeperBuilder};

    let mut builder = ZooKeeperBuilder::default();
    builder.set_timeout(TIMEOUT);
    let (client, mut events) = builder.connect(&address).await.map_err(|it| anyhow!("{it}"))?;
    let (data, open) = (&b"x"[..], Acl::open_unsafe());
    note!(seen, client.watch().exists("/n").await);
    note!(seen, client.create("/n", data, open, Persistent).await);
    note!(seen, client.watch().get_children("/n").await);
    note!(seen, client.watch().get_data("/n").await);
    for mode in [Persistent, PersistentSequential, Ephemeral, EphemeralSequential, Container] {
        note!(seen, client.create(&format!("/n/{mode:?}"), data, open, mode).await);
    }
    for path in ["/n", "/none/child", "/n/Ephemeral/child"] {
        note!(seen, client.create(path, data, open, Persistent).await);
    }
    note!(seen, client.create("/own", data, Acl::creator_all(), Persistent).await);
    note!(seen, client.watch().get_children("/n/Ephemeral").await);
    for path in ["/n/Ephemeral", "/n", "/none"] {
        note!(seen, client.set_data(path, Some(0), data).await);
        note!(seen, client.set_data(path, Some(0), data).await);
        note!(seen, client.get_data(path).await);
        note!(seen, client.get_children(path).await.map(|names| names.map(sorted)));
        note!(seen, client.set_acl(path, Acl::read_unsafe(), Some(1)).await);
        note!(seen, client.set_acl(path, Acl::read_unsafe(), Some(0)).await);
        note!(seen, client.get_acl(path).await);
        note!(seen, client.set_data(path, None, data).await);
        note!(seen, client.delete(path, Some(0)).await);
        note!(seen, client.delete(path, Some(1)).await);
        note!(seen, client.exists(path).await);
    }
    for version in [7, 1] {
        let multi = client.multi().create("/m", data, open, Persistent).set_data("/m", None, data);
        note!(seen, multi.check("/m", version).delete("/m", None).run().await);
    }
    for _ in 0..4 {
        note!(seen, events.next().await);
    }
    Ok(())
}

fn sorted(mut names: Vec<String>) -> Vec<String> {
    names.sort();
    names
}

/// Formats a watch event without its zxid, which Apache ZooKeeper sends only since 3.9.
fn event(event: WatchedEvent) -> String {
    format!("{:?} {:?} {}", event.event_type, event.session_state, event.path)
}
