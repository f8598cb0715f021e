//! The master's durable records: one per agent, one per framework, and the operator's settings (called switches).

mod switches;

use bytes::Bytes;
use model::stored;
use model::{AgentId, FrameworkId, RecordWrite, Timestamp};
use prost::Message as _;
use proto::link::AgentDescription;
use proto::mesos::v1::FrameworkInfo;
use serde::{Deserialize, Serialize};

use crate::switches::InvalidSwitch;

pub use self::switches::SwitchRecord;

/// The folder that holds the records of the master.
pub const PREFIX: &str = "/master";
/// The beginning of the paths of the agents' records.
pub const AGENTS: &str = "/master/agents/";
const FRAMEWORKS: &str = "/master/frameworks/";

/// An agent's state in the registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Admission {
    /// The agent is a member of the cluster, though it may be disconnected.
    Admitted,
    /// The agent was marked unreachable at this time and may come back.
    Unreachable(Timestamp),
    /// An operator marked the agent as permanently gone at this time.
    Gone(Timestamp),
}

/// Record of an admitted agent.
#[derive(Debug, Clone, PartialEq)]
pub struct AgentRecord {
    /// Agent id.
    pub id: AgentId,
    /// Description that it last sent.
    pub description: AgentDescription,
    /// Nonce from its first registration.
    pub nonce: Bytes,
    /// When it was admitted.
    pub admitted_at: Timestamp,
    /// Whether the agent is admitted, unreachable or gone.
    pub admission: Admission,
}

/// Record of a framework that has subscribed.
#[derive(Debug, Clone, PartialEq)]
pub struct FrameworkRecord {
    /// Framework id.
    pub id: FrameworkId,
    /// `FrameworkInfo` that it last sent.
    pub info: FrameworkInfo,
    /// The epoch of the leader that the framework last subscribed to.
    pub epoch: u64,
    /// When it first subscribed.
    pub registered_at: Timestamp,
}

#[derive(Serialize, Deserialize)]
struct StoredAgent {
    description: Bytes,
    nonce: Bytes,
    admitted_at: Timestamp,
    admission: Admission,
}

#[derive(Serialize, Deserialize)]
struct StoredFramework {
    info: Bytes,
    epoch: u64,
    registered_at: Timestamp,
}

