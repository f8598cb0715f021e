//! Operator interface to the cluster of masters: `/ekiden/v1/members` and backups.

mod backups;
mod schedule;

use axum::extract::rejection::{JsonRejection, PathRejection};
use axum::extract::{Path, State};
use axum::routing::{delete, get, post};
use axum::{Json, Router};
use coordination::{Cluster, ClusterError, Election, MemberChange, NodeId};
use http::StatusCode;
use tracing::info;
use wire::members::{
    BACKUP_PATH, Member, Members, Move, NewMember, PATH, Replacement, Role, Status,
};

pub use self::backups::Backups;
pub use self::schedule::Schedule;
use host::address::{PEER_PORT, Server};
use web::ApiError;

/// Lists all masters; empty while this master has no contact with the raft leader.
pub fn describe(cluster: &Cluster) -> Vec<Member> {
    let members = cluster.members().borrow().clone();
    with_leaders(members, cluster)
}

fn with_leaders(members: Vec<coordination::Member>, cluster: &Cluster) -> Vec<Member> {
    let (mesos, marathon) = (cluster.winner(Election::Mesos), cluster.winner(Election::Marathon));
    let describe = |member: coordination::Member| Member {
        id: member.node.0,
        address: member.address,
        role: match member.role {
            coordination::Role::Leader => Role::Leader,
            coordination::Role::Follower => Role::Follower,
            coordination::Role::Observer => Role::Observer,
            coordination::Role::Learner => Role::Learner,
            coordination::Role::Invited => Role::Invited,
        },
        leads_mesos: mesos == Some(member.node),
        leads_marathon: marathon == Some(member.node),
        status: member.progress.map(|it| Status {
            lag: it.lag,
            version: it.version,
            disk_full: it.is_disk_full,
            lacks_session: !cluster.has_session(member.node),
        }),
    };
    members.into_iter().map(describe).collect()
}

/// Routes that each master serves locally, whether or not it is the leader.
pub fn routes(cluster: Cluster) -> Router {
    Router::new()
        .route(PATH, get(list).post(add))
        .route(&format!("{PATH}/{{id}}"), delete(remove))
        .route(&format!("{PATH}/{{id}}/replace"), post(replace))
        .route(&format!("{PATH}/{{id}}/move"), post(relocate))
        .route(BACKUP_PATH, get(backups::download))
        .with_state(cluster)
}

async fn list(State(cluster): State<Cluster>) -> Result<Json<Members>, ApiError> {
    let members = with_leaders(cluster.current_members().await, &cluster);
    if members.is_empty() {
        let message = "this master has no contact with a leader; more than half of the masters must run and reach each other";
        return Err(ClusterError::Unavailable(message.to_owned()).into());
    }
    Ok(Json(Members { members }))
}

async fn add(
    State(cluster): State<Cluster>,
    body: Result<Json<NewMember>, JsonRejection>,
) -> Result<StatusCode, ApiError> {
    let NewMember { id, address } = body?.0;
    web::audit::note(web::audit::Note::new("ADD_MASTER").with_subject(id));
    change(&cluster, MemberChange::Add(NodeId(id), peer_address(&address)?)).await
}

async fn replace(
    State(cluster): State<Cluster>,
    id: Result<Path<u64>, PathRejection>,
    body: Result<Json<Replacement>, JsonRejection>,
) -> Result<StatusCode, ApiError> {
    let address = body?.address.as_deref().map(peer_address).transpose()?;
    change(&cluster, MemberChange::Replace(node(id)?, address)).await
}

async fn relocate(
    State(cluster): State<Cluster>,
    id: Result<Path<u64>, PathRejection>,
    body: Result<Json<Move>, JsonRejection>,
) -> Result<StatusCode, ApiError> {
    let (node, address) = (node(id)?, peer_address(&body?.address)?);
    change(&cluster, MemberChange::Move(node, address)).await
}

async fn remove(
    State(cluster): State<Cluster>,
    id: Result<Path<u64>, PathRejection>,
) -> Result<StatusCode, ApiError> {
    change(&cluster, MemberChange::Remove(node(id)?)).await
}

async fn change(cluster: &Cluster, change: MemberChange) -> Result<StatusCode, ApiError> {
    cluster.change(change.clone()).await?;
    match change {
        MemberChange::Add(node, address) => info!("added master {node} at {address}"),
        MemberChange::Replace(node, _) => {
            info!("master {node} may join again with an empty data folder")
        }
        MemberChange::Move(node, address) => info!("moved master {node} to {address}"),
        MemberChange::Remove(node) => info!("removed master {node}"),
    }
    Ok(StatusCode::ACCEPTED)
}

fn node(id: Result<Path<u64>, PathRejection>) -> Result<NodeId, ApiError> {
    let message = "the path must name a master by its number".to_owned();
    id.map(|id| NodeId(id.0)).map_err(|rejection| ApiError { status: rejection.status(), message })
}

fn peer_address(text: &str) -> Result<String, ApiError> {
    let server = Server::parse(text, PEER_PORT);
    server
        .map(|server| server.to_string())
        .map_err(|message| ApiError { status: StatusCode::UNPROCESSABLE_ENTITY, message })
}
