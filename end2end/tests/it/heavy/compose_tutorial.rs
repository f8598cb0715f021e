//! The manual's tutorial on compose files, under Docker Compose and on hosts with an engine each.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{EngineHost, TIMEOUT};
use end2end::hosts::{Host, Switch};
use end2end::waiting::until;
use serde_json::Value;
use wire::jobs::{Run, State};

const ZK: &str = "zk://192.0.2.1:2181,192.0.2.2:2181,192.0.2.3:2181/mesos";
const MARATHONS: &str = "http://192.0.2.1:8080,http://192.0.2.2:8080,http://192.0.2.3:8080";
const PAGE: &str = "http://192.0.2.9:8088/";

#[tokio::test]
async fn the_tutorial_keeps_its_data_and_its_minutes_through_an_upgrade_a_drain_and_a_failover()
-> Result<()> {
    let postgres = tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
    let switch = Switch::start().await?;
    let (mut desk, mut masters) = (switch.host(9).await?, Vec::new());
    let secret = desk.run("umask 077; openssl rand 32 > secret; realpath secret").await?;
    let secret = secret.trim();
    for last in 1..=3 {
        let mut host = switch.host(last).await?;
        host.set_steady()?;
        host.start(&format!("MESOS_ZK={ZK} MESOS_IP=192.0.2.{last} MESOS_WORK_DIR=$PWD/master MESOS_CLUSTER_SECRET_FILE={secret} ekiden master"))?;
        masters.push(host);
    }
    let (one, _two) = tokio::try_join!(
        agent(&switch, 11, secret, postgres),
        agent(&switch, 12, secret, postgres)
    )?;
    desk.write("etc/mesos/zk", ZK)?;
    desk.start(&format!("EKIDEN_LB_MARATHON={MARATHONS} EKIDEN_LB_GROUP=external EKIDEN_LB_IP=192.0.2.9 EKIDEN_LB_WORK_DIR=$PWD/lb ekiden lb"))?;
    runs_under_docker_compose(&one).await.context("docker-compose")?;
    sees(&desk, "curl -fs 192.0.2.9:9090/_haproxy_health_check; echo up", "up").await?;

    save_tutorial(&desk)?;
    let (_, printed, notes) = desk.attempt("ekiden deploy clock/compose.yaml --timeout 3m").await?;
    // These engines have stand-ins for the images, which cannot be pinned.
    let has_warning = notes.lines().any(|it| it.contains("warning") && !it.contains("no registry"));
    ensure!(printed == format!("/clock/proxy 80 -> {PAGE}\n") && !has_warning, "{printed}{notes}");
    habits_work(&desk, &one).await.context("habits")?;
    only_what_has_changed_restarts(&desk).await?;
    let before = minutes(&desk, 1).await?;

    let host = instance(&desk, "db").await?["host"].take();
    desk.run(&format!("for app in db web; do ekiden volume protect /clock/$app --move_on_drain; done; ekiden agents drain {host} --wait")).await?;
    let leader = desk.run("curl -fs 192.0.2.1:8080/v2/leader").await?;
    let at = (1..=3).position(|last| leader.contains(&format!(".{last}:"))).context(leader)?;
    drop(masters.remove(at));
    let known = until("another master leads", TIMEOUT, async || runs(&desk).await).await?.len();
    ensure!(minutes(&desk, known + 1).await?.starts_with(&before));
    ensure!(instance(&desk, "db").await?["host"] != host);
    Ok(())
}

async fn agent(switch: &Switch, last: u8, secret: &str, postgres: &str) -> Result<EngineHost> {
    let mut it = EngineHost::start(switch, last).await?;
    it.engine.copy_image("nginx").await?;
    it.engine.copy_image(postgres).await?;
    it.engine.docker(&["tag", postgres, "postgres:15"]).await?;
    it.start_agent(last, ZK, secret).map(|()| it)
}

fn save_tutorial(host: &Host) -> Result<()> {
    let examples = xtask::Workspace::locate()?.root().join("server/docs/examples");
    for name in ["compose.yaml", "nginx.conf", "tick.sh", ".env"] {
        let path = format!("clock/{name}");
        host.write(&path, &std::fs::read_to_string(examples.join(&path))?)?;
    }
    Ok(())
}

async fn sees(host: &Host, line: &str, words: &str) -> Result<()> {
    until(line, TIMEOUT, async || {
        let printed = host.run(line).await?;
        ensure!(printed.contains(words), "`{words}` is not in {printed}");
        Ok(())
    })
    .await
}

