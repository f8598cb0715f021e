//! Changes to the quotas of roles. Tasks are never killed for a quota; it shapes the offers from then on.

use std::collections::BTreeMap;

use allocator::{Amounts, Quota};
use imbl::OrdMap;
use model::{Kind, Quantity, Role, Scalar};
use proto::mesos::v1::quota::{QuotaConfig, QuotaRequest};
use proto::mesos::v1::value;

use crate::effect::Effect;
use crate::master::Master;
use crate::record::SwitchRecord;
use crate::switches::refusal::{InvalidSwitch, check_size};
use crate::view::{Sum, consumed};

impl Master {
    /// Handles UPDATE_QUOTA: all roles are changed, or none.
    pub(super) fn update_quotas(
        &mut self,
        configs: &[QuotaConfig],
        is_forced: bool,
    ) -> Result<(), InvalidSwitch> {
        let mut changes = BTreeMap::new();
        for config in configs {
            let invalid = |problem: String| InvalidSwitch::Quota(config.role.clone(), problem);
            let (guarantees, limits) = (
                amounts(&config.guarantees).map_err(invalid)?,
                amounts(&config.limits).map_err(invalid)?,
            );
            let quota = Quota::new(guarantees, limits).map_err(|it| invalid(it.to_string()))?;
            if changes.insert(self.quota_role(&config.role)?, quota).is_some() {
                return Err(invalid("the role is listed twice".to_owned()));
            }
        }
        self.change_quotas(&changes, is_forced)
    }

    /// Handles the older SET_QUOTA, where the guarantee is also the limit.
    pub(super) fn set_quota(&mut self, request: &QuotaRequest) -> Result<(), InvalidSwitch> {
        let role = self.quota_role(request.role())?;
        let invalid = |problem: &str| InvalidSwitch::Quota(role.to_string(), problem.to_owned());
        if self.switches.quotas.contains_key(&role) {
            return Err(invalid("it has a quota already; remove that first, or use UPDATE_QUOTA"));
        }
        let all = model::v1::resources_from_v1(&request.guarantee)
            .map_err(|it| invalid(&it.to_string()))?;
        let is_plain = all.entries().all(|(kind, amount)| {
            *kind == Kind::plain(kind.name()) && matches!(amount, Quantity::Scalar(_))
        });
        if !is_plain || request.guarantee.is_empty() {
            return Err(invalid(
                "`guarantee` must list scalar resources, without reservations or disks",
            ));
        }
        let amounts: Amounts =
            request.guarantee.iter().map(|it| (it.name.clone(), all.scalar(&it.name))).collect();
        let quota = Quota::new(amounts.clone(), amounts).map_err(|it| invalid(&it.to_string()))?;
        self.change_quotas(&[(role, quota)].into(), request.force())
    }

    pub(super) fn remove_quota(&mut self, role: &str) -> Result<(), InvalidSwitch> {
        if !self.switches.quotas.contains_key(role) {
            return Err(InvalidSwitch::NoQuota(role.to_owned()));
        }
        self.change_quotas(&[(role.into(), Quota::default())].into(), true)
    }

    fn quota_role(&self, name: &str) -> Result<Role, InvalidSwitch> {
        let invalid = |problem: &str| InvalidSwitch::Quota(name.to_owned(), problem.to_owned());
        let role = Role::checked(name).map_err(|it| invalid(it.problem))?;
        if role == Role::any() || role.top() != name {
            return Err(invalid(
                "only a top-level role other than `*` can have one; it covers the roles below",
            ));
        }
        if !self.config.allows_role(name) && !self.switches.quotas.contains_key(name) {
            return Err(invalid("the role is not in the master's --roles"));
        }
        Ok(role)
    }

