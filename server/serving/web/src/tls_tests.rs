//! Handshakes on loopback, with certificates from a fresh authority.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use bytes::Bytes;
use coordination::{Handler, Network as _, Tcp};
use host::clock::Clock;
use http::Request;
use http_body_util::BodyExt as _;
use model::Timestamp;
use net::client;
use net::tls::authority::{Authority, Holder, YEAR};
use net::tls::*;
use tempfile::TempDir;
use tokio::io::AsyncReadExt as _;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::{Access, Site, forwarded, listen};

const TIMEOUT: Duration = Duration::from_secs(20);
/// A moment in 2020.
const LONG_AGO: Timestamp = Timestamp::from_millis(1_600_000_000_000);
const ENCRYPTED: &str = "200 https true";
const PLAIN: &str = "200 http false";

struct Ca(TempDir);

impl Ca {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn issue(&self, role: Role, text: &str, now: Timestamp) -> PathBuf {
        let authority = Authority::open(self.0.path(), LONG_AGO).unwrap();
        authority.issue(&Holder::parse(role, text).unwrap(), now, YEAR).unwrap()
    }

    fn settings(&self, role: Role) -> Settings {
        Settings::of_folder(role, &self.issue(role, "127.0.0.1", Clock.wall()))
    }

    fn member(&self, role: Role) -> Option<Arc<Endpoint>> {
        endpoint(self.settings(role))
    }

    fn browser(&self) -> Option<Arc<Endpoint>> {
        endpoint(Settings { identity: None, ..self.settings(Role::Client) })
    }

    /// A TLS endpoint whose certificate was valid at startup but has since expired.
    fn expired(&self, role: Role) -> Option<Arc<Endpoint>> {
        let settings = Settings::of_folder(role, &self.issue(role, "127.0.0.1", LONG_AGO));
        Some(Endpoint::new(settings, LONG_AGO).unwrap())
    }
}

fn endpoint(settings: Settings) -> Option<Arc<Endpoint>> {
    Some(Endpoint::new(settings, Clock.wall()).unwrap())
}

/// Starts a server that responds with the request's scheme and whether TLS was used. Returns the server's address.
async fn serve(tls: Option<Arc<Endpoint>>) -> String {
    let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let router = Router::new().fallback(|request: axum::extract::Request| async move {
        let is_encrypted = request.extensions().get::<listen::Encrypted>().is_some();
        format!("{} {is_encrypted}", forwarded(request.headers()).0)
    });
    let site = Site::new(router, Access::default().with_tls(tls));
    tokio::spawn(listen::serve(listener, site, TaskTracker::new(), CancellationToken::new()));
    address
}

/// The status and body of the answer, or the error.
async fn send(
    tls: Option<Arc<Endpoint>>,
    address: &str,
    request: http::request::Builder,
) -> String {
    let answer = async {
        let stream = connect_with(tls, address, Role::Master).await?;
        let (head, body) = client::send(stream, request.body(Bytes::new())?).await?.into_parts();
        let body = body.collect().await?.to_bytes();
        anyhow::Ok(format!("{} {}", head.status.as_u16(), String::from_utf8_lossy(&body)))
    };
    answer.await.unwrap_or_else(|error| error.to_string())
}

async fn get(tls: Option<Arc<Endpoint>>, address: &str) -> String {
    send(tls, address, Request::get("/")).await
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "expected `{part}` in `{text}`");
}

#[tokio::test]
async fn a_newcomer_learns_the_authority_and_then_trusts_only_its_masters() {
    let (ca, other) = (Ca::new(), Ca::new());
    let master = serve(ca.member(Role::Master)).await;
    let presented = first_contact::authority(&master).await.unwrap();
    let authority = Authority::open(ca.0.path(), LONG_AGO).unwrap();
    assert_eq!(
        (&presented.fingerprint, &*presented.pem),
        (&authority.fingerprint(), authority.certificates())
    );
    let trusted = presented.trusted().ok();
    assert_eq!(get(trusted.clone(), &master).await, ENCRYPTED);
    assert_contains(
        &get(trusted.clone(), &serve(ca.member(Role::Agent)).await).await,
        "`master` is needed",
    );

    // Anybody can append the authority's certificate to their own.
    let impostor = other.settings(Role::Master);
    let file = &impostor.identity.as_ref().unwrap().certificate;
    std::fs::write(file, std::fs::read_to_string(file).unwrap() + &presented.pem).unwrap();
    let impostor = serve(endpoint(impostor)).await;
    assert_eq!(
        first_contact::authority(&impostor).await.unwrap().fingerprint,
        presented.fingerprint
    );
    assert_contains(&get(trusted, &impostor).await, "unknown authority");
}

