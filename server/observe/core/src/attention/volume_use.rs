//! How full the volumes of apps are.

use std::sync::Arc;

use volumes_core::LocalVolume;

/// The id of a volume, and the KiB that its files take.
pub type Measure = (String, u64);

/// The latest measures, sorted.
#[derive(Debug, Default)]
pub struct VolumeUse(pub Arc<[Measure]>);

impl VolumeUse {
    /// In MiB.
    pub fn of(&self, volume: &LocalVolume) -> Option<f64> {
        let at = self.0.binary_search_by_key(&volume.id.as_str(), |(id, _)| id).ok()?;
        Some(self.0[at].1 as f64 / 1_024.0)
    }
}
