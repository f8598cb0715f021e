//! The scheduler of the benchmark. It fills every offer with tasks, and acknowledges every update.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use model::Resources;
use model::v1::{resources_from_v1, resources_to_v1};
use prost::Message as _;
use proto::mesos::v1::scheduler::{Call, Event, call, event};
use proto::mesos::v1::{self as pb, TaskState, offer};
use serde_json::json;
use tokio::time::Instant;

use super::connections::{Endpoint, Events, Pool};
use super::fields::{ID_VALUE, choice, get, put, require, status, task_number, wrap};
use super::{EXECUTOR_RESOURCES, TASK_RESOURCES, TIMEOUT};

const EVENT_UPDATE: u8 = 5;
const UPDATE_STATUS: u8 = 1;
const CALL_ACCEPT: u8 = 4;
const CALL_ACKNOWLEDGE: u8 = 8;
const ACKNOWLEDGE_AGENT_ID: u8 = 1;
const ACKNOWLEDGE_TASK_ID: u8 = 2;
const ACKNOWLEDGE_UUID: u8 = 3;
const ACCEPT_OPERATIONS: u8 = 2;
const OPERATION_TYPE: u8 = 1;
const OPERATION_LAUNCH: u8 = 2;
const LAUNCH_TASK_INFOS: u8 = 1;
const TASK_INFO_ID: u8 = 2;
const TASK_INFO_AGENT_ID: u8 = 3;

const RUNNING: &[u8] = &[TaskState::TaskRunning as u8];
const FINISHED: &[u8] = &[TaskState::TaskFinished as u8];

pub(crate) struct Scheduler {
    endpoint: Endpoint,
    pool: Pool,
    /// The fields that all such calls and tasks have in common, encoded. A task's ids are empty here: of a field that
    /// occurs twice, the later value counts.
    accept_start: Vec<u8>,
    acknowledge_start: Vec<u8>,
    task_start: Vec<u8>,
    executor_size: Resources,
    task_size: Resources,
    /// The agents that have an executor.
    agents: BTreeSet<String>,
    first_accept: Option<Instant>,
    tasks: u32,
    launched: u32,
    finished: u32,
    /// For each task, the uuid of its TASK_FINISHED.
    ends: Vec<Option<Vec<u8>>>,
}

impl Scheduler {
    /// Runs all tasks, and returns the time from the first ACCEPT until the last acknowledgement has been answered.
    /// Also returns how many agents had tasks. `command` starts the executor.
    pub(crate) fn run(master: &str, command: &str, tasks: u32) -> Result<(Duration, usize)> {
        let mut endpoint = Endpoint::new(master, "/api/v1/scheduler");
        let mut events = Events::subscribe(&endpoint, &subscription()?.encode_to_vec())?;
        endpoint.add_header("Mesos-Stream-Id", events.header("Mesos-Stream-Id")?);
        let subscribed = Event::decode(events.receive()?)?.subscribed;
        let framework = subscribed.context("the first event is not SUBSCRIBED")?.framework_id;
        let mut scheduler = Self::new(endpoint, &framework, command, tasks)?;
        let outcome = scheduler.follow(&mut events);
        // A refused call explains more than what has followed from it.
        scheduler.pool.finish().and(outcome)?;
        let elapsed = scheduler.first_accept.context("nothing was launched")?.elapsed();
        Ok((elapsed, scheduler.agents.len()))
    }

    fn new(
        endpoint: Endpoint,
        framework: &pb::FrameworkId,
        command: &str,
        tasks: u32,
    ) -> Result<Self> {
        let start = |kind: call::Type| {
            let framework_id = Some(framework.clone());
            Call { framework_id, r#type: Some(kind.into()), ..Call::default() }.encode_to_vec()
        };
        let executor_size = Resources::parse(EXECUTOR_RESOURCES)?;
        let task_size = Resources::parse(TASK_RESOURCES)?;
        let executor = pb::ExecutorInfo {
            executor_id: pb::ExecutorId { value: "bench".to_owned() },
            framework_id: Some(framework.clone()),
            command: Some(pb::CommandInfo {
                value: Some(command.to_owned()),
                ..Default::default()
            }),
            resources: resources_to_v1(&executor_size, None),
            ..Default::default()
        };
        let task = pb::TaskInfo {
            name: "tiny".to_owned(),
            resources: resources_to_v1(&task_size, None),
            executor: Some(Box::new(executor)),
            ..Default::default()
        };
        Ok(Self {
            pool: Pool::open(&endpoint)?,
            endpoint,
            accept_start: start(call::Type::Accept),
            acknowledge_start: start(call::Type::Acknowledge),
            task_start: task.encode_to_vec(),
            executor_size,
            task_size,
            agents: BTreeSet::new(),
            first_accept: None,
            tasks,
            launched: 0,
            finished: 0,
            ends: vec![None; tasks as usize],
        })
    }

    fn follow(&mut self, events: &mut Events) -> Result<()> {
        let deadline = Instant::now() + TIMEOUT;
        while self.finished < self.tasks {
            let event = events.receive()?;
            if let Some(update) = get(&event, EVENT_UPDATE) {
                self.acknowledge(require(update, UPDATE_STATUS)?)?;
                continue;
            }
            let event = Event::decode(event)?;
            match &event.offers {
                Some(offers) => offers.offers.iter().try_for_each(|offer| self.fill(offer))?,
                None if event.r#type() == event::Type::Heartbeat => ensure!(
                    Instant::now() < deadline,
                    "only {} of {} launched tasks have finished in {TIMEOUT:?}",
                    self.finished,
                    self.launched
                ),
                None => bail!("unexpected event: {event:?}"),
            }
        }
        Ok(())
    }

