//! The commands `ekiden agents`, `ekiden consumers`, `ekiden maintenance` and `ekiden roles`. Each command returns the text to print.

mod agents;
pub(crate) mod consumers;
mod maintenance;
mod roles;

use anyhow::Result;

use crate::flags::SwitchCommand;
use crate::{Client, table};

pub(crate) async fn run(command: SwitchCommand) -> Result<String> {
    match command {
        SwitchCommand::Agents { command, target } => {
            Box::pin(agents::run(&Client::masters(&target.masters()?)?, command)).await
        }
        SwitchCommand::Consumers { command, target } => {
            Box::pin(consumers::run(&Client::masters(&target.masters()?)?, command)).await
        }
        SwitchCommand::Maintenance { command, target } => {
            Box::pin(maintenance::run(&Client::masters(&target.masters()?)?, command)).await
        }
        SwitchCommand::Roles { command, target } => {
            Box::pin(roles::run(&Client::masters(&target.masters()?)?, command)).await
        }
    }
}
