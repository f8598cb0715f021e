//! The commands `ekiden member`, `ekiden backup` and `ekiden restore`. Each command returns the text to print.

use std::path::Path;

use anyhow::Context as _;
use coordination::NodeId;
use host::clock::Clock;
use host::durable;
use http::Method;
use wire::members::{BACKUP_PATH, Member, Members, NewMember, PATH, Replacement, Role};

use crate::Client;
use crate::flags::{ClusterCommand, MemberCommand};

pub async fn run(command: ClusterCommand) -> anyhow::Result<String> {
    match command {
        ClusterCommand::Member { command, target } => {
            member(&Client::masters(&target.masters()?)?, command).await
        }
        ClusterCommand::Switch(command) => crate::switches::run(command).await,
        ClusterCommand::User { command, target } => {
            crate::users::run(&Client::masters(&target.masters()?)?, command).await
        }
        ClusterCommand::Secret(flags) => crate::secrets::run(flags).await,
        ClusterCommand::Backup { file, target } => {
            let backup = Client::masters(&target.masters()?)?
                .call(Method::GET, BACKUP_PATH, Vec::new())
                .await?;
            durable::replace(&file, &backup, durable::PRIVATE)
                .with_context(|| format!("cannot write {}", file.display()))?;
            Ok(format!("wrote {} bytes to {}\n", backup.len(), file.display()))
        }
        ClusterCommand::Restore { file, work_dir, myid } => restore(&file, &work_dir, myid).await,
    }
}

pub async fn member(masters: &Client, command: MemberCommand) -> anyhow::Result<String> {
    match command {
        MemberCommand::List => Ok(table(&list(masters).await?)),
        MemberCommand::Add { id, address } => {
            masters
                .call(
                    Method::POST,
                    PATH,
                    serde_json::to_vec(&NewMember { id: id.into(), address })?,
                )
                .await?;
            Ok(format!("added master {id}; start it with --join and an empty data folder\n"))
        }
        MemberCommand::Replace { id, address } => {
            masters
                .call(
                    Method::POST,
                    &format!("{PATH}/{id}/replace"),
                    serde_json::to_vec(&Replacement { address })?,
                )
                .await?;
            Ok(format!("master {id} may join again; start it with an empty data folder\n"))
        }
        MemberCommand::Remove { id } => {
            masters.call(Method::DELETE, &format!("{PATH}/{id}"), Vec::new()).await?;
            Ok(format!(
                "removed master {id}; disable its service, and take it out of the configuration of all machines\n"
            ))
        }
    }
}

pub async fn list(masters: &Client) -> anyhow::Result<Vec<Member>> {
    Ok(masters.get::<Members>(PATH).await?.members)
}

async fn restore(file: &Path, work_dir: &Path, myid: u8) -> anyhow::Result<String> {
    let config = coordination::Config::new(NodeId(myid.into()), work_dir, || Clock.wall());
    coordination::restore(file, &config).await?;
    Ok(format!(
        "restored master {myid} in {}; start it first, then any other masters with --join and empty data folders\n",
        work_dir.display()
    ))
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
