//! Runs command tasks (tasks without an image) as plain process trees. Each tree runs under an `ekiden-executor`, which
//! outlives the agent.
//!
//! Each command's state is stored in a folder of its own (see the crate `executor`). Every call reads that folder;
//! nothing is cached in memory. The executor starts the command at most once and stops it on request. This module
//! creates the cgroups, starts and watches the executor, and cleans up if the executor itself was killed.

mod cgroups;
mod memory;
pub(crate) mod program;
mod session;
mod task_access;
mod task_folder;

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use agent_core::container::{
    ContainerSpec, Exit, FoundContainer, FoundState, Inspection, Ipc, Kind, Limits, ProcessExit,
    ProcessSpec, VolumeMount,
};
use executor::{Identity, Limit, Spec, Volume};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use host::tasks::Tasks;
use rustix::process::{Pid, PidfdFlags, Resource, Rlimit, getrlimit, pidfd_open, setrlimit};
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt as _, Interest};
use tokio::process::Command;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::{sleep, timeout};

use self::cgroups::Cgroups;
pub(crate) use self::cgroups::collect as collect_processes;
use self::task_folder::{State, TaskFolder};
use crate::usage::Location;
use crate::{Containerizer, EngineInfo, Error, Pull, PullOutcome, account};

/// How long an executor may take to start its command.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// How long processes may take to end after they were killed.
const KILL_TIMEOUT: Duration = Duration::from_secs(60);

/// Polling interval for events that the system cannot notify us of.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How many times we try to remove a folder or cgroup that is still in use.
const MAX_REMOVE_ATTEMPTS: u32 = 50;

/// How many file operations run at once. More threads would only queue for the same locks in the kernel.
const WORKERS: usize = 8;

/// This process's original open-file limit, saved before the limit was raised. Commands run with the original limit.
static OPEN_FILES: OnceLock<Rlimit> = OnceLock::new();

/// Where the commands' state and the executor binary are stored.
#[derive(Debug, Clone)]
pub struct ProcessConfig {
    /// Folder for the state of the commands and for the executor binary. Only this agent uses the folder. It is created
    /// if it is missing.
    pub folder: PathBuf,
    /// Name of the cgroup below `ekiden` that is dedicated to this agent's commands.
    pub cgroup: String,
    /// How many bytes of `stdout` and of `stderr` the commands that are started from now on keep.
    pub output_limits: [Option<u64>; 2],
}

/// Runs commands as plain trees of processes.
#[derive(Debug, Clone)]
pub struct Process(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    tasks: PathBuf,
    program: PathBuf,
    cgroups: Cgroups,
    output_limits: [Option<u64>; 2],
    /// Where the executors read how much room volumes have reserved.
    reserved: PathBuf,
    reapers: Tasks,
    workers: Semaphore,
    /// Nobody waits for a removal, so removals take turns and leave the processors to the commands that are still ending.
    remover: Mutex<()>,
}

