//! Starts `chromedriver` so that its browser does not notice changes to the machine's network.
//!
//! Chromium aborts its requests, even those to loopback, whenever an address comes or goes, and every container on a
//! bridge brings one. It has no switch for that. But without a routing socket, it takes the network to be steady.

use std::process::Stdio;
use std::{env, panic, thread};

use anyhow::{Context as _, Result};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::runtime::Handle;

/// Returns the process and its port.
pub(super) async fn start() -> Result<(Child, u16)> {
    let mut process = spawn().context("could not start `chromedriver`")?;
    let output = process.stdout.take().context("chromedriver has no output")?;
    let mut lines = BufReader::new(output).lines();
    let port = loop {
        let line =
            lines.next_line().await?.context("chromedriver exited before it printed its port")?;
        // "ChromeDriver was started successfully on port 41067."
        if let Some((_, rest)) = line.split_once("successfully on port ") {
            break rest.trim_end_matches('.').parse().with_context(|| line.clone())?;
        }
    };
    // Keep reading: chromedriver would block on a full pipe.
    tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
    Ok((process, port))
}

fn spawn() -> Result<Child> {
    let mut command = Command::new("chromedriver");
    command.args(["--port=0", "--allowed-ips=127.0.0.1"]).kill_on_drop(true);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let runtime = Handle::current();
    // A thread keeps its filter for good, and passes it on to everything that it starts.
    let parent = thread::spawn(move || {
        let _entered = runtime.enter();
        seccompiler::apply_filter(&without_routing_sockets()?)?;
        Ok(command.spawn()?)
    });
    parent.join().unwrap_or_else(|cause| panic::resume_unwind(cause))
}

fn without_routing_sockets() -> Result<BpfProgram> {
    let argument = |index, value: i32| {
        let value = value.cast_unsigned().into();
        SeccompCondition::new(index, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, value)
    };
    let routing = vec![argument(0, libc::AF_NETLINK)?, argument(2, libc::NETLINK_ROUTE)?];
    let filter = SeccompFilter::new(
        [(libc::SYS_socket, vec![SeccompRule::new(routing)?])].into(),
        SeccompAction::Allow,
        SeccompAction::Errno(libc::EAFNOSUPPORT.cast_unsigned()),
        env::consts::ARCH.try_into()?,
    )?;
    Ok(filter.try_into()?)
}
