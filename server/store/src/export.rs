//! Exports the history in batches, so that another master can replicate it.
//!
//! A *round* reads everything that was recorded since the previous round, one table after the other. Rounds overlap a
//! little, which is harmless, because storing a record twice gives one row.

use std::sync::atomic::Ordering;

use futures_util::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use sqlx::sqlite::SqliteRow;
use sqlx::{FromRow, Row as _};

use crate::{History, ReadError, Record};

/// Maximum batch size, in records and in bytes of JSON.
const PORTION: (usize, usize) = (500, 1 << 20);
/// Overlap between rounds, to catch records that were completed or queued shortly after their timestamp.
const OVERLAP_MS: i64 = 1_000;

/// A reader's position. The default starts at the beginning.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    /// The last round has read everything recorded before this time.
    read_ms: i64,
    round: Option<Round>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Round {
    /// Everything recorded before this time was stored when the round began.
    stored_ms: i64,
    table: Table,
    /// Time and id of the last row read.
    after: (i64, i64),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Table {
    Versions,
    Deployments,
    Tasks,
}

/// One batch of the history.
#[derive(Debug, Serialize, Deserialize)]
pub struct Export {
    /// The records; the reader may already have some of them.
    pub records: Vec<Record>,
    /// Where to continue.
    pub next: Bookmark,
}

impl Bookmark {
    /// Whether there is more to read right now.
    pub fn has_more(&self) -> bool {
        self.round.is_some()
    }
}

impl Table {
    fn query(self) -> &'static str {
        match self {
            Self::Versions => {
                "SELECT rowid, * FROM app_versions WHERE recorded_ms >= max($1, $2) \
                 AND (recorded_ms, rowid) > ($2, $3) ORDER BY recorded_ms, rowid"
            }
            // A deployment's row changes when it ends.
            Self::Deployments => {
                "SELECT rowid, * FROM deployments WHERE (recorded_ms >= $1 OR ended_ms >= $1) \
                 AND (recorded_ms, rowid) > ($2, $3) ORDER BY recorded_ms, rowid"
            }
            Self::Tasks => {
                "SELECT rowid, * FROM completed_tasks WHERE recorded_ms >= max($1, $2) \
                 AND (recorded_ms, rowid) > ($2, $3) ORDER BY recorded_ms, rowid"
            }
        }
    }

    fn record(self, row: &SqliteRow) -> sqlx::Result<Record> {
        Ok(match self {
            Self::Versions => Record::Version(Box::new(FromRow::from_row(row)?)),
            Self::Deployments => Record::Deployment(Box::new(FromRow::from_row(row)?)),
            Self::Tasks => Record::Task(Box::new(FromRow::from_row(row)?)),
        })
    }

    fn next(self) -> Option<Self> {
        match self {
            Self::Versions => Some(Self::Deployments),
            Self::Deployments => Some(Self::Tasks),
            Self::Tasks => None,
        }
    }
}

impl History {
    /// Returns the next batch after `from`.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub async fn export(&self, from: Bookmark) -> Result<Export, ReadError> {
        let stored_ms = self.shared.stored_ms.load(Ordering::Acquire);
        if from == (Bookmark { read_ms: stored_ms, round: None }) {
            return Ok(Export { records: Vec::new(), next: from });
        }
        let round =
            from.round.unwrap_or(Round { stored_ms, table: Table::Versions, after: (0, 0) });
        // The clock may have been set back.
        let read_ms = from.read_ms.min(round.stored_ms);
        read(&self.readers()?, read_ms, round).await.map_err(|error| self.failed(error))
    }
}

async fn read(readers: &sqlx::SqlitePool, read_ms: i64, round: Round) -> sqlx::Result<Export> {
    let query = sqlx::query(round.table.query())
        .bind(read_ms - OVERLAP_MS)
        .bind(round.after.0)
        .bind(round.after.1);
    let mut rows = query.fetch(readers);
    let (mut records, mut bytes) = (Vec::new(), 0);
    while let Some(row) = rows.try_next().await? {
        let record = round.table.record(&row)?;
        bytes += serde_json::to_vec(&record).map_or(0, |json| json.len());
        records.push(record);
        if records.len() >= PORTION.0 || bytes >= PORTION.1 {
            let after = (row.try_get("recorded_ms")?, row.try_get(0)?);
            return Ok(Export {
                records,
                next: Bookmark { read_ms, round: Some(Round { after, ..round }) },
            });
        }
    }
    let next = match round.table.next() {
        Some(table) => Bookmark { read_ms, round: Some(Round { table, after: (0, 0), ..round }) },
        None => Bookmark { read_ms: round.stored_ms, round: None },
    };
    Ok(Export { records, next })
}
