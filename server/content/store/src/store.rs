//! An agent's blobs, and the roots that keep them.
//!
//! | folder | has |
//! |---|---|
//! | `blobs` | each blob, by its digits |
//! | `roots` | an empty file for each root that is whole here, with the time of its last use |
//! | `held` | one for each of those that the cluster counts as a copy |
//! | `stages` | what has arrived, and belongs to no root yet |
//! | `trees`, `shared` | trees as folders, made of hard links to one file for each content, owner and mode |
//!
//! **Invariants:**
//! * A file in `blobs` has matched its name, and has been synced. Nothing writes to it.
//! * A root is marked only after all its blobs are there, and a blob goes only when no marked root has it.

mod receiving;
mod sweeping;
mod trees;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use host::clock::Clock;
use host::durable;
use host::private::CLOSED;
use model::content::calls::{Committed, Gap, Summary};
use model::content::{Digest, MAX_BYTES};

pub use self::receiving::Damaged;
use crate::manifest::{Config, MAX_JSON, Manifest};
use crate::tree::{MAX_LIST, Tree};
use crate::{bundle, hash, invalid};

const BLOBS: &str = "blobs";
const ROOTS: &str = "roots";
const HELD: &str = "held";
const STAGES: &str = "stages";
const TREES: &str = "trees";
const SHARED: &str = "shared";

/// The store in one folder, which one process has. Nothing is created before the first blob arrives.
#[derive(Debug)]
pub struct Store {
    folder: PathBuf,
    /// Keeps a sweep from taking the blobs of a root that is being marked.
    marking: Mutex<()>,
    /// The same for the shared files of a tree that is being made.
    making: Mutex<()>,
}

/// Which of the store's blobs a commit may use, beside those of its stage.
#[derive(Debug, Clone, Copy)]
pub enum Known<'a> {
    All,
    /// Those of these roots.
    Of(&'a [Digest]),
}

/// What a root consists of.
struct Contents {
    /// The size of each blob, also of the root itself.
    blobs: BTreeMap<Digest, u64>,
    /// That of an image.
    config: Option<Digest>,
}

impl Contents {
    fn read(root: Digest, path: &Path) -> io::Result<Self> {
        let bytes = read_root(root, path)?;
        let (mut blobs, config) = if bytes.starts_with(b"{") && bytes.len() as u64 <= MAX_JSON {
            let Manifest { config, layers, .. } = Manifest::parse(&bytes)?;
            let all = layers.iter().chain([&config]).map(|it| (it.digest, it.size));
            (Vec::from_iter(all), Some(config.digest))
        } else {
            (Tree::parse(&bytes)?.files().map(|(_, it, size)| (it, size)).collect(), None)
        };
        blobs.push((root, bytes.len() as u64));
        let contents = Self { blobs: blobs.iter().copied().collect(), config };
        if let Some((digest, _)) = blobs.iter().find(|(it, size)| contents.blobs[it] != *size) {
            return Err(invalid(format!("{digest} is listed with two sizes")));
        } else if contents.bytes() > MAX_BYTES + MAX_LIST {
            return Err(invalid(format!("an image may have {} GiB", MAX_BYTES >> 30)));
        }
        Ok(contents)
    }

    fn bytes(&self) -> u64 {
        self.blobs.values().copied().fold(0, u64::saturating_add)
    }
}

impl Store {
    pub fn new(folder: PathBuf) -> Self {
        Self { folder, marking: Mutex::default(), making: Mutex::default() }
    }

    /// Where a blob is, if it is here.
    pub fn blob(&self, digest: Digest) -> PathBuf {
        self.at(BLOBS, digest)
    }

