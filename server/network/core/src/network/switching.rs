//! Turns encryption on in a cluster with TLS whose operators have never chosen, as soon as that costs it nothing.

use std::collections::BTreeSet;
use std::time::Duration;

use model::AgentId;
use overlay::messages::Notice;

use super::{Network, Timer};
use crate::{Apps, Context, Encryption};

/// Long enough for the balancers to have reported to a new leader.
const SURVEY_INTERVAL: Duration = Duration::from_secs(60);
/// The most agents that one survey asks. All have to be able, so the others can wait for these.
const MAX_ASKED: usize = 1_000;

impl Network {
    /// Without TLS, whoever can read the apps' traffic can also swap the keys.
    #[must_use]
    pub fn with_tls(self, has_tls: bool) -> Self {
        Self { able: has_tls.then(BTreeSet::new), ..self }
    }

    /// An agent answers [`Notice::Survey`].
    pub fn can_encrypt(&mut self, agent: &AgentId) {
        self.able.iter_mut().for_each(|all| all.extend([agent.clone()]));
    }

    pub(super) fn plan_survey(&mut self, cx: &mut Context) {
        if self.able.is_some() {
            cx.timers.arm(cx.now + SURVEY_INTERVAL, Timer::Survey);
        }
    }

    pub(super) fn survey(&mut self, cx: &mut Context, apps: &dyn Apps) {
        let has_chosen =
            self.revisions.encryption > 0 || self.snapshot.encryption != Encryption::default();
        self.able.take_if(|_| has_chosen);
        let (Some(able), agents) = (&self.able, apps.agents()) else { return };
        // An agent on loopback has no tunnel.
        let has_tunnels = agents.iter().any(|(_, it)| !it.is_loopback());
        let others =
            agents.iter().map(|(id, _)| id).filter(|it| has_tunnels && !able.contains(*it));
        let others = Vec::from_iter(others.take(MAX_ASKED));
        if has_tunnels && others.is_empty() && self.snapshot.lone_balancers(&agents).is_empty() {
            tracing::info!(
                "all agents can encrypt the cluster's network, so it switches; `ekiden network decrypt` undoes that"
            );
            return self.encrypt(cx, true, apps);
        }
        if !others.is_empty() {
            cx.join_role();
        }
        for agent in others {
            cx.send(agent, Notice::Survey);
        }
        self.plan_survey(cx);
    }
}
