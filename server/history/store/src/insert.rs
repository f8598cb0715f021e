//! Turns records into rows. Inserting a record again has no effect except to fill in values that were previously
//! unknown.
//!
//! Each statement is a round trip to SQLite's thread, which costs more than a row does. So a batch has one for each table.

use sqlx::query_builder::Separated;
use sqlx::{QueryBuilder, Sqlite, SqliteConnection};

use crate::alerts::AlertRecord;
use crate::audit::AuditRecord;
use crate::record::{DeploymentRecord, Outcome, Record, TaskRecord, VersionRecord};

type Values<'a> = Separated<'a, Sqlite, &'static str>;

trait Row {
    /// The table and its columns.
    const INTO: &str;
    const ON_CONFLICT: &str;

    fn bind(&self, values: Values<'_>);
}

/// Stores the records as if one after the other.
pub(crate) async fn insert(
    connection: &mut SqliteConnection,
    records: &[Record],
) -> sqlx::Result<()> {
    let (mut tasks, mut versions, mut deployments, mut entries) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut alerts = Vec::new();
    for record in records {
        match record {
            Record::Task(task) => tasks.push(&**task),
            Record::Version(version) => versions.push(&**version),
            Record::Deployment(deployment) => deployments.push(&**deployment),
            Record::Audit(entry) => entries.push(&**entry),
            Record::Alert(alert) => alerts.push(&**alert),
            Record::Resumed { running, at_ms } => {
                insert_rows(connection, std::mem::take(&mut deployments)).await?;
                end_unseen(connection, running, *at_ms).await?;
            }
        }
    }
    insert_rows(connection, tasks).await?;
    insert_rows(connection, versions).await?;
    insert_rows(connection, deployments).await?;
    insert_rows(connection, alerts).await?;
    insert_rows(connection, entries).await
}

async fn insert_rows<R: Row>(connection: &mut SqliteConnection, rows: Vec<&R>) -> sqlx::Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    let mut statement = QueryBuilder::new(format!("INSERT INTO {} ", R::INTO));
    statement
        .push_values(rows, |values, row| row.bind(values))
        .push(" ON CONFLICT ")
        .push(R::ON_CONFLICT);
    // Its text depends on the number of rows, so caching it would only take memory.
    statement.build().persistent(false).execute(connection).await.map(drop)
}

impl Row for TaskRecord {
    const INTO: &str = "completed_tasks (epoch, sequence, framework_id, framework, task_id, name, role, agent_id, \
         host, executor_id, container, state, reason, message, cause, started_ms, ended_ms, resources, recorded_ms)";
    const ON_CONFLICT: &str = "DO NOTHING";

    fn bind(&self, mut values: Values<'_>) {
        values
            .push_bind(self.epoch)
            .push_bind(self.sequence)
            .push_bind(&self.framework_id)
            .push_bind(&self.framework)
            .push_bind(&self.task_id)
            .push_bind(&self.name)
            .push_bind(&self.role)
            .push_bind(&self.agent_id)
            .push_bind(&self.host)
            .push_bind(&self.executor_id)
            .push_bind(&self.container)
            .push_bind(&self.state)
            .push_bind(&self.reason)
            .push_bind(&self.message)
            .push_bind(&self.cause)
            .push_bind(self.started_ms)
            .push_bind(self.ended_ms)
            .push_bind(&self.resources)
            .push_bind(self.recorded_ms);
    }
}

impl Row for VersionRecord {
    const INTO: &str = "app_versions (version_ms, app_id, definition, client_ip, uri, recorded_ms)";
    const ON_CONFLICT: &str = "(version_ms, app_id) DO UPDATE SET client_ip = excluded.client_ip, uri = excluded.uri \
         WHERE client_ip IS NULL AND excluded.client_ip IS NOT NULL";

    fn bind(&self, mut values: Values<'_>) {
        values
            .push_bind(self.version_ms)
            .push_bind(&self.app_id)
            .push_bind(&self.definition)
            .push_bind(&self.caller.client_ip)
            .push_bind(&self.caller.uri)
            .push_bind(self.recorded_ms);
    }
}

