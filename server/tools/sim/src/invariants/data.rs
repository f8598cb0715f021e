//! The two rules for data. The content of a folder is the runs that have written to it.
//!
//! 1. No program starts on empty or older data in place of its own, unless a person chose that.
//! 2. Writes that exist in only one place are deleted only after a person has asked for it.

use std::collections::{BTreeMap, BTreeSet};

use model::AppId;
use model::identity::{app_of, instance_of};

use crate::world::World;

/// The one path of the machines that a database may have its data in.
pub(crate) const HOST_PATH: &str = "/srv/db";

/// The name of the folder that `source` means on `machine`. Those of agents differ between machines anyway.
pub(crate) fn folder_on(machine: usize, source: &str) -> String {
    if source == HOST_PATH { format!("/machine{machine}{source}") } else { source.to_owned() }
}

/// How the database has its data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Mounting {
    /// Each instance has a persistent volume of Marathon's.
    #[default]
    Persistent,
    /// All instances mount one named volume.
    Named,
    /// They write to a path of their machine.
    HostPath,
    /// Each has a volume of its own, as for the `VOLUME` of an image.
    OwnVolumes,
    /// They share a writable folder, which a deploy has filled.
    Folder,
}

impl Mounting {
    /// Whether such a volume is replaced or deleted unasked while it has no writes.
    pub(crate) fn follows_writes(self) -> bool {
        matches!(self, Self::OwnVolumes | Self::Folder)
    }
}

/// The first run names the data, in whichever folder it is.
type Content = BTreeSet<usize>;

/// Whose data a folder is. Only persistent volumes do not outlast a new name of their app.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Writer {
    App(AppId),
    Instance(u32),
    All,
}

#[derive(Debug, Default)]
pub(crate) struct Data {
    /// The folder of each run.
    pub(crate) runs: Vec<String>,
    folders: BTreeMap<String, Content>,
    /// With each part, whether it is the last copy of a move.
    parts: BTreeMap<String, (Content, bool)>,
    /// For each first run, the latest that has gone on from it.
    latest: BTreeMap<usize, usize>,
    /// On how many empty volumes a person has let each start.
    pub(crate) may_start_empty: BTreeMap<Writer, u32>,
    pub(crate) mounting: Mounting,
    /// The folders whose first write the masters may not have heard of, with whose data they are.
    pub(crate) unreported: BTreeMap<String, Writer>,
    /// The folders that a person has chosen, directly or by asking for a snapshot.
    pub(crate) chosen: BTreeSet<String>,
    /// The folders that a person has destroyed or wiped.
    pub(crate) given_up: BTreeSet<String>,
    /// The runs that were deleted with those.
    released: Content,
    /// The machines whose disks the masters may not have heard since they were restored.
    pub(crate) unheard: BTreeSet<usize>,
}

impl Data {
    pub(crate) fn writer(&self, app: &AppId, number: Option<u32>) -> Writer {
        match (self.mounting, number) {
            (Mounting::Persistent, _) => Writer::App(app.clone()),
            (Mounting::OwnVolumes, Some(number)) => Writer::Instance(number),
            _ => Writer::All,
        }
    }

    pub(crate) fn empty_starts(&mut self, writer: Writer) -> &mut u32 {
        self.may_start_empty.entry(writer).or_default()
    }

    /// Whether `writer` may start empty. A write that the masters have not heard of allows that once, and rule 2 keeps it.
    fn allows_empty_start(&mut self, writer: Writer, writes: bool) -> bool {
        if self.unreported.extract_if(.., |_, it| *it == writer).next().is_some() {
            *self.empty_starts(writer.clone()) += 1;
        }
        let allowed = self.empty_starts(writer);
        std::mem::replace(allowed, allowed.saturating_sub(writes.into())) > 0
    }

    pub(crate) fn stored(&mut self, folder: &str, part: &str, is_move: bool) {
        self.parts
            .extend(self.folders.get(folder).map(|it| (part.to_owned(), (it.clone(), is_move))));
    }

    pub(crate) fn has_files(&self, folder: &str) -> bool {
        self.folders.contains_key(folder)
    }

    pub(crate) fn filled(&mut self, folder: &str, part: &str) {
        let Some((content, is_move)) = self.parts.get(part).cloned() else {
            return self.chosen.extend([folder.to_owned()]);
        };
        let was_chosen = self.chosen.iter().any(|it| self.folders.get(it) == Some(&content));
        self.chosen.extend((!is_move || was_chosen).then(|| folder.to_owned()));
        self.folders.insert(folder.to_owned(), content);
    }
}

impl World {
    /// Runs when a container has started.
    pub(crate) fn check_data_used(&mut self, machine: usize, name: &str) {
        let running =
            self.machines[machine].engine.containers.get(name).filter(|it| it.is_running());
        let Some((data, container)) = self.check.data.as_mut().zip(running) else { return };
        let app = instance_of(&container.task()).and_then(|(it, _)| app_of(&it));
        let Some((app, volume)) = app.zip(container.data().next()) else { return };
        let (folder, run) = (folder_on(machine, &volume.source), data.runs.len());
        let number =
            container.spec.hostname.as_ref().and_then(|it| it.rsplit('-').next()?.parse().ok());
        let (writer, is_empty) = (data.writer(&app, number), !data.has_files(&folder));
        // Some runs only read, so that volumes stay unwritten for a while.
        let writes = !(is_empty && data.mounting.follows_writes() && self.random.percent(50));
        let is_chosen =
            if writes { data.chosen.remove(&folder) } else { data.chosen.contains(&folder) };
        if is_empty && !is_chosen && !data.allows_empty_start(writer.clone(), writes) {
            return self.fail("own data", format!("{app} starts on the empty {folder}"));
        }
        if !writes {
            return self.trace.note(self.now, || format!("data: {app} only reads {folder}"));
        }
        if is_empty && data.mounting.follows_writes() {
            data.unreported.insert(folder.clone(), writer);
        }
        let content = data.folders.entry(folder.clone()).or_default();
        let missed = data
            .latest
            .insert(content.first().copied().unwrap_or(run), run)
            .filter(|it| !content.contains(it));
        content.insert(run);
        data.runs.push(folder.clone());
        self.trace.note(self.now, || format!("data: {app} runs on {folder} with {content:?}"));
        let Some(newer) = missed.filter(|_| !is_chosen).map(|it| data.runs[it].clone()) else {
            return;
        };
        // Nothing in reach knows of the successor of a disk that was replaced while it was away.
        let mut notes = self.machines[machine]
            .disk
            .notes_of((data.mounting != Mounting::HostPath).then_some(&folder));
        let is_untold = notes.any(|it| it.content.contains(r#""given_up":null"#));
        drop(notes);
        if is_untold && data.unheard.iter().any(|it| newer.starts_with(&format!("/machine{it}/"))) {
            data.chosen.insert(newer);
        } else {
            self.fail("own data", format!("{app} starts on {folder}, although {newer} is newer"));
        }
    }

    /// Runs when an agent deletes a folder.
    pub(crate) fn check_data_deleted(&mut self, folder: &str) {
        let Some(data) = &mut self.check.data else { return };
        let Some(mut content) = data.folders.remove(folder) else { return };
        if data.given_up.contains(folder) {
            data.released.append(&mut content);
        }
        content.retain(|run| {
            !data.released.contains(run) && data.folders.values().all(|it| !it.contains(run))
        });
        if !content.is_empty() {
            self.fail(
                "only copy",
                format!("{folder} is deleted, and with it the runs {content:?}"),
            );
        }
    }
}
