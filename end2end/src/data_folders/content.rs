//! Trees of files and the permissions of files in a data folder.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use wire::content::{Listing, PATH};

use crate::cluster::Cluster;
use crate::curl::get;
use crate::waiting::until;

/// Leaves a suspended app that mounts a folder and has a config file of mode 600.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let (site, file) = (folder.path().join("site"), folder.path().join("app.json"));
    fs::create_dir(&site)?;
    fs::write(site.join("picture"), [b"\x89PNG\0", name.as_bytes()].concat())?;
    std::os::unix::fs::symlink("picture", site.join("latest"))?;
    let app = json!({
        "id": format!("/content/{name}"), "cmd": "true", "instances": 0,
        "container": {"type": "MESOS", "volumes": [{"containerPath": "site", "file": "site", "mode": "RO"}]},
        "configFiles": {"key": "text"}, "filePermissions": {"key": {"mode": "600", "uid": 70, "gid": 70}},
    });
    fs::write(&file, app.to_string())?;
    cluster.manage(&["deploy", &file.to_string_lossy()]).await.map(drop)
}

/// The apps, and each tree with its list as the agent serves it.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let apps =
        get(&cluster.marathon("/ekiden/v1/definitions/content")).await?.json()?["apps"].take();
    let trees = until("the agent has reported its trees", super::TIMEOUT, async || {
        let listing = get(&cluster.marathon(PATH)).await?.expect(200)?;
        let mut trees = Vec::new();
        for item in serde_json::from_value::<Listing>(listing)?.items {
            let list = get(&cluster.marathon(&format!("{PATH}/{0}/blobs/{0}", item.digest))).await?;
            ensure!(list.status == 200 && item.hosts.len() == 1, "{item:?}: {}", list.body);
            // A restart may renew the times.
            let names = Vec::from_iter(item.names.iter().map(|it| [&it.group, &it.name]));
            trees.push(json!({"digest": item.digest, "names": names, "usedBy": item.used_by, "list": list.body}));
        }
        trees.sort_by_key(|it| it["digest"].to_string());
        Ok(trees)
    })
    .await?;
    Ok(json!({"apps": apps, "trees": trees}))
}
