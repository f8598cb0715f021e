//! The order in which shares (framework and role pairs) are served: hierarchical dominant resource fairness.
//!
//! Roles form a tree, with `/` between parent and child. Siblings are sorted by dominant share divided by weight; on a
//! tie, the sibling with fewer grants comes first. Frameworks that belong directly to a role form a branch of their
//! own, as a sibling of that role's sub-roles.
//!
//! **Invariant:** a branch's amounts are the sums over all shares below it, whether or not those shares currently
//! compete for offers. A branch belongs to a `Race` (a group of competing shares) if and only if some share below the
//! branch belongs to that race. An update costs O(depth × log n). A full re-sort is needed only when the cluster's
//! total resources change, and happens at most once per cycle.
//!
//! Source: apache/mesos: src/master/allocator/mesos/sorter/drf/sorter.cpp.

use std::collections::{BTreeMap, BTreeSet};

use model::Role;

use crate::accounts::ShareSlot;
use crate::quantities::{DominantShare, Quantities};
use crate::quota::Standing;
use crate::slots::Slots;
use crate::weights::Weight;

/// A group of shares that compete with each other for agents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Race {
    /// Shares that are up to date. The allocator has considered these shares for every agent in its queue, up to the
    /// position stored in the allocator's `level` field.
    Level,
    /// Shares that lag behind. They have not yet been considered for some of the agents in the allocator's queue up to
    /// position `level`.
    CatchUp,
}

/// A node of the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Entry {
    Branch(usize),
    Share(ShareSlot),
}

/// Sort key among siblings: standing, dominant share, number of grants, entry.
type Key = (Standing, DominantShare, u64, Entry);

/// One value for each [`Race`].
type PerRace<T> = [T; 2];

#[derive(Debug, Default)]
struct Account {
    parent: Option<usize>,
    weight: Weight,
    /// Set only for top-level roles.
    standing: Standing,
    held: Quantities,
    grants: u64,
    /// The entry's sort key in each [`Race`]; `None` for a race that the entry is not in.
    keys: PerRace<Option<Key>>,
}

#[derive(Debug, Default)]
struct Branch {
    account: Account,
    /// The role that this branch represents. `None` for the root, and for a branch that only groups the frameworks that
    /// belong directly to a role.
    role: Option<String>,
    /// The child branch for frameworks that are directly in this role, not in a sub-role.
    own: Option<usize>,
    children: PerRace<BTreeSet<Key>>,
    /// Number of direct children (shares and branches), competing or not.
    members: usize,
}

const ROOT: usize = 0;

/// The tree of all roles and shares.
#[derive(Debug)]
pub(crate) struct Tree {
    total: Quantities,
    /// Whether the cluster's total resources have changed since the tree was last sorted.
    is_stale: bool,
    branches: Slots<Branch>,
    shares: Vec<Option<Account>>,
    by_role: BTreeMap<String, usize>,
    weights: BTreeMap<Role, Weight>,
}

impl Default for Tree {
    fn default() -> Self {
        let mut branches = Slots::default();
        branches.insert(Branch::default()); // The first index is `ROOT`.
        Self {
            total: Quantities::default(),
            is_stale: false,
            branches,
            shares: Vec::new(),
            by_role: BTreeMap::new(),
            weights: BTreeMap::new(),
        }
    }
}

impl Tree {
    /// Sets the combined resources of all agents.
    pub(crate) fn set_total(&mut self, total: Quantities) {
        self.is_stale |= self.total != total;
        self.total = total;
    }

    pub(crate) const fn total(&self) -> &Quantities {
        &self.total
    }

    /// Sets the weight of a role.
    pub(crate) fn set_weight(&mut self, role: Role, weight: Weight) {
        if let Some(&branch) = self.by_role.get(role.as_str()) {
            if let Some(branch) = self.branches.get_mut(branch) {
                branch.account.weight = weight;
            }
            self.rekey(Entry::Branch(branch));
        }
        self.weights.insert(role, weight);
    }

    /// Sets the standing of the top-level role that `role` is within.
    pub(crate) fn set_standing(&mut self, role: &Role, standing: Standing) {
        let Some(entry) = self.by_role.get(role.top()).copied().map(Entry::Branch) else { return };
        if let Some(account) = self.account_mut(entry).filter(|it| it.standing != standing) {
            account.standing = standing;
            self.rekey(entry);
        }
    }

    /// Adds a share, which holds nothing yet, to the branch of its role.
    pub(crate) fn insert(&mut self, share: ShareSlot, role: &Role) {
        let role_branch = self.ensure_branch(role.as_str());
        let own = self.branches.get(role_branch).and_then(|branch| branch.own);
        let own = own.unwrap_or_else(|| {
            let own = self.push(role_branch, Weight::default(), None);
            if let Some(branch) = self.branches.get_mut(role_branch) {
                branch.own = Some(own);
            }
            own
        });
        if let Some(branch) = self.branches.get_mut(own) {
            branch.members += 1;
        }
        if self.shares.len() <= share.0 {
            self.shares.resize_with(share.0 + 1, || None);
        }
        self.shares[share.0] = Some(Account { parent: Some(own), ..Account::default() });
    }

