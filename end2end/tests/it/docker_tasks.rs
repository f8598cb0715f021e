//! Starts Docker tasks through Marathon, and asks the Docker Engine to verify their volumes, environment, options and
//! failures.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    containers::{Container, docker},
    curl::{delete, get, send},
    fixture,
    waiting::until,
};
use serde_json::{Value, json};
use tokio::net::TcpSocket;

pub(super) const IMAGE: &str = "docker.io/busybox";

/// Posts an app, waits until it runs, and returns its only task and the task's container.
async fn run(cluster: &Cluster, app: &Value) -> Result<(Value, Container)> {
    send("POST", &cluster.marathon("/v2/apps"), app).await?.expect(201)?;
    running(cluster, app["id"].as_str().context("the app has no id")?).await
}

/// Waits until an app is running, then returns its only task and the task's container.
pub(super) async fn running(cluster: &Cluster, id: &str) -> Result<(Value, Container)> {
    let mut settled = cluster.settled(id.trim_start_matches('/'), 1).await?;
    let task = settled["tasks"][0].take();
    let name = task["id"].as_str().context("the task has no id")?.to_owned();
    let all = cluster.containers().await?;
    let container = all.into_iter().find(|container| container.label("ekiden.task") == name);
    Ok((task, container.with_context(|| format!("no container for task `{name}`"))?))
}

/// An app that sleeps, with the members of `overrides` added.
pub(super) fn sleeper(id: &str, overrides: &Value) -> Value {
    let mut app = json!({
        "id": id, "cmd": "sleep 600", "cpus": 0.1, "mem": 32, "instances": 1,
        "container": {"type": "DOCKER", "docker": {"image": IMAGE}},
    });
    if let (Some(app), Some(overrides)) = (app.as_object_mut(), overrides.as_object()) {
        app.extend(overrides.clone());
    }
    app
}

#[tokio::test]
async fn the_guides_volume_app_serves_a_file_from_the_host() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    cluster.post(&fixture("guide/nginx-volume.json")).await?.expect(201)?;
    let app = cluster.settled("nginx", 1).await?;
    let task = &app["tasks"][0];
    // Write a file into the volume's host folder, which Docker has already created. The test removes the file later.
    let page = format!("/opt/web/www/ekiden-{}.html", std::process::id());
    std::fs::write(&page, "from the host").with_context(|| format!("could not write {page}"))?;
    let name = page.rsplit('/').next().unwrap_or_default();
    let host = task["host"].as_str().context("the task has no host")?;
    let url = format!("http://{host}:{}/{name}", task["ports"][0]);
    let served = until("the page is served", Duration::from_secs(30), async || {
        let page = get(&url).await?;
        ensure!(page.status == 200, "status {}", page.status);
        Ok(page.body)
    })
    .await;
    let _ = std::fs::remove_file(&page);
    ensure!(served? == "from the host", "the container serves another folder");
    Ok(())
}

#[tokio::test]
async fn a_container_gets_exactly_the_expected_environment_variables() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let app = json!({
        "id": "/web/shop", "cmd": "sleep 600", "cpus": 0.1, "mem": 32.5, "disk": 1, "instances": 1,
        "env": {"OWN": "value", "MARATHON_APP_ID": "overridden"},
        "labels": {"tier.one": "front", "long": "x".repeat(512)},
        "container": {
            "docker": {"image": IMAGE, "parameters": [{"key": "env", "value": "GIVEN=by parameter"}]},
            "portMappings": [
                {"containerPort": 80, "hostPort": 0, "name": "http-api"}, {"containerPort": 0},
            ],
        },
        "networks": [{"mode": "container/bridge"}],
    });
    let (task, container) = run(&cluster, &app).await?;
    let definition = cluster.app("web/shop").await?;
    let port = |index: usize| task["ports"][index].to_string();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let (first, second) = (port(0), port(1));
    let second_port_variable = format!("PORT_{second}");
    let expected: BTreeMap<&str, String> = [
        ("MESOS_TASK_ID", text(&task["id"])),
        ("MARATHON_APP_ID", "overridden".to_owned()),
        ("MARATHON_APP_VERSION", text(&definition["version"])),
        ("MARATHON_APP_DOCKER_IMAGE", IMAGE.to_owned()),
        ("MARATHON_APP_RESOURCE_CPUS", "0.1".to_owned()),
        ("MARATHON_APP_RESOURCE_MEM", "32.5".to_owned()),
        ("MARATHON_APP_RESOURCE_DISK", "1.0".to_owned()),
        ("MARATHON_APP_RESOURCE_GPUS", "0".to_owned()),
        ("MARATHON_APP_ENFORCE_GROUP_ROLE", "FALSE".to_owned()),
        ("MARATHON_APP_LABELS", "TIER_ONE".to_owned()),
        ("MARATHON_APP_LABEL_TIER_ONE", "front".to_owned()),
        ("HOST", text(&task["host"])),
        ("PORT", first.clone()),
        ("PORT0", first.clone()),
        ("PORT1", second.clone()),
        ("PORTS", format!("{first},{second}")),
        ("PORT_80", first.clone()),
        ("PORT_HTTP-API", first.clone()),
        (second_port_variable.as_str(), second.clone()),
        ("OWN", "value".to_owned()),
        ("GIVEN", "by parameter".to_owned()),
        ("MESOS_SANDBOX", "/mnt/mesos/sandbox".to_owned()),
        ("MESOS_CONTAINER_NAME", container.name().to_owned()),
        ("MESOS_ALLOCATION_ROLE", "*".to_owned()),
    ]
    .into();
    let image: Value = serde_json::from_str(&docker(&["inspect", IMAGE]).await?)?;
    let image_variables =
        image[0]["Config"]["Env"].as_array().map(Vec::as_slice).unwrap_or_default();
    let image_variables: Vec<&str> = image_variables
        .iter()
        .filter_map(|variable| variable.as_str()?.split('=').next())
        .collect();
    let mut found = container.environment();
    found.retain(|name, _| !image_variables.contains(name));
    let found: BTreeMap<&str, String> =
        found.into_iter().map(|(name, value)| (name, value.to_owned())).collect();
    ensure!(found == expected, "\nfound    {found:?}\nexpected {expected:?}");
    Ok(())
}

