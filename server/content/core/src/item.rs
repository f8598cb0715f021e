//! An image or a tree in the store. The names of its fields and variants are stored.

use std::collections::BTreeSet;

use model::content::ImageName;
use model::content::calls::ImageFacts;
use model::{AgentId, PathId, Timestamp};
use serde::{Deserialize, Serialize};

/// How many pushed names an item may have, and how many others it remembers.
pub(crate) const MAX_NAMES: usize = 64;

/// What is known of a root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// Of all its blobs.
    pub bytes: u64,
    pub kind: Kind,
    /// The oldest first.
    pub names: Vec<Name>,
    /// The agents that held it when they last reported. Some may be lost.
    pub holders: BTreeSet<AgentId>,
    pub(crate) saved: Option<Saved>,
    /// `None` while it is needed.
    pub(crate) unneeded_since: Option<Timestamp>,
}

/// What a root stands for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// An inventory has listed it, and nobody has uploaded it since.
    Unknown,
    Tree,
    Image(ImageFacts),
}

/// Under which name a group has uploaded an item. The group may use it from then on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Name {
    pub group: PathId,
    /// That of an image has no digest, and a tag only if it is pushed.
    pub text: String,
    /// Whether it keeps the item until somebody removes it.
    pub is_pushed: bool,
    /// The id that the uploader's engine has for the image.
    pub source: Option<String>,
    pub at: Timestamp,
}

/// An off-site repository that has an item, or may have a part of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Saved {
    /// A fingerprint, since a location may contain a password.
    pub(crate) location: String,
    pub(crate) is_whole: bool,
}

impl Item {
    pub(crate) const fn new(bytes: u64, kind: Kind, wall: Timestamp) -> Self {
        let holders = BTreeSet::new();
        Self { bytes, kind, names: Vec::new(), holders, saved: None, unneeded_since: Some(wall) }
    }

    /// When it was last uploaded or claimed.
    pub fn named_at(&self) -> Option<Timestamp> {
        self.names.iter().map(|it| it.at).max()
    }

    pub(crate) fn group(&self) -> Option<&PathId> {
        self.names.last().map(|it| &it.group)
    }

    pub(crate) fn tags(&self) -> impl Iterator<Item = &Name> {
        self.names.iter().filter(|it| it.is_pushed)
    }

    pub(crate) const fn is_needed(&self) -> bool {
        self.unneeded_since.is_none()
    }

    /// Nobody has asked for such an item, so it gets no further copy.
    pub(crate) fn is_stray(&self) -> bool {
        self.kind == Kind::Unknown && !self.is_needed()
    }

    pub(crate) fn add_name(&mut self, mut name: Name) {
        // A tag also replaces the name under which its image has been uploaded.
        let plain = name.untagged().text;
        let same = |it: &mut Name| {
            if it.is_pushed {
                it.text == name.text
            } else {
                it.text == plain && it.group == name.group
            }
        };
        let former = self.names.extract_if(.., same).last();
        name.source = name.source.or_else(|| former?.source);
        self.names.push(name);
        if self.names.len() - self.tags().count() > MAX_NAMES
            && let Some(oldest) = self.names.iter().position(|it| !it.is_pushed)
        {
            self.names.remove(oldest);
        }
    }

    /// Gives up a tag that another image has got. The group keeps a name without it, since a rollback may want this one.
    pub(crate) fn lose_tag(&mut self, text: &str) {
        let lost = self.names.extract_if(.., |it| it.is_pushed && it.text == text).last();
        if let Some(tag) = lost {
            self.add_name(tag.untagged());
        }
    }
}

impl Name {
    /// The same name, but not pushed.
    #[must_use]
    pub fn untagged(&self) -> Self {
        let image = ImageName::of(&self.text).and_then(Result::ok);
        let text =
            image.map_or_else(|| self.text.clone(), |it| ImageName { tag: None, ..it }.to_string());
        Self { text, is_pushed: false, ..self.clone() }
    }
}

impl Kind {
    /// Whether it is known not to be what a name says.
    pub const fn contradicts(&self, is_image: bool) -> bool {
        matches!((self, is_image), (Self::Tree, true) | (Self::Image(_), false))
    }
}
