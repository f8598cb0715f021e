use agent_core::TaskKey;
use agent_core::check::CheckKind;
use agent_core::container::ContainerName;
use containerizer::NoOp;
use fixtures::http::{Closed, INFORMATIONAL, Served, serve_in_pieces};
use fixtures::tls;

use super::*;

fn probe(action: ProbeAction, timeout: Option<Duration>) -> Probe {
    Probe {
        task: TaskKey { framework: "F".into(), task: "t".into() },
        name: ContainerName::parse("mesos-S0.c").unwrap(),
        kind: CheckKind::Health,
        number: 3,
        action,
        timeout,
    }
}

fn http(port: u16) -> ProbeAction {
    ProbeAction::Http { is_tls: false, port, path: "/health".to_owned(), is_v6: false }
}

#[tokio::test]
async fn host_network_tasks_are_probed_on_loopback_and_outcomes_are_reported() {
    let server = Served::start(200).await;
    let (inbox, mut commands) = mpsc::channel(4);
    let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
    let prober = Prober::new(Arc::new(NoOp::new()), inbox, tracker, stop);
    for (status, action, expected) in [
        (200, http(server.port), Outcome::Responded(200)),
        (503, http(server.port), Outcome::Responded(503)),
        (503, ProbeAction::Tcp { port: server.port, is_v6: false }, Outcome::Connected),
        (
            200,
            ProbeAction::Command { line: vec!["true".to_owned()], environment: Vec::new() },
            Outcome::Exited(0),
        ),
    ] {
        server.set(status);
        prober.submit(probe(action, Some(Duration::from_secs(20))));
        match commands.recv().await.unwrap() {
            Command::Probed { number, outcome, .. } => assert_eq!((number, outcome), (3, expected)),
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn redirects_within_the_task_are_followed_up_to_a_limit() {
    let server = Served::start(302).await;
    let outcome = run_probe(&NoOp::new(), &probe(http(server.port), None)).await;
    assert_eq!(outcome, Outcome::Failed("more than 50 redirects".to_owned()));
}

#[tokio::test]
async fn redirects_to_other_hosts_or_without_a_location_are_final_responses() {
    for (head, status) in [
        ("HTTP/1.1 301 X\r\nLocation: http://192.0.2.1/\r\nContent-Length: 0\r\n\r\n", 301),
        ("HTTP/1.1 307 X\r\nLocation: //192.0.2.1/\r\nContent-Length: 0\r\n\r\n", 307),
        ("HTTP/1.1 300 X\r\nContent-Length: 0\r\n\r\n", 300),
        ("HTTP/1.1 304 X\r\n\r\n", 304),
    ] {
        let port = serve_in_pieces(vec![head].leak()).await;
        let outcome = run_probe(&NoOp::new(), &probe(http(port), None)).await;
        assert_eq!(outcome, Outcome::Responded(status));
    }
}

#[tokio::test]
async fn informational_responses_are_skipped() {
    let port = serve_in_pieces(&INFORMATIONAL).await;
    let outcome = run_probe(&NoOp::new(), &probe(http(port), None)).await;
    assert_eq!(outcome, Outcome::Responded(200));
}

#[tokio::test]
async fn timeouts_and_closed_ports_are_failures() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let (inbox, mut commands) = mpsc::channel(4);
    let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
    let prober = Prober::new(Arc::new(NoOp::new()), inbox, tracker, stop);
    prober.submit(probe(http(port), Some(Duration::from_millis(200))));
    let Some(Command::Probed { outcome, .. }) = commands.recv().await else { panic!("no answer") };
    assert_eq!(outcome, Outcome::Failed("no answer within 0.2 s".to_owned()));
    let closed = Closed::on_loopback();
    let outcome = run_probe(&NoOp::new(), &probe(http(closed.port), None)).await;
    let Outcome::Failed(cause) = outcome else { panic!("{outcome:?}") };
    assert!(cause.starts_with(&format!("no connection to port {}: ", closed.port)), "{cause}");
}

/// Starts a TLS server on the IPv4 or the IPv6 loopback address. On the other loopback address, the same port refuses
/// connections.
async fn served_in_one_family(is_v6: bool) -> Closed {
    loop {
        let port = tls::serve(&loopback(is_v6).to_string()).await;
        match Closed::at((loopback(!is_v6), port).into()) {
            Ok(closed) => return closed,
            // The port is in use in the other address family; try another port.
            Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::AddrInUse, "{error}"),
        }
    }
}

#[tokio::test]
async fn tls_and_ipv6_probes_use_loopback_and_do_not_verify_certificates() {
    for (ip, is_v6) in [("127.0.0.1", false), ("::1", true)] {
        let closed = served_in_one_family(is_v6).await;
        let port = closed.port;
        let https = ProbeAction::Http { is_tls: true, port, path: "/".to_owned(), is_v6 };
        let outcome = run_probe(&NoOp::new(), &probe(https, None)).await;
        assert_eq!(outcome, Outcome::Responded(204), "{ip}");
        let outcome = run_probe(&NoOp::new(), &probe(ProbeAction::Tcp { port, is_v6 }, None)).await;
        assert_eq!(outcome, Outcome::Connected, "{ip}");
        // The same port in the other address family.
        let tcp = ProbeAction::Tcp { port, is_v6: !is_v6 };
        let outcome = run_probe(&NoOp::new(), &probe(tcp, None)).await;
        assert!(matches!(outcome, Outcome::Failed(_)), "{ip}: {outcome:?}");
    }
}

/// A fake backend in which the command `true` succeeds, `fault` panics, and all other commands hang.
#[derive(Debug)]
struct Hanging;

impl TaskAccess for Hanging {
    fn run<'a>(
        &'a self,
        _name: &'a str,
        line: &'a [String],
        _environment: &'a [(String, String)],
    ) -> futures_util::future::BoxFuture<'a, Result<i64, containerizer::Error>> {
        match line.first().map(String::as_str) {
            Some("true") => std::future::ready(Ok(0)).boxed(),
            Some("fault") => async { panic!("a bug in the engine's client") }.boxed(),
            _ => std::future::pending().boxed(),
        }
    }
}

