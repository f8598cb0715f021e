//! The database table that holds the audit trail.

use serde::{Deserialize, Serialize};
use sqlx::SqliteConnection;

use crate::{History, Page, PageQuery, ReadError};

/// Used to cap the number of audit records for failed anonymous requests, so that such records cannot fill the
/// database. The cap is the database's size limit in bytes divided by this value.
const BYTES_PER_ANONYMOUS_FAILURE: i64 = 32 << 10;

/// A request that made or attempted a change. Records are ordered by (`recorded_ms`, `id`).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The request's id, which is the same on every master that handled it.
    pub id: i64,
    /// When the request ended.
    pub recorded_ms: i64,
    /// The authenticated user, if any.
    pub user: Option<String>,
    /// Address of the client.
    pub client_ip: Option<String>,
    /// Method and path.
    pub request: String,
    /// The requested action, such as `SCALE_APP`.
    pub action: Option<String>,
    /// Names of the objects that the request targeted.
    pub subjects: Vec<String>,
    /// Versions of the change records that it created.
    pub changes: Vec<String>,
    /// How many subjects were left out of this record. In a summary record, this is instead the number of requests that
    /// were not recorded.
    pub omitted: u32,
    /// `done`, `refused`, `failed` or `unknown`.
    pub outcome: String,
    /// The HTTP status, if there was an answer.
    pub status: Option<u16>,
    /// Whether the leader wrote this record for a request that another master forwarded. Such a record replaces the
    /// record that the forwarding master wrote for the same request.
    pub is_relayed: bool,
}

/// Selects audit records; absent fields match everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditFilter {
    /// Requests of this user.
    pub user: Option<String>,
    /// Requests from this address.
    pub client_ip: Option<String>,
    /// Selects records whose request, action or subjects contain this text, ignoring ASCII case. An id also
    /// selects the records of a group above it that omit subjects, since it may be among those.
    pub text: Option<String>,
    /// Selects the requests about this app or group that made no change record, except those that were refused for lack
    /// of credentials. The root is the empty string.
    pub without_change: Option<String>,
    /// Requests with this outcome.
    pub outcome: Option<String>,
    /// Requests that ended at this time or later.
    pub since_ms: Option<i64>,
    /// Requests that ended before this time.
    pub until_ms: Option<i64>,
}

impl History {
    /// Reads one page of the audit trail, newest first.
    ///
    /// # Errors
    /// If the cursor is invalid or the file cannot be read.
    pub async fn audit(
        &self,
        filter: &AuditFilter,
        page: &PageQuery,
    ) -> Result<Page<AuditRecord>, ReadError> {
        let (recorded_ms, id) = page.numbers()?;
        let rows = sqlx::query_as::<_, AuditRecord>(
            "SELECT * FROM audit WHERE (recorded_ms, id) < ($1, $2) \
             AND ($3 IS NULL OR user = $3) AND ($4 IS NULL OR client_ip = $4) \
             AND ($5 IS NULL OR instr(lower(request || ' ' || coalesce(action, '') || subjects), lower($5)) \
                  OR (omitted > 0 AND EXISTS (SELECT 1 FROM json_each(subjects) WHERE instr($5, rtrim(value, '/') || '/') = 1))) \
             AND ($6 IS NULL OR outcome = $6) \
             AND ($7 IS NULL OR recorded_ms >= $7) AND ($8 IS NULL OR recorded_ms < $8) \
             AND ($10 IS NULL OR (changes = '[]' AND (user IS NOT NULL OR outcome != 'refused') \
                  AND (EXISTS (SELECT 1 FROM json_each(subjects) WHERE instr(value || '/', $10 || '/') = 1) \
                  OR instr(replace(request, '//', '/') || '/', ' /v2/apps' || $10 || '/') \
                  OR instr(replace(request, '//', '/') || '/', ' /v2/groups' || $10 || '/')))) \
             ORDER BY recorded_ms DESC, id DESC LIMIT $9",
        )
        .bind(recorded_ms)
        .bind(id)
        .bind(&filter.user)
        .bind(&filter.client_ip)
        .bind(&filter.text)
        .bind(&filter.outcome)
        .bind(filter.since_ms)
        .bind(filter.until_ms)
        .bind(page.limit() + 1)
        .bind(&filter.without_change)
        .fetch_all(&self.readers().await?)
        .await;
        self.page(rows, page, |last| format!("{}-{}", last.recorded_ms, last.id))
    }
}

/// Limits the number of records of failed anonymous requests, keeping the newest. The limit is derived from
/// `max_bytes`. One call deletes at most `max_rows` records.
pub(crate) async fn trim(
    connection: &mut SqliteConnection,
    max_bytes: i64,
    max_rows: i64,
) -> sqlx::Result<u64> {
    let query = sqlx::query(
        "DELETE FROM audit WHERE id IN (SELECT id FROM audit WHERE user IS NULL AND outcome != 'done' \
         ORDER BY recorded_ms DESC LIMIT $1 OFFSET $2)",
    );
    let done = query
        .bind(max_rows)
        .bind(max_bytes / BYTES_PER_ANONYMOUS_FAILURE)
        .execute(connection)
        .await?;
    Ok(done.rows_affected())
}
