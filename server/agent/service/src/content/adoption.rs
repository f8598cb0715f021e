//! Turns the folders that instances have had up to 0.32.0 into volumes, without a copy and while their containers run.
//!
//! | path | is |
//! |---|---|
//! | `volumes/copies/APP/SLOT/NAME/data`, `…/ledger` | a folder. `data` is a link once it is a volume, since the engine knows it by that path |
//! | `volumes/copies/APP/SLOT/NAME/uuid` | what the folder is reported as, until the journal has all volumes of its slot |
//! | `volumes/copies/APP/SLOT/#idle`, `…/#number` | made when the slot's last instance ended; and the number of that |
//! | `content/mounts/CONTAINER/slot` | a link to the slot that a container has |
//!
//! **Invariant:** `data` always leads to the files, and a slot with writes is deleted only once they are in volumes.

use std::collections::BTreeMap;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use agent_core::container::ContainerName;
use agent_core::content::{FOLDER, MOUNTS};
use agent_core::holdings::{self, VOLUMES};
use agent_core::{Executor, Snapshot};
use content_store::folder::Folder;
use host::durable;
use model::content::messages::{Copies, Slot};
use model::{AppId, TaskId, Timestamp};
use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::Content;
use super::folders::{LEDGERS, entries, make_closed};

const DATA: &str = "data";
const LEDGER: &str = "ledger";
const UUID: &str = "uuid";

/// How far the adoption has come.
#[derive(Default)]
pub(super) struct Adoption {
    pub(super) pending: Vec<Copies>,
    /// The volumes that running containers have under their earlier paths.
    pub(super) mounted: Vec<(ContainerName, holdings::Folder)>,
}

/// Makes the folder that has been reported with the uuid of the new `volume` that volume. Returns whether there is one.
pub(crate) fn hand_over(work_dir: &Path, volume: &holdings::Folder) -> io::Result<bool> {
    let is_meant = |copy: &PathBuf| {
        fs::read_to_string(copy.join(UUID))
            .is_ok_and(|uuid| volume.id().as_str().rsplit('#').next() == Some(&uuid))
    };
    let mut folders = if volume.is_of_instance() { vec![top(work_dir)] } else { Vec::new() };
    for _apps_slots_and_names in 0..3 {
        folders = folders.iter().map(|it| folders_in(it)).collect::<io::Result<Vec<_>>>()?.concat();
    }
    let Some(copy) = folders.into_iter().find(is_meant) else { return Ok(false) };
    let target = PathBuf::from(volume.path(&work_dir.to_string_lossy()));
    let (source, ledgers) = (copy.join(DATA).canonicalize()?, work_dir.join(FOLDER).join(LEDGERS));
    if target.canonicalize().is_ok_and(|it| it == source) {
        return Ok(true);
    }
    target.parent().into_iter().chain([&*ledgers]).try_for_each(make_closed)?;
    let ledger = ledgers.join(volume.name());
    [&ledger, &target].into_iter().try_for_each(|it| durable::remove_if_exists(it))?;
    if copy.join(LEDGER).exists() {
        fs::hard_link(copy.join(LEDGER), ledger)?;
    }
    // The link to itself becomes the link from the earlier path, in one step with the move.
    symlink(&target, &target)?;
    renameat_with(CWD, &source, CWD, &target, RenameFlags::EXCHANGE)?;
    [target.parent(), source.parent(), Some(&ledgers)]
        .into_iter()
        .flatten()
        .try_for_each(durable::sync_folder)?;
    Ok(true)
}

impl Content {
    /// Whether any of the earlier layout is left.
    pub(super) fn has_slots(&self) -> bool {
        top(&self.agent.work_dir).exists()
    }

    /// Looks at the slots, and deletes those that nothing needs any more.
    pub(super) fn review_slots(&self) -> Adoption {
        let (state, top, mut adoption) =
            (self.state(), top(&self.agent.work_dir), Adoption::default());
        if !top.exists() {
            return adoption;
        }
        let slot_of = |it: &Executor| {
            self.folder.join(MOUNTS).join(it.name.as_str()).join("slot").read_link().ok()
        };
        let users =
            BTreeMap::from_iter(state.live_executors().filter_map(|it| Some((slot_of(it)?, it))));
        for folder in entries(&top) {
            let (mut slots, mut is_complete) = (Vec::new(), state.is_recovered());
            // Until then, a container that runs may not count as live.
            for slot in entries(&folder).into_iter().filter(|_| state.is_recovered()) {
                let user = users.get(&slot).map(|it| (&it.name, it.id.as_str()));
                match self.review_slot(&state, &slot, user, &mut adoption) {
                    Ok(found) => slots.extend(found),
                    Err(error) => {
                        tracing::debug!("cannot look at `{}`: {error}", slot.display());
                        is_complete = false;
                    }
                }
            }
            let app = folder
                .file_name()
                .and_then(|it| AppId::parse(&it.to_str()?.replace('_', "/")).ok());
            if let Some(app) = app.filter(|_| !is_complete || !slots.is_empty()) {
                adoption.pending.push(Copies { app, folder: folder.display().to_string(), slots });
            }
            let _has_slots = fs::remove_dir(folder);
        }
        let _has_apps = fs::remove_dir(top);
        adoption
    }

