//! Tests that the files in the sandbox contain a container's complete output exactly once.
#![expect(clippy::unwrap_used, reason = "a test cannot continue without its container")]

use std::path::Path;
use std::time::Duration;

use agent_core::container::ContainerSpec;
use agent_core::engine_options::EngineOptions;
use containerizer::{Containerizer, Docker, DockerConfig, OutputLimit};

use crate::engine::Bench;

#[tokio::test]
async fn both_streams_are_copied_to_their_last_byte() {
    let bench = Bench::new();
    let spec = bench.shell(
        "writes",
        "for i in $(seq 1 5000); do echo line $i; done; echo oops >&2; echo -n end",
    );
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    bench.docker.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    let expected: String = (1..=5_000).map(|i| format!("line {i}\n")).collect::<String>() + "end";
    assert_eq!(bench.file("stdout"), expected);
    assert_eq!(bench.file("stderr"), "oops\n");
}

#[tokio::test]
async fn a_copy_cut_off_goes_on_without_repeating_or_losing_a_byte() {
    let bench = Bench::new();
    let script = "i=0; while [ $i -lt 400 ]; do i=$((i+1)); echo out $i; echo err $i >&2; [ $((i % 20)) = 0 ] && sleep 0.1; done";
    let spec = bench.shell("interrupted", script);
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    // Simulates several restarts of the agent while the container writes.
    for _ in 0..5 {
        let copy = bench.docker.copy_output(&spec.name, bench.sandbox.path());
        let _cut = tokio::time::timeout(Duration::from_millis(250), copy).await;
    }
    bench.docker.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    bench.docker.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    let lines = |word: &str| (1..=400).map(|i| format!("{word} {i}\n")).collect::<String>();
    assert_eq!(bench.file("stdout"), lines("out"));
    assert_eq!(bench.file("stderr"), lines("err"));
}

#[tokio::test]
async fn output_is_divided_by_size_and_stays_whole_over_restarts() {
    let mut bench = Bench::new();
    let script = "i=0; while [ $i -lt 400 ]; do i=$((i+1)); echo out $i; [ $((i % 20)) = 0 ] && sleep 0.1; done";
    let limit = OutputLimit { max_bytes: 500, kept: 20 };
    let config = DockerConfig {
        retry_pause: Duration::from_millis(100),
        stdout_limit: Some(limit),
        ..DockerConfig::default()
    };
    bench.docker = Docker::new(config);
    let spec = bench.shell("divided", script);
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    // Simulates several restarts of the agent while the container writes.
    for _ in 0..5 {
        let copy = bench.docker.copy_output(&spec.name, bench.sandbox.path());
        let _cut = tokio::time::timeout(Duration::from_millis(250), copy).await;
    }
    bench.docker.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    bench.docker.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    let older = (1..=20).rev().map(|number| bench.file(&format!("stdout.{number}")));
    let parts: Vec<String> = older.chain([bench.file("stdout")]).collect();
    let expected: String = (1..=400).map(|i| format!("out {i}\n")).collect();
    assert_eq!(parts.concat(), expected);
    assert!(parts.iter().all(|part| part.len() <= 500), "{:?}", parts.iter().map(String::len));
    assert!(parts.iter().filter(|part| !part.is_empty()).count() > 5);
}

/// Runs a container with these options until it ends, and returns what was copied to `stdout`.
async fn said(bench: &Bench, name: &str, options: EngineOptions, script: &str) -> Vec<u8> {
    let spec = ContainerSpec { options, ..bench.shell(name, script) };
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    bench.docker.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    let said = std::fs::read(bench.sandbox.path().join("stdout")).unwrap();
    std::fs::remove_file(bench.sandbox.path().join("stdout")).unwrap();
    said
}