    /// Marks `root` as cached if all its blobs are here, and otherwise says which are not.
    ///
    /// # Errors
    /// If the root is malformed or names a wrong size, or the disk has no room for what is lacking.
    pub fn commit(&self, root: Digest, stage: &str, known: Known<'_>) -> io::Result<Committed> {
        let stage = self.stage(stage)?;
        let _alone = lock(&self.marking);
        let is_own = matches!(known, Known::Of(all) if !all.contains(&root));
        let paths = [Some(stage.join(root.hex())), (!is_own).then(|| self.blob(root))];
        let Some(path) = paths.iter().flatten().find(|it| it.exists()) else {
            check_room(&stage, 0)?;
            return Ok(Committed::Lacks(vec![receiving::gap(&stage, root)]));
        };
        let contents = Contents::read(root, path)?;
        let (staged, others): (BTreeSet<_>, _) =
            contents.blobs.keys().partition(|it| stage.join(it.hex()).exists());
        let gaps = self.lacking(others, known).into_iter().map(|it| receiving::gap(&stage, it));
        let gaps = Vec::from_iter(gaps);
        if !gaps.is_empty() {
            let rests = gaps.iter().map(|it| contents.blobs[&it.digest].saturating_sub(it.offset));
            return check_room(&stage, rests.sum()).map(|()| Committed::Lacks(gaps));
        }
        let place =
            |it: Digest| if staged.contains(&it) { stage.join(it.hex()) } else { self.blob(it) };
        for (digest, size) in &contents.blobs {
            let real = fs::metadata(place(*digest))?.len();
            if real != *size {
                return Err(invalid(format!(
                    "{digest} is listed with {size} bytes, but has {real}"
                )));
            }
        }
        let config = contents.config.map(|it| Config::parse(&fs::read(place(it))?)).transpose()?;
        // The stage keeps its link for a while, so that a claim which a failover cuts off need not be uploaded again.
        for digest in &staged {
            match fs::hard_link(place(*digest), self.blob(*digest)) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                linked => linked?,
            }
        }
        durable::sync_folder(&self.folder.join(BLOBS))?;
        self.mark(ROOTS, root)?;
        Ok(Committed::Whole(Summary {
            bytes: contents.bytes(),
            image: config.map(|it| it.facts()),
        }))
    }

    /// Those of `wanted` that are not here, or not known.
    fn lacking(&self, wanted: BTreeSet<Digest>, known: Known<'_>) -> BTreeSet<Digest> {
        let (mut unproven, mut lacking): (BTreeSet<_>, BTreeSet<_>) =
            wanted.into_iter().partition(|it| self.blob(*it).exists());
        let Known::Of(roots) = known else { return lacking };
        for root in roots {
            if let Some(Ok(theirs)) = (!unproven.is_empty()).then(|| self.contents(*root)) {
                unproven.retain(|it| !theirs.blobs.contains_key(it));
            }
        }
        lacking.append(&mut unproven);
        lacking
    }

    /// Whether `root` is here. It then counts as used.
    pub fn touch(&self, root: Digest) -> bool {
        let _alone = lock(&self.marking);
        File::open(self.at(ROOTS, root)).and_then(|it| it.set_modified(now())).is_ok()
    }

    /// Keeps a root that is here until it is released.
    ///
    /// # Errors
    /// If it is not here.
    pub fn hold(&self, root: Digest) -> io::Result<()> {
        let _alone = lock(&self.marking);
        fs::metadata(self.at(ROOTS, root))?;
        self.mark(HELD, root)
    }

    /// Makes a root merely cached.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn release(&self, root: Digest) -> io::Result<()> {
        durable::remove_if_exists(&self.at(HELD, root))
    }

    /// The digests of all blobs of a root, its own among them.
    ///
    /// # Errors
    /// If it is not here.
    pub fn blobs_of(&self, root: Digest) -> io::Result<BTreeSet<Digest>> {
        Ok(self.contents(root)?.blobs.into_keys().collect())
    }

    /// # Errors
    /// Unless `root` is here, and is a tree.
    pub fn tree(&self, root: Digest) -> io::Result<Tree> {
        Tree::parse(&read_root(root, &self.blob(root))?)
    }

    /// The configuration of an image.
    ///
    /// # Errors
    /// Unless `root` is here, and is an image.
    pub fn config(&self, root: Digest) -> io::Result<Config> {
        let blob =
            self.contents(root)?.config.ok_or_else(|| invalid(format!("{root} is no image")))?;
        Config::parse(&fs::read(self.blob(blob))?)
    }

    /// Writes an image with this name as `docker save` would.
    ///
    /// # Errors
    /// Unless `root` is here, and is an image; or if the stream fails.
    pub fn save(&self, root: Digest, name: &str, to: &mut dyn Write) -> io::Result<()> {
        let Manifest { config, layers, .. } = Manifest::parse(&read_root(root, &self.blob(root))?)?;
        let (mut archive, path) =
            (tar::Builder::new(to), |it: &Digest| format!("blobs/sha256/{}", it.hex()));
        for digest in BTreeSet::from_iter(layers.iter().chain([&config]).map(|it| it.digest)) {
            archive.append_file(path(&digest), &mut File::open(self.blob(digest))?)?;
        }
        let layers = Vec::from_iter(layers.iter().map(|it| path(&it.digest)));
        let list = serde_json::json!([{"Config": path(&config.digest), "RepoTags": [name], "Layers": layers}]).to_string();
        let mut header = tar::Header::new_gnu();
        header.set_size(list.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, "manifest.json", list.as_bytes())?;
        archive.finish()
    }

    /// Writes a bundle with what `gaps` lack. Blobs that are not here are left out.
    ///
    /// # Errors
    /// If the disk or the stream fails.
    pub fn send(&self, gaps: &[Gap], to: &mut dyn Write) -> io::Result<()> {
        let mut writer = bundle::Writer::new(to);
        for gap in gaps {
            let Some(mut file) = if_found(File::open(self.blob(gap.digest)))? else { continue };
            let size = file.metadata()?.len();
            file.seek(SeekFrom::Start(gap.offset.min(size)))?;
            writer.add(*gap, size, file)?;
        }
        writer.finish()
    }

    fn contents(&self, root: Digest) -> io::Result<Contents> {
        Contents::read(root, &self.blob(root))
    }

    fn mark(&self, kind: &str, root: Digest) -> io::Result<()> {
        File::create(self.at(kind, root))?.set_modified(now())?;
        durable::sync_folder(&self.folder.join(kind))
    }

    fn at(&self, kind: &str, digest: Digest) -> PathBuf {
        self.folder.join(kind).join(digest.hex())
    }

    /// Creates a stage, and with the first one the store.
    fn stage(&self, name: &str) -> io::Result<PathBuf> {
        if !(1..=64).contains(&name.len()) || !name.bytes().all(|it| it.is_ascii_alphanumeric()) {
            return Err(invalid("a stage must have 1 to 64 letters and digits"));
        }
        let stage = self.folder.join(STAGES).join(name);
        if !self.folder.join(STAGES).exists() {
            for kind in [BLOBS, ROOTS, HELD, TREES, SHARED, STAGES] {
                make_folder(&self.folder.join(kind))?;
            }
            self.folder.ancestors().take(2).try_for_each(durable::sync_folder)?;
        }
        make_folder(&stage).map(|()| stage)
    }
}

