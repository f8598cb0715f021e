//! The commands `ekiden token` and `ekiden machine`.

use anyhow::{Result, bail};
use http::{Method, StatusCode};
use tokio::time::{Instant, sleep};
use wire::machines::{
    CreatedToken, Machine, Machines, NewToken, PATH, Pending, Service, TOKENS_PATH, Token, Tokens,
};

use crate::client::{FAILOVER, Failure, RETRY_PAUSE};
use crate::flags::{MachineCommand, TokenCommand};
use crate::output::{inert_lines, note};
use crate::{Client, table};

pub(crate) async fn token(client: &Client, command: TokenCommand) -> Result<String> {
    match command {
        TokenCommand::Create { scope, valid_for, format } => {
            let new = NewToken { scope, valid_for_seconds: Some(valid_for.as_secs()) };
            let created: CreatedToken =
                serde_json::from_slice(&client.send(Method::POST, TOKENS_PATH, &new).await?)?;
            format.show(&created, |it| format!("{}\n", inert_lines(&it.command.0)))
        }
        TokenCommand::List(format) => {
            let row = |it: Token| {
                [it.id, it.scope.to_string(), it.expires_at, it.created_by.unwrap_or_default()]
            };
            let Tokens { tokens } = client.read(Method::GET, TOKENS_PATH, Vec::new()).await?;
            format.show(&tokens, |all| {
                table(["ID", "FOR", "EXPIRES", "BY"], all.iter().cloned().map(row))
            })
        }
        TokenCommand::Revoke { id } => {
            client.call(Method::DELETE, &format!("{TOKENS_PATH}/{id}"), Vec::new()).await?;
            Ok(format!("revoked the token {id}\n"))
        }
    }
}

pub(crate) async fn machine(client: &Client, command: MachineCommand) -> Result<String> {
    let Machines { machines } = client.read(Method::GET, PATH, Vec::new()).await?;
    match command {
        MachineCommand::List(format) => {
            let row = |it: Machine| {
                let services: Vec<_> = it.services.iter().map(|it| it.name()).collect();
                [it.address.to_string(), it.name, services.join(","), it.joined_at]
            };
            format.show(&machines, |all| {
                table(["ADDRESS", "NAME", "SERVICES", "JOINED"], all.iter().cloned().map(row))
            })
        }
        MachineCommand::Remove { machine, force } => {
            let Machine { address, services, .. } = find(&machines, &machine)?;
            remove(client, &format!("{PATH}/{address}?force={force}")).await?;
            let mut text = format!(
                "removed {address}; if that machine still exists, run `ekiden leave` there\n"
            );
            if services.contains(&Service::Lb) || services.contains(&Service::Dns) {
                text += "`ekiden consumers forget` takes its balancer or name server off the list of those that are missed\n";
            }
            Ok(text)
        }
    }
}

/// Machines choose their own names, so an address is never looked for among those.
fn find<'a>(all: &'a [Machine], name: &str) -> Result<&'a Machine> {
    let is_meant = |it: &&Machine| {
        name.parse().map_or(it.name == name, |ip: std::net::IpAddr| it.address == ip)
    };
    match Vec::from_iter(all.iter().filter(is_meant))[..] {
        [only] => Ok(only),
        [] => bail!("no machine `{name}` has joined with a token; see `ekiden machine list`"),
        _ => bail!(
            "several machines are called `{name}`; give the address from `ekiden machine list`"
        ),
    }
}

/// Repeats the request until it is done. The master that answers may itself be the one that goes.
async fn remove(client: &Client, path: &str) -> Result<()> {
    let (mut answered, mut shown) = (Instant::now(), String::new());
    loop {
        match client.call(Method::DELETE, path, Vec::new()).await {
            Ok(body) if body.is_empty() => return Ok(()),
            Ok(body) => {
                let Pending { message } = serde_json::from_slice(&body)?;
                if message != shown {
                    note(&inert_lines(&message));
                }
                (answered, shown) = (Instant::now(), message);
            }
            Err(error) if Failure::has_status(&error, StatusCode::NOT_FOUND) => return Ok(()),
            Err(error) if Failure::is_passing(&error) && answered.elapsed() < 2 * FAILOVER => {
                sleep(RETRY_PAUSE).await
            }
            Err(error) => return Err(error),
        }
    }
}
