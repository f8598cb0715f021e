-- The series of use. An id names a tier, a step of time and a shard, in that order, so new rows are appended.
CREATE TABLE blocks (
    id INTEGER PRIMARY KEY,
    data BLOB NOT NULL
) STRICT;
