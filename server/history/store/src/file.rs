//! Opens a database of the history and migrates it to the current schema. An unusable file is set aside (renamed).

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sqlx::migrate::{MigrateError, Migration, MigrationType, Migrator};
use sqlx::pool::PoolOptions;
use sqlx::sqlite::{
    SqliteAutoVacuum, SqliteConnectOptions, SqliteJournalMode, SqlitePool, SqliteSynchronous,
};
use sqlx::{ConnectOptions as _, Connection as _, SqlStr, SqliteConnection};
use tracing::{info, warn};

/// The tables of one database.
pub(crate) struct Schema {
    /// The names and statements of the migrations from an empty file, numbered from 1. The database keeps a checksum of
    /// each, so a released migration must never change.
    pub(crate) migrations: &'static [(&'static str, &'static str)],
}

pub(crate) const HISTORY: Schema = Schema {
    migrations: &[
        ("history", include_str!("../../../../migrations/sqlite/0001_history.sql")),
        (
            "audit, alerts and causes",
            include_str!("../../../../migrations/sqlite/0002_audit_alerts_causes.sql"),
        ),
    ],
};

/// SQLite's sidecar files. They must never be carried over from an old database to a new one.
const SIDECAR_SUFFIXES: [&str; 2] = ["-wal", "-shm"];
/// Suffix for a file that is set aside; a timestamp follows it.
const DAMAGED: &str = ".damaged-";
/// Maximum number of read connections.
const READERS: u32 = 2;
/// How long a reader waits for a connection.
const READER_WAIT: Duration = Duration::from_secs(2);
/// How long an idle read connection stays open.
const READER_IDLE: Duration = Duration::from_secs(30);

