//! Custom executors, from the first launch to the reuse of the id, with both drivers of the unmodified library pymesos.

mod scheduler;

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    commands,
    curl::{delete, get, send},
    waiting::until,
};
use serde_json::{Value, json};

use self::scheduler::Scheduler;
use crate::foreign_clients::Client;

const EXECUTOR: &str = "waiter";
const TIMEOUT: Duration = Duration::from_secs(30);

/// Hundredths of a CPU, and MiB.
type Size = (u32, u32);
const AGENT_SIZE: Size = (400, 2_048);
const EXECUTOR_SIZE: Size = (50, 96);
const TASK_SIZE: Size = (25, 32);

#[tokio::test]
async fn a_pymesos_executor_runs_tasks_through_an_agent_crash_and_serves_marathon() -> Result<()> {
    let mut journey = Journey::begin().await?;
    let outcome = async {
        journey.launch_three_tasks().await?;
        journey.exchange_messages("hello, 世界", "HELLO, 世界").await?;
        journey.find_the_executor_in_every_view().await?;
        journey.finish_a_task_while_the_agent_is_down().await?;
        journey.exchange_messages("again", "AGAIN").await?;
        journey.replace_a_task().await?;
        journey.shut_down().await?;
        journey.use_the_id_again().await?;
        journey.run_a_marathon_app().await
    };
    let outcome = outcome.await;
    outcome.with_context(|| {
        let (output, errors) = (journey.sandbox_file("stdout"), journey.sandbox_file("stderr"));
        format!("the executor has written:\n{output}{errors}\n{}", journey.cluster.logs())
    })
}

struct Journey {
    scheduler: Scheduler,
    cluster: Cluster,
    /// A script that starts the executor.
    program: PathBuf,
    framework: String,
    agent: String,
    /// The sandbox of the executor's latest run.
    sandbox: Option<PathBuf>,
}

impl Journey {
    async fn begin() -> Result<Self> {
        let Client { python, script } = Client::install("pymesos", "pymesos_executor.py").await?;
        let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
        cluster
            .set("MESOS_RESOURCES", &format!("cpus:{};mem:{}", AGENT_SIZE.0 / 100, AGENT_SIZE.1));
        // Unlike a weight, a quota is the same number in both versions of cgroups.
        cluster.set("MESOS_CGROUPS_ENABLE_CFS", "true");
        cluster.run().await?;
        // Marathon changes the mode of an executor's file, so that file is not in the checkout.
        let program = cluster.data().join("executor.sh");
        let (python, script) = (python.display(), script.display());
        fs::write(&program, format!("#!/bin/sh\nexec '{python}' '{script}' \"$@\"\n"))?;
        let slaves = get(&cluster.master("/slaves")).await?.expect(200)?;
        let agent = text(&slaves["slaves"][0]["id"])?;
        let master = format!("{}:5050", cluster.network().address(1));
        let mut scheduler = Scheduler::start(&master).await?;
        let framework = text(&scheduler.event(json!({"event": "registered"})).await?["framework"])?;
        Ok(Self { scheduler, cluster, program, framework, agent, sandbox: None })
    }

    async fn launch_three_tasks(&mut self) -> Result<()> {
        self.launch(&["task-a"], TASK_SIZE).await?;
        self.limits_become(1, 1).await?;
        self.launch(&["task-b", "task-c"], TASK_SIZE).await?;
        self.limits_become(3, 3).await
    }

    async fn exchange_messages(&mut self, question: &str, answer: &str) -> Result<()> {
        let agent = &self.agent;
        let order =
            json!({"order": "message", "agent": agent, "executor": EXECUTOR, "data": question});
        self.scheduler.order(order).await?;
        let event =
            json!({"event": "message", "agent": agent, "executor": EXECUTOR, "data": answer});
        self.scheduler.event(event).await.map(drop)
    }

