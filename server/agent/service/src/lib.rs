//! The Mesos agent: the driver of `agent-core`, the link to the master, the work directory and the HTTP API on port
//! 5051.
//!
//! [`start`] recovers the agent from its work directory and starts all background tasks; the caller binds the socket
//! and serves the router. Containers outlive this process: they keep running when it stops, and the next start finds
//! them again.
#![forbid(unsafe_code)]

mod activity;
mod config;
mod content;
mod copying;
mod driver;
mod effects;
mod engine;
mod executor_calls;
mod full_disk;
mod head_start;
mod http;
mod images;
mod java_library;
mod journal;
mod libprocess;
mod line_times;
mod link;
mod machine;
mod nested_output;
mod network;
mod output_bounds;
mod prober;
mod reconfiguration;
mod room;
mod sampling;
mod sandbox_access;
mod sandboxes;
mod sessions;
mod tokens;
mod volumes;
mod weights;
mod work_dir;

use std::path::Path;
use std::sync::{Arc, OnceLock};

use agent_core::{Agent, Settings};
use bytes::Bytes;
use containerizer::{
    Containerizer, Docker, DockerConfig, Engines, Fetcher, FetcherConfig, Meter, NoOp, Process,
    ProcessConfig, TaskAccess, TaskAccessByKind,
};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{error, info, warn};

pub use self::config::{AgentConfig, Commands, Engine, Executors, FetchConfig, ImageGc, Retention};
pub use self::copying::{Offsite, SnapshotConfig};
pub use self::engine::release_subpaths;
pub use self::java_library::JavaLibrary;
pub use self::machine::simulate_reboot;
pub use self::network::{remove_network, try_wireguard};
pub use self::output_bounds::OutputBounds;
pub use self::reconfiguration::{Policy, UnknownPolicy};
pub use self::work_dir::admitted_ip;

use host::clock::Clock;

use self::activity::Activity;
use self::content::Content;
use self::copying::Copier;
use self::driver::Driver;
use self::effects::EffectRunner;
use self::engine::{Containers, LaunchServices};
use self::executor_calls::ExecutorCalls;
use self::http::{Api, ExecutorApi, Instruments};
use self::images::Images;
use self::libprocess::{Adapter, Roster};
use self::line_times::LineTimes;
use self::link::Link;
use self::prober::Prober;
use self::reconfiguration::Offered;
use self::sessions::Sessions;
use self::tokens::Tokens;
use self::work_dir::WorkDir;

/// Capacity of the driver's command queue; senders wait while it is full.
const INBOX: usize = 4_096;

/// Why the agent could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    WorkDir(#[from] work_dir::Error),
    #[error(transparent)]
    Journal(#[from] journal::Error),
    #[error("this version cannot read the journal `{path}`; start the version that wrote it")]
    Unreadable {
        path: String,
        #[source]
        source: agent_core::UnreadableRecord,
    },
    #[error(transparent)]
    Machine(#[from] machine::Error),
    #[error(transparent)]
    Disk(#[from] volumes::UnusableDisk),
    #[error(
        "this agent's resources no longer cover its reservations and volumes: {0}; start it with the earlier --resources, and remove those first"
    )]
    Uncovered(String),
    #[error("this agent cannot run commands: {0}")]
    Commands(#[source] containerizer::Error),
    #[error("cannot use the fetcher cache in `{path}`: {source}")]
    Fetcher { path: String, source: std::io::Error },
}

/// The master has shut this agent down, for example because an operator marked it gone.
#[derive(Debug, Clone, thiserror::Error)]
#[error("the master has shut this agent down: {0}")]
pub struct ShutDownByMaster(String);

/// A running agent.
#[derive(Debug)]
pub struct Service {
    /// Routes to serve on the agent's port.
    pub router: axum::Router,
    /// Set before the agent stops, if the master ordered the shutdown.
    pub shutdown_reason: Arc<OnceLock<ShutDownByMaster>>,
}

/// Recovers the agent and starts its driver and its link to the master; both run until `stop` is cancelled.
///
/// The agent itself cancels `stop` when the master orders it to shut down, and after a fatal error such as an
/// unwritable journal. A full disk is not fatal: the driver waits until there is space.
pub fn start(
    config: AgentConfig,
    clock: Clock,
    tracker: TaskTracker,
    stop: CancellationToken,
) -> BoxFuture<'static, Result<Service, StartError>> {
    // The code of an `async fn` is compiled in the crate that awaits it. Boxed, the agent is compiled here.
    Box::pin(recover_and_start(config, clock, tracker, stop))
}

