//! Agents, and the `/slaves` endpoint.

use std::collections::BTreeMap;

use model::{AttributeValue, Resources};
use proto::link::AgentDescription;
use proto::mesos::v1::agent_info::capability;
use serde_json::{Value, json};
use wire::mesos::v0;

use crate::agents::Agent;
use crate::record::AgentRecord;
use crate::snapshot::Snapshot;
use crate::view::amounts::summary;
use crate::view::{seconds, v1};

/// Response of `/slaves`; limited to one agent if an id is given.
pub fn slaves(snapshot: &Snapshot, id: Option<&str>) -> v0::Slaves {
    let is_selected = |agent: &str| id.is_none_or(|id| id == agent);
    let agents = snapshot.agents.values().filter(|agent| is_selected(agent.id.as_str()));
    let recovered = recovered_slaves(snapshot).into_iter().filter(|agent| is_selected(&agent.id));
    v0::Slaves {
        slaves: agents.map(|agent| slave_full(agent, snapshot)).collect(),
        recovered_slaves: recovered.collect(),
    }
}

/// Agents that have not re-registered with this leader yet.
pub fn recovered_slaves(snapshot: &Snapshot) -> Vec<v0::SlaveInfo> {
    snapshot.recovered_agents.values().map(|record| recovered(record)).collect()
}

pub(super) fn recovered(record: &AgentRecord) -> v0::SlaveInfo {
    info(record.id.as_str(), &record.description)
}

fn info(id: &str, description: &AgentDescription) -> v0::SlaveInfo {
    v0::SlaveInfo {
        id: id.to_owned(),
        hostname: description.info.hostname.clone(),
        port: u16::try_from(description.address.port).unwrap_or_default(),
        attributes: attributes(description),
        domain: domain(description.info.domain.as_ref()),
    }
}

fn attributes(description: &AgentDescription) -> BTreeMap<String, Value> {
    let attributes = model::v1::attributes_from_v1(&description.info.attributes);
    let value = |value: &AttributeValue| match value {
        AttributeValue::Scalar(scalar) => Value::from(scalar.to_f64()),
        other @ (AttributeValue::Ranges(_) | AttributeValue::Text(_)) => {
            Value::from(other.to_string())
        }
    };
    attributes.iter().map(|(name, attribute)| (name.to_owned(), value(attribute))).collect()
}

pub(super) fn domain(domain: Option<&proto::mesos::v1::DomainInfo>) -> Option<v0::Domain> {
    let fault = domain?.fault_domain.as_ref()?;
    Some(v0::Domain {
        fault_domain: Some(v0::FaultDomain {
            region: v0::Named { name: fault.region.name.clone() },
            zone: v0::Named { name: fault.zone.name.clone() },
        }),
    })
}

pub(crate) fn slave(agent: &Agent, snapshot: &Snapshot) -> v0::Slave {
    let drain = snapshot.switches.drain(&agent.id);
    let capabilities = agent.description.capabilities.iter().filter_map(|capability| {
        let name = capability::Type::try_from(capability.r#type?).ok()?.as_str_name();
        Some(name.to_owned())
    });
    v0::Slave {
        info: info(agent.id.as_str(), &agent.description),
        pid: agent.pid(),
        registered_time: seconds(agent.registered_at),
        reregistered_time: agent.reregistered_at.map(seconds),
        resources: summary(agent.ledger.total()),
        used_resources: summary(agent.ledger.used()),
        offered_resources: summary(agent.ledger.offered()),
        reserved_resources: reserved(agent.ledger.total(), summary),
        unreserved_resources: summary(&agent.ledger.total().unreserved()),
        active: snapshot.is_offerable(agent),
        deactivated: snapshot.switches.is_deactivated(&agent.id),
        version: agent.description.version.clone(),
        capabilities: capabilities.collect(),
        drain_info: drain.map(|drain| json!(drain.info())),
        estimated_drain_start_time_seconds: drain.map(|drain| seconds(drain.started_at)),
    }
}

fn slave_full(agent: &Agent, snapshot: &Snapshot) -> v0::SlaveFull {
    let offers = agent.offers.iter().filter_map(|id| snapshot.offers.get(id));
    v0::SlaveFull {
        slave: slave(agent, snapshot),
        full: v0::SlaveResourcesFull {
            reserved_resources_full: reserved(agent.ledger.total(), full),
            unreserved_resources_full: full(&agent.ledger.total().unreserved()),
            used_resources_full: values(&v1::allocated_on(agent, snapshot)),
            offered_resources_full: values(&v1::offered(offers)),
        },
    }
}

/// Resources reserved for each role, rendered by `write`.
fn reserved<T>(total: &Resources, write: impl Fn(&Resources) -> T) -> BTreeMap<String, T> {
    let by_role = total.by_reservation().into_iter();
    by_role.map(|(role, resources)| (role.to_string(), write(&resources))).collect()
}

fn full(resources: &Resources) -> Vec<Value> {
    values(&v1::list(resources, None))
}

fn values(list: &[proto::mesos::v1::Resource]) -> Vec<Value> {
    list.iter().filter_map(|resource| serde_json::to_value(resource).ok()).collect()
}