    async fn find_the_executor_in_every_view(&self) -> Result<()> {
        let Self { cluster, framework, agent, .. } = self;
        until("every view has the executor", TIMEOUT, async || {
            let state = get(&cluster.master("/state")).await?.expect(200)?;
            let ours = with_id(&state["frameworks"], framework)?;
            let executor = only(&ours["executors"])?;
            ensure!(executor["executor_id"] == EXECUTOR, "{executor}");
            ensure!(executor["slave_id"] == *agent, "{executor}");
            ensure!(with_id(&ours["tasks"], "task-b")?["executor_id"] == EXECUTOR, "{ours}");
            ensure!(self.used().await? == size_with(3), "{}", state["slaves"]);

            let executor = self.executor_on_agent(framework, EXECUTOR).await?;
            ensure!(size(&executor["resources"]) == size_with(3), "{executor}");
            for url in [cluster.master("/api/v1"), self.agent_url("/api/v1")] {
                let response = send("POST", &url, &json!({"type": "GET_EXECUTORS"})).await?;
                let response = response.expect(200)?;
                let info = &only(&response["get_executors"]["executors"])?["executor_info"];
                ensure!(info["executor_id"]["value"] == EXECUTOR, "{url}: {info}");
                ensure!(info["framework_id"]["value"] == *framework, "{url}: {info}");
            }

            let path = format!("/ui/agents/{agent}/frameworks/{framework}/executors/{EXECUTOR}");
            let page = get(&cluster.master(&path)).await?;
            ensure!(page.status == 200, "{path} returned {}", page.status);
            for task in ["task-a", "task-b", "task-c"] {
                ensure!(
                    with_id(&executor["tasks"], task)?["state"] == "TASK_RUNNING",
                    "{executor}"
                );
                ensure!(page.body.contains(task), "{path} does not show {task}: {}", page.body);
            }
            Ok(())
        })
        .await
    }

    async fn finish_a_task_while_the_agent_is_down(&mut self) -> Result<()> {
        let before = self.process()?;
        self.cluster.kill_process("agent-1").await?;
        until("the agent is down", TIMEOUT, async || {
            ensure!(get(&self.agent_url("/health")).await.is_err(), "it still answers");
            Ok(())
        })
        .await?;
        fs::write(self.sandbox.as_ref().context("no sandbox")?.join("finish-task-b"), "")?;
        self.executor_says("retry task-b TASK_FINISHED").await?;
        self.cluster.control("start", "agent-1").await?;
        self.executor_says("reregistered").await?;
        let update = self.scheduler.update("task-b", "TASK_FINISHED").await?;
        ensure!(update["data"] == "INPUT OF TASK-B", "{update}");
        ensure!(self.process()? == before, "the executor was replaced");
        self.limits_become(2, 3).await?;
        until("the master has booked the executor and two tasks", TIMEOUT, async || {
            let used = self.used().await?;
            ensure!(used == size_with(2), "{used:?}");
            Ok(())
        })
        .await
    }

    async fn replace_a_task(&mut self) -> Result<()> {
        self.scheduler.order(json!({"order": "kill", "task": "task-a"})).await?;
        self.scheduler.update("task-a", "TASK_KILLED").await?;
        self.limits_become(1, 3).await?;
        self.launch(&["task-d"], TASK_SIZE).await?;
        self.limits_become(2, 3).await
    }

    async fn shut_down(&mut self) -> Result<()> {
        ensure!(self.scheduler.all("failure").is_empty(), "{:?}", self.scheduler.all("failure"));
        self.order_shutdown().await?;
        let failure = self.scheduler.event(json!({"event": "failure"})).await?;
        let expected =
            json!({"event": "failure", "agent": self.agent, "executor": EXECUTOR, "status": 0});
        ensure!(failure == expected, "{failure}");
        self.scheduler.update("task-c", "TASK_KILLED").await?;
        self.scheduler.update("task-d", "TASK_KILLED").await?;
        self.nothing_remains().await?;

        let (killed, finished) =
            (["TASK_RUNNING", "TASK_KILLED"], ["TASK_RUNNING", "TASK_FINISHED"]);
        let expected =
            json!({"task-a": killed, "task-b": finished, "task-c": killed, "task-d": killed});
        ensure!(self.scheduler.histories() == expected, "{}", self.scheduler.histories());
        let output = self.sandbox_file("stdout");
        let mut launched: Vec<_> =
            output.lines().filter_map(|line| line.strip_prefix("launch ")).collect();
        launched.sort_unstable();
        ensure!(launched == ["task-a", "task-b", "task-c", "task-d"], "{launched:?}");
        Ok(())
    }

