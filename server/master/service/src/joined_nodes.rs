//! The master's part in the life of joined nodes: it tells whether one is in use, and takes it out of the cluster.
//!
//! A removal keeps no state: each request looks at what is left, and takes the next steps. The master goes first, because
//! only that can be refused, and a node's certificate last, because an agent needs it while it is drained.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::routing::delete;
use axum::{Extension, Json, Router};
use master_core::{Snapshot, Switch};
use model::{AgentId, VolumeId};
use proto::agent_list::{AgentState, ListedAgent};
use proto::mesos::v1::DrainConfig;
use tokio::time::{Instant, sleep};
use web::ApiError;
use web::audit::{self, Note};
use web::auth::policy::Action;
use web::auth::{Caller, Identity};
use web::machines::Machines;
use web::query::Query;
use wire::machines::{NODE_PATH, NodeName, PATH, Pending, Service};

use super::MasterHandle;
use super::switches::agent_list;

/// How long a request waits for the end before it answers 202.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(250);
const MAX_NAMED: usize = 10;

/// The volumes that Marathon has on an agent. The master itself stores none, and so knows nothing of an absent agent's.
type RecordedVolumes = Arc<dyn Fn(&AgentId) -> Vec<VolumeId> + Send + Sync>;

#[derive(Clone)]
struct Nodes {
    machines: Machines,
    master: MasterHandle,
    volumes: RecordedVolumes,
}

/// Requests to these routes must be forwarded to the leader.
pub fn node_routes(machines: Machines, master: MasterHandle, volumes: RecordedVolumes) -> Router {
    Router::new()
        .route(&format!("{PATH}/{{address}}"), delete(remove_machine))
        .route(NODE_PATH, delete(remove_sender).get(standing))
        .with_state(Nodes { machines, master, volumes })
}

async fn standing(nodes: State<Nodes>, headers: HeaderMap) -> Result<Response, ApiError> {
    let snapshot = nodes.snapshot()?;
    let NodeName { service, address } = nodes.machines.sender(&headers)?.name;
    let problem = match service {
        Service::Master => match nodes.machines.master_at(address).await? {
            Some(master) if master.is_healthy() => {
                (!master.role.votes()).then_some("it is copying the cluster's data")
            }
            Some(_) | None => Some("it has no contact with the other masters"),
        },
        Service::Agent => {
            let is_connected = agents_at(address, &snapshot).iter().any(|agent| agent.connected);
            (!is_connected).then_some("it is not connected to the leading master")
        }
        Service::Lb | Service::Dns => None,
    };
    Ok(answer(problem.map(str::to_owned)))
}

fn answer(pending: Option<String>) -> Response {
    match pending {
        Some(message) => (StatusCode::ACCEPTED, Json(Pending { message })).into_response(),
        None => StatusCode::NO_CONTENT.into_response(),
    }
}

fn agents_at(address: IpAddr, snapshot: &Snapshot) -> Vec<ListedAgent> {
    let mut agents = agent_list(snapshot).agents;
    agents.retain(|agent| agent.machine.ip().parse() == Ok(address));
    agents
}

/// A drain would kill a database at its deadline, and its data would leave with the machine.
fn check_no_volumes(
    address: IpAddr,
    snapshot: &Snapshot,
    recorded: &RecordedVolumes,
) -> Result<(), ApiError> {
    let mut volumes = Vec::new();
    for id in agents_at(address, snapshot).iter().filter_map(|it| AgentId::named(&it.id)) {
        match snapshot.agents.get(&id) {
            Some(agent) => {
                volumes.extend(agent.ledger.total().volumes().map(|(_, it)| it.id.clone()))
            }
            None => volumes.extend(recorded(&id)),
        }
    }
    if volumes.is_empty() {
        return Ok(());
    }
    let (count, named) = (
        volumes.len(),
        Vec::from_iter(volumes.iter().take(MAX_NAMED).map(VolumeId::as_str)).join(", "),
    );
    let message = format!(
        "{address} has persistent volumes ({count}), which --force would give up; first move, restore or remove them with `ekiden volume`: {named}"
    );
    Err(ApiError::new(StatusCode::CONFLICT, message))
}

