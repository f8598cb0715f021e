//! What the mounts of a project show each other, and what becomes of their data when they get other names.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::{docker, make_image_with_volume};
use end2end::curl::{get, send};
use end2end::waiting::until;
use serde_json::{Value, json};

fn service(volumes: &[&str]) -> Value {
    json!({"image": "docker.io/busybox", "command": ["sh", "-c", "trap exit TERM; sleep 1000 & wait"], "volumes": volumes, "network_mode": "none"})
}

struct Desk<'a> {
    cluster: &'a Cluster,
    folder: &'a Path,
}

impl Desk<'_> {
    async fn deploy(&self, project: &Value, flags: &[&str]) -> Result<String> {
        let file = self.folder.join("compose.yaml");
        fs::write(&file, project.to_string())?;
        self.cluster.manage(&[&["deploy", &*file.to_string_lossy()], flags].concat()).await
    }

    async fn refusal(&self, project: &Value) -> Result<String> {
        let outcome = self.deploy(project, &[]).await;
        outcome
            .err()
            .map(|error| error.to_string())
            .ok_or_else(|| anyhow::anyhow!("{project} is deployed"))
    }

    async fn run(&self, app: &str, line: &str) -> Result<String> {
        Ok(self.cluster.manage(&["exec", app, "--", "sh", "-ec", line]).await?.trim().to_owned())
    }
}

#[tokio::test]
async fn nested_paths_show_the_same_files_and_a_rename_needs_a_choice() -> Result<()> {
    let (mut cluster, folder) = (Cluster::prepare(2, &[])?, tempfile::tempdir()?);
    // As 0.32.0 has left the folder of a replica.
    let slot = cluster.data().join("agent-2/volumes/copies/earlier_db/1");
    fs::create_dir_all(slot.join("data/data"))?;
    fs::write(slot.join("data/data/row"), "kept")?;
    fs::write(slot.join("#number"), "1")?;
    cluster.set("MESOS_DOCKER_REMOVE_DELAY", "1secs");
    cluster.run().await?;
    let desk = Desk { cluster: &cluster, folder: folder.path() };
    let shop = |name: &str, data: &str| {
        let services = json!({
            "web": service(&[&format!("./all/{data}:/data")]),
            "inner": service(&[&format!("./all/{data}/uploads:/srv:ro")]),
            "outer": service(&["./all:/all:ro"]),
        });
        json!({"name": name, "services": services, "x-ekiden": {"keep": [format!("./all/{data}")]}})
    };
    desk.deploy(&shop("shop", "data"), &[]).await?;
    desk.run("shop/web", "echo order > /data/uploads/a").await?;
    ensure!(desk.run("shop/inner", "cat /srv/a").await? == "order");
    ensure!(desk.run("shop/outer", "cat /all/data/uploads/a").await? == "order");

    cluster.manage(&["down", "shop"]).await?;
    let refusal = desk.refusal(&shop("prod", "data")).await?;
    ensure!(
        refusal.contains("/shop/folder.all.data") && refusal.contains("--keep-data"),
        "{refusal}"
    );
    desk.deploy(&shop("prod", "data"), &["--keep-data"]).await?;
    ensure!(desk.run("prod/inner", "cat /srv/a").await? == "order");

    let refusal = desk.refusal(&shop("prod", "files")).await?;
    ensure!(refusal.contains("/prod/web would start empty at /data"), "{refusal}");
    desk.deploy(&shop("prod", "files"), &["--keep-data"]).await?;
    ensure!(desk.run("prod/outer", "cat /all/files/uploads/a").await? == "order");
    cluster.manage(&["app", "rollback", "/prod"]).await?;
    ensure!(desk.run("prod/outer", "cat /all/data/uploads/a").await? == "order");
    Box::pin(a_rollback_to_older_data_needs_a_choice(&desk)).await?;

    let unknown = json!({"name": "db", "services": {"db": service(&["gone:/data"])}, "volumes": {"gone": {"external": true}}});
    let refusal = desk.refusal(&unknown).await?;
    ensure!(refusal.contains("ekiden volume import /db/name.gone --docker gone"), "{refusal}");
    replicas_keep_their_own_folders(&desk).await?;
    a_folder_of_an_earlier_release_is_a_volume(&desk).await?;
    Box::pin(a_path_of_a_machine_is_a_volume(&desk)).await?;
    Box::pin(the_volume_of_a_plain_apps_image_lasts(&desk)).await?;
    a_drain_finds_a_write_that_was_not_reported(&desk).await?;
    cluster.stop().await
}

