//! Changes the limits of a container through the engine's update call.
//!
//! The engine reads 0 as "unchanged" there, and refuses values that conflict with the container's other settings. So
//! the request depends on the limits that the container has.
//!
//! Source: moby/moby: container/container_unix.go (`UpdateContainer`).

use agent_core::container::Limits;
use bollard::models::ContainerUpdateBody;
use serde::Deserialize;

use super::Docker;
use crate::Error;

/// The period to which [`Limits::cpu_quota`] refers, and the smallest quota that the kernel takes, in microseconds.
const PERIOD: i64 = 100_000;
const MIN_QUOTA: i64 = 1_000;

/// How the engine writes an unlimited quota or swap.
const UNLIMITED: i64 = -1;

/// Stands for no memory limit, because the engine cannot remove a limit of memory or swap. It leaves room to add swap.
const ALL_MEMORY: i64 = 1 << 62;

/// A container's limits, as the engine describes them. 0 means that a limit is not set.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct CurrentLimits {
    cpu_period: i64,
    cpu_quota: i64,
    nano_cpus: i64,
    memory: i64,
    /// The limit of memory and swap together.
    memory_swap: i64,
}

impl Docker {
    pub(super) async fn resize_container(&self, name: &str, limits: Limits) -> Result<(), Error> {
        let Some(current) = self.limits(name).await? else { return Ok(()) };
        let operation = format!("change the limits of container `{name}`");
        let updated = self
            .call(&operation, self.config.call_timeout, async |client| {
                client.update_container(name, current.update_to(limits)).await
            })
            .await;
        match updated {
            // The container has ended in the meantime.
            Err(Error::Refused { .. }) if self.limits(name).await?.is_none() => Ok(()),
            other => other,
        }
    }
}

impl CurrentLimits {
    fn update_to(&self, limits: Limits) -> ContainerUpdateBody {
        let asked = limits.memory_bytes.map_or(ALL_MEMORY, signed).min(ALL_MEMORY);
        let memory = (self.memory > 0 && asked > self.memory).then_some(asked);
        ContainerUpdateBody {
            cpu_shares: Some(signed(limits.cpu_shares)),
            cpu_quota: self.quota(limits.cpu_quota),
            memory,
            memory_swap: memory.map(|memory| self.memory_and_swap(memory)),
            memory_reservation: limits.memory_reservation_bytes.or(limits.memory_bytes).map(signed),
            ..ContainerUpdateBody::default()
        }
    }

    fn quota(&self, asked: Option<u64>) -> Option<i64> {
        // A container with the parameter `cpus` keeps that limit, since the engine refuses a quota beside it.
        if self.nano_cpus > 0 {
            return None;
        }
        let period = if self.cpu_period > 0 { self.cpu_period } else { PERIOD };
        match asked {
            Some(quota) => Some((signed(quota).saturating_mul(period) / PERIOD).max(MIN_QUOTA)),
            None => (self.cpu_quota > 0).then_some(UNLIMITED),
        }
    }

    /// The combined limit that leaves the container as much swap beside `memory` as it has now.
    fn memory_and_swap(&self, memory: i64) -> i64 {
        if self.memory_swap > 0 {
            memory.saturating_add(self.memory_swap - self.memory)
        } else {
            UNLIMITED
        }
    }
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
