//! The name of a container, which says what runs it and which container it is nested in.

use std::fmt;
use std::sync::Arc;

use model::{AgentId, ContainerId};
use serde::{Deserialize, Serialize};

/// The containerizer that runs a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    /// The Docker engine.
    Docker,
    /// Our own supervisor, for commands without an image.
    Process,
}

impl Kind {
    /// The name prefix of the containers that this containerizer runs.
    #[must_use]
    pub fn prefix(self) -> &'static str {
        match self {
            // Compat: the prefix used by Mesos 0.23 to 1.3.
            Kind::Docker => "mesos-",
            Kind::Process => "process-",
        }
    }
}

/// `<prefix><agent id>.<container id>`, followed by `.<container id>` for each level of nesting.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ContainerName {
    kind: Kind,
    text: Arc<str>,
}

impl ContainerName {
    /// The name of an executor's container.
    #[must_use]
    pub fn new(kind: Kind, agent: &AgentId, container: &ContainerId) -> Self {
        Self { kind, text: format!("{}{agent}.{container}", kind.prefix()).into() }
    }

    /// Reads a name that an agent has made; `None` for any other text.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut kinds = [Kind::Docker, Kind::Process].into_iter();
        kinds.find(|kind| text.starts_with(kind.prefix())).map(|kind| Self::listed(kind, text))
    }

    /// A name from a containerizer's listing. It may have any form, since people can rename containers.
    #[must_use]
    pub fn listed(kind: Kind, text: &str) -> Self {
        Self { kind, text: text.into() }
    }

    /// The name of a container inside this one.
    #[must_use]
    pub fn nested(&self, container: &ContainerId) -> Self {
        Self { kind: self.kind, text: format!("{self}.{container}").into() }
    }

    /// The outermost container that this one is nested in, or else this one. It is the container of an executor.
    #[must_use]
    pub fn root(&self) -> Self {
        match self.text.match_indices('.').nth(1) {
            Some((end, _)) => Self::listed(self.kind, &self.text[..end]),
            None => self.clone(),
        }
    }

    /// The containerizer that runs the container.
    #[must_use]
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// The name as its containerizer knows it.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for ContainerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nested_name_leads_back_to_its_executor() {
        for (kind, text) in [(Kind::Docker, "mesos-S5.a"), (Kind::Process, "process-S5.a")] {
            let name = ContainerName::new(kind, &"S5".into(), &"a".into());
            let nested = name.nested(&"b".into()).nested(&"c".into());
            assert_eq!((name.as_str(), nested.to_string()), (text, format!("{text}.b.c")));
            assert_eq!(ContainerName::parse(nested.as_str()).as_ref(), Some(&nested));
            assert_eq!((nested.root(), name.root()), (name.clone(), name));
        }
    }

    #[test]
    fn an_unknown_name_is_not_taken_for_a_docker_container() {
        assert_eq!(ContainerName::parse("web"), None);
    }
}
