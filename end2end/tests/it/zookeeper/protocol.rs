//! Packet-level protocol tests, including requests that no client library sends.
//!
//! Each line of a script names a connection and gives it a request in the [notation](super::notation), or one of these:
//!
//! - `connect [OPTION]...` replaces the connection; see [`handshake`] for the options.
//! - `send REQUEST` does not wait for the reply.
//! - `receive` waits for an event or for the end of the connection.
//!
//! `SEEN` stands for the last zxid that the session has seen.

use std::collections::HashMap;
use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};
use end2end::zookeeper::{Kind, Servers};

use super::raw_client::{RawClient, Session};
use super::transcript::{Transcript, compare};

const SCRIPTS: [&str; 5] = [
    include_str!("scripts/nodes.txt"),
    include_str!("scripts/multi.txt"),
    include_str!("scripts/acls.txt"),
    include_str!("scripts/watches.txt"),
    include_str!("scripts/sessions.txt"),
];

#[tokio::test]
async fn raw_packets_get_the_same_replies_as_from_apache() -> Result<()> {
    compare("raw", async |address, transcript| {
        for script in SCRIPTS {
            play(script, address, transcript).await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_flaws_of_zookeeper_3_8_are_not_copied() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &[]).await?;
    let mut client = RawClient::connect(servers.address(0)).await?;
    client.expect("multi create2 /a", "Ok [15 Ok '/a' [czxid=").await?;
    client.expect("check /a 0", "Ok").await?;
    client.expect("check /a 1", "BadVersion").await?;
    client.expect("check /none 0", "NoNode").await?;

    for watch in ["addWatch /a 1", "addWatch /a 0", "getData /a watch"] {
        client.expect(watch, "Ok").await?;
    }
    client.expect("setData /a 1", "(DataChanged '/a') Ok").await?;
    client.expect("setData /a 2", "(DataChanged '/a') Ok").await?;
    client.expect("create /a/b", "(Created '/a/b') (ChildrenChanged '/a') Ok").await?;
    // In Ekiden, `checkWatches` sees only this connection's watches. In Apache ZooKeeper, it also sees those of other
    // connections.
    RawClient::connect(servers.address(0)).await?.expect("checkWatches /a 3", "NoWatcher").await?;

    let mut stranger = RawClient::open(servers.address(0)).await?;
    let reply = stranger.handshake(Session { password: 1, ..client.session }).await?;
    ensure!(stranger.session.id == 0, "a wrong password was answered with {reply}");
    client.expect("create /b", "Ok").await?;

    // Without SASL, a server may ignore the request or refuse it.
    let reply = client.call("sasl token").await?;
    ensure!(reply == "Ok null" || reply == "AuthFailed", "{reply}");
    Ok(())
}

async fn play(script: &str, address: SocketAddr, transcript: &mut Transcript) -> Result<()> {
    let mut clients = HashMap::new();
    for line in script.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (name, step) = line.split_once(' ').context("a line has no request")?;
        let reply = if let Some(options) = step.strip_prefix("connect") {
            let session = handshake(options, &clients)?;
            clients.remove(name);
            let client = clients.entry(name).or_insert(RawClient::open(address).await?);
            client.handshake(session).await
        } else {
            let client =
                clients.get_mut(name).with_context(|| format!("`{name}` is not connected"))?;
            let step = step.replace("SEEN", &client.session.last_zxid.to_string());
            match step.strip_prefix("send ") {
                Some(request) => client.send(request).await.map(|()| "sent".to_owned()),
                None if step == "receive" => client.receive().await,
                None => client.call(&step).await,
            }
        };
        transcript.note(&format!("{line} => {}", reply.with_context(|| line.to_owned())?));
    }
    Ok(())
}

fn handshake(options: &str, clients: &HashMap<&str, RawClient>) -> Result<Session> {
    let mut session = Session::NEW;
    for option in options.split_whitespace() {
        match option.split_once('=').unwrap_or((option, "")) {
            ("resume", name) => session = clients[name].session,
            ("timeout", value) => session.timeout_ms = value.parse()?,
            ("id", value) => session.id = value.parse()?,
            ("44-bytes", _) => session.read_only = None,
            ("read-only", _) => session.read_only = Some(1),
            ("wrong-password", _) => session.password ^= 1,
            ("from-the-future", _) => session.last_zxid = 1 << 60,
            _ => bail!("`{option}` is not an option of `connect`"),
        }
    }
    Ok(session)
}
