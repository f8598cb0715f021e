//! Three machines as the manual sets them up: each has a master, an agent and a balancer, and `keepalived` gives one of them
//! the address that visitors use. They are at 192.0.2.1 to .3, and a desk is at .9.

use anyhow::{Context as _, Result, ensure};
use futures_util::future::try_join_all;
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::process::Child;

use crate::engine_hosts::{EngineHost, IMAGE, TIMEOUT};
use crate::hosts::{Host, Switch, join_line};
use crate::visitor::Visitor;
use crate::waiting::until;

/// As in the manual's `keepalived.conf`.
pub const SHARED_ADDRESS: &str = "192.0.2.100";
const KEEPALIVED: &str = include_str!("../../server/docs/examples/keepalived.conf");

/// The hosts.
#[derive(Debug)]
pub struct Trio {
    _background: Vec<Child>,
    /// The machines of the cluster.
    pub machines: Vec<EngineHost>,
    /// What the desk gets from the shared address.
    pub visitor: Visitor,
    /// It belongs to no cluster.
    pub desk: Host,
    /// Their network.
    pub switch: Switch,
    /// The machine whose cable is pulled.
    lost: Option<usize>,
    token: String,
}

/// The address of a machine.
pub fn address(machine: usize) -> String {
    format!("192.0.2.{}", machine + 1)
}

/// Three web servers behind the balancers and on the cluster's network, with a default check. A page is the time at which
/// its server began to listen, and its machine.
pub fn shop() -> Value {
    let line = "sleep 1; mkdir /w; cd /w; echo $(cut -d' ' -f1 /proc/uptime) $HOST $MESOS_TASK_ID > index.html; exec httpd -f";
    json!({
        "id": "/shop", "cmd": line, "instances": 3, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 1,
        "container": {"docker": {"image": IMAGE}, "portMappings": [{"containerPort": 80, "hostPort": 0}]},
        "networks": [{"mode": "container", "name": "ekiden"}],
        "healthChecks": [{"path": "/"}],
        "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.test"},
    })
}

impl Trio {
    /// Founds the cluster with further `options` of `ekiden init`, and these flags for all masters.
    pub async fn start(options: &str, flags: &[(&str, &str)]) -> Result<Self> {
        let switch = Switch::start().await?;
        let mut machines = try_join_all((1..=3).map(|it| EngineHost::start(&switch, it))).await?;
        let (mut background, mut founding, mut token) = (Vec::new(), String::new(), String::new());
        for EngineHost { host, engine } in &mut machines {
            host.write("etc/mesos-slave/docker_socket", &engine.socket().display().to_string())?;
            for (name, value) in flags {
                host.write(&format!("etc/mesos-master/{name}"), value)?;
            }
            if founding.is_empty() {
                founding = host.set_up(&format!("ekiden init --lb {options}")).await?;
                let make = async || host.run("ekiden user token admin").await;
                token = until("the master works", TIMEOUT, make).await?.trim().to_owned();
            } else {
                host.set_up(&format!("{} --lb", join_line(&founding, true)?)).await?;
            }
            host.machine.wait_for_log("lb", "the load balancer is ready").await?;
            host.write("etc/ekiden-lb/ip", "0.0.0.0")?;
            let balancer = host.end("lb", Signal::TERM).await?;
            host.start(&balancer)?;
            host.write("keepalived.conf", KEEPALIVED)?;
            let files = "--use-file $PWD/keepalived.conf --pid $PWD/keepalived.pid --vrrp_pid $PWD/vrrp.pid";
            background.push(host.spawn(&format!(
                "keepalived --dont-fork --vrrp --log-console {files} 2>keepalived.log"
            ))?);
        }
        let desk = switch.host(9).await?;
        let visitor = Visitor(desk.machine.path("visits"));
        background.push(desk.spawn(&visitor.line(SHARED_ADDRESS))?);
        let this =
            Self { _background: background, machines, visitor, desk, switch, lost: None, token };
        this.is_whole().await.map(|()| this)
    }