    /// The new executor and its task take the whole agent, so they can start only if everything is offered again.
    async fn use_the_id_again(&mut self) -> Result<()> {
        let first = self.sandbox.clone();
        let rest = (AGENT_SIZE.0 - EXECUTOR_SIZE.0, AGENT_SIZE.1 - EXECUTOR_SIZE.1);
        self.launch(&["task-e"], rest).await?;
        ensure!(self.sandbox != first, "both runs have the sandbox {first:?}");
        self.order_shutdown().await?;
        self.scheduler.update("task-e", "TASK_KILLED").await?;
        self.nothing_remains().await
    }

    async fn run_a_marathon_app(&mut self) -> Result<()> {
        let app = json!({"id": "custom", "executor": self.program, "cmd": "--once",
            "cpus": 0.5, "mem": 96});
        send("POST", &self.cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
        let app = self.cluster.settled("custom", 1).await?;
        let task = text(&app["tasks"][0]["id"])?;
        let info = get(&self.cluster.marathon("/v2/info")).await?.expect(200)?;
        self.find_sandbox(&text(&info["frameworkId"])?, &format!("marathon-{task}")).await?;
        self.executor_says(&format!("launch {task}")).await?;
        delete(&self.cluster.marathon("/v2/apps/custom")).await?.expect(200)?;
        self.cluster.idle().await?;
        self.nothing_remains().await
    }

    /// Launches tasks in one call, and waits until they run.
    async fn launch(&mut self, tasks: &[&str], size: Size) -> Result<()> {
        let executor = json!({"executor_id": {"value": EXECUTOR}, "resources": resources(EXECUTOR_SIZE),
            "command": {"value": format!("exec sh '{}'", self.program.display())}});
        let info = |task: &&str| {
            json!({"name": task, "task_id": {"value": task}, "resources": resources(size),
                "executor": executor, "data": format!("input of {task}")})
        };
        let infos: Vec<_> = tasks.iter().map(info).collect();
        self.scheduler.order(json!({"order": "launch", "tasks": infos})).await?;
        // If the launch fails, the executor's output or else the updates say why.
        let found = self.find_sandbox(&self.framework.clone(), EXECUTOR).await;
        for task in tasks {
            let update = self.scheduler.update(task, "TASK_RUNNING").await?;
            ensure!(update["data"] == format!("input of {task}").to_uppercase(), "{update}");
            let status = &update["status"];
            ensure!(status["source"] == "SOURCE_EXECUTOR", "{status}");
            ensure!(status["executor_id"]["value"] == EXECUTOR, "{status}");
        }
        found
    }

    async fn order_shutdown(&mut self) -> Result<()> {
        let order = json!({"order": "shutdown", "agent": self.agent, "executor": EXECUTOR});
        self.scheduler.order(order).await
    }

    /// Waits until the executor's cgroup has the CPUs for `tasks` tasks. Its hard memory limit never goes down, so that
    /// is the one for `most_tasks`.
    async fn limits_become(&self, tasks: u32, most_tasks: u32) -> Result<()> {
        let quota = u64::from(size_with(tasks).0) * 1_000;
        let memory = u64::from(size_with(most_tasks).1) << 20;
        until("the limits follow the tasks", TIMEOUT, async || {
            let pid = self.process()?;
            let found = (
                limit(pid, "cpu", "cpu.cfs_quota_us", "cpu.max")?,
                limit(pid, "memory", "memory.limit_in_bytes", "memory.max")?,
            );
            ensure!(found == (quota, memory), "{found:?} instead of ({quota}, {memory})");
            Ok(())
        })
        .await
    }

    /// Waits until no executor is left, on the machine or in the books of master and agent.
    async fn nothing_remains(&self) -> Result<()> {
        until("all resources are free", TIMEOUT, async || {
            let used = self.used().await?;
            ensure!(used == (0, 0), "{used:?} are in use");
            for url in [self.cluster.master("/state"), self.agent_url("/state")] {
                let state = get(&url).await?.expect(200)?;
                let frameworks = state["frameworks"].as_array().context("no frameworks")?;
                ensure!(frameworks.iter().all(|it| it["executors"] == json!([])), "{url}: {state}");
            }
            Ok(())
        })
        .await?;
        commands::wait_for_cleanup(self.cluster.data()).await
    }

    /// What the master has booked on the agent.
    async fn used(&self) -> Result<Size> {
        let slaves = get(&self.cluster.master("/slaves")).await?.expect(200)?;
        Ok(size(&with_id(&slaves["slaves"], &self.agent)?["used_resources"]))
    }

    /// The id of the only process that the agent runs for frameworks.
    fn process(&self) -> Result<u32> {
        let running = commands::running(self.cluster.data());
        ensure!(running.len() == 1, "these processes run: {running:?}");
        Ok(running[0])
    }

    async fn executor_on_agent(&self, framework: &str, executor: &str) -> Result<Value> {
        let state = get(&self.agent_url("/state")).await?.expect(200)?;
        with_id(&with_id(&state["frameworks"], framework)?["executors"], executor).cloned()
    }

    async fn find_sandbox(&mut self, framework: &str, executor: &str) -> Result<()> {
        let found = until("the agent has the executor", TIMEOUT, async || {
            text(&self.executor_on_agent(framework, executor).await?["directory"])
        });
        self.sandbox = Some(found.await?.into());
        Ok(())
    }

    async fn executor_says(&self, start: &str) -> Result<()> {
        until(&format!("the executor says `{start}`"), TIMEOUT, async || {
            let output = self.sandbox_file("stdout");
            ensure!(output.lines().any(|line| line.starts_with(start)), "it has not");
            Ok(())
        })
        .await
    }

    fn sandbox_file(&self, name: &str) -> String {
        let read = |sandbox: &PathBuf| fs::read_to_string(sandbox.join(name)).ok();
        self.sandbox.as_ref().and_then(read).unwrap_or_default()
    }

    fn agent_url(&self, path: &str) -> String {
        format!("http://{}:5051{path}", self.cluster.agent_host(1))
    }
}

/// The size of the executor with this many tasks.
const fn size_with(tasks: u32) -> Size {
    (EXECUTOR_SIZE.0 + tasks * TASK_SIZE.0, EXECUTOR_SIZE.1 + tasks * TASK_SIZE.1)
}

fn resources((cpus, mem): Size) -> Value {
    json!([
        {"name": "cpus", "type": "SCALAR", "scalar": {"value": f64::from(cpus) / 100.0}},
        {"name": "mem", "type": "SCALAR", "scalar": {"value": mem}},
    ])
}

/// Reads resources as `/state` writes them.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the amounts are small"
)]
fn size(resources: &Value) -> Size {
    let amount = |name: &str| resources[name].as_f64().unwrap_or_default();
    ((amount("cpus") * 100.0).round() as u32, amount("mem").round() as u32)
}