async fn recover_and_start(
    config: AgentConfig,
    clock: Clock,
    tracker: TaskTracker,
    stop: CancellationToken,
) -> Result<Service, StartError> {
    let started = clock.wall();
    let (activity, recovery_start) = (Activity::default(), tokio::time::Instant::now());
    let mut work_dir = WorkDir::open(&config)?;
    let records = work_dir.read_journal(&config).await?;
    let gpus = machine::gpus(&config.resources, config.gpus.as_deref(), Path::new("/dev"))?;
    let resources = machine::resources(&config.resources, &gpus, work_dir.path())?;
    work_dir.offer(Offered::new(&resources, &config.attributes));
    let settings = settings(&config, &work_dir, &resources, gpus);
    let mut core = Agent::recover(settings, rand::random(), records).map_err(|source| {
        StartError::Unreadable { path: work_dir.journal().display().to_string(), source }
    })?;
    let agent_core::Snapshot { holdings, settings, .. } = core.snapshot();
    let total = holdings.total(&settings.description.info.resources);
    volumes::check_disks(&total.map_err(|it| StartError::Uncovered(it.to_string()))?)?;
    if let Some(id) = core.id() {
        work_dir.reconcile(id.as_str(), config.reconfiguration)?;
    }
    let adoptions = volumes::descriptions::adopt(&mut core, &resources).await;
    let (journal, first_records) =
        full_disk::begin_journal(&work_dir, (&core, adoptions), config.retention, clock, &activity)
            .await?;
    match core.id() {
        Some(id) => {
            info!(agent.id = %id, "agent `{id}` recovered its state from {}", work_dir.path().display())
        }
        None => info!(
            "started a new agent in {}; registering with {}",
            work_dir.path().display(),
            config
                .zk
                .as_ref()
                .map_or_else(|| config.masters.addresses().join(", "), ToString::to_string)
        ),
    }

    let process = commands(&config, &work_dir)?;
    let docker = (config.engine == Engine::Docker).then(|| plain_docker(&config, &work_dir));
    if let Some(docker) = &docker {
        tracker.spawn(until_stopped(docker.end_abandoned_sessions(), stop.clone()));
    }
    let task_access = task_access(&config, docker.clone(), process.clone());
    let sessions = Sessions::new(Arc::clone(&task_access), tracker.clone(), stop.clone());
    let [meter, sampling] =
        [docker.clone(), docker.clone()].map(|it| Meter::new(it, process.clone()));
    let talkers = process.clone();
    let weights = process.clone().map(|it| (it, format!("agent-{}", work_dir.identity())));
    let gates = docker.as_ref().map(Docker::gates).unwrap_or_default();
    let names = docker.as_ref().map(Docker::names).unwrap_or_default();
    let engines =
        engines(&config, &work_dir, process, (gates, names.clone()), &tracker, stop.clone());
    let (inbox, commands) = mpsc::channel(INBOX);
    let (publisher, snapshot) = watch::channel(Arc::new(core.snapshot()));
    let link = Link::spawn(&config, inbox.clone(), &tracker, stop.clone());
    let disk = full_disk::report_use(work_dir.path().to_owned(), inbox.clone());
    tracker.spawn(until_stopped(disk, stop.clone()));
    let pressure = watch::Sender::default();
    let disks = room::Disks { work_dir: work_dir.path().to_owned(), pressure: pressure.clone() };
    let bounds =
        output_bounds::run(config.output_bounds, talkers, snapshot.clone(), pressure.clone());
    tracker.spawn(until_stopped(bounds, stop.clone()));
    if let Some((commands, containers)) = weights {
        tracker.spawn(until_stopped(
            weights::run(commands, containers, snapshot.clone()),
            stop.clone(),
        ));
    }
    let head_start = head_start::HeadStart::begin(snapshot.clone());
    let sampling = sampling::run(sampling, snapshot.clone(), inbox.clone(), pressure, clock);
    let sampling = head_start.clone().over().then(|()| sampling);
    tracker.spawn(until_stopped(sampling, stop.clone()));
    let prober = Prober::new(task_access, inbox.clone(), tracker.clone(), stop.clone());
    let fetcher = Arc::new(fetcher(&config, &work_dir)?);
    let images = images(&config, &work_dir);
    if let Some((images, gc)) = images.clone().zip(config.image_gc.clone()) {
        tracker.spawn(until_stopped(async move { images.collect(gc).await }, stop.clone()));
    }
    let secrets = engine::SecretFolder::open(work_dir.path(), &core.snapshot());
    let access = sandbox_access::SandboxAccess { readers: config.sandbox_group };
    access.protect_all(work_dir.path(), &core.snapshot());
    let executors = ExecutorApi {
        calls: ExecutorCalls::new(inbox.clone(), tracker.clone()),
        tokens: Tokens::open(work_dir.path()),
        requires_tokens: config.executors.requires_tokens,
        callers: config.callers.clone(),
    };
    let (line_times, noting) = LineTimes::new(clock);
    tracker.spawn(until_stopped(noting, stop.clone()));
    let copier = Copier::start(
        &config,
        &core,
        (snapshot.clone(), disks),
        inbox.clone(),
        (tracker.clone(), stop.clone()),
    );
    let surroundings = content::Surroundings {
        work_dir: work_dir.path().to_owned(),
        docker: docker.is_some().then(|| {
            let (socket, credentials) = (config.docker_socket.clone(), config.credentials.clone());
            Docker::new(DockerConfig { socket, credentials, names, ..DockerConfig::default() })
        }),
        images: images.clone(),
        copier: Arc::clone(&copier),
        snapshot: snapshot.clone(),
        stop: stop.clone(),
    };
    let content = Content::start(surroundings, inbox.clone(), &tracker);
    let services = LaunchServices {
        content: Arc::clone(&content),
        line_times: line_times.clone(),
        tokens: executors.tokens.clone(),
        fetcher: Arc::clone(&fetcher),
        images,
        activity: activity.clone(),
        secrets,
        subpaths: engine::Subpaths::open(work_dir.path(), &core.snapshot()),
        snapshots: snapshot.clone(),
        head_start,
        access,
    };
    tracker.spawn(until_stopped(volumes::follow(snapshot.clone()), stop.clone()));
    let repositories = Arc::clone(&copier.repositories);
    let deleter = volumes::Deleter {
        workshops: Arc::clone(&copier.workshops),
        inbox: inbox.clone(),
        tracker: tracker.clone(),
    };
    let network = network::Network {
        wiring: Arc::new(network::Wiring::new(docker, snapshot.clone()).into()),
        inbox: inbox.clone(),
        tracker: tracker.clone(),
        stop: stop.clone(),
    };
    let containers = Containers::new(engines, services, inbox, tracker.clone(), stop.clone());
    let label = ("ekiden.agent-dir", work_dir.identity().to_owned());
    let shutdown_reason = Arc::default();
    let runner = EffectRunner {
        link,
        containers,
        prober,
        network,
        deleter,
        copier,
        content: Arc::clone(&content),
        executors: executors.calls.clone(),
        label,
        shutdown_reason: Arc::clone(&shutdown_reason),
        stop: stop.clone(),
    };
    tracker.spawn(until_stopped(
        sandboxes::collect(
            work_dir.path().to_owned(),
            config.retention,
            clock,
            snapshot.clone(),
            activity.clone(),
        ),
        stop.clone(),
    ));
    tracker.spawn(activity.clone().time_recovery(recovery_start, snapshot.clone()));
    let messages = Adapter::start(Adapter {
        api: executors.clone(),
        is_trusting: config.executors.trusts_libprocess,
        pid: config.pid(),
        roster: Roster::new(work_dir.path()),
        snapshot: snapshot.clone(),
        tracker: tracker.clone(),
    });
    let instruments = Instruments {
        executors,
        messages,
        sessions,
        meter,
        fetcher,
        activity,
        line_times,
        repositories,
        content,
    };
    let api = Api::new(&config, work_dir.path().to_owned(), started, clock, snapshot, instruments);
    let mut driver = Driver {
        pipeline: runtime::Pipeline::new(core),
        clock,
        journal,
        work_dir,
        new_folders: volumes::NewFolders::default(),
        described: Default::default(),
        runner,
        commands,
        publisher,
        stop: stop.clone(),
        first_records,
        has_space: true,
    };
    tracker.spawn(async move {
        if let Err(error) = driver.run().await {
            error!(
                "the agent is stopping after a fatal error; its containers keep running: {error}"
            );
            driver.stop.cancel();
        }
    });
    Ok(Service { router: http::router(api), shutdown_reason })
}