#[tokio::test]
async fn agents_and_frameworks_need_a_certificate_but_browsers_do_not() {
    let ca = Ca::new();
    let master = serve(ca.member(Role::Master)).await;
    for (caller, path, expected) in [
        (ca.browser(), "/state", ENCRYPTED),
        (ca.browser(), "/api/v1/scheduler", "ekiden ca --client"),
        (ca.browser(), "/master/api/v1/scheduler/more", "ekiden ca --client"),
        (ca.browser(), "/master/mesos.scheduler.Call", "ekiden ca --client"),
        (ca.member(Role::Client), "/api/v1/scheduler", ENCRYPTED),
        (ca.member(Role::Client), proto::link::PATH, "`agent` is needed"),
        (ca.member(Role::Agent), proto::link::PATH, ENCRYPTED),
        (None, "/state", "use https://"),
    ] {
        assert_contains(&send(caller, &master, Request::get(path)).await, expected);
    }
}

#[tokio::test]
async fn a_rejected_client_learns_why() {
    let (ca, other) = (Ca::new(), Ca::new());
    let strict = Settings { clients: ClientCheck::Everybody, ..ca.settings(Role::Master) };
    let untrusted =
        Settings { authorities: strict.authorities.clone(), ..other.settings(Role::Client) };
    let master = serve(endpoint(strict)).await;
    for (caller, expected) in [
        (ca.member(Role::Client), ENCRYPTED),
        (ca.browser(), "requires a client certificate"),
        (ca.expired(Role::Client), "our certificate has expired"),
        (endpoint(untrusted), "does not trust the authority"),
    ] {
        assert_contains(&get(caller, &master).await, expected);
    }
}

#[tokio::test]
async fn a_wrong_server_is_rejected_with_the_reason() {
    let ca = Ca::new();
    let misnamed = ca.issue(Role::Agent, "elsewhere,192.0.2.1", Clock.wall());
    for (server, expected) in [
        (Ca::new().member(Role::Master), "unknown authority"),
        (ca.expired(Role::Master), "expired at 2021-"),
        (endpoint(Settings::of_folder(Role::Agent, &misnamed)), "not for 127.0.0.1"),
        (ca.member(Role::Agent), "`master` is needed"),
        (ca.member(Role::Client), "not acceptable"),
        (None, "does not speak TLS"),
    ] {
        assert_contains(&get(ca.browser(), &serve(server).await).await, expected);
    }
}

#[tokio::test]
async fn downgrade_works_both_ways_but_still_rejects_invalid_certificates() {
    let ca = Ca::new();
    let lenient = endpoint(Settings { allows_plain: true, ..ca.settings(Role::Master) });
    let master = serve(lenient.clone()).await;
    assert_eq!(get(None, &master).await, PLAIN);
    assert_eq!(get(lenient.clone(), &master).await, ENCRYPTED);
    assert_eq!(get(lenient.clone(), &serve(None).await).await, PLAIN);
    assert_contains(&get(lenient, &serve(ca.expired(Role::Master)).await).await, "expired");
}

#[tokio::test]
async fn any_host_is_accepted_but_only_same_origin_requests_may_make_changes() {
    let ca = Ca::new();
    let master = serve(ca.member(Role::Master)).await;
    for (origin, expected) in [
        ("https://a.example:1", ENCRYPTED),
        ("http://a.example:1", "403"),
        ("https://b.example:1", "403"),
    ] {
        let request = Request::post("/").header("host", "a.example:1").header("origin", origin);
        assert_contains(&send(ca.browser(), &master, request).await, expected);
    }
}

#[tokio::test]
async fn a_renewal_takes_effect_and_a_broken_file_does_not() {
    let ca = Ca::new();
    let server = ca.expired(Role::Master).unwrap();
    let master = serve(Some(Arc::clone(&server))).await;
    assert_contains(&server.refresh(Clock.wall()).unwrap(), "renew it");
    ca.issue(Role::Master, "127.0.0.1", Clock.wall());
    assert_eq!(server.refresh(Clock.wall()), None);
    std::fs::write(ca.0.path().join("master-127.0.0.1/cert.pem"), "broken").unwrap();
    assert_contains(&server.refresh(Clock.wall()).unwrap(), "keeping the previous");
    assert_eq!(get(ca.browser(), &master).await, ENCRYPTED);
}

