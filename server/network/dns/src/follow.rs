//! Keeps the zone up to date. Reads the directory of agents, frameworks and tasks as a stream from the leading master,
//! and resolves the host names of masters and schedulers.
//!
//! While no master is reachable, the zone is left unchanged.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use futures_util::future::join_all;
use host::clock::Clock;
use host::trouble::Trouble;
use http::{Method, Request, StatusCode, header};
use http_body_util::BodyExt as _;
use net::detector::Detector;
use net::{client, tls};
use tokio::net::lookup_host;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use web::auth::Login;
use wire::consumers::Heartbeat;
use wire::directory::{Key, PATH, Update};
use wire::members::{self, Member, Members, Role};

use super::Server;
use super::names::{Data, Records};
use super::zone::Zone;

const RETRY: Duration = Duration::from_millis(250);
/// Time limit for connecting, fetching the list of masters, or resolving a host.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// A stream that is silent for this long is considered dead.
const STREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// How often the host names of the masters and frameworks are resolved again, even if the leader and the frameworks
/// have not changed.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(30);
/// Maximum size of one line of the master's stream, enough for about a million tasks.
const MAX_LINE: usize = 512 << 20;

const REFUSED: &str = "the masters refuse this name server; put a valid token of the role `balancer` into --credentials_file";

/// Applies updates from whichever master is the leader, and reports to it at `listed_at`, until `stop` resolves.
pub async fn run(
    server: Arc<Server>,
    detector: Detector,
    login: Login,
    listed_at: String,
    stop: impl Future<Output = ()>,
) {
    let (leader, changes) = watch::channel(String::new());
    let follower = Follower { server: &server, login: &login, leader, trouble: Trouble::default() };
    let report = async |method: Method| {
        let (master, heartbeat) =
            (changes.borrow().clone(), Heartbeat { problem: server.problem(), balancer: None });
        let request = Request::builder()
            .method(method)
            .uri(&listed_at)
            .header(header::CONTENT_TYPE, "application/json");
        let request =
            login.sign(request.body(Bytes::from(serde_json::to_vec(&heartbeat).ok()?)).ok()?);
        client::send(tls::connect(&master).await.ok()?, request).await.ok()
    };
    let beat = async {
        let _ = changes.clone().changed().await;
        loop {
            let _ = timeout(REQUEST_TIMEOUT, report(Method::PUT)).await;
            sleep(web::consumers::HEARTBEAT).await;
        }
    };
    tokio::select! {
        () = follower.run(detector) => {}
        () = look_up_hosts(&server, &login, changes.clone()) => {}
        () = beat => {}
        () = stop => {}
    }
    let _ = timeout(Duration::from_secs(1), report(Method::DELETE)).await;
}

struct Follower<'a> {
    server: &'a Server,
    login: &'a Login,
    /// A channel that carries the leading master's address. The address is sent again whenever there may be new host
    /// names to resolve.
    leader: watch::Sender<String>,
    trouble: Trouble,
}

impl Follower<'_> {
    async fn run(mut self, mut detector: Detector) {
        loop {
            let master = detector.next_address();
            self.server.health().master = Some(master.clone());
            let outcome = tokio::select! {
                outcome = self.read(&master) => outcome,
                () = detector.leader_other_than(&master) => continue,
            };
            match outcome {
                Ok(leader) if detector.redirect(&leader) => continue,
                Ok(_) => {}
                Err(error) => {
                    let problem = format!("cannot get updates from the master {master}: {error:#}");
                    if self.trouble.failed(&problem) {
                        warn!("{problem}; serving the last known records");
                    }
                    self.server.health().master_problem = Some(problem);
                }
            }
            detector.note_failure();
            let _ = timeout(RETRY, detector.leader_changed()).await;
        }
    }

    /// Reads the stream of updates from `master` until the stream fails. If `master` responds with a redirect, returns
    /// the leader's address instead.
    async fn read(&mut self, master: &str) -> anyhow::Result<String> {
        let request = self.login.sign(Request::get(PATH).body(Bytes::new())?);
        let open = async { client::send(tls::connect(master).await?, request).await };
        let (head, mut body) =
            timeout(REQUEST_TIMEOUT, open).await.context("no answer")??.into_parts();
        if let Some(location) = head.headers.get(header::LOCATION) {
            let leader = location.to_str()?.split('/').nth(2);
            return Ok(leader.context("the redirect has no leader address")?.to_owned());
        }
        if matches!(head.status.as_u16(), 401 | 403 | 429) {
            self.server.health().is_unauthorized = true;
            anyhow::bail!(REFUSED);
        }
        anyhow::ensure!(head.status == StatusCode::OK, "GET {PATH} returned {}", head.status);
        let mut line = Vec::new();
        loop {
            let frame =
                timeout(STREAM_IDLE_TIMEOUT, body.frame()).await.context("the stream timed out")?;
            let data = frame.context("it has closed the stream")??.into_data().unwrap_or_default();
            for piece in data.split_inclusive(|byte| *byte == b'\n') {
                line.extend_from_slice(piece);
                anyhow::ensure!(line.len() <= MAX_LINE, "a line has more than {MAX_LINE} bytes");
                if line.ends_with(b"\n") {
                    // Applying the state of a large cluster takes seconds. Use `block_in_place`, so that this work does
                    // not delay DNS queries.
                    tokio::task::block_in_place(|| self.apply(master, &std::mem::take(&mut line)))?;
                }
            }
        }
    }

    fn apply(&mut self, master: &str, line: &[u8]) -> serde_json::Result<()> {
        let update: Update = serde_json::from_slice(line)?;
        change(self.server, |zone, now| zone.apply(&update, now));
        if update.is_first {
            info!("receiving updates from the leading master {master}");
            self.trouble.ended();
            let mut health = self.server.health();
            (health.master_problem, health.is_unauthorized) = (None, false);
        }
        if update.changes.iter().any(|(key, _)| matches!(key, Key::Leader | Key::Framework(_))) {
            self.leader.send_replace(master.to_owned());
        }
        Ok(())
    }
}

