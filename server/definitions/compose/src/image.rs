//! What a service asks of its image, and what the caller has found out about that.

use std::fmt;

use model::content::Digest;
use model::lifetime::ImageCheck;
use run_spec::cleaned_path;
use serde_json::Value;
use wire::content::{Found, Pull};
use wire::projects::IMAGE_VOLUMES_LABEL;

use crate::{Form, Mount, Problem, has_unkept_volumes, task_of};

/// The name that the file has for a pinned image.
pub(crate) const NAME_LABEL: &str = wire::projects::IMAGE_LABEL;
/// Its `HEALTHCHECK` as JSON, if it has one.
pub(crate) const CHECK_LABEL: &str = "EKIDEN_IMAGE_HEALTHCHECK";

/// The image of a service, as the file has it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Wanted {
    /// `None` if it has only `build`.
    pub name: Option<String>,
    pub build: Option<Build>,
    pub policy: Policy,
    pub platform: Option<String>,
}

/// `pull_policy`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Policy {
    #[default]
    Missing,
    Never,
    /// Each deploy looks the tag up again.
    Always,
    Build,
}

impl Policy {
    /// How far the agents look for the image `written`; `None` if the pin that is deployed stays. `is_asked` is `--pull`.
    pub fn pull(self, written: &str, is_pinned: bool, is_asked: bool) -> Option<Pull> {
        let is_fresh = Digest::split(written).1.is_none() && (is_asked || self == Self::Always);
        match self {
            _ if is_pinned && !is_fresh => None,
            Self::Never => Some(Pull::Never),
            _ if is_fresh => Some(Pull::Always),
            Self::Missing | Self::Always | Self::Build => Some(Pull::Missing),
        }
    }
}

/// What `docker build` is told. Paths start from the project's folder.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Build {
    /// A folder, or a URL.
    pub context: String,
    /// Its path from the context.
    pub dockerfile: Option<String>,
    /// The text of a Dockerfile.
    pub inline: Option<String>,
    /// Such as `--target=web`.
    pub options: Vec<String>,
    /// By their ids.
    pub secrets: Vec<(String, BuildSecret)>,
    /// The builds of other services that its Dockerfile uses, by the names that it has for them.
    pub bases: Vec<(String, Self)>,
    /// Those for which it can be built; empty for any.
    pub platforms: Vec<String>,
}

/// Whether this image is that of the proxy.
pub fn is_traefik(image: &str) -> bool {
    let name = Digest::split(image).0.rsplit('/').next().unwrap_or_default();
    name.split(':').next() == Some("traefik")
}

/// Where a build gets a secret from.
#[derive(Clone, PartialEq, Eq)]
pub enum BuildSecret {
    File(String),
    Value(String),
}

/// Arguments may be passwords too.
impl fmt::Debug for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Build").field("context", &self.context).finish_non_exhaustive()
    }
}

impl fmt::Debug for BuildSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BuildSecret")
    }
}

/// What the name of an image has turned out to mean.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolved {
    /// As in the file or on the command line.
    pub written: String,
    /// For the definition. It has a digest if the image has one.
    pub name: String,
    /// The paths of its `VOLUME`s; `None` if nobody has seen the image.
    pub volumes: Option<Vec<String>>,
    /// Its `HEALTHCHECK`, which may be empty; `None` if that is not known.
    pub check: Option<ImageCheck>,
}

impl Resolved {
    /// A name that is left to the agents.
    pub fn unseen(written: &str) -> Self {
        Self { written: written.to_owned(), name: written.to_owned(), volumes: None, check: None }
    }

    /// What the agents' answer makes of `written`, with a warning. `kept` is what is deployed under that name.
    pub fn looked_up(
        written: &str,
        outcome: Result<&Found, &String>,
        kept: Option<&Self>,
    ) -> (Self, Option<Problem>) {
        let Found { digest, image, healthcheck } = match outcome {
            Ok(found) => found,
            Err(why) => {
                let (name, why, is_kept) = (written.to_owned(), why.clone(), kept.is_some());
                let resolved = kept.cloned().unwrap_or_else(|| Self::unseen(written));
                return (resolved, Some(Problem::ImageNotFound { name, why, is_kept }));
            }
        };
        let (name, own) = Digest::split(written);
        let digest = own.or(digest.as_ref().and_then(|it| it.parse().ok()));
        let name = Digest::join(name, digest);
        let is_news = digest.is_none() && kept.is_none_or(|it| it.name != name);
        let (volumes, check) =
            (Some(image.volumes.clone()), healthcheck.as_ref().map(ImageCheck::of));
        let resolved = Self { written: written.to_owned(), name, volumes, check };
        (resolved, is_news.then(|| Problem::NoDigest(written.to_owned())))
    }

    /// Like Compose, which pulls first, a deploy does not give up an image that runs for one that nobody has found. Nor does
    /// it replace a container without knowing where that has its data.
    pub fn may_replace(&self, deployed: &Value) -> bool {
        let is_same = Self::recorded(deployed).is_none_or(|it| it.written == self.written);
        self.volumes.is_some() || (is_same && !has_unkept_volumes(deployed))
    }

    /// What an earlier deploy has recorded in a definition.
    pub fn recorded(definition: &Value) -> Option<Self> {
        Some(Self {
            written: definition["labels"][NAME_LABEL].as_str()?.to_owned(),
            name: task_of(definition)["container"]["docker"]["image"].as_str()?.to_owned(),
            volumes: Some(recorded_volumes(definition)),
            check: recorded_check(definition),
        })
    }
}

/// Only apps with Docker's lifetime have recorded it.
pub(crate) fn recorded_check(definition: &Value) -> Option<ImageCheck> {
    definition["service"]["lifetime"]["restart"].as_str()?;
    let label = definition["labels"][CHECK_LABEL].as_str();
    Some(label.and_then(|it| serde_json::from_str(it).ok()).unwrap_or_default())
}

/// The paths of the `VOLUME`s that a deploy has recorded in a definition.
pub fn recorded_volumes(definition: &Value) -> Vec<String> {
    let label = definition["labels"][IMAGE_VOLUMES_LABEL].as_str();
    label.and_then(|it| serde_json::from_str(it).ok()).unwrap_or_default()
}

/// The paths and the mounts that an app has only for the `VOLUME`s of its image, or as anonymous volumes in their place.
pub fn image_volumes(definition: &Value) -> Vec<(&str, Mount<'_>)> {
    let paths = Vec::from_iter(recorded_volumes(definition).iter().map(|it| cleaned_path(it)));
    let own = format!(
        "{}.",
        definition["id"].as_str().and_then(|it| it.rsplit('/').next()).unwrap_or_default()
    );
    let all =
        Mount::all(definition).filter_map(|(it, json)| Some((json["containerPath"].as_str()?, it)));
    all.filter(|(_, it)| it.form != Form::Files && it.tree.is_none() && it.name.starts_with(&own))
        .filter(|(path, _)| paths.iter().any(|it| it == path))
        .collect()
}