    fn change_quotas(
        &mut self,
        changes: &BTreeMap<Role, Quota>,
        is_forced: bool,
    ) -> Result<(), InvalidSwitch> {
        let mut quotas = self.switches.quotas.clone();
        for (role, quota) in changes {
            if *quota == Quota::default() {
                quotas.remove(role);
            } else {
                quotas.insert(role.clone(), quota.clone());
            }
        }
        let write = SwitchRecord::Quotas(quotas.clone()).put();
        check_size("quotas", write.value.as_ref().map_or(0, |value| value.len()))?;
        if !is_forced {
            let cluster =
                Sum::of(self.agents.registered.values().map(|agent| agent.ledger.total()));
            self.check_names(changes, &cluster)?;
            self.check_guarantees(&quotas, &cluster)?;
            self.check_limits(changes)?;
        }
        self.effects.push(Effect::Persist(write));
        for offer in self.offers.keys().cloned().collect::<Vec<_>>() {
            self.rescind(&offer);
        }
        self.set_quotas(quotas);
        Ok(())
    }

    /// A limit on a misspelt resource would limit nothing.
    fn check_names(
        &self,
        changes: &BTreeMap<Role, Quota>,
        cluster: &Sum,
    ) -> Result<(), InvalidSwitch> {
        for (role, quota) in changes {
            let is_known = |name: &str| {
                ["cpus", "mem", "disk", "gpus"].contains(&name)
                    || !cluster.amount(name).is_zero()
                    || self
                        .switches
                        .quotas
                        .get(role)
                        .is_some_and(|it| it.limits().contains_key(name))
            };
            if let Some(name) = quota.limits().keys().find(|name| !is_known(name)) {
                let problem = format!(
                    "no agent has a resource `{name}`; use `cpus`, `mem`, `disk` or `gpus`, or force the change"
                );
                return Err(InvalidSwitch::Quota(role.to_string(), problem));
            }
        }
        Ok(())
    }

    /// Only a sum that rises is refused, so that a cluster that has shrunk can be brought back in line step by step.
    fn check_guarantees(
        &self,
        quotas: &OrdMap<Role, Quota>,
        cluster: &Sum,
    ) -> Result<(), InvalidSwitch> {
        let before = guaranteed(&self.switches.quotas);
        for (resource, sum) in guaranteed(quotas) {
            let total = cluster.amount(&resource);
            if sum > total && before.get(&resource).is_none_or(|before| sum > *before) {
                return Err(InvalidSwitch::Overpromised { resource, sum, total });
            }
        }
        Ok(())
    }

    fn check_limits(&self, changes: &BTreeMap<Role, Quota>) -> Result<(), InvalidSwitch> {
        let all = consumed(&self.snapshot());
        for (role, quota) in changes {
            let Some(sum) = all.get(role.as_str()) else { continue };
            for (resource, &limit) in quota.limits() {
                let before =
                    self.switches.quotas.get(role).and_then(|it| it.limits().get(resource));
                let consumed = sum.amount(resource);
                if consumed > limit && before.is_none_or(|before| limit < *before) {
                    return Err(InvalidSwitch::Exceeded {
                        role: role.clone(),
                        resource: resource.clone(),
                        consumed,
                        limit,
                    });
                }
            }
        }
        Ok(())
    }

    /// Replaces all quotas.
    pub(crate) fn set_quotas(&mut self, quotas: OrdMap<Role, Quota>) {
        self.allocator.set_quotas(&quotas);
        self.switches.quotas = quotas;
    }
}

fn guaranteed(quotas: &OrdMap<Role, Quota>) -> Amounts {
    let mut sums = Amounts::new();
    for (name, amount) in quotas.values().flat_map(Quota::guarantees) {
        let sum = sums.entry(name.clone()).or_default();
        *sum = sum.saturating_add(*amount);
    }
    sums
}

fn amounts(given: &BTreeMap<String, value::Scalar>) -> Result<Amounts, String> {
    let amount = |(name, amount): (&String, &value::Scalar)| {
        if name.is_empty() || name == "ports" || name.contains(|c: char| c == '/' || c.is_control())
        {
            return Err(format!("{name:?} is not a scalar resource such as `cpus` or `mem`"));
        }
        Ok((
            name.clone(),
            Scalar::from_f64(amount.value).map_err(|error| format!("`{name}`: {error}"))?,
        ))
    };
    given.iter().map(amount).collect()
}
