//! A command's volume from the form through a restore and a move to its deletion, a named volume, and an external one.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook, row};
use end2end::cluster::Cluster;
use end2end::containers::docker;
use end2end::curl::{delete, get, send};
use end2end::waiting::until;
use serde_json::json;

use super::TIMEOUT;

/// Notes each run, and fills 19 MiB.
const COMMAND: &str =
    "head -c 19M /dev/urandom > data/big; echo $MARATHON_APP_ID >> data/runs; exec sleep 600";

async fn has_text(file: PathBuf, expected: &str) -> Result<()> {
    until("the task has written", TIMEOUT, async || {
        let text = fs::read_to_string(&file)?;
        ensure!(text == expected, "{text}");
        Ok(())
    })
    .await
}

/// The id of the volume that the app runs with, and its folder.
async fn volume_in_use(cluster: &Cluster) -> Result<(String, PathBuf)> {
    let task = cluster.settled("notes", 1).await?["tasks"][0].take();
    let text = |name| task["localVolumes"][0][name].as_str().context("the task has no volume");
    let agent = if task["host"] == cluster.agent_host(1) { "agent-1" } else { "agent-2" };
    let volumes = cluster.data().join(agent).join("volumes/roles/marathon");
    Ok((text("uuid")?.to_owned(), volumes.join(text("persistenceId")?).canonicalize()?))
}

/// Fills in an app with the volume `data` in one of the form's lists.
async fn fill_form(browser: &Browser, app: &str, list: &str) -> Result<()> {
    for (field, text) in [("#appId", app), ("#cpus", "0.1"), ("#cmd", COMMAND)] {
        browser.paste(field, text).await?;
    }
    browser.click(&hook(&format!("add-{list}"))).await?;
    browser.type_into(&hook(&format!("field-{list}.0.name")), "data").await?;
    browser.type_into(&hook(&format!("field-{list}.0.size")), "20").await
}

async fn create_and_grow(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps")).await?;
    browser.click(&hook("btn-create-app")).await?;
    fill_form(browser, "/notes", "localVolumes").await?;
    browser.keep_screenshot("volume-in-form").await?;
    browser.click(&hook("btn-submit-app")).await?;
    let (_, folder) = volume_in_use(cluster).await?;
    until("the volume needs attention", TIMEOUT, async || {
        let attention =
            get(&cluster.master("/ekiden/v1/attention?app=/notes")).await?.expect(200)?;
        ensure!(attention["concerns"][0]["cause"]["used_percent"] == 95, "{attention}");
        Ok(())
    })
    .await?;
    browser.go(&cluster.marathon("/ui/apps/notes")).await?;
    browser.text(&hook("volumes"), |text| text.contains("95 %")).await?;
    browser.keep_screenshot("volume-nearly-full").await?;
    browser.click(&hook("fix")).await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.text(&hook("volumes"), |text| text.contains("/ 40")).await?;
    has_text(folder.join("runs"), "/notes\n/notes\n").await?;
    cluster.idle().await.map(drop)
}

/// Confirms the open dialog, and returns the volume that takes the place of `old` once the command has run `runs` times.
async fn transfer(
    cluster: &Cluster,
    browser: &Browser,
    old: &str,
    runs: usize,
) -> Result<(String, PathBuf)> {
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    let (id, folder) = until("the app has another volume", TIMEOUT, async || {
        Some(volume_in_use(cluster).await?).filter(|it| it.0 != old).context("it has the same")
    })
    .await?;
    has_text(folder.join("runs"), &"/notes\n".repeat(runs)).await?;
    browser.text(&row(&id), |text| text.contains("In use")).await?;
    Ok((id, folder))
}

async fn protect_restore_and_move(
    cluster: &Cluster,
    browser: &Browser,
) -> Result<(String, PathBuf)> {
    let (id, folder) = volume_in_use(cluster).await?;
    browser.click(&hook("protect-volume")).await?;
    browser.choose("#field-every", "3600").await?;
    axe::check(browser).await?;
    browser.keep_screenshot("volume-schedule").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text(&row(&id), |text| text.contains("Every hour")).await?;
    browser.find(&format!("#volume-{id}:focus")).await?;
    // A schedule begins with a snapshot, and only one is taken at a time.
    browser.text(&hook("table-snapshots"), |text| text.contains("Automatic")).await?;
    browser.click(&hook("snapshot-volume")).await?;
    browser.text(&hook("table-snapshots"), |text| text.contains("By hand")).await?;
    fs::write(folder.join("later"), "")?;

    browser.click(&format!("{} {}", hook("table-snapshots"), hook("restore-volume"))).await?;
    browser.find("#field-snapshot").await?;
    axe::check(browser).await?;
    browser.keep_screenshot("volume-restore").await?;
    let (id, folder) = transfer(cluster, browser, &id, 3).await?;
    ensure!(!folder.join("later").exists(), "the restored volume has a later file");

    browser.click(&format!("{} {}", row(&id), hook("move-volume"))).await?;
    let moved = transfer(cluster, browser, &id, 4).await?;
    browser.text(&row(&id), |text| text.contains("Moved to another agent")).await?;
    // The panel follows the snapshots to the new volume.
    browser
        .text(&hook("volume-panel"), |text| {
            text.contains(&moved.0[..8]) && text.contains("By hand")
        })
        .await?;
    // Its agent may have measured the new volume while that was empty, and does so again after 15 s.
    browser.text(&row(&moved.0), |text| text.contains("19 MiB / 40 MiB")).await?;
    browser.keep_screenshot("volume-moved").await?;
    Ok(moved)
}