/// The first number in a file of a process's cgroup. The file is called `v1` or `v2`, by the version of cgroups.
fn limit(pid: u32, controller: &str, v1: &str, v2: &str) -> Result<u64> {
    let is_unified = Path::new("/sys/fs/cgroup/cgroup.controllers").exists();
    let (controller, file) = if is_unified { ("", v2) } else { (controller, v1) };
    let cgroups = fs::read_to_string(format!("/proc/{pid}/cgroup"))?;
    let mut lines = cgroups.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'));
    let line = lines.find(|(controllers, _)| controllers.split(',').any(|it| it == controller));
    let (_, path) = line.with_context(|| format!("no `{controller}` in {cgroups}"))?;
    let content = fs::read_to_string(format!("/sys/fs/cgroup/{controller}{path}/{file}"))?;
    let number = content.split_whitespace().next().and_then(|word| word.parse().ok());
    number.with_context(|| format!("{file} is `{content}`"))
}

fn text(value: &Value) -> Result<String> {
    value.as_str().map(str::to_owned).with_context(|| format!("{value} is not a string"))
}

fn with_id<'a>(list: &'a Value, id: &str) -> Result<&'a Value> {
    let found = list.as_array().and_then(|list| list.iter().find(|entry| entry["id"] == id));
    found.with_context(|| format!("no `{id}` in {list}"))
}

fn only(list: &Value) -> Result<&Value> {
    ensure!(list.as_array().is_some_and(|list| list.len() == 1), "not exactly one entry: {list}");
    Ok(&list[0])
}