/// Posts an app that is bound to fail, then returns the app's last task failure.
async fn failure(cluster: &Cluster, app: &Value) -> Result<Value> {
    send("POST", &cluster.marathon("/v2/apps"), app).await?.expect(201)?;
    let id = app["id"].as_str().unwrap_or_default().to_owned();
    until("a task has failed", Duration::from_secs(60), async || {
        let mut app = cluster.app(id.trim_start_matches('/')).await?;
        ensure!(app["lastTaskFailure"].is_object(), "no failure yet");
        Ok(app["lastTaskFailure"].take())
    })
    .await
}

#[tokio::test]
async fn task_failures_state_their_cause() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let with = |docker: Value| json!({"container": {"docker": docker}});
    let parameter =
        |key: &str| with(json!({"image": IMAGE, "parameters": [{"key": key, "value": "x"}]}));
    // A port that is bound but not listening: connections are refused, and no other process can take the port.
    let registry = TcpSocket::new_v4()?;
    registry.bind("127.0.0.1:0".parse()?)?;
    let image = format!("{}/nothing", registry.local_addr()?);
    let no_image = format!("failed to pull image `{image}`");
    // Sleep first, because Docker does not report OOM kills in the first milliseconds after a container starts.
    let greedy = "sleep 1; x=0123456789; while true; do x=$x$x; done";
    for (app, state, message) in [
        (
            sleeper("/unknown-option", &parameter("nonsense")),
            "TASK_FAILED",
            "unknown flag: --nonsense",
        ),
        (
            sleeper("/refused-option", &parameter("cidfile")),
            "TASK_ERROR",
            "the container's name is in MESOS_CONTAINER_NAME",
        ),
        (sleeper("/no-image", &with(json!({"image": image}))), "TASK_FAILED", &no_image),
        (
            sleeper("/no-network", &json!({"networks": [{"name": "no-such-network"}]})),
            "TASK_FAILED",
            "no-such-network",
        ),
        (
            sleeper(
                "/greedy",
                &json!({"cmd": greedy, "container": {"docker": {"image": IMAGE,
                "parameters": [{"key": "memory-swap", "value": "32m"}]}}}),
            ),
            "TASK_FAILED",
            "Container exited with status 137: it needed more memory than its limit",
        ),
    ] {
        let failure = failure(&cluster, &app).await?;
        let text = failure["message"].as_str().unwrap_or_default();
        ensure!(text.contains(message) && failure["state"] == state, "{}: {failure}", app["id"]);
    }
    Ok(())
}

#[tokio::test]
async fn a_task_gets_its_grace_period_and_its_container_is_removed_after_a_delay() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_DOCKER_REMOVE_DELAY", "20secs");
    cluster.run().await?;
    let stubborn = json!({"cmd": "trap 'echo asked' TERM; echo ready; while true; do sleep 0.2; done",
        "taskKillGracePeriodSeconds": 2});
    let (_, container) = run(&cluster, &sleeper("/stubborn", &stubborn)).await?;
    // The shell is PID 1 in its container, so it ignores a SIGTERM that arrives before the trap is set.
    until("the shell has set its trap", Duration::from_secs(30), async || {
        let log = docker(&["logs", container.name()]).await?;
        ensure!(log.trim() == "ready", "the log is {log:?}");
        Ok(())
    })
    .await?;
    delete(&cluster.marathon("/v2/apps/stubborn")).await?.expect(200)?;
    let find = async || {
        let all = cluster.containers().await?;
        Ok::<_, anyhow::Error>(all.into_iter().find(|one| one.name() == container.name()))
    };
    let ended = until("the container has exited", Duration::from_secs(30), async || {
        let found = find().await?.context("the container was removed without the delay")?;
        ensure!(found.state() == "exited", "{}", found.state());
        Ok(found)
    })
    .await?;
    ensure!(*ended.at("/State/ExitCode") == 137, "{}", ended.at("/State/ExitCode"));
    let log = docker(&["logs", container.name()]).await?;
    ensure!(log.trim() == "ready\nasked", "the task did not get exactly one SIGTERM: {log:?}");
    until("the container is removed", Duration::from_secs(90), async || {
        ensure!(find().await?.is_none(), "the container still exists");
        Ok(())
    })
    .await
}