impl Process {
    /// Unpacks the executor, finds the usable cgroups, and raises this process's open-file limit. The higher limit is
    /// needed because each watched command takes a file descriptor.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn open(config: &ProcessConfig) -> Result<Self, Error> {
        let tasks = config.folder.join("tasks");
        std::fs::create_dir_all(&tasks).map_err(Error::io("create", &tasks))?;
        let programs = config.folder.join("programs");
        let program =
            program::unpack(&programs).map_err(Error::io("unpack the executor to", &programs))?;
        let original = OPEN_FILES.get_or_init(|| getrlimit(Resource::Nofile));
        // Try to raise the open-file limit. If that fails, the old limit stays, which is a problem only when a very
        // large number of commands are running.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: original.maximum, ..*original });
        let cgroups = Cgroups::find(&config.cgroup);
        let (output_limits, reserved) = (config.output_limits, config.folder.join("reserved"));
        let (reapers, workers, remover) =
            (Tasks::default(), Semaphore::new(WORKERS), Mutex::default());
        Ok(Self(Arc::new(Inner {
            tasks,
            program,
            cgroups,
            output_limits,
            reserved,
            reapers,
            workers,
            remover,
        })))
    }

    /// Lists this agent's command tasks, including those that have ended.
    ///
    /// # Errors
    /// When the folder that holds the tasks cannot be read.
    pub async fn list(&self) -> Result<Vec<FoundContainer>, Error> {
        self.blocking(Inner::list).await
    }

    /// Kills all commands at once, as a crash of the machine would, and returns how many were running.
    ///
    /// # Errors
    /// When a command does not end.
    pub async fn kill_all(&self) -> Result<usize, Error> {
        let found = self.list().await?;
        let stops = found.iter().map(|found| self.stop_command(&found.name, Duration::ZERO));
        futures_util::future::try_join_all(stops).await?;
        Ok(found.iter().filter(|found| found.state == FoundState::Running).count())
    }

    /// Has the output of all commands leave so many bytes of the disk free, also while the agent is down. May block.
    ///
    /// # Errors
    /// When the note cannot be written. The former one then holds.
    pub fn reserve(&self, bytes: u64) -> std::io::Result<()> {
        let draft = self.0.reserved.with_extension("new");
        std::fs::write(&draft, bytes.to_string())?;
        std::fs::rename(draft, &self.0.reserved)
    }

    /// Divides the processors between all commands and the cgroup `containers`, by their `cpus` in that order. May block.
    pub fn weigh_against(&self, containers: &str, cpus: [f64; 2]) {
        self.0.cgroups.weigh_against(containers, cpus);
    }

    /// The process and cgroups from which to read a command's usage; `None` unless the command is running. May block.
    pub(crate) fn locate(&self, name: &str) -> Option<Location> {
        let State::Running(root) = self.0.folder(name).state().ok()? else { return None };
        let network = self.0.folder(name).network_holder().ok().flatten();
        Some(Location { root, cgroups: self.0.cgroups.of(name), network })
    }

    /// Runs file operations on a thread that may block.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Inner) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let inner = Arc::clone(&self.0);
        let _turn = self.0.workers.acquire().await;
        match tokio::task::spawn_blocking(move || work(&inner)).await {
            Ok(done) => done,
            Err(join_error) => Err(Error::Launch { message: join_error.to_string() }),
        }
    }

    async fn state(&self, name: &str) -> Result<State, Error> {
        let folder = self.0.folder(name);
        self.blocking(move |_| {
            folder.state().map_err(Error::io("read the state of", folder.path()))
        })
        .await
    }

    async fn start_command(&self, name: &str) -> Result<(), Error> {
        let folder = self.0.folder(name);
        let limits = executor::OUTPUT_LIMITS.into_iter().zip(self.0.output_limits);
        let mut executor = Command::new(&self.0.program)
            .arg("run")
            .arg(folder.path())
            .env_clear()
            .envs(limits.filter_map(|(name, limit)| Some((name, limit?.to_string()))))
            .env(executor::RESERVED_BYTES, &self.0.reserved)
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .map_err(Error::io("start", &self.0.program))?;
        let mut reply = String::new();
        if let Some(mut output) = executor.stdout.take() {
            match timeout(START_TIMEOUT, output.read_to_string(&mut reply)).await {
                Ok(Ok(_)) => {}
                Ok(Err(error)) => reply = format!("no answer from the executor: {error}"),
                Err(_) => {
                    reply = format!("the executor did not answer in {} s", START_TIMEOUT.as_secs())
                }
            }
        }
        // The executor may outlive the agent. Tokio would also reap a child that is merely dropped, but asks every such
        // child whenever any of them ends.
        drop(self.0.reapers.spawn(async move { executor.wait().await }));
        match reply.as_str() {
            executor::STARTED => Ok(()),
            executor::CLAIMED => match self.state(name).await? {
                State::Running(_) | State::Ended(_) => Ok(()),
                State::Unknown | State::Created | State::Abandoned => {
                    Err(Error::UnknownContainer { name: name.to_owned() })
                }
            },
            "" => Err(Error::Launch {
                message: "the executor ended before it started the command".to_owned(),
            }),
            message => Err(Error::Launch { message: message.to_owned() }),
        }
    }

    async fn stop_command(&self, name: &str, grace: Duration) -> Result<(), Error> {
        let stopped =
            timeout(grace.saturating_add(KILL_TIMEOUT), self.stop_and_wait(name, grace)).await;
        stopped.unwrap_or_else(|_| {
            Err(Error::Unkillable { name: name.to_owned(), after: KILL_TIMEOUT })
        })
    }

    async fn stop_and_wait(&self, name: &str, grace: Duration) -> Result<(), Error> {
        let grace_ms = u64::try_from(grace.as_millis()).unwrap_or(u64::MAX);
        let mut is_requested = false;
        loop {
            let folder = self.0.folder(name);
            let state;
            (state, is_requested) = self
                .blocking(move |_| {
                    let state =
                        folder.state().map_err(Error::io("read the state of", folder.path()))?;
                    let asks = matches!(state, State::Running(_)) && !is_requested;
                    let requested =
                        if asks { folder.request_stop(grace_ms) } else { Ok(is_requested) };
                    Ok((state, requested.map_err(Error::io("stop", folder.path()))?))
                })
                .await?;
            match state {
                State::Unknown | State::Ended(_) => return Ok(()),
                State::Created => {
                    let folder = self.0.folder(name);
                    self.blocking(move |_| {
                        folder.fence().map_err(Error::io("cancel", folder.path()))
                    })
                    .await?;
                }
                State::Abandoned => return self.clean_up(name).await,
                State::Running(_) if !is_requested => sleep(POLL_INTERVAL).await,
                State::Running(executor) => wait_for_process(&executor).await,
            }
        }
    }

    /// Kills a command's remaining processes after its executor was killed.
    async fn clean_up(&self, name: &str) -> Result<(), Error> {
        loop {
            let folder = self.0.folder(name);
            let killed =
                self.blocking(move |inner| Ok(folder.kill_leftovers(&inner.cgroups))).await?;
            if killed == 0 {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn wait_for_exit(&self, name: &str) -> Exit {
        loop {
            match self.state(name).await {
                Ok(State::Unknown) => return Exit::Vanished,
                Ok(State::Ended(exit)) => return Exit::Process(exit),
                Ok(State::Running(executor)) => wait_for_process(&executor).await,
                Ok(State::Created) => sleep(POLL_INTERVAL * 10).await,
                Ok(State::Abandoned) => {
                    if let Err(error) = self.clean_up(name).await {
                        tracing::warn!(
                            "could not kill the remaining processes of `{name}`: {error}"
                        );
                    }
                    return Exit::Process(ProcessExit::Unknown);
                }
                Err(error) => {
                    tracing::warn!("cannot tell whether `{name}` is still running: {error}");
                    sleep(Duration::from_secs(1)).await;
                }
            }
        }
    }

    async fn remove_command(&self, name: &str) -> Result<(), Error> {
        self.stop_command(name, Duration::ZERO).await?;
        let mut attempts = 0;
        loop {
            attempts += 1;
            let (folder, cgroup_name) = (self.0.folder(name), name.to_owned());
            let turn = self.0.remover.lock().await;
            let removal = self.blocking(move |inner| {
                inner.cgroups.remove(&cgroup_name)?;
                folder.remove().map_err(Error::io("remove", folder.path()))
            });
            let removed = removal.await;
            drop(turn);
            match removed {
                // It may take the kernel a moment to release the last process.
                Err(Error::Io { .. }) if attempts < MAX_REMOVE_ATTEMPTS => {
                    sleep(POLL_INTERVAL).await
                }
                removed => return removed,
            }
        }
    }
}

impl Inner {
    fn folder(&self, name: &str) -> TaskFolder {
        TaskFolder::new(&self.tasks, name)
    }

    fn create(
        &self,
        spec: &ProcessSpec,
        account: Option<(u32, u32, Vec<u32>)>,
    ) -> Result<(), Error> {
        let folder = self.folder(&spec.name);
        let state = folder.state().map_err(Error::io("read the state of", folder.path()))?;
        if !matches!(state, State::Unknown | State::Created) {
            return Ok(());
        }
        let task_cgroups = self.cgroups.make(spec)?;
        let mut limits: Vec<Limit> = spec
            .limits
            .iter()
            .map(|limit| Limit { name: limit.name.clone(), soft: limit.soft, hard: limit.hard })
            .collect();
        let has_own = limits.iter().any(|limit| limit.name == "NOFILE");
        if let Some(original) = OPEN_FILES.get().filter(|_| !has_own) {
            let Rlimit { current, maximum } = *original;
            limits.push(Limit { name: "NOFILE".to_owned(), soft: current, hard: maximum });
        }
        let oom_score_adj = spec.memory_reservation_bytes.and_then(memory::oom_score_adj);
        let around = &spec.surroundings;
        let holder =
            around.holder_pid.map(Identity::of).transpose().map_err(|error| Error::Launch {
                message: format!(
                    "the container that holds the task's namespaces has ended: {error}"
                ),
            })?;
        let network = around.joins_network.then_some(["net", "uts"]).into_iter().flatten();
        let namespaces = network.chain((around.ipc == Ipc::Holder).then_some("ipc"));
        let spec = Spec {
            holder: holder.map(|it| (it.pid, it.start)),
            namespaces: namespaces.map(str::to_owned).collect(),
            shm_mebibytes: match around.ipc {
                Ipc::Private(size) => Some(size.unwrap_or(0)),
                Ipc::Host | Ipc::Holder => None,
            },
            has_terminal: around.has_terminal,
            program: spec.program.clone(),
            arguments: spec.arguments.clone(),
            environment: spec.environment.clone(),
            sandbox: PathBuf::from(&spec.sandbox),
            user: spec.user.clone(),
            account,
            limits,
            cgroups: task_cgroups.folders,
            memory: task_cgroups.memory,
            pids: task_cgroups.pids,
            volumes: spec.volumes.iter().map(volume).collect(),
            oom_score_adj,
        };
        folder.make(&spec).map_err(Error::io("write", folder.path()))
    }

    fn list(&self) -> Result<Vec<FoundContainer>, Error> {
        let entries = std::fs::read_dir(&self.tasks).map_err(Error::io("list", &self.tasks))?;
        let mut found = Vec::new();
        for entry in entries {
            let entry = entry.map_err(Error::io("list", &self.tasks))?;
            let Ok(name) = entry.file_name().into_string() else { continue };
            if !name.starts_with(Kind::Process.prefix()) {
                continue;
            }
            let folder = self.folder(&name);
            let state = folder.state().map_err(Error::io("read the state of", folder.path()))?;
            if let Some(state) = state.found() {
                found.push(FoundContainer { name, labels: Default::default(), state });
            }
        }
        Ok(found)
    }
}

/// Resolves the uid and gids of a user who is defined in a directory service such as LDAP. The executor cannot query
/// such a service itself.
async fn directory_account(user: Option<&str>) -> Result<Option<(u32, u32, Vec<u32>)>, Error> {
    let Some(user) = user else { return Ok(None) };
    let local = Path::new("/etc/passwd");
    let users = tokio::fs::read_to_string(local).await.map_err(Error::io("read", local))?;
    if account::is_local(&users, user) {
        return Ok(None);
    }
    let failed = |message| Error::Launch { message };
    let found = account::find(user).await.map_err(|error| failed(error.to_string()))?;
    match found {
        Some(account::Account { user, group, groups }) => Ok(Some((user, group, groups))),
        None => Err(failed(format!("this machine has no user `{user}`"))),
    }
}

fn volume(given: &VolumeMount) -> Volume {
    let VolumeMount { source, target, is_writable } = given;
    Volume { source: source.into(), target: target.into(), is_writable: *is_writable }
}

/// Waits until a process has ended.
async fn wait_for_process(process: &Identity) {
    let pid = i32::try_from(process.pid).ok().and_then(Pid::from_raw);
    let handle = pid.and_then(|pid| pidfd_open(pid, PidfdFlags::empty()).ok());
    // Another process may have reused the pid before the pidfd was opened. If the original process is still alive now,
    // that cannot have happened, so the pidfd refers to the original process.
    if !process.is_alive() {
        return;
    }
    #[expect(
        deprecated,
        reason = "its condition is met: an `OwnedFd` keeps its file descriptor while it is registered"
    )]
    let registered = handle.map(|handle| AsyncFd::with_interest(handle, Interest::READABLE));
    match registered {
        // The handle becomes readable when the process ends, and not before.
        Some(Ok(handle)) => match handle.readable().await {
            Ok(_) | Err(_) => {}
        },
        // Fall back to polling if no pidfd is available. That happens when the kernel is too old or too many files are
        // open.
        Some(Err(_)) | None => sleep(POLL_INTERVAL * 10).await,
    }
}

