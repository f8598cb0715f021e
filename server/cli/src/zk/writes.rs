//! `set`, `create` and `delete`. A write is never retried after a lost connection, because it may already have been
//! applied.

use anyhow::{Result, bail, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use zookeeper_client::{Acl, Acls, Client, CreateMode, Error};

use super::failure::failure;
use super::reads::Descendants;
use super::{IN_FLIGHT, stdio};
use crate::flags::ZkCreate;

pub(super) async fn set(
    client: &Client,
    path: &str,
    data: &[u8],
    version: Option<i32>,
) -> Result<()> {
    client.set_data(path, data, version).await.map_err(|error| failure("set", path, &error))?;
    Ok(())
}

pub(super) async fn create(
    client: &Client,
    node: &ZkCreate,
    data: &[u8],
    acl: &[Acl],
) -> Result<()> {
    let bare = node.path.strip_suffix('/').filter(|path| !node.sequential && !path.is_empty());
    let path = bare.unwrap_or(&node.path);
    let mode = match (node.container, node.sequential) {
        (true, _) => CreateMode::Container,
        (false, true) => CreateMode::PersistentSequential,
        (false, false) => CreateMode::Persistent,
    };
    let mut options = mode.with_acls(Acls::new(acl));
    if let Some(ttl) = node.ttl {
        ensure!(ttl.0.as_millis() > 0, "--ttl must be at least 1ms, but is {ttl}");
        options = options.with_ttl(ttl.0);
    }
    if node.parents {
        create_parents(client, path).await?;
    }
    match client.create(path, data, &options).await {
        Ok((_, number)) if node.sequential => stdio::print(format!("{path}{number}\n")).await,
        Ok(_) => stdio::print(format!("{path}\n")).await,
        Err(Error::NoNode) => {
            bail!("could not create {path}: its parent does not exist; add --parents")
        }
        Err(error) => Err(failure("create", path, &error)),
    }
}

/// Creates the missing ancestors of `path`. They are empty and open to everybody.
pub(super) async fn create_parents(client: &Client, path: &str) -> Result<()> {
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    for parent in path.match_indices('/').skip(1).map(|(at, _)| &path[..at]) {
        match client.create(parent, &[], &options).await {
            Ok(_) | Err(Error::NodeExists) => {}
            // Servers check permissions before they check whether a node exists, so creating a parent that already
            // exists can fail with `NoAuth`. Ignore that error unless the parent is known to be missing.
            Err(Error::NoAuth) if client.check_stat(parent).await != Ok(None) => {}
            Err(error) => return Err(failure("create", parent, &error)),
        }
    }
    Ok(())
}

pub(super) async fn delete(client: &Client, path: &str, version: Option<i32>) -> Result<()> {
    match client.delete(path, version).await {
        Err(Error::NotEmpty) => bail!("could not delete {path}: it has children; add --recursive"),
        result => result.map_err(|error| failure("delete", path, &error)),
    }
}

pub(super) async fn delete_tree(client: &Client, root: &str) -> Result<()> {
    // Reject these paths up front. The server would reject them too, but only after all their descendants had been
    // deleted.
    ensure!(!matches!(root, "/" | "/zookeeper"), "{root} cannot be deleted; name a node below it");
    let mut found = Descendants::of(client, root).await?;
    // The only way to learn that an unreadable node has no children is to delete it.
    while let Some(path) = found.denied.last()
        && client.delete(path, None).await.is_ok()
    {
        found.denied.pop();
    }
    found.ensure_complete()?;
    let delete = async |path: String| match client.delete(&path, None).await {
        Ok(()) | Err(Error::NoNode) => Ok(()),
        Err(Error::NotEmpty) => bail!(
            "could not delete {path}: another client is adding children; stop that client and try again"
        ),
        Err(error) => Err(failure("delete", &path, &error)),
    };
    for level in found.levels.into_iter().rev() {
        stream::iter(level).map(&delete).buffered(IN_FLIGHT).try_collect::<()>().await?;
    }
    delete(root.to_owned()).await
}
