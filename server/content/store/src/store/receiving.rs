//! Takes blobs into a stage.
//!
//! `DIGITS.part` is a blob that is arriving, and stays when its stream breaks. Whoever writes to it has its lock. A blob that
//! has matched its digest gets a name that no other writer opens, and its own name only once it is synced.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use host::durable;
use model::content::calls::Gap;
use model::content::{Digest, MAX_BYTES};

use super::{Store, check_room, if_found};
use crate::hash::{Hasher, PIECE};
use crate::{bundle, invalid};

/// Above so many files, syncing the whole disk once is quicker than syncing each.
const FEW: usize = 32;
/// How many blobs may wait to be synced.
const BATCH: usize = 5_000;

/// A blob has arrived with other bytes than its digest says. It is the inner error of an [`io::Error`].
#[derive(Debug, thiserror::Error)]
#[error(
    "the bytes that were sent as {0} have another digest; if a file has changed meanwhile, try again"
)]
pub struct Damaged(pub Digest);

impl Store {
    /// Takes a bundle. What has arrived stays, also after an error.
    ///
    /// # Errors
    /// If the stream breaks or is malformed, a blob is [`Damaged`], or the disk is nearly full.
    pub fn receive(&self, stage: &str, from: &mut dyn Read) -> io::Result<()> {
        let (stage, mut whole) = (self.stage(stage)?, Vec::new());
        let read = bundle::read(from, |gap, size, bytes| {
            whole.extend(take(&stage, gap, size, bytes)?.map(|it| (it, gap.digest)));
            if whole.len() < BATCH { Ok(()) } else { settle(&stage, &mut whole) }
        });
        read.and(settle(&stage, &mut whole))
    }

    /// Takes the blobs in a folder on the same disk, as far as they match their names.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn receive_folder(&self, stage: &str, folder: &Path) -> io::Result<()> {
        let (stage, mut whole) = (self.stage(stage)?, Vec::new());
        for (digest, path) in super::sweeping::named(folder)? {
            if crate::hash::of_stream(File::open(&path)?)?.0 == digest {
                whole.push((path, digest));
            }
        }
        settle(&stage, &mut whole)
    }
}

/// How much a stage has of a blob that it lacks.
pub(super) fn gap(stage: &Path, digest: Digest) -> Gap {
    Gap { digest, offset: fs::metadata(part(stage, digest)).map_or(0, |it| it.len()) }
}

fn part(stage: &Path, digest: Digest) -> PathBuf {
    stage.join(digest.hex() + ".part")
}

/// Returns where the whole blob is, unless the stage had it already.
fn take(stage: &Path, gap: Gap, size: u64, bytes: &mut dyn Read) -> io::Result<Option<PathBuf>> {
    let (Gap { digest, offset }, path) = (gap, part(stage, gap.digest));
    if offset.saturating_add(size) > MAX_BYTES {
        return Err(invalid(format!("{digest} has more than {} GiB", MAX_BYTES >> 30)));
    } else if stage.join(digest.hex()).exists() {
        return Ok(None);
    }
    check_room(stage, size)?;
    let (mut file, mut hasher) = (lock(&path)?, Hasher::new());
    let present = file.metadata()?.len();
    if present < offset {
        // Another writer has finished it, or it has expired. The next commit tells which.
        return if present == 0 { fs::remove_file(path) } else { Ok(()) }.map(|()| None);
    }
    file.set_len(offset)?;
    io::copy(&mut file, &mut hasher)?;
    let capacity = usize::try_from(size).map_or(PIECE, |it| it.clamp(1, PIECE));
    let (mut bytes, mut left) = (BufReader::with_capacity(capacity, bytes), size);
    while let piece @ [_, ..] = bytes.fill_buf()? {
        let length = piece.len();
        hasher.add(piece);
        file.write_all(piece)?;
        bytes.consume(length);
        left -= length as u64;
    }
    if left > 0 {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the upload has broken off"));
    } else if hasher.digest() != digest {
        fs::remove_file(path)?;
        return Err(io::Error::new(io::ErrorKind::InvalidData, Damaged(digest)));
    }
    let whole = path.with_extension(file.metadata()?.ino().to_string());
    fs::rename(path, &whole).map(|()| Some(whole))
}

/// Opens a part once no other writer has it.
fn lock(path: &Path) -> io::Result<File> {
    loop {
        let mut options = File::options();
        let file = options.read(true).write(true).create(true).mode(durable::PRIVATE).open(path)?;
        file.lock()?;
        // The writer before may have renamed or removed it.
        if if_found(fs::metadata(path))?.map(|it| it.ino()) == Some(file.metadata()?.ino()) {
            return Ok(file);
        }
    }
}

fn settle(stage: &Path, whole: &mut Vec<(PathBuf, Digest)>) -> io::Result<()> {
    if whole.len() > FEW {
        rustix::fs::syncfs(File::open(stage)?)?;
    } else {
        whole.iter().try_for_each(|(path, _)| File::open(path)?.sync_data())?;
    }
    whole.drain(..).try_for_each(|(path, digest)| fs::rename(path, stage.join(digest.hex())))
}