async fn remove_machine(
    nodes: State<Nodes>,
    caller: Extension<Caller>,
    address: Path<String>,
    uri: Uri,
) -> Result<Response, ApiError> {
    audit::note(Note::new("REMOVE_MACHINE").with_subject(&*address));
    caller.check(Action::Administer, None)?;
    let address = address.parse().map_err(|_| {
        ApiError::new(StatusCode::BAD_REQUEST, "the path must name a machine by its IP address")
    })?;
    nodes.remove(address, nodes.machines.find(address)?.services, &uri).await
}

async fn remove_sender(
    nodes: State<Nodes>,
    headers: HeaderMap,
    uri: Uri,
) -> Result<Response, ApiError> {
    audit::note(Note::new("REMOVE_MACHINE"));
    let name = nodes.machines.sender(&headers)?.name;
    audit::note(
        Note::default()
            .with_subject(name.address)
            .with_subject(format!("service={}", name.service)),
    );
    nodes.remove(name.address, [name.service].into(), &uri).await
}

impl Nodes {
    fn snapshot(&self) -> Result<Arc<Snapshot>, ApiError> {
        let snapshot = self.master.subscribe().borrow().clone();
        snapshot.ok_or_else(|| {
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "there is no leader; try again")
        })
    }

    async fn remove(
        &self,
        address: IpAddr,
        services: BTreeSet<Service>,
        uri: &Uri,
    ) -> Result<Response, ApiError> {
        let is_forced = Query::of(uri).bool("force", false).map_err(|_| {
            ApiError::new(StatusCode::BAD_REQUEST, "`force` must be `true` or `false`")
        })?;
        if !is_forced {
            check_no_volumes(address, &*self.snapshot()?, &self.volumes)?;
        }
        let deadline = Instant::now() + PATIENCE;
        for service in services {
            while let Some(message) =
                Box::pin(self.step(NodeName { service, address }, is_forced)).await?
            {
                if Instant::now() >= deadline {
                    audit::note(Note::default().ended(wire::audit::Outcome::Unknown));
                    return Ok(answer(Some(message)));
                }
                sleep(PAUSE).await;
            }
        }
        Ok(answer(None))
    }

    /// Returns what the removal of a node still waits for.
    async fn step(&self, name: NodeName, is_forced: bool) -> Result<Option<String>, ApiError> {
        if name.service == Service::Master {
            let is_gone = self.machines.remove_master(name.address).await?;
            return Ok((!is_gone).then(|| "the other masters are taking over".to_owned()));
        }
        if name.service == Service::Agent
            && let Some(tasks) = self.retire_agents(name.address, is_forced).await?
        {
            return Ok(Some(format!(
                "tasks that have yet to move to other agents: {tasks}. They are killed after the masters' --drain_timeout, or at once with --force. \
                 On a master, `ekiden status` says what holds them up."
            )));
        }
        self.machines.revoke(name).await.map(|()| None)
    }

    /// Returns the number of tasks on the agents at `address`; `None` once they are all gone.
    async fn retire_agents(
        &self,
        address: IpAddr,
        is_forced: bool,
    ) -> Result<Option<usize>, ApiError> {
        let snapshot = self.snapshot()?;
        let agents = agents_at(address, &snapshot);
        let cluster = Caller { identity: Identity::Cluster, acls: None };
        for agent in &agents {
            let Some(id) = AgentId::named(&agent.id) else { continue };
            // An agent that is only disconnected, as after a failover, may still be serving.
            let is_lost = snapshot.unreachable_agents.contains_key(&id);
            let switch = match agent.state {
                _ if is_forced || is_lost || agent.tasks == Some(0) => Switch::MarkGone(id),
                AgentState::Drained => Switch::MarkGone(id),
                AgentState::Draining | AgentState::Gone => continue,
                AgentState::Active | AgentState::Deactivated => {
                    Switch::Drain(id, DrainConfig { max_grace_period: None, mark_gone: Some(true) })
                }
            };
            self.master.operate(&cluster, switch, ToString::to_string).await?;
        }
        Ok((!agents.is_empty()).then(|| agents.iter().filter_map(|agent| agent.tasks).sum()))
    }
}
