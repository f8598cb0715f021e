//! Converts between messages of the Mesos scheduler API and the core's values.

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

use std::sync::Arc;

use model::cause::EndCause;
use model::protocol::Addressee;
use model::v1::{attributes_from_v1, resources_from_v1};
use model::{
    AgentId, AttributeValue, Attributes, OfferId, Resources, Role, TaskId, TaskState, Timestamp,
    copying, roster,
};
use proto::mesos::v1;
use proto::mesos::v1::scheduler::call::{self, Type};
use task_info::{task_group, task_info};

use marathon_core::command::{Command, StatusUpdate};
use marathon_core::effect::{Call, Launch};
use marathon_core::health::CheckResult;
use marathon_core::identity::custom_executor_of;
use marathon_core::offer::{self, InverseOffer, Offer, Unavailability};
use marathon_core::roster::Agent;

/// Converts a call to its wire format.
pub fn call_to_v1(call: &Call, framework: &v1::FrameworkInfo) -> v1::scheduler::Call {
    let mut message = v1::scheduler::Call {
        framework_id: framework.id.clone(),
        ..v1::scheduler::Call::default()
    };
    let kind = match call {
        Call::Accept { offer, operations, launches, refuse } => {
            let launch = launch_operations(launches, framework.id.as_ref());
            message.accept = Some(call::Accept {
                offer_ids: vec![offer_id(offer)],
                operations: operations.iter().cloned().chain(launch).collect(),
                filters: Some(filters(*refuse)),
            });
            Type::Accept
        }
        Call::Decline { offers, refuse } => {
            let offer_ids = offers.iter().map(offer_id).collect();
            message.decline = Some(call::Decline { offer_ids, filters: Some(filters(*refuse)) });
            Type::Decline
        }
        Call::AcceptInverseOffer { offer, refuse } => {
            message.accept_inverse_offers = Some(call::AcceptInverseOffers {
                inverse_offer_ids: vec![offer_id(offer)],
                filters: Some(filters(*refuse)),
            });
            Type::AcceptInverseOffers
        }
        Call::SetRoles(roles) => {
            message.update_framework = Some(with_roles(framework.clone(), roles));
            Type::UpdateFramework
        }
        Call::Revive(role) => {
            message.revive = Some(call::Revive { roles: vec![role.to_string()] });
            Type::Revive
        }
        Call::Suppress(role) => {
            message.suppress = Some(call::Suppress { roles: vec![role.to_string()] });
            Type::Suppress
        }
        Call::Kill { task, agent } => {
            let agent_id = agent.as_ref().map(agent_id);
            message.kill = Some(call::Kill { task_id: task_id(task), agent_id, kill_policy: None });
            Type::Kill
        }
        Call::Shutdown { task, agent } => {
            let executor_id = v1::ExecutorId { value: custom_executor_of(task) };
            message.shutdown = Some(call::Shutdown { executor_id, agent_id: agent_id(agent) });
            Type::Shutdown
        }
        Call::Acknowledge { agent, task, uuid } => {
            let (agent_id, task_id, uuid) = (agent_id(agent), task_id(task), uuid.to_vec().into());
            message.acknowledge = Some(call::Acknowledge { agent_id, task_id, uuid });
            Type::Acknowledge
        }
        Call::Volumes { agent, request } => {
            message.message = Some(to_agent(agent, Addressee::Volumes.id(), request));
            Type::Message
        }
        Call::Network { agent, notice } => {
            message.message = Some(to_agent(agent, Addressee::Network.id(), notice));
            Type::Message
        }
        Call::Content { agent, request } => {
            message.message = Some(to_agent(agent, Addressee::Content.id(), request));
            Type::Message
        }
        Call::Reconcile(tasks) => {
            message.reconcile = Some(reconcile(tasks));
            Type::Reconcile
        }
    };
    message.r#type = Some(kind.into());
    message
}

fn to_agent(agent: &AgentId, addressee: &str, content: &impl serde::Serialize) -> call::Message {
    let executor_id = v1::ExecutorId { value: addressee.to_owned() };
    call::Message { agent_id: agent_id(agent), executor_id, data: copying::encode(content) }
}

