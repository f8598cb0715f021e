//! The servers that a driver tries: those that it was given, or the masters that are announced in ZooKeeper.
//!
//! Source: apache/mesos: src/master/detector/zookeeper.cpp.

use std::time::Duration;

use notation::address::{MasterAddress, ZkUrl, authority};
use proto::mesos::v1::MasterInfo;
use tokio::sync::watch;
use zookeeper_client::{Client, Error};

use crate::log;

const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between a failed session and the next.
const RETRY: Duration = Duration::from_secs(1);

pub(crate) struct Servers {
    zookeeper: Option<ZkUrl>,
    /// `HOST:PORT` of each. Once it has any, it never becomes empty again: a master may lead without ZooKeeper.
    known: watch::Sender<Vec<String>>,
}

impl Servers {
    pub(crate) fn new(address: &MasterAddress) -> Self {
        let zookeeper = address.url().cloned();
        let known = if zookeeper.is_some() { Vec::new() } else { address.addresses() };
        Self { zookeeper, known: watch::Sender::new(known) }
    }

    pub(crate) fn are_announced(&self) -> bool {
        self.zookeeper.is_some()
    }

    /// Waits until there are any. The most likely leader comes first.
    pub(crate) async fn current(&self) -> Vec<String> {
        self.once(|known| !known.is_empty()).await
    }

    /// Waits until ZooKeeper announces masters, but not this one.
    pub(crate) async fn withdrawn(&self, server: &str) {
        self.once(|known| known.iter().all(|it| it != server)).await;
    }

    /// Keeps the list up to date; never returns.
    pub(crate) async fn follow(&self) {
        let Some(url) = &self.zookeeper else { return std::future::pending().await };
        log::info(format_args!("looking for masters in {url}"));
        let mut logged = None;
        loop {
            let Err(error) = Box::pin(self.watch(url)).await;
            let reason = match error {
                Error::NoAuth => "access is denied; check the credentials in the URL".to_owned(),
                Error::Timeout => "no ZooKeeper server is responding".to_owned(),
                other => other.to_string(),
            };
            if logged.replace(reason.clone()).as_ref() != Some(&reason) {
                log::warn(format_args!("cannot look for masters in {url}, retrying: {reason}"));
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    async fn once(&self, is_met: impl Fn(&[String]) -> bool) -> Vec<String> {
        let mut known = self.known.subscribe();
        known.wait_for(|known| is_met(known)).await.map(|it| it.clone()).unwrap_or_default()
    }

    /// Follows the announcements for the length of one session.
    async fn watch(&self, url: &ZkUrl) -> Result<!, Error> {
        let (client, folder) = (connect(url).await?, url.path());
        loop {
            let (names, watcher) = match client.list_and_watch_children(folder).await {
                Err(Error::NoNode) => match client.check_and_watch_stat(folder).await? {
                    (None, created) => (Vec::new(), created),
                    (Some(_), _) => continue,
                },
                listed => listed?,
            };
            let mut masters = Vec::new();
            for name in candidates(names) {
                match client.get_data(&format!("{}/{name}", folder.trim_end_matches('/'))).await {
                    Err(Error::NoNode) => {}
                    read => masters.extend(address(&read?.0)),
                }
            }
            if masters.is_empty() {
                let hint = if folder == "/mesos" { "" } else { "; the usual path is /mesos" };
                log::warn(format_args!("waiting for a master to announce itself in {url}{hint}"));
            } else {
                self.known.send_replace(masters);
            }
            watcher.changed().await;
        }
    }
}

async fn connect(url: &ZkUrl) -> Result<Client, Error> {
    // Many clusters still run ZooKeeper 3.4, and later servers speak its protocol too.
    let mut connector =
        Client::connector().with_session_timeout(SESSION_TIMEOUT).with_server_version(3, 4, 0);
    if let Some(credentials) = url.credentials() {
        connector = connector.with_auth("digest", credentials.as_bytes());
    }
    let servers: Vec<_> = url.servers().iter().map(ToString::to_string).collect();
    connector.connect(&servers.join(",")).await
}

/// The nodes of masters, oldest first. Their numbers have leading zeros, so they sort as text.
fn candidates(mut names: Vec<String>) -> Vec<String> {
    names.retain(|name| name.starts_with("json.info_"));
    names.sort_unstable();
    names
}

/// `HOST:PORT` of the master that a node describes.
fn address(node: &[u8]) -> Option<String> {
    let info: MasterInfo = serde_json::from_slice(node).ok()?;
    match info.address {
        Some(address) => Some(authority(&address.ip.or(address.hostname)?, address.port)),
        None => Some(authority(&info.hostname?, info.port)),
    }
}