    /// Launches as many tasks as fit. Offers that are not needed stay unanswered, so that they do not come again.
    fn fill(&mut self, offer: &pb::Offer) -> Result<()> {
        if self.launched == self.tasks {
            return Ok(());
        }
        let mut free = resources_from_v1(&offer.resources)?;
        if !self.agents.contains(&offer.agent_id.value) {
            // While another framework considers most of an agent, only what has just become free is offered.
            let Some(rest) = free.checked_sub(&self.executor_size) else {
                return self.give_back(offer);
            };
            free = rest;
            self.agents.insert(offer.agent_id.value.clone());
        }
        let room =
            |name| free.scalar(name).thousandths() / self.task_size.scalar(name).thousandths();
        let count = u32::try_from(room("cpus").min(room("mem")))?.min(self.tasks - self.launched);
        let agent = offer.agent_id.encode_to_vec();
        let mut launch = Vec::new();
        for number in self.launched..self.launched + count {
            let mut task = self.task_start.clone();
            put(&mut task, TASK_INFO_ID, &wrap(ID_VALUE, number.to_string().as_bytes()));
            put(&mut task, TASK_INFO_AGENT_ID, &agent);
            put(&mut launch, LAUNCH_TASK_INFOS, &task);
        }
        self.launched += count;
        let mut operation = choice(OPERATION_TYPE, offer::operation::Type::Launch.into());
        put(&mut operation, OPERATION_LAUNCH, &launch);
        let accept = call::Accept {
            offer_ids: vec![offer.id.clone()],
            operations: Vec::new(),
            filters: Some(pb::Filters { refuse_seconds: Some(0.0) }),
        };
        let mut accept = accept.encode_to_vec();
        put(&mut accept, ACCEPT_OPERATIONS, &operation);
        let mut call = self.accept_start.clone();
        put(&mut call, CALL_ACCEPT, &accept);
        self.first_accept.get_or_insert_with(Instant::now);
        self.pool.send(vec![self.endpoint.request(&call)])
    }

    /// Accepts an offer without operations, which declines it.
    fn give_back(&mut self, offer: &pb::Offer) -> Result<()> {
        let accept = call::Accept {
            offer_ids: vec![offer.id.clone()],
            operations: Vec::new(),
            filters: Some(pb::Filters { refuse_seconds: Some(1.0) }),
        };
        let mut call = self.accept_start.clone();
        put(&mut call, CALL_ACCEPT, &accept.encode_to_vec());
        self.pool.send(vec![self.endpoint.request(&call)])
    }

    /// Acknowledges an encoded `TaskStatus`. Fails if its task has finished before, or has ended in any other way.
    fn acknowledge(&mut self, encoded: &[u8]) -> Result<()> {
        let state = require(encoded, status::STATE)?;
        let is_expected = state == RUNNING || state == FINISHED;
        ensure!(is_expected, "unexpected update: {:?}", pb::TaskStatus::decode(encoded)?);
        let (task, uuid) = (require(encoded, status::TASK_ID)?, require(encoded, status::UUID)?);
        if state == FINISHED {
            let number = task_number(task)?;
            match self.ends[number as usize].replace(uuid.to_vec()) {
                None => self.finished += 1,
                // The same update may be delivered again until it is acknowledged.
                Some(earlier) => ensure!(earlier == uuid, "task {number} has finished twice"),
            }
        }
        let mut acknowledge = Vec::with_capacity(128);
        put(&mut acknowledge, ACKNOWLEDGE_AGENT_ID, require(encoded, status::AGENT_ID)?);
        put(&mut acknowledge, ACKNOWLEDGE_TASK_ID, task);
        put(&mut acknowledge, ACKNOWLEDGE_UUID, uuid);
        let mut call = self.acknowledge_start.clone();
        put(&mut call, CALL_ACKNOWLEDGE, &acknowledge);
        self.pool.send(vec![self.endpoint.request(&call)])
    }
}

fn subscription() -> Result<Call> {
    // Simulated agents run no programs.
    let is_real = json!({"selector": {"pseudoattribute_type": "HOSTNAME"},
        "predicate": {"text_not_matches": {"regex": ".*[.]invalid"}}});
    let groups = json!([{"attribute_constraints": [is_real]}]);
    let offer_constraints =
        serde_json::from_value(json!({"role_constraints": {"*": {"groups": groups}}}))?;
    let framework_info = pb::FrameworkInfo {
        user: "root".to_owned(),
        name: "bench".to_owned(),
        checkpoint: Some(true),
        ..Default::default()
    };
    Ok(Call {
        r#type: Some(call::Type::Subscribe.into()),
        subscribe: Some(call::Subscribe {
            framework_info,
            offer_constraints,
            ..Default::default()
        }),
        ..Call::default()
    })
}
