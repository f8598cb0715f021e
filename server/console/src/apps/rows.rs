//! Rows of the application list, built from the snapshot.

use std::borrow::Cow;

use console_data::{
    Amount, AppRow, AppStatus, Definition, Endpoint, ServiceState, Tally, shortened,
    with_short_digests,
};
use marathon_core::instance::Condition;
use marathon_core::run_spec::{Command, RunSpec, Workload, render};
use marathon_core::snapshot::{App, Snapshot};
use model::{AppId, Instant};
use wire::hidden::{masked_line, masked_text};

use super::trouble::trouble;
use super::waits::activity;
pub(super) use observe_core::attention::millis;

/// Instance counts of an application. Unlike in Marathon's API, an instance in its grace period is not unhealthy, and
/// one on a lost machine is not healthy.
pub(super) fn tally(app: &App) -> Tally {
    let unhealthy = app.counts.unhealthy - app.counts.excused;
    Tally {
        wanted: app.wanted(),
        running: app.counts.running,
        staged: app.counts.staged,
        healthy: app.counts.healthy.min(app.counts.running.saturating_sub(unhealthy)),
        unhealthy,
        ended: app.counts.ended,
    }
}

/// Returns the first status that applies to the app, in this order: Delayed, Waiting, Deploying, Asleep, Suspended,
/// Running, Ended, Unscheduled.
///
/// The launch queue takes precedence over the deployment: an app that is in launch back-off during its first deployment
/// is Delayed. An instance that has just been matched with an offer does not give the app the status Waiting, because
/// the instance needs only a status update, not another offer.
pub(super) fn status(snapshot: &Snapshot, now: Instant, app: &App) -> AppStatus {
    let id = app.definition.spec.id();
    if let Some(entry) = snapshot.queue.get(id) {
        if !entry.is_overdue(now) {
            return AppStatus::Delayed;
        }
        if waits_for_offer(snapshot, id) {
            return AppStatus::Waiting;
        }
    }
    if snapshot.locks.contains_key(id) {
        AppStatus::Deploying
    } else if app.is_asleep {
        AppStatus::Asleep
    } else if app.definition.spec.instances() == 0 && app.counts.running == 0 {
        AppStatus::Suspended
    } else if app.counts.running > 0 {
        AppStatus::Running
    } else if app.counts.ended > 0 && app.counts.ended >= app.wanted() {
        AppStatus::Ended
    } else {
        AppStatus::Unscheduled
    }
}

fn waits_for_offer(snapshot: &Snapshot, app: &AppId) -> bool {
    snapshot.instances_of(app).any(|instance| instance.waits_for_launch())
}

/// Row of an application in the list.
pub(super) fn app_row(snapshot: &Snapshot, now: Instant, app: &App) -> AppRow {
    let spec = &app.definition.spec;
    let status = status(snapshot, now, app);
    let instance_count = f64::from(app.wanted().saturating_sub(app.counts.ended));
    let running = snapshot.locks.get(spec.id()).and_then(|id| snapshot.deployments.get(id));
    let tasks = || {
        let instances = snapshot.instances_of(spec.id());
        let ready = instances.filter(|instance| instance.condition == Condition::Running);
        ready.filter_map(|instance| instance.run.as_ref())
    };
    let endpoints = tasks().flat_map(|task| {
        task.host_ports().map(|port| Endpoint { host: task.host.to_string(), port })
    });
    let [cpus, mem, _] = spec.footprint().map(|amount| amount.to_f64() * instance_count);
    AppRow {
        id: spec.id().to_string(),
        is_pod: spec.is_pod(),
        per_agent: spec.is_on_every_agent().then(|| spec.instances()),
        autoscale: spec.autoscale().map(|it| it.to_json()),
        image: image(spec),
        cmd: command(spec.workload()).filter(|_| !spec.is_pod()).as_deref().map(shortened),
        labels: spec
            .labels()
            .iter()
            .map(|(key, value)| label(&shortened(key), &shortened(value)))
            .collect(),
        cpus,
        mem,
        delay_seconds: (status == AppStatus::Delayed)
            .then(|| snapshot.queue.get(spec.id()).map(|entry| entry.seconds_left(now)))
            .flatten(),
        step: running
            .filter(|_| status == AppStatus::Deploying)
            .map(|deployment| (count(deployment.current_step), count(deployment.plan.steps.len()))),
        activity: running
            .filter(|_| status == AppStatus::Deploying)
            .and_then(|deployment| activity(snapshot, deployment, &app.definition)),
        status,
        tally: tally(app),
        endpoint_count: count(tasks().map(|task| task.host_ports().count()).sum()),
        endpoints: endpoints.take(AppRow::ENDPOINTS).collect(),
        site: None,
        version: app.definition.version.to_rfc3339_millis(),
        trouble: trouble(snapshot, now, app),
        concern: None,
        service: service_state(snapshot, now, spec),
        used: None,
    }
}

fn service_state(snapshot: &Snapshot, now: Instant, spec: &RunSpec) -> Option<ServiceState> {
    spec.lifetime()?.restart?;
    let all = || snapshot.current_instances(spec.id());
    let running = all().filter(|it| it.condition == Condition::Running);
    let youngest = running.filter_map(|it| it.run.as_ref()?.started_at).max();
    Some(ServiceState {
        is_checked: !spec.health_checks().is_empty(),
        up_ms: youngest.map(|it| millis(snapshot.wall(now)).saturating_sub(millis(it))),
        failed: count(
            all().filter(|it| it.has_ended() && it.condition == Condition::Failed).count(),
        ),
        obstacle: snapshot.obstacle_of(spec.id()).map(ToString::to_string),
    })
}

/// The image of an app, or what each container of a pod runs: "web: nginx · sync: sh run.sh".
pub(super) fn image(spec: &RunSpec) -> Option<String> {
    let image = |it: &Workload| {
        it.image().map(|it| with_short_digests(&it.image)).filter(|it| !it.is_empty())
    };
    if !spec.is_pod() {
        return image(spec.workload());
    }
    let all = spec.workloads().iter().map(|it| {
        let runs = image(it).or_else(|| command(it).as_deref().map(shortened));
        format!("{}: {}", it.name.as_deref().unwrap_or_default(), runs.unwrap_or_default())
    });
    Some(shortened(&all.collect::<Vec<_>>().join(" · ")))
}

pub(super) fn definition(spec: &RunSpec) -> Definition {
    if spec.is_pod() {
        Definition::Pod(render::json(spec))
    } else {
        Definition::App(Box::new(render::whole_definition(spec)))
    }
}

/// What one instance takes, apart from its persistent volumes.
pub(super) fn each(spec: &RunSpec) -> Amount {
    let [cpus, mem, disk] = spec.footprint().map(model::Scalar::to_f64);
    Amount { cpus, gpus: spec.gpus().to_f64(), mem, disk }
}

/// The shell command, or the arguments that override the image's default command; `None` if the default command is
/// used.
pub(super) fn command(workload: &Workload) -> Option<Cow<'_, str>> {
    match &workload.command {
        Command::Shell(shell) => Some(masked_text(shell).into()),
        Command::Arguments(args) | Command::Program(args) => Some(masked_line(args).into()),
        Command::ImageDefault => None,
    }
}

/// Text of a label: `team:web`, or only the key when the value is empty.
pub(super) fn label(key: &str, value: &str) -> String {
    if value.is_empty() { key.to_owned() } else { format!("{key}:{value}") }
}

/// Converts a count to `u32`; counts here never come near the limit.
pub(super) fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
