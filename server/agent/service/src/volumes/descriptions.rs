//! The files that describe a volume on its own disk: `volume.json` is the agent's, and `note.json` its framework's.
//!
//! **Invariant:** nothing is written for a volume whose folder is missing. Its disk may only not be mounted.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_core::description::Description;
use agent_core::errand::Inspect;
use agent_core::holdings::{DESCRIPTIONS, Folder, Holdings, VOLUMES};
use agent_core::{Agent, Record};
use containerizer::Warden;
use host::durable;
use host::private::CLOSED;
use model::copying::{Note, OnDisk};
use model::{Kind, Resources};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tracing::{info, warn};

const DESCRIPTION: &str = "volume.json";
const NOTE: &str = "note.json";
/// Says that the volume's path of the machine has existed.
const SEEN: &str = "path.json";
const KILL_POLL: Duration = Duration::from_millis(100);

/// The descriptions that are known to be on disk.
#[derive(Debug, Default)]
pub(crate) struct Described {
    written: BTreeMap<Folder, Description>,
    removed: BTreeSet<Folder>,
}

impl Described {
    /// Makes the files agree with `holdings`. A failure is only logged, and is tried again with the next update.
    pub(crate) fn update(&mut self, holdings: &Holdings, work_dir: &str) {
        self.removed.retain(|it| holdings.kept.contains_key(it));
        for folder in holdings.kept.keys() {
            self.written.remove(folder);
            let file = path(folder, work_dir, DESCRIPTION);
            if !self.removed.contains(folder) && durable::remove_if_exists(&file).is_ok() {
                self.removed.insert(folder.clone());
            }
        }
        for (folder, description) in holdings.descriptions() {
            let file = path(folder, work_dir, DESCRIPTION);
            if self.written.get(folder) != Some(&description)
                && exists(folder, work_dir)
                && (read(&file).as_ref() == Some(&description) || write(&file, &description))
            {
                self.written.insert(folder.clone(), description);
            }
        }
    }
}

/// Gives `core` the volumes on the `declared` disks that its journal does not know. Returns the records for that.
pub(crate) async fn adopt(core: &mut Agent, declared: &Resources) -> Vec<Record> {
    let agent_core::Snapshot { holdings, settings, .. } = core.snapshot();
    let known = holdings.folders.values().chain(holdings.kept.keys());
    let mut known = BTreeSet::from_iter(known.map(|it| it.name().to_owned()));
    let (mut records, mut adopted) = (Vec::new(), Vec::new());
    for disk in BTreeSet::from_iter(declared.kinds().map(Kind::source)) {
        let root = Path::new(disk.map_or(&settings.work_dir, |it| &it.root)).join(VOLUMES);
        for data in fs::read_dir(root.join("data")).into_iter().flatten().flatten() {
            let name = data.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') || !known.insert(name.clone()) {
                continue;
            }
            let description = read(&root.join(DESCRIPTIONS).join(&name).join(DESCRIPTION));
            let shown = data.path().display().to_string();
            match description.map(|it| core.adopt(disk, &name, &it)) {
                Some(Ok(record)) => {
                    info!("found the volume in `{shown}`");
                    records.push(record);
                    adopted.push(name);
                }
                Some(Err(problem)) => warn!(
                    "the volume in `{shown}` stays unused: {problem}; check the disk in --resources, and restart the agent"
                ),
                None => warn!(
                    "`{shown}` has no description, so it stays unused; its volume was destroyed, or its agent was older than 0.24.0"
                ),
            }
        }
    }
    // The containers of the agent before this one may still run, and nothing else would stop a second writer.
    while !adopted.is_empty() && Warden::kill_users(&adopted) {
        warn!("killing the processes that an earlier agent has left on these volumes");
        tokio::time::sleep(KILL_POLL).await;
    }
    records
}

/// Writes the notes of an inspection, and returns what is on the disks afterwards.
pub(crate) fn inspect(order: &Inspect, work_dir: &str) -> Vec<OnDisk> {
    let writes = BTreeMap::from_iter(order.inspection.writes.iter().map(|it| (&it.volume, it)));
    let look = |(folder, volume): &(Folder, OnDisk)| {
        let (file, is_missing) = (path(folder, work_dir, NOTE), !exists(folder, work_dir));
        let mut note: Option<Note> = read(&file);
        let new = writes.get(&volume.id).filter(|it| !is_missing && it.replaces(note.as_ref()));
        if let Some(new) = new.filter(|it| write(&file, &it.note)) {
            note = Some(new.note.clone());
        }
        let host_path = order.inspection.host_paths.get(&volume.id).filter(|_| !is_missing);
        let is_missing = is_missing
            || host_path.is_some_and(|it| has_vanished(it, &path(folder, work_dir, SEEN)));
        OnDisk { is_missing, note, ..volume.clone() }
    };
    order.volumes.iter().map(look).collect()
}

/// A path that was never seen is yet to be made by the engine, or is out of this agent's sight.
fn has_vanished(host_path: &Path, mark: &Path) -> bool {
    match host_path.try_exists() {
        Ok(true) if !mark.exists() => _ = write(mark, &host_path),
        Ok(false) => return mark.exists(),
        Ok(true) | Err(_) => {}
    }
    false
}

fn exists(folder: &Folder, work_dir: &str) -> bool {
    super::require(Path::new(&folder.path(work_dir))).is_ok()
}

fn path(folder: &Folder, work_dir: &str, name: &str) -> PathBuf {
    Path::new(&folder.descriptions(work_dir)).join(name)
}

fn read<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

/// Returns whether the content is synced.
fn write(file: &Path, content: &impl Serialize) -> bool {
    let attempt = || -> io::Result<_> {
        if let Some(folder) = file.parent().filter(|it| !it.exists()) {
            DirBuilder::new().recursive(true).mode(CLOSED).create(folder)?;
            folder.ancestors().skip(1).take(2).try_for_each(durable::sync_folder)?;
        }
        durable::replace(file, &serde_json::to_vec_pretty(content)?, durable::PRIVATE)
    };
    attempt().inspect_err(|error| warn!("could not write `{}`: {error}", file.display())).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_has_vanished_only_if_it_was_there_before() {
        let root = tempfile::tempdir().unwrap();
        let (path, mark) = (root.path().join("db"), root.path().join(SEEN));
        assert!(!has_vanished(&path, &mark));
        fs::create_dir(&path).unwrap();
        assert!(!has_vanished(&path, &mark));
        fs::remove_dir(&path).unwrap();
        assert!(has_vanished(&path, &mark));
        fs::create_dir(&path).unwrap();
        assert!(!has_vanished(&path, &mark));
    }
}
