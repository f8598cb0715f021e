//! Sessions and data in a multi-server ensemble, including server crashes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::curl;
use end2end::waiting::until;
use end2end::zookeeper::{Kind, Options, Servers, TIMEOUT, four_letter_word};
use tokio::time::Instant;

use super::raw_client::{CLOSED, RawClient, Session};

/// Options that avoid spurious elections on a busy machine. Such an election could fail a test, because it may close
/// connections and the raw client does not reconnect.
const STEADY: Options<'static> = Options {
    observers: 0,
    settings: &["tickTime=500", "maxSessionTimeout=120000"],
    arguments: &["--election_timeout=1secs"],
    program: None,
};

#[tokio::test]
async fn a_session_moves_with_its_ephemeral_and_watch_when_its_server_dies() -> Result<()> {
    let mut servers = Servers::start_with(Kind::Ekiden, 3, STEADY).await?;
    let first = find(&servers, "leader").await?;
    let (second, third) = (servers.address((first + 1) % 3), servers.address((first + 2) % 3));
    let mut client = RawClient::connect(servers.address(first)).await?;
    client.expect("multi create /e x - 1 ; create /missed ; create /later", "Ok [1 Ok").await?;
    let ephemeral = client.expect("getData /e", "Ok").await?;
    client.expect("getData /missed watch", "Ok").await?;
    client.expect("getData /later watch", "Ok").await?;

    servers.kill(first).await?;
    RawClient::connect(second).await?.expect("setData /missed x", "Ok").await?;
    let mut moved = RawClient::connect_as(second, client.session).await?;
    let watches = format!("setWatches {} /missed,/later", client.session.last_zxid);
    moved.expect(&watches, "(DataChanged '/missed') Ok").await?;
    moved.expect("getData /e", &ephemeral).await?;
    RawClient::connect(third).await?.expect("setData /later x", "Ok").await?;
    assert_eq!(moved.receive().await?, "(DataChanged '/later')");
    let (before, after) = (client.session.last_zxid, moved.session.last_zxid);
    ensure!(after >> 32 > before >> 32, "the epoch did not rise from {before:#x} to {after:#x}");

    // After a session moves to a new connection, the old connection can no longer write.
    let mut moved_again = RawClient::connect_as(third, moved.session).await?;
    let reply = moved.call("delete /e").await?;
    ensure!(reply == CLOSED || reply == "SessionMoved", "{reply}");
    moved_again.expect("sync /", "Ok").await?;
    moved_again.expect("getEphemerals /", "Ok ['/e']").await?;
    Ok(())
}

#[tokio::test]
async fn only_the_silent_session_expires_and_all_servers_delete_its_ephemeral() -> Result<()> {
    let servers = Servers::start_with(Kind::Ekiden, 3, STEADY).await?;
    let follower = servers.address(find(&servers, "follower").await?);
    let mut watchers = Vec::new();
    for address in servers.addresses() {
        let mut watcher = RawClient::connect(address).await?;
        watcher.expect("addWatch /group/silent 0", "Ok").await?;
        watchers.push(watcher);
    }
    // The `busy` session is kept alive only by reads on a follower. It has the shorter timeout, so it would expire
    // before the `silent` session if the follower did not report those reads to the leader.
    let mut busy =
        RawClient::connect_as(follower, Session { timeout_ms: 8000, ..Session::NEW }).await?;
    busy.expect("multi create /group ; create /group/busy x - 1", "Ok [1 Ok").await?;
    let start = Instant::now();
    let mut silent =
        RawClient::connect_as(follower, Session { timeout_ms: 9500, ..Session::NEW }).await?;
    silent.expect("create /group/silent x - 1", "Ok").await?;
    let group = until("the silent session has expired", TIMEOUT, async || {
        busy.expect("getChildren2 /group", "Ok ['busy']").await
    })
    .await?;
    ensure!(start.elapsed() >= Duration::from_millis(9500), "it took only {:?}", start.elapsed());
    for watcher in &mut watchers {
        assert_eq!(watcher.receive().await?, "(Created '/group/silent')");
        assert_eq!(watcher.receive().await?, "(Deleted '/group/silent')");
        watcher.expect("getChildren2 /group", &group).await?;
    }
    for address in servers.addresses() {
        let reply = RawClient::open(address).await?.handshake(silent.session).await?;
        ensure!(reply.contains("sessionId=0 "), "{address} answered {reply}");
    }
    Ok(())
}

