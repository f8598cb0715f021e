//! Simulated engines that do not answer, disconnect or send invalid responses.
#![expect(clippy::unwrap_used, reason = "a test cannot run without its simulated engine")]

use std::path::Path;
use std::time::Duration;

use agent_core::container::{Exit, Network};
use containerizer::{Containerizer, Error, Pull, TaskAccess};

use crate::mock_engine::{MockEngine, MockResponse, TIMEOUT, json};

fn spec() -> agent_core::container::ContainerSpec {
    agent_core::container::ContainerSpec {
        name: "mesos-S0.x".to_owned(),
        image: "busybox".to_owned(),
        force_pull: false,
        entrypoint: None,
        arguments: Vec::new(),
        environment: Vec::new(),
        labels: [].into(),
        network: Network::None,
        ports: Vec::new(),
        hostname: None,
        cpu_shares: 2,
        cpu_quota: None,
        memory_bytes: 32 << 20,
        memory_reservation_bytes: None,
        privileged: false,
        volumes: Vec::new(),
        options: Default::default(),
        sandbox_owner: None,
        sandbox: "/tmp".to_owned(),
        sandbox_mount: "/mnt/mesos/sandbox".to_owned(),
    }
}

#[tokio::test]
async fn every_call_to_a_silent_engine_times_out_and_names_the_operation() {
    let engine = MockEngine::with_versions("", |_, _| MockResponse::Hang);
    let short = Duration::from_secs(1);
    let docker = engine.docker_with_timeouts(short, short);
    let spec = spec();
    let errors = [
        docker.probe().await.err(),
        docker.pull(&Pull::quiet("busybox", false, Path::new("/none"))).await.err(),
        docker.create(&spec).await.err(),
        docker.start("mesos-S0.x").await.err(),
        docker.inspect("mesos-S0.x").await.err(),
        docker.stop("mesos-S0.x", Duration::ZERO).await.err(),
        docker.remove("mesos-S0.x").await.err(),
        docker.containers("label", "value").await.err(),
    ];
    for error in errors {
        let error = error.expect("a call to a silent engine must fail");
        assert!(matches!(error, Error::TimedOut { .. }), "{error:?}");
        assert!(error.is_retryable());
        assert!(error.to_string().contains("did not answer within 1 s ("), "{error}");
    }
}

