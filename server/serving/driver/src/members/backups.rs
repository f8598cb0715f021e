//! Backups of a running cluster: as a download, or as a file on the master.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use axum::extract::State;
use bytes::Bytes;
use coordination::Cluster;
use host::durable;
use http::StatusCode;
use tokio::sync::{Semaphore, SemaphorePermit};
use web::ApiError;

/// Limits how many backups are held in memory at once, because each is as large as the whole cluster state.
static IN_MEMORY: Semaphore = Semaphore::const_new(4);

struct Backup {
    bytes: Vec<u8>,
    _permit: SemaphorePermit<'static>,
}

impl AsRef<[u8]> for Backup {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

pub(super) async fn download(State(cluster): State<Cluster>) -> Result<Bytes, ApiError> {
    let _permit = IN_MEMORY.try_acquire().map_err(|_| ApiError {
        status: StatusCode::SERVICE_UNAVAILABLE,
        message: "this master is busy with other backups; try again later, or use another master"
            .to_owned(),
    })?;
    Ok(Bytes::from_owner(Backup { bytes: cluster.backup().await?, _permit }))
}

/// Writes backup files at the request of clients. A client can choose only the file name, not the folder, so it cannot
/// overwrite unrelated files.
#[derive(Debug, Clone)]
pub struct Backups {
    cluster: Cluster,
    folder: PathBuf,
}

impl Backups {
    pub fn new(cluster: Cluster, work_dir: &Path) -> Self {
        let folder = work_dir.join("backups");
        Self { cluster, folder: std::path::absolute(&folder).unwrap_or(folder) }
    }

    /// Writes a backup to a `file://` URL.
    pub async fn write(&self, url: &str) -> Result<(), ApiError> {
        let folder = self.folder.clone();
        let path = url.strip_prefix("file://").map(PathBuf::from);
        let path = path
            .filter(|path| path.parent() == Some(&folder) && path.file_name().is_some())
            .ok_or_else(|| ApiError {
                status: StatusCode::UNPROCESSABLE_ENTITY,
                message: format!(
                    "`backup` must be file://{}/NAME; to write elsewhere, run `ekiden backup FILE`",
                    folder.display()
                ),
            })?;
        let backup = download(State(self.cluster.clone())).await?;
        let write = move || store(&folder, &path, &backup);
        let written = tokio::task::spawn_blocking(write).await.map_err(io::Error::from).flatten();
        written.map_err(|error| ApiError {
            status: StatusCode::INTERNAL_SERVER_ERROR,
            message: format!("cannot write the backup: {error}"),
        })
    }
}

/// Writes a backup to `path` in `folder`. Only the owner may read it, because it holds the apps' environment variables.
pub(super) fn store(folder: &Path, path: &Path, backup: &[u8]) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    durable::replace(path, backup, durable::PRIVATE).map(drop)
}
