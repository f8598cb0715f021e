//! The list of persistent volumes, and what its dialogs need.

use serde::{Deserialize, Serialize};
use wire::volumes::{Snapshot, Volume};

use crate::params::QueryBuilder;
use crate::{ListQuery, Page, Params, Read, ReadUrl};

/// Selects volumes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumesQuery {
    /// Filter, order and page.
    pub list: ListQuery,
    /// Only the volumes of these apps and groups; empty for all.
    pub within: Vec<String>,
    /// The id of the volume that a dialog is about.
    pub subject: String,
    /// The id of the volume whose snapshots are shown.
    pub volume: String,
}

impl VolumesQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let params = Params::parse(query);
        Self {
            list: ListQuery::from_query(query, ""),
            within: params.all("within").map(str::to_owned).collect(),
            subject: params.text("subject"),
            volume: params.text("volume"),
        }
    }
}

impl Read for VolumesQuery {
    const PATH: &str = "/ui/api/v1/volumes";
    type Answer = VolumeList;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let mut query = QueryBuilder::new();
        for id in &self.within {
            query = query.with("within", id);
        }
        query
            .with("subject", &self.subject)
            .with("volume", &self.volume)
            .append(&self.list.to_query(""))
            .finish()
    }
}

/// One page of volumes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VolumeList {
    /// The rows.
    pub page: Page<Volume>,
    /// How many of all selected volumes belong to an app.
    pub held: u64,
    /// How many have names.
    #[serde(default)]
    pub named: u64,
    /// How long a volume is kept once it does not.
    pub keep_ms: u64,
    /// What the query's `subject` names.
    pub subject: Option<VolumeChoice>,
    /// What its `volume` names, or else the likeliest volume of the page.
    pub chosen: Option<VolumeChoice>,
    /// A volume of each of the first instances that wait for a lost machine.
    pub lost: Vec<Volume>,
}

/// Whether a volume has snapshots, or can get some.
pub fn has_panel(volume: &Volume) -> bool {
    (volume.state.is_held() && !volume.id.is_empty()) || volume.copies.snapshots > 0
}

/// What names a volume in a list and in requests. One without an agent has only its path.
pub fn volume_key(volume: &Volume) -> &str {
    volume.path.as_ref().filter(|_| volume.id.is_empty()).unwrap_or(&volume.id)
}

/// The volumes of one instance, and where they could go.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct VolumeChoice {
    /// The id that was asked for.
    pub id: String,
    /// That volume, and the others of its instance.
    pub volumes: Vec<Volume>,
    /// The apps that could have them, each with the volume that would make way. Their last app comes first.
    pub takers: Vec<(String, Option<Volume>)>,
    /// Their snapshots, newest first.
    pub snapshots: Vec<Snapshot>,
    /// Other agents that are known to exist.
    pub hosts: Vec<String>,
}

impl VolumeChoice {
    /// The volume that was asked for.
    pub fn volume(&self) -> Option<&Volume> {
        self.volumes.iter().find(|it| volume_key(it) == self.id)
    }
}
