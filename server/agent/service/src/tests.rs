//! Tests of the whole agent against a fake master.

mod calls;
mod checks;
mod commands;
mod docker;
mod executors;
mod files;
mod full_disk;
mod groups;
mod libprocess;
mod lines;
mod many_tasks;
mod master;
mod permissions;
mod registration;
mod sandbox_access;
mod sandbox_gc;
mod sessions;
pub(super) mod small_disk;
mod usage;

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::response::Response;
use host::clock::Clock;
use http_body_util::BodyExt;
use model::{Attributes, Resources};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt;

pub(super) use self::master::Master;
use super::reconfiguration::Policy;
use super::{AgentConfig, Commands, Engine, Executors, FetchConfig, Retention};

/// An agent that runs in this process.
struct Running {
    router: Router,
    tracker: TaskTracker,
    stop: CancellationToken,
}

impl Running {
    async fn start(config: AgentConfig) -> Self {
        let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
        let service = super::start(config, Clock, tracker.clone(), stop.clone()).await.unwrap();
        Self { router: service.router, tracker, stop }
    }

    /// Stops the agent as if its process had exited; its containers keep running.
    async fn stop(self) {
        self.stop.cancel();
        self.tracker.close();
        self.tracker.wait().await;
    }

    async fn get(&self, path: &str) -> Response {
        self.router.clone().oneshot(Request::get(path).body(Body::empty()).unwrap()).await.unwrap()
    }

    async fn text(&self, path: &str) -> (StatusCode, String) {
        let response = self.get(path).await;
        let status = response.status();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        (status, String::from_utf8(body.into()).unwrap())
    }

    async fn json(&self, path: &str) -> serde_json::Value {
        let (status, text) = self.text(path).await;
        assert_eq!(status, StatusCode::OK, "{text}");
        serde_json::from_str(&text).unwrap()
    }
}

pub(super) fn config(folder: &TempDir, master: &Master, engine: Engine) -> AgentConfig {
    AgentConfig {
        ip: IpAddr::from([127, 0, 0, 91]),
        advertised_ip: IpAddr::from([127, 0, 0, 91]),
        port: 5051,
        hostname: "node1".to_owned(),
        masters: net::masters::Known::fixed(vec![master.address()]),
        node: None,
        zk: None,
        cluster_secret: None,
        work_dir: folder.path().join("work"),
        resources: Resources::parse("cpus:4;mem:1024;disk:1000;ports:[31000-31999]").unwrap(),
        attributes: Attributes::parse("rack:r1").unwrap(),
        domain: None,
        gpus: Some(Vec::new()),
        seccomp_folder: None,
        reconfiguration: Policy::Any,
        engine,
        commands: Commands { is_enabled: true, switch_user: true, ..Commands::default() },
        executors: Executors {
            requires_tokens: false,
            trusts_libprocess: false,
            registration_timeout: Duration::from_secs(60),
            reregistration_timeout: Duration::from_secs(60),
            recovery_timeout: Duration::from_secs(900),
        },
        docker_socket: Path::new("/var/run/docker.sock").to_owned(),
        engine_timeout: Duration::from_secs(60),
        fetching: FetchConfig {
            cache_dir: None,
            cache_size: 1 << 20,
            stall_timeout: Duration::from_secs(5),
            frameworks_home: None,
            size_limit: 1 << 20,
        },
        limits_cpu: false,
        credentials: Default::default(),
        login: Default::default(),
        callers: web::auth::MasterCheck::new(folder.path()),
        output_limits: [None; 2],
        engine_log_limit: None,
        output_bounds: crate::OutputBounds::default(),
        container_open_files: None,
        sandbox_group: None,
        volume_removal_delay: Duration::ZERO,
        snapshots: crate::SnapshotConfig { restic: "restic".into(), offsite: None },
        remove_delay: Duration::from_secs(6 * 3_600),
        kill_grace: Duration::from_secs(5),
        docker_stop_timeout: Duration::ZERO,
        sandbox_mount: "/mnt/mesos/sandbox".to_owned(),
        container_dns: Vec::new(),
        max_completed_executors: 150,
        retention: Retention {
            delay: Duration::from_secs(604_800),
            disk_headroom: 0.1,
            watch_interval: Duration::from_secs(60),
        },
        image_gc: None,
        cluster: "test".to_owned(),
        flags: vec![("port".to_owned(), "5051".to_owned())],
    }
}