    /// Removes a share together with its held amounts and its count of grants.
    pub(crate) fn remove(&mut self, share: ShareSlot) {
        self.detach(Race::Level, share);
        self.detach(Race::CatchUp, share);
        let Some(account) = self.shares.get_mut(share.0).and_then(Option::take) else { return };
        let mut next = account.parent;
        while let Some(branch) = next {
            let Some(entry) = self.branches.get_mut(branch) else { return };
            entry.account.held.remove(&account.held);
            entry.account.grants = entry.account.grants.saturating_sub(account.grants);
            next = entry.account.parent;
            self.rekey(Entry::Branch(branch));
        }
        if let Some(parent) = account.parent {
            self.remove_member(parent);
        }
    }

    /// Adds `more` to what the share holds.
    pub(crate) fn hold(&mut self, share: ShareSlot, more: &Quantities) {
        self.change(share, |account| account.held.add(more));
    }

    /// Subtracts `less` from what the share holds.
    pub(crate) fn release(&mut self, share: ShareSlot, less: &Quantities) {
        self.change(share, |account| account.held.remove(less));
    }

    /// Adds `more` to the resources that the share holds, and increments the share's count of grants.
    pub(crate) fn grant(&mut self, share: ShareSlot, more: &Quantities) {
        self.change(share, |account| {
            account.held.add(more);
            account.grants += 1;
        });
    }

    /// Resets the share's count of grants, for a framework that has left a role.
    pub(crate) fn forget_grants(&mut self, share: ShareSlot) {
        let grants = self.account(Entry::Share(share)).map_or(0, |account| account.grants);
        self.change(share, |account| account.grants = account.grants.saturating_sub(grants));
    }

    /// Adds a share to `race`, a group of shares that compete for agents.
    pub(crate) fn attach(&mut self, race: Race, share: ShareSlot) {
        let mut entry = Entry::Share(share);
        while let Some((parent, key)) = self.key(entry) {
            let Some(account) = self.account_mut(entry) else { return };
            if account.keys[race as usize].is_some() {
                return;
            }
            account.keys[race as usize] = Some(key);
            if let Some(parent) = self.branches.get_mut(parent) {
                parent.children[race as usize].insert(key);
            }
            entry = Entry::Branch(parent);
        }
    }

    /// Removes a share from a race. Returns false when it was not competing.
    pub(crate) fn detach(&mut self, race: Race, share: ShareSlot) -> bool {
        let mut entry = Entry::Share(share);
        let mut was_competing = false;
        while let Some(account) = self.account_mut(entry) {
            let Some(key) = account.keys[race as usize].take() else { break };
            was_competing = true;
            let Some(parent) = account.parent else { break };
            let Some(branch) = self.branches.get_mut(parent) else { break };
            branch.children[race as usize].remove(&key);
            if !branch.children[race as usize].is_empty() {
                break;
            }
            entry = Entry::Branch(parent);
        }
        was_competing
    }

    /// Whether no shares (framework and role pairs) are competing for agents in the group identified by `race`.
    pub(crate) fn is_empty(&self, race: Race) -> bool {
        self.branches.get(ROOT).is_none_or(|root| root.children[race as usize].is_empty())
    }

    /// Re-sorts the tree if the cluster's total resources have changed. Must be called before [`Self::first`].
    pub(crate) fn refresh(&mut self) {
        if !std::mem::take(&mut self.is_stale) {
            return;
        }
        let branches: Vec<_> = self.branches.iter().map(|(branch, _)| branch).collect();
        for branch in branches {
            for race in [Race::Level as usize, Race::CatchUp as usize] {
                let children = self.branches.get_mut(branch);
                let children = children.map(|b| std::mem::take(&mut b.children[race]));
                let children = children.unwrap_or_default().into_iter();
                let sorted: BTreeSet<_> =
                    children.filter_map(|(.., entry)| Some(self.key(entry)?.1)).collect();
                for key in &sorted {
                    if let Some(account) = self.account_mut(key.3) {
                        account.keys[race] = Some(*key);
                    }
                }
                if let Some(branch) = self.branches.get_mut(branch) {
                    branch.children[race] = sorted;
                }
            }
        }
    }

