//! Deliveries to receivers on the loopback interface.

use axum::body::Body;
use bytes::Bytes;
use http::{HeaderMap, Request, Response};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rustls::ServerConfig;
use rustls::pki_types::PrivatePkcs8KeyDer;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use wire::marathon::Event;

use super::*;
use crate::Events;

const TIMEOUT: Duration = Duration::from_secs(20);

async fn listen(prefix: &str) -> (TcpListener, CallbackUrl) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("{prefix}{}/token", listener.local_addr().unwrap());
    (listener, url.parse().unwrap())
}

async fn accept(listener: &TcpListener) -> TcpStream {
    tokio::time::timeout(TIMEOUT, listener.accept()).await.expect("nothing was posted").unwrap().0
}

/// Answers one request with `status`, and returns its headers and body.
async fn answer(stream: impl AsyncRead + AsyncWrite + Unpin, status: u16) -> (HeaderMap, Value) {
    let seen = std::sync::OnceLock::new();
    let slot = &seen;
    let service = service_fn(move |request: Request<Incoming>| async move {
        let (head, body) = request.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        slot.set((head.headers, serde_json::from_slice::<Value>(&body).unwrap())).unwrap();
        let response = Response::builder().status(status).header("location", "/elsewhere");
        Ok::<_, !>(response.body(Body::empty()).unwrap())
    });
    let _ = http1::Builder::new()
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), service)
        .await;
    seen.into_inner().expect("no request arrived")
}

async fn expect(listener: &TcpListener, number: u32, status: u16) {
    assert_eq!(answer(accept(listener).await, status).await.1["timestamp"], number.to_string());
}

fn numbered(number: u32) -> Event {
    Event::SchedulerDisconnected { timestamp: number.to_string() }
}

fn push(queue: &mut Queue, numbers: std::ops::Range<u32>) {
    for number in numbers {
        queue.push(serde_json::to_vec(&numbered(number)).unwrap().into());
    }
}

fn trusting(authority: Option<reqwest::Certificate>) -> Courier {
    let client = delivery::builder(TIMEOUT).tls_certs_only(authority).build().unwrap();
    Courier {
        client,
        form: Form::default(),
        lease: Lease::always(),
        consumers: Consumers::default(),
    }
}

#[tokio::test]
async fn events_arrive_in_order_while_another_receiver_hangs() {
    let ((quick, first), (_hanging, second)) = (listen("http://").await, listen("http://").await);
    let mut config = MarathonConfig::new("m1", 8080);
    config.webhooks.fixed = vec![first, second];
    config.webhooks.timeout = TIMEOUT * 10;
    let events = Events::new(1);
    let (tap, (_state, stored)) = (events.tap(), watch::channel(Arc::default()));
    (0..50).for_each(|number| events.publish(numbered(number)));
    let received = async {
        for number in 0..50 {
            expect(&quick, number, 200).await;
        }
    };
    tokio::select! {
        () = run(&config, tap, stored, Lease::always()) => unreachable!(),
        () = received => {}
    }
}

#[tokio::test]
async fn an_event_gets_three_attempts_but_only_one_while_the_receiver_is_down() {
    let (listener, url) = listen("http://").await;
    let mut queue = trusting(None).start(&url, 8);
    push(&mut queue, 0..4);
    for (number, status) in [(0, 500), (0, 500), (0, 500), (1, 307), (2, 204), (3, 503), (3, 200)] {
        expect(&listener, number, status).await;
    }
}

#[tokio::test]
async fn a_full_queue_drops_new_events_and_recovers() {
    let (listener, url) = listen("http://").await;
    let mut queue = trusting(None).start(&url, 2);
    push(&mut queue, 0..5);
    expect(&listener, 0, 200).await;
    expect(&listener, 1, 200).await;
    push(&mut queue, 5..6);
    expect(&listener, 5, 200).await;
}

#[tokio::test]
async fn an_event_is_dropped_if_the_queue_would_hold_too_many_bytes() {
    let (listener, url) = listen("http://").await;
    let mut queue = trusting(None).start(&url, 8);
    push(&mut queue, 0..1);
    queue.push(vec![0_u8; delivery::QUEUE_BYTES as usize].into());
    push(&mut queue, 1..2);
    expect(&listener, 0, 200).await;
    expect(&listener, 1, 200).await;
}

#[tokio::test]
async fn https_needs_a_trusted_certificate_and_carries_the_password() {
    let (listener, url) = listen("https://me:secret@").await;
    let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let (untrusting, body) = (trusting(None), Bytes::from_static(b"{}"));
    let key = PrivatePkcs8KeyDer::from(certified.signing_key.serialize_der());
    let server = ServerConfig::builder_with_provider(net::tls::algorithms::all().into())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let server = server.with_single_cert(vec![certified.cert.der().clone()], key.into()).unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(server));
    let handshake = async || acceptor.accept(accept(&listener).await).await;

    let (outcome, _) = tokio::join!(untrusting.post(&url, &body), handshake());
    let error = format!("{:#}", outcome.unwrap_err());
    assert!(error.contains("UnknownIssuer"), "{error}");
    assert!(!error.contains("secret") && !error.contains("token"), "{error}");

    let courier = trusting(reqwest::Certificate::from_der(certified.cert.der()).ok());
    let receiver = Box::pin(async { answer(handshake().await.unwrap(), 200).await });
    let (outcome, (headers, _)) = tokio::join!(courier.post(&url, &body), receiver);
    outcome.unwrap();
    assert_eq!(headers["authorization"], "Basic bWU6c2VjcmV0");
    assert_eq!(headers["content-type"], "application/json");
}

#[tokio::test]
async fn a_refused_event_is_not_repeated_and_a_failing_receiver_is_listed() {
    let ((listener, url), courier) = (listen("http://").await, trusting(None));
    let mut queue = courier.start(&url, 8);
    push(&mut queue, 0..6);
    // Each request shows that the outcome of the event before it has been noted.
    let (mut problems, name) = (Vec::new(), url.name());
    for (number, status) in
        [(0, 200), (1, 400), (2, 500), (2, 500), (2, 500), (3, 503), (4, 200), (5, 200)]
    {
        let stream = accept(&listener).await;
        problems.push(
            courier.consumers.problem(wire::consumers::Kind::Webhook, &name).unwrap_or_default(),
        );
        assert_eq!(answer(stream, status).await.1["timestamp"], number.to_string());
    }
    problems.dedup();
    let returned = |status| format!("the receiver returned {status}; repair it, or remove its URL");
    assert_eq!(
        problems,
        ["", &returned("500 Internal Server Error"), &returned("503 Service Unavailable"), ""]
    );
}