async fn destroy_give_and_delete(
    cluster: &Cluster,
    browser: &Browser,
    id: &str,
    folder: PathBuf,
) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps/notes?modal=destroy")).await?;
    browser
        .text(&hook("data-fate"), |text| text.contains("1 persistent volume is kept for 7 days"))
        .await?;
    browser.causes(404, "notes").await?;
    browser.type_into(&hook("dialog-input"), "notes").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    browser.click(&hook("btn-create-app")).await?;
    fill_form(browser, "/renamed", "localVolumes").await?;
    browser.text(&hook("kept-data"), |text| text.contains("data of /notes is kept")).await?;
    browser.follow(&hook("kept-data")).await?;
    let volumes = json!([{"containerPath": "data", "persistent": {"size": 40}}]);
    let heir = json!({"cmd": COMMAND, "cpus": 0.1, "instances": 0, "container": {"type": "MESOS", "volumes": volumes}});
    send("PUT", &cluster.marathon("/v2/apps/heir"), &heir).await?.expect(201)?;
    cluster.idle().await?;

    browser
        .text(&row(id), |text| text.contains("Application destroyed; deleted in 7 days"))
        .await?;
    axe::check(browser).await?;
    browser.keep_screenshot("volumes").await?;
    let open = async |dialog| browser.click(&format!("{} {}", row(id), hook(dialog))).await;
    open("give-volume").await?;
    browser.choose(&hook("dialog-input"), "/heir").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text(&row(id), |text| text.contains("Suspended")).await?;
    send("PUT", &cluster.marathon("/v2/apps/heir"), &json!({"instances": 1})).await?.expect(200)?;
    has_text(folder.join("runs"), &("/notes\n".repeat(4) + "/heir\n")).await?;

    open("wipe-volume").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    open("delete-volume").await?;
    browser.causes(404, id).await?;
    browser.type_into(&hook("dialog-input"), &id[..8]).await?;
    ensure!(folder.exists(), "a wipe has deleted the data");
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&row(id), TIMEOUT).await?;
    until("the disk is free", TIMEOUT, async || {
        (!folder.exists()).then_some(()).context("the folder is there")
    })
    .await
}

async fn create_grow_mount_and_delete_by_name(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let confirm = async |dialog, fields: &[(&str, &str)], words: &str| {
        browser.click(&hook(dialog)).await?;
        for (field, text) in fields {
            browser.paste(field, text).await?;
        }
        browser.click(&hook("dialog-confirm")).await?;
        browser.gone(&hook("dialog"), TIMEOUT).await?;
        browser.text(&hook("table-volumes"), |text| text.contains(words)).await.map(drop)
    };
    let page = cluster.marathon("/ui/volumes?q=shop");
    browser.go(&page).await?;
    confirm("new-volume", &[("#field-path", "/shop/data"), ("#field-size", "30")], "Not in use")
        .await?;
    confirm("create-volume", &[("#field-size", "50")], "50 MiB").await?;

    browser.go(&cluster.marathon("/ui/apps?modal=new-app")).await?;
    fill_form(browser, "/shop/notes", "namedVolumes").await?;
    browser.paste(&hook("field-namedVolumes.0.containerPath"), "data").await?;
    browser.paste("#mem", "900000").await?;
    browser.long_text("body", "Its data is on").await?;
    browser.paste("#mem", "64").await?;
    browser.click(&hook("btn-submit-app")).await?;
    cluster.settled("shop/notes", 1).await?;
    browser.click(&hook("nav-volumes")).await?;
    browser.text(&hook("table-volumes"), |text| text.contains("/shop/notes")).await?;
    delete(&cluster.marathon("/v2/apps/shop/notes")).await?.expect(200)?;
    confirm("remove-volume", &[], "Deleted").await
}

/// With these options, Docker's own driver provides a folder of the machine.
async fn use_external(cluster: &Cluster) -> Result<()> {
    let (folder, name) = (tempfile::tempdir()?, format!("ekiden-{}", cluster.id()?));
    let options = json!({"dvdi/driver": "local", "dvdi/type": "none", "dvdi/o": "bind", "dvdi/device": folder.path()});
    let volume = json!({"containerPath": "/v", "external": {"name": name, "provider": "dvdi", "options": options}});
    let app = json!({"cmd": "echo here > /v/note; exec sleep 600", "cpus": 0.1,
        "container": {"docker": {"image": "docker.io/busybox"}, "volumes": [volume]}, "backoffSeconds": 300});
    send("PUT", &cluster.marathon("/v2/apps/media"), &app).await?.expect(201)?;
    has_text(folder.path().join("note"), "here\n").await?;
    for container in cluster.containers().await? {
        docker(&["rm", "--force", container.name()]).await?;
    }
    docker(&["volume", "rm", &name]).await.map(drop)
}

#[tokio::test]
async fn a_volume_is_created_grown_restored_moved_kept_given_and_deleted_in_the_browser()
-> Result<()> {
    let cluster = Cluster::start(2).await?;
    Browser::run("volumes", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        create_and_grow(&cluster, browser).await?;
        let (id, folder) = protect_restore_and_move(&cluster, browser).await?;
        destroy_give_and_delete(&cluster, browser, &id, folder).await?;
        Box::pin(create_grow_mount_and_delete_by_name(&cluster, browser)).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    use_external(&cluster).await
}
