//! What the leading master knows about roles, for Marathon's leader: their quotas, and who may use them.

use std::sync::Arc;

use console_data::QuotaRow;
use marathon_core::roles::role_of;
use marathon_core::run_spec::RunSpec;
use model::{Role, Scalar};
use serde::{Deserialize, Serialize};
use wire::attention::Shortage;

/// One role that the master knows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Standing {
    pub role: String,
    /// The names of the frameworks that are subscribed to it.
    pub frameworks: Vec<String>,
    pub quota: Vec<QuotaRow>,
}

/// The master's answer. It is empty if there is none, and then explains nothing.
#[derive(Debug, Clone, Default)]
pub struct Roles {
    pub all: Arc<[Standing]>,
    /// The name of Marathon's framework.
    pub framework: String,
}

impl Roles {
    pub fn quota(&self, role: &Role) -> &[QuotaRow] {
        self.all.iter().find(|it| it.role == role.as_str()).map_or(&[], |it| &it.quota)
    }

    /// Whether Marathon is subscribed, but not to the role of `spec`.
    pub fn refusal(&self, spec: &RunSpec) -> Option<Shortage> {
        let role = role_of(spec).to_string();
        let ours = || self.all.iter().filter(|it| it.frameworks.contains(&self.framework));
        (ours().next().is_some() && ours().all(|it| it.role != role))
            .then_some(Shortage::RoleRefused { role })
    }

    /// The limit that has no room for so many more instances. Reservations for volumes count toward it too.
    pub fn limit(&self, spec: &RunSpec, instances: u32) -> Option<Shortage> {
        let [cpus, mem, disk] = spec.footprint();
        let each = [
            ("cpus", cpus),
            ("mem", mem),
            ("disk", disk.saturating_add(spec.volume_size())),
            ("gpus", spec.gpus()),
        ];
        self.quota(spec.role()).iter().find_map(|row| {
            let (_, needed) =
                each.iter().find(|(name, it)| *name == row.resource && !it.is_zero())?;
            let (needed, limit) = (needed.to_f64(), row.limit?);
            // Amounts have three decimals, and their sums are not exact.
            (row.consumed + needed * f64::from(instances) > limit + 1e-4).then(|| {
                Shortage::QuotaLimit {
                    role: row.role.clone(),
                    resource: row.resource.clone(),
                    needed,
                    limit,
                }
            })
        })
    }

    /// How much of each resource `role` cannot have. `kept_free` is what all guarantees keep free, its own among them.
    pub fn withheld(
        &self,
        role: &Role,
        kept_free: &[(String, Scalar)],
        free: impl Fn(&str) -> f64,
    ) -> Vec<(String, Scalar)> {
        let quota = self.quota(role);
        let own = quota.iter().filter_map(|row| {
            let kept = kept_free
                .iter()
                .find(|(name, _)| *name == row.resource)
                .map_or(0.0, |it| it.1.to_f64());
            let left = |bound: f64| (bound - row.consumed).max(0.0);
            let for_others = kept - row.guarantee.map_or(0.0, left);
            let beyond_limit = row.limit.map_or(0.0, |it| free(&row.resource) - left(it));
            Some((
                row.resource.clone(),
                Scalar::from_f64(for_others.max(beyond_limit).max(0.0)).ok()?,
            ))
        });
        let others =
            kept_free.iter().filter(|(name, _)| quota.iter().all(|it| it.resource != *name));
        own.chain(others.cloned()).collect()
    }
}