    /// Returns the slot if it has yet to be adopted. `user` is the container and the task that have it.
    fn review_slot(
        &self,
        state: &Snapshot,
        slot: &Path,
        user: Option<(&ContainerName, &str)>,
        adoption: &mut Adoption,
    ) -> io::Result<Option<Slot>> {
        let copies = copies_in(slot)?;
        let volume_of = |copy: &PathBuf| {
            let data = copy.join(DATA).canonicalize().ok()?;
            state.holdings.folders.values().find(|it| data.ends_with(it.name())).cloned()
        };
        if let Some((name, _)) = user {
            adoption
                .mounted
                .extend(copies.iter().filter_map(volume_of).map(|it| (name.clone(), it)));
        }
        let is_moved = |copy: &PathBuf| copy.join(DATA).is_symlink();
        let is_adopted = |copy: &PathBuf| {
            is_moved(copy) && (!copy.join(UUID).exists() || volume_of(copy).is_some())
        };
        let is_unwritten = |copy: &PathBuf| {
            let folder = Folder { data: copy.join(DATA), ledger: copy.join(LEDGER) };
            !is_moved(copy)
                && folder.is_written(&self.store, Some(Timestamp::default())).is_ok_and(|it| !it)
        };
        if copies.iter().all(is_adopted) {
            copies.iter().try_for_each(|it| durable::remove_if_exists(&it.join(UUID)))?;
        } else if user.is_some() || !copies.iter().all(is_unwritten) {
            let idle = slot.join("#idle").metadata().ok().filter(|_| user.is_none());
            return Ok(Some(Slot {
                folders: copies.iter().map(|it| name_and_uuid(it)).collect::<io::Result<_>>()?,
                number: fs::read_to_string(slot.join("#number"))
                    .ok()
                    .and_then(|it| it.parse().ok()),
                task: user.and_then(|(_, task)| TaskId::named(task)),
                idle_since: idle.map(|it| {
                    Timestamp::from_millis(it.mtime() * 1_000 + it.mtime_nsec() / 1_000_000)
                }),
            }));
        }
        if user.is_none() {
            // Half of a folder would look like one from which a program has deleted files. The sweep deletes it there.
            let doomed = self.folder.join(MOUNTS).join(uuid::Uuid::new_v4().to_string());
            fs::rename(slot, doomed).or_else(|_| fs::remove_dir_all(slot))?;
        }
        Ok(None)
    }
}

fn top(work_dir: &Path) -> PathBuf {
    work_dir.join(VOLUMES).join("copies")
}

/// A folder that cannot be read must not pass for an empty one, which would be deleted.
fn folders_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    if !folder.try_exists()? {
        return Ok(Vec::new());
    }
    let mut all = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        all.extend(entry.file_type()?.is_dir().then(|| entry.path()));
    }
    all.sort();
    Ok(all)
}

fn copies_in(slot: &Path) -> io::Result<Vec<PathBuf>> {
    let mut all = Vec::new();
    for copy in folders_in(slot)? {
        all.extend(copy.join(DATA).try_exists()?.then_some(copy));
    }
    Ok(all)
}

fn name_and_uuid(copy: &Path) -> io::Result<(String, String)> {
    let file = copy.join(UUID);
    if !file.try_exists()? {
        durable::replace(&file, uuid::Uuid::new_v4().to_string().as_bytes(), durable::PRIVATE)?;
    }
    Ok((copy.file_name().unwrap_or_default().display().to_string(), fs::read_to_string(file)?))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_slot_that_cannot_be_read_does_not_pass_for_an_empty_one() {
        let slot = tempfile::tempdir().unwrap();
        let copy = slot.path().join("name");
        fs::create_dir(&copy).unwrap();
        fs::write(slot.path().join("#number"), "1").unwrap();
        assert!(copies_in(slot.path()).unwrap().is_empty());
        // Unlike a lack of permission, a loop of links fails for root too.
        symlink(DATA, copy.join(DATA)).unwrap();
        assert!(copies_in(slot.path()).is_err());
    }

    #[test]
    fn a_folder_becomes_its_volume_in_place_also_after_an_attempt_that_the_journal_lacks() {
        let work_dir = tempfile::tempdir().unwrap();
        let (work_dir, copy) = (work_dir.path(), top(work_dir.path()).join("shop_db/1/data"));
        fs::create_dir_all(copy.join(DATA)).unwrap();
        fs::write(copy.join(LEDGER), "ledger").unwrap();
        let (inode, (_, uuid)) =
            (copy.join(DATA).metadata().unwrap().ino(), name_and_uuid(&copy).unwrap());
        let volume = |uuid: &str, name: &str| -> holdings::Folder {
            serde_json::from_value(json!({"role": "marathon", "id": format!("shop#db.1~data#{uuid}"), "root": null, "name": name})).unwrap()
        };
        assert!(!hand_over(work_dir, &volume("other", "unrelated")).unwrap());
        for name in ["lost", "second", "second"] {
            assert!(hand_over(work_dir, &volume(&uuid, name)).unwrap());
            assert_eq!(
                work_dir.join("volumes/data").join(name).symlink_metadata().unwrap().ino(),
                inode
            );
            assert_eq!(copy.join(DATA).metadata().unwrap().ino(), inode);
            assert_eq!(fs::read(work_dir.join("content/ledgers").join(name)).unwrap(), b"ledger");
        }
    }
}
