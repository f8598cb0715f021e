//! Discovery for masters that are not listed in the configuration. Each master adds its peer address to a list in a
//! shared persistent znode.
//!
//! Invariant: the list is append-only, every write checks the znode's version, and the first write sets the number of
//! founding masters. All founders therefore start with the same list and form a single cluster.

use std::time::Duration;

use anyhow::{anyhow, ensure};
use serde::{Deserialize, Serialize};
use zookeeper_client::{CreateMode, Error};

use super::connection::{Connection, Role, child, found};
use super::{ZooKeeper, explain};

/// Name of the roster znode. Mesos' leader detectors skip it, because it does not end with a sequence number.
const NODE: &str = "ekiden-masters";
/// How often a waiting master reads the list.
const POLL: Duration = Duration::from_millis(250);

/// The masters that have registered.
#[derive(Debug, Serialize, Deserialize)]
pub struct Roster {
    /// Number of founding masters, which are the first entries of `masters`.
    pub founders: usize,
    /// Peer addresses of all registered masters. A master's number is its position in this list, starting at 1.
    pub masters: Vec<String>,
}

/// A master that wants to register in the roster and discover its peers.
#[derive(Debug)]
pub struct Applicant {
    /// `HOST:PORT` at which other masters reach this master.
    pub address: String,
    /// The cluster size implied by this master's `--quorum`.
    pub founders: usize,
    /// Whether this master was started with `--join`.
    pub joins: bool,
    /// Whether this master's work directory already holds a cluster's data.
    pub has_data: bool,
}

impl Roster {
    fn is_complete(&self) -> bool {
        self.masters.len() >= self.founders
    }

    /// Adds a master unless it is listed. Returns whether the list has changed.
    fn admit(&mut self, applicant: &Applicant, has_leader: bool) -> anyhow::Result<bool> {
        ensure!(
            self.is_complete() || !has_leader,
            "the path is in use by the leader of an existing cluster; to create a new cluster, choose another path"
        );
        if self.masters.contains(&applicant.address) {
            return Ok(false);
        }
        ensure!(
            !applicant.has_data,
            "{} is not registered at that ZooKeeper path, but its work directory belongs to a cluster; restore its earlier settings, or empty the directory",
            applicant.address
        );
        if self.is_complete() {
            ensure!(
                applicant.joins,
                "the cluster at that ZooKeeper path already has the masters {}; to add this one, run `ekiden member add {} {}` and start it with --join",
                self.masters.join(", "),
                self.masters.len() + 1,
                applicant.address
            );
        } else {
            ensure!(
                !applicant.joins,
                "there is no cluster to join; to create one, start without --join"
            );
            ensure!(
                self.founders == applicant.founders,
                "the registered masters expect a cluster of {} masters, but this master expects {}; give all masters the same --quorum",
                self.founders,
                applicant.founders
            );
        }
        self.masters.push(applicant.address.clone());
        Ok(true)
    }
}

impl ZooKeeper {
    /// Registers a master and waits for all founding masters to register. While it waits, it calls `waiting` with the
    /// reason.
    ///
    /// # Errors
    /// Fails if the master is refused or a ZooKeeper request fails. The request is not retried, because it might never
    /// succeed: the URL may mistakenly list masters instead of ZooKeeper servers.
    pub async fn register(
        &self,
        applicant: &Applicant,
        waiting: impl Fn(String),
    ) -> anyhow::Result<Roster> {
        let registered =
            async { register(&Connection::open(self).await?, applicant, waiting).await };
        Box::pin(registered).await.map_err(|error| anyhow!(explain(&error)))
    }
}

async fn register(
    connection: &Connection,
    applicant: &Applicant,
    waiting: impl Fn(String),
) -> anyhow::Result<Roster> {
    let (client, options) = (&connection.client, connection.options(CreateMode::Persistent));
    let path = child(&connection.make_folder(Role::Master).await?, NODE);
    loop {
        // Check for a leader before reading the roster of masters. In the opposite order, we could read an incomplete
        // roster and then see a leader that was elected after the roster became complete. `admit` would then wrongly
        // conclude that the leader belongs to another cluster.
        let has_leader = !connection.candidates(Role::Master).await?.is_empty();
        let stored = found(client.get_data(&path).await)?;
        let mut roster = match &stored {
            Some((data, _)) => serde_json::from_slice(data)
                .map_err(|error| anyhow!("{path} is not a list of masters: {error}"))?,
            None => Roster { founders: applicant.founders, masters: Vec::new() },
        };
        if roster.admit(applicant, has_leader)? {
            let data = serde_json::to_vec(&roster)?;
            let written = match stored {
                Some((_, stat)) => {
                    client.set_data(&path, &data, Some(stat.version)).await.map(drop)
                }
                None => client.create(&path, &data, &options).await.map(drop),
            };
            match written {
                Err(Error::BadVersion | Error::NodeExists) => continue,
                written => written?,
            }
        }
        if roster.is_complete() {
            return Ok(roster);
        }
        waiting(format!(
            "waiting for {} masters to register in {}; so far: {}",
            roster.founders,
            connection.url,
            roster.masters.join(", ")
        ));
        tokio::time::sleep(POLL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applicants_that_could_start_a_second_cluster_are_refused() {
        let new = || Applicant { address: "n".into(), founders: 3, joins: false, has_data: false };
        for (listed, applicant, has_leader, expected) in [
            ("a", new(), false, "Ok(true)"),
            ("a n c", Applicant { has_data: true, ..new() }, true, "Ok(false)"),
            ("a b c", Applicant { joins: true, ..new() }, true, "Ok(true)"),
            ("a b c", new(), false, "`ekiden member add 4 n`"),
            ("n", new(), true, "an existing cluster"),
            ("a", Applicant { founders: 5, ..new() }, false, "the same --quorum"),
            ("a", Applicant { joins: true, ..new() }, false, "no cluster to join"),
            ("a", Applicant { has_data: true, ..new() }, false, "belongs to a cluster"),
        ] {
            let masters = listed.split(' ').map(str::to_owned).collect();
            let actual =
                format!("{:?}", Roster { founders: 3, masters }.admit(&applicant, has_leader));
            assert!(actual.contains(expected), "{listed}, {applicant:?}: {actual}");
        }
    }
}
