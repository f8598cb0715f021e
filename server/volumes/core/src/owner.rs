//! What a set belongs to.

use std::fmt;

use model::docker::VOLUME_PREFIX;
use model::{AppId, PathId, VolumePath};
use serde::{Deserialize, Serialize};

/// It is stored as the id of the app, or as `volume:` and the path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Owner {
    /// Marathon's own form: the app holds one set for each instance.
    App(AppId),
    /// A named volume holds one set, with one volume in it.
    Name(VolumePath),
}

impl Owner {
    /// Its place in the tree of groups, which decides who may see and change it.
    pub const fn place(&self) -> &PathId {
        match self {
            Self::App(app) => app,
            Self::Name(path) => path.group(),
        }
    }

    pub const fn app(&self) -> Option<&AppId> {
        if let Self::App(app) = self { Some(app) } else { None }
    }

    pub const fn path(&self) -> Option<&VolumePath> {
        if let Self::Name(path) = self { Some(path) } else { None }
    }

    pub const fn is_name(&self) -> bool {
        self.path().is_some()
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::App(app) => app.fmt(f),
            Self::Name(path) => path.fmt(f),
        }
    }
}

impl From<&AppId> for Owner {
    fn from(app: &AppId) -> Self {
        Self::App(app.clone())
    }
}

impl From<&VolumePath> for Owner {
    fn from(path: &VolumePath) -> Self {
        Self::Name(path.clone())
    }
}

impl From<&Self> for Owner {
    fn from(owner: &Self) -> Self {
        owner.clone()
    }
}

impl From<Owner> for String {
    fn from(owner: Owner) -> Self {
        format!("{}{owner}", if owner.is_name() { VOLUME_PREFIX } else { "" })
    }
}

impl TryFrom<String> for Owner {
    type Error = Box<dyn std::error::Error>;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Ok(match text.strip_prefix(VOLUME_PREFIX) {
            Some(path) => Self::Name(VolumePath::parse(path)?),
            None => Self::App(AppId::parse(&text)?),
        })
    }
}
