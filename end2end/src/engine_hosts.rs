//! Hosts with a Docker Engine each, for the cluster's network. No route leads out of their namespaces.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use crate::cluster::STEADY_ELECTION_TIMEOUT;
use crate::hosts::{Host, Switch};
use crate::private_engine::PrivateEngine;
use crate::waiting::until;

/// The image that the engines start with.
pub const IMAGE: &str = "docker.io/busybox";
/// How long anything may take on a busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(90);

/// A host and its engine.
#[derive(Debug)]
pub struct EngineHost {
    /// The host, which ends first.
    pub host: Host,
    /// Its engine.
    pub engine: PrivateEngine,
}

impl EngineHost {
    /// One at 192.0.2.`last`.
    pub async fn start(switch: &Switch, last: u8) -> Result<Self> {
        let host = switch.host(last).await?;
        let engine = PrivateEngine::start_on(&host.machine, IMAGE).await?;
        Ok(Self { host, engine })
    }

    /// Starts the agent of the host at 192.0.2.`last`. `secret` is the path of the cluster's.
    pub fn start_agent(&mut self, last: u8, master: &str, secret: &str) -> Result<()> {
        let (ip, work_dir) =
            (format!("192.0.2.{last}"), self.host.machine.path("var/lib/ekiden/agent-1"));
        for (flag, value) in [
            ("master", master),
            ("ip", &ip),
            ("hostname", &ip),
            ("work_dir", &work_dir.display().to_string()),
            ("cluster_secret_file", secret),
            ("containerizers", "docker,mesos"),
            ("docker_socket", &self.engine.socket().display().to_string()),
        ] {
            self.host.write(&format!("etc/mesos-slave/{flag}"), value)?;
        }
        self.host.start("ekiden agent")
    }

    /// Runs a line in the newest container of an app, and returns its output.
    pub async fn exec(&self, app: &str, line: &str) -> Result<String> {
        let all =
            self.engine.docker(&["ps", "--format", r#"{{.Label "ekiden.task"}} {{.ID}}"#]).await?;
        let prefix = format!("{}.", app.replace('/', "_"));
        let found = all.lines().find_map(|it| it.strip_prefix(&prefix)?.split(' ').nth(1));
        let id = found.with_context(|| format!("{app} is not among {all}"))?;
        Ok(self
            .engine
            .docker(&["exec", id, "timeout", "60", "sh", "-ec", line])
            .await?
            .trim()
            .to_owned())
    }

    /// Waits until the output of such a line has some words.
    pub async fn sees(&self, app: &str, line: &str, words: &str) -> Result<()> {
        until(line, TIMEOUT, async || {
            let output = self.exec(app, &format!("({line}) 2>&1 || true")).await?;
            ensure!(output.contains(words), "{app} gets `{output}`, not `{words}`");
            Ok(())
        })
        .await
    }

    /// Everything that the network could change on the host.
    pub async fn wiring(&self) -> Result<String> {
        let script = "ip -o link | cut -d: -f2 | grep -v veth; ip route | cut -d' ' -f1
                      nft list tables inet; nft list tables bridge; iptables -S INPUT; iptables -S DOCKER-USER; iptables -t raw -S | grep -- '-i ek' || true";
        self.host.run(script).await
    }
}

/// A master at 192.0.2.1, which has no agent and so reaches no container, and agents at 192.0.2.11 and .12.
#[derive(Debug)]
pub struct TwoAgents {
    /// The agents' hosts.
    pub agents: [EngineHost; 2],
    /// The master's host. It also has `ekiden dns`, as the agents' resolver.
    pub master: Host,
    _switch: Switch,
}

impl TwoAgents {
    /// Starts everything.
    pub async fn start() -> Result<Self> {
        let switch = Switch::start().await?;
        let agents =
            tokio::try_join!(EngineHost::start(&switch, 11), EngineHost::start(&switch, 12))?
                .into();
        let mut this = Self { agents, master: switch.host(1).await?, _switch: switch };
        this.start_master().await?;
        this.master.start("EKIDEN_DNS_MASTER=192.0.2.1:5050 EKIDEN_DNS_IP=192.0.2.1 ekiden dns")?;
        let secret = this.master.machine.path("master/cluster_secret").display().to_string();
        let resolver =
            json!({"docker": [{"network_mode": "USER", "dns": {"nameservers": ["192.0.2.1"]}}]});
        for (last, agent) in (11..).zip(&mut this.agents) {
            agent.host.write("etc/mesos-slave/default_container_dns", &resolver.to_string())?;
            agent.start_agent(last, "192.0.2.1:5050", &secret)?;
        }
        Ok(this)
    }

    /// Starts the master, and waits for its deployments.
    pub async fn start_master(&mut self) -> Result<()> {
        let own = format!(
            "MESOS_IP=192.0.2.1 MESOS_WORK_DIR=$PWD/master MESOS_ELECTION_TIMEOUT={STEADY_ELECTION_TIMEOUT}"
        );
        self.master.start(&format!("{own} ekiden master"))?;
        self.marathon().idle().await
    }

    /// Its Marathon.
    pub fn marathon(&self) -> Marathon<'_> {
        Marathon(&self.master, "192.0.2.1")
    }
}

/// A Marathon, by a host that reaches it and its address.
#[derive(Debug, Clone, Copy)]
pub struct Marathon<'a>(pub &'a Host, pub &'a str);

impl Marathon<'_> {
    /// Sends a request that has to succeed.
    pub async fn send(self, method: &str, path: &str, body: &Value) -> Result<Value> {
        let text = body.to_string();
        let args = ["-X", method, "-H", "Content-Type: application/json", "-d", &text];
        let args = if body.is_null() { &args[..2] } else { &args };
        let (status, answer) =
            self.0.machine.curl(&format!("http://{}:8080{path}", self.1), args).await?;
        ensure!(status.starts_with('2'), "{method} {path}: {status} {answer}");
        Ok(serde_json::from_str(&answer).unwrap_or(Value::String(answer)))
    }

