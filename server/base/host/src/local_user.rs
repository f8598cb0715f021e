//! Tells who on this machine has opened a connection to one of our ports.

use std::net::SocketAddr;
use std::path::Path;
use std::{env, fs};

use crate::connections::{Connections, Ends, SocketOwner};

/// Its members can become root through the engine anyway.
const DOCKER_GROUP: &str = "docker";
/// The groups of the accounts that the packaged units run as.
const UNIT_GROUPS: [&str; 2] = ["ekiden-dns", "ekiden-lb"];
/// How the names of the processes begin that are the parents of commands and of containers.
const SUPERVISORS: [&str; 2] = ["ekiden-executor", "containerd-shim"];

/// The process at the other end of a connection within this machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LocalUser {
    /// It runs as root, as the user who has started this process, or as a member of the group `docker`.
    Owner,
    /// It is a task, or one of our own units.
    Service,
    Other,
}

impl LocalUser {
    /// The user behind a connection that this process has accepted; `None` if it comes from another machine.
    pub async fn of(Ends { local, peer }: Ends) -> Option<Self> {
        let canonical = |it: SocketAddr| SocketAddr::new(it.ip().to_canonical(), it.port());
        let (local, peer) = (canonical(local), canonical(peer));
        if !peer.ip().is_loopback() && peer.ip() != local.ip() {
            return None;
        }
        let theirs = Ends { local: peer, peer: local };
        Some(match Connections::open().ok().and_then(|it| it.owner_of(theirs)) {
            Some(owner) if has_started_us(owner.uid) => Self::Owner,
            Some(owner) => tokio::task::spawn_blocking(move || Self::look_up(owner))
                .await
                .unwrap_or(Self::Other),
            None => Self::Other,
        })
    }

    fn look_up(SocketOwner { uid, inode }: SocketOwner) -> Self {
        // `id` also knows the users of a directory service, which a statically linked program cannot ask.
        let output = std::process::Command::new("id").args(["-nG", &uid.to_string()]).output();
        let names = output.map(|it| it.stdout).unwrap_or_default();
        let groups = String::from_utf8_lossy(&names);
        if groups.split_whitespace().any(|it| it == DOCKER_GROUP) {
            Self::Owner
        } else if groups.split_whitespace().any(|it| UNIT_GROUPS.contains(&it))
            || holder_of(inode).is_some_and(is_supervised)
        {
            Self::Service
        } else {
            Self::Other
        }
    }
}

fn has_started_us(uid: u32) -> bool {
    let own = rustix::process::geteuid();
    let is_behind_sudo = || env::var("SUDO_UID").is_ok_and(|it| it.parse() == Ok(uid));
    uid == 0 || uid == own.as_raw() || (own.is_root() && is_behind_sudo())
}

/// The process that has a socket open. Only root can look into those of other users.
fn holder_of(inode: u32) -> Option<u32> {
    let socket = format!("socket:[{inode}]");
    let has_it = |pid: &u32| {
        let mut files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
        files.any(|it| fs::read_link(it.path()).is_ok_and(|it| it == Path::new(&socket)))
    };
    let names = fs::read_dir("/proc").ok()?.flatten().map(|it| it.file_name());
    names.filter_map(|it| it.to_str()?.parse().ok()).find(has_it)
}

/// Anybody can give a process the name of a supervisor, so that counts only together with its user.
fn is_supervised(pid: u32) -> bool {
    let status = |pid: u32| fs::read_to_string(format!("/proc/{pid}/status")).ok();
    let parent = |child: &String| status(field(child, "PPid:")?.parse().ok()?);
    std::iter::successors(status(pid), parent).any(|process| {
        let uid = field(&process, "Uid:").and_then(|it| it.parse().ok());
        let name = field(&process, "Name:").unwrap_or_default();
        uid.is_some_and(has_started_us) && SUPERVISORS.iter().any(|it| name.starts_with(it))
    })
}

/// The first value in a line of `/proc/PID/status`.
fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    status.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test]
    async fn only_a_socket_that_the_kernel_knows_can_be_the_owners() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let local = listener.local_addr().unwrap();
        let _client = TcpStream::connect(local).await.unwrap();
        let (_accepted, peer) = listener.accept().await.unwrap();
        assert_eq!(LocalUser::of(Ends { local, peer }).await, Some(LocalUser::Owner));
        for (peer, wanted) in [("127.0.0.1:1", Some(LocalUser::Other)), ("192.0.2.1:1", None)] {
            assert_eq!(LocalUser::of(Ends { local, peer: peer.parse().unwrap() }).await, wanted);
        }
    }
}
