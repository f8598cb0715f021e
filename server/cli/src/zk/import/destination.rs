//! Compares and writes individual nodes at the destination of an import.
//!
//! If a node's ACL could prevent the importer from creating children or raising counters, two temporary entries are
//! added to the ACL. One grants the importer access. The other is a marker, which tells a later run that both entries
//! still have to be removed.

use anyhow::{Result, bail, ensure};
use zookeeper_client::{Acl, Acls, AuthId, Client, CreateMode, Error, Permission};

use super::source::Node;
use crate::zk::acl;
use crate::zk::failure::failure;

/// The server that receives the nodes.
pub(in crate::zk) struct Destination {
    pub(super) client: Client,
    importer: AuthId,
}

/// The state of a node at the destination, compared with the source.
#[derive(Clone, Copy)]
pub(super) enum State {
    Missing,
    Equal,
    /// The data matches, but the node still has the temporary ACL from an earlier import.
    Unfinished,
    /// The node differs in its data, its ACL or both. The versions are those that the destination node had at the time
    /// of the comparison.
    Different {
        data: bool,
        acl: bool,
        version: i32,
        acl_version: i32,
    },
    /// The importer lacks permission to read the node's data or ACL.
    Hidden,
}

impl Destination {
    pub(in crate::zk) fn new(client: Client, has_credentials: bool) -> Self {
        Self { client, importer: if has_credentials { AuthId::authed() } else { AuthId::anyone() } }
    }

    pub(super) async fn compare(&self, node: &Node) -> Result<State> {
        let path = &node.path;
        let found = tokio::try_join!(self.client.get_data(path), self.client.get_acl(path));
        let ((data, stat), (entries, _)) = match found {
            Ok(found) => found,
            Err(Error::NoNode) => return Ok(State::Missing),
            Err(Error::NoAuth) => return Ok(State::Hidden),
            Err(error) => return Err(failure("read", path, &error)),
        };
        ensure!(
            stat.ephemeral_owner == 0,
            "{path} exists as an ephemeral node; stop the client that holds it"
        );
        Ok(match (data != node.data, entries != node.acl) {
            (false, false) => State::Equal,
            (false, true) if acl::is_masked(&entries) => State::Hidden,
            (false, true) if entries.contains(&mark()) => State::Unfinished,
            (data, acl) => {
                State::Different { data, acl, version: stat.version, acl_version: stat.aversion }
            }
        })
    }

    /// Writes the node's data, and gives the node an ACL that lets the importer create children.
    pub(super) async fn write(&self, node: &Node, state: State) -> Result<()> {
        let path = &node.path;
        match state {
            State::Missing => self.create(node).await?,
            State::Different { data, acl, version, acl_version } => {
                let failed = |error| failure("overwrite", path, &error);
                if acl {
                    let entries = self.provisional_acl(node);
                    self.client.set_acl(path, &entries, Some(acl_version)).await.map_err(failed)?;
                }
                if data {
                    self.client.set_data(path, &node.data, Some(version)).await.map_err(failed)?;
                }
            }
            State::Equal | State::Unfinished | State::Hidden => {}
        }
        Ok(())
    }

    /// Replaces the temporary ACL with the final one.
    pub(super) async fn finish(&self, node: &Node, state: State) -> Result<()> {
        let is_provisional = match state {
            State::Missing => may_lock_out(node),
            State::Different { acl, .. } => acl,
            State::Unfinished => true,
            State::Equal | State::Hidden => false,
        };
        if is_provisional {
            let set = self.client.set_acl(&node.path, &node.acl, None).await;
            set.map_err(|error| failure("set the ACL of", &node.path, &error))?;
        }
        Ok(())
    }

    async fn create(&self, node: &Node) -> Result<()> {
        let path = &node.path;
        let entries = if may_lock_out(node) { &self.provisional_acl(node) } else { &node.acl };
        let options = CreateMode::Persistent.with_acls(Acls::new(entries));
        match self.client.create(path, &node.data, &options).await {
            Ok(_) => Ok(()),
            Err(Error::InvalidAcl) => bail!(
                "the destination refuses the ACL of {path}; change the ACL at the source to use only the schemes `world`, `ip` and `digest`"
            ),
            Err(Error::NoNode) => bail!("another client has deleted the parent of {path}"),
            Err(error) => Err(failure("create", path, &error)),
        }
    }

    fn provisional_acl(&self, node: &Node) -> Vec<Acl> {
        let added = [Acl::new(Permission::ALL, self.importer.clone()), mark()];
        node.acl.iter().cloned().chain(added).collect()
    }
}

/// The ACL entry that marks an unfinished import. It grants no access, because no password has this hash.
fn mark() -> Acl {
    Acl::new(Permission::READ, AuthId::new("digest", "ekiden-import:unfinished"))
}

fn may_lock_out(node: &Node) -> bool {
    let denies = |needed| {
        let needed = needed | Permission::READ;
        !node.acl.iter().any(|entry| entry.scheme() == "world" && entry.permission().has(needed))
    };
    (node.has_children && denies(Permission::CREATE | Permission::DELETE))
        || (node.version > 0 && denies(Permission::WRITE))
}
