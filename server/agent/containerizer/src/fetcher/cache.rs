//! A cache for files that several tasks fetch.
//!
//! *Invariant:* the files in the cache, including partial downloads, never exceed its capacity. Space is reserved for
//! every byte before it is written, and released after the file is removed. A file is not evicted while it is being
//! copied to a sandbox. Every download gets a unique file name, so removing an old file never affects a new one.
//!
//! A file is fetched only once, even if many tasks request it at the same time. The cache is emptied when the agent
//! starts, since leftover files may be incomplete. As in Mesos, a cached file is never revalidated, even if its source
//! has changed.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use sha2::{Digest, Sha256};

use super::budget::{Budget, Meter};
use super::download::{self, failed};
use super::partial_file::{self, PartialFile};
use super::source::Source;
use super::{FetchError, Owner};

/// The cache folder and its contents.
#[derive(Debug)]
pub(super) struct Cache {
    folder: PathBuf,
    capacity: u64,
    /// Reserved bytes, including those of unfinished files.
    used: Arc<AtomicU64>,
    contents: Mutex<Contents>,
    /// Held while an evicted file is being deleted, even if the fetch that triggered the eviction is cancelled. During
    /// the deletion, the file is no longer in the cache's index but still occupies disk space. Other fetches that need
    /// space therefore wait for this lock.
    removing: Arc<tokio::sync::Mutex<()>>,
}

/// A handle to a cached file. The file is not evicted while the handle exists.
#[derive(Debug)]
pub(super) struct Cached(Arc<PathBuf>);

impl Cached {
    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

/// The cache key: a digest of the file's source and its owner.
type Name = String;

#[derive(Debug, Default)]
struct Contents {
    files: BTreeMap<Name, CacheEntry>,
    /// A counter that increases with every use of the cache. Each file records the counter's value when it is used, so
    /// the least recently used file has the lowest value.
    uses: u64,
    /// Counts the fetches, so that each gets its own file name.
    fetches: u64,
    /// One lock per file, held while the file is being fetched. Other tasks that want the same file wait for the lock.
    fetch_locks: BTreeMap<Name, Arc<tokio::sync::Mutex<()>>>,
}

#[derive(Debug)]
struct CacheEntry {
    path: Arc<PathBuf>,
    reservation: Reservation,
    last_use: u64,
}

/// A reservation of cache space, released on drop.
#[derive(Debug)]
struct Reservation {
    used: Arc<AtomicU64>,
    bytes: u64,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

impl Cache {
    /// Creates the folder, or removes everything in it.
    pub(super) fn empty(folder: PathBuf, capacity: u64) -> io::Result<Self> {
        match std::fs::remove_dir_all(&folder) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        std::fs::create_dir_all(&folder)?;
        std::fs::set_permissions(&folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
        Ok(Self {
            folder,
            capacity,
            used: Arc::default(),
            contents: Mutex::default(),
            removing: Arc::default(),
        })
    }

    /// Returns the cached file for `source`, fetching it if necessary; `None` if it does not fit into the cache.
    pub(super) async fn get(
        &self,
        source: &Source,
        owner: Option<Owner>,
        limit: u64,
        client: &download::Client,
    ) -> Result<Option<Cached>, FetchError> {
        let name = name(source, owner);
        let fetch_lock = self.contents().fetch_lock(&name);
        let _guard = fetch_lock.lock().await;
        if let Some(cached) = self.contents().take(&name) {
            return Ok(Some(cached));
        }
        let pending = self.fetch(&name, source, limit, client).await?;
        Ok(pending.and_then(PartialFile::finish).map(|(path, reservation)| {
            // Tasks that were waiting for the lock will find the file cached.
            self.contents().keep(name, path, reservation)
        }))
    }

    /// Fetches a file into the cache folder; `None` if there is no space for it.
    async fn fetch(
        &self,
        name: &str,
        source: &Source,
        limit: u64,
        client: &download::Client,
    ) -> Result<Option<PartialFile<Reservation>>, FetchError> {
        let path = self.folder.join(self.contents().file_name(name));
        let (file_path, reservation) =
            (path.clone(), Reservation { used: Arc::clone(&self.used), bytes: 0 });
        let created =
            tokio::task::spawn_blocking(move || PartialFile::make(file_path, reservation));
        let created = created.await.map_err(io::Error::other).flatten();
        let (file, pending) = created.map_err(failed("create", &path, source))?;
        let mut file = tokio::fs::File::from_std(file);
        let mut pending = PendingFile {
            cache: self,
            file: pending,
            written: 0,
            budget: Budget::of(limit),
            is_out_of_space: false,
        };
        match download::write_to(&mut file, &path, source, client, &mut pending).await {
            Ok(size) => {
                pending.settle(size);
                Ok(Some(pending.file))
            }
            Err(error) => {
                pending.file.remove().await;
                if pending.is_out_of_space { Ok(None) } else { Err(error) }
            }
        }
    }

    /// Reserves more space, removing unused files if necessary. Returns false if there is not enough.
    async fn reserve(&self, bytes: u64) -> bool {
        while !self.try_reserve(bytes) {
            let removal_guard = Arc::clone(&self.removing).lock_owned().await;
            // Another fetch may have freed enough space while we waited for the lock.
            if self.try_reserve(bytes) {
                break;
            }
            let used = self.used.load(Ordering::Relaxed);
            let missing = used.saturating_add(bytes).saturating_sub(self.capacity);
            let Some(CacheEntry { path, reservation, .. }) = self.contents().evict_oldest(missing)
            else {
                return false;
            };
            // The blocking task finishes removing the file and then releases the reserved space, even if the calling
            // future is dropped.
            let removal = tokio::task::spawn_blocking(move || {
                partial_file::remove(&path, reservation);
                drop(removal_guard);
            });
            if removal.await.is_err() {
                return false;
            }
        }
        true
    }

    /// Reserves space if that much is free.
    fn try_reserve(&self, bytes: u64) -> bool {
        let fits = |used: u64| used.checked_add(bytes).filter(|used| *used <= self.capacity);
        self.used.try_update(Ordering::Relaxed, Ordering::Relaxed, fits).is_ok()
    }

    pub(super) fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    fn contents(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A file that is being fetched, with its reserved space.
struct PendingFile<'a> {
    cache: &'a Cache,
    file: PartialFile<Reservation>,
    written: u64,
    /// How many more bytes the task may fetch.
    budget: Budget,
    /// Whether the fetch failed because the cache has no space.
    is_out_of_space: bool,
}

impl PendingFile<'_> {
    /// Makes sure that `size` bytes are reserved for the file.
    async fn grow(&mut self, size: u64, source: &Source) -> Result<(), FetchError> {
        let reserved = self.file.value_mut().map_or(0, |reservation| reservation.bytes);
        let missing = size.saturating_sub(reserved);
        if missing > 0 && !self.cache.reserve(missing).await {
            self.is_out_of_space = true;
            let limit = self.cache.capacity;
            return Err(FetchError::TooLarge { uri: source.display_uri(), limit });
        }
        if let Some(reservation) = self.file.value_mut() {
            reservation.bytes += missing;
        }
        Ok(())
    }

    /// Releases the space that was reserved but not needed.
    fn settle(&mut self, size: u64) {
        if let Some(reservation) = self.file.value_mut() {
            self.cache.used.fetch_sub(reservation.bytes.saturating_sub(size), Ordering::Relaxed);
            reservation.bytes = reservation.bytes.min(size);
        }
    }
}

impl Meter for PendingFile<'_> {
    async fn expect(&mut self, bytes: u64, source: &Source) -> Result<(), FetchError> {
        (&self.budget).expect(bytes, source).await?;
        self.grow(bytes, source).await
    }

