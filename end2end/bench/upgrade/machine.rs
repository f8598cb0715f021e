//! A test host with a master, an agent, a balancer and a Docker Engine, whose program is replaced as the package does it.

use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::{Context as _, Result};
use end2end::builds::Installed;
use end2end::engine_hosts::{EngineHost, TIMEOUT};
use end2end::hosts::{Host, Switch};
use end2end::private_engine::PrivateEngine;
use end2end::visitor::now;
use rustix::process::Signal;
use tokio::net::UnixDatagram;
use tokio::time::timeout;

pub(super) struct Machine {
    pub(super) host: Host,
    pub(super) engine: PrivateEngine,
    program: Installed,
}

impl Machine {
    /// One at 192.0.2.`last` that has `program` and `image`, and is in no cluster yet.
    pub(super) async fn start(
        switch: &Switch,
        last: u8,
        program: &Path,
        image: &str,
    ) -> Result<Self> {
        let EngineHost { mut host, engine } = EngineHost::start(switch, last).await?;
        engine.copy_image(image).await?;
        host.write("etc/mesos-slave/docker_socket", &engine.socket().display().to_string())?;
        let program = Installed::of(program)?;
        host.machine.install(&program.path());
        Ok(Self { host, engine, program })
    }

    /// Replaces the program and restarts the services, in the order of their units: the agent and the balancer start once
    /// the master is ready. Returns the time from the balancer's SIGTERM until its successor is ready.
    pub(super) async fn upgrade(&mut self) -> Result<RangeInclusive<f64>> {
        self.program.upgrade()?;
        let stopped = now();
        let balancer = self.host.end("lb", Signal::TERM).await?;
        let agent = self.host.end("agent", Signal::TERM).await?;
        let master = self.host.end("master", Signal::TERM).await?;
        self.start_unit("master", &master)?.await?;
        let (agent, balancer) =
            (self.start_unit("agent", &agent)?, self.start_unit("lb", &balancer)?);
        let (_, ready) = tokio::try_join!(agent, balancer)?;
        Ok(stopped..=ready)
    }

    /// Starts a service. The result waits until that reports itself ready, as systemd does, and gives the time.
    fn start_unit(
        &mut self,
        name: &'static str,
        line: &str,
    ) -> Result<impl Future<Output = Result<f64>> + use<>> {
        let path = self.host.machine.path(&format!("{name}.notify"));
        let socket = UnixDatagram::bind(&path)?;
        self.host.start(&format!("NOTIFY_SOCKET={} {line}", path.display()))?;
        Ok(async move {
            let message = timeout(TIMEOUT, socket.recv(&mut [0; 64])).await;
            message.with_context(|| format!("the new {name} does not get ready"))??;
            Ok(now())
        })
    }

    /// The highest feature level to which its present master has raised the cluster.
    pub(super) fn raised_level(&self) -> Option<u16> {
        let log = self.host.machine.log("master");
        let rests = log.split("raised the cluster's feature level to ").skip(1);
        rests.filter_map(|it| it.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()).max()
    }
}
