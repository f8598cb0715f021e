//! Fetches routes from Marathon and sends reports to Marathon.
//!
//! The latest routes are cached in a file, so that a balancer can start serving while Marathon is unreachable.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use bytes::Bytes;
use host::durable;
use host::trouble::Trouble;
use http::{HeaderMap, Method};
use tokio::net::UnixListener;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, info, warn};
use wire::consumers::Balancer;
use wire::routes::{BALANCERS_PATH, ROUTES_PATH, Report, Routes};

use super::admin::Status;
use super::client::{Client, Unauthorized};
use super::heartbeat::Pulse;
use super::protections::Protections;
use super::waiting;

/// Interval between reports to Marathon. A new leader does not know this balancer until the balancer's next report.
const HEARTBEAT: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(250);
/// The pause between two requests for routes, unless the first has waited for [`QUIET`].
const PAUSE: Duration = Duration::from_millis(20);
const QUIET: Duration = Duration::from_millis(200);

const ROUTES_FILE: &str = "routes.json";
const PROTECTIONS_FILE: &str = "protections.json";

/// The latest routes, or `None` while no routes are known. The first value is published when the first request to
/// Marathon completes. If that request fails, the first value is read from the cache file instead.
pub(super) type Latest = Option<Arc<Routes>>;

pub(super) struct Feed {
    client: Client,
    /// API path to which this balancer sends its reports. The path contains the balancer's name. See [`name`].
    own_path: String,
    /// Where this balancer stands in the masters' list of consumers, under a name that outlasts restarts.
    listed_at: String,
    folder: PathBuf,
    status: watch::Sender<Status>,
}

/// The name under which Marathon waits for this balancer. Each HAProxy has a new one, so that balancers on cloned machines
/// never share a name, and a balancer that adopts an HAProxy takes the place of its predecessor.
pub(super) async fn name(folder: &Path, has_adopted: bool) -> String {
    let file = folder.join("name");
    let earlier = tokio::fs::read_to_string(&file).await.ok().filter(|_| has_adopted);
    let id = earlier.and_then(|it| it.parse().ok()).unwrap_or_else(uuid::Uuid::new_v4);
    // Without the file, kills wait a little longer after a restart.
    let _ = tokio::fs::write(&file, id.to_string()).await;
    format!("lb-{id}")
}

impl Feed {
    pub(super) fn new(
        client: Client,
        folder: &Path,
        name: &str,
        listed_at: String,
        status: watch::Sender<Status>,
    ) -> Self {
        let own_path = format!("{BALANCERS_PATH}/{name}");
        Self { client, own_path, listed_at, folder: folder.to_owned(), status }
    }

