//! Nomad as a contestant: its defaults and the driver `raw_exec`, without anything that would ask another machine.

use std::ffi::OsStr;
use std::fs;
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use end2end::ensemble::TIMEOUT;
use end2end::plain_http::send;
use end2end::waiting::until;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use super::{Leaders, Platform, kill};

const SERVERS: usize = 3;

pub(super) struct Nomad {
    /// Each is the parent of a node, whose tasks and mounts end with it.
    parents: Vec<Child>,
    folder: TempDir,
}

impl Nomad {
    pub(super) async fn start(program: &OsStr) -> Result<Self> {
        let folder = TempDir::with_prefix("nomad-")?;
        let log = folder.path().join("log");
        let mut parents = Vec::new();
        for node in 0..=SERVERS {
            let data = folder.path().join(node.to_string());
            let file = data.with_extension("hcl");
            fs::write(&file, configuration(node))?;
            let log = fs::File::options().create(true).append(true).open(&log)?;
            let mut command = Command::new("unshare");
            command.args(["--pid", "--mount-proc", "--kill-child"]).arg(program);
            command.args(["agent", "-config"]).arg(file).arg("-data-dir").arg(data);
            command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).kill_on_drop(true);
            parents.push(command.spawn()?);
        }
        let nomad = Self { parents, folder };
        let ready = until("Nomad's client is ready", TIMEOUT, async || {
            let nodes = nomad.get("/v1/nodes").await?;
            ensure!(nodes[0]["Status"] == "ready", "{nodes}");
            Ok(())
        });
        ready.await.with_context(|| fs::read_to_string(log).unwrap_or_default())?;
        Ok(nomad)
    }

    /// Ends all nodes, and removes the cgroups of their tasks.
    pub(super) async fn stop(mut self) -> Result<()> {
        for parent in &mut self.parents {
            let _has_ended = child(parent).and_then(kill);
            parent.wait().await?;
        }
        let mut find = Command::new("find");
        find.args(["/sys/fs/cgroup", "-type", "d", "(", "-false"]);
        for allocation in fs::read_dir(self.folder.path().join(format!("{SERVERS}/alloc")))? {
            find.args(["-o", "-path", &format!("*/nomad*/{}*", allocation?.file_name().display())]);
        }
        find.args([")", "-delete"]).status().await?;
        Ok(())
    }

    async fn get(&self, path: &str) -> Result<Value> {
        // Version 1.0 has no chunks.
        let (address, line) = (self.address(0), format!("GET {path} HTTP/1.0"));
        let (_, body) = send(TcpStream::connect(&address).await?, &address, &line, "").await?;
        Ok(serde_json::from_slice(&body)?)
    }
}

fn child(parent: &Child) -> Result<u32> {
    let pid = parent.id().context("a node has exited")?;
    Ok(fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"))?.trim().parse()?)
}

fn host(node: usize) -> String {
    format!("127.0.0.{}", node + 1)
}

fn configuration(node: usize) -> String {
    let (own, servers) = (host(node), json!([0, 1, 2].map(host)));
    let role = match node {
        SERVERS => format!(
            r#"client {{
                enabled = true
                servers = {servers}
                network_interface = "lo"
                cpu_total_compute = 4000
                options {{
                    "driver.allowlist" = "raw_exec"
                    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
                }}
            }}
            plugin "raw_exec" {{ config {{ enabled = true }} }}"#
        ),
        _ => format!(
            r#"server {{
                enabled = true
                bootstrap_expect = {SERVERS}
                server_join {{ retry_join = {servers}, retry_interval = "1s" }}
            }}"#
        ),
    };
    format!(
        r#"name = "node-{node}"
        bind_addr = "{own}"
        advertise {{ http = "{own}", rpc = "{own}", serf = "{own}" }}
        disable_update_check = true
        consul {{ auto_advertise = false, server_auto_join = false, client_auto_join = false }}
        {role}"#
    )
}

impl Platform for Nomad {
    const APPS: &str = "/v1/jobs";

    fn definition(name: &str, command: &str, instances: usize) -> String {
        let task = json!({"Name": "task", "Driver": "raw_exec", "Resources": {"CPU": 2, "MemoryMB": 16},
            "Config": {"command": "/bin/sh", "args": ["-c", command]},
            "LogConfig": {"MaxFiles": 1, "MaxFileSizeMB": 1}});
        let group = json!({"Name": "group", "Count": instances, "Tasks": [task], "EphemeralDisk": {"SizeMB": 10}});
        json!({"Job": {"ID": name, "TaskGroups": [group]}}).to_string()
    }

    fn address(&self, master: usize) -> String {
        format!("{}:4646", host(master))
    }

    fn pids(&self) -> Result<Vec<u32>> {
        self.parents.iter().map(child).collect()
    }

    async fn leaders(&self) -> Result<Leaders> {
        let leader = self.get("/v1/status/leader").await?;
        let found = (0..SERVERS).find(|it| leader == format!("{}:4647", host(*it)));
        found.map(|raft| Leaders { raft, api: raft }).with_context(|| format!("{leader} leads"))
    }
}