fn settings(
    config: &AgentConfig,
    work_dir: &WorkDir,
    resources: &model::Resources,
    gpus: Vec<u32>,
) -> Settings {
    Settings {
        description: machine::description(config, resources),
        ip: config.ip.to_string(),
        work_dir: work_dir.path().display().to_string(),
        cluster: config.cluster.clone(),
        directory_id: work_dir.identity().to_owned(),
        nonce: Bytes::copy_from_slice(work_dir.nonce()),
        runs_docker: config.engine != Engine::None,
        runs_processes: config.runs_commands(),
        gpus,
        seccomp_folder: config.seccomp_folder.as_ref().map(|it| it.display().to_string()),
        switches_user: config.commands.switch_user && rustix::process::geteuid().is_root(),
        limits_cpu: config.limits_cpu,
        max_processes: config.commands.max_processes,
        executor_environment: config.commands.environment.clone(),
        java_library: java_library(&config.commands, work_dir),
        sandbox_mount: config.sandbox_mount.clone(),
        kill_grace: config.kill_grace,
        registration_timeout: config.executors.registration_timeout,
        reregistration_timeout: config.executors.reregistration_timeout,
        recovery_timeout: config.executors.recovery_timeout,
        docker_stop_timeout: config.docker_stop_timeout,
        can_encrypt: network::has_kernels_wireguard(),
        site: overlay::Site::new((config.ip, config.port).into()),
        container_dns: config.container_dns.clone(),
        volume_removal_delay: config.volume_removal_delay,
        remove_delay: config.remove_delay,
        max_completed_executors: config.max_completed_executors,
    }
}