    /// Waits until all masters vote and all agents are connected.
    pub async fn is_whole(&self) -> Result<()> {
        until("the cluster is whole", TIMEOUT, async || {
            let count = |list: Value, is_up: fn(&&Value) -> bool| {
                list.as_array().into_iter().flatten().filter(is_up).count()
            };
            let masters = self.living().json("ekiden member list").await?;
            let masters = count(masters, |it| {
                it["status"]["lacks_session"] == false && it["role"] != "learner"
            });
            let agents = count(self.living().json("ekiden agents list").await?, |it| {
                it["connected"] == true
            });
            ensure!((masters, agents) == (3, 3), "there are {masters} masters and {agents} agents");
            Ok(())
        })
        .await
    }

    fn living_number(&self) -> usize {
        usize::from(self.lost == Some(0))
    }

    /// A machine that has its cable.
    pub fn living(&self) -> &Host {
        &self.machines[self.living_number()].host
    }

    /// Pulls the cable of one machine, or puts it back.
    pub async fn set_plugged(&mut self, machine: usize, is_plugged: bool) -> Result<()> {
        self.lost = (!is_plugged).then_some(machine);
        self.switch.set_plugged(&self.machines[machine].host, is_plugged).await
    }

    /// Sends a request to a living master, as an operator. `target` is a port and a path.
    pub async fn send(&self, method: &str, target: &str, body: &Value) -> Result<Value> {
        let (text, token) = (body.to_string(), format!("Authorization: Bearer {}", self.token));
        let args = [
            "--insecure",
            "-H",
            &token,
            "-X",
            method,
            "-H",
            "Content-Type: application/json",
            "-d",
            &text,
        ];
        let url = format!("https://{}:{target}", address(self.living_number()));
        let (status, answer) =
            self.desk.machine.curl(&url, if body.is_null() { &args[..5] } else { &args }).await?;
        ensure!(status.starts_with('2'), "{method} {url}: {status} {answer}");
        Ok(serde_json::from_str(&answer).unwrap_or(Value::String(answer)))
    }

    /// Creates or replaces apps, and waits for that.
    pub async fn deploy(&self, apps: Value) -> Result<()> {
        let put =
            async || self.send("PUT", "8080/v2/apps?partialUpdate=false&force=true", &apps).await;
        until("the apps are accepted", TIMEOUT, put).await?;
        until("no deployment runs", TIMEOUT, async || {
            let all = self.send("GET", "8080/v2/deployments", &Value::Null).await?;
            ensure!(
                all == json!([]),
                "{all}: {}",
                self.send("GET", "8080/ekiden/v1/network", &Value::Null).await?
            );
            Ok(())
        })
        .await
    }

    /// The tasks of an app.
    pub async fn tasks(&self, app: &str) -> Result<Vec<Value>> {
        let ask =
            async || self.send("GET", &format!("8080/v2/apps/{app}/tasks"), &Value::Null).await;
        let mut answer = until("Marathon answers", TIMEOUT, ask).await?;
        Ok(serde_json::from_value(answer["tasks"].take())?)
    }

    /// The machines of the leading Mesos master and of the leading Marathon.
    pub async fn leaders(&self) -> Result<[usize; 2]> {
        let ask = async |target: &str, member: &str| {
            let answer = until("there is a leader", TIMEOUT, async || {
                self.send("GET", target, &Value::Null).await
            })
            .await?;
            let leads = |it: &usize| {
                answer[member].as_str().is_some_and(|at| at.starts_with(&address(*it)))
            };
            (0..3).find(leads).with_context(|| format!("no machine is {answer}"))
        };
        Ok([
            ask(&format!("5050{}?after=0", wire::members::LEADER_PATH), "address").await?,
            ask("8080/v2/leader", "leader").await?,
        ])
    }

    /// The machine that has the shared address.
    pub async fn front(&self) -> Result<usize> {
        let listings =
            try_join_all(self.machines.iter().map(|it| it.host.run("ip address show eth0")))
                .await?;
        listings
            .iter()
            .position(|it| it.contains(SHARED_ADDRESS))
            .context("no machine has the shared address")
    }
}
