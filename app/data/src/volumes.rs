//! The list of persistent volumes, and what its dialogs need.

use serde::{Deserialize, Serialize};
use wire::volumes::Volume;

use crate::{ListQuery, Page, escape, query_pairs};

/// Selects volumes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumesQuery {
    /// Filter, order and page.
    pub list: ListQuery,
    /// Only the volumes of these apps and groups; empty for all.
    pub within: Vec<String>,
    /// The id of the volume that a dialog is about.
    pub subject: String,
}

impl VolumesQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let values =
            |name| query_pairs(query).filter(move |(key, _)| key == name).map(|(_, value)| value);
        let subject = values("subject").next().unwrap_or_default();
        Self { list: ListQuery::from_query(query, ""), within: values("within").collect(), subject }
    }

    /// The reverse of [`Self::from_query`].
    pub fn to_query(&self) -> String {
        let within = self.within.iter().map(|id| format!("within={}", escape(id)));
        let rest = [format!("subject={}", escape(&self.subject)), self.list.to_query("")];
        within.chain(rest).collect::<Vec<_>>().join("&")
    }
}

/// One page of volumes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VolumeList {
    /// The rows.
    pub page: Page<Volume>,
    /// How many of all selected volumes belong to an app.
    pub held: u64,
    /// How long a volume is kept once it does not.
    pub keep_ms: u64,
    /// What the query's `subject` names.
    pub subject: Option<VolumeChoice>,
}

/// The volumes of one instance, and where they could go.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VolumeChoice {
    /// The id that was asked for.
    pub id: String,
    /// That volume, and the others of its instance.
    pub volumes: Vec<Volume>,
    /// The apps that could have them, each with the volume that would make way. Their last app comes first.
    pub takers: Vec<(String, Option<Volume>)>,
}
