//! Reads records from the rows of a query, by the names of the columns.
//!
//! `sqlx` can derive this, but its macros would compile SQLite and tokio a second time, for the compiler's own use.

use sqlx::sqlite::SqliteRow;
use sqlx::types::Json;
use sqlx::{Error, FromRow, Row as _};

use crate::{AlertRecord, AuditRecord, Caller, DeploymentRecord, TaskRecord, VersionRecord};

/// Implements [`FromRow`]. The fields in braces have a column of the same name; the others follow with their values.
macro_rules! from_row {
    ($record:ident { $($column:ident),+ } $(, $field:ident: $read:expr)*) => {
        impl FromRow<'_, SqliteRow> for $record {
            fn from_row(row: &SqliteRow) -> Result<Self, Error> {
                Ok(Self {
                    $($column: row.try_get(stringify!($column))?,)+
                    $($field: $read(row, stringify!($field))?,)*
                })
            }
        }
    };
}

from_row! {
    TaskRecord {
        epoch, sequence, framework_id, framework, task_id, name, role, agent_id, host, executor_id, container, state,
        reason, message, cause, started_ms, ended_ms, resources, recorded_ms
    }
}
from_row! { Caller { client_ip, uri } }
from_row! { VersionRecord { version_ms, app_id, definition, recorded_ms }, caller: flattened }
from_row! {
    DeploymentRecord { version_ms, deployment_id, apps, steps, reason, ended_ms, recorded_ms },
    outcome: parsed, caller: flattened
}
from_row! { AlertRecord { id, ended_ms, alert, recorded_ms } }
from_row! {
    AuditRecord { id, recorded_ms, user, client_ip, request, action, omitted, outcome, status, is_relayed },
    subjects: json_list, changes: json_list
}

/// A value whose fields are columns of the same row.
fn flattened<'r, T: FromRow<'r, SqliteRow>>(row: &'r SqliteRow, _: &str) -> Result<T, Error> {
    T::from_row(row)
}

fn parsed<T>(row: &SqliteRow, column: &str) -> Result<T, Error>
where
    T: TryFrom<String, Error: std::error::Error + Send + Sync + 'static>,
{
    T::try_from(row.try_get(column)?)
        .map_err(|error| Error::ColumnDecode { index: column.to_owned(), source: error.into() })
}

fn json_list(row: &SqliteRow, column: &str) -> Result<Vec<String>, Error> {
    row.try_get(column).map(|Json(list)| list)
}
