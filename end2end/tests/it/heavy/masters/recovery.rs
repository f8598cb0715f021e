//! Two of three masters are lost, the third goes on alone, and the two return.

use super::*;

const SURVIVOR: usize = 3;
const LOST: [usize; 2] = [1, 2];

/// Waits until `master` leads Mesos, and the agent is registered with it.
async fn has_the_agent(master: usize) -> Result<()> {
    until("the agent is registered", TIMEOUT, async || {
        let agents = get(master, 5050, "/slaves").await?;
        ensure!(agents["slaves"][0]["active"] == true, "{agents}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_last_master_goes_on_alone_while_tasks_run_and_the_former_ones_are_refused()
-> Result<()> {
    let mut cluster = Ensemble::prepare_steady().await?;
    cluster.configure(SURVIVOR, "etc/mesos-master/backup_interval", "1secs")?;
    cluster.configure(LOST[0], "etc/mesos-master/backup_interval", "1secs")?;
    cluster.configure(LOST[0], "etc/mesos-master/backup_dir", "/dev/null/backups")?;
    cluster.start_all("mesos").await?;
    let starts = cluster.machine(0).path("starts");
    let mut app = sleeper(2);
    app["cmd"] = format!("echo $MESOS_TASK_ID >> {}; sleep 1000", starts.display()).into();
    put(SURVIVOR, "web", &app).await?;
    let tasks = running(SURVIVOR, "web", 2).await?;
    // A download waits until this master has everything that was acknowledged.
    let backup = format!("http://{}/ekiden/v1/backup", address(SURVIVOR, 5050));
    ensure!(cluster.machine(SURVIVOR).curl(&backup, &["--output", "/dev/null"]).await?.0 == "200");
    until(
        "one master takes backups by itself, and another says that it cannot",
        TIMEOUT,
        async || {
            ensure!(fs::read_dir(cluster.work_dir(SURVIVOR).join("backups"))?.count() > 0);
            for (master, value) in [(SURVIVOR, 0), (LOST[0], 1)] {
                let metrics =
                    curl::get(&format!("http://{}/metrics", address(master, 5050))).await?;
                ensure!(metrics.body.contains(&format!("\nmesos_master_backups_failing {value}")));
            }
            Ok(())
        },
    )
    .await?;

    let work_dir =
        |cluster: &Ensemble, master| format!("--work_dir={}", cluster.work_dir(master).display());
    cluster.inject(Fault::Kill, LOST[0]).await?;
    let too_early = ["recover", &work_dir(&cluster, LOST[0]), "--others_are_gone"];
    let refusal = cluster.ekiden(&too_early).await.unwrap_err().to_string();
    ensure!(refusal.contains("master 2 still answers at 192.0.2.2:2888"), "{refusal}");
    cluster.inject(Fault::Kill, LOST[1]).await?;
    until("the survivor says that it cannot work", TIMEOUT, async || {
        let page =
            async |path| curl::get(&format!("http://{}{path}", address(SURVIVOR, 5050))).await;
        let (health, metrics) = (page("/health").await?, page("/metrics").await?);
        ensure!(health.status == 503 && health.body.contains("more than half"), "{health:?}");
        ensure!(metrics.body.contains("\nmesos_registrar_log_recovered 0"), "{metrics:?}");
        Ok(())
    })
    .await?;
    cluster.inject(Fault::Stop, SURVIVOR).await?;
    let work_dir = work_dir(&cluster, SURVIVOR);
    let unconfirmed = cluster.ekiden(&["recover", &work_dir]).await.unwrap_err().to_string();
    ensure!(unconfirmed.contains("master 2 at 192.0.2.2:2888 is shut out"), "{unconfirmed}");
    let report = cluster.ekiden(&["recover", &work_dir, "--others_are_gone"]).await?;
    ensure!(report.contains("whatever the cluster accepted later is lost"), "{report}");
    cluster.start_master(SURVIVOR)?;
    has_the_agent(SURVIVOR).await.with_context(|| cluster.logs())?;
    put(SURVIVOR, "web", &json!({"instances": 3})).await?;
    let all = running(SURVIVOR, "web", 3).await?;
    ensure!(tasks.iter().all(|task| all.contains(task)), "{tasks:?} {all:?}");

    // The two return while the survivor is away, so they have a quorum. Their Marathon would kill the third task.
    cluster.inject(Fault::Stop, SURVIVOR).await?;
    cluster.inject(Fault::Kill, 0).await?;
    LOST.into_iter().try_for_each(|master| cluster.start_master(master))?;
    cluster.start_agent("mesos")?;
    cluster
        .machine(0)
        .wait_for_log("agent-1", "from before the cluster was last recovered")
        .await?;
    cluster.start_master(SURVIVOR)?;
    for master in LOST {
        let log = cluster.exited(master).await?;
        ensure!(log.contains(&format!("has been recovered without master {master}")), "{log}");
    }
    has_the_agent(SURVIVOR).await.with_context(|| cluster.logs())?;

    for (master, host) in [(1, "192.0.2.1"), (2, "192.0.2.9")] {
        fs::remove_dir_all(cluster.work_dir(master))?;
        cluster.configure(master, "etc/mesos-master/join", "true")?;
        cluster.ekiden(&["member", "add", &master.to_string(), host]).await?;
    }
    cluster.ekiden(&["member", "move", "2", "192.0.2.2"]).await?;
    let list = cluster.ekiden(&["member", "list"]).await?;
    ensure!(list.contains("192.0.2.2:2888"), "{list}");
    cluster.heal().await?;
    ensure!(running(1, "web", 3).await? == all);
    ensure!(fs::read_to_string(starts)?.lines().count() == 3, "a task was started again");
    Ok(())
}

#[tokio::test]
async fn a_recovered_master_that_has_missed_a_revocation_learns_it_from_the_agent() -> Result<()> {
    let mut cluster = Ensemble::prepare_steady().await?;
    cluster.start_all("mesos").await?;
    let url = |master, path: &str| format!("http://{}/ekiden/v1/{path}", address(master, 5050));
    let user =
        |name| json!({"name": name, "role": "operator", "password": "long enough"}).to_string();
    let as_ann = ["-u", "ann:long enough", "-H", "Content-Type: application/json"];
    for (name, login) in [("ann", &as_ann[2..]), ("bob", &as_ann[..])] {
        let (body, users) = (user(name), url(SURVIVOR, "users"));
        let answer =
            cluster.machine(SURVIVOR).curl(&users, &[login, &["-d", &body]].concat()).await?;
        ensure!(answer.0 == "201", "{answer:?}");
    }
    let bob_gets = async |wanted: u16| {
        until(&format!("bob gets {wanted}"), TIMEOUT, async || {
            curl::curl(&["-u", "bob:long enough", &url(SURVIVOR, "whoami")]).await?.expect(wanted)
        })
        .await
    };
    bob_gets(200).await?;
    cluster.inject(Fault::Stop, SURVIVOR).await?;
    let heard = cluster.work_dir(0).join("meta/revocations.json");
    until("the agent has heard that bob is removed", TIMEOUT, async || {
        curl::curl(&[&as_ann[..], &["-X", "DELETE", &url(LOST[0], "users/bob")]].concat()).await?;
        ensure!(fs::read_to_string(&heard)?.contains("bob"));
        Ok(())
    })
    .await?;
    for node in [0, LOST[0], LOST[1]] {
        cluster.inject(Fault::Kill, node).await?;
    }
    let work_dir = format!("--work_dir={}", cluster.work_dir(SURVIVOR).display());
    cluster.ekiden(&["recover", &work_dir, "--others_are_gone"]).await?;
    cluster.start_master(SURVIVOR)?;
    bob_gets(200).await?;
    cluster.start_agent("mesos")?;
    bob_gets(401).await.map(drop).with_context(|| cluster.logs())
}
