//! `ekiden init --from`: the backup of a lost cluster, from which a new one goes on.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use bytes::Bytes;
use coordination::{Config, StateMachine};
use host::clock::Clock;
use host::{durable, restic};
use model::copying::Remote;
use model::{RecordWrite, Timestamp};
use net::tls::AUTHORITY_FILE;
use net::tls::authority::AUTHORITY_KEY_FILE;
use web::offsite::{self, AuthorityFiles, Backup, RecoveryKey, Repository, SealedBackup};

#[derive(Debug, Default, clap::Args)]
pub(crate) struct OriginFlags {
    /// Restores a cluster from the work directory of an agent that has its backup, or as a rehearsal from its off-site
    /// repository.
    #[arg(long, value_name = "LOCATION")]
    pub(super) from: Option<String>,
    /// The credentials of that repository, as lines like `NAME=VALUE`.
    #[arg(long, value_name = "FILE", requires = "from")]
    environment: Option<PathBuf>,
    /// The recovery key. The variable `EKIDEN_RECOVERY_KEY` may have it instead.
    #[arg(long, alias = "key_file", value_name = "FILE", requires = "from")]
    key_file: Option<PathBuf>,
}

pub(super) struct Origin {
    source: Source,
    pub(super) backup: Backup,
}

enum Source {
    /// All machines may be lost, so the new cluster begins with none.
    Offsite(Repository),
    /// The cluster keeps its machines, which trust this authority.
    Agent(AuthorityFiles),
}

impl OriginFlags {
    /// Reads the backup into memory, so that a mistake leaves nothing on the machine.
    pub(super) async fn fetch(&self) -> Result<Option<Origin>> {
        let Some(location) = self.from.clone() else { return Ok(None) };
        let variables = self.environment.as_deref().map(restic::read_variables).transpose()?;
        let remote = Remote { location, variables: variables.unwrap_or_default() };
        let key = RecoveryKey::read(self.key_file.as_deref())?;
        if let Some((backup, authority)) =
            SealedBackup::open_newest(Path::new(&remote.location), &key)?
        {
            let authority = authority.with_context(|| {
                format!(
                    "this cluster has no certificate authority of its own, so its agents would not reach a master from `ekiden init`; set \
                     the master up as before, and run `ekiden restore {} --key-file FILE` there",
                    remote.location
                )
            })?;
            return Ok(Some(Origin { source: Source::Agent(authority), backup }));
        }
        restic::check_remote(&remote)?;
        let repository = Repository { remote, key };
        let backup = Box::pin(repository.fetch()).await.context("no backup was found; check the location, the credentials and the recovery key, which are those of `ekiden offsite set`, or name the work directory of an agent that has the folder `master-backups`")?;
        Ok(Some(Origin { source: Source::Offsite(repository), backup }))
    }
}

impl Origin {
    /// Whether the machines of the backup stay in the cluster.
    pub(super) const fn keeps_machines(&self) -> bool {
        matches!(self.source, Source::Agent(_))
    }

    /// The certificates of the authority that those trust.
    pub(super) fn authority(&self) -> Option<&str> {
        let Source::Agent(authority) = &self.source else { return None };
        Some(&authority.certificates)
    }

    /// Puts that authority into the master's `folder`.
    pub(super) fn restore_authority(&self, folder: &Path) -> Result<()> {
        let Source::Agent(AuthorityFiles { certificates, key }) = &self.source else {
            return Ok(());
        };
        std::fs::create_dir_all(folder)?;
        durable::replace(&folder.join(AUTHORITY_KEY_FILE), key.0.as_bytes(), durable::PRIVATE)?;
        durable::replace(&folder.join(AUTHORITY_FILE), certificates.as_bytes(), durable::PRIVATE)?;
        Ok(())
    }

    /// Fills the empty work directory of `config`, and returns whether the cluster has accounts.
    pub(super) async fn restore(&self, config: &Config) -> Result<bool> {
        let state = self.backup.restore(config, |it| self.amendments(it)).await;
        Ok(!web::auth::stored_accounts(
            state?.platform().iter().map(|(path, it)| (path, &it.value)),
        )
        .is_empty())
    }

    /// After the loss of everything, the new cluster knows no machine of the old one, so it waits for none, and a rehearsal talks to none.
    fn amendments(&self, state: &StateMachine) -> Vec<RecordWrite> {
        let now = Clock.wall();
        let Source::Offsite(repository) = &self.source else {
            return Vec::from_iter(offsite::rehearse(state, now));
        };
        let stored = state.platform().iter().map(|(path, it)| (path, &it.value));
        let changed = without_machines(&stored.collect(), now);
        let rehearsal = offsite::rehearse_with(state, repository, &self.backup, now);
        changed.into_iter().chain(web::machines::forget_all(state)).chain([rehearsal]).collect()
    }
}

/// The cores know only today's records, so those of an earlier release are migrated first.
fn without_machines(stored: &BTreeMap<&str, &Bytes>, now: Timestamp) -> Vec<RecordWrite> {
    let all = || stored.iter().map(|(path, value)| (*path, *value));
    let migrated = [migrations::MASTER, migrations::MARATHON].into_iter().flat_map(|owner| {
        // The leader finds a damaged record again, names it, and loads nothing.
        owner.upgrade(stored.get(owner.mark).copied(), all()).unwrap_or_default()
    });
    let migrated = Vec::from_iter(migrated);
    let mut records = BTreeMap::from_iter(all().map(|(path, value)| (path, Some(value))));
    records.extend(migrated.iter().map(|it| (it.path.as_str(), it.value.as_ref())));
    let changed = Vec::from_iter(records.into_iter().filter_map(|(path, value)| {
        master_core::record::without_machines(path, value?, now)
            .or_else(|| marathon_core::records::without_machines(path, value?))
    }));
    [migrated, changed].concat()
}

#[cfg(test)]
mod tests {
    use master_core::record::{Admission, Record};

    use super::*;

    #[test]
    fn the_backup_of_an_earlier_release_loses_its_machines_too() {
        let (agent, socket) = ("/master/agents/S0", "/marathon-extensions/network/sockets/S0");
        let values = [&b"\0\0\0\x0a\0"[..], b"\0\0\x0a\0\0\x02\x50"].map(Bytes::from_static);
        let stored = BTreeMap::from_iter([agent, socket].into_iter().zip(&values));
        let now = Timestamp::from_millis(9);
        let writes = without_machines(&stored, now);
        let last = BTreeMap::from_iter(writes.iter().map(|it| (it.path.as_str(), &it.value)));
        assert_eq!([last[socket], last["/marathon/network/sockets/S0"]], [&None, &None]);
        let record = Record::read(agent, last[agent].as_ref().unwrap()).unwrap();
        assert!(matches!(record, Record::Agent(it) if it.admission == Admission::Gone(now)));
    }
}
