//! Tests that the files in the sandbox contain a container's complete output exactly once.
#![expect(clippy::unwrap_used, reason = "a test cannot continue without its container")]

use std::path::Path;
use std::time::Duration;

use agent_core::container::ContainerSpec;
use agent_core::engine_options::EngineOptions;
use containerizer::{Containerizer, Docker, DockerConfig, OutputLimit};

use crate::engine::Fixture;

#[tokio::test]
async fn both_streams_are_copied_to_their_last_byte() {
    let fixture = Fixture::new();
    let spec = fixture.shell(
        "writes",
        "for i in $(seq 1 5000); do echo line $i; done; echo oops >&2; echo -n end",
    );
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    let expected: String = (1..=5_000).map(|i| format!("line {i}\n")).collect::<String>() + "end";
    assert_eq!(fixture.file("stdout"), expected);
    assert_eq!(fixture.file("stderr"), "oops\n");
}

/// Copies a container's output briefly and then stops, to simulate an agent that exits in the middle of the copy.
///
/// A cancelled copy may still have a write in flight. In a real agent, such a write cannot outlive the process. To get
/// the same behaviour here, the copy runs on its own runtime. Dropping that runtime waits for any such write to finish.
async fn copy_until_interrupted(fixture: &Fixture, name: &str) {
    let (docker, name) = (fixture.docker.clone(), name.to_owned());
    let sandbox = fixture.sandbox.path().to_owned();
    let agent = tokio::task::spawn_blocking(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let copy = docker.copy_output(&name, &sandbox);
            let _interrupted = tokio::time::timeout(Duration::from_millis(250), copy).await;
        });
    });
    agent.await.unwrap();
}

#[tokio::test]
async fn an_interrupted_copy_resumes_without_repeating_or_losing_a_byte() {
    let fixture = Fixture::new();
    let script = "i=0; while [ $i -lt 400 ]; do i=$((i+1)); echo out $i; echo err $i >&2; [ $((i % 20)) = 0 ] && sleep 0.1; done";
    let spec = fixture.shell("interrupted", script);
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    // Simulates several restarts of the agent while the container writes.
    for _ in 0..5 {
        copy_until_interrupted(&fixture, &spec.name).await;
    }
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    let lines = |word: &str| (1..=400).map(|i| format!("{word} {i}\n")).collect::<String>();
    assert_eq!(fixture.file("stdout"), lines("out"));
    assert_eq!(fixture.file("stderr"), lines("err"));
}

#[tokio::test]
async fn output_is_rotated_by_size_and_stays_complete_across_restarts() {
    let mut fixture = Fixture::new();
    let script = "i=0; while [ $i -lt 400 ]; do i=$((i+1)); echo out $i; [ $((i % 20)) = 0 ] && sleep 0.1; done";
    let limit = OutputLimit { max_bytes: 500, kept: 20 };
    let config = DockerConfig {
        retry_pause: Duration::from_millis(100),
        stdout_limit: Some(limit),
        ..DockerConfig::default()
    };
    fixture.docker = Docker::new(config);
    let spec = fixture.shell("divided", script);
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    // Simulates several restarts of the agent while the container writes.
    for _ in 0..5 {
        copy_until_interrupted(&fixture, &spec.name).await;
    }
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    let older = (1..=20).rev().map(|number| fixture.file(&format!("stdout.{number}")));
    let parts: Vec<String> = older.chain([fixture.file("stdout")]).collect();
    let expected: String = (1..=400).map(|i| format!("out {i}\n")).collect();
    assert_eq!(parts.concat(), expected);
    assert!(parts.iter().all(|part| part.len() <= 500), "{:?}", parts.iter().map(String::len));
    assert!(parts.iter().filter(|part| !part.is_empty()).count() > 5);
}

/// Runs a container with these options until it ends, and returns what was copied to `stdout`.
async fn stdout_of(fixture: &Fixture, name: &str, options: EngineOptions, script: &str) -> Vec<u8> {
    let spec = ContainerSpec { options, ..fixture.shell(name, script) };
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    let output = std::fs::read(fixture.sandbox.path().join("stdout")).unwrap();
    std::fs::remove_file(fixture.sandbox.path().join("stdout")).unwrap();
    output
}

#[tokio::test]
async fn the_sandbox_gets_all_output_with_any_log_driver() {
    let fixture = Fixture::new();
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
        let output = stdout_of(&fixture, driver, options, "seq 1 2000; echo no >&2").await;
        let expected: String = (1..=2_000).map(|i| format!("{i}\n")).collect();
        assert_eq!(String::from_utf8(output).unwrap(), expected, "{driver}");
        assert!(fixture.file("stderr").ends_with("no\n"), "{driver}");
    }
}

/// Prints "日志" in GBK, then a very long line of Chinese characters. The engine's log splits that line into several
/// entries, and a split falls in the middle of a character.
const MIXED_OUTPUT_SCRIPT: &str = concat!(
    r"printf 'x\310\325\326\276\n'; ",
    "i=0; while [ $i -lt 9000 ]; do i=$((i+1)); printf '日志'; done; echo; echo end"
);

