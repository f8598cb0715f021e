//! Where the writable folders are that trees are copied into, and which container has which.
//!
//! | path | is |
//! |---|---|
//! | `content/ledgers/VOLUME` | the ledger of a named volume |
//! | `volumes/copies/APP/SLOT/NAME/data`, `…/ledger` | an own copy. One instance at a time has a slot, with all copies in it |
//! | `volumes/copies/APP/SLOT/#idle` | made when the slot's last instance has ended |
//! | `volumes/copies/APP/SLOT/#number` | the number of the instance that the slot is for, if those of its app have numbers |
//! | `content/mounts/CONTAINER/slot` | a link to the slot that a container has for as long as it is live |
//!
//! **Invariant:** no copy that has been written to is ever deleted.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use agent_core::content::MOUNTS;
use agent_core::holdings::VOLUMES;
use anyhow::Result;
use content_store::folder::{Differences, Folder, Update};
use host::private::{CLOSED, set_mode};
use model::Timestamp;
use model::content::calls::{self, Compare, Comparison};

use super::Content;

pub(super) const LEDGERS: &str = "ledgers";
const SLOT: &str = "slot";
/// No copy can have this name.
const IDLE: &str = "#idle";
const NUMBER: &str = "#number";
const MAX_NAMED: usize = 100;

impl Content {
    /// The named volume whose data is in `data`.
    pub(super) fn volume(&self, data: &Path) -> Folder {
        let ledger = self.folder.join(LEDGERS).join(data.file_name().unwrap_or_default());
        Folder { data: data.to_owned(), ledger }
    }

