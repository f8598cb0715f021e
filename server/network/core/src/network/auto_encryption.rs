//! Turns encryption on once all agents support it, in a cluster with TLS whose operators have never chosen either way.

use std::collections::BTreeSet;
use std::time::Duration;

use model::AgentId;
use overlay::messages::Notice;

use super::{Network, Timer};
use crate::{Apps, Context, Encryption};

/// Long enough for the balancers to have reported to a new leader.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The most agents that one check asks. All have to support encryption, so asking the others can wait until these do.
const MAX_ASKED: usize = 1_000;

impl Network {
    /// Enables automatic encryption if there is TLS. Without it, whoever can read the apps' traffic can also swap the keys.
    #[must_use]
    pub fn with_tls(self, has_tls: bool) -> Self {
        Self { encryption_capable: has_tls.then(BTreeSet::new), ..self }
    }

    /// An agent answers [`Notice::Survey`].
    pub fn can_encrypt(&mut self, agent: &AgentId) {
        if let Some(capable) = &mut self.encryption_capable {
            capable.insert(agent.clone());
        }
    }

    pub(super) fn schedule_auto_encryption(&self, cx: &mut Context) {
        if self.encryption_capable.is_some() {
            cx.timers.arm(cx.now + CHECK_INTERVAL, Timer::AutoEncryption);
        }
    }

    /// Turns encryption on if that would cut nothing off. Otherwise asks the agents that have not confirmed their support.
    pub(super) fn check_auto_encryption(&mut self, cx: &mut Context, apps: &dyn Apps) {
        let is_chosen =
            self.revisions.encryption > 0 || self.snapshot.encryption != Encryption::default();
        if is_chosen {
            self.encryption_capable = None;
        }
        let Some(capable) = &self.encryption_capable else { return };
        let agents = apps.agents();
        // An agent on loopback has no tunnel.
        let has_tunnels = agents.iter().any(|(_, address)| !address.is_loopback());
        let unconfirmed: Vec<_> = agents
            .iter()
            .map(|(agent, _)| agent)
            .filter(|agent| has_tunnels && !capable.contains(*agent))
            .take(MAX_ASKED)
            .collect();
        if has_tunnels && unconfirmed.is_empty() && self.snapshot.lone_balancers(&agents).is_empty()
        {
            tracing::info!(
                "all agents can encrypt the cluster's network, so it switches; `ekiden network decrypt` undoes that"
            );
            return self.encrypt(cx, true, apps);
        }
        if !unconfirmed.is_empty() {
            cx.join_role();
        }
        for agent in unconfirmed {
            cx.send(agent, Notice::Survey);
        }
        self.schedule_auto_encryption(cx);
    }
}