/// Why the file cannot be used at the moment.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FileError {
    /// A file could not be renamed, removed or inspected.
    #[error("cannot access {path}")]
    Access {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    /// SQLite reported an error.
    #[error(transparent)]
    Sql(#[from] sqlx::Error),
    /// Migrating to the current schema failed.
    #[error(transparent)]
    Migrate(#[from] MigrateError),
}

impl FileError {
    /// Whether the error is caused by the file's content, rather than by the disk, the folder or another process.
    fn is_damage(&self) -> bool {
        match self {
            Self::Access { .. } => false,
            Self::Sql(error) => is_damage(error),
            Self::Migrate(
                MigrateError::Execute(error) | MigrateError::ExecuteMigration(error, _),
            ) => is_damage(error) || is_foreign(error),
            // Any other migration error means that the file's schema is unknown. A newer version of Ekiden, or another
            // program, must have created the file.
            Self::Migrate(_) => true,
        }
    }
}

/// The extended error code, if the error comes from SQLite.
fn code(error: &sqlx::Error) -> Option<u32> {
    let code = error.as_database_error()?.code()?;
    code.parse::<u32>().ok()
}

/// Whether SQLite considers the content of the file corrupt. A value that this version cannot read does not count as
/// corruption, because a newer version may have stored it.
pub(crate) fn is_damage(error: &sqlx::Error) -> bool {
    const CORRUPT: u32 = 11;
    const NOT_A_DATABASE: u32 = 26;
    const SHORT_READ: u32 = 522;
    code(error)
        .is_some_and(|code| code == SHORT_READ || matches!(code & 0xff, CORRUPT | NOT_A_DATABASE))
}

/// Whether the error means that a migration found unexpected tables.
fn is_foreign(error: &sqlx::Error) -> bool {
    const ERROR: u32 = 1;
    code(error) == Some(ERROR)
}

/// The open history file and its connections.
#[derive(Debug)]
pub(crate) struct Open {
    pub(crate) writer: SqliteConnection,
    pub(crate) readers: SqlitePool,
    /// Identifies the file, even if it is renamed.
    inode: u64,
}

impl Open {
    /// Whether the open file is still the one at `path`.
    pub(crate) async fn is_still_at(&self, path: &Path) -> bool {
        inode(path).await.is_ok_and(|inode| inode == self.inode)
    }

    /// Closes all connections.
    pub(crate) async fn close(self) {
        self.readers.close().await;
        if let Err(error) = self.writer.close().await {
            warn!(%error, "could not close the history file cleanly: {error}");
        }
    }
}

fn migrator(schema: &Schema) -> Migrator {
    let migrations = (1..).zip(schema.migrations).map(|(number, &(name, sql))| {
        Migration::new(number, name.into(), MigrationType::Simple, SqlStr::from_static(sql), false)
    });
    Migrator::with_migrations(migrations.collect())
}

async fn inode(path: &Path) -> Result<u64, FileError> {
    let access = |source| FileError::Access { path: path.to_owned(), source };
    Ok(tokio::fs::metadata(path).await.map_err(access)?.ino())
}

/// Keeps SQLite's WAL index on the heap, where only this process's connections can use it.
///
/// Otherwise the index would be a memory-mapped file. On copy-on-write file systems such as btrfs, writing to a mapping
/// while the disk is full kills the whole process with SIGBUS.
pub(crate) const VFS: &str = "unix-excl";

/// Opens the file at `path`. If the file is damaged, sets it aside under a name that contains `now_ms`, and creates a
/// new file.
pub(crate) async fn open(
    path: &Path,
    schema: &Schema,
    busy_timeout: Duration,
    now_ms: i64,
) -> Result<Open, FileError> {
    match try_open(path, schema, busy_timeout).await {
        Err(error) if error.is_damage() => {
            set_aside(path, now_ms, &error.to_string()).await?;
            try_open(path, schema, busy_timeout).await
        }
        opened => opened,
    }
}

async fn try_open(path: &Path, schema: &Schema, busy_timeout: Duration) -> Result<Open, FileError> {
    if !tokio::fs::try_exists(path).await.unwrap_or(false) {
        // The database was deleted. Remove any leftover WAL files so that they are not applied to the new database.
        for sidecar in sidecars(path) {
            remove_if_exists(&sidecar).await?;
        }
    }
    let options = SqliteConnectOptions::new()
        .filename(path)
        .vfs(VFS)
        .busy_timeout(busy_timeout)
        // In KiB for each connection. The kernel caches the file for all of them.
        .pragma("cache_size", "-512")
        .disable_statement_logging();
    let writing = options
        .clone()
        .create_if_missing(true)
        .auto_vacuum(SqliteAutoVacuum::Incremental)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Normal);
    let mut writer = SqliteConnection::connect_with(&writing).await?;
    // Use `run_direct` rather than `run`. The future that `run` returns cannot be spawned, because the compiler cannot
    // prove that it is `Send` for every lifetime of the connection.
    migrator(schema).run_direct(None, &mut writer, false).await?;
    let readers = PoolOptions::new()
        .max_connections(READERS)
        .acquire_timeout(READER_WAIT)
        .idle_timeout(READER_IDLE)
        .connect_lazy_with(options.read_only(true));
    Ok(Open { inode: inode(path).await?, writer, readers })
}

/// Renames an unusable file, so that a new one can be created without destroying any data. Only the most recently
/// renamed file is kept.
pub(crate) async fn set_aside(path: &Path, now_ms: i64, reason: &str) -> Result<(), FileError> {
    let aside = suffixed(path, &format!("{DAMAGED}{now_ms}"));
    let access = |source| FileError::Access { path: path.to_owned(), source };
    match tokio::fs::rename(path, &aside).await {
        Ok(()) => warn!(
            path = %path.display(),
            "the history file {} cannot be used ({reason}); renaming it to {} and creating a new one",
            path.display(),
            aside.display(),
        ),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            info!("the history file {} is gone; creating a new one", path.display());
        }
        Err(error) => return Err(access(error)),
    }
    for sidecar in sidecars(path) {
        remove_if_exists(&sidecar).await?;
    }
    remove_older(path, &aside).await;
    Ok(())
}

