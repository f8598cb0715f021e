//! What needs attention, derived from the leaders' snapshots. Nothing is stored here, so a concern ends with its cause.

pub mod agents;
pub mod apps;
pub mod failure;
pub mod jobs;
pub mod join;
mod machines;
pub mod network;
pub mod roles;
pub mod shortage;
pub mod start_page;
pub mod volume_use;

use console_data::query_pairs;
use model::{PathId, Timestamp};
use wire::attention::{Cause, Concern, Fix, Severity, Subject};

/// Selects concerns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum About {
    #[default]
    Cluster,
    /// An app, or the apps in a group.
    Apps(PathId),
    Agent(String),
}

impl About {
    /// Reads the parameters `app` and `agent`.
    pub fn from_query(query: &str) -> Result<Self, String> {
        let mut about = Self::Cluster;
        for (key, value) in query_pairs(query) {
            about = match key.as_str() {
                _ if about != Self::Cluster => {
                    return Err("give either `app` or `agent`, and only once".to_owned());
                }
                "app" => Self::Apps(PathId::parse(&value).map_err(|error| {
                    format!("`app` is `{value}`, but must be the id of an app or a group: {error}")
                })?),
                "agent" if value.is_empty() => {
                    return Err("`agent` is empty, but must be the id of an agent".to_owned());
                }
                "agent" => Self::Agent(value),
                _ => {
                    return Err(format!(
                        "`{key}` is unknown; the parameters are `app` and `agent`"
                    ));
                }
            };
        }
        Ok(about)
    }

    pub fn has_app(&self, app: &str) -> bool {
        match self {
            Self::Cluster => true,
            Self::Apps(id) => app
                .strip_prefix(id.as_str().trim_end_matches('/'))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/')),
            Self::Agent(_) => false,
        }
    }

    pub fn has(&self, concern: &Concern) -> bool {
        match (self, &concern.subject) {
            (Self::Cluster, _) => true,
            (Self::Agent(wanted), subject) => {
                matches!(subject, Subject::Agent { id, .. } if id == wanted)
            }
            (Self::Apps(_), Subject::App { id, .. } | Subject::Job { id }) => self.has_app(id),
            (Self::Apps(_), _) => {
                matches!(&concern.cause, Cause::DrainStuck { apps, .. } | Cause::KeptFree { apps, .. } if apps.iter().any(|app| self.has_app(app)))
            }
        }
    }
}

/// The member `kind` in the JSON of a cause.
pub fn kind_of(cause: &Cause) -> String {
    serde_json::json!(cause)["kind"].as_str().unwrap_or_default().to_owned()
}

pub fn millis(time: Timestamp) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(0)
}

pub fn full_disk(subject: Subject, used_percent: u32) -> Concern {
    let severity = if used_percent >= 99 { Severity::Critical } else { Severity::Warning };
    Concern {
        fixes: vec![Fix::Run {
            command: "du -xh --max-depth=2 /var/lib | sort -h | tail".to_owned(),
        }],
        ..Concern::new(severity, subject, Cause::DiskNearlyFull { used_percent })
    }
}

#[cfg(test)]
mod tests;
