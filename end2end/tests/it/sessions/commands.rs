//! `ekiden run`, `cp`, `exec` and the logs of a group, with a real engine.
//!
//! `EKIDEN_BLESS=1` rewrites the transcript in `fixtures/command-line`.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use end2end::waiting::until;

use crate::command_line::shell::Shell;

#[tokio::test]
async fn a_service_that_does_not_start_is_repaired_and_no_one_off_container_stays() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    let mut shell = Shell::new(&cluster)?;
    shell.set("EKIDEN_URL", format!("http://{}:8080", cluster.network().address(1)));
    shell.replay("containers.txt").await?;
    shell.replay("project.txt").await?;

    shell.open("run", "ekiden run -e PS1=inside: /shop/db sh").await?;
    shell.shows("run", "inside:").await?;
    shell.tmux("send-keys -t run: 'stty size; exit 5' Enter").await?;
    shell.shows("run", r"(?s)\d+ 120.*status 5 icanon").await?;

    let killed = "ekiden run /shop/db sh -c 'echo up; sleep 999' > said & until test -s said; do sleep 0.1; done; kill -9 $!";
    shell.run(killed).await?;
    until("the removal of the one-off containers", Duration::from_secs(30), async || {
        let count = cluster
            .containers()
            .await?
            .iter()
            .filter(|it| it.label("ekiden.task").contains("-run-"))
            .count();
        ensure!(count == 0, "{count} are left");
        Ok(())
    })
    .await
}
