-- Up to 0.32.0, each release added what it knew of all this whenever it opened the file, so any of it may be there.

-- Observed: requests that changed something, or tried to. `subjects` and `changes` are JSON.
CREATE TABLE IF NOT EXISTS audit (
    id          INTEGER PRIMARY KEY,
    recorded_ms INTEGER NOT NULL,
    user        TEXT,
    client_ip   TEXT,
    request     TEXT    NOT NULL,
    action      TEXT,
    subjects    TEXT    NOT NULL,
    changes     TEXT    NOT NULL,
    omitted     INTEGER NOT NULL,
    outcome     TEXT    NOT NULL,
    status      INTEGER,
    is_relayed  INTEGER NOT NULL
);

CREATE INDEX IF NOT EXISTS audit_by_age ON audit (recorded_ms);
CREATE INDEX IF NOT EXISTS audit_anonymous_failures ON audit (recorded_ms) WHERE user IS NULL AND outcome != 'done';

-- Observed: alerts that have ended. `alert` is JSON.
CREATE TABLE IF NOT EXISTS alerts (
    id          INTEGER PRIMARY KEY,
    ended_ms    INTEGER NOT NULL,
    alert       TEXT    NOT NULL,
    recorded_ms INTEGER NOT NULL
);

CREATE INDEX IF NOT EXISTS alerts_by_age ON alerts (recorded_ms);
CREATE INDEX IF NOT EXISTS alerts_by_end ON alerts (ended_ms);

-- Lets the export find the deployments that have just ended without reading all others.
CREATE INDEX IF NOT EXISTS deployments_by_end ON deployments (ended_ms, recorded_ms) WHERE ended_ms IS NOT NULL;

-- Gives completed tasks their `cause`. SQLite cannot add a column only if it is missing, but this join does that.
ALTER TABLE completed_tasks RENAME TO earlier_tasks;

CREATE TABLE completed_tasks (
    epoch        INTEGER NOT NULL,
    sequence     INTEGER NOT NULL,
    framework_id TEXT    NOT NULL,
    framework    TEXT    NOT NULL,
    task_id      TEXT    NOT NULL,
    name         TEXT    NOT NULL,
    role         TEXT    NOT NULL,
    agent_id     TEXT    NOT NULL,
    host         TEXT,
    executor_id  TEXT    NOT NULL,
    container    TEXT,
    state        TEXT    NOT NULL,
    reason       TEXT,
    message      TEXT,
    started_ms   INTEGER,
    ended_ms     INTEGER NOT NULL,
    resources    TEXT    NOT NULL,
    recorded_ms  INTEGER NOT NULL,
    cause        TEXT,
    PRIMARY KEY (epoch, sequence)
);

INSERT INTO completed_tasks SELECT * FROM earlier_tasks NATURAL LEFT JOIN (SELECT NULL AS cause WHERE 0);
DROP TABLE earlier_tasks;

-- A master that was restarted may see the same end again, as the same task of the same agent at the same time.
CREATE UNIQUE INDEX completed_tasks_once ON completed_tasks (framework_id, task_id, agent_id, ended_ms);
CREATE INDEX completed_tasks_by_age ON completed_tasks (recorded_ms);