/// Applies `edit` to a copy of the zone and publishes the copy. All callers run in the same task, so two edits cannot
/// overlap and overwrite each other.
fn change(server: &Server, edit: impl FnOnce(&mut Zone, u32)) {
    let mut zone = Zone::clone(&server.zone.load());
    edit(&mut zone, u32::try_from(Clock.wall().as_millis() / 1_000).unwrap_or(0));
    server.zone.store(Arc::new(zone));
}

async fn look_up_hosts(server: &Server, login: &Login, mut leader: watch::Receiver<String>) {
    let (mut masters, mut known) = (Vec::new(), BTreeMap::new());
    let _ = leader.changed().await;
    loop {
        let address = leader.borrow_and_update().clone();
        let listed = timeout(REQUEST_TIMEOUT, list_masters(&address, login)).await.ok().flatten();
        let pause = if listed.is_some() { LOOKUP_INTERVAL } else { REQUEST_TIMEOUT };
        masters = listed.unwrap_or(masters);
        let zone = server.zone.load_full();
        let mut hosts: BTreeSet<_> = zone.frameworks().map(|(.., host)| host.to_owned()).collect();
        hosts.extend(masters.iter().map(|master| host_of(master).to_owned()));
        // If a lookup fails, keep the host's previous addresses.
        known.retain(|host, _| hosts.contains(host));
        known.extend(join_all(hosts.into_iter().map(look_up)).await.into_iter().flatten());
        let records = host_records(server, &masters, &known);
        change(server, |zone, now| zone.set_hosts(records, now));
        sleep(RETRY).await;
        let _ = timeout(pause, leader.changed()).await;
    }
}

fn host_records(
    server: &Server,
    masters: &[Member],
    known: &BTreeMap<String, Vec<IpAddr>>,
) -> BTreeSet<(String, Data)> {
    let zone = server.zone.load();
    let ips = |host: &str| known.get(host).cloned().unwrap_or_default();
    let mut records = Records::new(&server.settings.domain);
    for (position, master) in masters.iter().enumerate() {
        // A lone master has no peer address to resolve, so use the leader's address.
        let ips =
            if masters.len() == 1 { Vec::from_iter(zone.leader()) } else { ips(host_of(master)) };
        records.master(position, &ips);
    }
    for (_, name, host) in zone.frameworks() {
        records.scheduler(name, &ips(host));
    }
    records.all
}

async fn list_masters(leader: &str, login: &Login) -> Option<Vec<Member>> {
    let stream = tls::connect(leader).await.ok()?;
    let request = login.sign(Request::get(members::PATH).body(Bytes::new()).ok()?);
    let body =
        client::send(stream, request).await.ok()?.into_body().collect().await.ok()?.to_bytes();
    let Members { mut members } = serde_json::from_slice(&body).ok()?;
    members.retain(|member| member.role != Role::Invited);
    Some(members)
}

fn host_of(master: &Member) -> &str {
    master.address.rsplit_once(':').unwrap_or_default().0.trim_matches(['[', ']'])
}

async fn look_up(host: String) -> Option<(String, Vec<IpAddr>)> {
    let found = timeout(REQUEST_TIMEOUT, lookup_host((host.clone(), 0))).await.ok()?.ok()?;
    Some((host, found.map(|address| address.ip()).collect()))
}