/// A prober that has only a few permits, and whose probes hold a permit only briefly.
fn prober(task_access: impl TaskAccess) -> (Prober, mpsc::Receiver<Command>) {
    let (inbox, commands) = mpsc::channel(64);
    let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
    let prober = Prober::new(Arc::new(task_access), inbox, tracker, stop);
    let semaphore = || Arc::new(Semaphore::new(PERMITS));
    let permit_hold_time = Duration::from_millis(50);
    (
        Prober { connections: semaphore(), commands: semaphore(), permit_hold_time, ..prober },
        commands,
    )
}

const PERMITS: usize = 2;

/// Receives the next outcome.
async fn next(commands: &mut mpsc::Receiver<Command>) -> (u64, Outcome) {
    let received = tokio::time::timeout(Duration::from_secs(20), commands.recv()).await;
    match received.expect("no outcome was reported in time") {
        Some(Command::Probed { number, outcome, .. }) => (number, outcome),
        other => panic!("{other:?}"),
    }
}

fn command(program: &str) -> ProbeAction {
    ProbeAction::Command { line: vec![program.to_owned()], environment: Vec::new() }
}

#[tokio::test]
async fn unresponsive_servers_time_out_without_delaying_other_probes() {
    let server = Served::start(200).await;
    let (prober, mut commands) = prober(NoOp::new());
    // These servers never call `accept`. The kernel still completes each TCP handshake, but the probe gets no response.
    let mut silent = Vec::new();
    for number in 0..3 * PERMITS as u64 {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        silent.push((listener, port));
        prober.submit(Probe { number, ..probe(http(port), None) });
    }
    // The probes submitted above have no time limit and never end. There are more of them than the prober's semaphore
    // has permits. So the next probe can run only if a probe that is waiting for a response releases its permit.
    prober.submit(Probe { number: 100, ..probe(http(server.port), None) });
    assert_eq!(next(&mut commands).await, (100, Outcome::Responded(200)));
    // A time limit still applies after the probe has given up its permit.
    for (_, port) in &silent {
        prober.submit(probe(http(*port), Some(Duration::from_millis(200))));
    }
    let failed = Outcome::Failed("no answer within 0.2 s".to_owned());
    for _ in &silent {
        assert_eq!(next(&mut commands).await.1, failed);
    }
}

#[tokio::test]
async fn hung_commands_do_not_block_other_checks() {
    let (prober, mut commands) = prober(Hanging);
    for number in 0..5 * PERMITS as u64 {
        prober.submit(Probe { number, ..probe(command("sleep"), None) });
    }
    prober.submit(Probe { number: 100, ..probe(command("true"), None) });
    assert_eq!(next(&mut commands).await, (100, Outcome::Exited(0)));
    prober
        .submit(Probe { number: 101, ..probe(command("sleep"), Some(Duration::from_millis(10))) });
    let failed = Outcome::Failed("no answer within 0.01 s".to_owned());
    assert_eq!(next(&mut commands).await, (101, failed));
}

#[tokio::test]
async fn a_probe_that_panics_still_reports_an_outcome() {
    let (prober, mut commands) = prober(Hanging);
    prober.submit(probe(command("fault"), None));
    let broken = Outcome::NotRun("the check failed with an internal error".to_owned());
    assert_eq!(next(&mut commands).await, (3, broken));
}
