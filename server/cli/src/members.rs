//! The command `ekiden member`, and the way to the other commands for a cluster. Each returns the text to print.

mod backups;

use http::Method;
use wire::members::{BACKUP_PATH, Member, Members, Move, NewMember, PATH, Replacement, Role};

use crate::Client;
use crate::cluster::OwnMaster;
use crate::flags::{ClusterCommand, MemberCommand};

pub async fn run(command: ClusterCommand) -> anyhow::Result<String> {
    match command {
        ClusterCommand::Member { command, target } => member(&target.client()?, command).await,
        ClusterCommand::Token { command, target } => {
            crate::machines::token(&target.client()?, command).await
        }
        ClusterCommand::Offsite { command, target } => crate::offsite::run(target, command).await,
        ClusterCommand::Machine { command, target } => {
            crate::machines::machine(&target.client()?, command).await
        }
        ClusterCommand::Switch(command) => crate::switches::run(command).await,
        ClusterCommand::User { command, target } => {
            crate::users::run(&target.client()?, command).await
        }
        ClusterCommand::Secret(flags) => crate::secrets::run(flags).await,
        ClusterCommand::Volume(flags) => Box::pin(crate::volumes::run(flags)).await,
        ClusterCommand::Backup { file, work_dir: None, target } => {
            let masters = target.client()?;
            backups::save(&file, &masters.call(Method::GET, BACKUP_PATH, Vec::new()).await?)
        }
        ClusterCommand::Backup { file, work_dir: Some(work_dir), .. } => {
            backups::of_stopped_master(&file, &work_dir).await
        }
        ClusterCommand::Recover { work_dir, others_are_gone } => {
            backups::recover(
                &work_dir.unwrap_or_else(|| OwnMaster::read().work_dir),
                others_are_gone,
            )
            .await
        }
        ClusterCommand::Restore { file, key_file, work_dir, myid } => {
            let own = OwnMaster::read();
            backups::restore(
                &file,
                key_file.as_deref(),
                &work_dir.unwrap_or(own.work_dir),
                myid.unwrap_or(own.myid),
            )
            .await
        }
    }
}

pub async fn member(masters: &Client, command: MemberCommand) -> anyhow::Result<String> {
    match command {
        MemberCommand::List(format) => format.show(list(masters).await?.as_slice(), table),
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
        MemberCommand::Move { id, address } => {
            let body = serde_json::to_vec(&Move { address })?;
            masters.call(Method::POST, &format!("{PATH}/{id}/move"), body).await?;
            Ok(format!(
                "moved master {id}; correct its address in the configuration of all machines\n"
            ))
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
                let state = match (it.disk_full, it.lacks_session) {
                    (true, _) => "disk-full",
                    (false, true) => "no-session",
                    (false, false) => "up",
                };
                (state, it.lag.to_string(), &*it.version)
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

#[cfg(test)]
mod tests {
    use wire::members::Status;

    use super::*;

    #[test]
    fn a_master_without_a_session_is_not_up() {
        let member = |lacks_session| Member {
            id: 1,
            address: "m1:2888".to_owned(),
            role: Role::Follower,
            leads_mesos: false,
            leads_marathon: false,
            status: Some(Status {
                lag: 0,
                version: String::new(),
                disk_full: false,
                lacks_session,
            }),
        };
        let table = table(&[member(false), member(true)]);
        let states: Vec<_> =
            table.lines().filter_map(|row| row.split_whitespace().nth(3)).collect();
        assert_eq!(states, ["STATE", "up", "no-session"]);
        assert!(!member(true).is_in_service());
    }
}