/// Why a record cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum UnreadableRecord {
    /// The value is in a format that this version does not know.
    #[error("record `{path}` is not readable by this version")]
    Format {
        /// Path of the record.
        path: String,
        /// What is wrong.
        #[source]
        source: stored::Undecodable,
    },
    /// The protobuf message inside the record cannot be decoded.
    #[error("record `{path}` contains a malformed protobuf message")]
    Message {
        /// Path of the record.
        path: String,
        /// What is wrong.
        #[source]
        source: prost::DecodeError,
    },
    /// The maintenance schedule breaks a rule.
    #[error("the stored maintenance schedule is invalid")]
    Schedule(#[source] InvalidSwitch),
    /// A quota breaks a rule.
    #[error("a stored quota is invalid")]
    Quota(#[source] allocator::AboveLimit),
    /// The path does not belong to a record of the master.
    #[error("`{0}` is not the path of a master record")]
    Path(String),
}

/// Any record of the master.
#[derive(Debug, Clone, PartialEq)]
pub enum Record {
    /// Record of an agent.
    Agent(Box<AgentRecord>),
    /// Record of a framework.
    Framework(Box<FrameworkRecord>),
    /// Record of an operator setting.
    Switch(SwitchRecord),
}

impl Record {
    /// Decodes the record stored at `path`.
    ///
    /// # Errors
    /// When the path does not belong to the master, or the value cannot be decoded.
    pub fn read(path: &str, value: &[u8]) -> Result<Self, UnreadableRecord> {
        let format = |source| UnreadableRecord::Format { path: path.to_owned(), source };
        let message = |source| UnreadableRecord::Message { path: path.to_owned(), source };
        if let Some(id) = path.strip_prefix(AGENTS).and_then(AgentId::named) {
            let StoredAgent { description, nonce, admitted_at, admission } =
                stored::from_record(value).map_err(format)?;
            let description = AgentDescription::decode(description).map_err(message)?;
            let record = AgentRecord { id, description, nonce, admitted_at, admission };
            return Ok(Self::Agent(Box::new(record)));
        }
        if let Some(id) = path.strip_prefix(FRAMEWORKS).and_then(FrameworkId::named) {
            let StoredFramework { info, epoch, registered_at } =
                stored::from_record(value).map_err(format)?;
            let info = FrameworkInfo::decode(info).map_err(message)?;
            let record = FrameworkRecord { id, info, epoch, registered_at };
            return Ok(Self::Framework(Box::new(record)));
        }
        SwitchRecord::read(path, value).map(Self::Switch)
    }
}

/// What becomes of a record when all machines are lost at `now`, if it has to change.
pub fn without_machines(path: &str, value: &[u8], now: Timestamp) -> Option<RecordWrite> {
    let Record::Agent(agent) = Record::read(path, value).ok()? else { return None };
    Some(AgentRecord { admission: Admission::Gone(now), ..*agent }.put())
}

impl AgentRecord {
    /// The path of an agent's record.
    pub fn path(id: &AgentId) -> String {
        format!("{AGENTS}{id}")
    }

    /// Returns the write that stores this record.
    pub fn put(&self) -> RecordWrite {
        let stored = StoredAgent {
            description: self.description.encode_to_vec().into(),
            nonce: self.nonce.clone(),
            admitted_at: self.admitted_at,
            admission: self.admission,
        };
        RecordWrite::of(&Self::path(&self.id), &stored)
    }

    /// Returns the write that removes the record of an agent.
    pub fn delete(id: &AgentId) -> RecordWrite {
        RecordWrite::delete(Self::path(id))
    }
}

impl FrameworkRecord {
    /// Returns the write that stores this record.
    pub fn put(&self) -> RecordWrite {
        let stored = StoredFramework {
            info: self.info.encode_to_vec().into(),
            epoch: self.epoch,
            registered_at: self.registered_at,
        };
        RecordWrite::of(&format!("{FRAMEWORKS}{}", self.id), &stored)
    }

    /// Returns the write that removes the record of a framework.
    pub fn delete(id: &FrameworkId) -> RecordWrite {
        RecordWrite::delete(format!("{FRAMEWORKS}{id}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent() -> AgentRecord {
        AgentRecord {
            id: "m-S0".into(),
            description: AgentDescription { version: "1.11.0".into(), ..Default::default() },
            nonce: Bytes::from_static(b"nonce"),
            admitted_at: Timestamp::from_millis(5),
            admission: Admission::Unreachable(Timestamp::from_millis(9)),
        }
    }

    fn framework() -> FrameworkRecord {
        FrameworkRecord {
            id: "m-0000".into(),
            info: FrameworkInfo { name: "marathon".into(), ..Default::default() },
            epoch: 7,
            registered_at: Timestamp::from_millis(5),
        }
    }

    #[test]
    fn records_round_trip() {
        let write = agent().put();
        assert_eq!(write.path, "/master/agents/m-S0");
        let read = Record::read(&write.path, &write.value.unwrap()).unwrap();
        assert_eq!(read, Record::Agent(Box::new(agent())));
        let write = framework().put();
        assert_eq!(write.path, "/master/frameworks/m-0000");
        let read = Record::read(&write.path, &write.value.unwrap()).unwrap();
        assert_eq!(read, Record::Framework(Box::new(framework())));
    }

    #[test]
    fn an_invalid_record_is_refused_with_its_path() {
        let format = Record::read("/master/agents/m-S0", b"\xff").unwrap_err();
        assert!(format.to_string().contains("/master/agents/m-S0"));
        assert!(matches!(Record::read("/master/x", b""), Err(UnreadableRecord::Path(_))));
    }
}
