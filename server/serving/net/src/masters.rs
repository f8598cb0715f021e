//! Learns of masters that a node's configuration does not name, and remembers them through a restart.
//!
//! Invariant: the configured addresses are always kept. They may be the only ones that this machine can reach.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use host::durable;
use http::Method;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::{debug, info, warn};
use wire::members::{LEADER_WAIT, LIST_PATH, MasterList};

use crate::client;
use crate::detector::CONNECT_TIMEOUT;
use crate::tls::{self, Role};

/// The name of the file in which a node remembers the masters.
pub const FILE: &str = "masters.json";
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(15);

/// `HOST:PORT` of the masters. The list is never empty.
#[derive(Debug, Clone)]
pub struct Known(watch::Receiver<Vec<String>>);

impl Known {
    /// A list that never changes.
    pub fn fixed(addresses: Vec<String>) -> Self {
        Self(watch::channel(addresses).1)
    }

    pub fn addresses(&self) -> Vec<String> {
        self.0.borrow().clone()
    }

    pub(crate) async fn changed(&mut self) {
        if self.0.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Memory {
    /// The configuration under which the list was learnt, if any. Another may mean another cluster.
    configured: Vec<String>,
    list: MasterList,
}

impl Memory {
    fn read(path: &Path) -> Option<Self> {
        serde_json::from_slice(&std::fs::read(path).ok()?).ok()
    }

    async fn write(self, path: PathBuf) -> io::Result<()> {
        let json = serde_json::to_vec(&self)?;
        spawn_blocking(move || durable::replace(&path, &json, durable::PRIVATE)).await?.map(drop)
    }
}

/// The list in a file, whatever the configuration.
pub fn remembered(path: &Path) -> Option<MasterList> {
    Memory::read(path).map(|memory| memory.list)
}

/// Stores a list that holds for any configuration.
pub async fn remember(path: PathBuf, list: MasterList) -> io::Result<()> {
    Memory { configured: Vec::new(), list }.write(path).await
}

/// Follows the cluster's list of masters.
#[derive(Debug)]
pub struct Lookout {
    pub configured: Vec<String>,
    /// Picks the port that this node talks to.
    pub port: fn(&MasterList) -> u16,
    pub file: Option<PathBuf>,
}

impl Lookout {
    /// The list, and the endless work that keeps it current.
    pub fn start(self) -> (Known, impl Future<Output = ()> + Send) {
        let (publish, known) = watch::channel(self.configured.clone());
        (Known(known), Box::pin(self.run(publish)))
    }

    async fn run(self, publish: watch::Sender<Vec<String>>) {
        let mut list = self.recall().unwrap_or_default();
        loop {
            let addresses = self.merged(&list).await;
            if *publish.borrow() != addresses {
                info!("the masters are looked for at {}", addresses.join(", "));
                publish.send_replace(addresses.clone());
            }
            list = next_list(&addresses, &list.tag).await;
            // A single master may not know the address under which it is reached.
            if let ([only], [asked]) =
                (&mut Vec::from_iter(list.peers.values_mut())[..], &addresses[..])
            {
                let host_end = |address: &str| address.rfind(':').unwrap_or(0);
                only.replace_range(..host_end(only), &asked[..host_end(asked)]);
            }
            let memory = Memory { configured: self.configured.clone(), list: list.clone() };
            if let Some(path) = &self.file
                && let Err(error) = memory.write(path.clone()).await
            {
                warn!("cannot remember the masters in {}: {error}", path.display());
            }
        }
    }

    fn recall(&self) -> Option<MasterList> {
        let Memory { configured, list } = Memory::read(self.file.as_deref()?)?;
        (configured.is_empty() || configured == self.configured).then_some(list)
    }

    /// The configured addresses, and those of `list` that lead to other masters.
    async fn merged(&self, list: &MasterList) -> Vec<String> {
        let mut others = list.on_port((self.port)(list));
        others.retain(|other| !self.configured.contains(other));
        let mut all = self.configured.clone();
        if others.is_empty() {
            return all;
        }
        let found = join_all(self.configured.iter().map(|it| resolve(it))).await;
        let known: BTreeSet<_> = found.into_iter().flatten().collect();
        for other in others {
            if resolve(&other).await.is_disjoint(&known) {
                all.push(other);
            }
        }
        all
    }
}

async fn resolve(address: &str) -> BTreeSet<SocketAddr> {
    tokio::net::lookup_host(address).await.into_iter().flatten().collect()
}

/// Waits for a list with another tag. Each node begins with a random master, to spread the waiting connections.
async fn next_list(masters: &[String], tag: &str) -> MasterList {
    let (mut turn, mut pause) = (rand::random_range(0..masters.len()), FIRST_PAUSE);
    loop {
        sleep(pause).await;
        let master = &masters[turn % masters.len()];
        match poll(master, tag).await {
            Ok(list) if list.tag != tag => return list,
            Ok(_) => pause = FIRST_PAUSE,
            Err(error) => {
                debug!("cannot get the list of masters from {master}: {error}");
                (turn, pause) = (turn + 1, MAX_PAUSE.min(pause * 2));
            }
        }
    }
}

async fn poll(master: &str, tag: &str) -> io::Result<MasterList> {
    // A balancer's Marathon may run alone, with an agent's certificate. Whoever uses the list checks each server's role.
    let connecting = tls::connect_with(tls::cluster(), master, Role::Agent);
    let stream = timeout(CONNECT_TIMEOUT, connecting).await??;
    let path = format!("{LIST_PATH}?known={tag}");
    let call = client::call(stream, Method::GET, &path, Bytes::new());
    Ok(serde_json::from_slice(&timeout(LEADER_WAIT + CONNECT_TIMEOUT, call).await??.1)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list() -> MasterList {
        let peers = [1, 2].map(|number| (number, format!("127.0.0.{number}:2888"))).into();
        MasterList { tag: "a".to_owned(), peers, port: 5050, http_port: 8080 }
    }

    fn lookout(configured: &str, file: Option<PathBuf>) -> Lookout {
        Lookout { configured: vec![configured.to_owned()], port: |list| list.port, file }
    }

    #[tokio::test]
    async fn a_master_that_is_configured_by_name_is_not_added_by_address() {
        let merged = lookout("localhost:5050", None).merged(&list()).await;
        assert_eq!(merged, ["localhost:5050", "127.0.0.2:5050"]);
    }

    #[tokio::test]
    async fn a_node_that_is_pointed_elsewhere_forgets_the_masters() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(FILE);
        let memory = Memory { configured: vec!["a:5050".to_owned()], list: list() };
        memory.write(file.clone()).await.unwrap();
        assert_eq!(lookout("a:5050", Some(file.clone())).recall(), Some(list()));
        assert_eq!(lookout("b:5050", Some(file)).recall(), None);
    }
}
