//! What merged logs cost: the agent that notes the times, and reading a gibibyte beside `grep`.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use end2end::curl;
use end2end::waiting::until;
use serde_json::json;
use tokio::process::Command;
use tokio::time::Instant;
use wire::logs::{PATH, Page};

use crate::consoles::agent_cpu;
use crate::journeys::authority;
use crate::{Row, client, median};

const CHATTY: &str =
    "exec perl -e '$| = 1; select undef, undef, undef, rand; print qq(tick\\n) while sleep 1'";
const LARGE: &str = "yes 'POST /checkout 201 205 ms order=58223 user=ann agent=curl/7.88.1' | head -c 256M; echo; echo done; exec sleep 9999";

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    run(&cluster, 100, "exec sleep 9999").await?;
    let quiet = agent_cpu(&cluster).await?;
    run(&cluster, 100, CHATTY).await?;
    let noting = Row {
        what: "an agent whose 100 commands each write a line a second".to_owned(),
        ours: agent_cpu(&cluster).await?,
        floor: format!("while they write nothing {quiet}"),
    };
    run(&cluster, 4, LARGE).await?;
    let marathon = authority(&cluster)?;
    let page = async |query: &str| {
        let path = format!("{PATH}?app=/bench&since=deployment{query}");
        let page: Page =
            serde_json::from_str(&client::request(&marathon, "GET", &path, "").await?)?;
        ensure!(page.unanswered.is_empty(), "{:?}", page.unanswered);
        Ok(page)
    };
    let search = async || {
        let (mut found, mut before) = (0, Some(String::new()));
        while let Some(id) = before {
            let page = page(&format!("&q=done&before={id}")).await?;
            (found, before) = (found + page.lines.len(), page.older.map(String::from));
        }
        ensure!(found == 4, "{found} instances are done");
        Ok(())
    };
    until("all is written", Duration::from_secs(300), &search).await?;
    let in_files = async |command: &[&str]| {
        let mut find = Command::new("find");
        find.arg(cluster.data()).args(["-name", "stdout", "-exec"]).args(command).args(["{}", "+"]);
        ensure!(find.output().await?.status.success(), "{command:?} failed");
        Ok(())
    };
    Ok(vec![
        noting,
        Row {
            what: "the newest 200 lines of 1 GiB in 4 instances".to_owned(),
            ours: timed(async || page("").await.map(drop)).await?,
            floor: format!(
                "`find` and `tail` {}",
                timed(async || in_files(&["tail", "-n200"]).await).await?
            ),
        },
        Row {
            what: "a search through all of it".to_owned(),
            ours: timed(search).await?,
            floor: format!(
                "`find` and `grep -i` {}",
                timed(async || in_files(&["grep", "-i", "done"]).await).await?
            ),
        },
    ])
}

async fn run(cluster: &Cluster, instances: u64, command: &str) -> Result<()> {
    let (cpus, mem) = (0.5 / instances as f64, 2_000 / instances);
    let app = json!({"cmd": command, "cpus": cpus, "mem": mem, "instances": instances});
    let reply = curl::send("PUT", &cluster.marathon("/v2/apps/bench"), &app).await?;
    ensure!(reply.status < 300, "{}", reply.body);
    cluster.settled("bench", instances).await.map(drop)
}

pub(crate) async fn timed(work: impl AsyncFn() -> Result<()>) -> Result<String> {
    let mut samples = Vec::new();
    for _ in 0..5 {
        let start = Instant::now();
        work().await?;
        samples.push(start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(median(samples))
}
