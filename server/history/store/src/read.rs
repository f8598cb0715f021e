//! Reads the history in pages, newest first.
//!
//! Each page includes a cursor, which is the position of its last row. Rows added later sort before the cursor, so they
//! do not shift the following pages. Readers cannot write, and never block the writer (WAL mode).

use std::sync::atomic::Ordering;
use std::time::Duration;

use sqlx::sqlite::SqlitePool;

use crate::file::is_damage;
use crate::record::{DeploymentRecord, Outcome, TaskRecord, VersionRecord};
use crate::writer::History;

/// Number of rows per page if the query specifies none.
const DEFAULT_LIMIT: u32 = 100;
/// Maximum number of rows per page.
const MAX_LIMIT: u32 = 1_000;
/// How long a read waits for the writer to open the file.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);

/// Which page to return.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PageQuery {
    /// Number of rows; 100 if absent, at most 1,000.
    pub limit: Option<u32>,
    /// The cursor returned with the previous page. If it is absent, the newest page is returned.
    pub cursor: Option<String>,
}

impl PageQuery {
    pub(crate) fn limit(&self) -> u32 {
        self.limit.unwrap_or(DEFAULT_LIMIT).clamp(1, MAX_LIMIT)
    }

    /// Parses the cursor into an epoch and a sequence number. Without a cursor, both are `i64::MAX`.
    pub(crate) fn numbers(&self) -> Result<(i64, i64), ReadError> {
        let Some(cursor) = &self.cursor else { return Ok((i64::MAX, i64::MAX)) };
        let bad = || ReadError::Cursor(cursor.clone());
        let (epoch, sequence) = cursor.split_once('-').ok_or_else(bad)?;
        Ok((epoch.parse().map_err(|_| bad())?, sequence.parse().map_err(|_| bad())?))
    }

    /// The position in the cursor, as a number and a name.
    fn number_and_name(&self) -> Result<(i64, &str), ReadError> {
        let Some(cursor) = &self.cursor else { return Ok((i64::MAX, "")) };
        let bad = || ReadError::Cursor(cursor.clone());
        let (version, name) = cursor.split_once('-').ok_or_else(bad)?;
        Ok((version.parse().map_err(|_| bad())?, name))
    }
}

/// One page, newest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page<T> {
    /// The rows.
    pub rows: Vec<T>,
    /// The cursor of the next page; `None` after the last one.
    pub next: Option<String>,
}

/// Selects tasks; absent fields match everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TaskFilter {
    /// Tasks of this framework.
    pub framework: Option<String>,
    /// Tasks with this id.
    pub task: Option<String>,
    /// Tasks that ran on this agent.
    pub agent: Option<String>,
    /// Tasks that ended in this state.
    pub state: Option<String>,
    /// Tasks that ended at this time or later.
    pub since_ms: Option<i64>,
    /// Tasks that ended before this time.
    pub until_ms: Option<i64>,
    /// Selects tasks that were recorded by a leader whose epoch is lower than this value.
    pub before_epoch: Option<i64>,
}

/// Selects versions of apps; absent fields match everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VersionFilter {
    /// Versions of this app.
    pub app: Option<String>,
    /// Versions created at this time or later.
    pub since_ms: Option<i64>,
    /// Versions created before this time.
    pub until_ms: Option<i64>,
}

/// Selects deployments; absent fields match everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeploymentFilter {
    /// The deployment with this id.
    pub id: Option<String>,
    /// Deployments that change this app.
    pub app: Option<String>,
    /// Deployments that change this app, or an app in this group. The root is the empty string.
    pub within: Option<String>,
    /// Deployments with this outcome.
    pub outcome: Option<Outcome>,
    /// Deployments requested at this time or later.
    pub since_ms: Option<i64>,
    /// Deployments requested before this time.
    pub until_ms: Option<i64>,
}

/// Why a page could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The cursor does not come from a page of this list.
    #[error("`{0}` is not a valid cursor for this list")]
    Cursor(String),
    /// The database file is not open.
    #[error("the history cannot be read at the moment")]
    Closed,
    /// SQLite reported an error.
    #[error("the history cannot be read")]
    Sql(#[source] sqlx::Error),
}

