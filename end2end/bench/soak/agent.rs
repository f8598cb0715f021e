//! A simulated agent: the real core and a real link, but no disk, and an engine that only says yes.

use std::collections::BTreeSet;
use std::time::Duration;

use agent_core::container::{Exit, FoundContainer, FoundState, Inspection};
use agent_core::{Agent, Command, Effect, Executor, Snapshot, Step};
use anyhow::{Result, bail};
use host::clock::Clock;
use proto::link::{Amounts, ContainerUse, UseReport};
use proto::mesos::v1 as pb;
use runtime::Pipeline;
use tokio::sync::mpsc;
use tokio::time::{Instant, interval_at};

use super::link;

/// A task with this in its id ends by itself.
pub(super) const BRIEF: &str = "brief";
const REPORT_INTERVAL: Duration = Duration::from_secs(15);
const SUCCESS: Exit = Exit::Exited { status: 0, out_of_memory: false };

pub(super) async fn run(number: usize, masters: [String; 3]) -> Result<!> {
    let mut settings = sim::agent_settings(number, 0, 0);
    // Nothing listens there, so a master that calls this agent is refused at once.
    let ip = format!("127.200.{}.{}", number / 250, number % 250 + 1);
    settings.description.info.hostname = format!("node{number}.invalid");
    settings.description.address = pb::Address { hostname: None, ip: Some(ip.clone()), port: 5051 };
    (settings.ip, settings.remove_delay) = (ip, Duration::ZERO);
    let core = Agent::recover(settings, [number as u64, 1], [])?;
    let ((inbox, commands), (outbox, orders)) = (mpsc::channel(64), mpsc::unbounded_channel());
    let first_report =
        Instant::now() + REPORT_INTERVAL.mul_f64(number as f64 / super::AGENTS as f64);
    tokio::select! {
        failed = drive(Pipeline::new(core), commands, outbox, first_report) => failed,
        failed = link::keep(masters, inbox, orders) => failed,
    }
}

async fn drive(
    mut pipeline: Pipeline<Agent>,
    mut commands: mpsc::Receiver<Command>,
    outbox: mpsc::UnboundedSender<link::Order>,
    first_report: Instant,
) -> Result<!> {
    let (mut reports, mut running) = (interval_at(first_report, REPORT_INTERVAL), BTreeSet::new());
    let _journal = pipeline.begin_with(pipeline.core().start());
    loop {
        pipeline.committed();
        for effect in pipeline.release().into_iter().flat_map(|it| it.effects) {
            match effect {
                Effect::Send(connection, frame) => outbox.send((connection, Some(frame)))?,
                Effect::CloseLink { connection, .. } => outbox.send((connection, None))?,
                Effect::Exit(reason) => bail!("a simulated agent was shut down: {reason}"),
                effect => pipeline.push(answer(&mut running, effect)),
            }
        }
        tokio::select! {
            _ = driver::receive(&mut pipeline, &mut commands, || Clock.read()) => {}
            _ = reports.tick() => pipeline.push([report(&pipeline.core().snapshot())]),
        }
        let _journal = pipeline.apply_batch(|| Clock.read());
    }
}

fn answer(running: &mut BTreeSet<String>, effect: Effect) -> Option<Command> {
    let answer = match effect {
        Effect::Launch(step, launch) => {
            running.extend((step == Step::Start).then(|| launch.name.to_string()));
            Command::StepTaken(launch.name.clone(), step)
        }
        Effect::Describe(name) => Command::ContainerLaunched(name, Inspection::default()),
        Effect::Watch { name, sandbox } if sandbox.contains(BRIEF) => {
            Command::ContainerEnded(name, SUCCESS)
        }
        Effect::Stop { name, .. } => Command::ContainerEnded(name, SUCCESS),
        Effect::Discard(name) => Command::ContainerDiscarded(name),
        Effect::Resize(name, _) => Command::Resized(name, Ok(())),
        Effect::FindContainers(kind) => {
            let found =
                |name| FoundContainer { name, labels: [].into(), state: FoundState::Running };
            let names = running.iter().filter(|name| name.starts_with(kind.prefix()));
            Command::ContainersFound(kind, names.cloned().map(found).collect())
        }
        _ => return None,
    };
    if let Command::ContainerEnded(name, _) | Command::ContainerDiscarded(name) = &answer {
        running.remove(name.as_str());
    }
    Some(answer)
}

fn report(state: &Snapshot) -> Command {
    let used = Amounts { millicpus: Some(50), mem_kib: Some(8_000), disk_kib: Some(100) };
    let allocated = Amounts { millicpus: Some(100), mem_kib: Some(16_384), disk_kib: None };
    let container = |it: &Executor| ContainerUse {
        framework_id: pb::FrameworkId { value: it.framework.to_string() },
        executor_id: pb::ExecutorId { value: it.id.to_string() },
        task_id: Some(pb::TaskId { value: it.id.to_string() }),
        used,
        allocated,
        limit: allocated,
        traffic: None,
    };
    let containers = state.live_executors().map(container).collect();
    Command::UseMeasured(UseReport { containers, ..UseReport::default() })
}
