//! The handlers of apps, from the top down. Each can call only those below it, and change only what it borrows mutably.
//!
//! A handler lives for one call: `self.instances().put(…)` lends the caller's borrows to the handler of instances.

use super::deployments::rollouts::Rollouts;
use super::{Agents, Apps, Context, OtherParts, Tracking};
use crate::entropy::Entropy;
use crate::settings::Settings;
use crate::snapshot::Snapshot;

/// Reconciles apps with their definitions and deployments, and restores them after a failover.
pub(crate) struct AppsHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) state: &'a mut Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) tracking: &'a mut Tracking,
    pub(super) agents: &'a mut Agents,
    pub(super) rollouts: &'a mut Rollouts,
    pub(super) others: &'a dyn OtherParts,
    pub(super) entropy: &'a mut Entropy,
}

/// Stores changes, and takes their deployments through their steps.
pub(crate) struct DeploymentHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) state: &'a mut Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) tracking: &'a mut Tracking,
    pub(super) agents: &'a mut Agents,
    pub(super) rollouts: &'a mut Rollouts,
    pub(super) others: &'a dyn OtherParts,
    pub(super) entropy: &'a mut Entropy,
}

/// Gives instances their agents, and moves them off again.
pub(crate) struct PlacementHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) state: &'a mut Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) tracking: &'a mut Tracking,
    pub(super) agents: &'a mut Agents,
    pub(super) rollouts: &'a Rollouts,
    pub(super) others: &'a dyn OtherParts,
    pub(super) entropy: &'a mut Entropy,
}

/// Follows each instance and its tasks, from the launch queue to the end.
pub(crate) struct InstanceHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) state: &'a mut Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) tracking: &'a mut Tracking,
    pub(super) agents: &'a Agents,
    pub(super) rollouts: &'a Rollouts,
    pub(super) others: &'a dyn OtherParts,
    pub(super) entropy: &'a mut Entropy,
}

/// Changes the number of instances without a deployment.
pub(crate) struct ScalingHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) state: &'a mut Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) tracking: &'a mut Tracking,
    pub(super) agents: &'a Agents,
    pub(super) rollouts: &'a Rollouts,
}

/// Stores the records that belong to no definition, such as secrets and domains.
pub(crate) struct DocumentHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) state: &'a mut Snapshot,
    pub(super) entropy: &'a mut Entropy,
}

/// Answers questions, and changes nothing.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub(super) cx: &'a Context,
    pub(super) state: &'a Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) tracking: &'a Tracking,
    pub(super) agents: &'a Agents,
    pub(super) rollouts: &'a Rollouts,
}

/// Makes a handler from the fields of another.
macro_rules! lend {
    ($from:ident => $handler:ident $(, $more:ident)*) => {
        $handler {
            cx: $from.cx,
            state: $from.state,
            settings: $from.settings,
            tracking: $from.tracking,
            agents: $from.agents,
            rollouts: $from.rollouts,
            $($more: $from.$more,)*
        }
    };
}

impl Apps {
    pub(crate) fn handler<'a>(
        &'a mut self,
        cx: &'a mut Context,
        state: &'a mut Snapshot,
        settings: &'a Settings,
        others: &'a dyn OtherParts,
    ) -> AppsHandler<'a> {
        let Self { tracking, agents, rollouts, entropy } = self;
        AppsHandler { cx, state, settings, tracking, agents, rollouts, others, entropy }
    }

    pub(crate) fn view<'a>(
        &'a self,
        cx: &'a Context,
        state: &'a Snapshot,
        settings: &'a Settings,
    ) -> View<'a> {
        let Self { tracking, agents, rollouts, .. } = self;
        View { cx, state, settings, tracking, agents, rollouts }
    }
}

impl AppsHandler<'_> {
    pub(crate) fn deployments(&mut self) -> DeploymentHandler<'_> {
        lend!(self => DeploymentHandler, others, entropy)
    }

    pub(crate) fn placement(&mut self) -> PlacementHandler<'_> {
        lend!(self => PlacementHandler, others, entropy)
    }

    pub(crate) fn instances(&mut self) -> InstanceHandler<'_> {
        lend!(self => InstanceHandler, others, entropy)
    }

    pub(crate) fn scaling(&mut self) -> ScalingHandler<'_> {
        lend!(self => ScalingHandler)
    }

    pub(crate) fn documents(&mut self) -> DocumentHandler<'_> {
        DocumentHandler { cx: self.cx, state: self.state, entropy: self.entropy }
    }

    pub(crate) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl DeploymentHandler<'_> {
    pub(crate) fn placement(&mut self) -> PlacementHandler<'_> {
        lend!(self => PlacementHandler, others, entropy)
    }

    pub(crate) fn instances(&mut self) -> InstanceHandler<'_> {
        lend!(self => InstanceHandler, others, entropy)
    }

    pub(crate) fn scaling(&mut self) -> ScalingHandler<'_> {
        lend!(self => ScalingHandler)
    }

    pub(crate) fn documents(&mut self) -> DocumentHandler<'_> {
        DocumentHandler { cx: self.cx, state: self.state, entropy: self.entropy }
    }

    pub(crate) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl PlacementHandler<'_> {
    pub(crate) fn instances(&mut self) -> InstanceHandler<'_> {
        lend!(self => InstanceHandler, others, entropy)
    }

    pub(crate) fn scaling(&mut self) -> ScalingHandler<'_> {
        lend!(self => ScalingHandler)
    }

    pub(crate) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl InstanceHandler<'_> {
    pub(crate) fn documents(&mut self) -> DocumentHandler<'_> {
        DocumentHandler { cx: self.cx, state: self.state, entropy: self.entropy }
    }

    pub(crate) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl ScalingHandler<'_> {
    pub(crate) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}