impl History {
    /// Reads one page of ended tasks, newest first.
    ///
    /// # Errors
    /// If the cursor is invalid or the file cannot be read.
    pub async fn tasks(
        &self,
        filter: &TaskFilter,
        page: &PageQuery,
    ) -> Result<Page<TaskRecord>, ReadError> {
        let (epoch, sequence) = page.numbers()?;
        let rows = sqlx::query_as::<_, TaskRecord>(
            "SELECT * FROM completed_tasks WHERE (epoch, sequence) < ($1, $2) \
             AND ($3 IS NULL OR framework_id = $3) AND ($4 IS NULL OR task_id = $4) \
             AND ($5 IS NULL OR agent_id = $5) AND (state = $6 OR $6 IS NULL AND state != 'TASK_UNREACHABLE') \
             AND ($7 IS NULL OR ended_ms >= $7) AND ($8 IS NULL OR ended_ms < $8) \
             AND ($9 IS NULL OR epoch < $9) \
             ORDER BY epoch DESC, sequence DESC LIMIT $10",
        )
        .bind(epoch)
        .bind(sequence)
        .bind(&filter.framework)
        .bind(&filter.task)
        .bind(&filter.agent)
        .bind(&filter.state)
        .bind(filter.since_ms)
        .bind(filter.until_ms)
        .bind(filter.before_epoch)
        .bind(page.limit() + 1)
        .fetch_all(&self.readers().await?)
        .await;
        self.page(rows, page, |last| format!("{}-{}", last.epoch, last.sequence))
    }

