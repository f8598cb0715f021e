//! A process's part in one election: it campaigns, leads, and collects the outcomes of its writes.

use std::collections::VecDeque;

use coordination::{Election, Fence, Leader, Leadership, Loaded, PendingWrite, SessionError, Zxid};
use futures_util::FutureExt as _;
use model::RecordWrite;

use crate::masters::{Masters, Task};

/// A process's candidacy or leadership in one election. Dropping it withdraws from the election.
#[derive(Debug, Default)]
pub(crate) enum Candidacy {
    #[default]
    Out,
    /// Waiting to be elected. The second field holds the state that was loaded when the campaign started.
    Campaigning(Task<Result<Leadership, SessionError>>, Loaded),
    Leading(Leadership, VecDeque<PendingWrite>),
}

/// The result of polling a `Candidacy`: an election result, or the outcome of a write.
#[derive(Debug)]
pub(crate) enum Change {
    Elected {
        fence: Fence,
        state: Loaded,
        state_before_campaign: Loaded,
    },
    /// The oldest outstanding write has committed.
    Committed(Zxid),
    Deposed,
}

/// The host that created the leader's election znode.
pub(crate) fn host_of(leader: &Leader) -> Option<usize> {
    std::str::from_utf8(&leader.content).ok()?.parse().ok()
}

impl Candidacy {
    /// Campaigns if necessary, and returns the next change.
    pub(crate) fn poll(
        &mut self,
        masters: &mut Masters,
        host: usize,
        election: Election,
    ) -> Option<Change> {
        match self {
            Self::Out => {
                let session = masters.session(host)?;
                let before = session.load("/");
                let campaign =
                    async move { session.campaign(election, host.to_string().into()).await };
                *self = Self::Campaigning(masters.spawn(host, campaign)?, before);
                None
            }
            Self::Campaigning(task, _) if !task.is_over() => None,
            Self::Campaigning(task, before) => {
                let (outcome, state_before_campaign) = (task.take(), before.clone());
                *self = Self::Out;
                let (leadership, state) = (outcome?.ok()?, masters.session(host)?.load("/"));
                masters.leases.watch(election, &leadership);
                let fence = leadership.fence.clone();
                *self = Self::Leading(leadership, VecDeque::new());
                Some(Change::Elected { fence, state, state_before_campaign })
            }
            Self::Leading(leadership, pending) => {
                match pending.front_mut().and_then(|write| write.now_or_never()) {
                    Some(Ok(zxid)) => pending.pop_front().map(|_| Change::Committed(zxid)),
                    None if leadership.lost().now_or_never().is_none() => None,
                    Some(Err(_)) | None => {
                        *self = Self::Out;
                        Some(Change::Deposed)
                    }
                }
            }
        }
    }

    pub(crate) fn holds_lease(&self) -> bool {
        matches!(self, Self::Leading(leadership, _) if leadership.lease().is_held())
    }

    /// Proposes writes under this leadership's fence. `unfenced` injects a bug: if it names an election, the writes use
    /// the fence of that election's current leader instead.
    pub(crate) fn propose(
        &mut self,
        masters: &Masters,
        host: usize,
        writes: Vec<RecordWrite>,
        unfenced: Option<Election>,
    ) {
        let Self::Leading(leadership, pending) = self else { return };
        let borrowed = unfenced.and_then(|election| {
            let leader = masters.winner(election)?;
            let session = masters.session(host_of(&leader)?)?;
            Some((
                session,
                Fence { session: leader.session?, node: leader.node, epoch: leader.epoch },
            ))
        });
        if let Some((session, fence)) =
            borrowed.or_else(|| Some((masters.session(host)?, leadership.fence.clone())))
        {
            let write = session.propose(&fence, writes).now_or_never();
            if fence != leadership.fence {
                // This write uses another leader's fence. The earlier writes, which used this leader's own fence, are
                // stuck. Outcomes are polled in order, so those writes would hide the outcome of the new write. Drop
                // them.
                pending.clear();
            }
            pending.push_back(write.expect("a leader has only a few writes outstanding"));
        }
    }
}
