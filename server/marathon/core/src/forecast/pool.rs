//! What the guarantees of other roles leave of the whole cluster. The master cuts every offer down to that.

use model::{Resources, Scalar};

/// For each guaranteed resource: its name, what is free, and what must stay free.
pub(super) struct Pool(Vec<(String, Scalar, Scalar)>);

impl Pool {
    pub(super) fn new(kept_free: &[(String, Scalar)]) -> Self {
        Self(kept_free.iter().map(|(name, kept)| (name.clone(), Scalar::ZERO, *kept)).collect())
    }

    pub(super) fn add(&mut self, more: &Resources) {
        for (name, free, _) in &mut self.0 {
            *free = free.saturating_add(more.scalar(name));
        }
    }

    pub(super) fn take(&mut self, less: &Resources) {
        for (name, free, _) in &mut self.0 {
            *free = free.saturating_sub(less.scalar(name));
        }
    }

    pub(super) fn cap(&self, offered: &Resources) -> Resources {
        self.0.iter().fold(offered.clone(), |rest, (name, free, kept)| {
            rest.capped(name, free.saturating_sub(*kept))
        })
    }
}
