//! Keeps the file small: deletes rows that are too old, and then keeps deleting the oldest remaining rows until the
//! file is within its size limit.
//!
//! This happens in small steps, so that no single transaction delays new records.

use sqlx::{AssertSqlSafe, SqliteConnection};

/// Maximum number of rows that one step deletes.
const STEP: i64 = 256;
/// Returns up to 64 free pages to the file system.
const VACUUM_STEP: &str = "PRAGMA incremental_vacuum(64)";
/// The tables that lose their oldest rows to the limit on size; each has an indexed column `recorded_ms`.
const TABLES: [&str; 4] = ["completed_tasks", "app_versions", "deployments", AUDIT];
const AUDIT: &str = "audit";
/// It gives way last, or the tasks of one crash loop would push out the alerts about it.
const ALERTS: &str = "alerts";

/// The audit trail has one entry for so many bytes of the limit to itself, which is about a quarter of the file. Otherwise a
/// flood of tasks would push it out.
const BYTES_PER_KEPT_AUDIT: i64 = 2_048;

/// The result of one step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// There may be more to delete.
    Again,
    /// Everything is within its limits.
    Done,
}

/// Deletes some of the rows that were recorded before `oldest_ms`. If there are no such rows and the content exceeds
/// `max_bytes`, deletes some of the oldest rows.
pub(crate) async fn step(
    connection: &mut SqliteConnection,
    oldest_ms: i64,
    max_bytes: i64,
) -> Result<Step, sqlx::Error> {
    let mut deleted = crate::audit::trim(connection, max_bytes, STEP).await?;
    for table in TABLES.into_iter().chain([ALERTS]) {
        deleted += delete(connection, table, oldest_ms).await?;
    }
    if deleted == 0 && used_bytes(connection).await? > max_bytes {
        let surplus = sqlx::query("SELECT 1 FROM audit ORDER BY recorded_ms LIMIT 1 OFFSET $1");
        let surplus =
            surplus.bind(max_bytes / BYTES_PER_KEPT_AUDIT).fetch_optional(&mut *connection).await?;
        let tables = TABLES.into_iter().filter(|it| *it != AUDIT || surplus.is_some());
        let table = match oldest_table(connection, &Vec::from_iter(tables)).await? {
            Some(table) => table,
            None => oldest_table(connection, &[AUDIT, ALERTS]).await?.unwrap_or(ALERTS),
        };
        deleted = delete(connection, table, i64::MAX).await?;
    }
    if deleted > 0 {
        sqlx::query(VACUUM_STEP).execute(connection).await?;
        return Ok(Step::Again);
    }
    Ok(Step::Done)
}

/// Deletes some of the oldest rows of `table` that were recorded before `before_ms`.
async fn delete(
    connection: &mut SqliteConnection,
    table: &'static str,
    before_ms: i64,
) -> Result<u64, sqlx::Error> {
    // No SQL injection is possible, because `table` is one of the constants.
    let sql = AssertSqlSafe(format!(
        "DELETE FROM {table} WHERE rowid IN \
         (SELECT rowid FROM {table} WHERE recorded_ms < $1 ORDER BY recorded_ms LIMIT $2)"
    ));
    let done = sqlx::query(sql).bind(before_ms).bind(STEP).execute(connection).await?;
    Ok(done.rows_affected())
}

/// Size of all pages in use, in bytes.
async fn used_bytes(connection: &mut SqliteConnection) -> Result<i64, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT (p.page_count - f.freelist_count) * s.page_size FROM pragma_page_count() AS p, \
         pragma_freelist_count() AS f, pragma_page_size() AS s",
    )
    .fetch_one(connection)
    .await
}

async fn oldest_table(
    connection: &mut SqliteConnection,
    tables: &[&'static str],
) -> Result<Option<&'static str>, sqlx::Error> {
    let mut oldest: Option<(i64, &'static str)> = None;
    for &table in tables {
        let sql = AssertSqlSafe(format!("SELECT min(recorded_ms) FROM {table}"));
        let first: Option<i64> = sqlx::query_scalar(sql).fetch_one(&mut *connection).await?;
        if let Some(first) = first
            && oldest.is_none_or(|(known, _)| first < known)
        {
            oldest = Some((first, table));
        }
    }
    Ok(oldest.map(|(_, table)| table))
}
