//! A project of five services, from `ekiden deploy` and from `docker compose up --wait` until all of them answer.
//!
//! Each side has one engine of its own, which has the image already. Neither command can see an image on the desk, so
//! nothing is uploaded. The sides take turns, and each round is a new project.

use anyhow::{Result, ensure};
use end2end::comparison::compose_program;
use end2end::engine_hosts::{IMAGE, TIMEOUT};
use end2end::hosts::Host;
use end2end::private_engine::PrivateEngine;
use end2end::workshop::{MASTER, Workshop};
use tokio::time::Instant;

use crate::{Row, middle, spread};

const ROUNDS: usize = 5;
/// Three levels, of which the first is awaited until it is healthy.
const FILE: &str = r#"
x-server: &server {image: busybox, command: httpd -f -h /etc, restart: unless-stopped, stop_signal: SIGKILL}
services:
  db:
    <<: *server
    ports: ["7001:80"]
    volumes: ["data:/data"]
    healthcheck: {test: wget -qO- 127.0.0.1/passwd, interval: 1s}
  cache: {<<: *server, ports: ["7002:80"]}
  api: {<<: *server, ports: ["7003:80"], depends_on: {db: {condition: service_healthy}, cache: {condition: service_started}}}
  worker: {<<: *server, ports: ["7004:80"], depends_on: {db: {condition: service_healthy}}}
  proxy: {<<: *server, ports: ["7005:80"], depends_on: [api]}
volumes: {data: }
"#;

/// The lines of one side, which find the project's name in `$project`.
struct Way {
    up: String,
    down: String,
    address: &'static str,
}

/// Seconds, for each round.
#[derive(Default)]
struct Times {
    answered: Vec<f64>,
    ended: Vec<f64>,
    unchanged: Vec<f64>,
}

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut shop = Box::pin(Workshop::start(1, async |_: &mut PrivateEngine| Ok(()))).await?;
    shop.start_balancer().await?;
    let engine = PrivateEngine::start_on(&shop.desk.machine, IMAGE).await?;
    shop.desk.write("compose.yaml", FILE)?;
    let ekiden = format!("EKIDEN_URL=http://{MASTER}:8080 ekiden");
    let compose = format!(
        "DOCKER_HOST=unix://{} '{}' -p $project",
        engine.socket().display(),
        compose_program().await?.display()
    );
    let ways = [
        Way {
            up: format!("{ekiden} deploy compose.yaml -p $project"),
            down: format!("{ekiden} down /$project --volumes --yes"),
            address: MASTER,
        },
        Way {
            up: format!("{compose} up --wait"),
            down: format!("{compose} down --volumes"),
            address: "192.0.2.9",
        },
    ];
    // Another app stays on the cluster's network, which would otherwise be removed and set up again in each round.
    let other = "services: {idle: {image: busybox, command: sleep 10000, stop_signal: SIGKILL}}";
    shop.desk.write("other/compose.yaml", other)?;
    shop.desk.run(&format!("{ekiden} deploy other/compose.yaml")).await?;

    let mut times = [Times::default(), Times::default()];
    for round in 0..ROUNDS {
        for (way, times) in ways.iter().zip(&mut times) {
            measure(&shop.desk, way, round, times).await?;
        }
    }
    Ok(compare(&times))
}

async fn measure(desk: &Host, way: &Way, round: usize, times: &mut Times) -> Result<()> {
    let timed = async |line: &str| {
        let began = Instant::now();
        desk.run(&format!("project=shop{round}\n{line}")).await?;
        anyhow::Ok(began.elapsed().as_secs_f64())
    };
    // The service that starts last comes first, so that only one port is asked again and again.
    let ask = |port: u16| format!("curl -fs -m 1 --noproxy '*' {}:{port}/passwd", way.address);
    let waits = (7001..=7005).rev().map(|port| format!("until {}; do sleep 0.05; done", ask(port)));
    let all = format!(
        "timeout {} sh <<'END'\n{}\nEND",
        TIMEOUT.as_secs(),
        Vec::from_iter(waits).join("\n")
    );
    ensure!(!desk.attempt(&ask(7005)).await?.0, "the project of the last round still answers");
    let (ended, answered) = tokio::try_join!(timed(&way.up), timed(&all))?;
    times.answered.push(answered);
    times.ended.push(ended);
    times.unchanged.push(timed(&way.up).await?);
    timed(&way.down).await.map(drop)
}

fn compare([ours, theirs]: &[Times; 2]) -> Vec<Row> {
    let row = |what: &str, ours: &[f64], theirs: &[f64]| Row {
        what: what.to_owned(),
        ours: format!("{}, {:.2} ×", spread(ours, "s"), middle(ours) / middle(theirs)),
        floor: format!("`docker compose up --wait` {}", spread(theirs, "s")),
    };
    // Compose's time is that of its command, unless its services answer even later.
    let waited = Vec::from_iter(theirs.ended.iter().zip(&theirs.answered).map(|(a, b)| a.max(*b)));
    vec![
        row("five services, until all answer (goal: 1.2 ×)", &ours.answered, &waited),
        row("the same, beside Compose's first answers", &ours.answered, &theirs.answered),
        row("until the command has ended", &ours.ended, &theirs.ended),
        row("an unchanged file (goal: 1 s)", &ours.unchanged, &theirs.unchanged),
    ]
}
