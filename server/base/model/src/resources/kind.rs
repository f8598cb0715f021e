//! What tells two amounts of a resource apart: their reservations, their disk and their volume.
//!
//! **Invariant:** only the first reservation may be static, and each is for a role below the one before. Only `disk` has
//! a source or a volume, and a volume is reserved.

use std::cmp::Ordering;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{Role, VolumeId};

/// A kind of resource. Amounts of the same kind are interchangeable.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Kind {
    pub(super) name: Arc<str>,
    pub(super) reservations: Box<[Arc<Reservation>]>,
    pub(super) source: Option<Arc<Source>>,
    pub(super) volume: Option<Arc<Volume>>,
}

/// Keeps a resource for a role and the roles below it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reservation {
    /// The role; never `*`.
    pub role: Role,
    /// Who has made it.
    pub origin: Origin,
}

/// Who has made a reservation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// The agent's `--resources`.
    Static,
    /// A framework or an operator.
    Dynamic {
        /// Their principal.
        principal: Option<String>,
        /// Keys and values, sorted. Reservations with different labels are kept apart.
        labels: Vec<(String, Option<String>)>,
    },
}

/// A disk other than that of the work directory.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Source {
    /// The absolute path of its folder.
    pub root: String,
    /// Whether it is a `MOUNT` disk, which is used as a whole, and not a `PATH` disk.
    pub is_mount: bool,
}

/// A persistent volume. Compat: only `id` and `is_shared` are compared, so a task may mount it where and how it likes.
#[derive(Debug, Clone)]
pub struct Volume {
    /// Unique for its role on its agent.
    pub id: VolumeId,
    /// Whether several tasks may use it at once.
    pub is_shared: bool,
    /// Who has created it.
    pub principal: Option<String>,
    /// Where a task sees it; a relative path is in the sandbox.
    pub container_path: String,
    /// Whether the task may write to it.
    pub is_writable: bool,
}

impl Kind {
    /// The unreserved kind of the resource `name`.
    pub fn plain(name: impl Into<Arc<str>>) -> Self {
        Self { name: name.into(), reservations: Box::default(), source: None, volume: None }
    }

    /// The unreserved kind of a further disk, or of that of the work directory.
    pub fn disk(source: Option<Source>) -> Self {
        Self { source: source.map(Arc::new), ..Self::plain("disk") }
    }

    /// The name of the resource, such as `cpus`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The reservations, with the most specific one last.
    pub fn reservations(&self) -> &[Arc<Reservation>] {
        &self.reservations
    }

    /// The role of the most specific reservation.
    pub fn role(&self) -> Option<&Role> {
        self.reservations.last().map(|it| &it.role)
    }

    /// The value of a label of the most specific reservation.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.reservations.last()?.labels().iter().find(|(known, _)| known == key)?.1.as_deref()
    }

    /// The disk, unless it is that of the work directory.
    pub fn source(&self) -> Option<&Source> {
        self.source.as_deref()
    }

    /// The persistent volume that it is.
    pub fn volume(&self) -> Option<&Volume> {
        self.volume.as_deref()
    }

    /// Whether it is a shared volume.
    pub fn is_shared(&self) -> bool {
        self.volume().is_some_and(|it| it.is_shared)
    }

    /// Whether it has a reservation within a reservation.
    pub fn is_refined(&self) -> bool {
        self.reservations.len() > 1
    }

    /// Whether an operation has made it, so that its agent must store it.
    pub fn is_converted(&self) -> bool {
        self.volume.is_some() || self.is_dynamic()
    }

    /// Whether any task of its role may take it: it is no volume, on no further disk, and no label earmarks it.
    pub fn is_fungible(&self) -> bool {
        let is_labelled = self.reservations.last().is_some_and(|it| !it.labels().is_empty());
        self.volume.is_none() && self.source.is_none() && !is_labelled
    }

    pub(super) fn is_dynamic(&self) -> bool {
        self.reservations.last().is_some_and(|it| it.is_dynamic())
    }

    pub(super) fn is_on_mount(&self) -> bool {
        self.source().is_some_and(|it| it.is_mount)
    }

    pub(super) fn is_whole(&self) -> bool {
        self.volume.is_some() || self.is_on_mount()
    }

    pub(super) fn without_volume(&self) -> Self {
        Self { volume: None, ..self.clone() }
    }

    pub(super) fn without_last_reservation(&self) -> Self {
        let rest = self.reservations.split_last().map_or(&[][..], |(_, rest)| rest);
        Self { reservations: rest.into(), ..self.without_volume() }
    }

    /// What it was in the agent's `--resources`.
    pub(super) fn declared(&self) -> Self {
        let reservations = self.reservations.iter().filter(|it| !it.is_dynamic());
        Self { reservations: reservations.cloned().collect(), ..self.without_volume() }
    }
}

impl Reservation {
    /// Whether a framework or an operator has made it.
    pub fn is_dynamic(&self) -> bool {
        self.origin != Origin::Static
    }

    /// The principal that has made it.
    pub fn principal(&self) -> Option<&str> {
        match &self.origin {
            Origin::Static => None,
            Origin::Dynamic { principal, .. } => principal.as_deref(),
        }
    }

    /// Its labels.
    pub fn labels(&self) -> &[(String, Option<String>)] {
        match &self.origin {
            Origin::Static => &[],
            Origin::Dynamic { labels, .. } => labels,
        }
    }
}

impl Ord for Volume {
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.id, self.is_shared).cmp(&(&other.id, other.is_shared))
    }
}

impl PartialOrd for Volume {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Volume {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Volume {}
