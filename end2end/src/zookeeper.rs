//! ZooKeeper servers for one test: Debian's Apache ZooKeeper or Ekiden's masters, configured by the same `zoo.cfg`.
//!
//! Each server has its own loopback address and uses the standard ports.

use std::fs::{self, File};
use std::io::Write as _;
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::cluster;
use crate::network::Network;
use crate::waiting::until;

/// How long a server may take to start or to answer.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// JVM options that trade peak speed for a quick start.
pub const QUICK_JVM: [&str; 3] = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"];

const CONFIG: &str = "etc/zookeeper/conf/zoo.cfg";
/// The second JAR enables logging, because Debian's package has no logging backend.
const CLASS_PATH: &str = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar";
const APACHE_SETTINGS: [&str; 5] = [
    "initLimit=10",
    "syncLimit=5",
    "4lw.commands.whitelist=*",
    "extendedTypesEnabled=true",
    // Disable Apache's admin server, which would bind Marathon's port, 8080, on every address.
    "admin.enableServer=false",
];

/// An implementation of ZooKeeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Apache,
    Ekiden,
}

/// The servers of one ensemble, indexed from 0. They are killed on drop.
#[derive(Debug)]
pub struct Servers {
    kind: Kind,
    program: PathBuf,
    arguments: Vec<String>,
    voters: usize,
    addresses: Vec<SocketAddr>,
    processes: Vec<Option<Child>>,
    folder: TempDir,
    _network: Network,
}

/// Options for [`Servers::start_with`].
#[derive(Debug, Clone, Copy, Default)]
pub struct Options<'a> {
    /// Number of servers that are observers. Observers get the highest indexes.
    pub observers: usize,
    /// More lines for `zoo.cfg`.
    pub settings: &'a [&'a str],
    /// More arguments for `ekiden master` or for the JVM.
    pub arguments: &'a [&'a str],
    /// Another version of Ekiden.
    pub program: Option<&'a Path>,
}

impl Servers {
    /// Starts `count` servers with `settings` appended to `zoo.cfg`, and waits until all of them serve requests.
    pub async fn start(kind: Kind, count: usize, settings: &[&str]) -> Result<Self> {
        let arguments: &[&str] = if kind == Kind::Apache { &QUICK_JVM } else { &[] };
        Self::start_with(kind, count, Options { settings, arguments, ..Options::default() }).await
    }

    /// Like [`Self::start`], but leaves the JVM at its defaults, as Debian does.
    pub async fn start_for_benchmark(kind: Kind, count: usize, settings: &[&str]) -> Result<Self> {
        Self::start_with(kind, count, Options { settings, ..Options::default() }).await
    }

    /// Like [`Self::start`], with observers or more arguments.
    pub async fn start_with(kind: Kind, count: usize, options: Options<'_>) -> Result<Self> {
        let mut arguments: Vec<_> = options.arguments.iter().map(|it| (*it).to_owned()).collect();
        let program = match kind {
            Kind::Ekiden => options.program.map_or_else(cluster::program, |it| Ok(it.into()))?,
            Kind::Apache => {
                // Apache reads `jute.*` and `znode.*` settings only from system properties.
                let properties = options
                    .settings
                    .iter()
                    .filter(|it| it.starts_with("jute.") || it.starts_with("znode."));
                arguments.extend(properties.map(|it| format!("-D{it}")));
                PathBuf::from("java")
            }
        };
        let network = Network::take()?;
        let mut servers = Self {
            kind,
            program,
            arguments,
            voters: count - options.observers,
            addresses: (1..=u8::try_from(count)?)
                .map(|n| (network.address(n), 2181).into())
                .collect(),
            processes: (0..count).map(|_| None).collect(),
            folder: TempDir::with_prefix("ekiden-zookeeper-")?,
            _network: network,
        };
        for index in 0..count {
            servers.configure(index, options.settings)?;
            servers.launch(index)?;
        }
        servers.serving().await?;
        Ok(servers)
    }

    /// The address of a server's client port.
    pub fn address(&self, index: usize) -> SocketAddr {
        self.addresses[index]
    }

