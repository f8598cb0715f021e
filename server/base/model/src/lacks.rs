//! What an agent cannot run, as its offers say.
//!
//! Mesos tells a framework only by failing its task. Here the master adds one text attribute to the offers of an agent
//! that lacks something, so that a scheduler can pass it over. The offers of all other agents are unchanged.

use crate::protocol::LACKS_ATTRIBUTE;
use crate::{AttributeValue, Attributes};

/// Something that an agent cannot do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lack {
    /// It has no Docker engine, and so runs no image and has no network but the host's.
    Docker,
    /// It runs no command without an image.
    Commands,
    /// It is more than one release older than the master. It keeps its tasks, and gets no new ones.
    Upgrade,
}

impl Lack {
    /// Its name in the attribute.
    pub fn name(self) -> &'static str {
        match self {
            Self::Docker => "docker",
            Self::Commands => "commands",
            Self::Upgrade => "upgrade",
        }
    }

    /// The value of the attribute for an agent that lacks these; `None` if it lacks nothing.
    pub fn text(all: impl IntoIterator<Item = Self>) -> Option<String> {
        let names: Vec<_> = all.into_iter().map(Self::name).collect();
        (!names.is_empty()).then(|| names.join("/"))
    }

    /// Whether an offer with these attributes says so.
    pub fn is_in(self, attributes: &Attributes) -> bool {
        matches!(
            attributes.get(LACKS_ATTRIBUTE),
            Some(AttributeValue::Text(text)) if text.split('/').any(|name| name == self.name())
        )
    }
}
