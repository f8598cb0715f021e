//! A night in which an app, a snapshot, a job and a machine fail and the leader is killed. A real SMTP server and a webhook
//! hear of each, and of its end.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::clients;
use end2end::cluster::{Cluster, program};
use end2end::curl::{delete, get, send};
use end2end::waiting::until;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};

const TIMEOUT: Duration = Duration::from_secs(120);
const KINDS: [&str; 4] =
    ["exit_status /shop/api", "copy_failed /shop/db", "exit_status /export", "agent_lost"];

struct Receivers {
    folder: TempDir,
    address: String,
    _process: Child,
}

impl Receivers {
    async fn start(cluster: &Cluster) -> Result<Self> {
        let (folder, address) = (tempfile::tempdir()?, cluster.network().address(200).to_string());
        // As people make it: marked as an authority, and without the server's address.
        let request =
            "req -x509 -newkey rsa:2048 -nodes -keyout key -out certificate -subj /CN=mail";
        let made = Command::new("openssl")
            .args(request.split(' '))
            .current_dir(folder.path())
            .output()
            .await?;
        ensure!(made.status.success(), "{made:?}");
        std::fs::write(folder.path().join("secret"), "open#sesame\r\n")?;
        let mut python = Command::new("/usr/bin/python3");
        python.arg(clients::file("alert_receivers.py")?).args([
            &address,
            "certificate",
            "key",
            "log",
        ]);
        let process =
            python.current_dir(folder.path()).stdin(Stdio::piped()).kill_on_drop(true).spawn()?;
        let receivers = Self { folder, address, _process: process };
        until("the receivers listen", TIMEOUT, async || receivers.got("start")).await?;
        Ok(receivers)
    }

    /// What has arrived one way. Fails if that is nothing.
    fn got(&self, via: &str) -> Result<Vec<Value>> {
        let log = std::fs::read_to_string(self.folder.path().join("log"))?;
        let mut all = log.lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
        all.retain(|it| it["via"] == via);
        ensure!(!all.is_empty(), "nothing has come by {via}");
        Ok(all)
    }

    /// For each message of the webhook, its alerts in one state, such as `exit_status /shop/api`.
    fn heard(&self, state: &str) -> Result<Vec<Vec<String>>> {
        let of_message = |message: &Value| {
            let alerts = message["alerts"].as_array().into_iter().flatten();
            alerts.filter(|it| it["state"] == state).map(name).collect()
        };
        Ok(self.got("webhook")?.iter().map(of_message).collect())
    }

    async fn hear_of_all(&self, state: &str, in_mail: [&str; 4]) -> Result<()> {
        until(&format!("all four are {state}"), TIMEOUT, async || {
            let (heard, mail) = (self.heard(state)?.concat(), json!(self.got("mail")?).to_string());
            ensure!(KINDS.iter().all(|it| heard.iter().any(|name| name == it)), "{heard:?}");
            ensure!(in_mail.iter().all(|it| mail.contains(it)), "{mail}");
            Ok(())
        })
        .await
    }
}

fn name(alert: &Value) -> String {
    let concern = &alert["concern"];
    let id = concern["subject"]["id"].as_str().filter(|it| it.starts_with('/')).unwrap_or_default();
    format!("{} {id}", concern["cause"]["kind"].as_str().unwrap_or_default()).trim().to_owned()
}

/// The command line, at a master that is never killed.
struct Operator<'a> {
    receivers: &'a Receivers,
    master: String,
}

