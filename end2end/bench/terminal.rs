//! A terminal through master and agent, beside `docker exec -it` in the same container.

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::curl;
use end2end::terminal::Terminal;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::Row;
use crate::logs::timed;

const KEYS: usize = 100;
const OUTPUT: usize = 16 << 20;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let cluster = Cluster::start(1).await?;
    let app = json!({"id": "bench", "cmd": "sleep 9999", "cpus": 1, "container": {"type": "DOCKER", "docker": {"image": "busybox"}}});
    curl::send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let task = cluster.settled("bench", 1).await?["tasks"][0].take();
    let container = cluster.running("busybox").await?.pop().context("no container")?;
    let mut rows = Vec::new();
    for (what, keys, output) in [
        ("opening and closing a terminal", 0, 0),
        ("the same, with 100 keys that each wait for their echo", KEYS, 0),
        ("the same, with 16 MiB of output", 0, OUTPUT),
    ] {
        let script = format!("printf !; read line; head -c {output} /dev/zero");
        let ours = async || {
            let mut terminal =
                Terminal::open(&cluster.marathon(""), &[], &task, &format!("sh -c '{script}'"))
                    .await?;
            terminal.shows("!").await?;
            for _ in 0..keys {
                terminal.write("k").await?;
                terminal.shows("k").await?;
            }
            terminal.write("\r").await?;
            ensure!(terminal.finish().await?.0.len() >= output, "output is missing");
            Ok(())
        };
        let dockers = async || {
            let (mut pty, pts) = pty_process::open()?;
            let docker = pty_process::Command::new("docker").args([
                "exec",
                "-it",
                container.name(),
                "sh",
                "-c",
                &script,
            ]);
            let (mut docker, mut rest) = (docker.spawn(pts)?, Vec::new());
            pty.read_u8().await?;
            for _ in 0..keys {
                pty.write_u8(b'k').await?;
                pty.read_u8().await?;
            }
            pty.write_u8(b'\r').await?;
            // The end of a terminal is an error.
            let _ = pty.read_to_end(&mut rest).await;
            ensure!(docker.wait().await?.success() && rest.len() >= output, "`docker exec` failed");
            Ok(())
        };
        let (ours, floor) =
            (timed(ours).await?, format!("`docker exec -it` {}", timed(dockers).await?));
        rows.push(Row { what: what.to_owned(), ours, floor });
    }
    Ok(rows)
}
