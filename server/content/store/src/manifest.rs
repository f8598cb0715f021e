//! An image as an OCI manifest, which names its configuration and its layers.
//!
//! Source: opencontainers/image-spec: manifest.md, config.md.

use std::collections::BTreeMap;
use std::io;

use model::content::Digest;
use model::content::calls::ImageFacts;
use model::lifetime::ImageCheck;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::invalid;

/// The content type of a manifest.
pub const MEDIA_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
/// The most bytes of a manifest, and of a configuration. Engines take no more.
pub const MAX_JSON: u64 = 4 << 20;

const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const LAYER: &str = "application/vnd.oci.image.layer.v1.tar";

/// The root of an image. It has no member but these, since `urls` would send an engine elsewhere for a layer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Manifest {
    schema_version: u8,
    media_type: String,
    pub config: Descriptor,
    pub layers: Vec<Descriptor>,
}

/// A blob of an image.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Descriptor {
    media_type: String,
    pub digest: Digest,
    pub size: u64,
}

impl Descriptor {
    /// That of a layer whose first four bytes, or all if it has fewer, are `start`. They tell how it is compressed.
    pub fn of_layer(digest: Digest, size: u64, start: &[u8]) -> Self {
        let suffix = match start {
            [0x1f, 0x8b, ..] => "+gzip",
            [0x28, 0xb5, 0x2f, 0xfd, ..] => "+zstd",
            _ => "",
        };
        Self { media_type: format!("{LAYER}{suffix}"), digest, size }
    }
}

impl Manifest {
    /// That of the image with this configuration.
    pub fn new(config: &[u8], layers: Vec<Descriptor>) -> Self {
        let (digest, size) = (crate::hash::of(config), config.len() as u64);
        let config = Descriptor { media_type: CONFIG.to_owned(), digest, size };
        Self { schema_version: 2, media_type: MEDIA_TYPE.to_owned(), config, layers }
    }

    /// # Errors
    /// Unless `json` is a manifest like those of [`Self::new`].
    pub fn parse(json: &[u8]) -> io::Result<Self> {
        let wrong = |why: String| invalid(format!("this is no manifest of an image: {why}"));
        let manifest: Self = serde_json::from_slice(json).map_err(|it| wrong(it.to_string()))?;
        if manifest.media_type != MEDIA_TYPE || manifest.config.size > MAX_JSON {
            return Err(wrong(format!(
                "it must be {MEDIA_TYPE}, with a configuration of at most 4 MiB"
            )));
        }
        Ok(manifest)
    }

    /// Its JSON, whose digest is the image's root.
    pub fn json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a manifest has only texts and numbers")
    }
}

/// What matters here of an image's configuration.
#[derive(Debug, Clone, Deserialize)]
pub struct Config {
    os: String,
    architecture: String,
    config: Option<Settings>,
    pub rootfs: Rootfs,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    #[serde(default)]
    healthcheck: serde_json::Value,
}

/// The layers of an image.
#[derive(Debug, Clone, Deserialize)]
pub struct Rootfs {
    /// The digest of each, when it is not compressed.
    #[serde(default)]
    pub diff_ids: Vec<Digest>,
}

impl Config {
    /// # Errors
    /// Unless `json` is the configuration of an image.
    pub fn parse(json: &[u8]) -> io::Result<Self> {
        serde_json::from_slice(json)
            .map_err(|error| invalid(format!("this is no configuration of an image: {error}")))
    }

    /// Its `HEALTHCHECK`.
    pub fn check(&self) -> ImageCheck {
        self.config.as_ref().map(|it| ImageCheck::of(&it.healthcheck)).unwrap_or_default()
    }

    /// Its platform and its volumes.
    pub fn facts(&self) -> ImageFacts {
        let volumes = self.config.iter().flat_map(|it| &it.volumes).flat_map(BTreeMap::keys);
        let platform = format!("{}/{}", self.os, self.architecture);
        ImageFacts { platform, volumes: volumes.cloned().collect() }
    }
}