    /// The folder with a folder of slots for each app.
    pub(super) fn copies(&self) -> PathBuf {
        self.agent.work_dir.join(VOLUMES).join("copies")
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

    pub(super) fn taken_slots(&self) -> BTreeSet<PathBuf> {
        self.live_mounts().iter().flat_map(|it| it.join(SLOT).read_link()).collect()
    }

    /// Gives a slot to the container that `mounts` belongs to. The caller has the app's turn.
    pub(super) fn take_slot(
        &self,
        app: &Path,
        number: Option<u32>,
        mounts: &Path,
    ) -> io::Result<PathBuf> {
        let slot = choose_slot(app, number, &self.taken_slots(), |it| self.has_writes(it))?;
        make_closed(&slot)?;
        if let Some(number) = number.filter(|it| number_of(&slot) != Some(*it)) {
            let text = number.to_string();
            host::durable::replace(&slot.join(NUMBER), text.as_bytes(), host::durable::PRIVATE)?;
        }
        host::durable::remove_if_exists(&slot.join(IDLE))?;
        symlink(&slot, mounts.join(SLOT)).map(|()| slot)
    }

    pub(super) fn has_writes(&self, slot: &Path) -> bool {
        copies_in(slot).any(|it| it.is_written(&self.store, None).unwrap_or(true))
    }

    pub(super) async fn compare(
        self: &Arc<Self>,
        Compare { folder, tree, overwrites, merges }: Compare,
    ) -> Result<Comparison> {
        let (turn, folders) = match &folder {
            calls::Folder::Volume(id) => {
                let state = self.state();
                let found = state.holdings.folders.iter().find(|((_, it), _)| it == id);
                let Some((_, found)) = found else { return Ok(Comparison::default()) };
                let data = PathBuf::from(found.path(&state.settings.work_dir));
                (data.clone(), vec![self.volume(&data)])
            }
            calls::Folder::Copies(app, name) => {
                let app = self.copies().join(app.safe_path());
                let is_meant = |it: &Folder| {
                    it.data.parent().and_then(Path::file_name).is_some_and(|it| it == &**name)
                };
                let all =
                    entries(&app).iter().flat_map(|it| copies_in(it)).filter(is_meant).collect();
                (app, all)
            }
        };
        let is_written =
            |this: &Self, it: &Folder| it.has_been_written(&this.store).unwrap_or(true);
        let written = self.blocking(move |this| {
            Ok(Vec::from_iter(folders.into_iter().filter(|it| is_written(this, it))))
        });
        let written = written.await?;
        if written.is_empty() {
            return Ok(Comparison::default());
        }
        self.stirred.notify_one();
        self.ensure(tree).await?;
        let turn = self.changing.take(turn).await;
        let compare = move |Self { store, .. }: &Self| {
            let (_turn, mut all_changes, mut all_conflicts) =
                (turn, BTreeSet::new(), BTreeSet::new());
            for folder in written {
                let Differences { changes, conflicts } = folder.compare(store, tree)?;
                folder.overwrite(store, tree, if overwrites { &conflicts } else { &[] })?;
                if merges {
                    folder.apply(store, tree, Update::Merge)?;
                }
                all_changes.extend(changes);
                all_conflicts.extend(conflicts);
            }
            let first = |paths: &BTreeSet<PathBuf>| {
                paths.iter().take(MAX_NAMED).map(|path| path.display().to_string()).collect()
            };
            Ok(Comparison {
                is_written: true,
                changes: first(&all_changes),
                change_count: all_changes.len(),
                conflicts: first(&all_conflicts),
                count: all_conflicts.len(),
            })
        };
        Ok(self.blocking(compare).await?)
    }
}

/// The slot with this number; or else the one with writes that was left last, unless it has another; or else an unused one.
fn choose_slot(
    app: &Path,
    number: Option<u32>,
    taken: &BTreeSet<PathBuf>,
    has_writes: impl Fn(&Path) -> bool,
) -> io::Result<PathBuf> {
    let mut all = entries(app);
    if let Some((own, number)) = number
        .and_then(|number| Some((all.iter().find(|it| number_of(it) == Some(number))?, number)))
    {
        return match taken.contains(own) {
            false => Ok(own.clone()),
            true => Err(io::Error::other(format!(
                "the last container of instance {number} has not ended yet, and has its folders"
            ))),
        };
    }
    let is_free = |it: &PathBuf| !taken.contains(it) && number.and(number_of(it)).is_none();
    all.retain(is_free);
    all.sort_by_cached_key(|it| idle_since(it).map(Reverse));
    let unused = || (1_u32..).map(|it| app.join(it.to_string())).find(is_free);
    Ok(all.into_iter().find(|it| has_writes(it)).or_else(unused).ok_or(io::ErrorKind::Other)?)
}

pub(super) fn number_of(slot: &Path) -> Option<u32> {
    fs::read_to_string(slot.join(NUMBER)).ok()?.parse().ok()
}

pub(super) fn idle_since(slot: &Path) -> Option<Timestamp> {
    let facts = slot.join(IDLE).metadata().ok()?;
    Some(Timestamp::from_millis(facts.mtime() * 1_000 + facts.mtime_nsec() / 1_000_000))
}

/// Notes whether an instance has a slot now. Returns since when none has.
pub(super) fn note_use(slot: &Path, is_taken: bool) -> Option<Timestamp> {
    let mark = slot.join(IDLE);
    // Without its mark, a slot counts as the one that was used last.
    let _as_it_is =
        if is_taken { fs::remove_file(mark) } else { fs::File::create_new(mark).map(drop) };
    idle_since(slot)
}

fn copy_at(folder: &Path) -> Folder {
    Folder { data: folder.join("data"), ledger: folder.join("ledger") }
}

pub(super) fn copies_in(slot: &Path) -> impl Iterator<Item = Folder> + use<> {
    entries(slot).into_iter().map(|it| copy_at(&it)).filter(|it| it.data.exists())
}

/// Creates a copy unless it exists. Like a new volume, it is open to the user of any image.
pub(super) fn make_copy(slot: &Path, name: &str) -> io::Result<Folder> {
    let copy = copy_at(&slot.join(name));
    if !copy.data.try_exists()? {
        make_closed(&copy.data)?;
        set_mode(&copy.data, 0o777)?;
        crate::volumes::unused::mark(&copy.data)?;
        host::durable::remove_if_exists(&copy.ledger)?;
    }
    Ok(copy)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_numbered_instance_gets_its_own_slot_or_one_of_nobody_and_never_that_of_another() {
        let app = tempfile::tempdir().unwrap();
        let slot = |name: &str| app.path().join(name);
        let choose = |number, taken: &[&str]| {
            let taken = taken.iter().map(|it| slot(it)).collect();
            choose_slot(app.path(), number, &taken, |_| true).ok()
        };
        ["1", "2"].iter().for_each(|it| make_closed(&slot(it)).unwrap());
        fs::write(slot("1").join(NUMBER), "7").unwrap();
        assert_eq!(choose(Some(7), &[]), Some(slot("1")));
        assert_eq!(choose(Some(7), &["1"]), None);
        assert_eq!(choose(Some(1), &[]), Some(slot("2")));
        assert_eq!(choose(Some(1), &["2"]), Some(slot("3")));
        assert_eq!(choose(None, &["2"]), Some(slot("1")));
    }
}
