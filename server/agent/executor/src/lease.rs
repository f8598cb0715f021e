//! The file through which the agent tells the guard how long a volume may be used.

use std::time::Duration;

use crate::identity::boot_id;
use crate::pairs::{Malformed, Pairs};

/// The lease on one volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    /// When it ends, on the clock that counts from the machine's start.
    pub until: Duration,
}

impl Lease {
    /// Serializes the lease.
    #[must_use]
    pub fn to_bytes(self) -> Vec<u8> {
        let mut pairs = Pairs::default();
        pairs.push("until_ms", self.until.as_millis());
        pairs.push("boot", boot_id());
        pairs.to_bytes()
    }

    /// Decodes what [`Lease::to_bytes`] has encoded. A lease from before a reboot has ended.
    ///
    /// # Errors
    /// If the bytes are not an encoded lease.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Malformed> {
        let pairs = Pairs::from_bytes(bytes)?;
        let is_of_this_boot = pairs.require("boot")? == boot_id();
        let millis = if is_of_this_boot { pairs.number("until_ms")? } else { 0 };
        Ok(Self { until: Duration::from_millis(millis) })
    }
}