#[tokio::test]
async fn a_stalled_pull_times_out() {
    let engine = MockEngine::start(|line, _| {
        if line.starts_with("GET") {
            return json("404 Not Found", r#"{"message":"No such image: busybox:latest"}"#);
        }
        let progress = "{\"status\":\"Pulling from library/busybox\"}\r\n";
        MockResponse::KeepOpen(format!(
            "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n{progress}\r\n",
            progress.len()
        ))
    });
    // The stall timeout also covers the wait for the pull's first response, so it must not be too short.
    let docker = engine.docker_with_timeouts(TIMEOUT, Duration::from_secs(3));
    let error = docker.pull(&Pull::quiet("busybox", false, Path::new("/none"))).await.unwrap_err();
    assert_eq!(error.to_string(), "failed to pull image `busybox`: no progress for 3 s");
}

#[tokio::test]
async fn a_pull_reports_progress_and_fails_with_the_registrys_message() {
    let engine = MockEngine::start(|line, _| {
        if line.starts_with("GET") {
            return json("404 Not Found", r#"{"message":"No such image: busybox:latest"}"#);
        }
        assert_eq!(line, "POST /v1.41/images/create?fromImage=busybox&tag=latest HTTP/1.1");
        let lines = [
            r#"{"status":"Pulling fs layer","progressDetail":{},"id":"a"}"#,
            r#"{"status":"Downloading","progressDetail":{"current":1048576,"total":2097152},"id":"a"}"#,
            r#"{"errorDetail":{"message":"unauthorized"},"error":"unauthorized: no access"}"#,
        ];
        json("200 OK", &lines.join("\r\n"))
    });
    let reported = std::sync::Mutex::new(Vec::new());
    let progress = |text| reported.lock().unwrap().push(text);
    let request = Pull { progress: &progress, ..Pull::quiet("busybox", false, Path::new("/none")) };
    let error = engine.docker().pull(&request).await.unwrap_err();
    assert_eq!(error.to_string(), "failed to pull image `busybox`: unauthorized: no access");
    let last = reported.lock().unwrap().last().cloned();
    let expected = "Pulling image `busybox`: 0 of 1 layers, 1.0 MiB of 2.0 MiB downloaded";
    assert_eq!(last.as_deref(), Some(expected));
}

#[tokio::test]
async fn wait_survives_disconnects_and_malformed_responses() {
    let engine = MockEngine::start(|line, number| match number {
        0..4 => MockResponse::Disconnect,
        4 => json("500 Internal Server Error", r#"{"message":"the daemon is shutting down"}"#),
        5 => json("200 OK", "[1, 2"),
        6 if line.contains("/json") => json("200 OK", r#"{"State":{"Status":"running"}}"#),
        _ if line.contains("/json") => {
            json("200 OK", r#"{"State":{"Status":"exited","ExitCode":5}}"#)
        }
        _ => MockResponse::Disconnect,
    });
    let exit = tokio::time::timeout(TIMEOUT, engine.docker().wait("mesos-S0.x")).await;
    assert_eq!(exit.unwrap(), Exit::Exited { status: 5, out_of_memory: false });
}

#[tokio::test]
async fn a_refusal_quotes_the_engines_message() {
    let engine = MockEngine::start(|line, _| {
        if line.contains("/info") {
            return json("200 OK", "{}");
        }
        json("500 Internal Server Error", r#"{"message":"no space left on device"}"#)
    });
    let error = engine.docker().create(&spec()).await.unwrap_err();
    assert_eq!(
        error.to_string(),
        "the Docker engine refused to create container `mesos-S0.x`: no space left on device"
    );
}

#[tokio::test]
async fn a_pull_fails_if_only_error_detail_is_set() {
    let engine = MockEngine::start(|line, _| match line {
        _ if line.starts_with("GET") => json("404 Not Found", r#"{"message":"No such image"}"#),
        _ => json("200 OK", r#"{"errorDetail":{"message":"manifest unknown"}}"#),
    });
    let request = Pull::quiet("busybox", false, Path::new("/none"));
    let error = engine.docker().pull(&request).await.unwrap_err();
    assert_eq!(error.to_string(), "failed to pull image `busybox`: manifest unknown");
}

#[tokio::test]
async fn every_request_carries_the_negotiated_version() {
    for (versions, expected) in [
        (r#"{"ApiVersion":"1.41","MinAPIVersion":"1.12"}"#, "/v1.41/"),
        (r#"{"ApiVersion":"1.99","MinAPIVersion":"1.44"}"#, "/v1.57/"),
    ] {
        let (sender, lines) = std::sync::mpsc::channel();
        let engine = MockEngine::with_versions(versions, move |line, _| {
            sender.send(line.to_owned()).unwrap();
            json("200 OK", "{}")
        });
        let docker = engine.docker();
        // The calls may fail on these responses; only the requests matter here.
        let _ = docker.create(&spec()).await;
        let _ = docker.inspect("x").await;
        let _ = docker.start("x").await;
        let _ = docker.stop("x", Duration::ZERO).await;
        let _ = docker.pull(&Pull::quiet("busybox", true, Path::new("/none"))).await;
        let _ = docker.containers("label", "value").await;
        let _ = docker.remove("x").await;
        let _ = docker.image_folder().await;
        drop(engine);
        let lines: Vec<String> = lines.try_iter().collect();
        assert!(lines.len() >= 8, "{lines:?}");
        assert!(lines.iter().all(|line| line.contains(expected)), "{lines:?}");
    }
}

#[tokio::test]
async fn stops_and_kills_are_staggered_on_docker_20_10() {
    let (sender, mut arrivals) = tokio::sync::mpsc::unbounded_channel();
    let engine = MockEngine::start(move |_, _| {
        sender.send(tokio::time::Instant::now()).unwrap();
        MockResponse::Hang
    });
    let (docker, submitted) = (engine.docker(), tokio::time::Instant::now());
    let calls = async {
        tokio::join!(docker.stop("a", TIMEOUT), docker.kill("b"), docker.stop("c", TIMEOUT))
    };
    let third_arrival = async {
        arrivals.recv().await?;
        arrivals.recv().await?;
        arrivals.recv().await
    };
    tokio::select! {
        results = calls => panic!("the calls ended before all had reached the engine: {results:?}"),
        arrival = third_arrival => {
            let delay = arrival.unwrap() - submitted;
            assert!(delay >= Duration::from_millis(500), "the third call arrived after {delay:?}");
        }
    }
}

#[tokio::test]
async fn the_version_is_renegotiated_after_an_engine_upgrade() {
    let engine = MockEngine::with_versions("", |line, number| match number {
        0 => json("200 OK", r#"{"ApiVersion":"1.41","MinAPIVersion":"1.24"}"#),
        1 => {
            let text = "client version 1.41 is too old. Minimum supported API version is 1.44";
            json("400 Bad Request", &format!(r#"{{"message":"{text}"}}"#))
        }
        2 => json("200 OK", r#"{"ApiVersion":"1.52","MinAPIVersion":"1.44"}"#),
        _ => {
            assert!(line.starts_with("GET /v1.52/containers/x/json"), "{line}");
            json(
                "200 OK",
                r#"{"State":{"Status":"running"},
                "NetworkSettings":{"Networks":{"bridge":{"IPAddress":"172.17.0.2"}}}}"#,
            )
        }
    });
    let docker = engine.docker();
    assert!(docker.inspect("x").await.unwrap_err().to_string().contains("is too old"));
    assert_eq!(docker.inspect("x").await.unwrap().addresses, ["172.17.0.2"]);
}

#[tokio::test]
async fn an_incompatible_engine_is_reported_with_both_version_ranges() {
    for (versions, range) in [
        (r#"{"ApiVersion":"2.4","MinAPIVersion":"2.0"}"#, "2.0 to 2.4"),
        (r#"{"ApiVersion":"1.29","MinAPIVersion":"1.12"}"#, "1.12 to 1.29"),
    ] {
        let engine = MockEngine::with_versions(versions, |_, _| MockResponse::Disconnect);
        let error = engine.docker().inspect("x").await.unwrap_err().to_string();
        let expected_text =
            format!("it supports API versions {range}, but this agent supports 1.30 to 1.57");
        assert!(error.contains(&expected_text), "{error}");
    }
}

#[tokio::test]
async fn an_exec_is_polled_until_the_engine_has_its_exit_code() {
    let engine = MockEngine::start(|line, number| match line {
        _ if line.contains("/containers/x/exec") => json("201 Created", r#"{"Id":"e"}"#),
        _ if line.contains("/exec/e/start") => MockResponse::Respond(
            "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n".to_owned(),
        ),
        _ if number < 5 => json("200 OK", r#"{"ID":"e","Running":true,"ExitCode":null}"#),
        _ => json("200 OK", r#"{"ID":"e","Running":false,"ExitCode":3}"#),
    });
    let (docker, line) = (engine.docker(), ["true".to_owned()]);
    let answered = docker.run("x", &line, &[]);
    assert_eq!(tokio::time::timeout(TIMEOUT, answered).await.unwrap().unwrap(), 3);
}

/// Starts a container that publishes `ports` ports. The engine responds to the start request with `answer`.
async fn start_with_ports(ports: u32, answer: fn() -> MockResponse) -> Result<(), Error> {
    let bindings: Vec<String> =
        (0..ports).map(|port| format!(r#""{port}/tcp":[{{"HostPort":"0"}}]"#)).collect();
    let description = format!(
        r#"{{"State":{{"Status":"created"}},"HostConfig":{{"PortBindings":{{{}}}}}}}"#,
        bindings.join(",")
    );
    let engine = MockEngine::start(move |line, _| match line {
        _ if line.contains("/start") => answer(),
        _ if line.contains("/json") => json("200 OK", &description),
        _ => json("500 Internal Server Error", r#"{"message":"not now"}"#),
    });
    // The call timeout must not be too short, because it also applies to the requests that are sent before the start
    // request.
    let docker = engine.docker_with_timeouts(Duration::from_secs(5), TIMEOUT);
    docker.start("x").await
}

#[tokio::test]
async fn the_start_timeout_grows_with_the_number_of_published_ports() {
    fn late() -> MockResponse {
        let done = "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
        MockResponse::Delayed(Duration::from_secs(8), done.to_owned())
    }
    let (one, forty) =
        tokio::join!(start_with_ports(1, || MockResponse::Hang), start_with_ports(40, late));
    let error = one.unwrap_err().to_string();
    assert!(error.contains("did not answer within 7 s (start container `x`)"), "{error}");
    forty.expect("a start with forty ports may take longer than one with a single port");
}

/// Builds a frame of the engine's multiplexed output. Stream 3 carries the error that made the engine stop reading the
/// log.
fn frame(stream: char, text: &str) -> String {
    let length = char::from(u8::try_from(text.len()).unwrap());
    format!("{stream}\0\0\0\0\0\0{length}{text}")
}

/// A full disk leaves an incomplete entry in the Docker engine's log of a container. The engine can never read past
/// that entry.
#[tokio::test]
async fn copying_continues_with_live_output_after_a_damaged_log_entry() {
    let mut has_exited = false;
    let engine = MockEngine::start(move |line, _| match line {
        _ if line.contains("/logs") => MockResponse::Respond(format!(
            "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{}{}",
            frame('\x01', "first\n"),
            frame('\x03', "Error grabbing logs: unexpected EOF\n"),
        )),
        _ if line.contains("/attach") => {
            has_exited = true;
            let head = "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n";
            MockResponse::Respond(format!(
                "{head}{}{}",
                frame('\x01', "last\n"),
                frame('\x02', "no\n")
            ))
        }
        _ => {
            let status = if has_exited { "exited" } else { "running" };
            let log = r#"{"Type":"local","Config":{"max-size":"1000000t"}}"#;
            let host = format!(r#""HostConfig":{{"LogConfig":{log}}}"#);
            json("200 OK", &format!(r#"{{"State":{{"Status":"{status}"}},{host}}}"#))
        }
    });
    let sandbox = tempfile::TempDir::new().unwrap();
    let docker = engine.docker();
    let copied = docker.copy_output("x", sandbox.path());
    tokio::time::timeout(TIMEOUT, copied).await.unwrap().unwrap();
    let contents = |name: &str| std::fs::read_to_string(sandbox.path().join(name)).unwrap();
    assert_eq!(
        (contents("stdout").as_str(), contents("stderr").as_str()),
        ("first\nlast\n", "no\n")
    );
}
