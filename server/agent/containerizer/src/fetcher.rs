//! The fetcher: downloads or copies a task's files into its sandbox before the task starts.
//!
//! *Invariant:* nothing is written outside the sandbox and the cache folder. The files of one task, including unpacked
//! files, never take up more than [`FetcherConfig::limit`] bytes. If a server stalls or sends an endless response, the
//! fetch fails with a clear message. The files of a failed fetch stay in the sandbox for troubleshooting, until the
//! sandbox is removed. Every fetch starts with a sandbox that contains only `stdout` and `stderr`.
//!
//! `ftp` and the schemes that Mesos passes to `hadoop` are rejected with a message that names the scheme.
//!
//! Source: apache/mesos: src/launcher/fetcher.cpp, src/slave/containerizer/fetcher.cpp.

mod archive;
mod budget;
mod cache;
mod confined;
mod destination;
mod download;
mod leftovers;
mod partial_file;
mod source;
mod sparse;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_core::fetch::FetchItem;

use self::archive::Archive;
use self::budget::Budget;
use self::cache::Cache;
use self::destination::Destination;
use self::source::Source;

/// The user who will own the fetched files. If no owner is given, they belong to the user that the agent runs as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Owner {
    /// User id.
    pub uid: u32,
    /// Id of the primary group.
    pub gid: u32,
}

/// Folders, limits and time-outs of the fetcher.
#[derive(Debug, Clone)]
pub struct FetcherConfig {
    /// The cache folder. It belongs to this agent alone, and is emptied when the agent starts.
    pub cache_dir: PathBuf,
    /// Maximum size of the cache in bytes.
    pub cache_size: u64,
    /// A download fails when no data arrives for this long.
    pub stall_timeout: Duration,
    /// Base folder for URIs that are relative paths. If it is unset, such URIs are rejected.
    pub frameworks_home: Option<PathBuf>,
    /// How many bytes one task may fetch, including what is unpacked.
    pub limit: u64,
}

/// Why a file could not be fetched. The message is written for the task's owner.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    /// URIs of this kind cannot be fetched.
    #[error("Failed to fetch `{uri}`: {why}")]
    Unsupported {
        /// The URI.
        uri: String,
        /// What is wrong with it.
        why: String,
    },
    /// The server could not be reached, or it answered with an error.
    #[error("Failed to fetch `{uri}`: {why}")]
    Server {
        /// The URI, without its password.
        uri: String,
        /// The status or error that was received.
        why: String,
    },
    /// The task's files need more space than allowed.
    #[error(
        "Failed to fetch `{uri}`: the task's files need more than {limit} bytes (--fetcher_size_limit)"
    )]
    TooLarge {
        /// The URI, without its password.
        uri: String,
        /// The limit in bytes.
        limit: u64,
    },
    /// A file could not be read or written.
    #[error("Failed to fetch `{uri}`: could not {operation} `{path}`: {source}")]
    File {
        /// The URI, without its password.
        uri: String,
        /// The operation that failed.
        operation: &'static str,
        /// The file.
        path: String,
        /// The operating system's error.
        #[source]
        source: io::Error,
    },
    /// The archive could not be unpacked.
    #[error("Failed to fetch `{uri}`: could not unpack it: {why}")]
    Archive {
        /// The URI, without its password.
        uri: String,
        /// What is wrong with the archive.
        why: String,
    },
}

impl FetchError {
    /// The URI, as the message shows it.
    #[must_use]
    pub fn uri(&self) -> &str {
        match self {
            Self::Unsupported { uri, .. }
            | Self::Server { uri, .. }
            | Self::TooLarge { uri, .. }
            | Self::File { uri, .. }
            | Self::Archive { uri, .. } => uri,
        }
    }
}

/// Fetches files. Each agent has one fetcher.
#[derive(Debug)]
pub struct Fetcher {
    config: FetcherConfig,
    cache: Cache,
    client: download::Client,
}

impl Fetcher {
    /// The bytes in the cache, including those reserved for running downloads.
    #[must_use]
    pub fn cached_bytes(&self) -> u64 {
        self.cache.used()
    }

    /// Creates the fetcher and empties its cache folder.
    ///
    /// # Errors
    /// When the cache folder cannot be created or emptied.
    pub fn new(config: FetcherConfig) -> io::Result<Self> {
        net::tls::algorithms::install();
        let client = download::Client::new(config.stall_timeout);
        let cache = Cache::empty(config.cache_dir.clone(), config.cache_size)?;
        Ok(Self { config, cache, client })
    }

    /// Fetches `items` into `sandbox` in order, and makes `owner` the owner of what was written.
    ///
    /// Call this only before the task starts, because it first clears the sandbox: everything except the output files
    /// is treated as a leftover of an earlier attempt.
    ///
    /// # Errors
    /// The error of the first item that fails. Dropping the future cancels the fetch.
    pub async fn fetch(
        &self,
        items: &[FetchItem],
        sandbox: &Path,
        owner: Option<Owner>,
    ) -> Result<(), FetchError> {
        let budget = Budget::of(self.config.limit);
        let mut last = None;
        for item in items {
            let source = Source::read(&item.uri, self.config.frameworks_home.as_deref())?;
            if last.is_none() {
                destination::clear(sandbox, &source).await?;
            }
            let destination = Destination::prepare(item, &source, sandbox).await?;
            self.fetch_one(item, &source, owner, &destination, &budget).await?;
            last = Some(source);
        }
        // Change the owner last, so that the task's user cannot modify files while they are being written.
        match (owner, last) {
            (Some(owner), Some(source)) => destination::chown_all(sandbox, owner, &source).await,
            _ => Ok(()),
        }
    }

    async fn fetch_one(
        &self,
        item: &FetchItem,
        source: &Source,
        owner: Option<Owner>,
        destination: &Destination<'_>,
        budget: &Budget,
    ) -> Result<(), FetchError> {
        let is_unpacked = item.extract && !item.executable;
        let archive = is_unpacked.then(|| Archive::by_name(destination.name())).flatten();
        let cached = match item.cache {
            true => self.cache.get(source, owner, self.config.limit, &self.client).await?,
            false => None,
        };
        match (&cached, archive) {
            // An archive in the cache is unpacked from there, and is not copied to the sandbox.
            (Some(cached), Some(archive)) => {
                destination.unpack(archive, cached.path(), budget).await
            }
            (Some(cached), None) => {
                let copy = Source::File(cached.path().to_owned());
                destination.write(&copy, &self.client, budget, item.executable).await
            }
            (None, archive) => {
                destination.write(source, &self.client, budget, item.executable).await?;
                match archive {
                    Some(archive) => destination.unpack(archive, destination.path(), budget).await,
                    None => Ok(()),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
