//! Records of operator settings (switches): weights, quotas, maintenance and deactivated agents.

use std::sync::Arc;

use allocator::{Amounts, Quota, Weight};
use bytes::Bytes;
use imbl::OrdMap;
use model::stored;
use model::{AgentId, RecordWrite, Role, Timestamp};
use prost::Message as _;
use proto::mesos::v1::DurationInfo;
use proto::mesos::v1::maintenance::Schedule;
use serde::{Deserialize, Serialize};

use super::UnreadableRecord;
use crate::switches::{Drain, Machine, Maintenance};

const WEIGHTS: &str = "/master/weights";
const QUOTAS: &str = "/master/quotas";
const MAINTENANCE: &str = "/master/maintenance";
const DEACTIVATED: &str = "/master/deactivated/";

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
struct StoredWeights {
    thousandths: Vec<(String, u64)>,
}

#[derive(Serialize, Deserialize)]
struct StoredQuotas {
    /// Each role with its guarantees and its limits.
    quotas: Vec<(Role, Amounts, Amounts)>,
}

#[derive(Serialize, Deserialize)]
struct StoredMaintenance {
    schedule: Bytes,
    down: Vec<(String, String)>,
}

#[derive(Serialize, Deserialize)]
struct StoredDeactivation {
    drain: Option<StoredDrain>,
}

#[derive(Serialize, Deserialize)]
struct StoredDrain {
    started_at: Timestamp,
    max_grace_nanos: Option<i64>,
    mark_gone: bool,
    is_drained: bool,
}

impl SwitchRecord {
    pub(super) fn read(path: &str, value: &[u8]) -> Result<Self, UnreadableRecord> {
        let format = |source| UnreadableRecord::Format { path: path.to_owned(), source };
        if path == WEIGHTS {
            let StoredWeights { thousandths } = stored::from_record(value).map_err(format)?;
            let weights = thousandths.into_iter();
            let weights = weights.map(|(role, n)| (Role::from(role), Weight::from_thousandths(n)));
            return Ok(Self::Weights(weights.collect()));
        }
        if path == QUOTAS {
            let StoredQuotas { quotas } = stored::from_record(value).map_err(format)?;
            let quotas = quotas.into_iter().map(|(role, guarantees, limits)| {
                Quota::new(guarantees, limits).map(|it| (role, it))
            });
            return quotas
                .collect::<Result<_, _>>()
                .map(Self::Quotas)
                .map_err(UnreadableRecord::Quota);
        }
        if path == MAINTENANCE {
            let StoredMaintenance { schedule, down } =
                stored::from_record(value).map_err(format)?;
            let schedule = Schedule::decode(schedule)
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
        let StoredDeactivation { drain } = stored::from_record(value).map_err(format)?;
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
                RecordWrite::of(&WEIGHTS, &StoredWeights { thousandths: stored.collect() })
            }
            Self::Quotas(quotas) => {
                let stored = quotas
                    .iter()
                    .map(|(role, it)| (role.clone(), it.guarantees().clone(), it.limits().clone()));
                RecordWrite::of(&QUOTAS, &StoredQuotas { quotas: stored.collect() })
            }
            Self::Maintenance(maintenance) => {
                let down = maintenance.down().iter().map(Machine::id);
                let stored = StoredMaintenance {
                    schedule: maintenance.schedule().encode_to_vec().into(),
                    down: down.map(|id| (id.hostname().to_owned(), id.ip().to_owned())).collect(),
                };
                RecordWrite::of(&MAINTENANCE, &stored)
            }
            Self::Deactivated(id, drain) => {
                let drain = drain.map(|drain| StoredDrain {
                    started_at: drain.started_at,
                    max_grace_nanos: drain.max_grace_period.map(|period| period.nanoseconds),
                    mark_gone: drain.mark_gone,
                    is_drained: drain.is_drained,
                });
                RecordWrite::of(&format!("{DEACTIVATED}{id}"), &StoredDeactivation { drain })
            }
        }
    }

    pub(crate) fn delete_deactivated(id: &AgentId) -> RecordWrite {
        RecordWrite::delete(format!("{DEACTIVATED}{id}"))
    }
}
