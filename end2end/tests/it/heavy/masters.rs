//! Three masters as separate processes: whatever happens to one of them, the cluster keeps working and loses nothing.

mod console;
mod histories;
mod operator;
mod recovery;
mod zookeeper_histories;

use std::fs;

use anyhow::{Context, Result, ensure};
use end2end::curl;
use end2end::ensemble::{Ensemble, Fault, MASTERS, TIMEOUT, address, call, get, next};
use end2end::small_disk::SmallDisk;
use end2end::waiting::until;
use serde_json::{Value, json};

/// Creates or changes an app through a master, and tries again while there is no leader.
async fn put(master: usize, id: &str, app: &Value) -> Result<()> {
    let path = format!("/v2/apps/{id}?force=true");
    until("the change is accepted", TIMEOUT, async || {
        call(master, 8080, "PUT", &path, app).await.map(drop)
    })
    .await
}

fn sleeper(instances: usize) -> Value {
    json!({"cmd": "sleep 1000", "cpus": 0.01, "mem": 16, "instances": instances})
}

/// Waits until the app has no deployment and runs `instances` tasks. Returns the ids of those tasks.
async fn running(master: usize, id: &str, instances: usize) -> Result<Vec<String>> {
    until(&format!("{instances} instances of {id} run"), TIMEOUT, async || {
        let app = get(master, 8080, &format!("/v2/apps/{id}")).await?["app"].take();
        ensure!(app["tasksRunning"] == instances && app["deployments"] == json!([]), "{app}");
        let tasks = app["tasks"].as_array().into_iter().flatten();
        let mut ids: Vec<_> =
            tasks.filter_map(|task| task["id"].as_str().map(str::to_owned)).collect();
        ids.sort();
        Ok(ids)
    })
    .await
}

#[tokio::test]
async fn deployments_complete_under_every_fault_and_nothing_is_launched_twice() -> Result<()> {
    let mut cluster = Ensemble::start("mesos").await?;
    let starts = cluster.machine(0).path("starts");
    let mut app = sleeper(0);
    app["cmd"] = format!("echo $MESOS_TASK_ID >> {}; sleep 1000", starts.display()).into();
    put(1, "web", &app).await?;
    let mut instances = 0;
    for fault in Fault::ALL {
        for role in 0..2 {
            let leaders = cluster.heal().await?;
            let victim = [leaders.mesos, leaders.marathon][role];
            instances += 2;
            put(next(victim), "web", &json!({"instances": instances})).await?;
            cluster.inject(fault, victim).await?;
            running(next(victim), "web", instances)
                .await
                .with_context(|| format!("{fault:?} of {victim}: {}", cluster.logs()))?;
        }
    }
    cluster.heal().await?;
    put(1, "web", &json!({"instances": instances + 2})).await?;
    for master in MASTERS {
        cluster.inject(Fault::Kill, master).await?;
    }
    cluster.heal().await?;
    let tasks = running(2, "web", instances + 2).await.with_context(|| cluster.logs())?;
    until("exactly the running tasks were started, each once", TIMEOUT, async || {
        let mut started: Vec<_> = fs::read_to_string(&starts)?.lines().map(str::to_owned).collect();
        started.sort();
        ensure!(started == tasks, "{started:#?} {tasks:#?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn followers_forward_requests_and_the_history_survives_a_leader_change() -> Result<()> {
    let mut cluster = Ensemble::prepare_steady().await?;
    for master in MASTERS {
        cluster.configure(
            master,
            "etc/mesos-master/allowed_hosts",
            &format!("m{master}.example.com"),
        )?;
    }
    let leaders = cluster.start_all("noop").await?;
    let redirect =
        curl::get(&format!("http://{}/state?a=b", address(next(leaders.mesos), 5050))).await?;
    ensure!(
        redirect.status == 307
            && redirect.headers["location"]
                == format!("//{}/state?a=b", address(leaders.mesos, 5050))
    );
    // Send the follower a request whose `Host` header is the follower's own host name. The follower must accept and
    // forward the request, even though the leader does not allow that host name.
    let follower = next(leaders.marathon);
    let get_with_host_of = async |name: usize| {
        curl::curl(&[
            "-H",
            &format!("Host: m{name}.example.com"),
            &format!("http://{}/v2/apps", address(follower, 8080)),
        ])
        .await
    };
    let forwarded = get_with_host_of(follower).await?;
    ensure!(
        forwarded.status == 200
            && forwarded.headers["x-marathon-via"] == format!("1.1 {}", address(follower, 8080))
    );
    get_with_host_of(leaders.marathon).await?.expect(403)?;

    put(follower, "web", &sleeper(1)).await?;
    let task = running(follower, "web", 1).await?.remove(0);
    put(follower, "web", &json!({"instances": 0})).await?;
    for master in MASTERS {
        until("every master has the ended task", TIMEOUT, async || {
            let history = get(master, 5050, "/ekiden/v1/history/tasks").await?;
            ensure!(history["rows"][0]["task_id"] == task, "{history}");
            Ok(())
        })
        .await?;
    }
    // Mesos and Marathon elect their leaders independently.
    call(follower, 8080, "DELETE", "/v2/leader", &Value::Null).await?;
    until("another Marathon leads and knows who has deployed", TIMEOUT, async || {
        let now = cluster.leaders().await?;
        ensure!(now.marathon != leaders.marathon && now.mesos == leaders.mesos, "{now:?}");
        let history =
            get(leaders.marathon, 8080, "/ekiden/v1/history/deployments?outcome=succeeded").await?;
        ensure!(history["rows"][1].to_string().contains("192.0.2.11"), "{history}");
        let changes = get(leaders.marathon, 8080, "/ekiden/v1/changes?scope=web").await?;
        ensure!(changes["changes"][0]["client_ip"] == "192.0.2.11", "{changes}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_leader_with_a_full_disk_steps_down_and_catches_up_later() -> Result<()> {
    let mut cluster = Ensemble::prepare_steady().await?;
    let disks = MASTERS
        .map(|master| SmallDisk::mount(&cluster.work_dir(master), 500))
        .into_iter()
        .collect::<Result<Vec<_>>>()?;
    let full = cluster.start_all("noop").await?.marathon;
    disks[full - 1].fill()?;
    // Write more data than fits in one 64 MiB log segment, so that the master with the full disk needs a new segment.
    for round in 0..90 {
        let env: serde_json::Map<_, _> = (0..8)
            .map(|n| (format!("V{n}"), format!("{round:02}").repeat(50_000).into()))
            .collect();
        put(next(full), "large", &json!({"cmd": "true", "instances": 0, "env": env}))
            .await
            .with_context(|| cluster.logs())?;
    }
    let list = cluster.ekiden(&["member", "list"]).await?;
    ensure!(
        list.lines()
            .nth(full)
            .is_some_and(|line| line.contains("follower  disk-full") && !line.contains("marathon")),
        "{list}"
    );
    disks[full - 1].free()?;
    cluster.leaders().await?;
    cluster.inject(Fault::Kill, next(full)).await?;
    put(full, "web", &sleeper(1)).await?;
    running(full, "web", 1).await.map(drop)
}

#[tokio::test]
async fn a_rolling_restart_under_load_loses_nothing_and_keeps_replicas_identical() -> Result<()> {
    let program = end2end::cluster::program()?;
    Box::pin(end2end::upgrade::from(&program, 5)).await.map(drop)
}