impl Operator<'_> {
    fn url(&self, path: &str) -> String {
        format!("http://{}:8080{path}", self.master)
    }

    async fn attempt(&self, line: &str) -> Result<(Option<i32>, String)> {
        let mut command = Command::new(program()?);
        command.args(line.split(' ')).arg(format!("--master={}:5050", self.master));
        let output =
            command.current_dir(self.receivers.folder.path()).stdin(Stdio::null()).output().await?;
        Ok((output.status.code(), String::from_utf8([output.stdout, output.stderr].concat())?))
    }

    async fn run(&self, line: &str) -> Result<String> {
        let (status, text) = self.attempt(line).await?;
        ensure!(status == Some(0), "ekiden {line}: {text}");
        Ok(text)
    }

    async fn set_receivers(&self) -> Result<()> {
        let at = &self.receivers.address;
        let mail = format!(
            "smtp://ekiden%40example.test@{at}:2587 --to ops@example.test --secret-file secret"
        );
        let (_, refusal) = self.attempt(&format!("alert receiver test mail {mail}")).await?;
        ensure!(
            refusal.contains("has not arrived") && refusal.contains("certificate"),
            "{refusal}"
        );
        for line in [
            format!("mail {mail} --receiver-ca certificate --language zh-CN --logs"),
            format!("hook http://{at}:2580/token-sesame --secret-file secret"),
            format!("beat http://{at}:2580/token-sesame --kind heartbeat"),
            format!("broken http://{at}:1/token-sesame"),
        ] {
            until("the receiver is stored", TIMEOUT, async || {
                self.run(&format!("alert receiver set {line}")).await
            })
            .await?;
        }
        ensure!(self.run("alert receiver test mail").await?.contains("250 queued"));
        // The rest of the night shows that the colleague who has left costs the other nothing.
        self.run("alert receiver set mail --to gone@example.test,ops@example.test").await?;
        let (status, text) = self.attempt("alert receiver test mail").await?;
        ensure!(
            status == Some(1) && text.contains("in part: gone@example.test is refused"),
            "{text}"
        );
        Ok(())
    }

    async fn create(&self, id: &str, host: &str, more: Value) -> Result<()> {
        let mut app = json!({"id": id, "cmd": "sleep 1000", "cpus": 0.01, "mem": 32, "constraints": [["hostname", "IS", host]]});
        app.as_object_mut()
            .context("an object")?
            .extend(more.as_object().cloned().unwrap_or_default());
        send("POST", &self.url("/v2/apps"), &app).await?.expect(201).map(drop)
    }

    async fn alert(&self, kind: &str) -> Result<Value> {
        let all: Vec<Value> = serde_json::from_str(&self.run("alert list --json").await?)?;
        let found = Vec::from_iter(all.iter().filter(|it| name(it) == kind));
        ensure!(found.len() == 1, "{kind}: {all:?}");
        Ok(found[0].clone())
    }
}

/// Marathon's leader, as its number and its address.
async fn leader(cluster: &Cluster, through: &str) -> Result<(u8, String)> {
    until("Marathon has a leader", TIMEOUT, async || {
        let leader = get(&format!("http://{through}:8080/v2/leader")).await?.expect(200)?;
        let mut masters = (1..=3).map(|it| (it, cluster.network().address(it).to_string()));
        masters.find(|(_, ip)| leader["leader"] == format!("{ip}:8080")).context("no master leads")
    })
    .await
}

#[tokio::test]
async fn a_crash_a_snapshot_a_job_and_a_machine_are_told_while_the_leader_is_killed() -> Result<()>
{
    let mut cluster = Cluster::prepare(2, &[])?;
    cluster.set_steady_masters();
    cluster.set("MESOS_RESTIC", "/bin/false");
    cluster.run().await?;
    let receivers = Receivers::start(&cluster).await?;
    let (first, _) = leader(&cluster, &cluster.network().address(1).to_string()).await?;
    let master = cluster.network().address(first % 3 + 1).to_string();
    let operator = Operator { receivers: &receivers, master };
    operator.set_receivers().await?;
    Box::pin(break_things(&cluster, &operator)).await?;

    // The alerts are stored by now, but they are still being gathered into one message.
    until("the crash is an alert", TIMEOUT, async || operator.alert(KINDS[0]).await).await?;
    cluster.control("kill", &format!("master-{first}")).await?;
    receivers
        .hear_of_all(
            "open",
            ["/shop/api 以状态码 3 退出", "| 数据库拒绝连接", "/shop/db", "作业 /export"],
        )
        .await?;
    Box::pin(check_while_open(&cluster, &operator)).await?;

    cluster.control("start", &format!("master-{first}")).await?;
    cluster.control("start", "agent-2").await?;
    for path in ["/v2/apps/shop/api?force=true", "/v2/apps/shop/db?force=true"] {
        delete(&operator.url(path)).await?.expect(200)?;
    }
    operator.run("job remove /export --yes").await?;
    let node = format!("] 节点 {} 没有响应", cluster.agent_host(2));
    receivers
        .hear_of_all("ended", ["已恢复，持续", "/ui/alerts?alert=", &node, "ops@example.test"])
        .await?;
    let repeats = receivers.heard("open")?.concat().iter().filter(|it| *it == KINDS[0]).count() - 1;
    ensure!(repeats <= 1, "{:?}", receivers.heard("open")?);
    let crash = operator.alert(KINDS[0]).await?;
    ensure!(operator.run(&format!("alert show {}", crash["id"])).await?.contains("数据库拒绝连接"));
    let all = receivers.heard("open")?.concat();
    ensure!(
        !all.iter().any(|it| it.ends_with("/shop/web")),
        "the machine is blamed on its app: {all:?}"
    );
    ensure!(!cluster.logs().contains("sesame"), "a log has a secret");
    cluster.stop().await
}

