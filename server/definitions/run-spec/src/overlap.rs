//! Whether an instance may be replaced while it could still be running on a machine that has only fallen silent.

use std::path::Path;

use crate::{RunSpec, Storage, UnreachableStrategy, Volume};

/// Docker's parameters that mount something of the machine. Their values are the engine's to read.
const MOUNTING: [&str; 3] = ["volume", "mount", "volumes-from"];

impl RunSpec {
    /// Whether no harm comes of two copies for a moment, as far as the definition tells.
    pub fn may_run_twice(&self) -> bool {
        let images = self.workloads().iter().filter_map(|it| it.image());
        let mut parameters = images.flat_map(|it| &it.parameters);
        self.unreachable_strategy() == UnreachableStrategy::default()
            && self.upgrade_strategy().maximum_over_capacity > 0.0
            && !self.volumes().any(keeps_data)
            && !parameters.any(|it| MOUNTING.contains(&it.key.as_str()))
    }
}

fn keeps_data(volume: &Volume) -> bool {
    match &volume.storage {
        // A relative path is in the sandbox, which no other instance has.
        Storage::Host(path) => volume.is_writable && Path::new(path).is_absolute(),
        Storage::Persistent(_) | Storage::External(_) | Storage::Named(_) | Storage::Copy(_) => {
            true
        }
        Storage::Files(_) => false,
    }
}
