//! Keeps the apps that borrow volumes with their data.
//!
//! **Invariant:** no borrower starts while a move or a restore has halted the volumes, and those that run are killed
//! then. The agent copies the rest only after every container with the volumes has ended, so no write is left behind.

use model::{AgentId, AppId};

use super::Marathon;

impl Marathon {
    /// Runs before an app is reconciled.
    pub(super) fn note_lender(&mut self, app: &AppId) {
        match self.state.tree.get(app).and_then(|it| it.spec.lender()) {
            Some(lender) => self.lenders.insert(app.clone(), lender),
            None => self.lenders.remove(app),
        };
    }

    pub(super) fn is_borrower(&self, app: &AppId) -> bool {
        self.lenders.contains_key(app)
    }

    fn borrowers_of(&self, lender: &AppId) -> impl Iterator<Item = &AppId> {
        self.lenders.iter().filter(move |(_, it)| *it == lender).map(|(app, _)| app)
    }

    /// Asks again for the offers that borrowers have declined while there was nothing to borrow.
    pub(super) fn invite_borrowers(&mut self, lender: &AppId) {
        let has_any = self.borrowers_of(lender).next().is_some();
        self.subscription.wants_offers |= has_any;
    }

    pub(super) fn evict_borrowers(&mut self, lender: &AppId, agent: &AgentId) {
        let all = self.borrowers_of(lender).flat_map(|app| self.state.instances_of(app));
        let there = all
            .filter(|it| it.agent() == Some(agent) && it.is_wanted() && !self.is_being_killed(it));
        for instance in there.cloned().collect::<Vec<_>>() {
            self.kill_or_forget(&instance);
        }
    }
}