/// Puts `libmesos.so` into the work directory, and returns its path. Few commands need it, so the agent starts without.
fn java_library(commands: &Commands, work_dir: &WorkDir) -> Option<String> {
    let library = commands.java_library.filter(|_| commands.is_enabled)?;
    let written = library.write_into(work_dir.path()).inspect_err(|error| {
        let folder = work_dir.path().display();
        warn!("cannot write libmesos.so into {folder}: {error}; executors on the JVM will not find it until the agent is restarted");
    });
    Some(written.ok()?.display().to_string())
}

/// Returns the process containerizer for the agent that uses this work directory.
pub fn processes(work_dir: &Path, identity: &str) -> Result<Process, containerizer::Error> {
    Process::open(&process_config(work_dir, identity))
}

fn process_config(work_dir: &Path, identity: &str) -> ProcessConfig {
    ProcessConfig {
        folder: work_dir.join("meta").join("commands"),
        cgroup: format!("commands-{identity}"),
        output_limits: [None; 2],
    }
}

/// The fetcher that downloads files into sandboxes. Each agent has its own cache.
fn fetcher(config: &AgentConfig, work_dir: &WorkDir) -> Result<Fetcher, StartError> {
    let fetching = &config.fetching;
    let cache_dir = match &fetching.cache_dir {
        Some(shared) => shared.join(work_dir.identity()),
        None => work_dir.path().join("fetched"),
    };
    let path = cache_dir.display().to_string();
    Fetcher::new(FetcherConfig {
        cache_dir,
        cache_size: fetching.cache_size,
        stall_timeout: fetching.stall_timeout,
        frameworks_home: fetching.frameworks_home.clone(),
        limit: fetching.size_limit,
    })
    .map_err(|source| StartError::Fetcher { path, source })
}

