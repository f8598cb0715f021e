//! Masters, agents and Marathon find each other through an external Apache ZooKeeper.

use std::{fs, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::terminal::Terminal;
use end2end::{
    cluster, commands,
    curl::{get, send},
    network::Network,
    waiting::until,
    zookeeper::{Kind, Servers},
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use zookeeper_client::{Acls, Client, CreateMode, Error};

const TIMEOUT: Duration = Duration::from_secs(60);
/// A non-standard port, so that the master can be found only through ZooKeeper.
const MASTER_PORT: u16 = 5151;
const AGENT: u8 = 11;
const LATCH: &str = "/marathon/leader-curator";

/// An Apache ZooKeeper and the Ekiden daemons that use it. Each daemon is identified by the last octet of its address.
struct Daemons {
    apache: Servers,
    client: Client,
    network: Network,
    folder: TempDir,
}

impl Daemons {
    async fn prepare() -> Result<Self> {
        let apache = Servers::start(Kind::Apache, 1, &[]).await?;
        let connector = Client::connector().with_session_timeout(TIMEOUT);
        let client = Box::pin(connector.connect(&apache.address(0).to_string())).await?;
        Ok(Self {
            apache,
            client,
            network: Network::take()?,
            folder: TempDir::with_prefix("ekiden-")?,
        })
    }

    fn zk(&self, flag: &str, path: &str) -> String {
        format!("--{flag}=zk://ops:sesame@{}{path}", self.apache.address(0))
    }

    fn start(&self, role: &str, host: u8, extra_args: &[&str]) -> Result<Child> {
        let folder = self.folder.path();
        let log = fs::File::create(folder.join(format!("{host}.log")))?;
        let listen = if role == "marathon" { "http_address" } else { "ip" };
        Command::new(cluster::program()?)
            .args([role, "--follow_stdin"])
            .arg(format!("--{listen}={}", self.network.address(host)))
            .arg(format!("--work_dir={}/{role}-{host}", folder.display()))
            .args(extra_args)
            .env("EKIDEN_CONFIG_ROOT", folder)
            .stdin(Stdio::piped())
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("could not start the {role}"))
    }

    fn master(&self, host: u8, path: &str, flag: &str) -> Result<Child> {
        self.start("master", host, &[&self.zk("zk", path), &format!("--port={MASTER_PORT}"), flag])
    }

    fn agent(&self, path: &str) -> Result<Child> {
        self.start(
            "agent",
            AGENT,
            &[&self.zk("master", path), "--containerizers=mesos", "--no-switch_user"],
        )
    }

    fn url(&self, host: u8, port: u16, path: &str) -> String {
        format!("http://{}:{port}{path}", self.network.address(host))
    }

    fn log(&self, host: u8) -> String {
        fs::read_to_string(self.folder.path().join(format!("{host}.log"))).unwrap_or_default()
    }

    async fn wait_for_log(&self, host: u8, text: &str) -> Result<()> {
        until(&format!("the log says `{text}`"), TIMEOUT, async || {
            ensure!(self.log(host).contains(text), "{}", self.log(host));
            Ok(())
        })
        .await
    }

    /// Waits until exactly one child of `folder` has `label` in its name, and returns that child's path and data.
    async fn node(&self, folder: &str, label: &str) -> Result<(String, String)> {
        until(&format!("{folder} has one `{label}` node"), TIMEOUT, async || {
            let mut names = self.client.list_children(folder).await?;
            names.retain(|name| name.contains(label));
            ensure!(names.len() == 1, "{names:?}\n{}", self.log(1));
            let path = format!("{folder}/{}", names[0]);
            let (data, _) = self.client.get_data(&path).await?;
            Ok((path, String::from_utf8(data)?))
        })
        .await
    }

    /// Waits until a master is the leader and has an active agent, and returns that master.
    async fn leader(&self) -> Result<u8> {
        until("the agent is active", TIMEOUT, async || {
            for host in 1..=3 {
                let reply = get(&self.url(host, MASTER_PORT, "/slaves")).await;
                if reply.is_ok_and(|reply| reply.body.contains("\"active\":true")) {
                    return Ok(host);
                }
            }
            anyhow::bail!("{}\n{}", self.log(1), self.log(AGENT))
        })
        .await
    }

    /// Waits until the Marathon on `host` runs one instance of a command.
    async fn runs_an_app(&self, host: u8) -> Result<()> {
        let app = json!({"id": "/nap", "cmd": "sleep 300", "cpus": 0.01, "mem": 16});
        until("the app exists", TIMEOUT, async || {
            let reply = send("POST", &self.url(host, 8080, "/v2/apps"), &app).await?;
            ensure!(matches!(reply.status, 201 | 409), "{}", reply.body);
            Ok(())
        })
        .await
        .with_context(|| self.log(host))?;
        self.still_runs_the_app(host).await
    }

    async fn still_runs_the_app(&self, host: u8) -> Result<()> {
        until("the app runs", TIMEOUT, async || {
            let reply = get(&self.url(host, 8080, "/v2/apps/nap")).await?;
            ensure!(reply.expect(200)?["app"]["tasksRunning"] == 1, "{}", reply.body);
            Ok(())
        })
        .await
        .with_context(|| self.log(host))
    }
}

impl Drop for Daemons {
    fn drop(&mut self) {
        commands::end_all(self.folder.path());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn three_daemons_find_each_other_and_run_an_app() -> Result<()> {
    let daemons = Daemons::prepare().await?;
    let (client, path) = (&daemons.client, "/prod/mesos");
    let _agent = daemons.agent(path)?;
    let _master = daemons.master(1, path, "--services=mesos")?;
    daemons.leader().await?;
    ensure!(get(&daemons.url(1, 8080, "/ping")).await.is_err(), "the built-in Marathon runs");

    // Only a client with the ZooKeeper credentials may delete the master's znode. If the znode is deleted, the master
    // recreates it.
    let (node, info) = daemons.node(path, "json.info_").await?;
    assert_eq!(serde_json::from_str::<Value>(&info)?["address"]["port"], MASTER_PORT);
    assert_eq!(client.delete(&node, None).await, Err(Error::NoAuth));
    client.auth("digest", b"ops:sesame").await?;
    client.delete(&node, None).await?;
    daemons.node(path, "json.info_").await?;

    // Marathon must not become leader while another client holds the leader latch.
    let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
    let original = format!("{LATCH}/_c_original-latch-0000000000");
    client.mkdir(LATCH, &open).await?;
    client.create(&original, b"original:8080", &open).await?;
    let latch = daemons.zk("zk", "/marathon");
    let mut first = daemons.start("marathon", 21, &[&daemons.zk("master", path), &latch])?;
    daemons.wait_for_log(21, "original:8080 holds the leader latch").await?;
    assert_eq!(get(&daemons.url(21, 8080, "/v2/apps")).await?.status, 503);
    client.delete(&original, None).await?;
    daemons.runs_an_app(21).await?;
    assert_eq!(get(&daemons.url(21, 8080, "/ui/apps")).await?.status, 200);
    let terminal = Terminal::open(&daemons.url(21, 8080, ""), &[], &json!({}), "").await?;
    assert_eq!(terminal.finish().await?.1.reason, wire::terminal::Reason::Standalone);
    let (node, holder) = daemons.node(LATCH, "-latch-").await?;
    assert_eq!(holder, format!("{}:8080", daemons.network.address(21)));

    let flags = get(&daemons.url(1, MASTER_PORT, "/flags")).await?.body;
    let info = get(&daemons.url(21, 8080, "/v2/info")).await?.body;
    for text in [flags, info, daemons.log(1), daemons.log(AGENT), daemons.log(21)] {
        ensure!(!text.contains("sesame"), "the password is shown: {text}");
    }

    // Marathon steps down when it loses the leader latch, and becomes leader again once it has reacquired the latch.
    client.delete(&node, None).await?;
    daemons.wait_for_log(21, "Marathon is no longer the leader").await?;
    daemons.still_runs_the_app(21).await?;

    // A Marathon with a different work directory takes over only when the operator allows it.
    let by_address = format!("--master={}:{MASTER_PORT}", daemons.network.address(1));
    let _second = daemons.start("marathon", 22, &[&by_address, &latch])?;
    drop(first.stdin.take());
    daemons.wait_for_log(22, "delete /marathon/ekiden-owner").await?;
    client.delete("/marathon/ekiden-owner", None).await?;
    daemons.runs_an_app(22).await
}

#[tokio::test(flavor = "multi_thread")]
async fn three_masters_form_one_cluster_and_the_agent_follows_a_failover() -> Result<()> {
    let mut daemons = Daemons::prepare().await?;
    let master = |daemons: &Daemons, host| daemons.master(host, "/mesos", "--quorum=2");
    let mut masters = vec![master(&daemons, 1)?];
    daemons.wait_for_log(1, "waiting for 3 masters to register").await?;
    masters.extend([master(&daemons, 2)?, master(&daemons, 3)?]);
    let _agent = daemons.agent("/mesos")?;
    wait_for_three_voters(&daemons, 1).await?;
    daemons.node(LATCH, "-latch-").await?;

    let _fourth = master(&daemons, 4)?;
    daemons.wait_for_log(4, "`ekiden member add 4 ").await?;
    // Give this master its own address in `--zk`. The master must then treat the URL as the list of masters, not as the
    // address of an external ZooKeeper.
    let itself = format!("--zk=zk://{}/mesos", daemons.network.address(5));
    let _mistaken = daemons.start("master", 5, &[&itself, "--quorum=2"])?;
    daemons.wait_for_log(5, "`--quorum=2` does not match").await?;

    let old = daemons.leader().await?;
    masters[usize::from(old) - 1].kill().await?;
    assert_ne!(daemons.leader().await?, old);

    // Restarting must work while ZooKeeper is down.
    daemons.apache.kill(0).await?;
    let _restarted = master(&daemons, old)?;
    wait_for_three_voters(&daemons, old).await
}

async fn wait_for_three_voters(daemons: &Daemons, host: u8) -> Result<()> {
    until("three masters vote", TIMEOUT, async || {
        let list = get(&daemons.url(host, MASTER_PORT, "/ekiden/v1/members")).await?.expect(200)?;
        let members = list["members"].as_array().context("no list of members")?;
        let votes = |member: &&Value| member["role"] == "leader" || member["role"] == "follower";
        ensure!(members.iter().filter(votes).count() == 3, "{list}");
        Ok(())
    })
    .await
    .with_context(|| daemons.log(host))
}

#[tokio::test]
async fn a_single_master_leads_with_three_zookeepers_elsewhere_and_a_second_is_refused()
-> Result<()> {
    let daemons = Daemons::prepare().await?;
    let servers = vec![daemons.apache.address(0).to_string(); 3].join(",");
    let start = |host| {
        daemons.start("master", host, &[&format!("--zk=zk://{servers}/mesos"), "--quorum=1"])
    };
    let _first = start(1)?;
    daemons.node("/mesos", "json.info_").await?;
    let _second = start(2)?;
    daemons.wait_for_log(2, "--join").await
}
