//! Pulls images from registries that require credentials, and from a slow one.

use std::{fs, os::unix::fs::PermissionsExt, path::Path, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    containers::docker,
    curl::{delete, get, send},
    registry::{PASSWORD, Registry, USER},
    waiting::until,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Posts an app with one sleeping container whose image is always pulled; `uris` are fetched into the sandbox first.
async fn post(cluster: &Cluster, id: &str, image: &str, uris: &[String]) -> Result<()> {
    let fetch: Vec<Value> = uris.iter().map(|uri| json!({"uri": uri})).collect();
    let app = json!({
        "id": format!("/{id}"), "cpus": 0.01, "mem": 32, "instances": 1, "cmd": "sleep 600", "fetch": fetch,
        "backoffSeconds": 1, "maxLaunchDelaySeconds": 2,
        "container": {"type": "DOCKER", "docker": {"image": image, "network": "HOST", "forcePullImage": true}}
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    Ok(())
}

/// The message of the app's last task failure.
async fn failure(cluster: &Cluster, id: &str) -> Result<String> {
    until("a failure is reported", TIMEOUT, async || {
        let app = cluster.app(id).await?;
        let failure = &app["lastTaskFailure"];
        ensure!(failure["state"] == "TASK_FAILED", "{failure}");
        Ok(failure["message"].as_str().context("no message")?.to_owned())
    })
    .await
}

/// Waits until the app runs, then destroys it.
async fn run_and_destroy(cluster: &Cluster, id: &str, image: &str) -> Result<()> {
    cluster.settled(id, 1).await.with_context(|| format!("`{id}`"))?;
    ensure!(cluster.running(image).await?.len() == 1, "`{id}` has no container of `{image}`");
    delete(&cluster.marathon(&format!("/v2/apps/{id}"))).await?.expect(200)?;
    cluster.idle().await
}

/// Packs `.docker/config.json` into `docker.tar.gz`, which is how Mesos users pass registry credentials to a task.
async fn archive(folder: &Path, config: &str) -> Result<String> {
    fs::create_dir(folder.join(".docker"))?;
    fs::write(folder.join(".docker/config.json"), config)?;
    let file = folder.join("docker.tar.gz");
    let mut tar = Command::new("tar");
    tar.arg("--create").arg("--gzip").arg("--file").arg(&file);
    let status = tar.arg("--directory").arg(folder).arg(".docker").status().await?;
    ensure!(status.success(), "`tar` failed");
    Ok(format!("file://{}", file.display()))
}

/// Writes a file that only the file's owner may read, because `text` contains a password.
fn private_file(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text)?;
    Ok(fs::set_permissions(path, fs::Permissions::from_mode(0o600))?)
}

#[tokio::test]
async fn a_private_image_is_pulled_only_with_valid_fetched_credentials() -> Result<()> {
    let mut registry = Registry::start_private().await?;
    let image = registry.push("private").await?;
    let folder = TempDir::new()?;
    let cluster = Cluster::start(1).await?;

    post(&cluster, "stranger", &image, &[]).await?;
    let message = failure(&cluster, "stranger").await?;
    ensure!(
        message.contains("failed to pull image") && message.contains("no basic auth credentials"),
        "{message}"
    );
    delete(&cluster.marathon("/v2/apps/stranger")).await?.expect(200)?;

    let wrong = folder.path().join(".dockercfg");
    private_file(&wrong, &registry.credentials("wrong"))?;
    post(&cluster, "wrong", &image, &[format!("file://{}", wrong.display())]).await?;
    let message = failure(&cluster, "wrong").await?;
    ensure!(message.contains("unauthorized"), "{message}");
    delete(&cluster.marathon("/v2/apps/wrong")).await?.expect(200)?;

    // A task is not allowed to make the agent run a credential helper, and the error message says so.
    private_file(&wrong, &json!({"credsStore": "desktop"}).to_string())?;
    post(&cluster, "keeper", &image, &[format!("file://{}", wrong.display())]).await?;
    let message = failure(&cluster, "keeper").await?;
    let expected = "`docker-credential-desktop` was not run, because a task may not choose a credential helper";
    ensure!(
        message.contains("no basic auth credentials") && message.contains(expected),
        "{message}"
    );
    delete(&cluster.marathon("/v2/apps/keeper")).await?.expect(200)?;

    let archive = archive(folder.path(), &registry.credentials(PASSWORD)).await?;
    post(&cluster, "in-archive", &image, &[archive]).await?;
    run_and_destroy(&cluster, "in-archive", &image).await?;
    private_file(&wrong, &registry.credentials(PASSWORD))?;
    post(&cluster, "in-file", &image, &[format!("file://{}", wrong.display())]).await?;
    run_and_destroy(&cluster, "in-file", &image).await?;

    // The password must not appear in any log.
    for file in fs::read_dir(cluster.data().join("logs"))? {
        let file = file?.path();
        let text = fs::read_to_string(&file)?;
        ensure!(!text.contains(PASSWORD), "{} contains the password", file.display());
    }
    Ok(())
}

#[tokio::test]
async fn a_private_image_is_pulled_with_the_agents_own_credentials() -> Result<()> {
    let mut registry = Registry::start_private().await?;
    let image = registry.push("private").await?;

    // Test three sources of credentials: the agent's flag, the Docker configuration of the agent's user, and a
    // credential helper named in that configuration.
    let folder = TempDir::new()?;
    let flag_config = folder.path().join("given.json");
    private_file(&flag_config, &registry.credentials(PASSWORD))?;
    let home = folder.path().join("home");
    fs::create_dir_all(home.join(".docker"))?;
    private_file(&home.join(".docker/config.json"), &registry.credentials(PASSWORD))?;
    let helper_home = folder.path().join("asking");
    fs::create_dir_all(helper_home.join(".docker"))?;
    let helpers = json!({"credHelpers": {registry.address(): "ekiden-test"}});
    private_file(&helper_home.join(".docker/config.json"), &helpers.to_string())?;
    let program = folder.path().join("docker-credential-ekiden-test");
    let helper_output =
        json!({"ServerURL": registry.address(), "Username": USER, "Secret": PASSWORD});
    let store_home = folder.path().join("storing");
    fs::create_dir_all(store_home.join(".docker"))?;
    let store = json!({"credsStore": "ekiden-test"});
    private_file(&store_home.join(".docker/config.json"), &store.to_string())?;
    let script = format!(
        "#!/bin/sh\nread server\n[ \"$1 $server\" = 'get {}' ] && echo '{helper_output}'\n",
        registry.address()
    );
    fs::write(&program, script)?;
    fs::set_permissions(&program, fs::Permissions::from_mode(0o700))?;
    let path = std::env::var("PATH")?;
    let path = format!("{}:{path}", folder.path().display());

    let (flag_config, nowhere) =
        (format!("file://{}", flag_config.display()), folder.path().display());
    for (id, variables) in [
        ("by-flag", [("MESOS_DOCKER_CONFIG", flag_config), ("HOME", nowhere.to_string())]),
        ("by-home", [("HOME", home.display().to_string()), ("LC_ALL", "C".to_owned())]),
        ("by-program", [("HOME", helper_home.display().to_string()), ("PATH", path.clone())]),
        ("by-store", [("HOME", store_home.display().to_string()), ("PATH", path)]),
    ] {
        let mut cluster = Cluster::prepare(1, &[])?;
        for (name, value) in variables {
            cluster.set(name, &value);
        }
        cluster.run().await?;
        post(&cluster, id, &image, &[]).await?;
        run_and_destroy(&cluster, id, &image).await?;
        docker(&["rmi", "--force", &image]).await?;
    }
    // If the credential helper is not installed, the error names the helper and the file that refers to it.
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("HOME", &store_home.display().to_string());
    cluster.run().await?;
    post(&cluster, "by-nobody", &image, &[]).await?;
    let message = failure(&cluster, "by-nobody").await?;
    let expected = "`docker-credential-ekiden-test` could not be run: ";
    ensure!(
        message.contains(expected) && message.contains(&store_home.display().to_string()),
        "{message}"
    );
    Ok(())
}

/// Posts an app, with or without a value for `forcePullImage`, and waits until it runs.
async fn post_forcing(cluster: &Cluster, id: &str, image: &str, force: Option<bool>) -> Result<()> {
    let mut app = json!({
        "id": format!("/{id}"), "cpus": 0.01, "mem": 32, "instances": 1, "cmd": "sleep 600",
        "container": {"type": "DOCKER", "docker": {"image": image, "network": "HOST"}}
    });
    if let Some(force) = force {
        app["container"]["docker"]["forcePullImage"] = json!(force);
    }
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    cluster.settled(id, 1).await?;
    Ok(())
}

#[tokio::test]
async fn a_present_image_is_pulled_again_only_with_force_pull_image() -> Result<()> {
    let mut registry = Registry::start().await?;
    let image = registry.push("forced").await?;
    let cluster = Cluster::start(1).await?;
    ensure!(registry.manifests() == 0, "{} manifests before the first task", registry.manifests());
    post_forcing(&cluster, "missing", &image, Some(false)).await?;
    let first = registry.manifests();
    ensure!(first > 0, "a missing image was pulled without a request for its manifest");
    for (id, force) in [("present", Some(false)), ("unsaid", None)] {
        post_forcing(&cluster, id, &image, force).await?;
        ensure!(registry.manifests() == first, "`{id}` pulled an image that was already present");
    }

    post_forcing(&cluster, "forced", &image, Some(true)).await?;
    let mut requests = registry.manifests();
    ensure!(requests > first, "the first task with `forcePullImage` did not contact the registry");
    for instances in 2..=3 {
        let url = cluster.marathon("/v2/apps/forced");
        send("PUT", &url, &json!({"instances": instances})).await?.expect(200)?;
        cluster.settled("forced", instances).await?;
        let now = registry.manifests();
        ensure!(now > requests, "task {instances} did not contact the registry");
        requests = now;
    }
    Ok(())
}

/// State and progress of the app's task, as shown in the cluster console.
async fn task_progress(cluster: &Cluster) -> Result<(String, String)> {
    let page = get(&cluster.master("/ui/api/v1/tasks")).await?.expect(200)?;
    let row = &page["rows"][0];
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    Ok((text(&row["state"]), text(&row["news"])))
}

/// Parses the first number of "… 0.4 MiB of 4.0 MiB downloaded".
fn downloaded(message: &str) -> Option<f64> {
    let (_, amounts) = message.split_once("layers, ")?;
    amounts.split_once(" MiB of ")?.0.parse().ok()
}

#[tokio::test]
async fn a_slow_pull_shows_its_progress_in_both_consoles() -> Result<()> {
    let mut registry = Registry::start().await?;
    let image = registry.push("slow").await?;
    let cluster = Cluster::start(1).await?;
    registry.slow_down(128 << 10);
    post(&cluster, "slow", &image, &[]).await?;

    let mut seen = Vec::new();
    until("the pull makes progress", TIMEOUT, async || {
        let (state, message) = task_progress(&cluster).await?;
        ensure!(state == "TASK_STAGING" && message.contains(&image), "{state}: {message}");
        let amount = downloaded(&message).with_context(|| message.clone())?;
        if seen.last().is_none_or(|last| *last < amount) {
            seen.push(amount);
        }
        ensure!(seen.len() >= 3, "MiB so far: {seen:?}");
        Ok(())
    })
    .await?;
    // Marathon also receives the progress of the image pull, and shows it in the application console.
    let detail = get(&cluster.marathon("/ui/api/v1/app?id=/slow")).await?.expect(200)?;
    let progress = detail["instances"][0]["news"].as_str().unwrap_or_default();
    ensure!(progress.starts_with("Pulling image"), "{detail}");
    let page = get(&cluster.marathon("/ui/apps/slow")).await?;
    ensure!(page.body.contains("Pulling image"), "the page does not show the progress of the pull");

    registry.open();
    run_and_destroy(&cluster, "slow", &image).await
}
