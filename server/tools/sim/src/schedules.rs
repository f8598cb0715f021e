//! A run with jobs, whose clock also jumps by seconds. One is due every 5 s, one must never overlap, and `/web` waits for a third.
//!
//! Every due time must get exactly one run, and no run more containers than it has attempts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jobs_core::{Defaults, Definition, Expected, JobId, Outcome, Request, Run, Trigger};
use marathon_core::{Command, Snapshot};
use model::identity::{instance_of, is_run};
use model::{InstanceId, RequestId, Role, TaskId, Timestamp};
use serde_json::{Value, json};

use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

const PERIOD_MS: i64 = 5_000;
/// How long after the faults a leader must have paused the jobs.
pub(crate) const PAUSING_TIMEOUT: Duration = Duration::from_secs(300);

/// All that has ever been seen of runs.
#[derive(Debug, Default)]
pub(crate) struct Runs {
    /// By their job, and their id or deployment.
    all: BTreeMap<(JobId, String), Arc<Run>>,
    containers: BTreeMap<InstanceId, u64>,
}

/// Like [`run`](crate::run), with jobs. Also returns how many runs have started a container.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_jobs(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    (world.check.runs, world.check.names) =
        (Some(Runs::default()), seed.is_multiple_of(3).then(Default::default));
    let end = world.faults.ends_at + PAUSING_TIMEOUT;
    while world.violation.is_none() && world.now < end && !world.tend_jobs() {
        world.run_until(world.now + Duration::from_secs(1));
    }
    let started = world.started_runs();
    crate::settle(seed, world).map(|report| (report, started))
}

impl World {
    /// Runs once a second. After the faults it pauses the jobs, so that the cluster can settle, and returns whether they are.
    pub(crate) fn tend_jobs(&mut self) -> bool {
        let is_over = self.define_jobs() && self.faults.is_over;
        if !is_over && self.random.percent(4) {
            self.wall_offset += i64::try_from(self.random.below(40_000)).unwrap_or(0) - 20_000;
            self.check.residents.iter_mut().for_each(|it| it.clock_jumped());
        }
        is_over
    }

    pub(crate) fn started_runs(&self) -> usize {
        self.check.runs.as_ref().map_or(0, |it| it.containers.len())
    }

    /// Sends the definitions that the leader lacks. Returns whether it has them all.
    fn define_jobs(&mut self) -> bool {
        let leader = (0..self.nodes.len()).find(|it| self.truly_leads_marathon(*it));
        let Some((node, state)) = leader
            .and_then(|it| Some((it, self.nodes[it].marathon.as_ref()?.published.jobs.clone())))
        else {
            return false;
        };
        let networks = self
            .check
            .names
            .as_ref()
            .map(|_| json!([{"mode": "container", "name": overlay::NAME}]));
        let task = json!({"cpus": 0.001, "mem": 1, "container": {"docker": {"image": "busybox"}}, "networks": networks});
        let mut has_all = true;
        for mut job in [
            json!({"id": "/tick", "schedules": [{"every": "5s", "startingDeadlineSeconds": 120}], "overlap": "allow"}),
            json!({"id": "/lone", "schedules": [{"every": "4s"}], "retries": 2, "retryDelaySeconds": 1, "deadlineSeconds": 8}),
            json!({"id": "/migrate", "retries": -1, "retryDelaySeconds": 1}),
        ] {
            (job["task"], job["paused"]) = (task.clone(), self.faults.is_over.into());
            let (json, defaults) = (
                serde_json::from_value(job).expect("it has the members of a job"),
                Defaults { role: Role::any(), network: None },
            );
            let definition =
                Arc::new(Definition::parse(json, defaults, self.wall()).expect("the job is valid"));
            let old = state.jobs.get(definition.id());
            if old.is_none_or(|it| it.definition.json != definition.json) {
                let change = Request::Put {
                    definition,
                    expected: old.map_or(Expected::Absent, |it| Expected::Version(it.version())),
                };
                self.enqueue_for_marathon(
                    node,
                    Command::Job { request: RequestId(u64::MAX), change },
                );
                has_all = false;
            }
        }
        has_all
    }

    pub(crate) fn vary_dependencies(&self, app: &mut Value) {
        if self.check.runs.is_some() && app["id"] == "/web" {
            app["dependencies"] = json!(["/migrate"]);
        }
    }

    /// Notes that a container has started. If it is a run's, returns when and with which status it ends.
    pub(crate) fn run_started(&mut self, task: &TaskId) -> Option<(Duration, i64)> {
        let (run, _) = instance_of(task).filter(|(it, _)| is_run(it))?;
        *self.check.runs.as_mut()?.containers.entry(run).or_default() += 1;
        // An engine that has hung may start a container after its launch was given up.
        let containers = self.machines.iter().flat_map(|it| it.engine.containers.values());
        let lone = containers.flat_map(|it| it.running_tasks()).filter(|it| {
            it.as_str().starts_with("lone.") && self.check.terminal.started(it).is_none()
        });
        let lone = Vec::from_iter(lone);
        self.fail_if(
            Violation::unless(lone.len() < 2, "runs", || format!("these overlap: {lone:?}")).err(),
        );
        Some((
            self.random.millis(50, 6_000),
            (!self.faults.is_over && self.random.percent(20)).into(),
        ))
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_runs(&mut self, node: usize) {
        let (Some(marathon), Some(runs)) = (&self.nodes[node].marathon, &mut self.check.runs)
        else {
            return;
        };
        let mut violation = None;
        for (id, run) in marathon
            .published
            .jobs
            .jobs
            .iter()
            .flat_map(|(id, job)| job.runs.values().map(move |it| (id, it)))
        {
            let cause = if let Trigger::Deployment(deployment) = &run.trigger {
                deployment
            } else {
                &run.id
            };
            let old = runs.all.insert((id.clone(), cause.clone()), Arc::clone(run));
            let is_same = old.is_none_or(|it| {
                it.instance == run.instance && it.end().is_none_or(|end| run.end() == Some(end))
            });
            violation = violation.or(Violation::unless(is_same, "runs", || {
                format!("{id} has run twice for {cause}")
            })
            .err());
        }
        self.fail_if(violation);
    }

    pub(crate) fn check_runs_settled(&self, published: &Snapshot) -> Result<(), String> {
        let Some(runs) = &self.check.runs else { return Ok(()) };
        if let Some(run) = published.jobs.jobs.values().flat_map(|it| it.active()).next() {
            return Err(format!("a run has not ended: {run:?}"));
        }
        for run in runs.all.values() {
            let (started, last) =
                (runs.containers.get(&run.instance).copied().unwrap_or(0), run.attempts.last());
            // Only its own agent's trouble may keep an attempt from starting.
            let is_excused = last.and_then(|it| it.end.as_ref()).is_none_or(|it| {
                it.state != "TASK_FINISHED" && !it.message.starts_with("Reconciliation")
            });
            if started > last.map_or(0, |it| it.number) || (started == 0 && !is_excused) {
                return Err(format!("{started} containers have started for {run:?}"));
            }
        }
        let ticks = Vec::from_iter(
            runs.all.iter().filter(|((job, _), _)| job.as_str() == "/tick").map(|(_, it)| it),
        );
        for pair in ticks.windows(2).filter(|it| it[0].outcome() != Some(Outcome::Missed)) {
            let due = Timestamp::from_millis(pair[0].due_at.as_millis() + PERIOD_MS);
            if pair[1].due_at != due {
                return Err(format!("/tick has no run for {due}"));
            }
        }
        Ok(())
    }
}