fn mixed_output() -> Vec<u8> {
    [b"x\xc8\xd5\xd6\xbe\n", format!("{}\nend\n", "日志".repeat(9_000)).as_bytes()].concat()
}

/// Options that choose a log driver.
fn logged_by(driver: &str) -> EngineOptions {
    EngineOptions { log_driver: Some(driver.to_owned()), ..EngineOptions::default() }
}

#[tokio::test]
async fn invalid_utf8_and_long_lines_are_copied_unchanged() {
    let fixture = Fixture::new();
    assert!(
        stdout_of(&fixture, "live", EngineOptions::default(), MIXED_OUTPUT_SCRIPT).await
            == mixed_output()
    );

    // Check the same output again. This time the container ends before copying starts, so the output has to be read
    // from the engine's log.
    let spec = ContainerSpec {
        options: logged_by("local"),
        ..fixture.shell("logged", MIXED_OUTPUT_SCRIPT)
    };
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    fixture.docker.wait(&spec.name).await;
    let restarted = Docker::new(DockerConfig::default());
    restarted.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    assert!(std::fs::read(fixture.sandbox.path().join("stdout")).unwrap() == mixed_output());
}

#[tokio::test]
async fn a_copy_resumes_at_the_right_offset_in_a_text_log_with_invalid_utf8() {
    let fixture = Fixture::new();
    let script = format!(
        "{MIXED_OUTPUT_SCRIPT}; until [ -e /mnt/mesos/sandbox/go ]; do sleep 0.1; done; echo last"
    );
    let spec =
        ContainerSpec { options: logged_by("json-file"), ..fixture.shell("goes-on", &script) };
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    let copied = || std::fs::read(fixture.sandbox.path().join("stdout")).unwrap_or_default();
    let is_copied = async {
        while copied() != mixed_output() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        ended = fixture.docker.copy_output(&spec.name, fixture.sandbox.path()) => panic!("{ended:?}"),
        waited = tokio::time::timeout(Duration::from_secs(60), is_copied) => waited.unwrap(),
    }
    // The container writes the rest of its output while no agent is attached.
    std::fs::write(fixture.sandbox.path().join("go"), "").unwrap();
    fixture.docker.wait(&spec.name).await;
    let restarted = Docker::new(DockerConfig::default());
    restarted.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    assert!(copied() == [mixed_output(), b"last\n".to_vec()].concat());
}

#[tokio::test]
async fn with_a_terminal_all_output_goes_to_stdout() {
    let fixture = Fixture::new();
    let options = EngineOptions { has_terminal: true, ..EngineOptions::default() };
    let output =
        stdout_of(&fixture, "terminal", options, "test -t 1 && echo yes; echo no >&2").await;
    assert_eq!(output, b"yes\r\nno\r\n");
}

#[tokio::test]
async fn a_sandbox_that_cannot_be_written_is_an_error() {
    let fixture = Fixture::new();
    let spec = fixture.shell("lost", "echo hello");
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    let error =
        fixture.docker.copy_output(&spec.name, Path::new("/no/such/sandbox")).await.unwrap_err();
    assert!(error.to_string().contains("/no/such/sandbox/stdout"), "{error}");
}

#[tokio::test]
async fn catching_up_works_although_the_engines_log_has_dropped_its_beginning() {
    let fixture = Fixture::new();
    let script = "echo early >&2; x=$(printf %09999d 0); for i in $(seq 4500); do echo $i$x; done; echo late >&2";
    let spec = fixture.shell("bounded", script);
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    let (whole, path) = (fixture.file("stdout"), |name| fixture.sandbox.path().join(name));
    let logged =
        std::process::Command::new("docker").args(["logs", &spec.name]).output().unwrap().stdout;
    assert!((15_000_000..32_000_000).contains(&logged.len()) && whole.len() > 45_000_000);

    // As if the agent had been away for the last megabyte.
    std::fs::write(path("stdout"), &whole[..44_000_000]).unwrap();
    std::fs::write(path("stderr"), "early\n").unwrap();
    fixture.docker.copy_output(&spec.name, fixture.sandbox.path()).await.unwrap();
    assert!(fixture.file("stdout") == whole, "{} bytes", fixture.file("stdout").len());
    assert_eq!(fixture.file("stderr"), "early\nlate\n");
    assert!(path("stdout.incomplete").exists());
}

#[tokio::test]
async fn binary_output_that_was_rotated_is_not_added_again_from_the_log() {
    let mut fixture = Fixture::new();
    let stdout_limit = Some(OutputLimit { max_bytes: 64 << 10, kept: 9 });
    fixture.docker = Docker::new(DockerConfig { stdout_limit, ..DockerConfig::default() });
    let (spec, sandbox) = (fixture.shell("dump", "seq 100000 | gzip"), fixture.sandbox.path());
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    let copied = async || {
        fixture.docker.copy_output(&spec.name, sandbox).await.unwrap();
        containerizer::KeptOutput::length(sandbox, "stdout").unwrap()
    };
    assert_eq!(copied().await, copied().await);
    assert!(sandbox.join("stdout.2").exists() && !sandbox.join("stdout.incomplete").exists());
}
