//! Runs the commands for daily work, and turns their outcome into an exit status.

use std::process::ExitCode;

use anyhow::Result;

use crate::apps::{self, Api, Interrupted};
use crate::flags::{ContextCommand, DailyCommand};
use crate::output::{CutOff, PipeClosed, RED, inert_lines, note, paint};
use crate::{context, login};

/// What shells report for a program that Ctrl-C has ended.
const INTERRUPTED: u8 = 130;
/// The same for SIGPIPE.
const CUT_OFF: u8 = 141;

/// Runs the command and returns its exit status.
pub fn main(command: DailyCommand) -> ExitCode {
    let failure = if matches!(command, DailyCommand::Status { check: true, .. }) { 2 } else { 1 };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let outcome = runtime.map_err(anyhow::Error::from).and_then(|runtime| {
        let outcome = runtime.block_on(Box::pin(run(command)));
        // A pending read from standard input may never return.
        runtime.shutdown_background();
        outcome
    });
    outcome.unwrap_or_else(|error| {
        let text = inert_lines(&format!("{error:#}"));
        if error.is::<PipeClosed>() {
            ExitCode::SUCCESS
        } else if error.is::<CutOff>() {
            ExitCode::from(CUT_OFF)
        } else if error.is::<Interrupted>() {
            note(&text);
            ExitCode::from(INTERRUPTED)
        } else {
            note(&format!("{} {text}", paint(RED.bold(), "error:")));
            ExitCode::from(failure)
        }
    })
}

async fn run(command: DailyCommand) -> Result<ExitCode> {
    match command {
        DailyCommand::Login(flags) => login::run(flags).await,
        DailyCommand::Context { command, format } => {
            context::run(command.unwrap_or(ContextCommand::List(format))).await
        }
        DailyCommand::Deploy { flags, target } => Box::pin(apps::deploy::run(target, flags)).await,
        DailyCommand::Down { flags, target } => {
            Box::pin(apps::project::down::run(&Api::connect(target).await?, &flags)).await
        }
        DailyCommand::Source { flags, target } => {
            Box::pin(apps::project::source::run(&Api::connect(target).await?, &flags)).await
        }
        DailyCommand::Ls { format, target } => {
            apps::reads::projects(&Api::connect(target).await?, format).await
        }
        DailyCommand::App { command, target } => {
            Box::pin(apps::run(&Api::connect(target).await?, command)).await
        }
        DailyCommand::Job { command, target } => {
            Box::pin(apps::jobs::run(&Api::connect(target).await?, command)).await
        }
        DailyCommand::Image { command, target } => {
            Box::pin(apps::content::commands::run(&Api::connect(target).await?, command)).await
        }
        DailyCommand::Domain { command, target } => {
            Box::pin(apps::domains::run(&Api::connect(target).await?, command)).await
        }
        DailyCommand::Network { command, target } => {
            apps::network::run(&Api::connect(target).await?, command).await
        }
        DailyCommand::Logs { flags, target } => {
            Box::pin(apps::logs::run(&Api::connect(target).await?, &flags)).await
        }
        DailyCommand::Exec { flags, target } => {
            return Box::pin(apps::exec::run(&Api::connect(target).await?, &flags)).await;
        }
        DailyCommand::Run { flags, target } => {
            return Box::pin(apps::one_off::run(target, &flags)).await;
        }
        DailyCommand::PortForward { flags, target } => {
            Box::pin(apps::port_forward::run(&Api::connect(target).await?, &flags)).await
        }
        DailyCommand::Cp { flags, target } => {
            Box::pin(apps::cp::run(&Api::connect(target).await?, &flags)).await
        }
        DailyCommand::Top { id, format, target } => {
            apps::reads::top(&Api::connect(target).await?, &id, format).await
        }
        DailyCommand::Status { check, format, target } => {
            let status = apps::reads::cluster(&Api::connect(target).await?, format).await?;
            return Ok(ExitCode::from(if check { status } else { 0 }));
        }
        DailyCommand::Alert { command, target } => {
            Box::pin(apps::alerts::run(&Api::connect(target).await?, command)).await
        }
        DailyCommand::Ids { words } => apps::completion::run(words).await,
    }?;
    Ok(ExitCode::SUCCESS)
}
