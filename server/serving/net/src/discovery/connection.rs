//! One ZooKeeper session, with access to the election nodes of Mesos and Marathon.
//!
//! Source: apache/mesos: src/zookeeper/group.cpp; apache/curator: `LeaderLatch`.

use std::time::Duration;

use host::address::ZkUrl;
use tokio_util::sync::{CancellationToken, DropGuard};
use zookeeper_client::{Acl, Acls, Client, CreateMode, CreateOptions, Error, Permission};

use super::ZooKeeper;

/// ZooKeeper session timeout; matches the default of both Mesos and Marathon.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a stopping process waits for a session to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The ACL that Mesos sets on its nodes if the URL has credentials.
static EVERYONE_READ_CREATOR_ALL: [Acl; 2] = [
    Acl::new_const(Permission::READ, "world", "anyone"),
    Acl::new_const(Permission::ALL, "auth", ""),
];

/// The kind of daemon that an election znode represents.
#[derive(Debug, Clone, Copy)]
pub enum Role {
    Master,
    Marathon,
}

impl Role {
    /// The part of a node's name before the sequence number.
    fn label(self) -> &'static str {
        match self {
            Self::Master => "json.info_",
            Self::Marathon => "latch-",
        }
    }
}

/// A session, which is closed when this value is dropped.
pub(super) struct Connection {
    pub(super) client: Client,
    pub(super) url: ZkUrl,
    _in_use: DropGuard,
}

impl Connection {
    pub(super) async fn open(ZooKeeper { url, tracker }: &ZooKeeper) -> Result<Self, Error> {
        // Use the ZooKeeper 3.4 protocol: many Mesos clusters still run 3.4, and later servers accept it too.
        let mut connector =
            Client::connector().with_session_timeout(SESSION_TIMEOUT).with_server_version(3, 4, 0);
        if let Some(credentials) = url.credentials() {
            connector = connector.with_auth("digest", credentials.as_bytes());
        }
        let servers: Vec<_> = url.servers().iter().map(ToString::to_string).collect();
        let client = Box::pin(connector.connect(&servers.join(","))).await?;
        let (mut state, dropped) = (client.state_watcher(), CancellationToken::new());
        let _in_use = dropped.clone().drop_guard();
        // The ZooKeeper client closes its session in the background. Keep the process alive until that has finished;
        // otherwise the session's ephemeral znodes would be left behind.
        tracker.spawn(async move {
            dropped.cancelled().await;
            if !state.state().is_terminated() {
                let _ = tokio::time::timeout(CLOSE_TIMEOUT, state.changed()).await;
            }
        });
        Ok(Self { client, url: url.clone(), _in_use })
    }

    pub(super) fn options(&self, mode: CreateMode) -> CreateOptions<'static> {
        mode.with_acls(match self.url.credentials() {
            Some(_) => Acls::new(&EVERYONE_READ_CREATOR_ALL),
            None => Acls::anyone_all(),
        })
    }

    /// The parent of a role's election nodes.
    pub(super) fn folder(&self, role: Role) -> String {
        match role {
            Role::Master => self.url.path().to_owned(),
            Role::Marathon => child(self.url.path(), "leader-curator"),
        }
    }

    /// Like [`Self::folder`], but creates the parent znode if it is missing.
    pub(super) async fn make_folder(&self, role: Role) -> Result<String, Error> {
        let folder = self.folder(role);
        // Check whether the znode exists before creating it. If the parent's ACL forbids creating children, a create
        // request fails with a permission error even if the znode already exists.
        if self.client.check_stat(&folder).await?.is_none() {
            self.client.mkdir(&folder, &self.options(CreateMode::Persistent)).await?;
        }
        Ok(folder)
    }

    /// Creates an election node and returns its path.
    pub(super) async fn enter(&self, role: Role, content: &[u8]) -> Result<String, Error> {
        let name = match role {
            Role::Master => role.label().to_owned(),
            Role::Marathon => format!("_c_{}-{}", uuid::Uuid::new_v4(), role.label()),
        };
        let prefix = child(&self.make_folder(role).await?, &name);
        let options = self.options(CreateMode::EphemeralSequential);
        let (_, number) = self.client.create(&prefix, content, &options).await?;
        Ok(format!("{prefix}{number}"))
    }

    /// The paths of a role's election znodes, starting with the leader's znode.
    pub(super) async fn candidates(&self, role: Role) -> Result<Vec<String>, Error> {
        let folder = self.folder(role);
        let names = found(self.client.list_children(&folder).await)?.unwrap_or_default();
        Ok(in_order(role, &folder, &names))
    }

    /// The data of a node, if it exists.
    pub(super) async fn read(&self, path: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(found(self.client.get_data(path).await)?.map(|(data, _)| data))
    }

    /// Waits until the znode at `path` no longer exists. Fails if the session ends first.
    pub(super) async fn deleted(&self, path: &str) -> Result<(), Error> {
        while let Some((.., watcher)) = found(self.client.get_and_watch_data(path).await)? {
            watcher.changed().await;
        }
        Ok(())
    }
}

/// Turns the error for a missing node into `None`.
pub(super) fn found<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(Error::NoNode) => Ok(None),
        result => result.map(Some),
    }
}

pub(super) fn child(folder: &str, name: &str) -> String {
    format!("{}/{name}", folder.trim_end_matches('/'))
}

/// The paths of the election nodes among the children of `folder`, sorted by sequence number.
pub(super) fn in_order(role: Role, folder: &str, names: &[String]) -> Vec<String> {
    let number = |name: &str| name.rsplit_once(role.label())?.1.parse::<i64>().ok();
    let mut names: Vec<_> = names.iter().filter_map(|name| Some((number(name)?, name))).collect();
    names.sort_unstable();
    names.into_iter().map(|(_, name)| child(folder, name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn election_nodes_are_ordered_by_sequence_number_only() {
        let names =
            ["_c_a-latch-02", "log_replicas", "json.info_07", "_c_b-latch-01"].map(str::to_owned);
        assert_eq!(
            in_order(Role::Marathon, "/m", &names),
            ["/m/_c_b-latch-01", "/m/_c_a-latch-02"]
        );
        assert_eq!(in_order(Role::Master, "/", &names), ["/json.info_07"]);
    }
}