    /// Reads something.
    pub async fn get(self, path: &str) -> Result<Value> {
        self.send("GET", path, &Value::Null).await
    }

    /// Creates or replaces a list of apps.
    pub async fn put(self, apps: Value) -> Result<()> {
        self.send("PUT", "/v2/apps?partialUpdate=false&force=true", &apps).await.map(drop)
    }

    /// The same, and waits until they run.
    pub async fn deploy(self, apps: Value) -> Result<()> {
        self.put(apps).await?;
        self.idle().await
    }

    /// Waits until no deployment is left.
    pub async fn idle(self) -> Result<()> {
        until("no deployment runs", TIMEOUT, async || {
            let all = self.get("/v2/deployments").await?;
            ensure!(
                all == json!([]),
                "{}: {}",
                all[0]["currentActions"],
                self.get(wire::network::PATH).await?
            );
            Ok(())
        })
        .await
    }
}

/// An app on the network that runs a command of the agent whose address ends in `last`.
pub fn command(id: &str, last: u8, line: &str) -> Value {
    json!({
        "id": id, "cmd": line, "cpus": 0.1, "mem": 64, "taskKillGracePeriodSeconds": 1,
        "networks": [{"mode": "container", "name": "ekiden"}],
        "constraints": [["hostname", "LIKE", format!(".*{last}")]],
    })
}

/// Like [`command`], for a container that serves its app's id on port 80, and 1 MB at `/large`.
pub fn web(id: &str, last: u8) -> Value {
    let line = "mkdir /w; cd /w; echo $MARATHON_APP_ID > index.html; head -c 1000000 /dev/zero > large; exec httpd -f";
    let mut app = command(id, last, line);
    app["container"] = json!({"type": "DOCKER", "docker": {"image": IMAGE}});
    app
}
