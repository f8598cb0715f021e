//! `schemathesis` makes up requests from the OpenAPI descriptions. None may get a 500 or an answer that does not fit.
//!
//! The requests name hosts and files at random. So the master has no agents, no route out and no rights.

use std::fs;
use std::os::unix::fs::chown;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use end2end::clients;
use end2end::cluster::STEADY_ELECTION_TIMEOUT;
use end2end::isolated_machine::{IsolatedMachine, TIMEOUT};
use end2end::waiting::until;
use openapi::{Operation, Port, members};

const NOBODY: u32 = 65_534;
/// The other statuses from 500 on say that something is missing here, such as an agent.
const SETTINGS: &str = r#"
[checks.not_a_server_error]
expected-statuses = ["1xx", "2xx", "3xx", "4xx", "501", "502", "503", "504"]

# Followed logs have no end.
[[operations]]
include-operation-id = "getLogs"
parameters = {"query.follow" = false}
"#;
const FLAGS: &str = "--checks=not_a_server_error,response_schema_conformance --phases=examples,coverage,fuzzing \
    --seed=1 --max-examples=20 --generation-database=none --max-redirects=0 --request-timeout=60 \
    --suppress-health-check=all --warnings=off --no-color";

#[tokio::test]
async fn no_request_to_marathons_port_gets_a_500() -> Result<()> {
    fuzz(Port::Marathon).await
}

#[tokio::test]
async fn no_request_to_the_masters_port_gets_a_500() -> Result<()> {
    fuzz(Port::Mesos).await
}

/// Its answer has no end.
fn is_stream(operation: &Operation<'_>) -> bool {
    operation.facts["x-streams"] == true
        || operation.responses().any(|(status, answer)| {
            status == "101"
                || members(&answer["content"]).next().is_some_and(|it| it.0 == "text/event-stream")
        })
}

async fn fuzz(port: Port) -> Result<()> {
    let schemathesis = clients::python_with("schemathesis").await?.with_file_name("schemathesis");
    let machine = IsolatedMachine::start(&[]).await?;
    let (home, program) = (machine.path(""), machine.path("ekiden"));
    chown(&home, Some(NOBODY), Some(NOBODY))?;
    fs::copy(machine.program(), &program)?;
    let line = format!(
        "--reuid={NOBODY} --regid={NOBODY} --clear-groups env --chdir={} {} master --election_timeout={STEADY_ELECTION_TIMEOUT}",
        home.display(),
        program.display()
    );
    let _master = machine.node("master", Path::new("setpriv"), &Vec::from_iter(line.split(' ')))?;
    let token = until("Marathon leads", TIMEOUT, async || {
        machine.run("curl -fs 127.0.0.1:8080/v2/apps").await?;
        Ok(fs::read_to_string(machine.path("master/operator_token"))?)
    })
    .await
    .with_context(|| machine.log("master"))?;

    fs::write(machine.path("schemathesis.toml"), SETTINGS)?;
    let mut run = machine.command(schemathesis);
    run.current_dir(&home)
        .args(["run", &format!("http://127.0.0.1:{}{}", port.number(), openapi::PATH)]);
    run.args(FLAGS.split(' ')).arg(format!("--header=Authorization: Bearer {}", token.trim()));
    for stream in port.description().operations().filter(is_stream) {
        run.arg(format!("--exclude-operation-id={}", stream.text("operationId")));
    }
    let output = run.output().await?;
    let [printed, errors] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    ensure!(output.status.success(), "{printed}{errors}");
    let log = machine.log("master");
    ensure!(!log.contains("panicked"), "{log}");
    machine.run("curl -fs 127.0.0.1:5050/health").await
}
