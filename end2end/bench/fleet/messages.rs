//! Messages of the simulated agents. Their tasks resemble Marathon's Docker tasks, but belong to another framework.

use std::ops::Range;
use std::sync::Arc;

use anyhow::Result;
use model::{Resources, TaskState};
use prost::Message as _;
use proto::link::agent_frame::Body;
use proto::link::{self, AgentDescription, AgentFrame, HeldTask, Reregister, UpdateStatus};
use proto::mesos::v1 as pb;
use proto::recordio;
use serde_json::{from_value, json};

const UUID: &str = "4b0c8e5e-6c0f-4d55-9c3a-2f0d1f5a7c10";
/// Placeholder for an agent's five-digit number in the registration template.
const PLACEHOLDER: &str = "NNNNN";

/// Encodes a registration frame for each agent. Each agent has capacity for `slots` tasks, and `tasks` is the number of
/// running tasks that it reports.
pub(crate) fn registrations(
    agents: Range<usize>,
    slots: usize,
    tasks: usize,
) -> Result<Arc<[Vec<u8>]>> {
    let hostname = format!("node{PLACEHOLDER}.invalid");
    let info = pb::AgentInfo {
        hostname: hostname.clone(),
        port: Some(5051),
        resources: resources(0..slots)?,
        ..Default::default()
    };
    let address = pb::Address { hostname: Some(hostname), ip: None, port: 5051 };
    let framework = pb::FrameworkInfo {
        id: Some(framework_id()),
        user: "root".to_owned(),
        name: "simulated".to_owned(),
        failover_timeout: Some(3_600.0),
        checkpoint: Some(true),
        ..Default::default()
    };
    let body = Body::Reregister(Reregister {
        agent_id: agent_id(PLACEHOLDER),
        agent: AgentDescription {
            info,
            address,
            version: "1.11.0".to_owned(),
            release: Some(model::release::VERSION.to_owned()),
            ..Default::default()
        },
        tasks: (0..tasks).map(held_task).collect::<Result<_>>()?,
        frameworks: vec![framework],
        executors: Vec::new(),
        ..Default::default()
    });
    let template =
        recordio::encode(&AgentFrame { epoch: 0, link: 0, body: Some(body) }.encode_to_vec());
    let offsets: Vec<_> = (0..template.len())
        .filter(|&at| template[at..].starts_with(PLACEHOLDER.as_bytes()))
        .collect();
    let copy = |agent: usize| {
        let (mut frame, number) = (template.to_vec(), format!("{agent:05}"));
        for &at in &offsets {
            frame[at..at + PLACEHOLDER.len()].copy_from_slice(number.as_bytes());
        }
        frame
    };
    Ok(agents.map(copy).collect())
}

/// An update that gives a registered task a new status.
pub(crate) fn change(agent: usize, slot: usize, serial: usize) -> Body {
    let agent = format!("{agent:05}");
    running(framework_id(), agent_id(&agent), task_id(&agent, slot), serial)
}

/// A report of instances that each use half a CPU. Every ten of them are an app.
pub(crate) fn use_report(agent: usize, instances: usize) -> Body {
    let amounts = |cpus, mib: u64| link::Amounts {
        millicpus: Some(cpus),
        mem_kib: Some(mib << 10),
        disk_kib: Some(mib << 10),
    };
    let traffic = Some(link::Traffic { received: 100_000, sent: 1_000_000 });
    let container = |slot: usize| {
        let task = format!("app-{agent}-{}.instance-{slot}._app.1", slot / 10);
        link::ContainerUse {
            framework_id: framework_id(),
            executor_id: pb::ExecutorId { value: task.clone() },
            task_id: Some(pb::TaskId { value: task }),
            used: amounts(500, 300),
            allocated: amounts(1_000, 512),
            limit: amounts(1_000, 512),
            traffic,
        }
    };
    Body::UseReport(link::UseReport {
        noisy_task: None,
        volumes: Vec::new(),
        containers: (0..instances).map(container).collect(),
        traffic,
    })
}

/// A TASK_RUNNING update. Its time and uuid are derived from `serial`.
pub(crate) fn running(
    framework_id: pb::FrameworkId,
    agent: pb::AgentId,
    task: pb::TaskId,
    serial: usize,
) -> Body {
    let status = status(agent, task, TaskState::Running, serial);
    Body::UpdateStatus(UpdateStatus { framework_id, latest_state: status.state, status })
}

fn status(
    agent: pb::AgentId,
    task_id: pb::TaskId,
    state: TaskState,
    serial: usize,
) -> pb::TaskStatus {
    let address = pb::network_info::IpAddress {
        ip_address: Some("192.0.2.2".to_owned()),
        ..Default::default()
    };
    let container = pb::ContainerStatus {
        container_id: Some(pb::ContainerId { value: UUID.to_owned(), parent: None }),
        network_infos: vec![pb::NetworkInfo { ip_addresses: vec![address], ..Default::default() }],
        ..Default::default()
    };
    pb::TaskStatus {
        task_id,
        agent_id: Some(agent),
        state: state.number(),
        timestamp: Some(1_700_000_000.5 + serial as f64),
        uuid: Some([[0x44; 8], (serial as u64).to_be_bytes()].concat().into()),
        container_status: Some(container),
        ..Default::default()
    }
}

fn held_task(slot: usize) -> Result<HeldTask> {
    let port = 31_000 + slot;
    let history = [TaskState::Starting, TaskState::Running];
    let container = json!({"type": "DOCKER", "docker": {"image": "nginx", "network": "BRIDGE",
        "port_mappings": [{"host_port": port, "container_port": 80, "protocol": "tcp"}]}});
    let discovery = json!({"visibility": "FRAMEWORK", "name": "web",
        "ports": {"ports": [{"number": port, "protocol": "tcp"}]}});
    let task = pb::Task {
        name: format!("web-{slot}"),
        task_id: task_id(PLACEHOLDER, slot),
        framework_id: framework_id(),
        agent_id: agent_id(PLACEHOLDER),
        state: TaskState::Running.number(),
        resources: resources(slot..slot + 1)?,
        statuses: history
            .map(|state| status(agent_id(PLACEHOLDER), task_id(PLACEHOLDER, slot), state, 0))
            .into(),
        container: from_value(container)?,
        discovery: from_value(discovery)?,
        ..Default::default()
    };
    Ok(HeldTask { task, ..Default::default() })
}

fn resources(slots: Range<usize>) -> Result<Vec<pb::Resource>> {
    let (count, first, last) = (slots.len(), 31_000 + slots.start, 30_999 + slots.end);
    let text = format!("cpus:{count};mem:{};ports:[{first}-{last}]", 512 * count);
    Ok(model::v1::resources_to_v1(&Resources::parse(&text)?, None))
}

fn framework_id() -> pb::FrameworkId {
    pb::FrameworkId { value: format!("{UUID}-0000") }
}

fn agent_id(agent: &str) -> pb::AgentId {
    pb::AgentId { value: format!("{UUID}-S{agent}") }
}

fn task_id(agent: &str, slot: usize) -> pb::TaskId {
    pb::TaskId { value: format!("web-{slot}.{agent}-{UUID}") }
}
