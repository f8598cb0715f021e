//! Talks to HAProxy's master and workers through the sockets in the work directory.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs::{DirBuilder, File, Permissions};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use host::durable;
use http::header::HOST;
use http::{Request, Response};
use net::client;
use rustix::process::Pid;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::{Instant, sleep, timeout};

use super::haproxy::CERTIFICATES;
use super::servers::NewCertificate;

const SOCKET_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the last balancer may take to end. HAProxy's watcher takes the lock too, for moments.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the socket of HAProxy's master may be closed during a reload.
const RELOAD_GAP: Duration = Duration::from_millis(300);
const POLL: Duration = Duration::from_millis(10);
/// Maximum number of commands per line, so that a line fits into HAProxy's buffer of 64 KiB.
const COMMANDS_PER_LINE: usize = 16;

/// The open and locked work directory; cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Control(Arc<File>);

/// The processes that HAProxy's master reports.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Processes {
    /// Number of reloads, including failed ones.
    pub(super) reloads: u64,
    pub(super) current: u32,
    pub(super) old: Vec<u32>,
}

impl Processes {
    /// Reads the answer to `show proc`; `None` while there is no worker.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (mut reloads, mut current, mut old, mut is_old) = (None, None, Vec::new(), false);
        for line in text.lines() {
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                ["#", "old", ..] => is_old = true,
                [_, "master", count, ..] => reloads = count.parse().ok(),
                [pid, "worker", age, ..] if is_old => {
                    old.push((age.parse::<u64>().ok()?, pid.parse().ok()?))
                }
                [pid, "worker", ..] => current = pid.parse().ok(),
                _ => {}
            }
        }
        // After a failed reload, newer versions list even the worker that still serves as an old one.
        old.sort_by_key(|(age, _)| Reverse(*age));
        let current = current.or_else(|| Some(old.pop()?.1))?;
        Some(Self {
            reloads: reloads?,
            current,
            old: old.into_iter().map(|(_, pid)| pid).collect(),
        })
    }

    pub(super) fn workers(self) -> impl Iterator<Item = u32> {
        // List the current worker last. Callers check the workers for requests in this order, and old workers hand
        // requests over to the current worker. If the current worker came first, a request could move to it after it
        // had been checked, and the caller would miss that request.
        self.old.into_iter().chain([self.current])
    }
}

impl Control {
    /// Creates and locks the work directory.
    pub(super) async fn open(folder: &Path) -> Result<Self> {
        // In a folder that exists already, each file protects itself.
        let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
        let file = created.and_then(|()| File::open(folder)).with_context(|| {
            format!("cannot open {}; choose another `--work_dir`", folder.display())
        })?;
        let deadline = Instant::now() + LOCK_TIMEOUT;
        while let Err(error) = file.try_lock() {
            ensure!(
                Instant::now() < deadline,
                "another balancer uses {}; choose another `--work_dir`: {error}",
                folder.display()
            );
            sleep(POLL).await;
        }
        Ok(Self(Arc::new(file)))
    }

    /// The id of the HAProxy master that listens in the work directory, if there is one.
    pub(super) async fn master_id(&self) -> Option<Pid> {
        let deadline = Instant::now() + RELOAD_GAP;
        loop {
            match self.connect("master.sock").await {
                Ok(stream) => return Pid::from_raw(stream.peer_cred().ok()?.pid()?),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => return None,
                Err(_) if Instant::now() >= deadline => return None,
                Err(_) => sleep(POLL).await,
            }
        }
    }

    pub(super) async fn master(&self, command: &str) -> Result<String> {
        self.exchange("master.sock", &format!("{command}\n"), true).await
    }

    pub(super) async fn processes(&self) -> Result<Processes> {
        Processes::parse(&self.master("show proc").await?).context("HAProxy has no worker")
    }

    /// The worker that answers. Since 3.2, the master lists a worker before it has loaded its configuration.
    pub(super) async fn serving_worker(&self) -> Option<u32> {
        let info = self.exchange("worker.sock", "show info\n", false).await.ok()?;
        info.lines().find_map(|line| line.strip_prefix("Pid: "))?.parse().ok()
    }

    /// Runs commands on the current worker.
    pub(super) async fn change(&self, commands: &[String]) -> Result<()> {
        for line in commands.chunks(COMMANDS_PER_LINE) {
            let answer =
                self.exchange("worker.sock", &format!("{}\n", line.join(";")), false).await?;
            let is_done = answer.lines().all(|line| matches!(line, "" | "New server registered."));
            ensure!(is_done && !answer.is_empty(), "HAProxy answered {:?}", answer.trim());
        }
        Ok(())
    }

    /// Deletes a disabled server of the current worker, unless it still has a connection.
    pub(super) async fn delete_server(&self, server: &str) -> Result<bool> {
        let answer = self.exchange("worker.sock", &format!("del server {server}\n"), false).await?;
        Ok(answer.contains("Server deleted"))
    }

