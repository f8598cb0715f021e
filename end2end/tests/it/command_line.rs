//! A day's work on the command line, in a cluster with three masters, TLS and accounts.
//!
//! `EKIDEN_BLESS=1` rewrites the transcripts in `fixtures/command-line`.

pub(crate) mod shell;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;

use self::shell::Shell;

#[tokio::test]
async fn daily_commands_work_in_pipes_in_terminals_and_through_a_failover() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &["--tls", "--containerizers=mesos"])?;
    cluster.set_steady_masters();
    cluster.run().await?;
    let shell = Shell::new(&cluster)?;
    shell.replay("login.txt").await?;
    shell.replay("machines.txt").await?;
    shell.replay("apps.txt").await?;
    exec_has_a_terminal(&shell).await?;
    colours_and_questions(&shell).await?;
    deploy_and_logs_outlive_their_master(&shell, &cluster).await
}

async fn exec_has_a_terminal(shell: &Shell) -> Result<()> {
    shell.open("exec", "ekiden exec -it /shop/web -- env PS1=inside: sh").await?;
    shell.shows("exec", "inside:").await?;
    shell.tmux("send-keys -t exec: 'while sleep 0.2; do stty size; done' Enter").await?;
    shell.shows("exec", r"\d+ 120").await?;
    shell.tmux("resize-window -t exec: -x 90 -y 30").await?;
    shell.shows("exec", "30 90").await?;
    shell.tmux("send-keys -t exec: C-c").await?;
    shell.shows("exec", r"inside:\s*$").await?;
    shell.tmux("send-keys -t exec: 'exit 5' Enter").await?;
    shell.shows("exec", "status 5 icanon").await.map(drop)
}

async fn colours_and_questions(shell: &Shell) -> Result<()> {
    shell
        .open("ask", "NO_COLOR=1 ekiden app list; ekiden app list; ekiden app destroy /shop")
        .await?;
    shell
        .shows("ask", r"(?s)^ID .* running .*\[32mrunning.*Destroy the group /shop .*\[y/N\]")
        .await?;
    shell.tmux("send-keys -t ask: Enter").await?;
    shell.shows("ask", r"nothing has changed\s+status 1").await.map(drop)
}

async fn deploy_and_logs_outlive_their_master(shell: &Shell, cluster: &Cluster) -> Result<()> {
    let leader = shell.run("ekiden member list | awk '/marathon/ {printf $1}'").await?;
    let url = format!("https://{}:8080", cluster.network().address(leader.parse()?));
    let ekiden =
        format!("EKIDEN_URL={url} EKIDEN_TOKEN=$(cat token) EKIDEN_SSL_CA_FILE=$CA ekiden");
    shell.open("logs", &format!("{ekiden} logs /shop/web -f --tail 2")).await?;
    shell.shows("logs", "release three").await?;

    // The deployment cannot end before the test has created the file.
    let check = "healthChecks: [{protocol: COMMAND, command: {value: test -e $HOME/go}, intervalSeconds: 2, timeoutSeconds: 1, delaySeconds: 0}]";
    shell.run(&format!("sed -i s/one/four/ web.yaml; echo \"{check}\" >> web.yaml")).await?;
    shell.open("first", "ekiden deploy web.yaml").await?;
    shell.shows("first", r"\d s  /shop/web: 1 of 1 running, .*1 to (replace|stop)").await?;
    shell.tmux("send-keys -t first: C-c").await?;
    shell.shows("first", r"The deployment goes on.*\s+status 130").await?;

    shell.open("again", &format!("{ekiden} deploy web.yaml && ekiden app promote /shop/web && ekiden app restart /shop/web")).await?;
    shell.shows("again", r"\d s  /shop/web").await?;
    cluster.control("kill", &format!("master-{leader}")).await?;
    shell.run("touch go").await?;
    let screen = shell.shows("again", r"status \d").await?;
    ensure!(screen.contains("1 healthy\nstatus 0") && !screen.contains(" s  /shop"), "{screen}");

    shell.shows("logs", "(?s)release four.*release four").await?;
    shell.run("ekiden app destroy /shop --yes").await?;
    let screen = shell.shows("logs", r"has been destroyed.\s+status 0").await?;
    ensure!(screen.matches("release").count() == 3, "{screen}");
    Ok(())
}
