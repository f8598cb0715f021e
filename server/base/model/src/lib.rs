//! The basic types that all components share: ids, quantities, task states, paths and times.
//!
//! Pure values without I/O, clock or randomness. Values are valid by construction: constructors reject input that the
//! wire formats allow but the platform cannot use. JSON types live in `wire`, not here.
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod attributes;
pub mod cause;
pub mod confinement;
pub mod content;
pub mod copying;
pub mod docker;
pub mod ended;
pub mod formats;
pub mod hooks;
mod id;
pub mod identity;
mod index;
pub mod lacks;
pub mod lifetime;
pub mod mounting;
mod path_id;
pub mod probe;
pub mod protocol;
mod ranges;
mod record;
pub mod release;
mod resources;
mod role;
pub mod roster;
mod scalar;
pub mod standing;
pub mod stored;
mod task_state;
pub mod text;
mod time;
pub mod users;
pub mod v1;
mod volume_path;

pub use attributes::{AttributeValue, Attributes, MalformedAttributes};
pub use id::{
    AgentId, ContainerId, ExecutorId, FrameworkId, InstanceId, InvalidId, MasterId, OfferId,
    OperationId, Role, TaskId, VolumeId,
};
pub use index::Index;
pub use path_id::{AppId, InvalidPathId, PathId};
pub use ranges::{InvalidRanges, Ranges};
pub use record::{Epoch, RecordWrite, RequestId};
pub use resources::{
    Conversion, InvalidConversion, InvalidReservation, InvalidResource, Kind, MAX_KINDS,
    MalformedResources, Origin, Quantity, Reservation, Resources, Source, Unavailable, Volume,
};
pub use role::InvalidRole;
pub use scalar::{InvalidScalar, Scalar};
pub use task_state::TaskState;
pub use time::{Instant, InvalidTimestamp, Timestamp};
pub use volume_path::{InvalidVolumePath, VolumePath};

/// The name by which the MESOS containerizer knows the bridge network, which is the engine's own here.
pub const MESOS_BRIDGE: &str = "mesos-bridge";
