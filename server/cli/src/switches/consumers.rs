//! The `ekiden consumers` command.

use anyhow::{Context as _, Result};
use http::Method;
use wire::consumers::{Consumer, Consumers, Kind, PATH};

use crate::flags::ConsumersCommand;
use crate::{Client, table};

pub(super) async fn run(client: &Client, command: ConsumersCommand) -> Result<String> {
    let all = list(client).await?;
    match command {
        ConsumersCommand::List(format) => {
            let row = |it: Consumer| {
                let state = if it.problem.is_some() { "failing" } else { "ok" };
                [
                    it.kind.to_string(),
                    it.name,
                    state.to_owned(),
                    it.since,
                    it.problem.unwrap_or_default(),
                ]
            };
            format.show(&all, |all| {
                table(["KIND", "NAME", "STATE", "SINCE", "PROBLEM"], all.iter().cloned().map(row))
            })
        }
        ConsumersCommand::Forget { name } => {
            let found = all.iter().find(|it| it.name == name && it.kind != Kind::Webhook);
            let Consumer { kind, .. } = found.with_context(|| {
                format!("there is no balancer or name server `{name}`; see `ekiden consumers list`")
            })?;
            client.call(Method::DELETE, &format!("{PATH}/{kind}/{name}"), Vec::new()).await?;
            Ok(format!("forgot the {kind} {name}; if it still runs, it will be listed again\n"))
        }
    }
}

pub(crate) async fn list(client: &Client) -> Result<Vec<Consumer>> {
    Ok(client.get::<Consumers>(PATH).await?.consumers)
}
