//! Creates and reads back the client-created znodes in a data folder fixture.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use zookeeper_client::{Acls, Client, CreateMode};

use crate::cluster::Cluster;

const ROOT: &str = "/kept";
const THIRTY_YEARS: Duration = Duration::from_secs(30 * 365 * 24 * 60 * 60);

async fn connect(cluster: &Cluster) -> Result<Client> {
    let connector = Client::connector().with_auth("digest", b"owner:test");
    Ok(Box::pin(connector.connect(&format!("{}:2181", cluster.network().address(1)))).await?)
}

/// Creates nodes of every kind, with every kind of write. The returned session owns an ephemeral node.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<Client> {
    let (client, open) =
        (connect(cluster).await?, |mode: CreateMode| mode.with_acls(Acls::anyone_all()));
    let path = |kind| format!("{ROOT}/{name}-{kind}");
    client.mkdir(ROOT, &open(CreateMode::Persistent)).await?;
    client.create(&format!("/{name}"), b"", &open(CreateMode::Ephemeral)).await?;
    client.create(&path(""), b"numbered", &open(CreateMode::PersistentSequential)).await?;
    client.create(&path("container"), b"", &open(CreateMode::Container)).await?;
    client.create(&path("ttl"), b"", &open(CreateMode::Persistent).with_ttl(THIRTY_YEARS)).await?;
    let mut multi = client.new_multi_writer();
    for kind in ["private", "deleted"] {
        multi.add_create(&path(kind), b"old", &open(CreateMode::Persistent))?;
    }
    multi.add_set_data(&path("private"), b"new", Some(0))?;
    multi.add_check_version(&path("private"), 1)?;
    multi.add_delete(&path("deleted"), None)?;
    multi.commit().await?;
    client.set_acl(&path("private"), &Acls::creator_all(), None).await?;
    Ok(client)
}

/// Describes the persistent test znodes as JSON. Returns null if the cluster's data folder contains none.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let (client, mut nodes) = (connect(cluster).await?, Value::Null);
    if client.check_stat(ROOT).await?.is_none() {
        return Ok(nodes);
    }
    for name in client.list_children(ROOT).await? {
        let path = format!("{ROOT}/{name}");
        let ((data, stat), (acl, _)) =
            (client.get_data(&path).await?, client.get_acl(&path).await?);
        nodes[name] = json!({
            "data": String::from_utf8(data)?,
            "acl": acl.iter().map(|entry| format!("{}:{}", entry.scheme(), entry.id())).collect::<Vec<_>>(),
            "versions": [stat.version, stat.aversion],
            "zxids": [stat.czxid, stat.mzxid],
            "times": [stat.ctime, stat.mtime],
        });
    }
    Ok(nodes)
}
