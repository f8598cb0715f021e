//! A database of numbered blocks of bytes, which holds the series of use. It does not know what they mean.
//!
//! The file is opened when it is first needed, and again after any error. A damaged one is set aside.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use sqlx::SqliteConnection;
use sqlx::sqlite::SqlitePool;

use crate::file::{self, FileError, Open, Schema};

const SCHEMA: Schema = Schema {
    migrations: &[("blocks", include_str!("../../../../migrations/sqlite/use/0001_blocks.sql"))],
};
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// An id and its bytes.
pub type Block = (i64, Vec<u8>);

/// Why blocks could not be read or written.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct BlocksError(FileError);

/// The database.
pub struct Blocks {
    path: PathBuf,
    now_ms: Arc<dyn Fn() -> i64 + Send + Sync>,
    /// Held across a write, because SQLite has one writer.
    open: tokio::sync::Mutex<Option<Open>>,
    /// Those of `open`, so that a read need not wait for a write.
    readers: Mutex<Option<SqlitePool>>,
}

impl std::fmt::Debug for Blocks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Blocks").field(&self.path).finish()
    }
}

impl Blocks {
    /// The database at `path`. `now_ms` is the wall clock.
    pub fn new(path: PathBuf, now_ms: Arc<dyn Fn() -> i64 + Send + Sync>) -> Self {
        Self { path, now_ms, open: Default::default(), readers: Mutex::default() }
    }

    /// Adds blocks in one transaction. An id that exists keeps its bytes.
    pub async fn add(&self, blocks: Vec<Block>) -> Result<(), BlocksError> {
        self.write(|writer| {
            Box::pin(async move {
                sqlx::query("BEGIN IMMEDIATE").execute(&mut *writer).await?;
                for (id, data) in blocks {
                    let insert = sqlx::query("INSERT OR IGNORE INTO blocks VALUES ($1, $2)");
                    insert.bind(id).bind(data).execute(&mut *writer).await?;
                }
                sqlx::query("COMMIT").execute(writer).await.map(drop)
            })
        })
        .await
    }

    /// Removes blocks, and gives their space back to the disk.
    pub async fn remove(&self, ids: Range<i64>) -> Result<(), BlocksError> {
        self.write(move |writer| {
            Box::pin(async move {
                let delete = sqlx::query("DELETE FROM blocks WHERE id >= $1 AND id < $2");
                delete.bind(ids.start).bind(ids.end).execute(&mut *writer).await?;
                sqlx::query("PRAGMA incremental_vacuum").execute(writer).await.map(drop)
            })
        })
        .await
    }

    /// The blocks at every `stride`th of `ids`. The blocks between them are not touched.
    pub async fn every(&self, ids: Range<i64>, stride: i64) -> Result<Vec<Block>, BlocksError> {
        let select = sqlx::query_as(
            "WITH RECURSIVE wanted (id) AS (SELECT $1 UNION ALL SELECT id + $3 FROM wanted WHERE id + $3 < $2)
             SELECT id, data FROM wanted CROSS JOIN blocks USING (id)",
        );
        let select = select.bind(ids.start).bind(ids.end).bind(stride);
        self.checked(select.fetch_all(&self.readers().await?).await).await
    }

    /// The first blocks within `ids`, up to the one that reaches `max_bytes`.
    pub async fn first(
        &self,
        ids: Range<i64>,
        max_bytes: usize,
    ) -> Result<Vec<Block>, BlocksError> {
        let readers = self.readers().await?;
        let reading = async {
            let select = sqlx::query_as(
                "SELECT id, data FROM blocks WHERE id >= $1 AND id < $2 ORDER BY id",
            );
            let mut rows = select.bind(ids.start).bind(ids.end).fetch(&readers);
            let (mut blocks, mut bytes) = (Vec::<Block>::new(), 0);
            while bytes < max_bytes {
                let Some((id, data)): Option<Block> = rows.try_next().await? else { break };
                bytes += size_of_val(&id) + data.len();
                blocks.push((id, data));
            }
            Ok(blocks)
        };
        self.checked(reading.await).await
    }

    /// The lowest and the highest id within `ids`.
    pub async fn ends(&self, ids: Range<i64>) -> Result<Option<(i64, i64)>, BlocksError> {
        let select = sqlx::query_as(
            "SELECT (SELECT min(id) FROM blocks WHERE id >= $1 AND id < $2),
                    (SELECT max(id) FROM blocks WHERE id >= $1 AND id < $2)",
        );
        let found = select.bind(ids.start).bind(ids.end).fetch_one(&self.readers().await?).await;
        let (lowest, highest): (Option<i64>, Option<i64>) = self.checked(found).await?;
        Ok(lowest.zip(highest))
    }

