//! HAProxy's master process, which may serve on while one balancer takes over from another.
//!
//! It leads a process group of its own, in which a shell watches the lock on the work directory. If no balancer has held
//! that for [`PATIENCE`], the shell stops HAProxy, so that nothing serves old routes for long.

use std::os::fd::OwnedFd;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result};
use rustix::process::{Pid, PidfdFlags, Signal, kill_process, kill_process_group, pidfd_open};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::process::{Child, Command};

/// As long as Marathon waits for a silent balancer before it kills tasks without it.
pub(crate) const PATIENCE: Duration = Duration::from_secs(15);

/// Takes the seconds of patience, and then HAProxy's command line. `$$` becomes HAProxy's id, which no other process can get
/// while the group exists. The watchers are nobody's children, since HAProxy would take them for its workers.
const LAUNCH: &str = r#"patience=$1 follows=$2; shift 2; exec 3<&0 </dev/null
watch() {
    until [ "${free:-0}" -ge "$patience" ]; do
        if flock -n . true; then free=$((free + 1)); sleep 1; else free=0; flock . true || break; fi
    done
    kill -USR1 $$; sleep 5; kill -KILL 0
}
(watch >/dev/null 2>&1 3<&- &)
[ "$follows" = false ] || ({ cat <&3; flock . true; kill -KILL 0; } >/dev/null 2>&1 &)
exec "$@" 3<&-"#;

/// Dropping it kills HAProxy.
pub(super) struct Process {
    /// `None` once it has been left to the next balancer.
    pid: Option<Pid>,
    end: End,
}

enum End {
    OfChild(Box<Child>),
    OfOther(AsyncFd<OwnedFd>),
}

impl Drop for Process {
    fn drop(&mut self) {
        // Kill the whole process group, because old workers outlive a killed HAProxy master.
        if let Some(pid) = self.pid {
            let _ = kill_process_group(pid, Signal::KILL);
        }
    }
}

impl Process {
    /// With `follows_stdin`, HAProxy waits for no successor once the balancer's parent has gone.
    pub(super) fn start(program: &Path, folder: &Path, follows_stdin: bool) -> Result<Self> {
        let child = Command::new("sh")
            .args(["-c", LAUNCH, "haproxy-watcher"])
            .args([PATIENCE.as_secs().to_string(), follows_stdin.to_string()])
            .arg(program)
            .args(["-W", "-db", "-f", "haproxy.cfg", "-S", "unix@master.sock,mode,600"])
            .current_dir(folder)
            .env_remove("NOTIFY_SOCKET")
            .stdin(if follows_stdin { Stdio::inherit() } else { Stdio::null() })
            .process_group(0)
            .spawn()
            .context("cannot run sh, which starts HAProxy")?;
        let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
        let pid = Some(pid.context("HAProxy has no process id")?);
        Ok(Self { pid, end: End::OfChild(Box::new(child)) })
    }

    /// Takes over one that an earlier balancer has started.
    pub(super) fn adopt(pid: Pid) -> std::io::Result<Self> {
        #[expect(
            deprecated,
            reason = "its condition is met: an `OwnedFd` keeps its file descriptor while it is registered"
        )]
        let end =
            AsyncFd::with_interest(pidfd_open(pid, PidfdFlags::empty())?, Interest::READABLE)?;
        Ok(Self { pid: Some(pid), end: End::OfOther(end) })
    }

    /// Resolves with its exit status, as far as that is known.
    pub(super) async fn ended(&mut self) -> String {
        match &mut self.end {
            End::OfChild(child) => {
                child.wait().await.map_or_else(|it| it.to_string(), |it| it.to_string())
            }
            End::OfOther(end) => {
                let _ = end.readable().await;
                "a status that only its first balancer could have read".to_owned()
            }
        }
    }

    /// Has it close its ports, and end with its last request.
    pub(super) fn stop_softly(&self) {
        if let Some(pid) = self.pid {
            let _ = kill_process(pid, Signal::USR1);
        }
    }

    /// Lets it serve on.
    pub(super) fn leave(mut self) {
        self.pid = None;
    }
}
