//! The alerts that have ended.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::{History, Page, PageQuery, ReadError};

/// An alert that has ended. Records are ordered by (`ended_ms`, `id`).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertRecord {
    pub id: i64,
    pub ended_ms: i64,
    /// The alert as JSON.
    pub alert: String,
    /// When this was recorded. Of two records with one id, the later counts.
    pub recorded_ms: i64,
}

impl History {
    /// Reads one page of the alerts with these ids that have ended at `since_ms` or later, the latest first.
    ///
    /// # Errors
    /// If the cursor is invalid or the file cannot be read.
    pub async fn alerts(
        &self,
        ids: RangeInclusive<i64>,
        since_ms: i64,
        page: &PageQuery,
    ) -> Result<Page<AlertRecord>, ReadError> {
        let (ended_ms, id) = page.numbers()?;
        let select = if ids.start() == ids.end() {
            "SELECT * FROM alerts WHERE id = $3 AND (ended_ms, id) < ($1, $2) AND ended_ms >= $5 LIMIT $6"
        } else {
            "SELECT * FROM alerts INDEXED BY alerts_by_end WHERE (ended_ms, id) < ($1, $2) \
             AND id BETWEEN $3 AND $4 AND ended_ms >= $5 ORDER BY ended_ms DESC, id DESC LIMIT $6"
        };
        let rows = sqlx::query_as::<_, AlertRecord>(select)
            .bind(ended_ms)
            .bind(id)
            .bind(ids.start())
            .bind(ids.end())
            .bind(since_ms)
            .bind(page.limit() + 1)
            .fetch_all(&self.readers().await?)
            .await;
        self.page(rows, page, |last| format!("{}-{}", last.ended_ms, last.id))
    }
}
