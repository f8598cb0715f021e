//! Toil, unmodified, runs a workflow through its own executor.
//!
//! It aims a socket at an outside address to learn its own, so it runs in a network namespace without a route out.

use anyhow::{Context as _, Result, ensure};
use end2end::clients;
use end2end::isolated_machine::IsolatedMachine;
use serde_json::{Value, json};

#[tokio::test]
async fn a_workflow_gets_its_answer_although_a_job_fails_once() -> Result<()> {
    let python = clients::python_with("toil").await?;
    let machine = IsolatedMachine::start(&[]).await?;
    let here = ["--ip=127.0.0.1", "--hostname=localhost"];
    let master = [&["master", "--services=mesos"][..], &here].concat();
    let _master = machine.node("master", machine.program(), &master)?;
    // The agent has to find Toil's executor.
    let programs = python.parent().context("no environment")?.display();
    let variables = json!({"PATH": format!("{programs}:/usr/bin:/bin")});
    let agent = [
        "agent",
        "--master=127.0.0.1:5050",
        &format!("--executor_environment_variables={variables}"),
        "--containerizers=mesos",
        "--resources=cpus:2;mem:8192;disk:10000",
    ];
    let _agent = machine.node("agent", machine.program(), &[&agent[..], &here].concat())?;
    machine.wait_for_log("agent", "registered").await?;

    let mut toil = machine.command(python);
    toil.arg("-B").arg(clients::file("toil_workflow.py")?);
    toil.arg(format!("file:{}", machine.path("store").display()));
    toil.arg(format!("--marker={}", machine.path("failed").display()));
    toil.args(["--batchSystem=mesos", "--mesosEndpoint=127.0.0.1:5050", "--retryCount=1"]);
    let output = toil.env("HOME", machine.path("")).output().await?;
    let logs = format!("{}{}", String::from_utf8_lossy(&output.stderr), machine.log("agent"));
    ensure!(output.status.success() && output.stdout == b"30\n", "{logs}");

    let (_, tasks) = machine.curl("http://127.0.0.1:5050/tasks", &[]).await?;
    let tasks: Value = serde_json::from_str(&tasks)?;
    let all = tasks["tasks"].as_array().context("no tasks")?;
    let count = |state: &str| all.iter().filter(|task| task["state"] == state).count();
    ensure!(count("TASK_FAILED") == 1 && count("TASK_FINISHED") >= 6, "{tasks}");
    Ok(())
}
