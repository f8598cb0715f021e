-- Runs whenever the file is opened. It is not a numbered migration, because an older version would set aside a file
-- with a migration that it does not know, whereas it ignores an extra table.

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
