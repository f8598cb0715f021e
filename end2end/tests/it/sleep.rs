//! A project sleeps, wakes for a visitor in the order of its dependencies, and is reached by `ekiden port-forward`.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::balancer::Balancer;
use end2end::cluster::Cluster;
use end2end::curl::curl;
use end2end::fixture;
use end2end::waiting::until;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_project_sleeps_and_wakes_for_a_request_or_a_deploy_without_a_reload() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let (balancer, shell) = (Balancer::start(&cluster, 31, &[]).await?, Shell::new(&cluster)?);
    let deploy = async |version: u8, edit: &str| {
        let file = fixture("compose/sleeping.yaml");
        let line = format!(
            "sed '{edit}' '{}' > compose.yaml; VERSION={version} ekiden deploy compose.yaml",
            file.display()
        );
        succeeds(&shell, &line).await
    };
    let sleeps = async || {
        until("both services are asleep", TIMEOUT, async || {
            let list = succeeds(&shell, "ekiden app list").await?;
            ensure!(
                list.matches("asleep").count() == 2 && cluster.running("busybox").await?.is_empty(),
                "{list}"
            );
            Ok(())
        })
        .await
    };
    let shows = async |page: &str| {
        let reply =
            curl(&["-H", "Host: blog.test", &balancer.url(Balancer::HTTP_PORT, "/")]).await?;
        ensure!(reply.body == page, "{reply:?}");
        Ok(())
    };
    let journey = async {
        deploy(1, "").await?;
        sleeps().await?;
        let workers = balancer.admin("/_haproxy_getpids").await?;
        tokio::try_join!(shows("posts\n1\n"), shows("posts\n1\n"))?;
        sleeps().await?;
        // Nothing changes, but the migration runs again.
        deploy(1, "").await?;
        sleeps().await?;
        deploy(2, "/sleep_after/s/2s/1h/").await?;
        shows("posts\n2\n").await?;
        ensure!(balancer.admin("/_haproxy_getpids").await? == workers, "HAProxy has reloaded");
        let history = succeeds(&shell, "ekiden app history /blog/db").await?;
        ensure!(history.contains("Went to sleep") && history.contains("Woke up"), "{history}");
        forwards(&shell).await
    };
    Box::pin(journey).await.with_context(|| balancer.log())
}

async fn forwards(shell: &Shell) -> Result<()> {
    let line = r#"mkfifo out; ekiden port-forward /blog/db :5432 :81 > out 2> errors & exec 3< out
        read -u 3 open rest; read -u 3 closed rest; echo "$rest"
        curl -s --noproxy '*' $open $open; curl -s --noproxy '*' $closed || echo refused
        until [ -s errors ]; do sleep 0.05; done; kill $!; wait $!; cat errors"#;
    let printed = succeeds(shell, line).await?;
    ensure!(
        printed.starts_with("-> /blog/db 81\nposts\nposts\nrefused\n")
            && printed.contains("no connection to port 81"),
        "{printed}"
    );
    Ok(())
}
