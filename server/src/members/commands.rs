//! `ekiden member`, `ekiden backup` and `ekiden restore`. Each returns what to print.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use coordination::NodeId;
use http::{Method, StatusCode};
use tokio::net::TcpStream;
use tokio::time::timeout;
use wire::members::{BACKUP_PATH, Member, Members, NewMember, PATH, Replacement, Role};

use crate::clock::Clock;
use crate::durable;
use crate::flags::{ClusterCommand, MasterAddress, MemberCommand};
use crate::web::client;

/// How long to wait for one master before asking the next.
const PROBED_WITHIN: Duration = Duration::from_secs(3);
/// Long enough for the backup of a large cluster.
const ANSWERED_WITHIN: Duration = Duration::from_secs(300);

pub(crate) async fn run(command: ClusterCommand) -> anyhow::Result<String> {
    match command {
        ClusterCommand::Member { command, target } => member(&target.masters()?, command).await,
        ClusterCommand::Backup { file, target } => {
            let backup = call(&target.masters()?, Method::GET, BACKUP_PATH, Vec::new()).await?;
            durable::replace(&file, &backup, durable::PRIVATE)
                .with_context(|| format!("cannot write {}", file.display()))?;
            Ok(format!("wrote {} bytes to {}\n", backup.len(), file.display()))
        }
        ClusterCommand::Restore { file, work_dir, myid } => restore(&file, &work_dir, myid).await,
    }
}

pub(crate) async fn member(
    masters: &MasterAddress,
    command: MemberCommand,
) -> anyhow::Result<String> {
    match command {
        MemberCommand::List => Ok(table(&list(masters).await?)),
        MemberCommand::Add { id, address } => {
            call(
                masters,
                Method::POST,
                PATH,
                serde_json::to_vec(&NewMember { id: id.into(), address })?,
            )
            .await?;
            Ok(format!("added master {id}; start it with --join and an empty data folder\n"))
        }
        MemberCommand::Replace { id, address } => {
            call(
                masters,
                Method::POST,
                &format!("{PATH}/{id}/replace"),
                serde_json::to_vec(&Replacement { address })?,
            )
            .await?;
            Ok(format!("master {id} may join again; start it with an empty data folder\n"))
        }
        MemberCommand::Remove { id } => {
            call(masters, Method::DELETE, &format!("{PATH}/{id}"), Vec::new()).await?;
            Ok(format!(
                "removed master {id}; disable its service, and take it out of the configuration of all machines\n"
            ))
        }
    }
}

pub(crate) async fn list(masters: &MasterAddress) -> anyhow::Result<Vec<Member>> {
    let body = call(masters, Method::GET, PATH, Vec::new()).await?;
    Ok(serde_json::from_slice::<Members>(&body)
        .context("the answer is not a list of masters")?
        .members)
}

async fn restore(file: &Path, work_dir: &Path, myid: u8) -> anyhow::Result<String> {
    let config = coordination::Config::new(NodeId(myid.into()), work_dir, || Clock.wall());
    coordination::restore(file, &config).await?;
    Ok(format!(
        "restored master {myid} in {}; start it first, then any other masters with --join and empty data folders\n",
        work_dir.display()
    ))
}

/// Sends a request to the first master that is in contact with the others.
async fn call(
    masters: &MasterAddress,
    method: Method,
    path: &str,
    json: Vec<u8>,
) -> anyhow::Result<Bytes> {
    let mut problems = Vec::new();
    for address in masters.addresses() {
        match call_one(&address, Method::GET, PATH, Vec::new(), PROBED_WITHIN).await {
            Ok(_) => return call_one(&address, method, path, json, ANSWERED_WITHIN).await,
            Err(error) => problems.push(format!("{address}: {error}")),
        }
    }
    bail!("no master is available; use --master to try others\n  {}", problems.join("\n  "))
}

async fn call_one(
    address: &str,
    method: Method,
    path: &str,
    json: Vec<u8>,
    limit: Duration,
) -> anyhow::Result<Bytes> {
    let answer =
        async { client::call(TcpStream::connect(address).await?, method, path, json.into()).await };
    match timeout(limit, answer)
        .await
        .with_context(|| format!("no answer within {} s", limit.as_secs()))??
    {
        (status, body) if status.is_success() => Ok(body),
        (status, body) => bail!(message(status, &body)),
    }
}

fn message(status: StatusCode, body: &[u8]) -> String {
    let body: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    body["message"].as_str().map_or_else(|| format!("the answer was {status}"), str::to_owned)
}

fn table(members: &[Member]) -> String {
    let width = members.iter().map(|member| member.address.len()).max().unwrap_or(0);
    let line = |[id, address, role, state, lag, version, leads]: [&str; 7]| {
        format!("{id:3} {address:width$}  {role:9} {state:12} {lag:>5}  {version:8} {leads}")
            .trim_end()
            .to_owned()
            + "\n"
    };
    let row = |member: &Member| {
        let role = match member.role {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Observer => "observer",
            Role::Learner => "learner",
            Role::Invited => "invited",
        };
        let (state, lag, version) = match &member.status {
            Some(it) => {
                (if it.disk_full { "disk-full" } else { "up" }, it.lag.to_string(), &*it.version)
            }
            None => ("unreachable", "-".to_owned(), "-"),
        };
        let leads =
            [member.leads_mesos.then_some("mesos"), member.leads_marathon.then_some("marathon")];
        let leads = leads.into_iter().flatten().collect::<Vec<_>>().join(",");
        line([&member.id.to_string(), &member.address, role, state, &lag, version, &leads])
    };
    line(["ID", "ADDRESS", "ROLE", "STATE", "LAG", "VERSION", "LEADS"])
        + &members.iter().map(row).collect::<String>()
}
