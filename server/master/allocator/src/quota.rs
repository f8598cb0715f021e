//! Guarantees and limits of top-level roles, and how much they leave for the next offer.
//!
//! A role consumes its reservations, whether it uses them or not, and the unreserved resources that it holds. Roles
//! below it count as the role itself.
//!
//! **Invariant:** no grant takes a role beyond a limit, or takes what the guarantees of other roles still need.

use std::collections::BTreeMap;

use model::{Kind, Quantity, Resources, Role, Scalar};

use crate::accounts::Holding;

/// Scalar amounts by the name of the resource.
pub type Amounts = BTreeMap<String, Scalar>;

/// What is set aside for a role, and the most that it gets. A resource that is not named has neither.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Quota {
    guarantees: Amounts,
    limits: Amounts,
}

/// A guarantee that the limit would not let its role use.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the guarantee of {guarantee} {resource} is above the limit of {limit}; lower it, or raise the limit"
)]
pub struct AboveLimit {
    resource: String,
    guarantee: Scalar,
    limit: Scalar,
}

impl Quota {
    /// Creates a quota.
    ///
    /// # Errors
    /// If a guarantee is above its limit.
    pub fn new(mut guarantees: Amounts, limits: Amounts) -> Result<Self, AboveLimit> {
        guarantees.retain(|_, amount| !amount.is_zero());
        for (resource, &guarantee) in &guarantees {
            if let Some(&limit) = limits.get(resource).filter(|limit| **limit < guarantee) {
                return Err(AboveLimit { resource: resource.clone(), guarantee, limit });
            }
        }
        Ok(Self { guarantees, limits })
    }

    /// What other roles must leave for it.
    pub const fn guarantees(&self) -> &Amounts {
        &self.guarantees
    }

    /// The most that it may consume.
    pub const fn limits(&self) -> &Amounts {
        &self.limits
    }
}

/// Where a top-level role stands with its quota. Roles are served in this order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Standing {
    /// Below a guarantee.
    Owed,
    #[default]
    Fair,
    /// At its limits of both CPUs and memory, so that it is considered only for agents with its reservations.
    Spent,
}

/// Whether an amount enters the sums or leaves them.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Sign {
    Plus = 1,
    Minus = -1,
}

/// The running sums behind the quotas. Amounts are in thousandths.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    roles: BTreeMap<Role, BTreeMap<String, Line>>,
    /// For each guaranteed resource: what is free and unreserved on active agents, minus what guarantees still need.
    spare: BTreeMap<String, i128>,
    /// Whether agents are missing whose tasks and reservations count, so that nobody knows the room below a limit.
    pub(crate) is_incomplete: bool,
}

/// One resource of one role.
#[derive(Debug, Default)]
struct Line {
    guarantee: i128,
    limit: Option<i128>,
    consumed: i128,
}

impl Line {
    fn owed(&self) -> i128 {
        (self.guarantee - self.consumed).max(0)
    }

    fn room(&self) -> Option<i128> {
        self.limit.map(|limit| (limit - self.consumed).max(0))
    }
}

const ESSENTIAL: [&str; 2] = ["cpus", "mem"];

impl Quotas {
    /// Starts again with these quotas, and with nothing counted.
    pub(crate) fn reset<'a>(&mut self, quotas: impl IntoIterator<Item = (&'a Role, &'a Quota)>) {
        (self.roles, self.spare) = Default::default();
        for (role, quota) in quotas {
            let lines = self.roles.entry(role.clone()).or_default();
            for (name, amount) in &quota.guarantees {
                lines.entry(name.clone()).or_default().guarantee = amount.thousandths().into();
                *self.spare.entry(name.clone()).or_default() -= i128::from(amount.thousandths());
            }
            for (name, amount) in &quota.limits {
                lines.entry(name.clone()).or_default().limit = Some(amount.thousandths().into());
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.roles.is_empty()
    }

    /// Counts the free resources of an active agent.
    pub(crate) fn count_free(&mut self, sign: Sign, free: &Resources) {
        for (kind, amount) in scalars(free).filter(|(kind, _)| kind.role().is_none()) {
            if let Some(spare) = self.spare.get_mut(kind.name()) {
                *spare += sign as i128 * amount;
            }
        }
    }

    /// Counts the reservations in an agent's total.
    pub(crate) fn count_total(&mut self, sign: Sign, total: &Resources) {
        for (kind, amount) in scalars(total) {
            if let Some(role) = kind.role() {
                self.consume(role, kind.name(), sign as i128 * amount);
            }
        }
    }

    /// Counts what is offered to a role or used by it.
    pub(crate) fn count_held(&mut self, sign: Sign, role: &Role, held: &Holding) {
        for (kind, amount) in
            held.parts().into_iter().flat_map(scalars).filter(|(kind, _)| kind.role().is_none())
        {
            self.consume(role, kind.name(), sign as i128 * amount);
        }
    }

    fn consume(&mut self, role: &Role, name: &str, amount: i128) {
        let Some(line) = self.roles.get_mut(role.top()).and_then(|it| it.get_mut(name)) else {
            return;
        };
        let owed = line.owed();
        line.consumed += amount;
        if let Some(spare) = self.spare.get_mut(name) {
            *spare += owed - line.owed();
        }
    }

    pub(crate) fn standing(&self, role: &Role) -> Standing {
        match self.roles.get(role.top()) {
            Some(lines) if lines.values().any(|line| line.owed() > 0) => Standing::Owed,
            Some(lines)
                if ESSENTIAL
                    .iter()
                    .all(|name| lines.get(*name).and_then(Line::room) == Some(0)) =>
            {
                Standing::Spent
            }
            Some(_) | None => Standing::Fair,
        }
    }

    /// Whether guarantees need all free CPUs and all free memory.
    pub(crate) fn leaves_nothing(&self) -> bool {
        ESSENTIAL.iter().all(|name| self.spare.get(*name).is_some_and(|spare| *spare <= 0))
    }

    /// Whether some of `free` would bring the role closer to a guarantee.
    pub(crate) fn is_owed(&self, role: &Role, free: &Resources) -> bool {
        let Some(lines) = self.roles.get(role.top()) else { return false };
        free.kinds().any(|kind| {
            kind.role().is_none() && lines.get(kind.name()).is_some_and(|it| it.owed() > 0)
        })
    }

    /// Cuts an offer down to what the role's limits and the other roles' guarantees allow.
    pub(crate) fn cap(&self, role: &Role, offer: Resources) -> Resources {
        if self.is_empty() {
            return offer;
        }
        let lines = self.roles.get(role.top());
        let unreserved = scalars(&offer).filter(|(kind, _)| kind.role().is_none());
        unreserved.fold(offer.clone(), |capped, (kind, _)| {
            let line = lines.and_then(|lines| lines.get(kind.name()));
            let by_limit =
                line.and_then(Line::room).map(|room| if self.is_incomplete { 0 } else { room });
            let by_others =
                self.spare.get(kind.name()).map(|spare| spare.max(&0) + line.map_or(0, Line::owed));
            let most = by_limit.into_iter().chain(by_others).min();
            match most.and_then(|most| Scalar::from_thousandths(most.try_into().ok()?)) {
                Some(most) => capped.capped(kind.name(), most),
                None => capped,
            }
        })
    }
}

fn scalars(resources: &Resources) -> impl Iterator<Item = (&Kind, i128)> {
    resources.entries().filter_map(|(kind, quantity)| match quantity {
        Quantity::Scalar(amount) => Some((kind, amount.thousandths().into())),
        Quantity::Ranges(_) | Quantity::Set(_) => None,
    })
}
