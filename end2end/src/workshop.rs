//! A cluster without a registry, and the desk of somebody who releases to it.
//!
//! The master is at 192.0.2.1, the desk at .9, and the agents, which have an engine each, from .11 on.

use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::try_join_all;
use wire::content::{Item, Listing};

use crate::engine_hosts::{EngineHost, Marathon, TIMEOUT};
use crate::hosts::{Host, Switch};
use crate::private_engine::PrivateEngine;
use crate::waiting::until;

/// The master's address.
pub const MASTER: &str = "192.0.2.1";
const FIRST_AGENT: u8 = 11;

/// The hosts.
#[derive(Debug)]
pub struct Workshop {
    /// The agents' hosts, each with its address.
    pub agents: Vec<(String, EngineHost)>,
    /// The master's host.
    pub master: Host,
    /// It runs nothing but the user's commands, so all that leaves it is theirs.
    pub desk: Host,
    /// The socket of the user's engine. At first it is that of the first agent.
    pub docker: PathBuf,
    _switch: Switch,
}

impl Workshop {
    /// Starts so many agents, each after `prepare` has had its engine.
    pub async fn start(
        count: u8,
        prepare: impl AsyncFn(&mut PrivateEngine) -> Result<()>,
    ) -> Result<Self> {
        let switch = Switch::start().await?;
        let (mut master, desk) = (switch.host(1).await?, switch.host(9).await?);
        master.set_steady()?;
        master.start(&format!("MESOS_IP={MASTER} MESOS_WORK_DIR=$PWD/master ekiden master"))?;
        let machine = async |last: u8| {
            let mut it = EngineHost::start(&switch, last).await?;
            prepare(&mut it.engine).await?;
            anyhow::Ok((format!("192.0.2.{last}"), it))
        };
        let mut agents = try_join_all((FIRST_AGENT..FIRST_AGENT + count).map(machine)).await?;
        Marathon(&master, MASTER).idle().await?;
        let secret = master.machine.path("master/cluster_secret").display().to_string();
        for (last, (_, agent)) in (FIRST_AGENT..).zip(&mut agents) {
            agent.start_agent(last, &format!("{MASTER}:5050"), &secret)?;
        }
        let docker = agents.first().context("there is no agent")?.1.engine.socket();
        let this = Self { agents, master, desk, docker, _switch: switch };
        until("all agents have registered", TIMEOUT, async || {
            let listed = this.run("ekiden agents list").await?;
            ensure!(this.agents.iter().all(|(host, _)| listed.contains(host)), "{listed}");
            let store = this.store().await?;
            ensure!(store.unavailable.is_none(), "{store:?}");
            Ok(())
        })
        .await?;
        Ok(this)
    }

    /// Starts a balancer of the group `external` on the master's host.
    pub async fn start_balancer(&mut self) -> Result<()> {
        let flags = format!("EKIDEN_LB_MARATHON=http://{MASTER}:8080 EKIDEN_LB_IP={MASTER}");
        self.master.start(&format!("{flags} EKIDEN_LB_WORK_DIR=$PWD/lb ekiden lb"))?;
        let ask = format!("curl -fsS --noproxy '*' {MASTER}:9090/_haproxy_health_check");
        until("the balancer is ready", TIMEOUT, async || self.desk.run(&ask).await.map(drop)).await
    }

    /// Runs a line at the desk. Returns whether it succeeded, and its errors followed by its output.
    pub async fn attempt(&self, line: &str) -> Result<(bool, String)> {
        let socket = self.docker.display();
        let line =
            format!("export EKIDEN_URL=http://{MASTER}:8080 DOCKER_HOST=unix://{socket}\n{line}");
        let (is_success, output, errors) = self.desk.attempt(&line).await?;
        Ok((is_success, errors + output.as_str()))
    }

    /// The same for a line that has to succeed.
    pub async fn run(&self, line: &str) -> Result<String> {
        let (is_success, printed) = self.attempt(line).await?;
        ensure!(is_success, "`{line}`: {printed}");
        Ok(printed)
    }

    /// How many bytes have left the desk, with the headers of all packets.
    pub async fn sent(&self) -> Result<u64> {
        let line = "sed -n 's/^ *eth0://p' /proc/net/dev | awk '{ print $9 }'";
        Ok(self.desk.run(line).await?.trim().parse()?)
    }

    /// Its Marathon.
    pub fn marathon(&self) -> Marathon<'_> {
        Marathon(&self.master, MASTER)
    }

    /// What the content store has.
    pub async fn store(&self) -> Result<Listing> {
        Ok(serde_json::from_value(self.marathon().get(wire::content::PATH).await?)?)
    }

    /// The item whose digest is part of `name`.
    pub async fn item(&self, name: &str) -> Result<Item> {
        let found = self.store().await?.items.into_iter().find(|it| name.contains(&it.digest));
        found.with_context(|| format!("the store lacks {name}"))
    }
}