impl Row for DeploymentRecord {
    const INTO: &str = "deployments (version_ms, deployment_id, apps, steps, outcome, reason, ended_ms, client_ip, \
         uri, recorded_ms)";
    /// A stored outcome of `succeeded` or `failed` is final, and a new outcome of `running` never replaces the stored one.
    const ON_CONFLICT: &str = "(version_ms, deployment_id) DO UPDATE SET \
         client_ip = coalesce(client_ip, excluded.client_ip), uri = coalesce(uri, excluded.uri), \
         reason = CASE WHEN outcome IN ('succeeded', 'failed') OR excluded.outcome = 'running' THEN reason \
         ELSE excluded.reason END, \
         ended_ms = CASE WHEN outcome IN ('succeeded', 'failed') OR excluded.outcome = 'running' THEN ended_ms \
         ELSE excluded.ended_ms END, \
         outcome = CASE WHEN outcome IN ('succeeded', 'failed') OR excluded.outcome = 'running' THEN outcome \
         ELSE excluded.outcome END";

    fn bind(&self, mut values: Values<'_>) {
        values
            .push_bind(self.version_ms)
            .push_bind(&self.deployment_id)
            .push_bind(&self.apps)
            .push_bind(&self.steps)
            .push_bind(self.outcome.name())
            .push_bind(&self.reason)
            .push_bind(self.ended_ms)
            .push_bind(&self.caller.client_ip)
            .push_bind(&self.caller.uri)
            .push_bind(self.recorded_ms);
    }
}

impl Row for AuditRecord {
    const INTO: &str = "audit (id, recorded_ms, user, client_ip, request, action, subjects, changes, omitted, \
         outcome, status, is_relayed)";
    const ON_CONFLICT: &str = "(id) DO UPDATE SET \
         recorded_ms = excluded.recorded_ms, user = excluded.user, client_ip = excluded.client_ip, \
         request = excluded.request, action = excluded.action, subjects = excluded.subjects, \
         changes = excluded.changes, omitted = excluded.omitted, outcome = excluded.outcome, \
         status = excluded.status, is_relayed = excluded.is_relayed \
         WHERE is_relayed < excluded.is_relayed";

    fn bind(&self, mut values: Values<'_>) {
        values
            .push_bind(self.id)
            .push_bind(self.recorded_ms)
            .push_bind(&self.user)
            .push_bind(&self.client_ip)
            .push_bind(&self.request)
            .push_bind(&self.action)
            .push_bind(serde_json::Value::from(self.subjects.clone()).to_string())
            .push_bind(serde_json::Value::from(self.changes.clone()).to_string())
            .push_bind(self.omitted)
            .push_bind(&self.outcome)
            .push_bind(self.status)
            .push_bind(self.is_relayed);
    }
}

impl Row for AlertRecord {
    const INTO: &str = "alerts (id, ended_ms, alert, recorded_ms)";
    const ON_CONFLICT: &str = "(id) DO UPDATE SET ended_ms = excluded.ended_ms, alert = excluded.alert, \
         recorded_ms = excluded.recorded_ms WHERE recorded_ms < excluded.recorded_ms";

    fn bind(&self, mut values: Values<'_>) {
        values
            .push_bind(self.id)
            .push_bind(self.ended_ms)
            .push_bind(&self.alert)
            .push_bind(self.recorded_ms);
    }
}

async fn end_unseen(
    connection: &mut SqliteConnection,
    running: &[String],
    at_ms: i64,
) -> Result<(), sqlx::Error> {
    sqlx::query(
        "UPDATE deployments SET outcome = $1, ended_ms = $2 WHERE outcome = $3 \
         AND deployment_id NOT IN (SELECT value FROM json_each($4))",
    )
    .bind(Outcome::Unseen.name())
    .bind(at_ms)
    .bind(Outcome::Running.name())
    .bind(serde_json::Value::from(running.to_vec()).to_string())
    .execute(connection)
    .await?;
    Ok(())
}
