//! Exports the history in batches, so that another master can replicate it.
//!
//! A *round* reads everything that was recorded since the previous round, one table after the other. Rounds overlap a
//! little, which is harmless, because storing a record is idempotent.

use std::sync::atomic::Ordering;

use futures_util::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use sqlx::sqlite::SqliteRow;
use sqlx::{FromRow, Row as _};

use crate::{History, ReadError, Record};

/// Maximum batch size, in records and in bytes of their values.
const MAX_BATCH: (usize, usize) = (500, 1 << 20);
/// How far each export round overlaps the previous round. The overlap catches records that were completed or queued
/// slightly later than their timestamp says.
const OVERLAP_MS: i64 = 1_000;

/// A reader that is at most so far behind gets no round for copies alone, since it asks their sources too.
const CLOSE_BEHIND_MS: i64 = 3_000;

/// A reader's position in the export. The default value starts at the beginning.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    /// The reader has read all records up to this time. Updated at the end of each export round.
    read_ms: i64,
    round: Option<Round>,
    /// Masters of 0.32.0 export the audit trail only if this is set. Later ones do not read it.
    #[serde(default)]
    wants_audit: bool,
    /// The same for alerts.
    #[serde(default)]
    wants_alerts: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Round {
    /// All records older than this time were already in the file when the round began.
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
    Audit,
    Alerts,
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
    /// Makes this bookmark request the audit trail and the alerts as well, also of a master of 0.32.0.
    pub fn with_audit(self) -> Self {
        Self { wants_audit: true, wants_alerts: true, ..self }
    }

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
            // Also match on `ended_ms`, because a deployment's row is updated when the deployment ends. A round
            // begins with the oldest of those.
            Self::Deployments => {
                "SELECT rowid, * FROM deployments INDEXED BY deployments_by_age \
                 WHERE recorded_ms >= CASE WHEN $2 > 0 THEN $2 ELSE ( \
                     SELECT min($1, coalesce(min(recorded_ms), $1)) FROM deployments \
                     INDEXED BY deployments_by_end WHERE ended_ms >= $1) END \
                 AND (recorded_ms >= $1 OR ended_ms >= $1) \
                 AND (+recorded_ms, rowid) > ($2, $3) ORDER BY recorded_ms, rowid"
            }
            Self::Audit => {
                "SELECT rowid, * FROM audit WHERE recorded_ms >= max($1, $2) \
                 AND (recorded_ms, rowid) > ($2, $3) ORDER BY recorded_ms, rowid"
            }
            Self::Alerts => {
                "SELECT rowid, * FROM alerts WHERE recorded_ms >= max($1, $2) \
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
            Self::Audit => Record::Audit(Box::new(FromRow::from_row(row)?)),
            Self::Alerts => Record::Alert(Box::new(FromRow::from_row(row)?)),
            Self::Tasks => Record::Task(Box::new(FromRow::from_row(row)?)),
        })
    }

    fn next(self) -> Option<Self> {
        match self {
            Self::Versions => Some(Self::Deployments),
            Self::Deployments => Some(Self::Tasks),
            Self::Tasks => Some(Self::Audit),
            Self::Audit => Some(Self::Alerts),
            Self::Alerts => None,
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
        let lacks_only_copies = self.shared.own_stored_ms.load(Ordering::Relaxed) <= from.read_ms
            && (0..=CLOSE_BEHIND_MS).contains(&stored_ms.saturating_sub(from.read_ms));
        if (from.read_ms == stored_ms || lacks_only_copies) && !from.has_more() {
            return Ok(Export {
                records: Vec::new(),
                next: Bookmark { read_ms: stored_ms, ..from },
            });
        }
        let round =
            from.round.unwrap_or(Round { stored_ms, table: Table::Versions, after: (0, 0) });
        // If the clock was set back, `read_ms` may be later than the timestamps of the newest records. Clamp `read_ms`,
        // so that the export does not skip those records.
        let from = Bookmark { read_ms: from.read_ms.min(round.stored_ms), ..from };
        read(&self.readers().await?, from, round).await.map_err(|error| self.failed(error))
    }
}

async fn read(readers: &sqlx::SqlitePool, from: Bookmark, round: Round) -> sqlx::Result<Export> {
    let query = sqlx::query(round.table.query())
        .bind(from.read_ms - OVERLAP_MS)
        .bind(round.after.0)
        .bind(round.after.1);
    let mut rows = query.fetch(readers);
    let (mut records, mut bytes) = (Vec::new(), 0);
    while let Some(row) = rows.try_next().await? {
        let after = (row.try_get("recorded_ms")?, row.try_get(0)?);
        records.push(round.table.record(&row)?);
        bytes += (0..row.len())
            .map(|column| row.try_get_unchecked(column).map_or(0, <[u8]>::len))
            .sum::<usize>();

        if records.len() >= MAX_BATCH.0 || bytes >= MAX_BATCH.1 {
            return Ok(Export {
                records,
                next: Bookmark { round: Some(Round { after, ..round }), ..from },
            });
        }
    }
    let next = match round.table.next() {
        Some(table) => Bookmark { round: Some(Round { table, after: (0, 0), ..round }), ..from },
        None => Bookmark { read_ms: round.stored_ms, round: None, ..from },
    };
    Ok(Export { records, next })
}

#[cfg(test)]
mod tests {
    use sqlx::{Connection as _, SqliteConnection};

    use super::*;
    use crate::file::HISTORY;

    #[tokio::test]
    async fn deployments_that_have_just_ended_are_found_without_reading_the_older_ones() {
        let fill = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000) \
            INSERT INTO deployments SELECT i, i, '[]', '[]', 'succeeded', NULL, i + 5, NULL, NULL, i FROM n";
        let mut file = SqliteConnection::connect("sqlite::memory:").await.unwrap();
        for statements in HISTORY.migrations.iter().map(|it| it.1).chain([fill]) {
            sqlx::query(statements).execute(&mut file).await.unwrap();
        }
        // Fails the query after that many of SQLite's instructions.
        file.lock_handle().await.unwrap().set_progress_handler(1_000, || false);
        let query = sqlx::query(Table::Deployments.query()).bind(10_000).bind(0).bind(0);
        assert_eq!(query.fetch_all(&mut file).await.unwrap().len(), 6);
    }
}
