//! `ekiden init --from`: the backup of a lost cluster, from which a new one goes on.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use bytes::Bytes;
use coordination::{Config, StateMachine};
use host::clock::Clock;
use host::{durable, restic, settings_file};
use model::copying::Remote;
use model::{RecordWrite, Timestamp};
use web::offsite::{self, Backup, Repository};

use super::settings::CLUSTER_SECRET;

const KEY_VARIABLE: &str = "EKIDEN_RECOVERY_KEY";

#[derive(Debug, Default, clap::Args)]
pub(crate) struct OriginFlags {
    /// Restores the cluster whose off-site repository is there, as a rehearsal.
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
    repository: Repository,
    pub(super) backup: Backup,
}

impl OriginFlags {
    /// Reads the backup into memory, so that a mistake leaves nothing on the machine.
    pub(super) async fn fetch(&self) -> Result<Option<Origin>> {
        let Some(location) = self.from.clone() else { return Ok(None) };
        let variables = self.environment.as_deref().map(restic::read_variables).transpose()?;
        let remote = Remote { location, variables: variables.unwrap_or_default() };
        restic::check_remote(&remote)?;
        let key = match &self.key_file {
            Some(path) => settings_file::read(path).with_context(|| format!("cannot read {}", path.display()))?,
            None => std::env::var(KEY_VARIABLE).ok().with_context(|| format!("--from needs the recovery key; name its file with --key-file, or set {KEY_VARIABLE}"))?,
        };
        let repository = Repository { remote, key: key.parse()? };
        let backup = Box::pin(repository.fetch()).await.context("no backup was found; check the location, the credentials and the recovery key, which are those of `ekiden offsite set`")?;
        Ok(Some(Origin { repository, backup }))
    }
}

impl Origin {
    /// Fills the empty `work_dir`, and returns whether the cluster has accounts.
    pub(super) async fn restore(&self, work_dir: &Path, config: &Config) -> Result<bool> {
        let (file, secret) = (work_dir.join(offsite::STAGE), work_dir.join(CLUSTER_SECRET));
        if secret.exists() {
            // It may be the only key to another cluster's snapshots.
            std::fs::rename(&secret, secret.with_extension(Clock.wall().as_millis().to_string()))?;
        }
        durable::replace(&secret, &self.backup.secret.bytes(), durable::PRIVATE)?;
        durable::replace(&file, &self.backup.state, durable::PRIVATE)?;
        let state = coordination::restore(&file, config, |it| self.amendments(it)).await;
        durable::remove_if_exists(&file)?;
        Ok(!web::auth::stored_accounts(
            state?.platform().iter().map(|(path, it)| (path, &it.value)),
        )
        .is_empty())
    }

    /// The new cluster knows no machine of the old one, so it waits for none, and a rehearsal talks to none.
    fn amendments(&self, state: &StateMachine) -> Vec<RecordWrite> {
        let now = Clock.wall();
        let stored = state.platform().iter().map(|(path, it)| (path, &it.value));
        let changed = without_machines(&stored.collect(), now);
        let rehearsal = offsite::rehearse_with(state, &self.repository, &self.backup, now);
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
