//! Records of operator settings (switches): weights, quotas, maintenance and deactivated agents.
//!
//! These records are stored outside `/master`, because older Ekiden releases refuse to become leader if they find an
//! unknown record there. If an older release leads during a rolling upgrade, it simply ignores these settings.

use std::sync::Arc;

use allocator::{Amounts, Quota, Weight};
use imbl::OrdMap;
use model::stored;
use model::{AgentId, RecordWrite, Role, Timestamp};
use prost::Message as _;
use proto::mesos::v1::DurationInfo;
use proto::mesos::v1::maintenance::Schedule;
use serde::{Deserialize, Serialize};

use super::{UnreadableRecord, encode};
use crate::switches::{Drain, Machine, Maintenance};

pub(super) const PREFIX: &str = "/master-switches";
const WEIGHTS: &str = "/master-switches/weights";
const QUOTAS: &str = "/master-switches/quotas";
const MAINTENANCE: &str = "/master-switches/maintenance";
const DEACTIVATED: &str = "/master-switches/deactivated/";

/// Record of an operator setting.
#[derive(Debug, Clone, PartialEq)]
pub enum SwitchRecord {
    /// All role weights. They share one record, because some role names are not valid in a record path.
    Weights(OrdMap<Role, Weight>),
    /// All quotas. They share one record, because several can change together.
    Quotas(OrdMap<Role, Quota>),
    /// The maintenance schedule and the list of machines that are down. They share one record, because they must change
    /// together.
    Maintenance(Arc<Maintenance>),
    /// A deactivated agent, whose resources are not offered.
    Deactivated(AgentId, Option<Drain>),
}

#[derive(Serialize, Deserialize)]
enum StoredWeights {
    V1 { thousandths: Vec<(String, u64)> },
}

#[derive(Serialize, Deserialize)]
enum StoredQuotas {
    /// Each role with its guarantees and its limits.
    V1(Vec<(Role, Amounts, Amounts)>),
}

#[derive(Serialize, Deserialize)]
enum StoredMaintenance {
    V1 { schedule: Vec<u8>, down: Vec<(String, String)> },
}

#[derive(Serialize, Deserialize)]
enum StoredDeactivation {
    V1 { drain: Option<DrainV1> },
}

#[derive(Serialize, Deserialize)]
struct DrainV1 {
    started_at: Timestamp,
    max_grace_nanos: Option<i64>,
    mark_gone: bool,
    is_drained: bool,
}

impl SwitchRecord {
    pub(super) fn read(path: &str, value: &[u8]) -> Result<Self, UnreadableRecord> {
        let format = |source| UnreadableRecord::Format { path: path.to_owned(), source };
        if path == WEIGHTS {
            let StoredWeights::V1 { thousandths } = stored::decode(value).map_err(format)?;
            let weights = thousandths.into_iter();
            let weights = weights.map(|(role, n)| (Role::from(role), Weight::from_thousandths(n)));
            return Ok(Self::Weights(weights.collect()));
        }
        if path == QUOTAS {
            let StoredQuotas::V1(stored) = stored::decode(value).map_err(format)?;
            let quotas = stored.into_iter().map(|(role, guarantees, limits)| {
                Quota::new(guarantees, limits).map(|it| (role, it))
            });
            return quotas
                .collect::<Result<_, _>>()
                .map(Self::Quotas)
                .map_err(UnreadableRecord::Quota);
        }
        if path == MAINTENANCE {
            let StoredMaintenance::V1 { schedule, down } = stored::decode(value).map_err(format)?;
            let schedule = Schedule::decode(schedule.as_slice())
                .map_err(|source| UnreadableRecord::Message { path: path.to_owned(), source })?;
            let down = down.iter().map(|(hostname, ip)| Machine::new(hostname, ip)).collect();
            let maintenance =
                Maintenance::new(schedule, down).map_err(UnreadableRecord::Schedule)?;
            return Ok(Self::Maintenance(Arc::new(maintenance)));
        }
        let id = path
            .strip_prefix(DEACTIVATED)
            .and_then(AgentId::named)
            .ok_or_else(|| UnreadableRecord::Path(path.to_owned()))?;
        let StoredDeactivation::V1 { drain } = stored::decode(value).map_err(format)?;
        let drain = drain.map(|stored| Drain {
            started_at: stored.started_at,
            max_grace_period: stored
                .max_grace_nanos
                .map(|nanoseconds| DurationInfo { nanoseconds }),
            mark_gone: stored.mark_gone,
            is_drained: stored.is_drained,
        });
        Ok(Self::Deactivated(id, drain))
    }

    pub(crate) fn put(&self) -> RecordWrite {
        match self {
            Self::Weights(weights) => {
                let stored =
                    weights.iter().map(|(role, weight)| (role.to_string(), weight.thousandths()));
                RecordWrite::put(
                    WEIGHTS,
                    encode(&StoredWeights::V1 { thousandths: stored.collect() }),
                )
            }
            Self::Quotas(quotas) => {
                let stored = quotas
                    .iter()
                    .map(|(role, it)| (role.clone(), it.guarantees().clone(), it.limits().clone()));
                RecordWrite::put(QUOTAS, encode(&StoredQuotas::V1(stored.collect())))
            }
            Self::Maintenance(maintenance) => {
                let down = maintenance.down().iter().map(Machine::id);
                let stored = StoredMaintenance::V1 {
                    schedule: maintenance.schedule().encode_to_vec(),
                    down: down.map(|id| (id.hostname().to_owned(), id.ip().to_owned())).collect(),
                };
                RecordWrite::put(MAINTENANCE, encode(&stored))
            }
            Self::Deactivated(id, drain) => {
                let drain = drain.map(|drain| DrainV1 {
                    started_at: drain.started_at,
                    max_grace_nanos: drain.max_grace_period.map(|period| period.nanoseconds),
                    mark_gone: drain.mark_gone,
                    is_drained: drain.is_drained,
                });
                RecordWrite::put(
                    format!("{DEACTIVATED}{id}"),
                    encode(&StoredDeactivation::V1 { drain }),
                )
            }
        }
    }

    pub(crate) fn delete_deactivated(id: &AgentId) -> RecordWrite {
        RecordWrite::delete(format!("{DEACTIVATED}{id}"))
    }
}
