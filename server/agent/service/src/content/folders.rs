//! The volumes that trees are copied into. Each has its ledger in `content/ledgers`.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use agent_core::content::MOUNTS;
use anyhow::Result;
use content_store::folder::{Differences, Folder, Update};
use host::private::CLOSED;
use model::content::calls::{self, Compare, Comparison};

use super::Content;

pub(super) const LEDGERS: &str = "ledgers";
const MAX_NAMED: usize = 100;

impl Content {
    /// The named volume whose data is in `data`.
    pub(super) fn volume(&self, data: &Path) -> Folder {
        let ledger = self.folder.join(LEDGERS).join(data.file_name().unwrap_or_default());
        Folder { data: data.to_owned(), ledger }
    }

    /// The folders that say what the live containers use.
    pub(super) fn live_mounts(&self) -> Vec<PathBuf> {
        let (mut all, state) = (entries(&self.folder.join(MOUNTS)), self.state());
        let live = BTreeSet::from_iter(state.live_executors().map(|it| it.name.as_str()));
        all.retain(|it| {
            it.file_name().and_then(|it| it.to_str()).is_some_and(|it| live.contains(it))
        });
        all
    }

    pub(super) async fn compare(
        self: &Arc<Self>,
        Compare { folder, tree, overwrites, merges }: Compare,
    ) -> Result<Comparison> {
        let (calls::Folder::Volume(id), state) = (folder, self.state());
        let found = state.holdings.folders.values().find(|it| *it.id() == id);
        let Some(data) = found.map(|it| PathBuf::from(it.path(&state.settings.work_dir))) else {
            return Ok(Comparison::default());
        };
        let (own, folder) = (self.volume(&data), self.volume(&data));
        let look = move |Self { store, .. }: &Self| {
            Ok((own.has_been_written(store).unwrap_or(true), own.has(store, tree).unwrap_or(false)))
        };
        let (is_written, is_applied) = self.blocking(look).await?;
        if !is_written && is_applied {
            return Ok(Comparison::default());
        }
        self.ensure(tree).await?;
        // A launch would find that out only after the old instance has stopped.
        let own = folder.clone();
        let lack = self.blocking(move |it| Ok(own.check_room(&it.store, tree).err())).await?;
        let shortage =
            lack.filter(|it| it.kind() == io::ErrorKind::StorageFull).map(|it| it.to_string());
        if !is_written {
            return Ok(Comparison { shortage, ..Comparison::default() });
        }
        self.stirred.notify_one();
        let turn = self.changing.take(data).await;
        let compare = move |Self { store, .. }: &Self| {
            let (_turn, Differences { changes, conflicts }) = (turn, folder.compare(store, tree)?);
            folder.overwrite(store, tree, if overwrites { &conflicts } else { &[] })?;
            if merges {
                folder.apply(store, tree, Update::Merge)?;
            }
            let first = |paths: &[PathBuf]| {
                let sorted = BTreeSet::from_iter(paths).into_iter();
                sorted.take(MAX_NAMED).map(|path| path.display().to_string()).collect()
            };
            Ok(Comparison {
                is_written: true,
                changes: first(&changes),
                change_count: changes.len(),
                conflicts: first(&conflicts),
                count: conflicts.len(),
                shortage,
            })
        };
        Ok(self.blocking(compare).await?)
    }
}

pub(super) fn make_closed(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(CLOSED).create(folder)
}

/// In order. A folder that cannot be read has none.
pub(super) fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut all =
        Vec::from_iter(fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()));
    all.sort();
    all
}