    /// The newest failed tasks of `framework`. A task counts as failed if it was lost, or neither finished nor was
    /// killed. Matches only task ids that start with `prefix`, and tasks that ended before `until_ms`.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub async fn failed_tasks(
        &self,
        framework: &str,
        prefix: &str,
        until_ms: i64,
        limit: u32,
    ) -> Result<Vec<TaskRecord>, ReadError> {
        // Unlike LIKE, a range condition uses the index and gives no special meaning to underscores.
        sqlx::query_as::<_, TaskRecord>(
            "SELECT * FROM completed_tasks WHERE framework_id = $1 \
             AND task_id >= $2 AND task_id < $2 || '~' \
             AND (state NOT IN ('TASK_FINISHED', 'TASK_KILLED') OR cause = 'machine_lost') AND ended_ms < $4 \
             ORDER BY ended_ms DESC LIMIT $3",
        )
        .bind(framework)
        .bind(prefix)
        .bind(limit.min(MAX_LIMIT))
        .bind(until_ms)
        .fetch_all(&self.readers().await?)
        .await
        .map_err(|error| self.failed(error))
    }

    /// The tasks of `framework` whose ids start with `prefix` and that ran at some time in `period_ms`, the last to end
    /// first.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub async fn tasks_during(
        &self,
        framework: &str,
        prefix: &str,
        period_ms: std::ops::Range<i64>,
        limit: u32,
    ) -> Result<Vec<TaskRecord>, ReadError> {
        sqlx::query_as::<_, TaskRecord>(
            "SELECT * FROM completed_tasks WHERE framework_id = $1 \
             AND task_id >= $2 AND task_id < $2 || '~' \
             AND state != 'TASK_UNREACHABLE' AND ended_ms >= $3 AND COALESCE(started_ms, ended_ms) < $4 \
             ORDER BY ended_ms DESC LIMIT $5",
        )
        .bind(framework)
        .bind(prefix)
        .bind(period_ms.start)
        .bind(period_ms.end)
        .bind(limit.min(MAX_LIMIT))
        .fetch_all(&self.readers().await?)
        .await
        .map_err(|error| self.failed(error))
    }

    /// App definitions, ordered by version.
    ///
    /// # Errors
    /// If the cursor is invalid or the file cannot be read.
    pub async fn versions(
        &self,
        filter: &VersionFilter,
        page: &PageQuery,
    ) -> Result<Page<VersionRecord>, ReadError> {
        let (version, app) = page.number_and_name()?;
        let rows = sqlx::query_as::<_, VersionRecord>(
            "SELECT * FROM app_versions WHERE (version_ms < $1 OR (version_ms = $1 AND app_id > $2)) \
             AND ($3 IS NULL OR app_id = $3) \
             AND ($4 IS NULL OR version_ms >= $4) AND ($5 IS NULL OR version_ms < $5) \
             ORDER BY version_ms DESC, app_id LIMIT $6",
        )
        .bind(version)
        .bind(app)
        .bind(&filter.app)
        .bind(filter.since_ms)
        .bind(filter.until_ms)
        .bind(page.limit() + 1)
        .fetch_all(&self.readers().await?)
        .await;
        self.page(rows, page, |last| format!("{}-{}", last.version_ms, last.app_id))
    }

    /// Deployments, ordered by the version that they create.
    ///
    /// # Errors
    /// If the cursor is invalid or the file cannot be read.
    pub async fn deployments(
        &self,
        filter: &DeploymentFilter,
        page: &PageQuery,
    ) -> Result<Page<DeploymentRecord>, ReadError> {
        let (version, id) = page.number_and_name()?;
        let rows = sqlx::query_as::<_, DeploymentRecord>(
            "SELECT * FROM deployments WHERE (version_ms < $1 OR (version_ms = $1 AND deployment_id > $2)) \
             AND ($3 IS NULL OR EXISTS (SELECT 1 FROM json_each(apps) WHERE value = $3)) \
             AND ($4 IS NULL OR outcome = $4) \
             AND ($5 IS NULL OR version_ms >= $5) AND ($6 IS NULL OR version_ms < $6) \
             AND ($7 IS NULL OR deployment_id = $7) \
             AND ($9 IS NULL OR EXISTS (SELECT 1 FROM json_each(apps) WHERE instr(value || '/', $9 || '/') = 1)) \
             ORDER BY version_ms DESC, deployment_id LIMIT $8",
        )
        .bind(version)
        .bind(id)
        .bind(&filter.app)
        .bind(filter.outcome.map(Outcome::name))
        .bind(filter.since_ms)
        .bind(filter.until_ms)
        .bind(&filter.id)
        .bind(page.limit() + 1)
        .bind(&filter.within)
        .fetch_all(&self.readers().await?)
        .await;
        self.page(rows, page, |last| format!("{}-{}", last.version_ms, last.deployment_id))
    }

    /// The newest stored version of any app.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub async fn newest_version(&self) -> Result<Option<i64>, ReadError> {
        let newest = sqlx::query_scalar("SELECT max(version_ms) FROM app_versions");
        newest.fetch_one(&self.readers().await?).await.map_err(|error| self.failed(error))
    }

    /// The read connections. The ports of a master answer before its writer has opened the file, so a read waits for
    /// the file unless the writer has reported a problem.
    pub(crate) async fn readers(&self) -> Result<SqlitePool, ReadError> {
        let mut status = self.status();
        tokio::select! {
            () = self.opened() => {}
            _ = status.wait_for(|status| status.problem.is_some()) => {}
            () = tokio::time::sleep(OPEN_TIMEOUT) => {}
        }
        self.shared.readers().ok_or(ReadError::Closed)
    }

    /// Converts the error. If the file is damaged, also notifies the writer.
    pub(crate) fn failed(&self, error: sqlx::Error) -> ReadError {
        if is_damage(&error) {
            self.shared.is_damaged.store(true, Ordering::Relaxed);
        }
        ReadError::Sql(error)
    }

    /// Turns the result of a query into a page. The query fetches one row more than the page size, to find out whether
    /// there is a next page. This function removes that extra row.
    pub(crate) fn page<T>(
        &self,
        rows: Result<Vec<T>, sqlx::Error>,
        query: &PageQuery,
        cursor: impl Fn(&T) -> String,
    ) -> Result<Page<T>, ReadError> {
        let mut rows = rows.map_err(|error| self.failed(error))?;
        let limit = query.limit() as usize;
        let has_more = rows.len() > limit;
        rows.truncate(limit);
        let next = rows.last().filter(|_| has_more).map(cursor);
        Ok(Page { rows, next })
    }
}