    /// The size of the content, in bytes.
    pub async fn size(&self) -> Result<u64, BlocksError> {
        let select = sqlx::query_scalar(
            "SELECT (page_count - freelist_count) * page_size
             FROM pragma_page_count, pragma_freelist_count, pragma_page_size",
        );
        self.checked(select.fetch_one(&self.readers().await?).await).await
    }

    async fn write(
        &self,
        work: impl FnOnce(&mut SqliteConnection) -> BoxFuture<'_, Result<(), sqlx::Error>>,
    ) -> Result<(), BlocksError> {
        let written = {
            let mut open = self.open.lock().await;
            // Taken out meanwhile, so that a cancelled write drops the connection together with its transaction.
            let mut file = self.opened(open.take()).await?;
            let written = work(&mut file.writer).await;
            *open = Some(file);
            written
        };
        self.checked(written).await
    }

    async fn readers(&self) -> Result<SqlitePool, BlocksError> {
        if let Some(readers) = self.known_readers().clone() {
            return Ok(readers);
        }
        let mut open = self.open.lock().await;
        let file = self.opened(open.take()).await?;
        Ok(open.insert(file).readers.clone())
    }

    fn known_readers(&self) -> MutexGuard<'_, Option<SqlitePool>> {
        self.readers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn opened(&self, open: Option<Open>) -> Result<Open, BlocksError> {
        match open {
            Some(open) if open.is_still_at(&self.path).await => return Ok(open),
            Some(deleted) => self.close(deleted).await,
            None => {}
        }
        let opening = file::open(&self.path, &SCHEMA, BUSY_TIMEOUT, (self.now_ms)());
        let open = opening.await.map_err(BlocksError)?;
        *self.known_readers() = Some(open.readers.clone());
        Ok(open)
    }

    async fn close(&self, open: Open) {
        *self.known_readers() = None;
        open.close().await;
    }

    /// Closes the file after an error of SQLite, which also ends its transaction.
    async fn checked<T>(&self, outcome: Result<T, sqlx::Error>) -> Result<T, BlocksError> {
        let error = match outcome {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        let mut open = self.open.lock().await;
        if let Some(file) = open.take_if(|_| error.as_database_error().is_some()) {
            self.close(file).await;
            if file::is_damage(&error) {
                let (now, reason) = ((self.now_ms)(), error.to_string());
                file::set_aside(&self.path, now, &reason).await.map_err(BlocksError)?;
            }
        }
        Err(BlocksError(error.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn blocks(folder: &tempfile::TempDir) -> Blocks {
        Blocks::new(folder.path().join("use.sqlite"), Arc::new(|| 7))
    }

    fn ids(blocks: Vec<Block>) -> Vec<i64> {
        blocks.into_iter().map(|(id, _)| id).collect()
    }

    #[tokio::test]
    async fn blocks_are_read_by_stride_and_by_size_and_their_space_comes_back() {
        let folder = tempfile::tempdir().unwrap();
        let blocks = blocks(&folder);
        blocks.add((10..40).map(|id| (id, vec![1; 10_000])).collect()).await.unwrap();
        blocks.add(vec![(10, vec![2])]).await.unwrap();
        assert_eq!(ids(blocks.every(5..35, 10).await.unwrap()), [15, 25]);
        assert_eq!(ids(blocks.first(0..99, 25_000).await.unwrap()), [10, 11, 12]);
        assert!(blocks.size().await.unwrap() > 300_000);
        blocks.remove(0..38).await.unwrap();
        assert_eq!(blocks.ends(0..99).await.unwrap(), Some((38, 39)));
        assert_eq!(blocks.ends(0..38).await.unwrap(), None);
        assert!(blocks.size().await.unwrap() < 100_000);
    }

    #[tokio::test]
    async fn a_damaged_or_deleted_file_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let (blocks, path) = (blocks(&folder), folder.path().join("use.sqlite"));
        std::fs::write(&path, "not a database").unwrap();
        blocks.add(vec![(1, vec![1])]).await.unwrap();
        assert!(folder.path().join("use.sqlite.damaged-7").exists());
        std::fs::remove_file(&path).unwrap();
        blocks.add(vec![(2, vec![2])]).await.unwrap();
        assert_eq!(blocks.first(0..9, 99).await.unwrap(), [(2, vec![2])]);
    }
}