#[tokio::test]
async fn a_handshake_with_a_silent_peer_times_out() {
    let (ca, handshake_timeout) = (Ca::new(), Duration::from_millis(20));
    let short_timeout = endpoint(Settings { handshake_timeout, ..ca.settings(Role::Master) });
    let mut silent = Stream::connect_plain(&serve(short_timeout.clone()).await).await.unwrap();
    assert!(tokio::time::timeout(TIMEOUT, silent.read_u8()).await.unwrap().is_err());
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    assert_contains(
        &get(short_timeout, &silent.local_addr().unwrap().to_string()).await,
        "took over 20ms",
    );
}

#[tokio::test]
async fn servers_with_the_same_keystore_trust_each_other() {
    let marathon = |ca: &Ca| {
        let keystore = ca.settings(Role::Master).identity;
        endpoint(Settings { keystore, ..Settings::new(Role::Master) })
    };
    let ours = marathon(&Ca::new());
    let leader = serve(ours.clone()).await;
    assert_eq!(get(ours, &leader).await, ENCRYPTED);
    assert_contains(&get(marathon(&Ca::new()), &leader).await, "unknown authority");
}

#[tokio::test]
async fn only_masters_may_use_the_peer_port() {
    let ca = Ca::new();
    let peer = |tls: Option<Arc<Endpoint>>| {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        match tls {
            Some(tls) => (Tcp::encrypted(listener, None, tls), address),
            None => (Tcp::new(listener, None), address),
        }
    };
    let (master, address) = peer(ca.member(Role::Master));
    let echo: Handler = Arc::new(|request| Box::pin(std::future::ready(request)));
    master.serve(echo).unwrap();
    for size in [1, 5 << 20] {
        let reply = master.call(&address, vec![7_u8; size].into(), TIMEOUT).await;
        assert_eq!(reply.unwrap().len(), size);
    }
    for caller in [None, ca.browser(), ca.member(Role::Client), ca.member(Role::Agent)] {
        assert!(peer(caller).0.call(&address, "x".into(), TIMEOUT).await.is_err());
    }
}

#[test]
fn unusable_files_fail_startup_with_an_error_that_suggests_a_fix() {
    let ca = Ca::new();
    let content =
        |role, now, file: &str| std::fs::read(ca.issue(role, "127.0.0.2", now).join(file)).unwrap();
    for (file, bytes, fix) in [
        ("cert.pem", vec![0xfe, 0xed, 0xfe, 0xed], "keytool -importkeystore"),
        ("cert.pem", vec![0x30, 0x82, 1, 1], "openssl pkcs12"),
        ("cert.pem", content(Role::Master, LONG_AGO, "cert.pem"), "expired at"),
        ("cert.pem", content(Role::Client, Clock.wall(), "cert.pem"), "ekiden ca --master"),
        ("key.pem", content(Role::Master, Clock.wall(), "key.pem"), "does not belong"),
        ("ca.pem", Vec::new(), "no certificate"),
    ] {
        let settings = ca.settings(Role::Master);
        std::fs::write(ca.0.path().join("master-127.0.0.1").join(file), bytes).unwrap();
        assert_contains(&Endpoint::new(settings, Clock.wall()).unwrap_err().to_string(), fix);
    }
}

#[test]
fn holders_need_usable_names() {
    assert_contains(&Holder::parse(Role::Master, "master1").unwrap_err(), "IP address");
    assert_contains(&Holder::parse(Role::Agent, "a/b,10.0.0.1").unwrap_err(), "`a/b`");
    assert_contains(&Holder::parse(Role::Client, "../x").unwrap_err(), "letters");
}

#[test]
fn ciphers_incompatible_with_the_key_fail_startup() {
    let ca = Ca::new();
    let settings = Settings {
        provider: Arc::new(provider(Some("ECDHE-RSA-AES128-GCM-SHA256"), "auto").unwrap()),
        versions: vec![&rustls::version::TLS12],
        ..ca.settings(Role::Master)
    };
    assert_contains(
        &Endpoint::new(settings, Clock.wall()).unwrap_err().to_string(),
        "--ssl_ciphers",
    );
}

#[test]
fn an_authority_whose_certificate_does_not_match_its_key_is_rejected() {
    let (ca, other) = (Ca::new(), Ca::new());
    ca.issue(Role::Client, "ann", LONG_AGO);
    let foreign = other.issue(Role::Client, "ann", LONG_AGO).join("ca.pem");
    std::fs::copy(foreign, ca.0.path().join("ca.pem")).unwrap();
    assert_contains(
        &Authority::open(ca.0.path(), LONG_AGO).err().unwrap().to_string(),
        "restore both",
    );
}