fn read_root(root: Digest, path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_LIST).read_to_end(&mut bytes)?;
    if hash::of(&bytes) == root {
        return Ok(bytes);
    }
    Err(invalid(format!("{root} is damaged, or has more than {} MiB", MAX_LIST >> 20)))
}

/// Content may not take the last of a disk, which the tasks and the journal need: 5 %, or 1 GiB if that is less.
pub(crate) fn check_room(folder: &Path, bytes: u64) -> io::Result<()> {
    let space = rustix::fs::statvfs(folder)?;
    let reserve = (space.f_blocks / 20 * space.f_frsize).min(1 << 30);
    let free = (space.f_bavail * space.f_frsize).saturating_sub(reserve);
    if bytes < free {
        return Ok(());
    }
    let (needed, free) = (bytes.div_ceil(1 << 20), free >> 20);
    let problem = format!(
        "the agent's disk has room for {free} MiB, but {needed} MiB are needed; free some space there"
    );
    Err(io::Error::new(ErrorKind::StorageFull, problem))
}

fn make_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(CLOSED).create(path)
}

/// `None` for what does not exist.
pub(crate) fn if_found<T>(outcome: io::Result<T>) -> io::Result<Option<T>> {
    match outcome {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

fn now() -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(Clock.wall().as_millis().unsigned_abs())
}

fn lock(mutex: &Mutex<()>) -> MutexGuard<'_, ()> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
pub(crate) mod tests;
