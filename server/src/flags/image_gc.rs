//! `--image_gc_config`: when to remove images that an agent has pulled.
//!
//! Source: apache/mesos: src/messages/flags.proto (`ImageGcConfig`), docs/container-image.md. The defaults are
//! those of DC/OS.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use agent_service::ImageGc;
use serde::Deserialize;

/// Value that disables the removal of images.
const OFF: &str = "off";

/// Value of the flag.
#[derive(Debug, Clone)]
pub(crate) struct FlagImageGc {
    text: String,
    gc: Option<ImageGc>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Config {
    #[serde(default = "headroom")]
    image_disk_headroom: f64,
    #[serde(default = "interval")]
    image_disk_watch_interval: Interval,
    #[serde(default)]
    excluded_images: Vec<Image>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Interval {
    nanoseconds: u64,
}

/// The subset of Mesos' `Image` message that describes Docker images.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Image {
    #[serde(rename = "type")]
    kind: String,
    docker: Named,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Named {
    name: String,
}

fn headroom() -> f64 {
    0.1
}

fn interval() -> Interval {
    Interval { nanoseconds: 300_000_000_000 }
}

impl FlagImageGc {
    /// Converts the settings to the types that the agent uses.
    pub(crate) fn of_agent(&self) -> Option<ImageGc> {
        self.gc.clone()
    }
}

impl FromStr for FlagImageGc {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == OFF {
            return Ok(Self { text: text.to_owned(), gc: None });
        }
        let json = super::value::json(text)?;
        let invalid =
            |reason: String| format!("neither `{OFF}` nor a valid ImageGcConfig: {reason}");
        let config: Config =
            serde_json::from_str(&json).map_err(|error| invalid(error.to_string()))?;
        if !(0.0..=1.0).contains(&config.image_disk_headroom) {
            return Err(invalid("image_disk_headroom must be between 0 and 1".to_owned()));
        }
        let watch_interval = Duration::from_nanos(config.image_disk_watch_interval.nanoseconds);
        if watch_interval < Duration::from_millis(100) {
            return Err(invalid("image_disk_watch_interval must be 0.1 s or more".to_owned()));
        }
        if config.excluded_images.iter().any(|image| image.kind != "DOCKER") {
            return Err(invalid(
                "excluded_images may only contain images of type DOCKER".to_owned(),
            ));
        }
        let excluded = config.excluded_images.into_iter().map(|image| image.docker.name).collect();
        let disk_headroom = config.image_disk_headroom;
        let gc = Some(ImageGc { disk_headroom, watch_interval, excluded });
        Ok(Self { text: text.to_owned(), gc })
    }
}

impl fmt::Display for FlagImageGc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mesos_example_is_parsed_and_mistakes_are_reported() {
        let text = r#"{"image_disk_headroom": 0.2, "image_disk_watch_interval": {"nanoseconds": 3600000000000},
            "excluded_images": [{"type": "DOCKER", "docker": {"name": "busybox:latest"}}]}"#;
        let expected = ImageGc {
            disk_headroom: 0.2,
            watch_interval: Duration::from_secs(3_600),
            excluded: vec!["busybox:latest".to_owned()],
        };
        assert_eq!(text.parse::<FlagImageGc>().unwrap().of_agent(), Some(expected));
        assert_eq!("off".parse::<FlagImageGc>().unwrap().of_agent(), None);
        let default = "{}".parse::<FlagImageGc>().unwrap().of_agent().unwrap();
        assert_eq!((default.disk_headroom, default.watch_interval.as_secs()), (0.1, 300));
        for (invalid, message) in [
            ("on", "neither `off`"),
            (r#"{"image_disk_headroom": 2}"#, "between 0 and 1"),
            (r#"{"image_disk_watch_interval": {"nanoseconds": 0}}"#, "0.1 s"),
            (r#"{"excluded": []}"#, "unknown field"),
            (r#"{"excluded_images": [{"type": "APPC", "docker": {"name": "x"}}]}"#, "type DOCKER"),
            ("/no/such/file", "could not read the file"),
        ] {
            let error = invalid.parse::<FlagImageGc>().unwrap_err();
            assert!(error.contains(message), "{invalid}: {error}");
        }
    }
}