impl Containerizer for Process {
    fn probe(&self) -> BoxFuture<'_, Result<EngineInfo, Error>> {
        async { Ok(EngineInfo { version: "own".to_owned(), api_version: "none".to_owned() }) }
            .boxed()
    }

    fn pull<'a>(&'a self, _request: &'a Pull<'a>) -> BoxFuture<'a, Result<PullOutcome, Error>> {
        async { Err(Error::Unsupported { what: "images without Docker" }) }.boxed()
    }

    fn create<'a>(&'a self, _spec: &'a ContainerSpec) -> BoxFuture<'a, Result<(), Error>> {
        async { Err(Error::Unsupported { what: "images without Docker" }) }.boxed()
    }

    fn create_process<'a>(&'a self, spec: &'a ProcessSpec) -> BoxFuture<'a, Result<(), Error>> {
        async move {
            let account = directory_account(spec.user.as_deref()).await?;
            let spec = spec.clone();
            self.blocking(move |inner| inner.create(&spec, account)).await
        }
        .boxed()
    }

    fn start<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        self.start_command(name).boxed()
    }

    fn inspect<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Inspection, Error>> {
        async move {
            match self.state(name).await? {
                State::Unknown | State::Created => {
                    Err(Error::UnknownContainer { name: name.to_owned() })
                }
                State::Running(_) | State::Ended(_) | State::Abandoned => {
                    Ok(Inspection { json: String::new(), addresses: Vec::new() })
                }
            }
        }
        .boxed()
    }

    /// Changes only the cgroups, from which the executor also reads the limit that it reports.
    fn resize<'a>(&'a self, name: &'a str, limits: Limits) -> BoxFuture<'a, Result<(), Error>> {
        let name = name.to_owned();
        self.blocking(move |inner| inner.cgroups.resize(&name, limits)).boxed()
    }

    fn stop<'a>(&'a self, name: &'a str, grace: Duration) -> BoxFuture<'a, Result<(), Error>> {
        self.stop_command(name, grace).boxed()
    }

    fn wait<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Exit> {
        self.wait_for_exit(name).boxed()
    }

    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        self.remove_command(name).boxed()
    }

    /// Lists all command tasks in this containerizer's folder. They all belong to this agent, so there is no need to
    /// filter by label.
    fn containers<'a>(
        &'a self,
        _label: &'a str,
        _value: &'a str,
    ) -> BoxFuture<'a, Result<Vec<FoundContainer>, Error>> {
        self.list().boxed()
    }

    /// Does nothing, since commands write to their sandbox themselves.
    fn copy_output<'a>(
        &'a self,
        _name: &'a str,
        _sandbox: &'a Path,
    ) -> BoxFuture<'a, Result<(), Error>> {
        async { Ok(()) }.boxed()
    }
}
