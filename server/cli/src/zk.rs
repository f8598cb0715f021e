//! `ekiden zk`: a ZooKeeper client for the command line.
//!
//! It uses only the client protocol, so it works with Apache ZooKeeper too. Results go to standard output, and
//! everything else to standard error. Sessions are closed even if the command fails or is interrupted by a signal.

mod acl;
mod failure;
mod import;
mod reads;
mod sessions;
mod stdio;
mod watch;
mod writes;

use std::process::ExitCode;

use anyhow::{Context as _, Result, bail};

use self::sessions::Sessions;
use crate::flags::{ZkCommand, ZkFlags};

/// How many nodes a command works on at once.
const IN_FLIGHT: usize = 128;

/// Runs the command and returns its exit status.
pub fn main(flags: ZkFlags) -> ExitCode {
    match run(&flags) {
        Err(error) if !error.is::<stdio::PipeClosed>() => {
            stdio::note(&format!("error: {error:#}"));
            ExitCode::FAILURE
        }
        Ok(()) | Err(_) => ExitCode::SUCCESS,
    }
}

fn run(flags: &ZkFlags) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.context("could not start the runtime")?;
    let mut sessions = Sessions::new(flags.timeout.0);
    let outcome = runtime.block_on(async {
        tokio::select! {
            outcome = Box::pin(perform(flags, &mut sessions)) => outcome,
            Ok(signal) = host::shutdown::requested(false) => match flags.command {
                ZkCommand::Watch { .. } => Ok(()),
                _ => bail!("interrupted by {signal}"),
            },
        }
    });
    runtime.block_on(sessions.closed());
    // Do not wait for a pending read from standard input, because it may never return.
    runtime.shutdown_background();
    outcome
}

async fn perform(flags: &ZkFlags, sessions: &mut Sessions) -> Result<()> {
    let mut ensemble = flags.ensemble()?;
    let mut open = async || sessions.open(&ensemble).await;
    match &flags.command {
        ZkCommand::Ls { path, recursive, format } => {
            reads::list(&open().await?, path, *recursive, *format).await
        }
        ZkCommand::Get { path, format } => reads::get(&open().await?, path, *format).await,
        ZkCommand::Stat { path, format } => reads::stat(&open().await?, path, *format).await,
        ZkCommand::Set { path, data, if_version } => {
            let data = stdio::data(data).await?;
            writes::set(&open().await?, path, &data, *if_version).await
        }
        ZkCommand::Create(node) => {
            let acl = acl::parse(&node.acl)?;
            let data = stdio::data(node.data.as_deref().unwrap_or_default()).await?;
            writes::create(&open().await?, node, &data, &acl).await
        }
        ZkCommand::Delete { path, recursive: true, .. } => {
            writes::delete_tree(&open().await?, path).await
        }
        ZkCommand::Delete { path, if_version, .. } => {
            writes::delete(&open().await?, path, *if_version).await
        }
        ZkCommand::Watch { path, recursive, format } => {
            watch::run(open, path, *recursive, *format).await
        }
        ZkCommand::Import { source, overwrite } => {
            let (source, path) = flags.source(source)?;
            let from = sessions.open(&source).await.context("the source")?;
            // Use the source's credentials at the destination too. Imported nodes keep their ACLs, so a repeated import
            // needs those credentials to read them.
            ensemble.digests.extend(source.digests);
            let client = sessions.open(&ensemble).await.context("the destination")?;
            let to = import::Destination::new(client, !ensemble.digests.is_empty());
            import::run(from, &to, &path, *overwrite).await
        }
    }
}
