//! The commands `ekiden agents`, `ekiden consumers`, `ekiden maintenance` and `ekiden roles`. Each command returns the text to print.

mod agents;
pub(crate) mod consumers;
mod maintenance;
mod roles;

use anyhow::Result;

use crate::flags::SwitchCommand;
use crate::table;

pub(crate) async fn run(command: SwitchCommand) -> Result<String> {
    match command {
        SwitchCommand::Agents { command, target } => {
            Box::pin(agents::run(&target.client()?, command)).await
        }
        SwitchCommand::Consumers { command, target } => {
            Box::pin(consumers::run(&target.client()?, command)).await
        }
        SwitchCommand::Maintenance { command, target } => {
            Box::pin(maintenance::run(&target.client()?, command)).await
        }
        SwitchCommand::Roles { command, target } => {
            Box::pin(roles::run(&target.client()?, command)).await
        }
    }
}
