//! Examines the cluster as this machine sees it. The masters' ports, clocks and versions need no credentials.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context as _, Result};
use bytes::Bytes;
use cli::Client;
use cli::flags::Target;
use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use host::clock::Clock;
use http::header::{DATE, SERVER};
use http::{Method, Request, StatusCode};
use net::client;
use net::tls::{self, Role};
use proto::agent_list::{AgentList, AgentState};
use serde_json::Value;
use tokio::time::timeout;
use wire::consumers::Consumers;
use wire::machines::Machines;
use wire::members::{self, LIST_PATH, MasterList, Members};
use wire::network::{ENCRYPTION_PATH, Encryption};

use super::findings::{self, Finding, Greeting, ok, problem, some_of, warning};
use crate::setup::standing;

const TIMEOUT: Duration = Duration::from_secs(5);
/// How many nodes are asked at once.
const AT_ONCE: usize = 256;

pub(super) async fn examine(target: Target) -> Vec<Finding> {
    let client = match target.client() {
        Ok(client) => client,
        Err(error) => {
            return vec![problem(
                "cluster",
                format!("{error:#}"),
                "mend that, or name a cluster with --master",
            )];
        }
    };
    let lists = join_all(client.addresses().iter().map(|it| get(it, LIST_PATH))).await;
    let list = lists
        .into_iter()
        .flatten()
        .find_map(|(_, body)| serde_json::from_slice::<MasterList>(&body).ok());
    let http_port = list.as_ref().map(|it| it.http_port);
    // A single master may be behind a tunnel, under another address than it knows.
    let list = list.filter(|it| it.peers.len() > 1 || client.addresses().len() > 1);
    let masters =
        list.as_ref().map_or_else(|| client.addresses().to_vec(), |it| it.on_port(it.port));
    let (mut greetings, silent) = greet_all(masters).await;
    let mut all: Vec<_> = silent.iter().map(|it| findings::silent_master(it)).collect();
    all.extend(silent.is_empty().then(|| ok("ports", "every master answers this machine")));
    if greetings.is_empty() {
        return all;
    }
    for address in
        list.filter(|_| silent.is_empty()).map(|it| it.on_port(it.http_port)).unwrap_or_default()
    {
        if let Err(error) = standing::connect(address.clone()).await {
            all.push(warning(
                "ports",
                format!("Marathon at {address} does not answer: {error}"),
                "open that port in the firewall",
            ));
        }
    }
    all.extend(protection(&greetings[0].address).await);
    all.extend(Box::pin(encryption(&client, &greetings[0].address, http_port)).await);
    for Greeting { address, .. } in &greetings {
        if let Ok((StatusCode::SERVICE_UNAVAILABLE, why)) = get(address, "/health").await {
            let text = format!("{address} cannot work: {}", String::from_utf8_lossy(&why).trim());
            all.push(problem("masters", text, findings::NO_MAJORITY));
        }
    }
    if let Err(error) = Box::pin(with_credentials(&client, &mut greetings, &mut all)).await {
        let text = format!(
            "not all of the cluster could be examined: {}",
            format!("{error:#}").lines().next().unwrap_or_default()
        );
        all.push(warning("cluster", text, "run `ekiden doctor` as root on a master that works"));
    }
    all.extend([
        findings::clocks(&greetings),
        findings::versions(&greetings, env!("CARGO_PKG_VERSION")),
    ]);
    all
}

async fn protection(master: &str) -> Vec<Finding> {
    let is_local =
        standing::connect(master.to_owned()).await.is_ok_and(|it| it.peer.ip().is_loopback());
    let is_open = get(master, members::PATH).await.is_ok_and(|(status, _)| status.is_success());
    let no_accounts = warning(
        "accounts",
        "the cluster answers without credentials",
        "run `ekiden user add NAME --role operator`",
    );
    let no_tls = warning(
        "certificates",
        "the cluster has no TLS",
        "issue certificates with `ekiden ca`, and set --ssl_dir",
    );
    let found = [is_open.then_some(no_accounts), tls::cluster().is_none().then_some(no_tls)];
    found.into_iter().flatten().filter(|_| !is_local).collect()
}

