//! What a tag of a registry means to a compose project, with Debian's `docker-registry`.

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::docker;
use end2end::curl::get;
use end2end::registry::Registry;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const SERVICE: &str = "network_mode: none, command: sleep 1000, stop_signal: SIGKILL";
const SUM: &str = "ekiden exec shop/web -- sha256sum /random";

/// The image in the app's definition, which must be pinned.
async fn pinned(cluster: &Cluster, app: &str) -> Result<String> {
    let app = cluster.app(app).await?;
    let image = app["container"]["docker"]["image"].as_str().filter(|it| it.contains("@sha256:"));
    image.map(str::to_owned).with_context(|| app.to_string())
}

#[tokio::test]
async fn a_tag_keeps_its_meaning_until_it_is_pulled_again() -> Result<()> {
    let (cluster, mut registry) = tokio::try_join!(Cluster::start(1), Registry::start())?;
    let (shell, tag) = (Shell::new(&cluster)?, registry.push("web:1").await?);
    // Its folder has no Dockerfile, so a build would fail.
    let file = format!("name: shop\nservices: {{web: {{image: \"{tag}\", build: ., {SERVICE}}}}}");
    succeeds(&shell, &format!("echo '{file}' > compose.yaml; ekiden deploy compose.yaml")).await?;
    let (first, sum) = (pinned(&cluster, "shop/web").await?, succeeds(&shell, SUM).await?);
    ensure!(first.starts_with(&registry.image("web")), "{first}");

    registry.push("web:1").await?;
    docker(&["pull", &tag]).await?;
    let asked = registry.manifests();
    succeeds(&shell, "ekiden deploy compose.yaml; ekiden app restart shop/web").await?;
    ensure!(succeeds(&shell, SUM).await? == sum, "the replacement runs other bytes");
    ensure!(registry.manifests() == asked, "the registry was asked again");

    succeeds(&shell, "ekiden deploy compose.yaml --pull").await?;
    let second = pinned(&cluster, "shop/web").await?;
    ensure!(second != first && succeeds(&shell, SUM).await? != sum, "`--pull` has kept {first}");
    succeeds(&shell, "ekiden app rollback shop/web").await?;
    ensure!(succeeds(&shell, SUM).await? == sum, "the rollback runs other bytes");
    drop(cluster);
    docker(&["rmi", "--force", &first, &second]).await.map(drop)
}

#[tokio::test]
async fn a_tag_is_pinned_outside_of_compose_too() -> Result<()> {
    let (cluster, mut registry) = tokio::try_join!(Cluster::start(1), Registry::start())?;
    let (shell, tag) = (Shell::new(&cluster)?, registry.push("plain:1").await?);
    let app = format!(
        "{{id: plain, cpus: 0.1, cmd: exec sleep 1000, taskKillGracePeriodSeconds: 0, container: {{docker: {{image: \"{tag}\"}}}}}}"
    );
    succeeds(&shell, &format!("echo '{app}' > app.yaml; ekiden deploy app.yaml")).await?;
    let first = pinned(&cluster, "plain").await?;
    registry.push("plain:1").await?;
    succeeds(&shell, "ekiden deploy app.yaml").await?;
    ensure!(
        pinned(&cluster, "plain").await? == first,
        "a deploy without `--pull` has moved the tag"
    );
    succeeds(&shell, "ekiden deploy app.yaml --pull").await?;
    let second = pinned(&cluster, "plain").await?;
    ensure!(second != first, "`--pull` has kept {first}");
    drop(cluster);
    docker(&["rmi", "--force", &first, &second]).await.map(drop)
}

#[tokio::test]
async fn a_pushed_build_goes_to_the_users_registry_and_not_into_the_store() -> Result<()> {
    let (cluster, registry) = tokio::try_join!(Cluster::start(1), Registry::start())?;
    let (shell, tag) = (Shell::new(&cluster)?, registry.image("own:1"));
    let file =
        format!("name: shop\nservices: {{web: {{image: \"{tag}\", build: app, {SERVICE}}}}}");
    let line = format!(
        "mkdir app; echo built > app/word; printf 'FROM busybox\\nCOPY word /\\n' > app/Dockerfile
         echo '{file}' > compose.yaml; ekiden deploy compose.yaml --build --push"
    );
    succeeds(&shell, &line).await?;
    ensure!(succeeds(&shell, "ekiden exec shop/web -- cat /word").await?.contains("built"));
    let image = pinned(&cluster, "shop/web").await?;
    ensure!(image.starts_with(&registry.image("own")), "{image}");
    let tags =
        get(&format!("http://{}/v2/own/tags/list", registry.address())).await?.expect(200)?;
    ensure!(tags["tags"][0] == "1", "{tags}");
    let store = get(&cluster.marathon(wire::content::PATH)).await?.expect(200)?;
    ensure!(store["items"][0].is_null(), "{store}");
    drop(cluster);
    docker(&["rmi", "--force", &tag]).await.map(drop)
}