fn with_roles(
    mut framework_info: v1::FrameworkInfo,
    roles: &[(Role, bool)],
) -> call::UpdateFramework {
    framework_info.roles = roles.iter().map(|(role, _)| role.to_string()).collect();
    // No minimum: a kept volume must be offered even if its agent has no CPU and no memory left.
    let filters = v1::OfferFilters { min_allocatable_resources: Some(Default::default()) };
    let resident = roles.iter().filter(|(role, _)| volumes_core::is_role(role));
    framework_info
        .offer_filters
        .extend(resident.map(|(role, _)| (role.to_string(), filters.clone())));
    let suppressed = roles.iter().filter(|(_, is_suppressed)| *is_suppressed);
    let suppressed_roles = suppressed.map(|(role, _)| role.to_string()).collect();
    call::UpdateFramework { framework_info, suppressed_roles, offer_constraints: None }
}

fn reconcile(tasks: &[(TaskId, Option<AgentId>)]) -> call::Reconcile {
    let tasks = tasks.iter().map(|(task, agent)| call::reconcile::Task {
        task_id: task_id(task),
        agent_id: agent.as_ref().map(agent_id),
    });
    call::Reconcile { tasks: tasks.collect() }
}

/// One LAUNCH for all apps, and a LAUNCH_GROUP for each pod.
fn launch_operations(
    launches: &[Launch],
    framework: Option<&v1::FrameworkId>,
) -> Vec<v1::offer::Operation> {
    use v1::offer::{Operation, operation};
    let launches: Vec<_> = launches.iter().filter_map(placed).collect();
    let task_infos: Vec<_> = launches.iter().filter_map(task_info).collect();
    let apps = (!task_infos.is_empty()).then(|| Operation {
        r#type: Some(operation::Type::Launch.into()),
        launch: Some(operation::Launch { task_infos }),
        ..Operation::default()
    });
    let pods = launches.iter().filter_map(|it| task_group(it, framework)).map(|group| Operation {
        r#type: Some(operation::Type::LaunchGroup.into()),
        launch_group: Some(group),
        ..Operation::default()
    });
    apps.into_iter().chain(pods).collect()
}

/// `None` if the instance has no task.
fn placed(launch: &Launch) -> Option<task_info::Launch> {
    let Launch {
        instance,
        definition,
        resources,
        env_vars_prefix,
        has_enforced_role,
        mounted,
        synced,
    } = launch.clone();
    let run = instance.run.as_ref()?;
    Some(task_info::Launch {
        definition,
        instance: instance.id.clone(),
        incarnation: instance.incarnation,
        tasks: run.tasks.iter().map(|it| it.id.clone()).collect(),
        agent: run.agent.clone(),
        host: Arc::clone(&run.host),
        role: run.role.clone(),
        ports: run.ports.clone(),
        resources,
        env_vars_prefix,
        has_enforced_role,
        standing: run.standing.clone(),
        mounted,
        synced,
    })
}

fn filters(refuse: std::time::Duration) -> v1::Filters {
    v1::Filters { refuse_seconds: Some(refuse.as_secs_f64()) }
}

fn offer_id(offer: &OfferId) -> v1::OfferId {
    v1::OfferId { value: offer.to_string() }
}

fn task_id(task: &TaskId) -> v1::TaskId {
    v1::TaskId { value: task.to_string() }
}

fn agent_id(agent: &AgentId) -> v1::AgentId {
    v1::AgentId { value: agent.to_string() }
}

/// Converts an offer, without the resources that cannot be read. `home` is the fault domain of the master.
///
/// Returns `None` if one of its ids is invalid.
pub fn offer_from_v1(offer: &v1::Offer, home: Option<&v1::DomainInfo>) -> Option<Offer> {
    let resources = resources_from_v1(&offer.resources).unwrap_or_else(|_| {
        let readable = offer.resources.chunks(1).flat_map(resources_from_v1);
        readable.fold(Resources::new(), |sum, resource| sum.checked_add(&resource).unwrap_or(sum))
    });
    let role = offer.allocation_info.as_ref().and_then(|info| info.role.as_deref());
    Some(Offer {
        id: OfferId::named(&offer.id.value)?,
        agent: AgentId::named(&offer.agent_id.value)?,
        host: Arc::from(offer.hostname.as_str()),
        resources,
        attributes: placed_attributes(&offer.attributes, offer.domain.as_ref(), home),
        role: role.map_or_else(Role::any, Role::from),
        unavailability: offer.unavailability.as_ref().map(unavailability_from_v1),
    })
}