async fn break_things(cluster: &Cluster, operator: &Operator<'_>) -> Result<()> {
    let [staying, lost] = [1, 2].map(|it| cluster.agent_host(it));
    let volumes = json!([{"containerPath": "data", "mode": "RW", "persistent": {"size": 1}}]);
    operator
        .create("/shop/db", &staying, json!({"container": {"type": "MESOS", "volumes": volumes}}))
        .await?;
    operator.create("/shop/web", &lost, json!({})).await?;
    cluster.idle().await?;
    operator.run("status --check").await?;
    // An empty volume needs no snapshot, so a failure would not last.
    for volume in std::fs::read_dir(cluster.data().join("agent-1/volumes/roles/marathon"))? {
        std::fs::write(volume?.path().join("row"), "1")?;
    }
    cluster.control("kill", "agent-2").await?;
    let crash = json!({"cmd": "echo 数据库拒绝连接 >&2; exit 3", "backoffSeconds": 1, "maxLaunchDelaySeconds": 2});
    operator.create("/shop/api", &staying, crash).await?;
    let task = json!({"cmd": "exit 4", "constraints": [["hostname", "IS", staying]]});
    let file = operator.receivers.folder.path().join("job.json");
    std::fs::write(file, json!({"id": "/", "jobs": [{"id": "export", "task": task}]}).to_string())?;
    operator.run("deploy job.json").await?;
    for line in ["job run /export", "volume snapshot /shop/db"] {
        let (status, text) = operator.attempt(line).await?;
        ensure!(status != Some(0), "ekiden {line}: {text}");
    }
    Ok(())
}

async fn check_while_open(cluster: &Cluster, operator: &Operator<'_>) -> Result<()> {
    let receivers = operator.receivers;
    let (hooks, mail) = (receivers.got("webhook")?, receivers.got("mail")?);
    ensure!(hooks.iter().all(|it| it["signed"] == true) && mail.iter().all(|it| it["tls"] == true));
    ensure!(!json!(hooks).to_string().contains("数据库"), "lines were sent without the switch");
    until("the heartbeat comes", TIMEOUT, async || receivers.got("heartbeat")).await?;
    ensure!(operator.alert(KINDS[0]).await?["count"].as_u64() > Some(2));
    let machine = operator.alert(KINDS[3]).await?;
    ensure!(machine["effects"][0]["subject"]["id"] == "/shop/web", "{machine}");
    until("the broken receiver needs attention", TIMEOUT, async || {
        let (status, text) = operator.attempt("status --check").await?;
        ensure!(
            status == Some(2) && text.contains("Receiver broken does not get its messages"),
            "{text}"
        );
        Ok(())
    })
    .await?;
    ensure!(!operator.run("alert mute /shop --for 1h").await?.contains("warning"));
    ensure!(
        operator.run("alert mute /shpo").await?.contains("there is no app, job or group /shpo")
    );
    ensure!(operator.run("alert mute --host agent-2").await?.contains("no machine in service"));
    ensure!(operator.run("alert list /shop/api --open").await?.contains("(muted)"));
    operator.run("alert unmute shop").await?;
    let audit = format!("http://{}:5050/ekiden/v1/audit", operator.master);
    until("the changes are audited", TIMEOUT, async || {
        let trail = get(&audit).await?.body;
        let deeds = ["SET_RECEIVER", "TEST_RECEIVER", "\"MUTE_ALERTS", "UNMUTE_ALERTS"];
        ensure!(deeds.iter().all(|it| trail.contains(it)) && !trail.contains("sesame"), "{trail}");
        Ok(())
    })
    .await?;
    until("the packaged rules have their metrics", TIMEOUT, async || {
        let agent = get(&format!("http://{}:5051/metrics", cluster.agent_host(1))).await?.body;
        let master = get(&format!("http://{}:5050/metrics", operator.master)).await?.body;
        let all = [get(&operator.url("/metrics/prometheus")).await?.body, agent, master].concat();
        let rules =
            include_str!("../../../server/packaging/root/usr/share/ekiden/prometheus-alerts.yml");
        let words = rules.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        // Balancers and name servers have their own tests, and a volume is measured only once a minute.
        let is_ours = |it: &&str| {
            ["concerns", "receivers", "volume_snap", "job", "disk"]
                .iter()
                .any(|part| it.starts_with(&format!("ekiden_{part}")))
        };
        let samples =
            ["ekiden_job_failing{id=\"/export\"} 1", "{role=\"agent\"}", "{role=\"master\"}"];
        let missing = words.filter(is_ours).chain(samples).find(|it| !all.contains(it));
        ensure!(missing.is_none(), "{missing:?} is missing");
        Ok(())
    })
    .await
}