    /// Walks down the tree in order of dominant share. Returns the first share that competes in `race` and for which
    /// `wanted` returns true, among the top-level roles with one of these standings.
    pub(crate) fn first(
        &self,
        race: Race,
        standings: &[Standing],
        wanted: &impl Fn(ShareSlot) -> bool,
    ) -> Option<ShareSlot> {
        let roles = &self.branches.get(ROOT)?.children[race as usize];
        let firsts = standings.iter().filter_map(|&standing| {
            let lowest = (standing, DominantShare::default(), 0, Entry::Branch(ROOT));
            let mut alike = roles.range(lowest..).take_while(|key| key.0 == standing);
            alike.find_map(|&(_, share, grants, entry)| {
                Some((share, grants, self.first_below(entry, race, wanted)?))
            })
        });
        firsts.min().map(|(.., share)| share)
    }

    /// Like [`Self::first`], but only among the shares of `role` and the roles below it.
    pub(crate) fn first_within(
        &self,
        role: &Role,
        race: Race,
        wanted: &impl Fn(ShareSlot) -> bool,
    ) -> Option<ShareSlot> {
        self.first_below(Entry::Branch(*self.by_role.get(role.as_str())?), race, wanted)
    }

    fn first_below(
        &self,
        entry: Entry,
        race: Race,
        wanted: &impl Fn(ShareSlot) -> bool,
    ) -> Option<ShareSlot> {
        match entry {
            Entry::Share(share) => wanted(share).then_some(share),
            Entry::Branch(branch) => {
                let children = &self.branches.get(branch)?.children[race as usize];
                children.iter().find_map(|(.., entry)| self.first_below(*entry, race, wanted))
            }
        }
    }

    fn account(&self, entry: Entry) -> Option<&Account> {
        match entry {
            Entry::Branch(branch) => self.branches.get(branch).map(|branch| &branch.account),
            Entry::Share(share) => self.shares.get(share.0)?.as_ref(),
        }
    }

    fn account_mut(&mut self, entry: Entry) -> Option<&mut Account> {
        match entry {
            Entry::Branch(branch) => {
                self.branches.get_mut(branch).map(|branch| &mut branch.account)
            }
            Entry::Share(share) => self.shares.get_mut(share.0)?.as_mut(),
        }
    }

    /// Returns an entry's parent branch and the entry's current sort key; `None` for the root.
    fn key(&self, entry: Entry) -> Option<(usize, Key)> {
        let account = self.account(entry)?;
        let weight = account.weight.thousandths();
        let share = DominantShare::new(&account.held, &self.total, weight);
        Some((account.parent?, (account.standing, share, account.grants, entry)))
    }

    /// Re-sorts an entry among its siblings. This is done for each `Race` (a group of competing shares) that the entry
    /// belongs to.
    fn rekey(&mut self, entry: Entry) {
        let Some((parent, key)) = self.key(entry) else { return };
        for race in [Race::Level as usize, Race::CatchUp as usize] {
            let Some(account) = self.account_mut(entry) else { return };
            let Some(old) = account.keys[race] else { continue };
            account.keys[race] = Some(key);
            if let Some(parent) = self.branches.get_mut(parent).filter(|_| old != key) {
                parent.children[race].remove(&old);
                parent.children[race].insert(key);
            }
        }
    }

    /// Applies `change` to a share and to every branch above it.
    fn change(&mut self, share: ShareSlot, change: impl Fn(&mut Account)) {
        let mut next = Some(Entry::Share(share));
        while let Some(entry) = next {
            let Some(account) = self.account_mut(entry) else { return };
            change(account);
            next = account.parent.map(Entry::Branch);
            self.rekey(entry);
        }
    }

    /// Returns the branch of a role; creates it and its parents if they do not exist.
    fn ensure_branch(&mut self, role: &str) -> usize {
        if let Some(branch) = self.by_role.get(role) {
            return *branch;
        }
        let parent = role.rsplit_once('/').map_or(ROOT, |(above, _)| self.ensure_branch(above));
        let weight = self.weights.get(role).copied().unwrap_or_default();
        let branch = self.push(parent, weight, Some(role.to_owned()));
        self.by_role.insert(role.to_owned(), branch);
        branch
    }

    fn push(&mut self, parent: usize, weight: Weight, role: Option<String>) -> usize {
        let account = Account { parent: Some(parent), weight, ..Account::default() };
        if let Some(parent) = self.branches.get_mut(parent) {
            parent.members += 1;
        }
        self.branches.insert(Branch { account, role, ..Branch::default() })
    }

    /// Decrements the member count of `branch`, and removes every branch that is left empty.
    fn remove_member(&mut self, branch: usize) {
        let mut branch = branch;
        while let Some(entry) = self.branches.get_mut(branch) {
            entry.members = entry.members.saturating_sub(1);
            let Some(parent) = entry.account.parent.filter(|_| entry.members == 0) else { return };
            if let Some(role) = &entry.role {
                self.by_role.remove(role);
            } else if let Some(role_branch) = self.branches.get_mut(parent) {
                role_branch.own = None;
            }
            self.branches.remove(branch);
            branch = parent;
        }
    }
}

#[cfg(test)]
mod tests;