#[tokio::test]
async fn an_observer_is_listed_and_serves_but_does_not_vote() -> Result<()> {
    let mut servers =
        Servers::start_with(Kind::Ekiden, 4, Options { observers: 1, ..STEADY }).await?;
    assert_eq!(servers.mode(3).await?, "observer");
    let mut client = RawClient::connect(servers.address(3)).await?;
    until("/zookeeper/config lists all servers", TIMEOUT, async || {
        let config = client.expect("getData /zookeeper/config", "Ok").await?;
        for (number, address) in (1..).zip(servers.addresses()) {
            let role = if number == 4 { "observer" } else { "participant" };
            let line = format!("server.{number}={}:2888:2888:{role}", address.ip());
            ensure!(config.contains(&line) && config.contains("\nversion="), "{config}");
        }
        Ok(())
    })
    .await?;
    client.expect("create /a one", "Ok").await?;
    client.expect("getData /a watch", "Ok 'one'").await?;
    let leader = find(&servers, "leader").await?;
    let mut at_leader = RawClient::connect(servers.address(leader)).await?;
    at_leader.expect("setData /a two 0", "Ok").await?;
    assert_eq!(client.receive().await?, "(DataChanged '/a')");

    // Kill the observer and one of the three voters. The two remaining voters still form a quorum.
    servers.kill(3).await?;
    servers.kill((leader + 1) % 3).await?;
    at_leader.expect("setData /a three", "Ok").await?;
    servers.restart(3).await?;
    let mut client = RawClient::connect(servers.address(3)).await?;
    client.expect("getData /a", "Ok 'three'").await?;

    // One voter and the observer do not form a quorum.
    servers.kill((leader + 2) % 3).await?;
    client.expect("setData /a four", CLOSED).await?;
    until("the observer stops serving", TIMEOUT, async || {
        let reply = four_letter_word(servers.address(3), "srvr").await?;
        ensure!(reply.contains("not currently serving requests"), "{reply}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn data_acls_and_sessions_survive_a_restart() -> Result<()> {
    let mut servers = Servers::start(Kind::Ekiden, 1, STEADY.settings).await?;
    let address = servers.address(0);
    let mut client = RawClient::connect(address).await?;
    for request in [
        "auth 0 digest ann:secret",
        "create /a one",
        "setData /a two",
        "setACL /a auth::31",
        "create /a/e- null - 3",
    ] {
        client.expect(request, "Ok").await?;
    }
    let mut before = Vec::new();
    for read in ["getData /a", "getACL /a", "getData /a/e-0000000000", "getEphemerals /"] {
        before.push((read, client.expect(read, "Ok").await?));
    }
    let mut abandoned =
        RawClient::connect_as(address, Session { timeout_ms: 8000, ..Session::NEW }).await?;
    abandoned.expect("create /abandoned x - 1", "Ok").await?;

    servers.restart(0).await?;
    let mut client = RawClient::connect_as(address, client.session).await?;
    client.expect("getData /a", "NoAuth").await?;
    client.expect("auth 0 digest ann:secret", "Ok").await?;
    for (read, reply) in before {
        client.expect(read, &reply).await?;
    }
    client.expect("create /a/s- x - 2", "Ok '/a/s-0000000001'").await?;
    until("the abandoned session has expired", TIMEOUT, async || {
        client.expect("exists /abandoned", "NoNode").await.map(drop)
    })
    .await
}

/// Returns the index of a server in `mode`. Before searching, waits until there are three voters, because a server that
/// starts late joins as a non-voting learner at first.
async fn find(servers: &Servers, mode: &str) -> Result<usize> {
    let url = format!("http://{}:5050/ekiden/v1/members", servers.address(0).ip());
    until("three servers vote", TIMEOUT, async || {
        let members = curl::get(&url).await?.body;
        ensure!(members.matches("\"follower\"").count() == 2, "{members}");
        let modes = [servers.mode(0).await?, servers.mode(1).await?, servers.mode(2).await?];
        modes.iter().position(|it| it == mode).with_context(|| format!("their modes are {modes:?}"))
    })
    .await
}
