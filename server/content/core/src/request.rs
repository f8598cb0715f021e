//! What clients ask of the store, and why that may be refused.

use model::content::Digest;
use model::content::calls::Summary;
use model::{AgentId, AppId};

use crate::Name;
use crate::item::MAX_NAMES;

/// A client's request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Somebody is about to call the agents, which have to say where they are.
    Wake,
    /// Gives a root a name, whose time the core sets.
    Claim {
        root: Digest,
        name: Name,
        /// The agent that has taken its upload. Without one, the store must have it already.
        upload: Option<(AgentId, Summary)>,
    },
    /// Takes a tag from a pushed image.
    Remove { root: Digest, name: String },
}

/// Why a request or a definition is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// HTTP 404.
    #[error("the cluster's store has no {0}; upload it again")]
    Unknown(Digest),
    /// HTTP 404.
    #[error("no image is pushed as `{0}` with that digest; `ekiden image list` shows them")]
    NotPushed(String),
    /// HTTP 409.
    #[error("'{1}' runs the image `{0}`; change or remove that first")]
    InUse(String, AppId),
    /// HTTP 422.
    #[error(
        "an image may be pushed under {MAX_NAMES} names; remove one with `ekiden image remove`"
    )]
    TooManyNames,
    /// HTTP 422.
    #[error(
        "'{0}' needs `{1}`, which the cluster's store does not have; upload it with `ekiden deploy` in the project's folder, or with `ekiden image push`"
    )]
    Missing(AppId, String),
    /// HTTP 422.
    #[error("`{0}` must be an image, but its digest is that of files; check the digest")]
    NoImage(String),
    /// HTTP 422.
    #[error("`{0}` must be files, but its digest is that of an image; check the digest")]
    NoTree(String),
}

impl Refusal {
    /// For a name that is that of an image or not, while its root is the opposite.
    pub fn wrong_kind(name: &str, is_image: bool) -> Self {
        if is_image { Self::NoImage(name.to_owned()) } else { Self::NoTree(name.to_owned()) }
    }
}
