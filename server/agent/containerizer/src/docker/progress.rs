//! Summarizes the progress of a pull in one readable line.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::PullOutcome;

/// The status that the engine sends after downloading a new image. If this status never appears, the image was up to
/// date.
const NEW_IMAGE: &str = "Status: Downloaded newer image";

/// One line of the engine's response to a pull.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Step {
    pub(super) status: String,
    pub(super) id: String,
    pub(super) progress_detail: Detail,
    error: Option<String>,
    error_detail: Option<ErrorDetail>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ErrorDetail {
    message: String,
}

impl Step {
    /// The reason why the pull failed; only the last line of a failed pull has one.
    ///
    /// The field `error` takes precedence, because old engines may give more detail there than in `errorDetail`. Podman
    /// no longer sends `error`, and Docker is going to drop it.
    pub(super) fn failure(&self) -> Option<String> {
        let detail = self.error_detail.as_ref().map(|detail| &detail.message);
        let text = self.error.as_ref().filter(|text| !text.is_empty()).or(detail)?;
        Some(if text.is_empty() { "the engine gave no reason".to_owned() } else { text.clone() })
    }
}

/// Downloaded and total bytes of one layer.
#[derive(Debug, Default, Clone, Copy, Deserialize)]
#[serde(default)]
pub(super) struct Detail {
    pub(super) current: u64,
    pub(super) total: u64,
}

/// What is known about one layer.
#[derive(Debug, Default)]
struct Layer {
    current: u64,
    total: u64,
    is_complete: bool,
}

/// The layers of an image that is being pulled.
#[derive(Debug, Default)]
pub(super) struct Progress {
    layers: BTreeMap<String, Layer>,
    is_new: bool,
}

impl Progress {
    /// Updates the progress from one line of the engine's pull response.
    pub(super) fn update(&mut self, step: &Step) {
        self.is_new |= step.status.starts_with(NEW_IMAGE);
        let layer_statuses = ["Pulling fs layer", "Waiting", "Downloading", "Already exists"];
        let is_known = self.layers.contains_key(&step.id);
        if !is_known && !layer_statuses.contains(&step.status.as_str()) {
            return;
        }
        let layer = self.layers.entry(step.id.clone()).or_default();
        match step.status.as_str() {
            "Downloading" => {
                layer.current = step.progress_detail.current;
                layer.total = step.progress_detail.total.max(layer.current);
            }
            "Download complete" | "Verifying Checksum" => layer.current = layer.total,
            "Pull complete" | "Already exists" => {
                layer.is_complete = true;
                layer.current = layer.total;
            }
            _ => {}
        }
    }

    /// The outcome of the pull, once it has finished.
    pub(super) fn outcome(&self) -> PullOutcome {
        if self.is_new { PullOutcome::Image } else { PullOutcome::Nothing }
    }

    /// A one-line summary of the pull's progress.
    pub(super) fn text(&self, image: &str) -> String {
        let complete = self.layers.values().filter(|layer| layer.is_complete).count();
        let sum = |part: fn(&Layer) -> u64| self.layers.values().map(part).sum::<u64>();
        let (current, total) = (sum(|layer| layer.current), sum(|layer| layer.total));
        let mib = |bytes: u64| format!("{}.{} MiB", bytes >> 20, ((bytes % (1 << 20)) * 10) >> 20);
        let count = self.layers.len();
        format!(
            "Pulling image `{image}`: {complete} of {count} layers, {} of {} downloaded",
            mib(current),
            mib(total)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn layers_are_counted_and_their_bytes_added() {
        let mut progress = Progress::default();
        for line in [
            r#"{"status":"Pulling from library/nginx","id":"latest"}"#,
            r#"{"status":"Pulling fs layer","progressDetail":{},"id":"a"}"#,
            r#"{"status":"Pulling fs layer","progressDetail":{},"id":"b"}"#,
            r#"{"status":"Already exists","progressDetail":{},"id":"c"}"#,
            r#"{"status":"Downloading","progressDetail":{"current":1048576,"total":4194304},"id":"a"}"#,
            r#"{"status":"Downloading","progressDetail":{"current":524288,"total":1048576},"id":"b"}"#,
        ] {
            progress.update(&serde_json::from_str(line).unwrap());
        }
        assert_eq!(
            progress.text("nginx"),
            "Pulling image `nginx`: 1 of 3 layers, 1.5 MiB of 5.0 MiB downloaded"
        );
        progress.update(&serde_json::from_str(r#"{"status":"Pull complete","id":"a"}"#).unwrap());
        assert!(progress.text("nginx").contains("2 of 3 layers, 4.5 MiB of 5.0 MiB"));
        assert_eq!(progress.outcome(), PullOutcome::Nothing);
        let last = r#"{"status":"Status: Downloaded newer image for nginx:latest"}"#;
        progress.update(&serde_json::from_str(last).unwrap());
        assert_eq!(progress.outcome(), PullOutcome::Image);
    }

    #[test]
    fn a_failure_is_read_from_either_error_field() {
        for (line, expected) in [
            (r#"{"error":"denied","errorDetail":{"message":"denied"}}"#, Some("denied")),
            (r#"{"errorDetail":{"message":"denied"}}"#, Some("denied")),
            (r#"{"error":"","errorDetail":{"code":1,"message":"denied"}}"#, Some("denied")),
            (r#"{"errorDetail":{}}"#, Some("the engine gave no reason")),
            (r#"{"error":null,"status":"Waiting"}"#, None),
        ] {
            let step: Step = serde_json::from_str(line).unwrap();
            assert_eq!(step.failure().as_deref(), expected, "{line}");
        }
    }
}
