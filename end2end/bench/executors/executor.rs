//! The executor of the benchmark. It answers each LAUNCH with TASK_RUNNING and TASK_FINISHED.

use std::{env, process};

use anyhow::{Context as _, Result, bail, ensure};
use prost::Message as _;
use proto::mesos::v1::executor::{Call, Event, call, event};
use proto::mesos::v1::{ExecutorId, FrameworkId, TaskState, task_status};

use super::TASKS;
use super::connections::{Endpoint, Events, Pool};
use super::fields::{choice, get, put, require, status, task_number, wrap};

/// The argument that makes this program the executor.
pub(crate) const ARGUMENT: &str = "--as-executor";

const EVENT_ACKNOWLEDGED: u8 = 3;
const EVENT_LAUNCH: u8 = 4;
const LAUNCH_TASK: u8 = 1;
const TASK_INFO_ID: u8 = 2;
const CALL_UPDATE: u8 = 5;
const UPDATE_STATUS: u8 = 1;

/// Runs until the agent sends SHUTDOWN. Fails if a task is launched twice.
pub(crate) fn run() -> Result<()> {
    let variable = |name: &str| env::var(name).with_context(|| format!("{name} is not set"));
    let mut endpoint = Endpoint::new(&variable("MESOS_AGENT_ENDPOINT")?, "/api/v1/executor");
    let token = variable("MESOS_EXECUTOR_AUTHENTICATION_TOKEN")?;
    endpoint.add_header("Authorization", &format!("Bearer {token}"));
    let mut call = Call {
        executor_id: ExecutorId { value: variable("MESOS_EXECUTOR_ID")? },
        framework_id: FrameworkId { value: variable("MESOS_FRAMEWORK_ID")? },
        r#type: Some(call::Type::Update.into()),
        ..Call::default()
    };
    let update_start = call.encode_to_vec();
    call.r#type = Some(call::Type::Subscribe.into());
    call.subscribe = Some(call::Subscribe::default());
    let mut events = Events::subscribe(&endpoint, &call.encode_to_vec())?;
    let mut pool = Pool::open(&endpoint)?;
    let mut was_launched = vec![false; TASKS as usize];
    loop {
        let event = events.receive()?;
        if let Some(launch) = get(&event, EVENT_LAUNCH) {
            let id = require(require(launch, LAUNCH_TASK)?, TASK_INFO_ID)?;
            let number = task_number(id)?;
            ensure!(!was_launched[number as usize], "task {number} was launched twice");
            was_launched[number as usize] = true;
            let request = |state| {
                let mut call = update_start.clone();
                put(&mut call, CALL_UPDATE, &wrap(UPDATE_STATUS, &status(id, number, state)));
                endpoint.request(&call)
            };
            pool.send(vec![request(TaskState::TaskRunning), request(TaskState::TaskFinished)])?;
        } else if get(&event, EVENT_ACKNOWLEDGED).is_none() {
            let event = Event::decode(event)?;
            match event.r#type() {
                event::Type::Subscribed | event::Type::Heartbeat => {}
                event::Type::Shutdown => return pool.finish(),
                _ => bail!("unexpected event: {event:?}"),
            }
        }
    }
}

/// An encoded `TaskStatus`. Its uuid differs from that of any other process, task or state.
fn status(id: &[u8], number: u32, state: TaskState) -> Vec<u8> {
    const VERSION_4: u128 = 0x4000_8000 << 48;
    let mut status = choice(status::STATE, state.into());
    status.extend_from_slice(&choice(status::SOURCE, task_status::Source::Executor.into()));
    put(&mut status, status::TASK_ID, id);
    let (process, state) = (u128::from(process::id()), state as u128);
    let uuid = process << 96 | state << 80 | VERSION_4 | u128::from(number);
    put(&mut status, status::UUID, &uuid.to_be_bytes());
    status
}