/// The process containerizer, if the configuration enables commands.
fn commands(config: &AgentConfig, work_dir: &WorkDir) -> Result<Option<Process>, StartError> {
    if !config.commands.is_enabled {
        return Ok(None);
    }
    if config.commands.switch_user && !rustix::process::geteuid().is_root() {
        warn!(
            "commands run as the agent's own user, because only root can switch users (--switch_user)"
        );
    }
    let process = Process::open(&ProcessConfig {
        output_limits: config.output_bounds.commands,
        ..process_config(work_dir.path(), work_dir.identity())
    });
    process.map(Some).map_err(StartError::Commands)
}

/// Creates the containerizers that the configuration enables. If the Docker Engine is unreachable, the error is only
/// logged, and each container launch tries the engine again.
fn engines(
    config: &AgentConfig,
    work_dir: &WorkDir,
    process: Option<Process>,
    (gates, names): (containerizer::Gates, containerizer::Names),
    tracker: &TaskTracker,
    stop: CancellationToken,
) -> Engines {
    let process = process.map(|process| Arc::new(process) as Arc<dyn Containerizer>);
    let mut engines = Engines { docker: None, process };
    match config.engine {
        Engine::Docker => {
            let docker = Docker::new(DockerConfig {
                socket: config.docker_socket.clone(),
                call_timeout: config.engine_timeout,
                cgroup: Some(format!("agent-{}", work_dir.identity())),
                credentials: config.credentials.clone(),
                log_limit: config.engine_log_limit,
                open_files: config.container_open_files,
                stdout_limit: config.output_limits[0],
                stderr_limit: config.output_limits[1],
                gates,
                names,
                ..DockerConfig::default()
            });
            let probed = docker.clone();
            // Probe the engine in the background, so that a hung engine cannot delay registration with the master.
            tracker.spawn(until_stopped(async move { probe(&probed).await }, stop));
            engines.docker = Some(Arc::new(docker));
        }
        Engine::NoOp => {
            warn!(
                "the `noop` containerizer only pretends to run containers; use it for benchmarks only"
            );
            let noop: Arc<dyn Containerizer> = Arc::new(NoOp::new());
            engines = Engines { docker: Some(Arc::clone(&noop)), process: Some(noop) };
        }
        Engine::None if !config.commands.is_enabled => {
            warn!(
                "this agent cannot run tasks, because no containerizer is enabled (--containerizers)"
            );
        }
        Engine::None => {}
    }
    engines
}

/// A Docker client with default settings, used for images, checks, sessions and resource usage. The defaults are sufficient,
/// because the agent's Docker settings matter only when containers are created.
fn plain_docker(config: &AgentConfig, work_dir: &WorkDir) -> Docker {
    let socket = config.docker_socket.clone();
    let session_notes = Some(work_dir.path().join("meta").join("sessions"));
    Docker::new(DockerConfig { socket, session_notes, ..DockerConfig::default() })
}

/// Opens the record of the images that this agent has pulled. Returns `None` if the agent does not use Docker.
fn images(config: &AgentConfig, work_dir: &WorkDir) -> Option<Images> {
    let meta = work_dir.path().join("meta");
    (config.engine == Engine::Docker)
        .then(|| Images::open(plain_docker(config, work_dir), meta.join("pulled-images.json")))
}

/// Creates the backend through which checks and sessions run commands in a task, and checks reach its network.
fn task_access(
    config: &AgentConfig,
    docker: Option<Docker>,
    process: Option<Process>,
) -> Arc<dyn TaskAccess> {
    if config.engine == Engine::NoOp {
        return Arc::new(NoOp::new());
    }
    Arc::new(TaskAccessByKind {
        docker: docker.map(|docker| Arc::new(docker) as Arc<dyn TaskAccess>),
        process: process.map(|process| Arc::new(process) as Arc<dyn TaskAccess>),
    })
}

/// Runs `work` until it ends or `stop` is cancelled.
async fn until_stopped(work: impl Future<Output = ()>, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = work => {}
    }
}

async fn probe(docker: &Docker) {
    match docker.probe().await {
        Ok(engine) => {
            info!("connected to Docker Engine {} (API {})", engine.version, engine.api_version);
            docker.caveat().await.iter().for_each(|it| warn!("{it}"));
        }
        Err(error) => {
            warn!(
                "the Docker Engine is not answering; containers cannot start until it answers: {error}"
            );
        }
    }
}

#[cfg(test)]
mod tests;