/// Nothing if Marathon does not say, since the other findings have the reason.
async fn encryption(client: &Client, master: &str, http_port: Option<u16>) -> Option<Finding> {
    let marathon = client.only(&format!("{}:{}", master.rsplit_once(':')?.0, http_port?));
    let state = timeout(TIMEOUT, marathon.get::<Encryption>(ENCRYPTION_PATH)).await.ok()?.ok()?;
    let list = timeout(TIMEOUT, client.get::<AgentList>("/ekiden/v1/agents")).await.ok()?.ok()?;
    let addresses = list.agents.iter().filter_map(|it| it.machine.ip().parse().ok());
    super::encryption::finding(&state, &addresses.collect())
}

async fn with_credentials(
    client: &Client,
    greetings: &mut Vec<Greeting>,
    all: &mut Vec<Finding>,
) -> Result<()> {
    all.extend(findings::masters(&client.get::<Members>(members::PATH).await?.members));
    for Greeting { address, .. } in &*greetings {
        let metrics =
            client.only(address).get::<Value>("/metrics/snapshot").await.unwrap_or_default();
        if metrics["master/backups_failing"].as_f64().is_some_and(|it| it > 0.0) {
            all.push(problem(
                "backups",
                format!("the backups of {address} fail"),
                "run `ekiden doctor` there",
            ));
        }
    }
    let mut agents = client.get::<AgentList>("/ekiden/v1/agents").await?.agents;
    agents.retain(|it| it.state != AgentState::Gone);
    let joined = client.get::<Machines>(wire::machines::PATH).await?.machines;
    all.extend(findings::agents(&agents, &joined));
    let connected: BTreeSet<_> =
        agents.iter().filter(|it| it.connected).map(|it| it.id.as_str()).collect();
    let listed: Value = client.get("/slaves").await?;
    let listed = listed["slaves"].as_array().into_iter().flatten();
    let active = listed.filter(|it| it["id"].as_str().is_some_and(|id| connected.contains(id)));
    let addresses = active.filter_map(|it| it["pid"].as_str()?.split_once('@')?.1.rsplit_once(':'));
    let (answered, silent) =
        greet_all(addresses.map(|(host, port)| host::address::authority(host, port)).collect())
            .await;
    greetings.extend(answered);
    if !silent.is_empty() {
        let text = format!("these agents do not answer this machine: {}", some_of(&silent));
        all.push(warning(
            "ports",
            text,
            "open that port to masters and agents, which need it for logs, terminals and snapshots",
        ));
    }
    for consumer in client.get::<Consumers>(wire::consumers::PATH).await?.consumers {
        let (kind, name) = (consumer.kind, consumer.name);
        let cure =
            format!("run `ekiden doctor` there; if it is gone, `ekiden consumers forget {name}`");
        all.extend(
            consumer
                .problem
                .map(|why| problem("consumers", format!("the {kind} {name}: {why}"), cure)),
        );
    }
    Ok(())
}

/// The answers, and for the other nodes their addresses with the reasons.
async fn greet_all(addresses: Vec<String>) -> (Vec<Greeting>, Vec<String>) {
    let attempts = stream::iter(addresses).map(async |address| {
        let answer =
            timeout(TIMEOUT, Box::pin(greet(&address))).await.ok().context("timed out").flatten();
        answer.map_err(|error| format!("{address} ({error})"))
    });
    let all: Vec<_> = attempts.buffered(AT_ONCE).collect().await;
    (all.iter().flatten().cloned().collect(), all.into_iter().filter_map(Result::err).collect())
}

async fn greet(address: &str) -> Result<Greeting> {
    let stream = tls::connect_with(tls::cluster(), address, Role::Agent).await?;
    let asked_ms = Clock.wall().as_millis();
    let response = client::send(stream, Request::get("/version").body(Bytes::new())?).await?;
    anyhow::ensure!(response.status().is_success(), "{}", response.status());
    let header = |name| response.headers().get(name)?.to_str().ok();
    let date = httpdate::parse_http_date(header(DATE).unwrap_or_default())?;
    let theirs_ms = i64::try_from(date.duration_since(UNIX_EPOCH)?.as_millis())?;
    Ok(Greeting {
        address: address.to_owned(),
        ahead_ms: theirs_ms - theirs_ms.min(Clock.wall().as_millis()).max(asked_ms),
        version: header(SERVER).and_then(|it| it.strip_prefix("ekiden/")).map(str::to_owned),
    })
}

/// Asks a master without credentials.
async fn get(master: &str, path: &str) -> std::io::Result<(StatusCode, Bytes)> {
    let answer =
        async { client::call(tls::connect(master).await?, Method::GET, path, Bytes::new()).await };
    timeout(TIMEOUT, Box::pin(answer)).await?
}