#[tokio::test]
async fn whatever_becomes_of_the_log_the_sandbox_has_the_output() {
    let bench = Bench::new();
    // Nobody reads from this socket.
    let elsewhere = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let elsewhere = format!("udp://{}", elsewhere.local_addr().unwrap());
    for (driver, option) in [
        ("none", None),
        ("json-file", Some(("max-size", "1k"))),
        ("local", Some(("max-file", "2"))),
        ("syslog", Some(("syslog-address", elsewhere.as_str()))),
    ] {
        let options = EngineOptions {
            log_driver: Some(driver.to_owned()),
            log_options: option.into_iter().map(|(k, v)| (k.to_owned(), v.to_owned())).collect(),
            ..EngineOptions::default()
        };
        let said = said(&bench, driver, options, "seq 1 2000; echo no >&2").await;
        let expected: String = (1..=2_000).map(|i| format!("{i}\n")).collect();
        assert_eq!(String::from_utf8(said).unwrap(), expected, "{driver}");
        assert!(bench.file("stderr").ends_with("no\n"), "{driver}");
    }
}

/// Prints "日志" in GBK, then a line of Chinese characters so long that the log splits it into entries in the middle of a
/// character.
const SPEAKS: &str = r"printf 'x\310\325\326\276\n'; i=0; while [ $i -lt 9000 ]; do i=$((i+1)); printf '日志'; done; echo; echo end";

fn spoken() -> Vec<u8> {
    [b"x\xc8\xd5\xd6\xbe\n", format!("{}\nend\n", "日志".repeat(9_000)).as_bytes()].concat()
}

/// Options that choose a log driver.
fn logged_by(driver: &str) -> EngineOptions {
    EngineOptions { log_driver: Some(driver.to_owned()), ..EngineOptions::default() }
}

#[tokio::test]
async fn bytes_that_are_no_utf_8_and_long_lines_arrive_as_they_are() {
    let bench = Bench::new();
    assert!(said(&bench, "live", EngineOptions::default(), SPEAKS).await == spoken());

    // The same output, read from the log by an agent that was not attached when it was written.
    let spec = ContainerSpec { options: logged_by("local"), ..bench.shell("logged", SPEAKS) };
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    bench.docker.wait(&spec.name).await;
    let restarted = Docker::new(DockerConfig::default());
    restarted.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    assert!(std::fs::read(bench.sandbox.path().join("stdout")).unwrap() == spoken());
}

#[tokio::test]
async fn a_copy_goes_on_in_a_log_of_text_that_is_longer_than_what_was_said() {
    let bench = Bench::new();
    let script =
        format!("{SPEAKS}; until [ -e /mnt/mesos/sandbox/go ]; do sleep 0.1; done; echo last");
    let spec = ContainerSpec { options: logged_by("json-file"), ..bench.shell("goes-on", &script) };
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    let copied = || std::fs::read(bench.sandbox.path().join("stdout")).unwrap_or_default();
    let is_copied = async {
        while copied() != spoken() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        ended = bench.docker.copy_output(&spec.name, bench.sandbox.path()) => panic!("{ended:?}"),
        said = tokio::time::timeout(Duration::from_secs(60), is_copied) => said.unwrap(),
    }
    // The container writes the rest of its output while no agent is attached.
    std::fs::write(bench.sandbox.path().join("go"), "").unwrap();
    bench.docker.wait(&spec.name).await;
    let restarted = Docker::new(DockerConfig::default());
    restarted.copy_output(&spec.name, bench.sandbox.path()).await.unwrap();
    assert!(copied() == [spoken(), b"last\n".to_vec()].concat());
}

#[tokio::test]
async fn a_terminal_says_everything_in_stdout() {
    let bench = Bench::new();
    let options = EngineOptions { has_terminal: true, ..EngineOptions::default() };
    let said = said(&bench, "terminal", options, "test -t 1 && echo yes; echo no >&2").await;
    assert_eq!(said, b"yes\r\nno\r\n");
}

#[tokio::test]
async fn a_sandbox_that_cannot_be_written_is_an_error() {
    let bench = Bench::new();
    let spec = bench.shell("lost", "echo hello");
    bench.docker.create(&spec).await.unwrap();
    bench.docker.start(&spec.name).await.unwrap();
    let error =
        bench.docker.copy_output(&spec.name, Path::new("/no/such/sandbox")).await.unwrap_err();
    assert!(error.to_string().contains("/no/such/sandbox/stdout"), "{error}");
}
