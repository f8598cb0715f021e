//! Every second, creates an app, a pod, a job and a command, changes older ones and destroys the oldest.
//!
//! No name is used twice, so whatever is kept by name shows as growth.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::ensemble::TIMEOUT;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::agent::BRIEF;
use crate::client::exchange;

/// A change of this size in every second ages the log as days would.
const BALLAST_BYTES: usize = 400_000;
/// The same for the agent's journal, which is compacted only when it is long.
const TASK_BALLAST_BYTES: usize = 100_000;

/// A request for what was created so many steps ago: that age, its method, its path and its body. In the path and the
/// body, `#` stands for the number of that earlier step.
pub(super) type Planned<'a> = (usize, &'static str, &'a str, Value);

pub(super) async fn run(mut marathons: [String; 3]) -> Result<!> {
    let (mut seconds, mut step) = (pace(Duration::from_secs(1)), 0);
    loop {
        seconds.tick().await;
        take_step(&mut marathons, step).await?;
        step += 1;
    }
}

/// Ticks at this period, and does not make up for lost time.
pub(super) fn pace(period: Duration) -> Interval {
    let mut pace = interval(period);
    pace.set_missed_tick_behavior(MissedTickBehavior::Skip);
    pace
}

/// Sends the requests that are due at `step`. Each goes to the masters in turn until it succeeds.
pub(super) async fn send(
    marathons: &mut [String; 3],
    step: usize,
    plan: &[Planned<'_>],
) -> Result<()> {
    for (age, method, path, body) in plan {
        let Some(number) = step.checked_sub(*age) else { continue };
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let [path, body] = [*path, &body].map(|it| it.replace('#', &number.to_string()));
        let mut is_repeated = false;
        until(&format!("{method} {path} succeeds"), TIMEOUT, async || {
            let may_be_done = std::mem::replace(&mut is_repeated, true) && *method == "DELETE";
            marathons.rotate_left(1);
            let socket = TcpStream::connect(&marathons[0]).await?;
            let (status, text) = exchange(socket, &marathons[0], method, &path, &body).await?;
            ensure!(status < 300 || (status == 404 && may_be_done), "{status}: {text}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// The constraints for the simulated agents with `LIKE`, and for the real one with `UNLIKE`.
pub(super) fn on(operator: &str) -> Value {
    json!([["hostname", operator, ".*[.]invalid"]])
}

async fn take_step(marathons: &mut [String; 3], step: usize) -> Result<()> {
    let container = json!({"type": "DOCKER", "docker": {"image": "nginx"}});
    let app = json!({"cpus": 0.1, "mem": 16, "instances": 5, "container": container, "constraints": on("LIKE")});
    let member = |name| json!({"name": name, "resources": {"cpus": 0.1, "mem": 16}, "image": {"kind": "DOCKER", "id": "nginx"}});
    let pod = json!({"id": format!("/pod-{step}"), "containers": [member("a"), member("b")],
        "scheduling": {"placement": {"constraints": [{"fieldName": "hostname", "operator": "LIKE", "value": ".*[.]invalid"}]}}});
    let job = json!({"schedules": [{"cron": "* * * * *"}],
        "task": {"cpus": 0.1, "mem": 16, "container": container, "constraints": on("LIKE")}});
    let command = json!({"cmd": "date; exec sleep 1000", "cpus": 0.01, "mem": 16, "constraints": on("UNLIKE"),
        "labels": {"ballast": "x".repeat(TASK_BALLAST_BYTES)}});
    let ballast = json!({"cmd": format!("echo {step}"), "instances": 0, "labels": {"ballast": "x".repeat(BALLAST_BYTES)}});
    let jobs = format!("{}/{BRIEF}-#", wire::jobs::PATH);
    let plan = [
        (0, "PUT", "/v2/apps/team-#/web?force=true", app),
        (20, "PUT", "/v2/apps/team-#/web?force=true", json!({"instances": 10})),
        (100, "POST", "/v2/apps/team-#/web/restart?force=true", Value::Null),
        (200, "DELETE", "/v2/groups/team-#?force=true", Value::Null),
        (0, "PUT", "/v2/pods/pod-#?force=true", pod),
        (100, "DELETE", "/v2/pods/pod-#?force=true", Value::Null),
        (0, "PUT", &jobs, job),
        (100, "DELETE", &format!("{jobs}?stopRuns=true"), Value::Null),
        (0, "PUT", "/v2/apps/command-#?force=true", command),
        (20, "DELETE", "/v2/apps/command-#?force=true", Value::Null),
        (0, "PUT", "/v2/apps/ballast?force=true", ballast),
    ];
    send(marathons, step, &plan).await
}