/// An agent's own attributes, and those that stand for its fault domain.
fn placed_attributes(
    own: &[v1::Attribute],
    domain: Option<&v1::DomainInfo>,
    home: Option<&v1::DomainInfo>,
) -> Arc<Attributes> {
    let mut attributes = attributes_from_v1(own);
    if let Some(place) = domain.and_then(|it| it.fault_domain.as_ref()) {
        let mut add = |name, text: &str| attributes.push(name, AttributeValue::Text(text.into()));
        add(offer::REGION, &place.region.name);
        add(offer::ZONE, &place.zone.name);
        if home.and_then(|it| it.fault_domain.as_ref()).is_some_and(|it| it.region != place.region)
        {
            add(offer::REMOTE, "true");
        }
    }
    Arc::new(attributes)
}

fn roster_from_v1(notice: roster::Notice, home: Option<&v1::DomainInfo>) -> Command {
    if !notice.gone.is_empty() {
        return Command::AgentsGone(notice.gone);
    }
    let agent = |roster::Entry { info, standing, address, presence }| Agent {
        address,
        presence,
        attributes: placed_attributes(&info.attributes, info.domain.as_ref(), home),
        host: info.hostname.into(),
        is_deactivated: standing.is_deactivated,
        is_emptying: standing.is_emptying,
        unavailability: standing.window.as_ref().map(unavailability_from_v1),
    };
    let agents = notice.agents.into_iter().map(|(id, entry)| (id, entry.map(agent))).collect();
    Command::AgentsListed { agents, is_complete: notice.is_complete }
}

/// Converts inverse offers; those that name no agent are left out.
pub fn inverse_offers_from_v1(event: &v1::scheduler::event::InverseOffers) -> Vec<InverseOffer> {
    let offers = event.inverse_offers.iter().filter_map(|offer| {
        Some(InverseOffer {
            id: OfferId::named(&offer.id.value)?,
            agent: AgentId::parse(&offer.agent_id.as_ref()?.value).ok()?,
            unavailability: unavailability_from_v1(&offer.unavailability),
        })
    });
    offers.collect()
}

fn unavailability_from_v1(window: &v1::Unavailability) -> Unavailability {
    let start = window.start.nanoseconds / 1_000_000;
    let end = window.duration.as_ref().map(|duration| start + duration.nanoseconds / 1_000_000);
    Unavailability { start: Timestamp::from_millis(start), end: end.map(Timestamp::from_millis) }
}

/// Converts a message that is an agent's own report, or the master's roster; `None` for that of an executor.
pub fn report_from_v1(
    message: &v1::scheduler::event::Message,
    home: Option<&v1::DomainInfo>,
) -> Option<Command> {
    let (agent, data) = (AgentId::named(&message.agent_id.value)?, &message.data);
    match Addressee::of(&message.executor_id.value)? {
        Addressee::Roster => Some(roster_from_v1(copying::decode(data)?, home)),
        Addressee::Volumes => Some(Command::Reported(agent, copying::decode(data)?)),
        Addressee::Content => Some(Command::ContentReported(agent, copying::decode(data)?)),
        Addressee::Network => Some(Command::NetworkReported(agent, copying::decode(data)?)),
    }
}

