//! A client that violates the protocol or exceeds a limit is disconnected, without affecting other clients.

use anyhow::{Context, Result, ensure};
use end2end::zookeeper::{Kind, Servers, TIMEOUT};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpSocket;
use tokio::time::timeout;

use super::notation::{encode, framed};
use super::raw_client::{CLOSED, RawClient, Session};

#[tokio::test]
async fn a_bad_packet_affects_only_its_own_connection() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &["maxClientCnxns=0"]).await?;
    let address = servers.address(0);
    let mut bystander = RawClient::connect(address).await?;
    bystander.expect("exists /a watch", "NoNode").await?;
    let packets = [
        ("a negative length", vec![0xff; 4]),
        ("the largest length", i32::MAX.to_be_bytes().into()),
        ("one byte too many", 0x10_0000_i32.to_be_bytes().into()),
        ("an empty packet", framed(&[])?),
        ("half a header", framed(&[0, 0, 0, 1])?),
        ("garbage", framed(&[0x5a; 45])?),
        ("an unknown word", b"what".into()),
        ("HTTP", b"GET / HTTP/1.1\r\n\r\n".into()),
    ];
    for (name, bytes) in packets {
        for mut client in [RawClient::open(address).await?, RawClient::connect(address).await?] {
            client.write(&bytes).await;
            while client.packet().await.context(name)?.is_some() {}
            bystander.expect("ping", "Ok").await.context(name)?;
        }
    }
    for mut client in [RawClient::open(address).await?, RawClient::connect(address).await?] {
        client.write(&[0, 0, 0, 45, 0]).await;
        client.stream.shutdown().await?;
        assert_eq!(client.receive().await?, CLOSED);
    }
    for (opcode, body) in malformed_requests()? {
        let mut client = RawClient::connect(address).await?;
        client.send_body(opcode, &body).await?;
        let reply = client.receive().await.with_context(|| format!("{opcode} {body:?}"))?;
        let refusals = [CLOSED, "MarshallingError", "Unimplemented", "BadArguments"];
        ensure!(refusals.contains(&reply.as_str()), "{opcode} {body:?} got {reply}");
    }
    bystander.expect("create /a", "(Created '/a') Ok").await?;
    ensure!(!servers.log(0).contains("panicked"), "{}", servers.log(0));
    Ok(())
}

/// Builds malformed requests: some have a truncated body, some declare a length that exceeds the packet, and some use
/// an unknown or internal opcode.
fn malformed_requests() -> Result<Vec<(i32, Vec<u8>)>> {
    let mut requests = Vec::new();
    for request in [
        "create /a x",
        "multi create /a ; check /a",
        "getData /a",
        "setWatches 0 /a",
        "auth 0 digest a:b",
    ] {
        let (opcode, body) = encode(request)?;
        requests.extend((0..body.len()).step_by(3).map(|end| (opcode, body[..end].to_vec())));
    }
    let (path, huge) = (framed(b"/a")?, i32::MAX.to_be_bytes());
    requests.push((4, huge.into()));
    requests.push((7, [&path[..], &huge].concat()));
    requests.push((101, [&[0; 8][..], &huge].concat()));
    requests.push(encode("multi multi create /a")?);
    requests.extend([10, 999, i32::MIN, 20, -10].map(|opcode| (opcode, path.clone())));
    Ok(requests)
}

#[tokio::test]
async fn slow_clients_do_not_block_other_clients() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &[]).await?;
    let address = servers.address(0);
    let mut bystander = RawClient::connect(address).await?;
    bystander.expect(&format!("create /big {}", "x".repeat(1_000_000)), "Ok").await?;
    bystander.expect("create /a", "Ok").await?;

    let mut never_reads = RawClient::connect(address).await?;
    never_reads.expect("addWatch /a 0", "Ok").await?;
    for _ in 0..200 {
        never_reads.send("getData /big").await?;
    }
    let mut slow = RawClient::open(address).await?;
    for byte in Session::NEW.packet()? {
        slow.write(&[byte]).await;
        bystander.expect("setData /a x", "Ok").await?;
    }
    slow.handshake_reply().await?;
    slow.expect("getData /a", "Ok 'x'").await?;
    Ok(())
}

#[tokio::test]
async fn an_unfinished_handshake_times_out() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &["tickTime=100"]).await?;
    let mut client = RawClient::open(servers.address(0)).await?;
    client.write(&Session::NEW.packet()?[..20]).await;
    assert_eq!(client.receive().await?, CLOSED);
    Ok(())
}

#[tokio::test]
async fn max_client_cnxns_limits_each_address() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &["maxClientCnxns=2"]).await?;
    let address = servers.address(0);
    let (mut first, second) =
        (RawClient::connect(address).await?, RawClient::connect(address).await?);
    // The connection may be reset before `open` returns.
    if let Ok(mut third) = RawClient::open(address).await {
        assert_eq!(third.handshake(Session::NEW).await?, CLOSED);
    }

    let socket = TcpSocket::new_v4()?;
    socket.bind((address.ip(), 0).into())?;
    let mut from_elsewhere = socket.connect(address).await?;
    from_elsewhere.write_all(&Session::NEW.packet()?).await?;
    assert_eq!(timeout(TIMEOUT, from_elsewhere.read_i32()).await??, 37);

    drop(second);
    RawClient::connect(address).await?;
    first.expect("ping", "Ok").await?;
    Ok(())
}

#[tokio::test]
async fn jute_maxbuffer_is_the_size_of_the_largest_request() -> Result<()> {
    let cases: [(&[&str], usize); 3] = [
        (&[], 0xf_ffff),
        (&["jute.maxbuffer=4096"], 4096),
        (&["jute.maxbuffer=2000000"], 2_000_000),
    ];
    for (settings, limit) in cases {
        let servers = Servers::start(Kind::Ekiden, 1, settings).await?;
        let mut client = RawClient::connect(servers.address(0)).await?;
        client.expect("create /a - - 1", "Ok").await?;
        // Make the packet exactly as large as the limit, which includes the eight-byte request header.
        let data = "x".repeat(limit - 8 - encode("setData /a")?.1.len());
        client.expect(&format!("setData /a {data}"), "Ok").await?;
        client.expect(&format!("setData /a {data}y"), CLOSED).await?;
        let mut resumed = RawClient::connect_as(servers.address(0), client.session).await?;
        resumed.expect("getData /a", &format!("Ok '{data}'")).await?;
    }
    Ok(())
}