    async fn count(&mut self, bytes: u64, source: &Source) -> Result<(), FetchError> {
        self.budget.take(bytes, source)?;
        self.written += bytes;
        self.grow(self.written, source).await
    }
}

impl Contents {
    fn fetch_lock(&mut self, name: &str) -> Arc<tokio::sync::Mutex<()>> {
        self.fetch_locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(self.fetch_locks.entry(name.to_owned()).or_default())
    }

    fn file_name(&mut self, name: &str) -> String {
        self.fetches += 1;
        format!("{name}.{}", self.fetches)
    }

    fn take(&mut self, name: &str) -> Option<Cached> {
        self.uses += 1;
        let cached = self.files.get_mut(name)?;
        cached.last_use = self.uses;
        Some(Cached(Arc::clone(&cached.path)))
    }

    fn keep(&mut self, name: Name, path: PathBuf, reservation: Reservation) -> Cached {
        self.uses += 1;
        let path = Arc::new(path);
        let cached = CacheEntry { path: Arc::clone(&path), reservation, last_use: self.uses };
        self.files.insert(name, cached);
        Cached(path)
    }

    /// Removes the least recently used file from the cache's index, and returns the file's entry. `missing` is the
    /// number of bytes that the caller needs to free. If evicting every unused file would still not free that much,
    /// removes nothing and returns `None`.
    fn evict_oldest(&mut self, missing: u64) -> Option<CacheEntry> {
        let unused =
            || self.files.iter().filter(|(_, cached)| Arc::strong_count(&cached.path) == 1);
        let free = unused()
            .fold(0, |free: u64, (_, cached)| free.saturating_add(cached.reservation.bytes));
        if free < missing {
            return None;
        }
        let name =
            unused().min_by_key(|(_, cached)| cached.last_use).map(|(name, _)| name.clone())?;
        self.files.remove(&name)
    }
}

fn name(source: &Source, owner: Option<Owner>) -> Name {
    let owner = owner.map_or_else(String::new, |owner| format!("{}:{}", owner.uid, owner.gid));
    let digest = Sha256::digest(format!("{owner} {}", source.key()));
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_eviction_frees_space_for_concurrent_reservations() {
        let folder = tempfile::tempdir().unwrap();
        let cache = Cache::empty(folder.path().join("cache"), 10).unwrap();
        for _ in 0..50 {
            assert!(cache.reserve(10).await);
            let (path, reservation) = (
                cache.folder.join("old"),
                Reservation { used: Arc::clone(&cache.used), bytes: 10 },
            );
            std::fs::write(&path, "0123456789").unwrap();
            drop(cache.contents().keep("old".to_owned(), path, reservation));
            assert_eq!(tokio::join!(cache.reserve(4), cache.reserve(6)), (true, true));
            assert_eq!(cache.used.swap(0, Ordering::Relaxed), 10);
        }
    }
}