/// Converts a status update; `None` if its state is unknown.
pub fn status_from_v1(status: &v1::TaskStatus) -> Option<StatusUpdate> {
    let reason = status.reason.and_then(|reason| v1::task_status::Reason::try_from(reason).ok());
    let networks = status.container_status.iter().flat_map(|status| &status.network_infos);
    let addresses = networks.flat_map(|network| &network.ip_addresses);
    let addresses = addresses.filter_map(|address| address.ip_address.as_ref()?.parse().ok());
    let unreachable = status.unreachable_time.as_ref().map(|time| time.nanoseconds / 1_000_000);
    let task = TaskId::named(&status.task_id.value)?;
    let executor = status.executor_id.as_ref();
    Some(StatusUpdate {
        has_custom_executor: executor.is_some_and(|it| it.value == custom_executor_of(&task)),
        task,
        agent: status.agent_id.as_ref().and_then(|agent| AgentId::named(&agent.value)),
        state: TaskState::from_number(status.state)?,
        reason: reason.map(|reason| reason.as_str_name().to_owned()),
        message: status.message.clone(),
        cause: EndCause::named_in(status),
        uuid: status.uuid.as_ref().map(|uuid| Arc::from(&uuid[..])),
        healthy: status.healthy,
        check: status.check_status.as_ref().and_then(check_result),
        addresses: addresses.collect(),
        unreachable_since: unreachable.map(Timestamp::from_millis),
    })
}