    /// Gives the current worker a certificate.
    pub(super) async fn load_certificate(&self, new: &NewCertificate<'_>) -> Result<()> {
        let pem = tokio::fs::read_to_string(self.path(&new.served.file)).await?;
        // An empty line would end the payload.
        let pem = Vec::from_iter(pem.lines().filter(|it| !it.trim().is_empty())).join("\n");
        let name = new.replaces.as_ref().unwrap_or(&new.served.file).display();
        let is_first = new.replaces.is_none();
        let steps = [
            is_first.then(|| (format!("new ssl cert {name}"), "New empty certificate")),
            Some((format!("set ssl cert {name} <<\n{pem}\n"), "Transaction")),
            Some((format!("commit ssl cert {name}"), "Success!")),
            is_first.then(|| {
                (format!("add ssl crt-list {CERTIFICATES} <<\n{}", new.served.line()), "Success!")
            }),
        ];
        for (command, wanted) in steps.into_iter().flatten() {
            let answer = self.exchange("worker.sock", &format!("{command}\n"), false).await?;
            ensure!(answer.contains(wanted), "HAProxy answered {:.200?}", answer.trim());
        }
        Ok(())
    }

    /// Names of the servers for which any worker has an open connection or a queued request.
    pub(super) async fn busy_servers(&self) -> Result<BTreeSet<String>> {
        let mut busy = BTreeSet::new();
        for pid in self.processes().await?.workers() {
            let table = self.master(&format!("@!{pid} show stat -1 4 -1")).await?;
            let is_complete =
                table.starts_with("# pxname,svname,qcur,qmax,scur,") && table.ends_with("\n\n");
            ensure!(is_complete, "worker {pid} did not list its servers");
            for line in table.lines().skip(1) {
                if let [_, name, queued, _, open] = line.split(',').take(5).collect::<Vec<_>>()[..]
                    && (queued, open) != ("0", "0")
                {
                    busy.insert(name.to_owned());
                }
            }
        }
        Ok(busy)
    }

    /// Each worker's counters for all backends, as CSV.
    pub(super) async fn backends(&self) -> Result<Vec<String>> {
        let mut tables = Vec::new();
        for pid in self.processes().await?.workers() {
            let table = self.master(&format!("@!{pid} show stat -1 2 -1")).await?;
            let is_complete =
                table.starts_with("# pxname,svname,qcur,qmax,scur,") && table.ends_with("\n\n");
            ensure!(is_complete, "worker {pid} did not list its backends");
            tables.push(table);
        }
        Ok(tables)
    }

    /// The current worker's id, and its counters for all backends, as CSV.
    pub(super) async fn current_backends(&self) -> Result<(u32, String)> {
        let answer = self.exchange("worker.sock", "show info;show stat -1 2 -1\n", false).await?;
        let worker = answer.lines().find_map(|line| line.strip_prefix("Pid: ")?.parse().ok());
        let table = answer.find("# pxname,").filter(|_| answer.ends_with("\n\n"));
        worker
            .zip(table.map(|at| answer[at..].to_owned()))
            .context("HAProxy did not list its backends")
    }

    /// The current worker's counters for the servers of one backend, as CSV.
    pub(super) async fn servers_of(&self, backend: &str) -> Result<String> {
        // A name that begins with a digit is still looked up as a name first.
        let table =
            self.exchange("worker.sock", &format!("show stat {backend} 4 -1\n"), false).await?;
        let is_complete = table.starts_with("# pxname,") && table.ends_with("\n\n");
        ensure!(is_complete, "HAProxy answered {:.200}", table.trim());
        Ok(table)
    }

    /// Fetches a page of HAProxy's statistics.
    pub(super) async fn statistics(&self, target: &str) -> Result<Response<client::Body>> {
        let request = Request::get(target).header(HOST, "localhost").body(Bytes::new())?;
        let stream = self.connect("stats.sock").await.context("HAProxy does not answer")?;
        Ok(timeout(SOCKET_TIMEOUT, client::exchange(stream, request)).await??)
    }

    /// A file in the work directory. Socket paths are limited to 107 bytes, and the directory's own path could be longer.
    pub(super) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        Path::new(&format!("/proc/self/fd/{}", self.0.as_raw_fd())).join(name)
    }

    /// Opens a socket for HAProxy's workers.
    pub(super) fn listen(&self, socket: &str) -> Result<UnixListener> {
        let path = self.path(socket);
        let open = || {
            durable::remove_if_exists(&path)?;
            let listener = UnixListener::bind(&path)?;
            std::fs::set_permissions(&path, Permissions::from_mode(durable::PRIVATE))?;
            anyhow::Ok(listener)
        };
        open().with_context(|| format!("cannot open {socket} in the work directory"))
    }

    async fn connect(&self, socket: &str) -> std::io::Result<UnixStream> {
        UnixStream::connect(self.path(socket)).await
    }

    async fn exchange(&self, socket: &str, request: &str, half_closes: bool) -> Result<String> {
        let answer = timeout(SOCKET_TIMEOUT, async {
            let mut stream = self.connect(socket).await?;
            stream.write_all(request.as_bytes()).await?;
            if half_closes {
                stream.shutdown().await?;
            }
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await.map(|_| answer)
        });
        let answer = answer.await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        answer.with_context(|| format!("HAProxy does not answer on {socket}"))
    }
}
