//! Tests starting and stopping containers and publishing their ports, including the errors that these operations can
//! return.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_core::container::{Exit, Protocol, PublishedPort};
use containerizer::{Containerizer, Docker, DockerConfig, Error, Pull};

use crate::engine::{Fixture, docker};
use crate::mock_engine::TIMEOUT;

#[tokio::test]
async fn a_container_runs_to_its_end_and_stays_in_the_engine() {
    let fixture = Fixture::new();
    let spec = fixture
        .shell("ends", "echo \"$GREETING from $MESOS_SANDBOX\" > /mnt/mesos/sandbox/note; exit 3");
    let spec = agent_core::container::ContainerSpec {
        environment: vec![
            ("GREETING".to_owned(), "hello world".to_owned()),
            ("MESOS_SANDBOX".to_owned(), "/mnt/mesos/sandbox".to_owned()),
        ],
        ..spec
    };
    fixture.docker.pull(&Pull::quiet(&fixture.image, false, Path::new("/none"))).await.unwrap();
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.create(&spec).await.expect("creating a container twice must succeed");
    fixture.docker.start(&spec.name).await.unwrap();
    assert_eq!(
        fixture.docker.wait(&spec.name).await,
        Exit::Exited { status: 3, out_of_memory: false }
    );
    assert_eq!(fixture.file("note"), "hello world from /mnt/mesos/sandbox\n");
    let status = docker(&[
        "ps",
        "-a",
        "--filter",
        &format!("name={}", spec.name),
        "--format",
        "{{.Status}}",
    ]);
    assert!(status.starts_with("Exited (3)"), "{status}");
}

#[tokio::test]
async fn a_port_is_published_on_the_agents_address_only() {
    let fixture = Fixture::new();
    std::fs::write(fixture.sandbox.path().join("index.html"), "It works").unwrap();
    let mut spec = fixture.shell("serves", "httpd -f -p 80 -h /mnt/mesos/sandbox");
    // Reserve the port by binding it, without listening, on an address that the container does not use. Other programs
    // then cannot bind the port on the wildcard address.
    let reserved = tokio::net::TcpSocket::new_v4().unwrap();
    reserved.bind("127.0.0.78:0".parse().unwrap()).unwrap();
    let host_port = reserved.local_addr().unwrap().port();
    spec.ports = vec![PublishedPort {
        host_ip: "127.0.0.77".to_owned(),
        host_port,
        container_port: 80,
        protocol: Protocol::Tcp,
    }];
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();

    let inspection = fixture.docker.inspect(&spec.name).await.unwrap();
    assert!(
        inspection.json.starts_with("[{") && inspection.json.contains("\"HostPort\""),
        "{}",
        inspection.json
    );
    assert_eq!(inspection.addresses.len(), 1, "{:?}", inspection.addresses);
    let served = tokio::time::timeout(TIMEOUT, async {
        loop {
            if let Some(page) = fetch("127.0.0.77", host_port).filter(|page| !page.is_empty()) {
                break page;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    });
    let page = served.await.expect("the page must be served on the published port");
    assert!(page.ends_with("It works"), "{page}");
    assert!(TcpStream::connect(("127.0.0.78", host_port)).is_err(), "only on the given address");

    let ended = tokio::spawn({
        let (docker, name) = (fixture.docker.clone(), spec.name.clone());
        async move { docker.wait(&name).await }
    });
    fixture.docker.stop(&spec.name, Duration::from_secs(1)).await.unwrap();
    fixture
        .docker
        .stop(&spec.name, Duration::from_secs(1))
        .await
        .expect("stopping a container twice must succeed");
    assert!(matches!(ended.await.unwrap(), Exit::Exited { .. }));
}

fn fetch(address: &str, port: u16) -> Option<String> {
    let mut stream = TcpStream::connect((address, port)).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.write_all(b"GET /index.html HTTP/1.0\r\n\r\n").ok()?;
    let mut page = String::new();
    stream.read_to_string(&mut page).ok()?;
    Some(page)
}

#[tokio::test]
async fn a_port_conflict_is_reported_with_the_engines_message() {
    let fixture = Fixture::new();
    let held = std::net::TcpListener::bind("127.0.0.79:0").unwrap();
    let mut spec = fixture.shell("clashes", "sleep 60");
    spec.ports = vec![PublishedPort {
        host_ip: "127.0.0.79".to_owned(),
        host_port: held.local_addr().unwrap().port(),
        container_port: 80,
        protocol: Protocol::Tcp,
    }];
    fixture.docker.create(&spec).await.unwrap();
    let error = fixture.docker.start(&spec.name).await.unwrap_err();
    assert!(error.to_string().contains("address already in use"), "{error}");
}

#[tokio::test]
async fn a_failed_pull_is_reported_with_the_engines_message() {
    let fixture = Fixture::new();
    // Bind the port so that no other program takes it, but do not listen, so that connections are refused.
    let registry = tokio::net::TcpSocket::new_v4().unwrap();
    registry.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let name = format!("{}/no-such/image", registry.local_addr().unwrap());
    let error =
        fixture.docker.pull(&Pull::quiet(&name, false, Path::new("/none"))).await.unwrap_err();
    assert!(matches!(&error, Error::Pull { image, .. } if *image == name), "{error:?}");
    assert!(error.to_string().contains("connection refused"), "{error}");

    let error = fixture
        .docker
        .pull(&Pull::quiet("Not A Name", false, Path::new("/none")))
        .await
        .unwrap_err();
    assert!(matches!(error, Error::Pull { .. } | Error::Unreachable { .. }), "{error:?}");
}

#[tokio::test]
async fn without_an_engine_the_error_names_the_socket() {
    let config =
        DockerConfig { socket: PathBuf::from("/no/such/docker.sock"), ..DockerConfig::default() };
    let error = Docker::new(config).probe().await.unwrap_err();
    assert!(matches!(error, Error::Unreachable { .. }));
    assert!(error.to_string().contains("unix:///no/such/docker.sock"), "{error}");
    assert!(error.is_retryable());
}

#[tokio::test]
async fn calls_to_an_engine_that_never_answers_time_out() {
    let folder = tempfile::TempDir::new().unwrap();
    let socket = folder.path().join("docker.sock");
    let _silent = std::os::unix::net::UnixListener::bind(&socket).unwrap();
    let config =
        DockerConfig { socket, call_timeout: Duration::from_secs(1), ..DockerConfig::default() };
    let docker = Docker::new(config);
    assert!(matches!(docker.probe().await.unwrap_err(), Error::TimedOut { .. }));
    assert!(matches!(docker.inspect("x").await.unwrap_err(), Error::TimedOut { .. }));
}

#[tokio::test]
async fn the_engine_reports_its_version() {
    let info = Fixture::new().docker.probe().await.unwrap();
    assert!(!info.version.is_empty() && info.api_version.starts_with('1'), "{info:?}");
}
