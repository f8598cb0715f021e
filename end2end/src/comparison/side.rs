//! What the steps run against: a cluster, or one engine with Docker Compose.
//!
//! On both sides the steps run at a desk at 192.0.2.9, and the engines are from .11 on. No route leads out.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs};

use anyhow::{Context as _, Result};

use super::case::{Case, Mark};
use crate::clients;
use crate::engine_hosts::EngineHost;
use crate::hosts::{Host, Switch};
use crate::private_engine::PrivateEngine;
use crate::workshop::{MASTER, Workshop};

/// More than the time that the drivers give to `up`, so that its own message is seen.
const LONGEST_STEP: Duration = Duration::from_secs(300);

/// The kinds of cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Setup {
    Usual,
    WithoutBalancer,
}

impl Setup {
    pub(super) fn of(case: &Case) -> Self {
        if case.has(Mark::NoBalancer) { Self::WithoutBalancer } else { Self::Usual }
    }
}

#[derive(Debug)]
enum Hosts {
    Ekiden(Box<Workshop>),
    Compose { desk: Box<Host>, _engine: Box<EngineHost>, _switch: Box<Switch> },
}

#[derive(Debug)]
pub(super) struct Side {
    hosts: Hosts,
    /// The folder with the drivers.
    drivers: PathBuf,
    /// What the drivers need to know, as assignments.
    variables: String,
}

/// Docker Compose v2, which is installed unless `EKIDEN_COMPOSE_PROGRAM` names one.
pub async fn compose_program() -> Result<PathBuf> {
    match env::var_os("EKIDEN_COMPOSE_PROGRAM") {
        Some(program) => Ok(program.into()),
        None => Ok(clients::python_with("compose").await?.with_file_name("docker-compose")),
    }
}

impl Side {
    /// Two agents. The balancer is on the master's host, where port 8080 is taken.
    pub(super) async fn ekiden(setup: Setup, folder: PathBuf) -> Result<Self> {
        let mut shop = Box::pin(Workshop::start(2, async |_: &mut PrivateEngine| Ok(()))).await?;
        let engine = |(address, it): &(String, EngineHost)| {
            format!("{address}={}", it.engine.socket().display())
        };
        let mut variables = format!(
            "export EKIDEN_URL=http://{MASTER}:8080 DOCKER_HOST=unix://{}; ENGINES='{}'",
            shop.docker.display(),
            Vec::from_iter(shop.agents.iter().map(engine)).join(" ")
        );
        if setup != Setup::WithoutBalancer {
            shop.start_balancer().await?;
            variables += &format!(" BALANCER={MASTER}");
        }
        Self::new(Hosts::Ekiden(Box::new(shop)), &folder, variables).await
    }

    pub(super) async fn compose(folder: PathBuf) -> Result<Self> {
        let switch = Switch::start().await?;
        let (desk, engine) = (switch.host(9).await?, EngineHost::start(&switch, 11).await?);
        let variables = format!(
            "export DOCKER_HOST=unix://{socket}; ENGINES=192.0.2.11={socket}",
            socket = engine.engine.socket().display()
        );
        let hosts =
            Hosts::Compose { desk: desk.into(), _engine: engine.into(), _switch: switch.into() };
        Self::new(hosts, &folder, variables).await
    }

    async fn new(hosts: Hosts, folder: &Path, variables: String) -> Result<Self> {
        let side = Self { hosts, drivers: folder.join("drivers"), variables };
        let images = format!("{}\n. '{}/images.sh'", side.variables, side.drivers.display());
        side.desk().run(&images).await.context("could not make the images")?;
        Ok(side)
    }

    /// Gives the steps Compose's program.
    pub(super) async fn add_compose(&mut self) -> Result<()> {
        let program = compose_program().await?;
        self.variables += &format!(" COMPOSE='{}'", program.display());
        Ok(())
    }

    /// As the cases call it, and as its driver is named.
    pub(super) fn name(&self) -> &'static str {
        match self.hosts {
            Hosts::Ekiden(_) => "ekiden",
            Hosts::Compose { .. } => "compose",
        }
    }

    fn desk(&self) -> &Host {
        match &self.hosts {
            Hosts::Ekiden(shop) => &shop.desk,
            Hosts::Compose { desk, .. } => desk,
        }
    }

    /// Writes the case's files into a folder of its name.
    pub(super) fn prepare(&self, case: &Case) -> Result<()> {
        for (path, text) in &case.files {
            self.desk().write(&format!("{}/{path}", case.name), text)?;
        }
        Ok(())
    }

    /// The lines that give a shell the verbs, and take it to the folder of `case`.
    fn preamble(&self, case: &str) -> String {
        let (variables, drivers, side) = (&self.variables, self.drivers.display(), self.name());
        format!("{variables} CASE={case}\n. '{drivers}/both.sh'\n. '{drivers}/{side}.sh'\n")
    }

    /// Runs a line of a case. Returns whether it succeeded, its output and its errors.
    pub(super) async fn attempt(&self, case: &str, line: &str) -> Result<(bool, String, String)> {
        let script = self.preamble(case) + line;
        let attempt = tokio::time::timeout(LONGEST_STEP, self.desk().attempt(&script)).await;
        attempt.context("the step does not end")?
    }

    /// Writes a program that runs its second argument like a step of the case that the first names.
    pub(super) fn write_door(&self, path: &Path) -> Result<()> {
        let desk = self.desk();
        let inner = desk.write("door", &(self.preamble("$1") + "eval \"$2\"\n"))?;
        let programs = desk.machine.program().parent().context("the program has no folder")?;
        let text = format!(
            "#!/bin/sh\nexport HOME='{root}' EKIDEN_CONFIG_ROOT='{root}' PATH='{}':$PATH\n\
             exec nsenter --net=/proc/{}/ns/net sh -e '{}' \"$@\"\n",
            programs.display(),
            desk.machine.pid(),
            inner.display(),
            root = desk.machine.path("").display()
        );
        fs::write(path, text)?;
        Ok(fs::set_permissions(path, fs::Permissions::from_mode(0o755))?)
    }
}
