//! Allocation of service ports.

use std::collections::{BTreeSet, VecDeque};
use std::ops::RangeInclusive;

use super::{Networking, RunSpec};

/// Every port of the range is in use.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("All ports in the range [{}-{}) are already in use", range.start(), range.end())]
pub struct ServicePortsExhausted {
    /// The range from `--local_port_min` to `--local_port_max`.
    pub range: RangeInclusive<u16>,
}

impl RunSpec {
    /// Allocates a number for every service port that is 0. The service ports of the previous definition, `old`, are
    /// reused first, provided that they are in `range` and this definition does not list them explicitly. After that,
    /// ports are taken from `free` in order.
    ///
    /// Service ports that are not 0 are kept, even if another app uses them.
    ///
    /// # Errors
    /// When no free port is left in `range`.
    pub fn with_service_ports(
        mut self,
        old: Option<&Self>,
        mut free: impl Iterator<Item = u16>,
        range: RangeInclusive<u16>,
    ) -> Result<Self, ServicePortsExhausted> {
        let given = self.service_ports();
        let taken: BTreeSet<u16> = given.iter().copied().filter(|port| *port != 0).collect();
        let mut kept: VecDeque<u16> = old
            .map(Self::service_ports)
            .unwrap_or_default()
            .into_iter()
            .filter(|port| range.contains(port) && !taken.contains(port))
            .collect();
        let mut allocated = Vec::with_capacity(given.len());
        for port in given {
            if port != 0 {
                allocated.push(port);
                continue;
            }
            let port = kept
                .pop_front()
                .or_else(|| free.find(|port| !taken.contains(port)))
                .ok_or_else(|| ServicePortsExhausted { range: range.clone() })?;
            allocated.push(port);
        }
        self.set_service_ports(&allocated);
        Ok(self)
    }

    /// If a service port is already taken, resets it to 0 so that a new port is allocated in its place.
    pub fn without_service_ports(mut self, is_taken: impl Fn(u16) -> bool) -> Self {
        let ports =
            self.service_ports().into_iter().map(|port| if is_taken(port) { 0 } else { port });
        self.set_service_ports(&ports.collect::<Vec<_>>());
        self
    }

    pub(crate) fn set_service_ports(&mut self, ports: &[u16]) {
        match &mut self.networking {
            Networking::Host { port_definitions, .. } => {
                for (definition, port) in port_definitions.iter_mut().zip(ports) {
                    definition.port = *port;
                }
            }
            Networking::Bridge { port_mappings, .. }
            | Networking::Container { port_mappings, .. } => {
                for (mapping, port) in port_mappings.iter_mut().zip(ports) {
                    mapping.service_port = *port;
                }
            }
        }
    }
}
