use std::time::Duration;

use fixtures::http::{Closed, INFORMATIONAL, Served, serve_in_pieces};
use fixtures::tls;
use model::probe::{ProbeAction, Scheme};
use tokio::net::TcpListener;

use super::*;

fn probe_request(action: ProbeAction, port: u16) -> ProbeRequest {
    let (host, timeout) = ("127.0.0.1".to_owned(), Duration::from_secs(30));
    ProbeRequest { id: ProbeId(7), action, host, port, timeout }
}

/// Like [`probe_request`], but with a short time-out, for a server that will not answer.
fn short_request(action: ProbeAction, port: u16) -> ProbeRequest {
    ProbeRequest { timeout: Duration::from_millis(300), ..probe_request(action, port) }
}

fn http() -> ProbeAction {
    ProbeAction::Http { scheme: Scheme::Http, path: "/health".to_owned(), wants_body: true }
}

#[tokio::test]
async fn probes_report_the_current_status_without_following_redirects() {
    let server = Served::start(200).await;
    for status in [200, 503, 302] {
        server.set(status);
        let (probe, outcome) = run_probe(probe_request(http(), server.port)).await;
        assert_eq!(probe, ProbeId(7));
        let Outcome::Responded(response) = outcome else { panic!("{outcome:?}") };
        assert_eq!(
            (response.status, response.body.as_str()),
            (status, "/health"),
            "redirects are not followed"
        );
    }
    let (_, outcome) = run_probe(probe_request(ProbeAction::Tcp, server.port)).await;
    assert_eq!(outcome, Outcome::Connected);
}

#[tokio::test]
async fn informational_responses_are_skipped() {
    let (_, outcome) =
        run_probe(probe_request(http(), serve_in_pieces(&INFORMATIONAL).await)).await;
    let Outcome::Responded(response) = outcome else { panic!("{outcome:?}") };
    assert_eq!((response.status, response.body.as_str()), (200, "well"));
}

#[tokio::test]
async fn timeouts_and_closed_ports_are_failures() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let (_, silent) = run_probe(short_request(http(), port)).await;
    assert_eq!(silent, Outcome::Failed("no answer within 0.3 s".to_owned()));
    let closed = Closed::on_loopback();
    let (_, outcome) = run_probe(probe_request(ProbeAction::Tcp, closed.port)).await;
    let Outcome::Failed(cause) = outcome else { panic!("{outcome:?}") };
    let prefix = format!("no connection to 127.0.0.1:{}: ", closed.port);
    assert!(cause.starts_with(&prefix), "{cause}");
}

#[tokio::test]
async fn probes_support_tls_and_ipv6_and_do_not_verify_certificates() {
    for host in ["127.0.0.1", "::1"] {
        let port = tls::serve(host).await;
        let path = "/health".to_owned();
        let https = ProbeAction::Http { scheme: Scheme::Https, path, wants_body: false };
        let probe_request = ProbeRequest { host: host.to_owned(), ..probe_request(https, port) };
        let (_, outcome) = run_probe(probe_request).await;
        let Outcome::Responded(response) = outcome else { panic!("{host}: {outcome:?}") };
        assert_eq!(response.status, 204, "{host}");
    }
}

/// Creates listeners that never call `accept`. The kernel still completes each connection, but the client gets no
/// response.
async fn silent(count: usize) -> Vec<TcpListener> {
    let mut silent = Vec::new();
    for _ in 0..count {
        silent.push(TcpListener::bind("127.0.0.1:0").await.unwrap());
    }
    silent
}

#[tokio::test]
async fn unresponsive_tasks_time_out_and_queued_probes_still_run() {
    const MAX_CONCURRENT: usize = 3;
    let server = Served::start(200).await;
    let silent = silent(3 * MAX_CONCURRENT).await;
    let (requests, receiver) = mpsc::unbounded_channel();
    for (number, listener) in (0..).zip(&silent) {
        let port = listener.local_addr().unwrap().port();
        requests.send(ProbeRequest { id: ProbeId(number), ..short_request(http(), port) }).unwrap();
    }
    requests.send(ProbeRequest { id: ProbeId(100), ..probe_request(http(), server.port) }).unwrap();
    drop(requests);
    let mut outcomes = std::pin::pin!(outcomes(receiver, MAX_CONCURRENT));
    let mut failed = 0;
    let mut healthy = None;
    while let Some((probe, outcome)) = outcomes.next().await {
        match outcome {
            Outcome::Responded(response) => healthy = Some((probe, response.status)),
            Outcome::Failed(cause) => {
                assert_eq!(cause, "no answer within 0.3 s");
                failed += 1;
            }
            Outcome::Connected => panic!("an HTTP probe cannot end with a bare connection"),
        }
    }
    assert_eq!((failed, healthy), (silent.len(), Some((ProbeId(100), 200))));
}
