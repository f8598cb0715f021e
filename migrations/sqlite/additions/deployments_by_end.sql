-- Lets the export find the deployments that have just ended without reading all others.
CREATE INDEX IF NOT EXISTS deployments_by_end ON deployments (ended_ms, recorded_ms) WHERE ended_ms IS NOT NULL;
