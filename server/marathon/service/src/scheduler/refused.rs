//! The roles that the master has refused during this subscription.
//!
//! The master takes or refuses a framework's roles as a whole. The core adds them one at a time, so a refusal tells
//! which one is not allowed, and the others go on without it.

use std::collections::BTreeSet;

use marathon_core::effect::Call;
use model::Role;

#[derive(Debug)]
pub(super) struct Roles {
    /// Those that have been asked for.
    seen: BTreeSet<Role>,
    refused: BTreeSet<Role>,
    newest: Role,
}

impl Roles {
    pub(super) fn new(subscribed: Role) -> Self {
        Self { seen: [subscribed.clone()].into(), refused: BTreeSet::new(), newest: subscribed }
    }

    /// Takes the refused roles out of `call`. Returns whether anything is left to send.
    pub(super) fn screen(&mut self, call: &mut Call) -> bool {
        if let Call::SetRoles(roles) = call {
            roles.retain(|(role, _)| !self.refused.contains(role));
            if let Some((role, _)) = roles.iter().find(|(role, _)| self.seen.insert(role.clone())) {
                self.newest = role.clone();
            }
        }
        !matches!(call, Call::Revive(role) | Call::Suppress(role) if self.refused.contains(role))
    }

    /// Notes that the master has refused the last list, and returns the role that was new in it.
    pub(super) fn refuse_newest(&mut self) -> &Role {
        self.refused.insert(self.newest.clone());
        &self.newest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_role_does_not_keep_a_later_one_out() {
        let list = |names: &[&str]| {
            Call::SetRoles(names.iter().map(|it| (Role::from(*it), false)).collect())
        };
        let mut roles = Roles::new(Role::any());
        assert!(roles.screen(&mut list(&["*", "banned"])));
        assert_eq!(roles.refuse_newest().as_str(), "banned");

        let mut next = list(&["*", "banned", "team"]);
        assert!(roles.screen(&mut next));
        assert_eq!(next, list(&["*", "team"]));
        assert!(!roles.screen(&mut Call::Revive(Role::from("banned"))));
        assert!(roles.screen(&mut Call::Revive(Role::from("team"))));
    }
}
