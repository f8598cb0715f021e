//! Tests that ZooKeeper clients can look up the Mesos and Marathon leaders, but cannot stall them or make them lose
//! leadership.

use std::pin::pin;

use anyhow::{Context, Result, ensure};
use end2end::curl;
use end2end::waiting::until;
use end2end::zookeeper::{Kind, Options, Servers, TIMEOUT};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};

use super::programs::{kazoo, zk_cli};
use super::raw_client::{CLOSED, RawClient, Session};

#[tokio::test]
async fn a_standalone_marathon_leads_under_the_usual_path_if_no_built_in_one_runs() -> Result<()> {
    let options = Options { arguments: &["--services=zookeeper,mesos"], ..Options::default() };
    let servers = Servers::start_with(Kind::Ekiden, 1, options).await?;
    let (address, folder) = (servers.address(0), tempfile::tempdir()?);
    let _marathon = tokio::process::Command::new(end2end::cluster::program()?)
        .arg("marathon")
        .arg(format!("--http_address={}", address.ip()))
        .args([format!("--master=zk://{address}/mesos"), format!("--zk=zk://{address}/marathon")])
        .arg(format!("--work_dir={}", folder.path().display()))
        .env("EKIDEN_CONFIG_ROOT", folder.path())
        .kill_on_drop(true)
        .spawn()?;
    until("Marathon leads", TIMEOUT, async || {
        curl::get(&url(&servers, 8080, "/v2/apps")).await?.expect(200).map(drop)
    })
    .await
}

#[tokio::test]
async fn deleting_everything_and_reconfig_leave_the_leaders_in_place() -> Result<()> {
    let mut platform = Platform::start(&[]).await?;
    let address = platform.servers.address(0);
    let delete = "deleteall /\ndeleteall /mesos\ndeleteall /marathon\n";
    let commands = format!("{delete}addauth digest super:admin\n{delete}sync /\n");
    let (stdout, errors) = zk_cli(address, &commands).await?;
    ensure!(stdout.contains("Sync is OK"), "the script ended early:\n{stdout}\n{errors}");

    // Use the raw client, which continues after an error. `deleteall` would stop at the first error.
    let mut client = RawClient::connect(address).await?;
    let parents = ["/mesos", "/marathon/leader-curator"];
    for credentials in ["ann:secret", "super:admin"] {
        client.expect(&format!("auth 0 digest {credentials}"), "Ok").await?;
        for path in
            platform.candidates.iter().map(String::as_str).chain(parents).chain(["/marathon"])
        {
            for operation in ["delete", "setData", "setACL"] {
                client.expect(&format!("{operation} {path}"), "NoAuth").await?;
            }
            client.expect(&format!("multi delete {path}"), "Ok [-1 NoAuth").await?;
        }
        for parent in parents {
            client.expect(&format!("create {parent}/json.info_ x - 3"), "NoAuth").await?;
        }
        client.expect("reconfig null 1 null -1", "ReconfigDisabled").await?;
    }
    platform.is_unharmed().await
}

#[tokio::test]
async fn a_full_tree_refuses_only_growth_by_clients() -> Result<()> {
    let mut platform = Platform::start(&["--tree_max_bytes=1MB"]).await?;
    let address = platform.servers.address(0);
    let mut client = RawClient::connect(address).await?;
    let (mut nodes, mut bytes) = (0, 0);
    // Fill the remaining space with progressively smaller nodes.
    for size in [100_000, 5000, 1] {
        loop {
            let reply = client.call(&format!("create /n{nodes} {}", "x".repeat(size))).await?;
            if reply == CLOSED {
                break;
            }
            (nodes, bytes) = (nodes + 1, bytes + size);
            ensure!(reply.starts_with("Ok") && bytes <= 1 << 20, "at {bytes} bytes: {reply}");
        }
        client = RawClient::connect_as(address, client.session).await?;
    }
    ensure!(bytes >= 800_000, "the tree was full at {bytes} bytes");
    client.expect(&format!("exists /n{nodes}"), "NoNode").await?;
    client.expect(&format!("setData /n0 {}", "x".repeat(150_000)), CLOSED).await?;
    platform.is_unharmed().await?;

    let mut cleaner = RawClient::connect(address).await?;
    cleaner.expect("delete /n0 0", "Ok").await?;
    cleaner.expect(&format!("create /again {}", "x".repeat(50_000)), "Ok").await?;
    Ok(())
}

