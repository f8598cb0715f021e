//! Debian's nginx, serving one file as `/state` from the page cache.

use std::fs::{self, Permissions};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Child, Command};

use anyhow::{Context as _, Result};
use end2end::waiting::until;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::client;
use crate::fleet::TIMEOUT;

/// The server. It stops when this is dropped.
pub(super) struct Nginx {
    /// Address at which nginx serves the file in its default mode: it reads the file and then writes it to the socket.
    pub(super) copying: SocketAddrV4,
    /// Address at which nginx uses zero-copy `sendfile`.
    pub(super) sendfile: SocketAddrV4,
    process: Child,
    _folder: TempDir,
}

impl Nginx {
    pub(super) async fn start(ip: Ipv4Addr, body: &str) -> Result<Self> {
        let folder = TempDir::with_prefix("ekiden-nginx-")?;
        let file = folder.path().join("state");
        fs::write(&file, body)?;
        // The workers run as `nobody`.
        fs::set_permissions(folder.path(), Permissions::from_mode(0o755))?;
        fs::set_permissions(file, Permissions::from_mode(0o644))?;
        let (copying, sendfile) = (SocketAddrV4::new(ip, 8081), SocketAddrV4::new(ip, 8082));
        let modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let folders = modules.map(|module| format!("{module}_temp_path {module};")).join(" ");
        let config = format!(
            "daemon off; worker_processes auto; pid nginx.pid; error_log stderr; events {{}}
            http {{
                access_log off; root .; keepalive_requests 1000000; output_buffers 2 256k; {folders}
                server {{ listen {copying} reuseport; }}
                server {{ listen {sendfile} reuseport; sendfile on; }}
            }}"
        );
        fs::write(folder.path().join("nginx.conf"), config)?;
        let process = Command::new("/usr/sbin/nginx")
            .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
            .arg(folder.path())
            .spawn()
            .context("cannot start nginx; install Debian's package `nginx`")?;
        let nginx = Self { copying, sendfile, process, _folder: folder };
        let serves = async || client::request(&sendfile.to_string(), "HEAD", "/state", "").await;
        until("nginx serves the file", TIMEOUT, serves).await?;
        Ok(nginx)
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        // Use SIGTERM, because SIGKILL would leave nginx's worker processes running.
        let _ = kill_process(Pid::from_child(&self.process), Signal::TERM);
        let _ = self.process.wait();
    }
}