async fn runs_under_docker_compose(EngineHost { host, engine }: &EngineHost) -> Result<()> {
    save_tutorial(host)?;
    let compose =
        format!("cd clock; DOCKER_HOST=unix://{} docker-compose", engine.socket().display());
    host.run(&format!("{compose} up -d")).await?;
    sees(host, "curl -fs 127.0.0.1:8088", "once").await?;
    host.run(&format!("{compose} down -v -t 0")).await.map(drop)
}

async fn habits_work(desk: &Host, agent: &EngineHost) -> Result<()> {
    let deploy = format!(
        "WORD=tiger ekiden deploy --timeout 3m {}",
        end2end::fixture("compose/habits.yaml").display()
    );
    desk.write("wrong.yaml", "services: {visit: {x-ekiden: {schedule: never}}}")?;
    ensure!(desk.run(&format!("! {deploy} -f wrong.yaml 2>&1")).await?.contains("got `never`"));
    desk.run(&format!("{deploy} --dry-run")).await?;
    ensure!(!desk.run("ekiden secret list; ekiden job list").await?.contains("habits"));
    let printed = desk.run(&deploy).await?;
    for words in ["got tiger.", "http://habits.test/", "80 -> 127.0.0.1:8099 on 192.0.2.11"] {
        ensure!(printed.contains(words), "{printed}");
    }
    ensure!(!desk.run(&deploy).await?.contains("tiger"), "the job has run twice");
    // This page was in the image, at the place of the volume.
    sees(desk, "curl -fs -H 'Host: habits.test' 192.0.2.9", "nginx").await?;
    sees(&agent.host, "curl -fs 127.0.0.1:8099/word", "tiger").await?;
    desk.write("compose.yaml", "services: {other: {image: nginx, ports: ['8088:80']}}")?;
    desk.refuses("ekiden deploy -p other compose.yaml", "cannot publish port 8088").await?;
    ensure!(
        desk.run("! ekiden deploy -p clock compose.yaml 2>&1")
            .await?
            .contains("only other services")
    );
    desk.run("echo '{id: habits/mine, cmd: x, instances: 0}' | ekiden deploy -").await?;
    desk.refuses(&deploy, "/habits/mine is from no compose file").await?;
    desk.run("ekiden app destroy --yes habits").await.map(drop)
}

async fn instance(desk: &Host, service: &str) -> Result<Value> {
    let found = desk.json(&format!("ekiden app status clock/{service}")).await?;
    found["instances"].get(0).cloned().with_context(|| found.to_string())
}

async fn only_what_has_changed_restarts(desk: &Host) -> Result<()> {
    const SERVICES: [&str; 3] = ["db", "proxy", "web"];
    let mut tasks = Vec::new();
    for service in SERVICES {
        tasks.push(instance(desk, service).await?["task"].take());
    }
    for version in [1, 2] {
        desk.run(&format!("VERSION={version} ekiden deploy -f clock/compose.yaml")).await?;
        sees(desk, &format!("curl -fs {PAGE}version"), &version.to_string()).await?;
        for (service, task) in SERVICES.into_iter().zip(&tasks) {
            ensure!(
                (instance(desk, service).await?["task"] != *task)
                    == ((service, version) == ("web", 2)),
                "{service}"
            );
        }
        ensure!(desk.json("ekiden job list clock/migrate").await?[0]["number"] == version + 1);
    }
    Ok(())
}

async fn runs(desk: &Host) -> Result<Vec<Run>> {
    Ok(serde_json::from_value(desk.json("ekiden job list clock/tick").await?)?)
}

/// Waits until at least so many minutes each have one run and one row, and returns the page with the rows.
async fn minutes(desk: &Host, least: usize) -> Result<String> {
    until("each minute has its run", TIMEOUT + Duration::from_secs(60), async || {
        let runs = runs(desk).await?;
        ensure!(
            runs.len() >= least && runs.iter().all(|it| it.state == State::Succeeded),
            "{runs:?}"
        );
        ensure!(runs.windows(2).all(|it| it[0].due_ms == it[1].due_ms + 60_000), "{runs:?}");
        let page = desk.run(&format!("curl -fs {PAGE}")).await?;
        ensure!(page.lines().count() == runs.len(), "{page}");
        Ok(page)
    })
    .await
}