/// Sandbox folder of a task on the first agent.
async fn sandbox(cluster: &Cluster, task: &Value) -> Result<String> {
    let state = format!("http://{}:5051/state", cluster.agent_host(1));
    let state = get(&state).await?.expect(200)?;
    let executors = state["frameworks"][0]["executors"].as_array().context("no executors")?;
    let executor = executors.iter().find(|executor| executor["id"] == task["id"]);
    let directory = executor.and_then(|executor| executor["directory"].as_str());
    Ok(directory.context("no sandbox")?.to_owned())
}

/// Uses `docker run` options that work on the command line but are hard to translate into Docker Engine API calls.
#[tokio::test]
async fn docker_run_options_work_and_the_output_reaches_the_sandbox() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let parameter =
        |(key, value): &(&str, &str)| json!({"key": key.to_string(), "value": value.to_string()});
    let options = [
        ("log-driver", "none"),
        ("mount", "type=tmpfs,target=/scratch"),
        ("publish", "80"),
        ("health-cmd", "true"),
        ("health-interval", "1s"),
        ("tty", "true"),
        ("restart", "always"),
    ];
    let parameters: Vec<Value> = options.iter().map(parameter).collect();
    // "日志" in GBK.
    let overrides = json!({
        "cmd": "grep -c ' /scratch tmpfs ' /proc/mounts; printf '\\310\\325\\326\\276\\n'; exec sleep 600",
        "container": {"docker": {"image": IMAGE, "network": "BRIDGE", "parameters": parameters}}});
    let (task, container) = run(&cluster, &sleeper("/options", &overrides)).await?;
    ensure!(*container.at("/HostConfig/LogConfig/Type") == "none");
    let stdout = format!("{}/stdout", sandbox(&cluster, &task).await?);
    until("the output is in the sandbox", Duration::from_secs(30), async || {
        let output = std::fs::read(&stdout)?;
        ensure!(output == b"1\r\n\xc8\xd5\xd6\xbe\r\n", "{output:?}");
        Ok(())
    })
    .await?;
    until("the engine reports the container as healthy", Duration::from_secs(30), async || {
        let format = "{{.State.Health.Status}}";
        let health = docker(&["inspect", "--format", format, container.name()]).await?;
        ensure!(health.trim() == "healthy", "{health}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn container_output_is_rotated_according_to_the_agents_flags() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_CONTAINER_LOGGER_MAX_STDOUT_SIZE", "4KB");
    cluster.set("MESOS_CONTAINER_LOGGER_ROTATE", "2");
    cluster.run().await?;
    // Writes 140 lines of 100 bytes to each stream.
    let cmd = "i=100; while [ $i -lt 240 ]; do i=$((i+1)); printf '%099d\\n' $i; \
               printf '%099d\\n' $i >&2; done; exec sleep 600";
    let (task, _) = run(&cluster, &sleeper("/divided", &json!({"cmd": cmd}))).await?;
    let agent = format!("http://{}:5051", cluster.agent_host(1));
    let sandbox = sandbox(&cluster, &task).await?;
    let read = |name: &str| std::fs::read_to_string(format!("{sandbox}/{name}"));
    let last = format!("{:099}\n", 240);
    until("all output is copied to the sandbox", Duration::from_secs(30), async || {
        let ends = ["stdout", "stderr"].map(|name| read(name).unwrap_or_default().ends_with(&last));
        ensure!(ends == [true, true], "{ends:?}");
        Ok(())
    })
    .await?;
    // A rotated file holds 36 to 40 whole lines, depending on the pieces in which they arrive. Only two such files are
    // kept, so the first lines are gone.
    let (all, kept) = (read("stderr")?, [read("stdout.2")?, read("stdout.1")?, read("stdout")?]);
    let lengths = kept.each_ref().map(String::len);
    let is_full = |length: &usize| (3_600..=4_000).contains(length) && length.is_multiple_of(100);
    ensure!(lengths[..2].iter().all(is_full), "{lengths:?}");
    ensure!(all.len() == 14_000 && all.ends_with(&kept.concat()), "{lengths:?}");
    ensure!(
        read("stdout.3").is_err() && read("stderr.1").is_err(),
        "there are more files than the flags allow"
    );
    let flags = get(&format!("{agent}/flags")).await?.expect(200)?;
    let shown = &flags["flags"];
    ensure!(shown["container_logger_max_stdout_size"] == "4KB", "{shown}");
    ensure!(shown["container_logger_rotate"] == "2", "{shown}");
    Ok(())
}
