-- Runs whenever the file is opened, so that an older version can still open the file.

-- Observed: alerts that have ended. `alert` is JSON.
CREATE TABLE IF NOT EXISTS alerts (
    id          INTEGER PRIMARY KEY,
    ended_ms    INTEGER NOT NULL,
    alert       TEXT    NOT NULL,
    recorded_ms INTEGER NOT NULL
);

CREATE INDEX IF NOT EXISTS alerts_by_age ON alerts (recorded_ms);
CREATE INDEX IF NOT EXISTS alerts_by_end ON alerts (ended_ms);