/// Removes damaged history files that were set aside earlier, so that repeated corruption does not fill the disk.
async fn remove_older(path: &Path, newest: &Path) {
    let Some(name) = path.file_name() else { return };
    let mut prefix = name.to_owned();
    prefix.push(DAMAGED);
    let Ok(mut entries) = tokio::fs::read_dir(folder_of(path)).await else { return };
    while let Ok(Some(entry)) = entries.next_entry().await {
        let name = entry.file_name();
        let is_ours = name.as_encoded_bytes().starts_with(prefix.as_encoded_bytes());
        if is_ours
            && Some(name.as_os_str()) != newest.file_name()
            && let Err(error) = remove_if_exists(&entry.path()).await
        {
            warn!("could not remove an older damaged history file: {error}");
        }
    }
}

/// The folder that contains `path`. For a bare file name, returns the current folder rather than an
/// unusable empty path.
fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

fn sidecars(path: &Path) -> [PathBuf; 2] {
    SIDECAR_SUFFIXES.map(|suffix| suffixed(path, suffix))
}

fn suffixed(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

async fn remove_if_exists(path: &Path) -> Result<(), FileError> {
    match tokio::fs::remove_file(path).await {
        Err(source) if source.kind() != std::io::ErrorKind::NotFound => {
            Err(FileError::Access { path: path.to_owned(), source })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_keeps_its_rows_with_or_without_what_earlier_releases_added_at_each_start() {
        let task = "INSERT INTO completed_tasks VALUES \
            (1, 2, 'F', 'f', 't', 'n', '*', 'S0', 'h', 'e', NULL, 'TASK_FAILED', NULL, 'why', 3, 4, '', 5)";
        let added = "ALTER TABLE completed_tasks ADD COLUMN cause TEXT; \
            UPDATE completed_tasks SET cause = 'exited:3'; \
            CREATE TABLE alerts (id INTEGER PRIMARY KEY, ended_ms, alert, recorded_ms); \
            INSERT INTO alerts VALUES (1, 2, '{}', 3)";
        for (more, cause, alerts) in [("", None, 0), (added, Some("exited:3".to_owned()), 1)] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("history.sqlite");
            let first = Schema { migrations: &HISTORY.migrations[..1] };
            let mut earlier = try_open(&path, &first, READER_WAIT).await.unwrap();
            for statements in [task, more] {
                sqlx::query(statements).execute(&mut earlier.writer).await.unwrap();
            }
            earlier.close().await;
            let mut today = try_open(&path, &HISTORY, READER_WAIT).await.unwrap();
            let query = "SELECT message, recorded_ms, cause, (SELECT count(*) FROM alerts) FROM completed_tasks";
            let rows: Vec<(String, i64, Option<String>, i64)> =
                sqlx::query_as(query).fetch_all(&mut today.writer).await.unwrap();
            assert_eq!(rows, [("why".to_owned(), 5, cause, alerts)]);
        }
    }

    #[tokio::test]
    async fn only_the_newest_damaged_file_is_kept_even_for_a_bare_file_name() {
        // A file name without a folder is resolved against the working directory. All tests in this process share that
        // directory, so use a distinctive name.
        let bare = format!("history-{}.sqlite", std::process::id());
        let path = Path::new(&bare);
        let mut aside = Vec::new();
        for now_ms in [1, 2] {
            tokio::fs::write(path, "not a database").await.unwrap();
            set_aside(path, now_ms, "for a test").await.unwrap();
            aside.push(suffixed(path, &format!("{DAMAGED}{now_ms}")));
        }
        let existing: Vec<_> = aside.iter().map(|path| path.exists()).collect();
        for path in &aside {
            remove_if_exists(path).await.unwrap();
        }
        assert_eq!(existing, [false, true]);
    }
}