/// Converts a check status; `None` if the check type is unknown.
fn check_result(status: &v1::CheckStatusInfo) -> Option<CheckResult> {
    use v1::check_info::Type;
    match status.r#type() {
        Type::Http => {
            let status = status.http.as_ref().and_then(|http| http.status_code);
            Some(CheckResult::Http { status })
        }
        Type::Tcp => {
            let succeeded = status.tcp.as_ref().and_then(|tcp| tcp.succeeded);
            Some(CheckResult::Tcp { succeeded })
        }
        Type::Command => {
            let exit_code = status.command.as_ref().and_then(|command| command.exit_code);
            Some(CheckResult::Command { exit_code })
        }
        Type::Unknown => None,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prost::Message as _;
    use serde_json::json;

    use super::*;

    #[test]
    fn unsupported_resources_are_dropped_from_an_offer() {
        let offer: v1::Offer = serde_json::from_value(json!({
            "id": {"value": "M-O7"}, "framework_id": {"value": "M-0000"},
            "agent_id": {"value": "M-S0"}, "hostname": "agent1",
            "allocation_info": {"role": "*"},
            "attributes": [{"name": "rack", "type": "TEXT", "text": {"value": "a"}}],
            "resources": [
                {"name": "cpus", "type": "SCALAR", "scalar": {"value": 4.0}, "role": "*"},
                {"name": "cpus", "type": "SCALAR", "scalar": {"value": 2.0}, "role": "db"},
                {"name": "disk", "type": "SCALAR", "scalar": {"value": 9.0}, "role": "db",
                    "disk": {"source": {"type": "MOUNT"}}},
                {"name": "ports", "type": "RANGES",
                    "ranges": {"range": [{"begin": 31000, "end": 32000}]}}]
        }))
        .unwrap();
        let offer = offer_from_v1(&offer, None).unwrap();
        assert_eq!(
            offer.resources,
            Resources::parse("cpus:4;cpus(db):2;ports:[31000-32000]").unwrap()
        );
        assert_eq!(offer.attributes.get("rack").unwrap().to_string(), "a");
        assert_eq!((offer.role, &*offer.host), (Role::any(), "agent1"));
    }

    #[test]
    fn an_inverse_offer_is_read_with_its_window() {
        let event = serde_json::from_value(json!({"inverse_offers": [{
            "id": {"value": "O"}, "framework_id": {"value": "F"}, "agent_id": {"value": "S"},
            "unavailability": {"start": {"nanoseconds": 5_000_000}, "duration": {"nanoseconds": 2_000_000}}}]}));
        let window = inverse_offers_from_v1(&event.unwrap())[0].unavailability;
        assert_eq!((window.start.as_millis(), window.end.map(Timestamp::as_millis)), (5, Some(7)));
    }

    #[test]
    fn a_status_keeps_what_orchestration_needs() {
        let status: v1::TaskStatus = serde_json::from_value(json!({
            "task_id": {"value": "t"}, "state": "TASK_RUNNING", "agent_id": {"value": "M-S0"},
            "reason": "REASON_RECONCILIATION", "source": "SOURCE_MASTER",
            "uuid": "AAECAwQFBgcICQoLDA0ODw==",
            "container_status": {"network_infos": [{"ip_addresses": [
                {"protocol": "IPv4", "ip_address": "172.17.0.2"}]}]}
        }))
        .unwrap();
        let status = status_from_v1(&status).unwrap();
        assert_eq!(status.state, TaskState::Running);
        assert_eq!(status.reason.as_deref(), Some("REASON_RECONCILIATION"));
        assert_eq!(status.addresses, ["172.17.0.2".parse::<std::net::IpAddr>().unwrap()]);
        assert_eq!(status.uuid.unwrap().len(), 16);
    }

    #[test]
    fn a_status_tells_whether_its_executor_is_a_custom_one() {
        for (task, executor, expected) in
            [("t", "marathon-t", true), ("t", "t", false), ("marathon-t", "marathon-t", false)]
        {
            let status = json!({"task_id": {"value": task}, "state": "TASK_FAILED", "executor_id": {"value": executor}});
            let status = status_from_v1(&serde_json::from_value(status).unwrap()).unwrap();
            assert_eq!(status.has_custom_executor, expected, "{task} in {executor}");
        }
        let call = Call::Shutdown { task: TaskId::from("t"), agent: AgentId::from("S") };
        let call = serde_json::to_value(call_to_v1(&call, &v1::FrameworkInfo::default())).unwrap();
        assert_eq!(call["type"], "SHUTDOWN");
        let expected = json!({"executor_id": {"value": "marathon-t"}, "agent_id": {"value": "S"}});
        assert_eq!(call["shutdown"], expected);
    }

    #[test]
    fn check_results_are_converted_with_or_without_a_response() {
        let convert = |check_status: serde_json::Value| {
            let status = serde_json::from_value(json!({
                "task_id": {"value": "t"}, "state": "TASK_RUNNING", "check_status": check_status}));
            status_from_v1(&status.unwrap()).unwrap().check
        };
        use CheckResult::{Command, Http, Tcp};
        for (status, expected) in [
            (json!({"type": "HTTP", "http": {"status_code": 503}}), Http { status: Some(503) }),
            (json!({"type": "HTTP", "http": {}}), Http { status: None }),
            (json!({"type": "TCP", "tcp": {"succeeded": false}}), Tcp { succeeded: Some(false) }),
            (
                json!({"type": "COMMAND", "command": {"exit_code": 3}}),
                Command { exit_code: Some(3) },
            ),
            (json!({"type": "COMMAND", "command": {}}), Command { exit_code: None }),
        ] {
            assert_eq!(convert(status.clone()), Some(expected), "{status}");
        }
        assert_eq!(convert(json!({})), None);
        assert_eq!(convert(serde_json::Value::Null), None);
    }

    #[test]
    fn calls_round_trip_through_the_wire_format() {
        let id = Some(v1::FrameworkId { value: "M-0000".to_owned() });
        let framework = v1::FrameworkInfo { id, ..v1::FrameworkInfo::default() };
        let calls = [
            (Call::SetRoles(vec![(Role::any(), true)]), "UPDATE_FRAMEWORK"),
            (Call::Revive(Role::any()), "REVIVE"),
            (Call::Suppress(Role::any()), "SUPPRESS"),
            (Call::Reconcile(vec![(TaskId::from("t"), Some(AgentId::from("S")))]), "RECONCILE"),
            (Call::Kill { task: TaskId::from("t"), agent: None }, "KILL"),
            (
                Call::Decline {
                    offers: vec![OfferId::from("O")],
                    refuse: Duration::from_secs(120),
                },
                "DECLINE",
            ),
            (
                Call::Acknowledge {
                    agent: AgentId::from("S"),
                    task: TaskId::from("t"),
                    uuid: Arc::from([7_u8; 16]),
                },
                "ACKNOWLEDGE",
            ),
            (
                Call::Accept {
                    offer: OfferId::from("O"),
                    operations: Vec::new(),
                    launches: Vec::new(),
                    refuse: Duration::ZERO,
                },
                "ACCEPT",
            ),
        ];
        for (call, name) in calls {
            let message = call_to_v1(&call, &framework);
            let read = v1::scheduler::Call::decode(message.encode_to_vec().as_slice()).unwrap();
            assert_eq!(read, message);
            let json = serde_json::to_value(&message).unwrap();
            assert_eq!(json["type"], name);
            assert_eq!(json["framework_id"]["value"], "M-0000");
        }
    }
}
