//! Links that may lead from one console into the other.

use crate::boot::{Boot, ConsoleKind};

/// An address in one of the consoles.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub href: String,
    /// `external` if the router of this page must leave it alone.
    pub rel: Option<&'static str>,
}

impl Link {
    /// The same address, to be loaded as a new document.
    #[must_use]
    pub fn loaded(self) -> Self {
        Self { rel: Some("external"), ..self }
    }

    /// `path` is below `/ui`.
    pub fn to(boot: &Boot, console: ConsoleKind, path: &str) -> Self {
        let origin = match console {
            ConsoleKind::Apps => boot.apps_url.trim_end_matches("/ui/apps"),
            ConsoleKind::Cluster => boot.cluster_url.trim_end_matches('/'),
        };
        Self {
            href: format!("{origin}/ui{path}"),
            rel: (boot.kind != console).then_some("external"),
        }
    }
}