    /// Starts a task that watches Marathon's routes and sends this load balancer's reports. When `stop` is cancelled,
    /// the task deregisters the load balancer, provided that `closed` has been cancelled too.
    pub(super) fn start(
        self,
        (pulse, held): (Pulse, UnixListener),
        tracker: &TaskTracker,
        stop: &CancellationToken,
        closed: CancellationToken,
    ) -> (watch::Receiver<Latest>, watch::Sender<Report>) {
        let (publish, routes) = watch::channel(None);
        let (drained, reports) = watch::channel(Report::default());
        let (stop, measured, status) = (stop.clone(), routes.clone(), self.status.subscribe());
        tracker.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = self.follow(publish) => {}
                () = self.keep_reporting(reports) => {}
                () = waiting::answer(&held, &status, |app| self.wake(app)) => {}
                () = self.keep_beating(&pulse) => {}
                () = pulse.keep_measuring(measured) => {}
            }
            if !closed.is_cancelled() {
                return;
            }
            // If deregistering fails, Marathon expires this balancer shortly afterwards.
            let leave = |path| timeout(HEARTBEAT, self.request(Method::DELETE, path, None));
            let _ = tokio::join!(leave(&self.own_path), leave(&self.listed_at));
        });
        (routes, drained)
    }

    async fn follow(&self, publish: watch::Sender<Latest>) {
        let (mut known, mut trouble) = (None, Trouble::default());
        let mut protections = self.stored(PROTECTIONS_FILE).await.unwrap_or_default();
        loop {
            let began = Instant::now();
            let error = self.poll(&mut known, &mut protections, &publish).await.err();
            let problem = error.as_ref().map(|error| format!("{error:#}"));
            match &problem {
                Some(problem) if trouble.failed(problem) => {
                    warn!("cannot update the routes; still using the last known ones: {problem}");
                    if publish.borrow().is_none() {
                        let mut routes = self.stored(ROUTES_FILE).await;
                        if let Some(routes) = &mut routes {
                            self.protect(routes, &mut protections).await;
                        }
                        publish.send_replace(routes.map(Arc::new));
                    }
                }
                None if trouble.ended() => info!("Marathon is reachable again"),
                Some(_) | None => {}
            }
            let pause = if problem.is_some() { RETRY } else { PAUSE };
            self.status.send_modify(|status| {
                // A refusal stands until Marathon has accepted a request.
                status.is_unauthorized =
                    error.is_some_and(|error| status.is_unauthorized || error.is::<Unauthorized>());
                status.marathon_problem = problem;
            });
            // The first change after a quiet time is often followed by the one that held requests wait for.
            if pause == RETRY || began.elapsed() < QUIET {
                sleep(pause).await;
            }
        }
    }

    /// Waits until Marathon has routes with a revision other than `known`, and publishes those routes. If the request
    /// fails, `known` is reset to `None`.
    async fn poll(
        &self,
        known: &mut Option<u64>,
        protections: &mut Protections,
        publish: &watch::Sender<Latest>,
    ) -> Result<()> {
        let after = known.take();
        if after.is_none() {
            // Register with Marathon (by sending an empty report) before fetching the routes. Otherwise Marathon would
            // not know about this balancer, and could kill a task listed in those routes without waiting for this
            // balancer to drain the task.
            self.report(&Report::default()).await?;
        }
        let query = after.map(|revision| format!("?after={revision}")).unwrap_or_default();
        let path = format!("{ROUTES_PATH}{query}");
        // The reports notice within a second that a master's machine is lost, while this request would wait on.
        let body = tokio::select! {
            biased;
            body = self.request(Method::GET, &path, None) => body?,
            () = self.client.turned(), if after.is_some() => Bytes::new(),
        };
        if body.is_empty() && after.is_some() {
            *known = after;
            return Ok(());
        }
        let mut routes: Routes =
            serde_json::from_slice(&body).context("Marathon's routes cannot be read")?;
        *known = Some(routes.revision);
        self.protect(&mut routes, protections).await;
        publish.send_replace(Some(Arc::new(routes)));
        self.store(ROUTES_FILE, body).await;
        Ok(())
    }

    async fn protect(&self, routes: &mut Routes, protections: &mut Protections) {
        if protections.follow(routes) {
            self.store(PROTECTIONS_FILE, serde_json::json!(protections).to_string().into()).await;
        }
        let lost = Vec::from_iter(protections.lost().take(Balancer::MAX_ENTRIES).cloned());
        if !lost.is_empty() && lost != self.status.borrow().lost_protections {
            warn!(
                "keeping the passwords and allowed networks that the restored masters lack: {}",
                lost.join(", ")
            );
        }
        self.status.send_modify(|status| status.lost_protections = lost);
    }

    async fn stored<T: serde::de::DeserializeOwned>(&self, name: &str) -> Option<T> {
        serde_json::from_slice(&tokio::fs::read(self.folder.join(name)).await.ok()?).ok()
    }

    async fn store(&self, name: &str, bytes: Bytes) {
        let file = self.folder.join(name);
        let store = move || durable::replace(&file, &bytes, durable::PRIVATE);
        if let Ok(Err(error)) = tokio::task::spawn_blocking(store).await {
            warn!("could not write {name} in {}: {error}", self.folder.display());
        }
    }

    async fn wake(&self, app: String) {
        if let Err(error) =
            self.report(&Report { waiting: vec![app.clone()], ..Report::default() }).await
        {
            debug!("could not ask Marathon to wake {app}: {error:#}");
        }
    }

    async fn keep_reporting(&self, mut reports: watch::Receiver<Report>) {
        loop {
            tokio::select! {
                Ok(()) = reports.changed() => {}
                () = sleep(HEARTBEAT) => {}
            }
            let report = reports.borrow_and_update().clone();
            if let Err(error) = self.report(&report).await {
                debug!("could not report to Marathon: {error:#}");
            }
        }
    }

    async fn keep_beating(&self, pulse: &Pulse) {
        loop {
            let news = pulse.news();
            let json = serde_json::to_vec(&pulse.heartbeat(self.client.own_ip().await));
            if let Err(error) =
                self.request(Method::PUT, &self.listed_at, json.ok().map(Bytes::from)).await
            {
                debug!("could not tell Marathon how this balancer is: {error:#}");
            }
            let _ = timeout(web::consumers::HEARTBEAT, news).await;
        }
    }

    async fn report(&self, report: &Report) -> Result<()> {
        let json = serde_json::to_vec(report)?;
        // Masters refuse a report with members that they do not know.
        let query =
            self.client.own_ip().await.map(|it| format!("?address={it}")).unwrap_or_default();
        self.request(Method::PUT, &format!("{}{query}", self.own_path), Some(json.into()))
            .await
            .map(drop)
    }

    async fn request(&self, method: Method, path: &str, json: Option<Bytes>) -> Result<Bytes> {
        let (status, body) =
            Box::pin(self.client.send(method, path, HeaderMap::new(), json)).await?;
        if status.is_success() {
            return Ok(body);
        }
        let error =
            anyhow!("Marathon answered with {status}: {:.200}", String::from_utf8_lossy(&body));
        Err(if matches!(status.as_u16(), 401 | 403 | 429) {
            error.context(Unauthorized)
        } else {
            error
        })
    }
}
