//! Finds what is damaged, and removes what nothing needs.
//!
//! **Invariant:** a held root goes only if it is damaged. No blob goes while some root cannot be read.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use host::durable;
use model::content::Digest;
use tracing::warn;

use super::{BLOBS, HELD, ROOTS, SHARED, STAGES, Store, TREES, if_found, lock, now};
use crate::hash;

/// How long an interrupted upload can be resumed, as a multiple of the time for which a root is cached.
const STAGED_FOR: u32 = 24;

impl Store {
    /// The held roots with their sizes. One that lacks a blob is given up first.
    ///
    /// # Errors
    /// If the disk fails, so that the list would be incomplete.
    pub fn survey(&self) -> io::Result<Vec<(Digest, u64)>> {
        let mut whole = Vec::new();
        for (root, _) in named(&self.folder.join(HELD))? {
            whole.extend(self.check(root)?.map(|bytes| (root, bytes)));
        }
        Ok(whole)
    }

    /// Reads these blobs, and gives up each that is damaged or missing with all its roots. Returns whether any root has gone.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn verify(&self, blobs: impl IntoIterator<Item = Digest>) -> io::Result<bool> {
        let mut is_sound = true;
        for blob in blobs {
            let file = if_found(File::open(self.blob(blob)))?;
            let has_file = file.is_some();
            if file.and_then(|it| hash::of_stream(it).ok()).is_none_or(|(it, _)| it != blob) {
                is_sound = false;
                has_file.then(|| self.remove_damaged(blob)).transpose()?;
            }
        }
        let roots = if is_sound { Vec::new() } else { named(&self.folder.join(ROOTS))? };
        roots.iter().try_fold(false, |any, (root, _)| Ok(self.check(*root)?.is_none() || any))
    }

    fn remove_damaged(&self, blob: Digest) -> io::Result<()> {
        warn!("the blob {blob} is damaged, and is deleted; check this machine's disk");
        let staged = entries(&self.folder.join(STAGES))?.into_iter().map(|it| it.join(blob.hex()));
        staged.chain([self.blob(blob)]).try_for_each(|it| durable::remove_if_exists(&it))
    }

    /// The size of a root that is whole. Any other is no longer marked afterwards.
    fn check(&self, root: Digest) -> io::Result<Option<u64>> {
        let _alone = lock(&self.marking);
        let contents = match self.contents(root) {
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                self.remove_damaged(root).map(|()| None)?
            }
            other => if_found(other)?,
        };
        let mut is_whole = self.at(ROOTS, root).try_exists()?;
        for (blob, size) in contents.iter().flat_map(|it| &it.blobs) {
            let found = if_found(fs::metadata(self.blob(*blob)))?;
            is_whole &= found.as_ref().is_some_and(|it| it.len() == *size);
            found.filter(|it| it.len() != *size).map(|_| self.remove_damaged(*blob)).transpose()?;
        }
        let bytes = contents.filter(|_| is_whole).map(|it| it.bytes());
        if bytes.is_none() {
            warn!("this agent's copy of {root} is no longer whole");
            [HELD, ROOTS]
                .iter()
                .try_for_each(|it| durable::remove_if_exists(&self.at(it, root)))?;
        }
        Ok(bytes)
    }

    /// Removes the cached roots that are not `in_use` and have not been for `idle`, and whatever only they had.
    ///
    /// # Errors
    /// If the disk fails. The next sweep then goes on.
    pub fn sweep(&self, in_use: &BTreeSet<Digest>, idle: Duration) -> io::Result<()> {
        in_use.iter().for_each(|it| _ = self.touch(*it));
        // Only its second link tells that a staged file has been committed, so it goes before the blob does.
        self.sweep_stages(idle)?;
        self.sweep_roots(in_use, idle)?;
        self.sweep_trees(in_use)
    }

    fn sweep_stages(&self, idle: Duration) -> io::Result<()> {
        for stage in entries(&self.folder.join(STAGES))? {
            for path in entries(&stage)? {
                let Some(facts) = if_found(fs::metadata(&path))? else { continue };
                let is_committed = facts.nlink() > 1;
                if is_older(&facts, if is_committed { idle } else { idle * STAGED_FOR }) {
                    durable::remove_if_exists(&path)?;
                }
            }
            if is_older(&fs::metadata(&stage)?, idle * STAGED_FOR) {
                let _still_in_use = fs::remove_dir(stage);
            }
        }
        Ok(())
    }

    fn sweep_roots(&self, in_use: &BTreeSet<Digest>, idle: Duration) -> io::Result<()> {
        let _alone = lock(&self.marking);
        let (mut kept, due) = (Vec::new(), self.folder.join("sweep-due"));
        for (root, marker) in named(&self.folder.join(ROOTS))? {
            let is_wanted = in_use.contains(&root) || self.at(HELD, root).try_exists()?;
            if is_wanted || !is_older(&fs::metadata(&marker)?, idle) {
                kept.push(root);
            } else {
                // Reading all roots is costly, so it happens only after one has gone, but then also after a crash.
                File::create(&due)?;
                fs::remove_file(marker)?;
            }
        }
        if !due.try_exists()? {
            return Ok(());
        }
        durable::sync_folder(&self.folder.join(ROOTS))?;
        let mut needed = BTreeSet::new();
        for root in kept {
            needed.extend(self.contents(root)?.blobs.into_keys());
        }
        for (blob, path) in named(&self.folder.join(BLOBS))? {
            if !needed.contains(&blob) {
                fs::remove_file(path)?;
            }
        }
        fs::remove_file(due)
    }

    fn sweep_trees(&self, in_use: &BTreeSet<Digest>) -> io::Result<()> {
        let _alone = lock(&self.making);
        let is_needed = |it: Digest| in_use.contains(&it) || self.at(ROOTS, it).exists();
        let mut unneeded = entries(&self.folder.join(TREES))?;
        unneeded.retain(|it| !digest_of(it).is_some_and(is_needed));
        unneeded.iter().try_for_each(|it| super::trees::remove(it))?;
        for file in
            if unneeded.is_empty() { Vec::new() } else { entries(&self.folder.join(SHARED))? }
        {
            if fs::metadata(&file)?.nlink() == 1 {
                fs::remove_file(file)?;
            }
        }
        Ok(())
    }

    /// Removes a stage whose root has been committed.
    pub fn discard(&self, stage: &str) {
        let _left_to_the_sweep = self.stage(stage).and_then(fs::remove_dir_all);
    }
}

fn is_older(facts: &fs::Metadata, age: Duration) -> bool {
    // The clock is read in whole milliseconds.
    facts.modified().is_ok_and(|it| it + age < now() + Duration::from_millis(1))
}

fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    if_found(fs::read_dir(folder))?.into_iter().flatten().map(|it| Ok(it?.path())).collect()
}

/// The entries of a folder that are named by a digest.
pub(super) fn named(folder: &Path) -> io::Result<Vec<(Digest, PathBuf)>> {
    Ok(entries(folder)?.into_iter().filter_map(|it| Some((digest_of(&it)?, it))).collect())
}

fn digest_of(path: &Path) -> Option<Digest> {
    Digest::from_hex(path.file_name()?.to_str()?)
}