async fn a_rollback_to_older_data_needs_a_choice(desk: &Desk<'_>) -> Result<()> {
    for (volume, flags) in [("older", &[][..]), ("newer", &["--start-empty"])] {
        let db = service(&[&format!("{volume}:/rows")]);
        desk.deploy(
            &json!({"name": "till", "services": {"db": db}, "volumes": {volume: {}}}),
            flags,
        )
        .await?;
        desk.run("till/db", &format!("echo {volume} >> /rows/all")).await?;
    }
    let refusal = format!("{:?}", desk.cluster.manage(&["app", "rollback", "/till"]).await.err());
    ensure!(refusal.contains("/till/newer") && refusal.contains("--start-empty"), "{refusal}");
    ensure!(desk.run("till/db", "cat /rows/all").await? == "newer");
    desk.cluster.manage(&["app", "rollback", "/till", "--start-empty"]).await?;
    ensure!(desk.run("till/db", "cat /rows/all").await? == "older");
    desk.cluster.manage(&["down", "till", "--volumes", "--yes"]).await.map(drop)
}

async fn replicas_keep_their_own_folders(desk: &Desk<'_>) -> Result<()> {
    let queue = |name: &str| {
        let mut service = service(&["./spool:/spool"]);
        let line = "[ -e /spool/id ] || cat /proc/sys/kernel/random/uuid > /spool/id; echo has $(cat /spool/id /spool/page)";
        service["command"][2] =
            format!("trap exit TERM; {}; sleep 1000 & wait", line.replace('$', "$$")).into();
        service["scale"] = 2.into();
        json!({"name": "queue", "services": {name: service}})
    };
    let ids = async |app: &str, page: &str| {
        until("both replicas have said what they have", Duration::from_secs(60), async || {
            let printed = desk.cluster.manage(&["logs", app]).await?;
            let ids = printed.lines().filter_map(|it| it.strip_suffix(page)?.split_once("has "));
            let ids = BTreeSet::from_iter(ids.map(|(_, id)| id.to_owned()));
            ensure!(ids.len() == 2, "{printed}");
            Ok(ids)
        })
        .await
    };
    fs::create_dir(desk.folder.join("spool"))?;
    fs::write(desk.folder.join("spool/page"), "one")?;
    desk.deploy(&queue("old"), &[]).await?;
    let first = ids("queue/old", "one").await?;
    let listed = desk.cluster.manage(&["volume", "list", "/queue"]).await?;
    ensure!(listed.contains("old.2~folder.spool"), "{listed}");

    fs::write(desk.folder.join("spool/page"), "two")?;
    let refusal = desk.refusal(&queue("old")).await?;
    ensure!(refusal.contains("--sync"), "{refusal}");
    desk.deploy(&queue("new"), &["--keep-data", "--force", "--sync", "./spool"]).await?;
    ensure!(ids("queue/new", "two").await? == first);
    desk.cluster.manage(&["down", "queue"]).await.map(drop)
}

async fn a_folder_of_an_earlier_release_is_a_volume(desk: &Desk<'_>) -> Result<()> {
    let volume = json!({"containerPath": "/data", "hostPath": "copy:data", "mode": "RW"});
    let container = json!({"docker": {"image": "docker.io/busybox"}, "volumes": [volume]});
    desk.deploy(&json!({"id": "/earlier/db", "cmd": "trap exit TERM; sleep 1000 & wait", "cpus": 0.1, "container": container}), &[]).await?;
    ensure!(desk.run("earlier/db", "cat /data/row").await? == "kept");
    desk.cluster.manage(&["app", "destroy", "--yes", "/earlier"]).await.map(drop)
}