#[tokio::test]
async fn ten_thousand_connections_leave_the_leaders_in_place() -> Result<()> {
    // Start the master with a file descriptor limit that is too low for 10,000 connections. The master must then either
    // raise the limit or reject clients.
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(4096), ..limit })?;
    let mut platform = Platform::start(&[]).await?;
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })?;
    let address = platform.servers.address(0);
    let connections = stream::iter(0..10_000).map(async |_| {
        let mut client = RawClient::open(address).await?;
        client.handshake(Session::NEW).await?;
        anyhow::Ok(client)
    });
    let mut connections = pin!(connections.buffer_unordered(100));
    let mut clients: Vec<RawClient> = Vec::new();
    while let Some(client) = connections.try_next().await? {
        clients.push(client);
        // Keep the session of the `witness` client alive. That client does not ping by itself, so on a busy machine its
        // session could expire during this loop.
        if clients.len().is_multiple_of(1000) {
            platform.witness.expect("ping", "Ok").await?;
        }
    }
    let served = clients.iter().filter(|client| client.session.id != 0).count();
    ensure!(served >= 1000, "only {served} connections got a session");
    platform.is_unharmed().await?;
    drop(clients);
    RawClient::connect(address).await?.expect("create /after", "Ok").await?;
    platform.is_unharmed().await
}

#[tokio::test]
async fn kazoo_finds_both_leaders_among_three_masters() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 3, &[]).await?;
    until("the election nodes name the leaders", TIMEOUT, async || {
        let found: Value =
            serde_json::from_str(&kazoo("kazoo_leaders.py", servers.address(2)).await?)?;
        let state = curl::get_from_leader(&url(&servers, 5050, "/state")).await?.expect(200)?;
        let marathon = curl::get(&url(&servers, 8080, "/v2/leader")).await?.expect(200)?;
        let wanted =
            json!({"mesos": state["leader"], "marathon": marathon["leader"], "candidates": [3, 3]});
        ensure!(found == wanted, "wanted {wanted}, found {found}");
        Ok(())
    })
    .await
}

/// One master that leads Mesos and Marathon.
struct Platform {
    servers: Servers,
    witness: RawClient,
    /// Names of the master's election znodes. The names change if the master loses the Mesos or Marathon leadership.
    candidates: Vec<String>,
    apps: usize,
}

impl Platform {
    async fn start(arguments: &[&str]) -> Result<Self> {
        // Use a long election timeout, so that load from other tests does not make the master lose its lease.
        let arguments = &[arguments, &["--election_timeout=2secs"]].concat();
        let settings = &[super::SUPERUSER, "maxClientCnxns=0", "maxSessionTimeout=120000"];
        let servers = Servers::start_with(
            Kind::Ekiden,
            1,
            Options { settings, arguments, ..Options::default() },
        )
        .await?;
        until("Mesos and Marathon answer", TIMEOUT, async || {
            curl::get(&url(&servers, 5050, "/state")).await?.expect(200)?;
            curl::get(&url(&servers, 8080, "/v2/apps")).await?.expect(200)
        })
        .await?;
        let mut witness = RawClient::connect(servers.address(0)).await?;
        let candidates = candidates(&mut witness).await?;
        ensure!(candidates.len() == 2, "wanted one node for each election, found {candidates:?}");
        Ok(Self { servers, witness, candidates, apps: 0 })
    }

    /// Checks that Mesos answers, that Marathon stores an app, and that there was no election.
    async fn is_unharmed(&mut self) -> Result<()> {
        let servers = &self.servers;
        curl::get(&url(servers, 5050, "/state"))
            .await?
            .expect(200)
            .with_context(|| servers.logs())?;
        self.apps += 1;
        let app = json!({"id": format!("/app-{}", self.apps), "cmd": "true", "instances": 0});
        curl::send("POST", &url(servers, 8080, "/v2/apps"), &app).await?.expect(201)?;
        assert_eq!(candidates(&mut self.witness).await?, self.candidates, "{}", servers.logs());
        Ok(())
    }
}

async fn candidates(client: &mut RawClient) -> Result<Vec<String>> {
    let mut paths = client.children("/mesos").await?;
    paths.retain(|path| path.starts_with("/mesos/json.info_"));
    paths.extend(client.children("/marathon/leader-curator").await?);
    Ok(paths)
}

fn url(servers: &Servers, port: u16, path: &str) -> String {
    format!("http://{}:{port}{path}", servers.address(0).ip())
}
