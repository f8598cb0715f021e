//! Pauses the users of volumes, and has them killed when their lease ends.
//!
//! Both must work while the agent is dead or hung, and the engine too. So each is the job of an `ekiden-executor`.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use executor::Lease;
use executor::users::{resume, signal_all, users_of};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::OnceCell;
use tokio::task::spawn_blocking;

use crate::process::program;

/// Acts on the processes that use volumes. A volume is known by the name of its folder, which is unique.
#[derive(Debug)]
pub struct Warden {
    folder: PathBuf,
    program: OnceCell<PathBuf>,
}

/// Users that are paused. Dropping this resumes them.
#[derive(Debug)]
pub struct Pause {
    process: Child,
    volumes: Vec<String>,
    /// Whether there are any.
    pub has_users: bool,
}

impl Warden {
    /// Takes over `folder` from an earlier process: resumes what that has left paused, and ends all leases but those of
    /// `leased`. The folder is created when it is first needed.
    pub fn open(folder: PathBuf, leased: &[&str]) -> Self {
        let files = |name: &str| fs::read_dir(folder.join(name)).into_iter().flatten().flatten();
        for note in files("paused") {
            let text = fs::read_to_string(note.path()).unwrap_or_default();
            resume(&Vec::from_iter(text.lines().map(str::to_owned)));
            let _ = fs::remove_file(note.path());
        }
        for lease in files("leases").filter(|it| !leased.iter().any(|name| it.file_name() == *name))
        {
            let _ = fs::remove_file(lease.path());
        }
        Self { folder, program: OnceCell::new() }
    }

    /// Pauses the users of `volumes` for at most `limit`. Returns `None` if they have not stopped by then.
    ///
    /// # Errors
    /// If the pause cannot be noted, or its process cannot be started.
    pub async fn pause(&self, volumes: Vec<String>, limit: Duration) -> io::Result<Option<Pause>> {
        let note = self.folder.join("paused").join(volumes.first().map_or("none", String::as_str));
        let mut command = self.executor("pause").await?;
        tokio::fs::write(&note, volumes.join("\n")).await?;
        command.arg(note).arg(limit.as_millis().to_string()).stdin(Stdio::piped());
        let (mut process, mut answer) = (command.spawn()?, String::new());
        if let Some(output) = process.stdout.take() {
            BufReader::new(output).read_line(&mut answer).await?;
        }
        let pause = Pause { process, volumes, has_users: answer == executor::PAUSED };
        if pause.has_users || answer == executor::UNUSED {
            return Ok(Some(pause));
        }
        pause.end().await.map(|_| None)
    }

    /// Has the users of `volume` killed at `until`, counted from the machine's start, unless this is called again.
    ///
    /// # Errors
    /// If the lease cannot be written, or no guard can be started.
    pub async fn guard(&self, volume: &str, until: Duration) -> io::Result<()> {
        let mut command = self.executor("guard").await?;
        let (leases, volume) = (self.folder.join("leases"), volume.to_owned());
        command.arg(&leases);
        let write = move || {
            let new = leases.join(".new");
            fs::write(&new, Lease { until }.to_bytes())?;
            fs::rename(new, leases.join(volume))?;
            is_locked(&leases)
        };
        if spawn_blocking(write).await?? {
            return Ok(());
        }
        let mut answer = String::new();
        // The guard outlives the agent. If it ends first, tokio reaps it.
        if let Some(mut output) = command.spawn()?.stdout {
            output.read_to_string(&mut answer).await?;
        }
        if answer == executor::STARTED {
            Ok(())
        } else {
            Err(io::Error::other(format!("the guard has not started: {answer}")))
        }
    }

    /// Ends the lease on `volume` without killing anything.
    ///
    /// # Errors
    /// If its file cannot be removed.
    pub async fn release(&self, volume: &str) -> io::Result<()> {
        let removed = tokio::fs::remove_file(self.folder.join("leases").join(volume)).await;
        removed.or_else(|it| if it.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(it) })
    }

    /// Kills the processes that use one of `volumes`, and returns whether there were any.
    pub fn kill_users(volumes: &[String]) -> bool {
        let users = users_of(volumes);
        signal_all(&users, rustix::process::Signal::KILL);
        !users.is_empty()
    }

    /// Whether any process is seen to use `volume`.
    pub async fn sees_users(volume: &str) -> bool {
        let volumes = [volume.to_owned()];
        spawn_blocking(move || !users_of(&volumes).is_empty()).await.unwrap_or(false)
    }

    /// A command for `program` that ends with this process. It must be spawned on a thread that lasts as long.
    ///
    /// # Errors
    /// If the executor cannot be unpacked.
    pub async fn dependent(&self, program: &Path) -> io::Result<Command> {
        let mut command = self.executor("depend").await?;
        command.arg(program).kill_on_drop(true);
        Ok(command)
    }

    async fn executor(&self, role: &str) -> io::Result<Command> {
        let folder = self.folder.clone();
        let unpack = move || {
            ["paused", "leases"].iter().try_for_each(|it| fs::create_dir_all(folder.join(it)))?;
            program::unpack(&folder)
        };
        let program = self.program.get_or_try_init(async || spawn_blocking(unpack).await?).await?;
        let mut command = Command::new(program);
        command.arg(role).env_clear().current_dir("/");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        Ok(command)
    }
}

impl Pause {
    /// Resumes the users, and returns whether they have been paused all the time.
    ///
    /// # Errors
    /// If the end of the pause cannot be awaited.
    pub async fn end(mut self) -> io::Result<bool> {
        // This closes its input first.
        let status = self.process.wait().await?;
        if status.code().is_none() {
            spawn_blocking(move || resume(&self.volumes)).await?;
        }
        Ok(status.success())
    }
}

fn is_locked(folder: &Path) -> io::Result<bool> {
    let file = File::open(folder)?;
    match file.try_lock() {
        Ok(()) => file.unlock().map(|()| false),
        Err(TryLockError::WouldBlock) => Ok(true),
        Err(TryLockError::Error(error)) => Err(error),
    }
}