/// Both agents are on this machine, so the other has files at the path too.
async fn a_path_of_a_machine_is_a_volume(desk: &Desk<'_>) -> Result<()> {
    let (cluster, path) = (desk.cluster, desk.folder.join("srv/bank"));
    let mount = format!("{}:/data", path.display());
    desk.deploy(&json!({"name": "bank", "services": {"db": service(&[&mount])}}), &[]).await?;
    desk.run("bank/db", "echo one > /data/row; chown 70 /data").await?;
    let host_of = async || anyhow::Ok(cluster.app("bank/db").await?["tasks"][0]["host"].take());
    let home = host_of().await?;
    let listed = cluster.manage(&["volume", "list", "/bank"]).await?;
    ensure!(listed.contains(&format!(":{}", path.display())), "{listed}");

    cluster.manage(&["volume", "snapshot", "/bank/db"]).await?;
    desk.run("bank/db", "echo two > /data/row").await?;
    for command in
        [&["volume", "move", "/bank/db"][..], &["volume", "restore", "/bank/db", "--yes"]]
    {
        let refusal = format!("{:?}", cluster.manage(command).await.err());
        ensure!(refusal.contains("move them away first"), "{refusal}");
    }
    ensure!(desk.run("bank/db", "cat /data/row; ls -A /data").await? == "two\nrow");

    fs::rename(&path, path.with_extension("bad"))?;
    let other = cluster.agent_host(if home == cluster.agent_host(1) { 2 } else { 1 });
    cluster.manage(&["volume", "restore", "/bank/db", "--host", &other, "--yes"]).await?;
    until("the service runs on the snapshot", Duration::from_secs(60), async || {
        let found = desk.run("bank/db", "cat /data/row; stat -c %u /data").await?;
        ensure!(found == "one\n70" && host_of().await? == other, "{found}");
        Ok(())
    })
    .await?;
    cluster.manage(&["down", "bank", "--volumes", "--yes"]).await?;
    ensure!(fs::read_to_string(path.join("row"))? == "one\n");
    Ok(())
}

async fn the_volume_of_a_plain_apps_image_lasts(desk: &Desk<'_>) -> Result<()> {
    let (cluster, image) = (desk.cluster, "ekiden-test-plain-volume");
    make_image_with_volume(image).await?;
    let app = |id: &str| json!({"id": id, "cmd": "trap exit TERM; sleep 1000 & wait", "cpus": 0.1, "container": {"docker": {"image": image}}});
    let keepers =
        async || docker(&["ps", "--all", "--quiet", "--filter=name=kept-plain_old"]).await;
    // They outlast their cluster, and so an earlier run of this test.
    let earlier = keepers().await?;
    for (id, query) in [("/plain/old", ""), ("/plain/form", "?imageVolumes=true")] {
        send("POST", &cluster.marathon(&format!("/v2/apps{query}")), &app(id))
            .await?
            .expect(201)?;
        cluster.settled(&id[1..], 1).await?;
        desk.run(id, "echo first > /data/row").await?;
        cluster.manage(&["app", "restart", id]).await?;
    }
    ensure!(desk.run("plain/form", "cat /data/row").await? == "first");
    ensure!(desk.run("plain/old", "ls /data; echo second > /data/row").await?.is_empty());
    let keeper = until("the first row is kept", Duration::from_secs(60), async || {
        let all = keepers().await?;
        let found = Vec::from_iter(all.lines().filter(|it| !earlier.contains(it)));
        ensure!(found.len() == 1, "{found:?}");
        Ok(found[0].to_owned())
    });
    let copy = desk.folder.join("kept");
    docker(&["cp", &format!("{}:/data/row", keeper.await?), &copy.to_string_lossy()]).await?;
    ensure!(fs::read_to_string(copy)? == "first\n");

    desk.deploy(&app("/plain/old"), &[]).await?;
    cluster.manage(&["app", "restart", "/plain/old"]).await?;
    ensure!(desk.run("plain/old", "cat /data/row").await? == "second");
    cluster.manage(&["app", "destroy", "--yes", "/plain"]).await.map(drop)
}

async fn a_drain_finds_a_write_that_was_not_reported(desk: &Desk<'_>) -> Result<()> {
    let cluster = desk.cluster;
    desk.deploy(&json!({"name": "blog", "services": {"web": service(&["./uploads:/up"])}}), &[])
        .await?;
    let host = cluster.app("blog/web").await?["tasks"][0]["host"].take();
    let is_written = async |wanted: bool| {
        let ties =
            get(&cluster.marathon("/ekiden/v1/content?group=/blog")).await?.expect(200)?["ties"]
                .take();
        ensure!(ties[0].is_object() == wanted, "{ties}");
        Ok(())
    };
    let timeout = Duration::from_secs(60);
    until("the folder counts as unwritten", timeout, async || is_written(false).await).await?;
    desk.run("blog/web", "echo post > /up/a").await?;
    cluster.manage(&["agents", "drain", host.as_str().unwrap_or_default()]).await?;
    until("the write is known", timeout, async || is_written(true).await).await?;
    ensure!(desk.run("blog/web", "cat /up/a").await? == "post");
    Ok(())
}