    /// The addresses of all client ports.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.addresses.clone()
    }

    /// Process ids of the running servers.
    pub fn pids(&self) -> Vec<u32> {
        self.processes.iter().flatten().map(Child::id).collect()
    }

    /// A server's log, including earlier runs.
    pub fn log(&self, index: usize) -> String {
        fs::read_to_string(self.root(index).join("log")).unwrap_or_default()
    }

    /// The last lines of all logs, for error messages.
    pub fn logs(&self) -> String {
        let tail = |index| {
            let log = self.log(index);
            let lines: Vec<_> = log.lines().collect();
            let last = lines[lines.len().saturating_sub(25)..].join("\n");
            format!("\n--- {:?} server {index}\n{last}", self.kind)
        };
        (0..self.addresses.len()).map(tail).collect()
    }

    /// The mode that a server reports, such as `leader`. Fails if the server is not serving requests.
    pub async fn mode(&self, index: usize) -> Result<String> {
        // Use a time-out: Apache ZooKeeper may never answer on a connection that it accepted while it was starting up.
        let response =
            timeout(Duration::from_secs(5), four_letter_word(self.address(index), "srvr"))
                .await??;
        let mode = response.lines().find_map(|line| line.strip_prefix("Mode: "));
        Ok(mode.with_context(|| format!("server {index} answers `{response}`"))?.to_owned())
    }

    /// Sends SIGKILL to a server, if it is running, and waits for it to exit.
    pub async fn kill(&mut self, index: usize) -> Result<()> {
        if let Some(mut process) = self.processes[index].take() {
            process.kill()?;
            tokio::task::spawn_blocking(move || process.wait()).await??;
        }
        Ok(())
    }

    /// Kills a server and restarts it with its existing data. If a quorum is running, waits until the server is ready.
    pub async fn restart(&mut self, index: usize) -> Result<()> {
        self.kill(index).await?;
        self.launch(index)?;
        if self.processes[..self.voters].iter().flatten().count() > self.voters / 2 {
            self.serving().await?;
        }
        Ok(())
    }

    async fn serving(&self) -> Result<()> {
        let serving = until("all running servers serve", TIMEOUT, async || {
            for (index, process) in self.processes.iter().enumerate() {
                if process.is_some() {
                    self.mode(index).await?;
                }
            }
            Ok(())
        });
        serving.await.with_context(|| self.logs())
    }

    fn root(&self, index: usize) -> PathBuf {
        self.folder.path().join(format!("server-{index}"))
    }

    fn configure(&self, index: usize, settings: &[&str]) -> Result<()> {
        let root = self.root(index);
        fs::create_dir_all(root.join("etc/zookeeper/conf"))?;
        fs::create_dir(root.join("data"))?;
        fs::write(root.join("data/myid"), format!("{}\n", index + 1))?;
        let mut lines = vec![
            "clientPort=2181".to_owned(),
            format!("clientPortAddress={}", self.address(index).ip()),
        ];
        if !settings.iter().any(|line| line.starts_with("tickTime=")) {
            lines.push("tickTime=2000".to_owned());
        }
        match self.kind {
            Kind::Apache => {
                lines.push(format!("dataDir={}", root.join("data").display()));
                lines.extend(APACHE_SETTINGS.map(str::to_owned));
            }
            Kind::Ekiden => {
                // Ekiden resolves `dataDir` relative to its configuration root.
                lines.push("dataDir=/data".to_owned());
                File::options()
                    .write(true)
                    .create_new(true)
                    .mode(0o600)
                    .open(root.join("secret"))?
                    .write_all(&[7; 32])?;
            }
        }
        if self.addresses.len() > 1 {
            for (number, address) in (1..).zip(&self.addresses) {
                let role = if number > self.voters { ":observer" } else { "" };
                lines.push(format!("server.{number}={}:2888:3888{role}", address.ip()));
            }
        }
        lines.extend(settings.iter().map(|line| (*line).to_owned()));
        Ok(fs::write(root.join(CONFIG), lines.join("\n") + "\n")?)
    }

    fn launch(&mut self, index: usize) -> Result<()> {
        let root = self.root(index);
        let log = File::options().create(true).append(true).open(root.join("log"))?;
        let mut command = Command::new(&self.program);
        match self.kind {
            Kind::Apache => command
                .args(&self.arguments)
                .args(["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", CLASS_PATH])
                .arg("org.apache.zookeeper.server.quorum.QuorumPeerMain")
                .arg(root.join(CONFIG)),
            Kind::Ekiden => command
                .args(["master", "--follow_stdin"])
                .arg(format!("--ip={}", self.address(index).ip()))
                .arg(format!("--work_dir={}", root.join("work").display()))
                .arg(format!("--cluster_secret_file={}", root.join("secret").display()))
                .args(&self.arguments)
                .env("EKIDEN_CONFIG_ROOT", &root),
        };
        let process = command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).spawn();
        self.processes[index] =
            Some(process.with_context(|| format!("could not start {}", self.program.display()))?);
        Ok(())
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for process in self.processes.iter_mut().flatten() {
            let _ = process.kill();
            // Wait for the process to exit, so that its ports are free before another test reuses these IP addresses.
            let _ = process.wait();
        }
    }
}

/// Sends a ZooKeeper four-letter command, such as `ruok`, and returns the response.
pub async fn four_letter_word(address: SocketAddr, word: &str) -> Result<String> {
    let exchange = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(word.as_bytes()).await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        ensure!(!response.is_empty(), "the connection was closed");
        Ok(response)
    };
    let response = timeout(TIMEOUT, exchange).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    response.with_context(|| format!("{address} did not answer `{word}`"))
}
